"""
One robot in the consensus-based bundle algorithm (Choi, Brunet, How 2009), without rounds.

After every change, the robot releases the tasks it lost and all it added after them, adds the tasks
it can win (algorithms 2 and 3 of the paper), and republishes its bundle. As in the asynchronous
variant (Johnson, Ponda, Choi, How 2011), no phase waits for another robot: messages may be lost,
duplicated or reordered, and the network graph may change.

The decision rules of the paper's table I follow from the state of `Board`, with one refinement:
where the table *resets* because two robots cannot determine the state of a third robot's bid, the
statement's version resolves it. The tests cover the table row by row.

The algorithm terminates with the sequential greedy result because bids within a bundle never
increase (bundle.py). The highest possible bid for any open task is therefore always made and never
withdrawn. Once all robots have received it they leave that task alone, and the same then holds for
the next highest.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from random import Random

import numpy as np

from swarm_consensus.features.fleet.site.blockages import BlockedFloor
from swarm_consensus.features.fleet.tasks.protocol.allocation.backoff import TeamBackoff
from swarm_consensus.features.fleet.tasks.protocol.allocation.board import EVERY_TASK, Board
from swarm_consensus.features.fleet.tasks.protocol.allocation.bundle import (
    Bend,
    Bundle,
    first_missing,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.config import BidderConfig, Method
from swarm_consensus.features.fleet.tasks.protocol.allocation.distances import (
    STRAIGHT,
    DistancesPending,
    TaskDistances,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.fleet.tasks.protocol.allocation.exchange import (
    AllocationSend,
    BidExchange,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import (
    Flags,
    Floats,
    Indexes,
    OpenTasks,
    carried_over,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.greedy import (
    Assignment,
    best_assignment,
    sequential_greedy,
    without_unfilled,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import Message
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import Scoring
from swarm_consensus.features.fleet.tasks.protocol.allocation.terms import (
    SettingDifference,
    TermsBook,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker

# Maximum number of task kinds for which an example of a clamped bid is kept.
KINDS_MAX = 16
# After this many steps in a row that reach the work limit, the limit rises so that bidding ends.
PENDING_STEPS = 100
# A robot that does not bid collects at most this many changes, or its first bid would take long.
CHANGES_MAX = 500


class Bidder:
    """
    One robot's bidding state machine.

    :param worker: current description of the robot; None if it takes no tasks and only relays bids.
    :param random: source of random delays.
    :param distances: measures the distances; a step does only a limited amount of this work.
    :ivar bundle: the tasks that this robot bids for.
    :ivar board: all known bids.
    :ivar bent: number of this robot's bids that were clamped.
    :ivar bends: the first clamped bid for each kind of task, by required capabilities.
    """

    def __init__(
        self,
        config: BidderConfig,
        scoring: Scoring,
        random: Random,
        worker: Worker | None = None,
        distances: TaskDistances = STRAIGHT,
    ) -> None:
        self.distances = distances
        self._config = config
        self._scoring = scoring
        self._worker: Worker | None = None
        self._tasks: dict[str, Task] = {}
        # The open tasks as arrays. It equals `_tasks` once `_changes` is applied.
        self._field = OpenTasks((), distances)
        # Changes of `_tasks` that `_field` does not have yet; None for a removed task.
        self._changes: dict[str, Task | None] = {}
        # For each task of `_field`, whether `_worker` can do it.
        self._suited: Flags = np.zeros(0, bool)
        # Whether the robot bids only for tasks that need several robots.
        self._teams_only = False
        self.bundle = Bundle()
        self.board = Board(config.robot)
        self.bent = 0
        self.bends: dict[tuple[str, ...], Bend] = {}
        # The result of a centralized method; always None with CBBA.
        self._assignment: Assignment | None = None
        # The robots whose map differed from this robot's at the last step.
        self._other_maps: set[str] = set()
        # Whether an input has changed since the bids were last computed in full.
        self._stale = True
        # Number of steps in a row that have reached the work limit of `distances`.
        self._pending_steps = 0
        terms = TermsBook(config, scoring, distances.digest)
        self._exchange = BidExchange(config, self.board, terms, random)
        self._backoff = TeamBackoff(config.patience_ticks, random)
        if worker is not None:
            self.set_worker(worker)

    @property
    def worker(self) -> Worker | None:
        """Return the latest description of the robot."""
        return self._worker

    @property
    def tasks(self) -> Mapping[str, Task]:
        """Return the tasks that are open, by name."""
        return self._tasks

    @property
    def absent(self) -> frozenset[str]:
        """Return the robots whose bids are ignored."""
        return self.board.absent

    @property
    def refused(self) -> int:
        """Return the number of statements rejected because there were too many robots."""
        return self._exchange.refused

    @property
    def differences(self) -> dict[str, tuple[SettingDifference, ...]]:
        """Return the robots that bid with different settings, and the differences."""
        return self._exchange.terms.differences()

    @property
    def path(self) -> tuple[str, ...]:
        """Return the tasks that this robot would carry out, in that order."""
        own = self._own_bundle()
        return tuple(own.path)

    @property
    def idle(self) -> bool:
        """Return whether this robot has no bids and nothing to compute or relay."""
        return self.settled and not (self.bundle.names or self.path)

    @property
    def settled(self) -> bool:
        """Return whether this robot has nothing to compute or relay."""
        return not (self._stale or self._exchange.pending)

    def winners(self, task: str) -> tuple[str, ...]:
        """Return the locally known winners of an open task; () if there are none."""
        if self._assignment is not None:
            return self._assignment.winners(task)
        if self._only_relays:
            self._update_field()
        return self.board.winners(task)

    def bids_for(self, task: str) -> dict[str, float]:
        """Return the bids for a task that this robot has received or computed, by robot."""
        if self._assignment is None:
            rows = {each.robot: each.bids for each in self.board.statements}
        else:
            rows = {robot: each.rows() for robot, each in self._assignment.bundles.items()}
        return {robot: bid for robot, bids in rows.items() for name, bid in bids if name == task}

    @property
    def _only_relays(self) -> bool:
        return self._worker is None and self._config.method is Method.CBBA

    @property
    def _offered_worker(self) -> Worker | None:
        """The robot for a centralized method, which cannot limit it to some of the tasks."""
        return None if self._teams_only and not self._field.needs_team.any() else self._worker

    def _own_bundle(self) -> Bundle:
        if self._assignment is not None:
            return self._assignment.bundles.get(self._config.robot, self.bundle)
        return self.bundle

    # -- tasks and workers -------------------------------------------------------------------------

    def add_tasks(self, tasks: Iterable[Task]) -> None:
        """
        Add open tasks, replacing any with the same name.

        A full bundle would ignore them and a partial one could only add them last, so this robot
        rebids from scratch.
        """
        added = False
        for task in tasks:
            if self._tasks.get(task.task) != task:
                self._tasks[task.task] = task
                self._changes[task.task] = task
                added = True
        if added:
            self.rebid()

    def drop_tasks(self, names: Iterable[str], own: Collection[str] = ()) -> None:
        """
        Remove tasks that are no longer open: assigned, finished or cancelled.

        :param own: the removed tasks that this robot executes. Later bids accounted for them and
            stay valid; bids made after other removed tasks are released.
        """
        for name in names:
            if self._tasks.pop(name, None) is not None:
                self._stale = True
                if name in self._field.places:
                    self._changes[name] = None
                else:
                    del self._changes[name]
            self._backoff.forget(name)
            if name in own and name in self.bundle:
                self.bundle.remove(name)

    def set_worker(self, worker: Worker | None) -> None:
        """
        Update this robot's description and position; existing bids stay, as in the paper.

        :raises AllocationError: `worker` describes another robot.
        """
        if worker is not None and worker.robot != self._config.robot:
            raise AllocationError(
                f"'{self._config.robot}' was given the description of '{worker.robot}'"
            )
        before = self._worker
        self._worker = worker
        self._stale = True
        if worker is None or before is None or _skills(before) != _skills(worker):
            self._suited = self._find_suited()
            self.rebid()

    def set_teams_only(self, teams_only: bool) -> None:
        """
        Leave the tasks for one robot to the others, or bid for them again.

        A busy robot must still join teams: with a backlog, enough robots are never free at once.
        """
        if teams_only != self._teams_only:
            self._teams_only = teams_only
            self.rebid()

    def set_absent(self, robots: frozenset[str]) -> None:
        """Ignore the bids of these robots, which are dead or have left."""
        self.board.set_absent(robots - {self._config.robot})
        self._stale = True

    def set_blocked(self, blocked: BlockedFloor | None) -> None:
        """Bid again if the closed floor or the lost robots have changed."""
        if self.distances.block(blocked):
            self._field.forget_distances()
            self.rebid()

    def rebid(self) -> None:
        """Release all bids and bid again from the robot's current position."""
        self.bundle.release_from(0)
        self._stale = True

    def _find_suited(self) -> Flags:
        if self._worker is None:
            return np.zeros(len(self._field), bool)
        return self._field.suited(self._worker)

    # -- time and messages -----------------------------------------------------------------------

    def pass_time(self, ticks: int) -> None:
        """Advance time by `ticks`; call `step` afterward."""
        self._exchange.pass_time(ticks)
        if self._backoff.pass_time(ticks):
            self.rebid()

    def receive(self, sender: str, message: Message) -> None:
        """Process a message; call `step` afterward."""
        if self._exchange.receive(sender, message):
            self._stale = True

    def take_sends(self) -> list[AllocationSend]:
        """Return the messages queued since the last call."""
        return self._exchange.take_sends()

    # -- the algorithm -----------------------------------------------------------------------------

    def step(self, now_s: float, *, bids: bool = True) -> None:
        """
        Process all changes since the last step.

        :param now_s: current time on the task clock.
        :param bids: False postpones the bids, because more tasks are about to be added.
        :raises ScoringError: a user's scoring did not return a number; the bids made so far remain.
        """
        if not self._only_relays or len(self._changes) >= CHANGES_MAX:
            self._update_field()
        if self.distances.digest:
            other_maps = self._exchange.terms.other_maps()
            if other_maps != self._other_maps:
                self._other_maps = other_maps
                self._stale = True
        if self._stale and bids:
            self._compute_bids(now_s)
        if self._config.patience_ticks and self._backoff.watch(self._understaffed()):
            self._stale = True
        self._exchange.relay()

    def _compute_bids(self, now_s: float) -> None:
        """Compute the bids as far as the work limit allows, and publish them."""
        try:
            with self.distances.limited(1 + self._pending_steps // PENDING_STEPS):
                if self._config.method is Method.CBBA:
                    self._agree_and_build(now_s)
                else:
                    self._assign_centrally(now_s)
            self._stale = False
            self._pending_steps = 0
        except DistancesPending:
            # The bids so far remain, and the next step continues.
            self._pending_steps += 1
        finally:
            self._publish()

    def _update_field(self) -> None:
        if not self._changes:
            return
        before = self._field
        self._field, origins = before.changed(self._changes)
        self._changes = {}
        self.bundle.move_to(before, origins)
        self.board.set_field(self._field, origins)
        worker = self._worker
        tasks = self._field.tasks
        added = np.flatnonzero(origins < 0).tolist()
        suited = [worker is not None and worker.suits(tasks[place]) for place in added]
        self._suited = carried_over(self._suited, origins, suited)

    def _agree_and_build(self, now_s: float) -> None:
        """Release the tasks that this robot has lost, and add those that it can win."""
        if self._worker is None:
            return
        bundle = self.bundle
        bids = dict(bundle.rows())
        available = self._suited.copy()
        if self._teams_only:
            available &= self._field.needs_team
        for name in self._backoff.skipped:
            if name in self._field.places:
                available[self._field.places[name]] = False

        def beats(bids: Floats, places: Indexes | slice = EVERY_TASK) -> Flags:
            return available[places] & self.board.beats(bids, places)

        lost = first_missing(bundle.names, lambda name: self._keeps(name, bids[name]))
        bundle.release_from(lost)
        bundle.release_from(bundle.first_surpassed(beats))
        while len(bundle) < self._config.bundle_max and available.any():
            choice = bundle.choose(self._field, self._worker, now_s, self._scoring, beats)
            if choice is None:
                break
            bundle.take(self._field, choice)
        self._note_bends(bundle)

    def _note_bends(self, bundle: Bundle) -> None:
        self.bent += len(bundle.bends)
        for bend in bundle.bends:
            if len(self.bends) < KINDS_MAX:
                self.bends.setdefault(bend.task.capabilities, bend)
        bundle.bends.clear()

    def _keeps(self, name: str, bid: float) -> bool:
        """Return whether a task of the bundle is still open, available and won."""
        place = self._field.places.get(name)
        return (
            place is not None
            and bool(self._suited[place])
            and name not in self._backoff.skipped
            and self.board.holds(name, bid)
        )

    def _assign_centrally(self, now_s: float) -> None:
        """Compute the assignment from the descriptions of all robots."""
        workers = [
            statement.worker
            for statement in self.board.statements
            if statement.worker is not None
            and statement.robot != self._config.robot
            and self.board.present(statement)
        ]
        if (own := self._offered_worker) is not None:
            workers.append(own)

        def assign(field: OpenTasks) -> Assignment:
            if self._config.method is Method.OPTIMAL:
                return best_assignment(field, workers, self._scoring, now_s)
            bundle_max = self._config.bundle_max
            return sequential_greedy(field, workers, self._scoring, bundle_max, now_s)

        field = self._field
        if any(worker.robot in self._other_maps for worker in workers):
            # With different maps, each robot could leave a task to the other, so all robots use
            # straight lines.
            field = OpenTasks(field.tasks)
        self._assignment = without_unfilled(field, assign)
        self._note_bends(self._own_bundle())

    def _publish(self) -> None:
        """Publish this robot's bids if they have changed."""
        # Bids may rise between ranks, but not in a statement.
        bids = tuple(sorted(self.bundle.rows(), key=_bid_of, reverse=True))
        worker = None if self._config.method is Method.CBBA else self._offered_worker
        self._exchange.publish(bids, worker)

    def _understaffed(self) -> set[str]:
        """Return the multi-robot tasks of the bundle that have too few winners."""
        names = set()
        for name in self.bundle.names:
            team_size = self._tasks[name].robots
            if team_size > 1 and len(self.board.winners(name)) < team_size:
                names.add(name)
        return names


def _bid_of(row: tuple[str, float]) -> float:
    _, bid = row
    return bid


def _skills(worker: Worker) -> tuple[float, tuple[str, ...]]:
    return worker.payload_kg, worker.capabilities
