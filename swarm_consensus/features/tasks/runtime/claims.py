"""
Claims a robot's next task: proposes an award for the task that it appears to have won.

A mission's search for a robot is bid on like a task. In that case this module only flags the win;
the mission's history records the chosen robot.
"""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.runtime.proposals import Proposals
from swarm_consensus.core.state.replicated import Outcome, ReplicatedState
from swarm_consensus.features.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.tasks.protocol.allocation.messages import Bids
from swarm_consensus.features.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.tasks.protocol.explanations import UNKNOWN
from swarm_consensus.features.tasks.protocol.operations import Award, TaskResult, TaskResultStatus
from swarm_consensus.features.tasks.protocol.record import TaskRecord
from swarm_consensus.features.tasks.protocol.roster_values import DescribeAward
from swarm_consensus.features.tasks.runtime.commands import TASKS
from swarm_consensus.features.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.tasks.settings import TaskSettings

# Delay before retrying an award that was not committed.
RETRY_NS = SECOND // 4


class TaskClaims:
    """
    Task claims of one robot.

    :param bidder: the bidding protocol, which knows the current winners.
    :param describe: called with the reason for each award that this robot has obtained.
    :ivar rivals: the latest bids of other robots for each open task, withdrawn ones included.
    """

    def __init__(
        self,
        robot: str,
        settings: TaskSettings,
        state: ReplicatedState,
        proposals: Proposals,
        bidder: Bidder,
        searches: RobotSearches,
        describe: Callable[[DescribeAward], None],
    ) -> None:
        self._describe = describe
        self.rivals: dict[str, dict[str, float]] = {}
        self._robot = robot
        self._settings = settings
        self._state = state
        self._proposals = proposals
        self._bidder = bidder
        self._searches = searches
        self._claiming = False
        self._claim_at_ns = 0
        # The task and team that this robot would claim, and since when they have been unchanged.
        self._candidate: tuple[str, tuple[str, ...]] = ('', ())
        self._candidate_since_ns = 0

    def heard(self, bids: Bids) -> None:
        """Remember the bids of other robots, since a robot that is outbid withdraws its bid."""
        for statement in bids.statements:
            for name, bid in statement.bids:
                if name in self._bidder.tasks and name in self._state.tasks.live:
                    self.rivals.setdefault(name, {})[statement.robot] = bid

    def step(self, worker: Worker | None, duty_until_ns: int, clock_s: float, now_ns: int) -> None:
        """
        Propose an award for the next task on this robot's path once its winners are stable.

        :param worker: this robot's state; None if it is not free.
        :param duty_until_ns: time until which the robot is certainly on duty.
        :param clock_s: current task clock time.
        """
        settings = self._settings
        name, winners = ('', ()) if worker is None else self._next(worker, clock_s)
        if (name, winners) != self._candidate:
            self._candidate, self._candidate_since_ns = (name, winners), now_ns
        if (
            not name
            or worker is None
            or self._claiming
            or now_ns < self._claim_at_ns
            or now_ns - self._candidate_since_ns < settings.settle_ns
            or now_ns >= duty_until_ns - settings.stop_ns - settings.renew_ns
        ):
            return
        if name in self._searches.tasks:
            self._searches.won = name
            self._claim_at_ns = now_ns + RETRY_NS
            return
        record = self._state.tasks.live[name]
        duties = self._state.tasks.duties
        if any(robot not in duties for robot in winners):
            return

        bids = self.rivals.get(name, {}) | self._bidder.bids_for(name)
        others = [(robot, bid) for robot, bid in sorted(bids.items()) if robot not in winners]
        runner_up = max(others, key=lambda each: each[1], default=('', UNKNOWN))
        reasons = bids[self._robot], self._bidder.distances.way_m(worker, record.task), *runner_up

        def ended(outcome: Outcome | None) -> None:
            self._claiming = False
            if isinstance(outcome, TaskResult) and outcome.status is TaskResultStatus.DONE:
                self._describe(DescribeAward(name, outcome.index, *reasons))

        self._claiming, self._claim_at_ns = True, now_ns + RETRY_NS
        team = tuple([(robot, duties[robot]) for robot in winners])
        award = Award(name, record.revision, team)
        self._proposals.propose(TASKS, award, ended)

    def _next(self, worker: Worker, clock_s: float) -> tuple[str, tuple[str, ...]]:
        """
        Return the next task to claim and its winners, or ('', ()) if there is none.

        Multi-robot tasks without a full team are skipped, and a team's best bidder claims for all
        of it. A task that opens later stays unclaimed until it is time to set off, since another
        robot may come closer or a better task may appear.
        """
        live = self._state.tasks.live
        for name in self._bidder.path:
            winners = self._bidder.winners(name)
            if name in self._searches.tasks:
                if winners == (self._robot,):
                    return name, winners
                continue
            record = live.get(name)
            if record is None or len(winners) != record.task.robots:
                continue
            if winners[0] == self._robot:
                return (name, winners) if self._is_time_for(record, worker, clock_s) else ('', ())
        return '', ()

    def _is_time_for(self, record: TaskRecord, worker: Worker, clock_s: float) -> bool:
        """Return whether a robot that sets off now would arrive after the task opens."""
        if not record.task.opens_ms:
            return True
        ready_s = clock_s + self._settings.settle_ns / SECOND
        way_s = self._bidder.distances.way_m(worker, record.task) / worker.speed_mps
        return ready_s + way_s >= record.task.opens_ms / 1000
