"""
A robot's current work: orders the user's node to start and stop tasks, and collects the outcomes.

Tasks are started one at a time. The node's reports are proposed repeatedly until they are
committed.
"""

from __future__ import annotations

from swarm_consensus.core.base.units import MS_PER_S, SECOND
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.tasks.messages import (
    TaskEnded,
    TaskGo,
    TaskRenewal,
    TaskStepRenewal,
    TaskStop,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    APPROACH,
    DISOWNED,
    DROPOFF,
    PICKUP,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    REASON_CHARACTERS_MAX,
    Report,
    ReportKind,
    TaskResult,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.protocol.roster_values import STOP_CODE, CountHandBack
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.commands import TASKS
from swarm_consensus.features.fleet.tasks.runtime.date_check import DateCheck
from swarm_consensus.features.fleet.tasks.runtime.descriptions import (
    SHUTDOWN_CODE,
    WorkerDescriptions,
)
from swarm_consensus.features.fleet.tasks.runtime.distances import distances_of
from swarm_consensus.features.fleet.tasks.runtime.duty import TaskDuty
from swarm_consensus.features.fleet.tasks.runtime.held_tasks import FinalReport, HeldTask, needs_s
from swarm_consensus.features.fleet.tasks.runtime.late_reports import LateReports
from swarm_consensus.features.fleet.tasks.runtime.load_memory import LoadMemory
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

# Delay before retrying a report that was not committed.
RETRY_NS = SECOND // 4
# Reason for stopping a task that was awarded to an earlier boot.
FORMER = 'its consensus_node was started anew'
# Reasons for a stop that the worker has caused, used if it gives no reason of its own.
PAUSED = 'the robot is paused'
OFF_DUTY = 'the robot goes off duty'
_CAUSED_BY_WORKER = (PAUSED, OFF_DUTY)


class TaskWork:
    """
    The tasks that one robot holds and works on.

    :ivar held: tasks that the log has awarded to this robot, by name.
    :ivar latest_award: the highest award that this boot has ordered the user's node to start.
    """

    def __init__(
        self,
        core: Core,
        duty: TaskDuty,
        late: LateReports,
        descriptions: WorkerDescriptions,
        memory: LoadMemory,
    ) -> None:
        self._memory = memory
        self._descriptions = descriptions
        self._interlock = core.interlock
        self._robot = core.config.robot
        self._incarnation = core.boot.incarnation
        self._settings = core.config.of(TaskSettings)
        self._state = with_tasks(core.state)
        self._proposals = core.proposals
        self._searches = core.shared(RobotSearches)
        self._dates = core.shared(DateCheck)
        self._distances = distances_of(core)
        self._duty = duty
        self._late = late
        self.held: dict[str, HeldTask] = {}
        self.latest_award = 0
        # Time of the next `TaskRenewal`.
        self._renew_at_ns = 0

    @property
    def under_way(self) -> bool:
        """Whether the user's node has a started task whose end it has not reported."""
        return any(held.going and held.report is None for held in self.held.values())

    @property
    def due_ns(self) -> int:
        """Time of the next work on the held tasks; 0 unless all of them run undisturbed."""
        for held in self.held.values():
            if not held.start_reported or held.stopping or held.report is not None:
                return 0
        return min(self._renew_at_ns, self._duty.stop_at_ns)

    # -- changes in the log ------------------------------------------------------------------------

    def hold(self, record: TaskRecord, outputs: list[Output]) -> None:
        """Process the current record of a task that this robot holds."""
        held = self.held.get(record.name)
        if held is not None and held.record.award != record.award:
            self.lose(record.name, 'it was awarded anew', outputs)
            held = None
        if held is None:
            step = self._state.tasks.step_of(record.name)
            held = HeldTask(record, step=step, report=self._late.find(record))
            self.held[record.name] = held
            boot = dict(record.robots)[self._robot]
            if boot != self._incarnation:
                # The worker may have outlived that boot, and still be at work.
                held.former_boot = boot
                held.going = True
                held.start_reported = True
                self.stop(held, FORMER, outputs)
        if held.record.task != record.task:
            # The worker must learn at once that the task has moved.
            self._renew_at_ns = 0
        held.record = record
        held.planned = self._state.tasks.planned(record)
        if record.status is TaskStatus.STOPPING:
            self.stop(held, record.reason, outputs)

    def lose(self, name: str, reason: str, outputs: list[Output]) -> None:
        """Stop a held task that the log no longer assigns to this robot."""
        held = self.held.pop(name, None)
        if held is None or not held.going:
            return
        if held.report is not None:
            self._late.note(
                TaskEnded(name, held.record.award, held.report.kind, held.report.reason)
            )
        elif not held.stopping:
            outputs.append(TaskStop(name, held.record.award, reason))

    # -- the user's node --------------------------------------------------------------------------

    def begin_next(self, worker: Worker | None, now_ns: int, outputs: list[Output]) -> None:
        """Start one task at a time, in log order, so that teams never wait for each other."""
        if not self.held or now_ns >= self._duty.stop_at_ns:
            return
        held = min(self.held.values(), key=lambda each: each.record.award)
        carried_task = self._state.tasks.loads.get(self._robot)
        if carried_task is not None and carried_task != held.record.name:
            self.stop(held, 'the robot carries a load', outputs)
        if held.going or held.report is not None or self._searches.won:
            return
        if self._searches.holder:
            reason = f"mission '{self._searches.holder}' has the robot"
            held.report = FinalReport(ReportKind.STOPPED, reason)
        elif worker is None:
            held.report = FinalReport(ReportKind.STOPPED, 'the robot is off duty')
        elif held.step not in (PICKUP, DROPOFF) and not self._dates.may_start(held.record, now_ns):
            # The log's clock may have paused since the award.
            held.report = FinalReport(ReportKind.STOPPED, 'its dates may have passed')
        elif held.step and not worker.suits(held.record.task):
            held.report = FinalReport(ReportKind.STOPPED, 'the worker cannot do this transport')
        elif held.step == DROPOFF and self._memory.is_new:
            held.report = FinalReport(ReportKind.STOPPED, DISOWNED)
        elif held.step in (PICKUP, DROPOFF) and not self._memory.remember(held.record.name):
            held.report = FinalReport(ReportKind.STOPPED, 'the disk is full')
        else:
            self._begin(held, worker, now_ns, outputs)

    def _begin(self, held: HeldTask, worker: Worker, now_ns: int, outputs: list[Output]) -> None:
        held.going = True
        self.latest_award = max(self.latest_award, held.record.award)
        task = held.planned or held.record.task
        held.begun_ns = now_ns
        held.end_ns = now_ns + int(needs_s(worker, task, self._distances) * SECOND)
        outputs.append(TaskGo(held.record))
        self._renew_at_ns = now_ns

    def renew(self, clock_s: float, now_ns: int, outputs: list[Output]) -> None:
        """Periodically allow the user's node to continue; `clock_s` is the task clock."""
        if now_ns < self._renew_at_ns:
            return
        self._renew_at_ns = now_ns + self._settings.going_ns
        for held in self.held.values():
            if held.going and not held.stopping and held.report is None:
                valid_ns = self._duty.until_ns - now_ns
                clock_ms = int(clock_s * MS_PER_S)
                trip = self._state.tasks.itineraries.get(held.record.name)
                if trip is None:
                    outputs.append(TaskRenewal(held.record, valid_ns, clock_ms))
                else:
                    outputs.append(TaskStepRenewal(held.record, valid_ns, clock_ms, trip))

    def stop_all(self, reason: str, outputs: list[Output], *, begun: bool = False) -> None:
        """
        Stop all tasks.

        :param begun: whether to stop only started tasks; this robot keeps the others.
        """
        for held in self.held.values():
            if held.going or not begun:
                self.stop(held, reason, outputs)

    def repeat_stops(self, appeared: bool, outputs: list[Output]) -> None:
        """
        Resend stop requests that the user's node may have missed.

        :param appeared: whether the node has just appeared; otherwise only tasks of an earlier
            boot are covered.
        """
        for held in self.held.values():
            unanswered = held.going and held.stopping and held.report is None
            if unanswered and (appeared or held.former_boot is not None):
                outputs.append(TaskStop(held.record.name, held.record.award, held.stop_reason))

    def stop(self, held: HeldTask, reason: str, outputs: list[Output]) -> None:
        """Stop a task, and hand it back without using an attempt."""
        if held.stopping or held.report is not None:
            return
        by_worker = reason in _CAUSED_BY_WORKER
        if by_worker:
            reason = self._descriptions.given_reason or reason
        reason = reason[:REASON_CHARACTERS_MAX]
        held.stopping = True
        held.stop_reason = reason
        held.stop_imposed = not by_worker or bool(self._interlock.paused)
        if held.going:
            outputs.append(TaskStop(held.record.name, held.record.award, reason))
        else:
            # The task was never started.
            held.report = FinalReport(ReportKind.STOPPED, reason)

    def note_end(self, ended: TaskEnded) -> None:
        """Record a task outcome reported by the user's node."""
        held = self.held.get(ended.task)
        if held is None or held.record.award != ended.award:
            self._late.note(ended)
            return
        if not held.going:
            return
        reason = ended.reason
        if ended.kind.plain is ReportKind.STOPPED:
            if not reason or reason in _CAUSED_BY_WORKER:
                # The worker's own reason may have arrived after the STOP.
                reason = self._descriptions.given_reason or reason
            if held.report is None and not self._is_excused(held):
                self._descriptions.propose(CountHandBack(self._robot, ended.task))
        held.report = FinalReport(ended.kind, reason)

    def _is_excused(self, held: HeldTask) -> bool:
        """Return whether a task is handed back for a reason that says nothing about the worker."""
        return (
            held.stop_imposed
            or bool(self._interlock.paused)
            or self._descriptions.reason.code in (STOP_CODE, SHUTDOWN_CODE)
        )

    def report(self, now_ns: int) -> None:
        """Propose reports of started and ended tasks, retrying those that were not committed."""
        for held in self.held.values():
            if held.reporting or now_ns < held.retry_ns:
                continue
            if held.report is not None:
                self._report(held, held.report.kind, held.report.reason, now_ns)
            elif held.going and not held.start_reported:
                self._report(held, ReportKind.STARTED, '', now_ns)

    def _report(self, held: HeldTask, kind: ReportKind, reason: str, now_ns: int) -> None:
        def ended(outcome: Outcome | None) -> None:
            held.reporting = False
            if isinstance(outcome, TaskResult):
                held.start_reported = True

        if held.step != PICKUP:
            kind = kind.plain
        elif not held.going and kind is ReportKind.STOPPED:
            kind = ReportKind.STOPPED_UNTOUCHED
        if held.former_boot is not None and held.step == APPROACH:
            # The pickup would go to the earlier boot, and its outcome would be unknown.
            kind = ReportKind.STOPPED
        held.reporting = True
        held.retry_ns = now_ns + RETRY_NS
        report = Report(
            task=held.record.name,
            award=held.record.award,
            robot=self._robot,
            kind=kind,
            reason=reason,
        )
        self._proposals.propose(TASKS, report, ended)
