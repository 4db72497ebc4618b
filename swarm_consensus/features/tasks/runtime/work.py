"""
A robot's current work: tells the user's node to start and stop tasks, and collects the outcomes.

Tasks are started one at a time. The node's reports are proposed repeatedly until they are
committed.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.state.replicated import Outcome
from swarm_consensus.features.tasks.messages import (
    TaskEnded,
    TaskGo,
    TaskRenewal,
    TaskStepRenewal,
    TaskStop,
)
from swarm_consensus.features.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.tasks.protocol.itinerary import APPROACH, PICKUP
from swarm_consensus.features.tasks.protocol.operations import Report, ReportKind, TaskResult
from swarm_consensus.features.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.tasks.protocol.roster_values import STOP_CODE, CountHandBack
from swarm_consensus.features.tasks.runtime.commands import TASKS
from swarm_consensus.features.tasks.runtime.descriptions import WorkerDescriptions
from swarm_consensus.features.tasks.runtime.distances import distances_of
from swarm_consensus.features.tasks.runtime.duty import TaskDuty
from swarm_consensus.features.tasks.runtime.held_tasks import HeldTask, needs_s
from swarm_consensus.features.tasks.runtime.late_reports import LateReports
from swarm_consensus.features.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.tasks.settings import TaskSettings

# Delay before retrying a report that was not committed.
RETRY_NS = SECOND // 4
FORMER = 'its consensus_node was started anew'
# Reasons for a stop that the worker has caused, used if it gives no reason of its own.
PAUSED = 'the robot is paused'
OFF_DUTY = 'the robot goes off duty'


class TaskWork:
    """
    The tasks that one robot holds and works on.

    :ivar held: tasks that the log has awarded to this robot, by name.
    :ivar begun: the highest award that this boot has told the user's node to start.
    """

    def __init__(
        self, core: Core, duty: TaskDuty, late: LateReports, descriptions: WorkerDescriptions
    ) -> None:
        self._descriptions = descriptions
        self._interlock = core.interlock
        self._robot = core.config.robot
        self._incarnation = core.incarnation
        self._settings = core.config.of(TaskSettings)
        self._proposals = core.proposals
        self._searches = core.shared(RobotSearches)
        self._distances = distances_of(core)
        self._duty = duty
        self._late = late
        self.held: dict[str, HeldTask] = {}
        self._renew_at_ns = 0
        self._state = core.state
        self.begun = 0

    @property
    def under_way(self) -> bool:
        """Whether the user's node has a started task whose end it has not reported."""
        return any(mine.going and mine.report is None for mine in self.held.values())

    @property
    def due_ns(self) -> int:
        """Time of the next work on the held tasks; 0 unless all of them run undisturbed."""
        for mine in self.held.values():
            if not mine.started or mine.stop_told or mine.report is not None:
                return 0
        return min(self._renew_at_ns, self._duty.until_ns - self._settings.stop_ns)

    # -- changes in the log ------------------------------------------------------------------------

    def hold(self, record: TaskRecord, outputs: list[Output]) -> None:
        """Process the current record of a task that this robot holds."""
        mine = self.held.get(record.name)
        if mine is not None and mine.record.award != record.award:
            self.lose(record.name, 'it was awarded anew', outputs)
            mine = None
        if mine is None:
            mine = self.held[record.name] = HeldTask(record, report=self._late.find(record))
            mine.step = self._state.tasks.step_of(record.name)
            boot = dict(record.robots)[self._robot]
            if boot != self._incarnation:
                mine.former, mine.going, mine.started = boot, True, True
                self._tell_to_stop(mine, FORMER, outputs)
        if mine.record.task != record.task:
            # The worker must learn at once that the task has moved.
            self._renew_at_ns = 0
        mine.record, mine.planned = record, self._state.tasks.planned(record)
        if record.status is TaskStatus.STOPPING:
            self._tell_to_stop(mine, record.reason, outputs)

    def lose(self, name: str, reason: str, outputs: list[Output]) -> None:
        """Stop a held task that the log no longer assigns to this robot."""
        mine = self.held.pop(name, None)
        if mine is None or not mine.going:
            return
        if mine.report is not None:
            self._late.note(TaskEnded(name, mine.record.award, *mine.report))
        elif not mine.stop_told:
            outputs.append(TaskStop(name, mine.record.award, reason))

    # -- the user's node --------------------------------------------------------------------------

    def begin_next(self, worker: Worker | None, now_ns: int, outputs: list[Output]) -> None:
        """Start one task at a time, in log order, so that teams never wait for each other."""
        if not self.held or now_ns >= self._duty.until_ns - self._settings.stop_ns:
            return
        mine = min(self.held.values(), key=lambda each: each.record.award)
        if self._state.tasks.loads.get(self._robot, mine.record.name) != mine.record.name:
            self._tell_to_stop(mine, 'the robot carries a load', outputs)
        if mine.going or mine.report is not None or self._searches.won:
            return
        if self._searches.holder:
            reason = f"mission '{self._searches.holder}' has the robot"
            mine.report = (ReportKind.STOPPED, reason)
            return
        if worker is None:
            mine.report = (ReportKind.STOPPED, 'the robot is off duty')
            return
        if mine.step and not worker.suits(mine.record.task):
            mine.report = (ReportKind.STOPPED, 'the worker cannot do this transport')
            return
        mine.going, self.begun = True, max(self.begun, mine.record.award)
        task = mine.planned or mine.record.task
        mine.end_ns = now_ns + int(needs_s(worker, task, self._distances) * SECOND)
        outputs.append(TaskGo(mine.record))
        self._renew_at_ns = now_ns

    def renew(self, clock_s: float, now_ns: int, outputs: list[Output]) -> None:
        """Periodically allow the user's node to continue; `clock_s` is the task clock."""
        if now_ns < self._renew_at_ns:
            return
        self._renew_at_ns = now_ns + self._settings.going_ns
        for mine in self.held.values():
            if mine.going and not mine.stop_told and mine.report is None:
                valid_ns = self._duty.until_ns - now_ns
                clock_ms = int(clock_s * 1000)
                go = mine.record, valid_ns, clock_ms
                trip = self._state.tasks.itineraries.get(mine.record.name)
                outputs.append(TaskRenewal(*go) if trip is None else TaskStepRenewal(*go, trip))

    def stop_all(self, reason: str, outputs: list[Output], *, begun: bool = False) -> None:
        """
        Stop all tasks.

        :param begun: whether to stop only started tasks; this robot keeps the others.
        """
        for mine in self.held.values():
            if mine.going or not begun:
                self._tell_to_stop(mine, reason, outputs)

    def repeat_stops(self, new: bool, outputs: list[Output]) -> None:
        """
        Resend stop requests that the user's node may have missed.

        :param new: whether the node has just appeared; otherwise only tasks of an earlier boot are
            covered.
        """
        for mine in self.held.values():
            if mine.going and mine.stop_told and mine.report is None and (new or mine.former):
                outputs.append(TaskStop(mine.record.name, mine.record.award, mine.stop_reason))

    def _tell_to_stop(self, mine: HeldTask, reason: str, outputs: list[Output]) -> None:
        if mine.stop_told or mine.report is not None:
            return
        mine.imposed = reason not in (PAUSED, OFF_DUTY) or bool(self._interlock.stopped)
        if reason in (PAUSED, OFF_DUTY):
            reason = self._descriptions.given_reason or reason
        mine.stop_told, mine.stop_reason = True, reason
        if mine.going:
            outputs.append(TaskStop(mine.record.name, mine.record.award, reason))
        else:
            # The task was never started.
            mine.report = (ReportKind.STOPPED, reason)

    def note_end(self, told: TaskEnded) -> None:
        """Record a task outcome reported by the user's node."""
        mine = self.held.get(told.task)
        if mine is None or mine.record.award != told.award:
            self._late.note(told)
        elif mine.going:
            reason = told.reason
            if told.kind.plain is ReportKind.STOPPED:
                code, text = self._descriptions.reason[0], self._descriptions.given_reason
                # The worker's reason may have arrived after the STOP.
                reason = text or reason if reason in ('', PAUSED, OFF_DUTY) else reason
                excused = self._interlock.stopped or code in (STOP_CODE, 'shutdown')
                if mine.report is None and not (excused or mine.imposed):
                    self._descriptions.propose(CountHandBack(self._robot, told.task))
            mine.report = (told.kind, reason)

    def report(self, now_ns: int) -> None:
        """Propose reports of started and ended tasks, retrying those that were not committed."""
        for mine in self.held.values():
            if mine.said or now_ns < mine.retry_ns:
                continue
            if mine.report is not None:
                self._report(mine, *mine.report, now_ns)
            elif mine.going and not mine.started:
                self._report(mine, ReportKind.STARTED, '', now_ns)

    def _report(self, mine: HeldTask, kind: ReportKind, reason: str, now_ns: int) -> None:
        def ended(outcome: Outcome | None) -> None:
            mine.said = False
            mine.started = mine.started or isinstance(outcome, TaskResult)

        if mine.step != PICKUP:
            kind = kind.plain
        elif not mine.going and kind is ReportKind.STOPPED:
            kind = ReportKind.STOPPED_UNTOUCHED
        if mine.former and mine.step == APPROACH:
            # The pickup would go to the earlier boot, and its outcome would be unknown.
            kind = ReportKind.STOPPED
        mine.said, mine.retry_ns = True, now_ns + RETRY_NS
        record = mine.record
        report = Report(record.name, record.award, self._robot, kind, reason)
        self._proposals.propose(TASKS, report, ended)
