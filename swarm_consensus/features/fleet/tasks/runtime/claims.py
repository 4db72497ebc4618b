"""
Claims a robot's next task: proposes an award for the task that it appears to have won.

A mission's search for a robot is bid on like a task. In that case this module only flags the win;
the mission's history records the chosen robot.
"""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.tasks.protocol.allocation.bidder import Bidder
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import Bids
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.explanations import UNKNOWN
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    Award,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.features.fleet.tasks.protocol.roster_values import DescribeAward
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.commands import TASKS
from swarm_consensus.features.fleet.tasks.runtime.date_check import DateCheck
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

# Delay before retrying an award that was not committed.
RETRY_NS = SECOND // 4


@value
class _Candidate:
    """A task that this robot would claim, and its winners, best bidder first."""

    task: str
    winners: tuple[str, ...]


class TaskClaims:
    """
    Task claims of one robot.

    :param bidder: the bidding protocol, which knows the current winners.
    :param describe: called with the reason for each award that this robot has obtained.
    """

    def __init__(
        self, core: Core, bidder: Bidder, describe: Callable[[DescribeAward], None]
    ) -> None:
        self._robot = core.config.robot
        self._settings = core.config.of(TaskSettings)
        self._state = with_tasks(core.state)
        self._proposals = core.proposals
        self._searches = core.shared(RobotSearches)
        self._dates = core.shared(DateCheck)
        self._bidder = bidder
        self._describe = describe
        # The latest bids of other robots, by open task and robot; withdrawn ones are included.
        self._rivals: dict[str, dict[str, float]] = {}
        # Whether an award is in flight. There is at most one.
        self._claiming = False
        # Earliest time of the next claim.
        self._claim_at_ns = 0
        self._candidate: _Candidate | None = None
        # Time since which `_candidate` has been unchanged.
        self._candidate_since_ns = 0

    def note_bids(self, bids: Bids) -> None:
        """Remember the bids of other robots, since a robot that is outbid withdraws its bid."""
        for statement in bids.statements:
            for name, bid in statement.bids:
                if name in self._bidder.tasks and name in self._state.tasks.live:
                    self._rivals.setdefault(name, {})[statement.robot] = bid

    def forget_bids(self, task: str) -> None:
        """Forget the remembered bids for a task that has changed."""
        self._rivals.pop(task, None)

    def step(self, worker: Worker | None, stop_at_ns: int, clock_s: float, now_ns: int) -> None:
        """
        Propose an award for the next task on this robot's path once its winners are stable.

        :param worker: this robot's state; None if it is not free.
        :param stop_at_ns: time at which the robot must stop unless its duty is renewed.
        :param clock_s: current task clock time.
        """
        candidate = None if worker is None else self._next(worker, clock_s)
        if candidate != self._candidate:
            self._candidate = candidate
            self._candidate_since_ns = now_ns
        if candidate is None or worker is None or self._claiming or now_ns < self._claim_at_ns:
            return
        stable = now_ns - self._candidate_since_ns >= self._settings.settle_ns
        # Otherwise the robot might have to stop the task before its duty is renewed.
        duty_lasts = now_ns + self._settings.renew_ns < stop_at_ns
        if not (stable and duty_lasts):
            return
        if candidate.task in self._searches.tasks:
            self._searches.won = candidate.task
            self._claim_at_ns = now_ns + RETRY_NS
        elif self._dates.may_start(self._state.tasks.live[candidate.task], now_ns):
            self._propose_award(candidate, worker, now_ns)

    def _propose_award(self, candidate: _Candidate, worker: Worker, now_ns: int) -> None:
        name = candidate.task
        record = self._state.tasks.live[name]
        duties = self._state.tasks.duties
        if any(robot not in duties for robot in candidate.winners):
            return
        bids = self._rivals.get(name, {}) | self._bidder.bids_for(name)
        own_bid = bids[self._robot]
        losers = sorted(robot for robot in bids if robot not in candidate.winners)
        runner_up = max(losers, key=lambda robot: bids[robot], default='')
        distance_m = self._bidder.distances.way_m(worker, record.task)

        def ended(outcome: Outcome | None) -> None:
            self._claiming = False
            if isinstance(outcome, TaskResult) and outcome.status is TaskResultStatus.DONE:
                description = DescribeAward(
                    task=name,
                    award=outcome.index,
                    bid=own_bid,
                    distance_m=distance_m,
                    runner_up=runner_up,
                    runner_up_bid=bids[runner_up] if losers else UNKNOWN,
                )
                self._describe(description)

        self._claiming = True
        self._claim_at_ns = now_ns + RETRY_NS
        team = tuple([(robot, duties[robot]) for robot in candidate.winners])
        self._proposals.propose(TASKS, Award(name, record.revision, team), ended)

    def _next(self, worker: Worker, clock_s: float) -> _Candidate | None:
        """
        Return the next task to claim, or None if there is none.

        Multi-robot tasks without a full team are skipped, and a team's best bidder claims for all
        of it. A task that opens later stays unclaimed until it is time to set off, since another
        robot may come closer or a better task may appear.
        """
        live = self._state.tasks.live
        for name in self._bidder.path:
            winners = self._bidder.winners(name)
            if name in self._searches.tasks:
                if winners == (self._robot,):
                    return _Candidate(name, winners)
                continue
            record = live.get(name)
            if record is None or len(winners) != record.task.robots:
                continue
            if winners[0] == self._robot:
                due = self._is_time_for(record, worker, clock_s)
                return _Candidate(name, winners) if due else None
        return None

    def _is_time_for(self, record: TaskRecord, worker: Worker, clock_s: float) -> bool:
        """Return whether a robot that sets off now would arrive after the task opens."""
        if not record.task.opens_ms:
            return True
        ready_s = clock_s + self._settings.settle_ns / SECOND
        way_s = self._bidder.distances.way_m(worker, record.task) / worker.speed_mps
        return ready_s + way_s >= record.task.opens_ms / MS_PER_S
