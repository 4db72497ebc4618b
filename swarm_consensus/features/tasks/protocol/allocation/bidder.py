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

from swarm_consensus.core.base.values import value
from swarm_consensus.features.tasks.protocol.allocation.board import EVERY_TASK, Board
from swarm_consensus.features.tasks.protocol.allocation.bundle import Bend, Bundle, first_missing
from swarm_consensus.features.tasks.protocol.allocation.config import BidderConfig, Method
from swarm_consensus.features.tasks.protocol.allocation.distances import (
    STRAIGHT,
    DistancesPending,
    TaskDistances,
)
from swarm_consensus.features.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.tasks.protocol.allocation.field import (
    Flags,
    Floats,
    Indexes,
    OpenTasks,
    carried_over,
)
from swarm_consensus.features.tasks.protocol.allocation.greedy import (
    Assignment,
    best_assignment,
    sequential_greedy,
    without_unfilled,
)
from swarm_consensus.features.tasks.protocol.allocation.messages import (
    STATEMENTS_MAX,
    Bids,
    BidsHash,
    BidsKnown,
    BidStatement,
    BidTerms,
    Message,
)
from swarm_consensus.features.tasks.protocol.allocation.scoring import Scoring
from swarm_consensus.features.tasks.protocol.allocation.terms import Difference, TermsBook
from swarm_consensus.features.tasks.protocol.allocation.values import Task, Worker

# Maximum number of robots whose statements are stored; further ones are rejected.
ROBOTS_MAX = 1024
# Maximum number of task kinds for which an example of a clamped bid is kept.
KINDS_MAX = 16
# After this many steps in a row that reach the work limit, the limit rises so that bidding ends.
PENDING_STEPS = 100

# The largest version that a robot continues from; a message holds 63 bits.
VERSION_MAX = 2**62


