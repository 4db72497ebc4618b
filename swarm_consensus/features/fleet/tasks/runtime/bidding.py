"""Runs one robot's bidder: passes it the tasks, the worker and the peers, and sends its bids."""

from __future__ import annotations

from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.features.fleet.site.blockages import FloorState
from swarm_consensus.features.fleet.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import ScoringError
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import (
    Bids,
    BidsHash,
    Message,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.distances import distances_of
from swarm_consensus.features.fleet.tasks.runtime.explain import explainer
from swarm_consensus.features.fleet.tasks.runtime.offers import TaskOffers
from swarm_consensus.features.fleet.tasks.runtime.reports import TaskReports
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.fleet.tasks.settings import TaskSettings


class TaskBidding:
    """
    The bidding of one robot.

    :ivar bidder: the bidding protocol.
    :ivar offers: supplies the bidder's tasks.
    :ivar reports: reports the problems of bidding.
    """

    def __init__(self, core: Core) -> None:
        settings = core.config.of(TaskSettings)
        scoring = settings.load_scoring()
        self._core = core
        self._state = with_tasks(core.state)
        self._robot = core.config.robot
        self._searches = core.shared(RobotSearches)
        self._floor = core.shared(FloorState)
        self.bidder = Bidder(
            settings.bidder(self._robot, core.boot.incarnation, core.config.tick_ns),
            scoring,
            core.random_for('tasks'),
            distances=distances_of(core),
        )
        self.offers = TaskOffers(core, self.bidder)
        self.reports = TaskReports(self.bidder, scoring)
        # The interval at which all bids are computed again; 0 for never.
        self._rebid_ns = settings.rebid_ns
        self._rebid_at_ns = 0
        # Whether the roster had suspended this robot at the last call of `follow_log`.
        self._suspended = False

    @property
    def _held_back(self) -> bool:
        """Whether a mission or a suspension makes the robot unavailable for an unknown time."""
        return bool(self._searches.holder) or self._suspended

    def quiet(self, holds_tasks: bool) -> bool:
        """Return whether a robot that is on duty has nothing to bid for, to claim or to send."""
        # A robot that holds a task claims no other, so its bids need no attention.
        settled = self.bidder.settled if holds_tasks else self.bidder.idle
        withdrawn = self.bidder.worker is None
        return (
            settled
            and self.offers.complete
            and self._searches.idle
            and withdrawn == self._held_back
        )

    def follow_log(self, now_ns: int, outputs: list[Output]) -> None:
        """Update the blocked floor, the ranks and reservations, and this robot's suspension."""
        self.bidder.set_blocked(self._floor.blocked)
        self.offers.refresh()
        suspended = self._state.roster.suspended(self._robot)
        if suspended and not self._suspended:
            workers = explainer(self._core, now_ns).workers
            (own,) = [each for each in workers if each.robot == self._robot]
            outputs.append(Notice(f'this robot is suspect: {own.reason}', warning=True))
        self._suspended = suspended

    def tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Do the periodic work: limit the caches, and check the presence and settings of peers."""
        self.bidder.distances.trim(len(self._state.tasks.live))
        self._update_absent(now_ns)
        self.reports.check_settings(outputs)

    def step(
        self,
        worker: Worker | None,
        clock_s: float,
        now_ns: int,
        outputs: list[Output],
        *,
        busy: bool,
    ) -> None:
        """
        Compute this robot's bids, and send the bidder's messages.

        :param worker: the worker as it will be after its held tasks; None if it takes no more.
        :param clock_s: current time on the task clock.
        :param busy: whether the robot holds a task.
        """
        self.bidder.set_teams_only(busy)
        self.offers.update_searches()
        if self._held_back:
            worker = None
        if worker != self.bidder.worker:
            self.bidder.set_worker(worker)
        if self._rebid_ns and now_ns >= self._rebid_at_ns:
            self._rebid_at_ns = now_ns + self._rebid_ns
            self.bidder.rebid()
        try:
            self.bidder.step(clock_s, bids=self.offers.complete)
            problem = ''
        except ScoringError as error:
            problem = str(error)
        self.reports.scoring_failed(problem, outputs)
        self.reports.check_bends(outputs)
        for send in self.bidder.take_sends():
            self._send(send.message, send.to)

    def _update_absent(self, now_ns: int) -> None:
        """Count only the bids of robots that are alive and on duty."""
        core = self._core
        alive = set(core.log_members.filter_members(core.members.alive(now_ns)))
        known = frozenset([statement.robot for statement in self.bidder.board.statements])
        absent = known - alive.intersection(with_tasks(core.state).tasks.robots_on_duty)
        if absent != self.bidder.absent:
            self.bidder.set_absent(absent)

    def _send(self, message: Message, to: tuple[str, ...]) -> None:
        """Broadcast this robot's bids; send hashes and other robots' bids as gossip."""
        sender = self._core.sender
        if isinstance(message, BidsHash):
            sender.gossip_later(message)
        elif not to and isinstance(message, Bids) and message.statements[0].robot != self._robot:
            sender.gossip(message)
        else:
            sender.offer(message, to)
