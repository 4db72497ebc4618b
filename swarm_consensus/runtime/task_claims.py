"""
How a robot comes to its next task: it has the log award what it looks like the winner of.

A mission that wants a robot stands among the tasks. Of that this robot only says that it has won;
the mission's history records who comes.
"""

from __future__ import annotations

from swarm_consensus.decision.replicated import Outcome, ReplicatedState
from swarm_consensus.protocols.allocation import Bidder, Worker
from swarm_consensus.protocols.tasks import Award, TaskRecord
from swarm_consensus.runtime.config import SECOND
from swarm_consensus.runtime.held_tasks import way_s
from swarm_consensus.runtime.proposals import Proposals
from swarm_consensus.runtime.robot_searches import RobotSearches
from swarm_consensus.runtime.task_commands import TASKS
from swarm_consensus.runtime.task_settings import TaskSettings

# Pause before an award that did not get into the log is tried again.
RETRY_NS = SECOND // 4


class TaskClaims:
    """
    The claims of one robot.

    :param bidder: knows who would get what.
    """

    def __init__(
        self,
        robot: str,
        settings: TaskSettings,
        state: ReplicatedState,
        proposals: Proposals,
        bidder: Bidder,
        searches: RobotSearches,
    ) -> None:
        self._robot = robot
        self._settings = settings
        self._state = state
        self._proposals = proposals
        self._bidder = bidder
        self._searches = searches
        self._claiming = False
        self._claim_at_ns = 0
        # What this robot would have awarded to itself, and since when it looks like that.
        self._candidate: tuple[str, tuple[str, ...]] = ('', ())
        self._candidate_since_ns = 0

    def step(self, worker: Worker | None, duty_until_ns: int, clock_s: float, now_ns: int) -> None:
        """
        Have the next task of this robot's path awarded to it, once it looks settled.

        :param worker: this robot; None: it is not free.
        :param duty_until_ns: until when it is on duty for sure.
        :param clock_s: time of the task clock.
        """
        settings = self._settings
        name, winners = ('', ()) if worker is None else self._next(worker, clock_s)
        if (name, winners) != self._candidate:
            self._candidate, self._candidate_since_ns = (name, winners), now_ns
        if (
            not name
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

        def ended(outcome: Outcome | None) -> None:
            self._claiming = False

        self._claiming, self._claim_at_ns = True, now_ns + RETRY_NS
        team = tuple([(robot, duties[robot]) for robot in winners])
        award = Award(name, record.revision, team)
        self._proposals.propose(TASKS, award, ended)

    def _next(self, worker: Worker, clock_s: float) -> tuple[str, tuple[str, ...]]:
        """
        Return the next task that this robot should have awarded, and to whom; ('', ()): none.

        Those for several robots that have not found them are passed over; of a team the robot with
        the best bid asks for all. One that opens later is left open until it is time to set off:
        meanwhile another robot may come nearer, or something better may come up.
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
        """Return whether a robot that sets off now is not there before the task opens."""
        if not record.task.opens_ms:
            return True
        ready_s = clock_s + self._settings.settle_ns / SECOND
        return ready_s + way_s(worker, record) >= record.task.opens_ms / 1000