@value
class AllocationSend:
    """
    A message to send.

    :param to: recipients, never including this robot; () for all robots.
    """

    to: tuple[str, ...]
    message: Message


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
    :ivar refused: number of statements rejected because there were too many robots.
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
        self._random = random
        self._worker: Worker | None = None
        self._tasks: dict[str, Task] = {}
        self._field = OpenTasks((), distances)
        self._pending_steps = 0
        self._other_maps: set[str] = set()
        self._suited: Flags = np.zeros(0, bool)
        self._version = 0
        # None until the first statement, which supersedes the bids of an earlier boot.
        self._stated: tuple[tuple[str, float], ...] | None = None
        self._stated_worker: Worker | None = None
        self.bundle = Bundle()
        self.board = Board(config.robot)
        self._terms = TermsBook(config, scoring, distances.digest)
        self.refused = 0
        self.bent = 0
        self.bends: dict[tuple[str, ...], Bend] = {}
        self._assignment: Assignment | None = None
        self._ticks = 0
        self._compare_at = self._next_comparison()
        # Statements to relay: the due tick and the number of duplicates received since.
        self._relays: dict[str, tuple[int, int]] = {}
        self._sends: list[AllocationSend] = []
        # Understaffed multi-robot tasks: when the wait started, and when their backoff ends.
        self._unfilled_since: dict[str, int] = {}
        self._resting_until: dict[str, int] = {}
        # Changes of `_tasks` that `_field` does not have yet; None for a removed task.
        self._changes: dict[str, Task | None] = {}
        self._stale = True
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
    def differences(self) -> dict[str, tuple[Difference, ...]]:
        """Return the robots that bid with different settings, and the differences."""
        return self._terms.differences()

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
        return not (self._stale or self._relays or self._sends)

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
                self._tasks[task.task] = self._changes[task.task] = task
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
            self._unfilled_since.pop(name, None)
            self._resting_until.pop(name, None)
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
        before, self._worker = self._worker, worker
        self._stale = True
        if worker is None or before is None or _skills(before) != _skills(worker):
            self._suited = self._find_suited()
            self.rebid()

    def set_absent(self, robots: frozenset[str]) -> None:
        """Ignore the bids of these robots, which are dead or have left."""
        self.board.set_absent(robots - {self._config.robot})
        self._stale = True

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
        self._ticks += ticks
        if self._config.compare_ticks and self._ticks >= self._compare_at:
            self._compare_at = self._next_comparison()
            if self.board.statements:
                self._sends.append(
                    AllocationSend((), BidsHash(self.board.hash(), self._terms.hash))
                )
        for name in [n for n, until in self._resting_until.items() if until <= self._ticks]:
            del self._resting_until[name]
            self.rebid()

    def receive(self, sender: str, message: Message) -> None:
        """Process a message; call `step` afterward."""
        if isinstance(message, Bids):
            for statement in message.statements:
                self._hear(sender, statement)
        elif isinstance(message, BidTerms):
            self._terms.put(sender, message.terms)
            if not message.answer:
                self._sends.append(
                    AllocationSend((sender,), BidTerms(self._terms.own, answer=True))
                )
        elif isinstance(message, BidsHash):
            if self._terms.is_news(sender, message.terms):
                self._sends.append(AllocationSend((sender,), BidTerms(self._terms.own)))
            if message.hash != self.board.hash():
                self._sends.append(AllocationSend((sender,), BidsKnown(self.board.known())))
        else:
            self._send_statements(self.board.newer_than(message.rows), (sender,))
            if not message.answer and self.board.lacks(message.rows):
                self._sends.append(
                    AllocationSend((sender,), BidsKnown(self.board.known(), answer=True))
                )

    def _hear(self, sender: str, statement: BidStatement) -> None:
        robot = statement.robot
        if robot == self._config.robot:
            self._hear_of_itself(statement)
            return
        before = self.board.statement(robot)
        if before is None and len(self.board.statements) >= ROBOTS_MAX:
            self.refused += 1
            return
        if self.board.put(statement):
            self._stale = True
            delay = self._random.randint(0, self._config.relay_ticks)
            self._relays[robot] = (self._ticks + delay, 0)
        elif robot in self._relays and before is not None and before.version == statement.version:
            due, heard = self._relays[robot]
            self._relays[robot] = (due, heard + 1)
            if self._config.relay_heard and heard + 1 >= self._config.relay_heard:
                del self._relays[robot]

    def _hear_of_itself(self, statement: BidStatement) -> None:
        """Supersede a statement in this robot's name that is newer than any it has sent."""
        number = (statement.incarnation, statement.version)
        if number > (self._config.incarnation, self._version):
            if statement.incarnation > self._config.incarnation or statement.version > VERSION_MAX:
                return  # it is from a later boot, or leaves no room for later versions
            self._version = statement.version
            self._stated = None
            self._stale = True

    # -- the algorithm -----------------------------------------------------------------------------

    def step(self, now_s: float) -> None:
        """
        Process all changes since the last step.

        :param now_s: current time on the task clock.
        :raises ScoringError: a user's scoring did not return a number; the bids made so far remain.
        """
        if not self._only_relays:
            self._update_field()
        if self.distances.digest and self._other_maps != self._terms.other_maps():
            self._other_maps, self._stale = self._terms.other_maps(), True
        if self._stale:
            try:
                with self.distances.limited(1 + self._pending_steps // PENDING_STEPS):
                    if self._config.method is Method.CBBA:
                        self._agree_and_build(now_s)
                    else:
                        self._figure_out(now_s)
                self._stale, self._pending_steps = False, 0
            except DistancesPending:
                # The bids so far remain, and the next step continues.
                self._pending_steps += 1
            finally:
                self._state()
        self._watch_unfilled()
        self._pass_on()

    def _update_field(self) -> None:
        if not self._changes:
            return
        before = self._field
        self._field, origins = before.changed(self._changes)
        self._changes = {}
        self.bundle.move_to(before, origins)
        self.board.set_field(self._field, origins)
        worker, tasks = self._worker, self._field.tasks
        added = np.flatnonzero(origins < 0).tolist()
        suited = [worker is not None and worker.suits(tasks[place]) for place in added]
        self._suited = carried_over(self._suited, origins, suited)

    def take_sends(self) -> list[AllocationSend]:
        """Return the messages queued since the last call."""
        sends, self._sends = self._sends, []
        return sends

    def _agree_and_build(self, now_s: float) -> None:
        if self._worker is None:
            return
        bundle = self.bundle
        bids = dict(bundle.rows())
        available = self._suited.copy()
        for name in self._resting_until:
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
        place = self._field.places.get(name)
        return (
            place is not None
            and bool(self._suited[place])
            and name not in self._resting_until
            and self.board.holds(name, bid)
        )

    def _figure_out(self, now_s: float) -> None:
        """Compute the assignment from the descriptions of all robots."""
        workers = [
            statement.worker
            for statement in self.board.statements
            if statement.worker is not None
            and statement.robot != self._config.robot
            and self.board.present(statement)
        ]
        if self._worker is not None:
            workers.append(self._worker)

        def assign(field: OpenTasks) -> Assignment:
            if self._config.method is Method.OPTIMAL:
                return best_assignment(field, workers, self._scoring, now_s)
            bundle_max = self._config.bundle_max
            return sequential_greedy(field, workers, self._scoring, bundle_max, now_s)

        field = self._field
        if any(worker.robot in self._other_maps for worker in workers):
            # By different maps, each robot could leave a task to the other.
            field = OpenTasks(field.tasks)
        self._assignment = without_unfilled(field, assign)
        self._note_bends(self._own_bundle())

    def _state(self) -> None:
        """Publish this robot's bids if they have changed."""
        # Bids may rise between ranks, but not in a statement.
        rows = tuple(sorted(self.bundle.rows(), key=lambda row: -row[1]))
        worker = None if self._config.method is Method.CBBA else self._worker
        if rows == self._stated and worker == self._stated_worker:
            return
        self._stated, self._stated_worker = rows, worker
        self._version += 1
        statement = BidStatement(
            self._config.robot, self._config.incarnation, self._version, rows, worker
        )
        self.board.put(statement)
        self._sends.append(AllocationSend((), Bids((statement,))))

    def _watch_unfilled(self) -> None:
        """Back off from multi-robot tasks that have been understaffed for too long."""
        patience = self._config.patience_ticks
        if not patience:
            return
        waiting = {
            name
            for name in self.bundle.names
            if (robots := self._tasks[name].robots) > 1 and robots > len(self.board.winners(name))
        }
        for name in [name for name in self._unfilled_since if name not in waiting]:
            del self._unfilled_since[name]
        for name in sorted(waiting):
            since = self._unfilled_since.setdefault(name, self._ticks)
            if self._ticks - since >= patience:
                del self._unfilled_since[name]
                # Randomize the backoff, or all robots would return and wait at the same time.
                self._resting_until[name] = self._ticks + self._random.randint(
                    patience, 2 * patience
                )
                self._stale = True

    def _pass_on(self) -> None:
        due = [name for name, (tick, _) in self._relays.items() if tick <= self._ticks]
        statements = [self.board.statement(name) for name in sorted(due)]
        for name in due:
            del self._relays[name]
        self._send_statements([each for each in statements if each is not None], ())

    def _send_statements(self, statements: list[BidStatement], to: tuple[str, ...]) -> None:
        for start in range(0, len(statements), STATEMENTS_MAX):
            self._sends.append(
                AllocationSend(to, Bids(tuple(statements[start : start + STATEMENTS_MAX])))
            )

    def _next_comparison(self) -> int:
        period = self._config.compare_ticks
        return self._ticks + self._random.randint(-(-period // 2), max(1, 3 * period // 2))


def _skills(worker: Worker) -> tuple[float, tuple[str, ...]]:
    return worker.payload_kg, worker.capabilities
