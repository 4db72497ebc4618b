"""
The worker's side of the task orders (docs/tasks.md), for `tasks.serve` and for the fast world.

The robot's runtime sends GO for an award, repeats it while the robot may go on, and may send STOP.
The worker runs the task's handler once for each award, and answers with one report.

    stage       waits for                                     caller's input
    QUEUED      the end of all earlier awards
    READING     the task's data, or a stop                    `data_read`
    RUNNING     the end of the handler; a stop cancels it     `handler_ended`
    REPORTING   the runtime's acceptance, or the GO's expiry  `report_answered`, `report_failed`

An award is stopped by STOP, or when its last GO is about to expire. A stop never skips the wait for
a handler, because the report promises that the robot has stopped working on the task.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum, auto

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace, value
from swarm_consensus.features.fleet.tasks.protocol.execution.assignment import AssignedTask, TaskEnd
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    APPROACH,
    PICKUP,
    REPEATED_PICKUP,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    REASON_CHARACTERS_MAX,
    ReportKind,
)

# The time that a robot has to stop, until its runtime reports the configured one.
DEFAULT_STOP_NS = SECOND
# The default takes at most this share of a GO that is valid only briefly.
STOP_SHARE = 1 / 4
# Number of ended awards to remember: orders may arrive late, and a rebooted robot asks again.
ENDED_MAX = 100
NOT_RENEWED = 'the robot no longer renews the task'


@value
class AwardReport:
    """The outcome of an award, for the runtime."""

    task: str
    award: int
    kind: ReportKind
    reason: str


@value
class HandlerResult:
    """
    How a handler has ended; the default is a plain return.

    :param end: the outcome that it has returned, which overrides the other fields.
    :param error: the exception that it has raised, as text.
    :param before_stop: whether it had already ended when `CancelHandler` reached it.
    """

    end: TaskEnd | None = None
    error: str = ''
    cancelled: bool = False
    before_stop: bool = False


@value
class ReadTaskData:
    """Read the data of a task, and call `data_read`; give up once `is_stopped` is true."""

    task: str
    award: int


@value
class StartHandler:
    """Run the handler, and call `handler_ended` when it has ended."""

    task: AssignedTask


@value
class MoveTask:
    """Pass the new position of a task whose handler has been started."""

    task: AssignedTask


@value
class CancelHandler:
    """Ask the handler of an award to stop the robot and end."""

    award: int


@value
class SendReport:
    """
    Send a report, and call `report_answered` or `report_failed`.

    :param is_retry: whether the runtime has just refused it, so that the caller should pause first.
    """

    report: AwardReport
    is_retry: bool = False


OrderEffect = ReadTaskData | StartHandler | MoveTask | CancelHandler | SendReport


class _Stage(Enum):
    QUEUED = auto()
    READING = auto()
    RUNNING = auto()
    REPORTING = auto()


@dataclass
class _Award:
    """An award from its first order until its report is settled."""

    number: int
    name: str
    # The newest state of the task; None if the first order was a STOP.
    task: AssignedTask | None
    stage: _Stage = _Stage.QUEUED
    # The robot must begin to stop at this time, unless another GO arrives; None without any GO.
    expires_ns: int | None = None
    # The reason of the first stop; '' if there was none.
    stop_reason: str = ''
    handler_started: bool = False
    # It is set exactly in the stage REPORTING.
    report: AwardReport | None = None

    def time_left_ns(self, now_ns: int) -> int:
        return 0 if self.expires_ns is None else max(0, self.expires_ns - now_ns)


class OrderProtocol:
    """
    The awards of one worker. The caller carries out the returned effects in order.

    :ivar stop_ns: the time that the robot has to stop; None until its runtime has reported it.
    """

    def __init__(self, stop_ns: int | None = None) -> None:
        self.stop_ns = stop_ns
        # In the order of arrival. Only the first one can be READING or RUNNING.
        self._awards: dict[int, _Award] = {}
        # The reports of the newest awards that have left `_awards`.
        self._ended: dict[int, AwardReport] = {}
        # Reports of ended awards that the runtime has not accepted, or has requested again.
        self._unaccepted: dict[int, AwardReport] = {}
        # The transport whose approach was last completed by this worker.
        self._approached = ''

    def holds(self, award: int) -> bool:
        """Return whether an award has arrived, and its report is not settled yet."""
        return award in self._awards

    def is_stopped(self, award: int) -> bool:
        """Return whether an award that the worker holds was stopped."""
        return bool(self._awards[award].stop_reason)

    def time_left_ns(self, now_ns: int, award: int) -> int | None:
        """Return the time until `expire` would stop an award; None once its work has ended."""
        held = self._awards.get(award)
        if held is None or held.stage is _Stage.REPORTING:
            return None
        return held.time_left_ns(now_ns)

    # -- orders and time ---------------------------------------------------------------------------

    def go(self, now_ns: int, task: AssignedTask, valid_ns: int) -> list[OrderEffect]:
        """Begin or renew an award. The robot must be at rest `valid_ns` after its last GO."""
        if task.award in self._ended:
            return []
        if (held := self._awards.get(task.award)) is not None:
            effects = self._follow(held, task)
        else:
            held = _Award(task.award, task.task, task)
            self._awards[held.number] = held
            if task.step == PICKUP and task.task != self._approached:
                # An earlier worker process may have begun this pickup, so it must not be repeated.
                effects = self._report(held, ReportKind.STOPPED, REPEATED_PICKUP)
            else:
                effects = self._start_next()
        stop_ns = self.stop_ns or min(DEFAULT_STOP_NS, round(STOP_SHARE * valid_ns))
        held.expires_ns = now_ns + valid_ns - stop_ns
        return effects

    def stop(self, task: str, award: int, reason: str) -> list[OrderEffect]:
        """Stop an award; the runtime expects a report even for one that this worker never had."""
        if (held := self._awards.get(award)) is not None:
            return self._stop(held, reason or 'told to stop')
        if award in self._ended:
            # consensus_node may have crashed and lost the report.
            self._unaccepted[award] = self._ended[award]
            return []
        # An earlier worker process started this task.
        held = _Award(award, task, task=None)
        self._awards[award] = held
        return self._report(held, ReportKind.STOPPED, reason)

    def stop_all(self, reason: str) -> list[OrderEffect]:
        """Stop every award, because the worker ends."""
        return [effect for held in self._awards.values() for effect in self._stop(held, reason)]

    def expire(self, now_ns: int) -> list[OrderEffect]:
        """Stop the awards whose GO was not renewed, since another robot may soon take them."""
        effects = []
        for held in self._awards.values():
            if held.time_left_ns(now_ns) == 0:
                effects += self._stop(held, NOT_RENEWED)
        return effects

    def _follow(self, held: _Award, renewed: AssignedTask) -> list[OrderEffect]:
        """Take the position from a renewal; the task's times stay relative to its first GO."""
        task = held.task
        if task is None or (task.x, task.y, task.z) == (renewed.x, renewed.y, renewed.z):
            return []
        held.task = replace(task, x=renewed.x, y=renewed.y, z=renewed.z)
        return [MoveTask(held.task)] if held.handler_started else []

    def _stop(self, held: _Award, reason: str) -> list[OrderEffect]:
        if held.stop_reason:
            return []
        held.stop_reason = reason
        return [CancelHandler(held.number)] if held.stage is _Stage.RUNNING else []

    # -- the handler -------------------------------------------------------------------------------

    def _start_next(self) -> list[OrderEffect]:
        """Start the oldest award; the others wait, since a stopped task may still clean up."""
        oldest = next(iter(self._awards.values()), None)
        if oldest is None or oldest.stage is not _Stage.QUEUED:
            return []
        oldest.stage = _Stage.READING
        return [ReadTaskData(oldest.name, oldest.number)]

    def data_read(self, award: int, data: bytes) -> list[OrderEffect]:
        """Answer `ReadTaskData`; the data of a stopped award is ignored."""
        held = self._awards[award]
        assert held.task is not None
        if held.stop_reason:
            is_pickup = held.task.step == PICKUP
            kind = ReportKind.STOPPED_UNTOUCHED if is_pickup else ReportKind.STOPPED
            return self._report(held, kind, held.stop_reason)
        held.task = replace(held.task, data=data)
        held.stage = _Stage.RUNNING
        held.handler_started = True
        return [StartHandler(held.task)]

    def handler_ended(self, award: int, result: HandlerResult) -> list[OrderEffect]:
        """Answer `StartHandler`."""
        held = self._awards[award]
        if result.cancelled and not held.stop_reason:
            held.stop_reason = 'it was cancelled at the robot'
        if result.end is not None:
            return self._report(held, result.end.kind, result.end.reason or held.stop_reason)
        if result.cancelled or (held.stop_reason and not result.before_stop):
            # Anything the handler did after cancellation counts as cleanup.
            return self._report(held, ReportKind.STOPPED, held.stop_reason)
        if result.error:
            return self._report(held, ReportKind.FAILED, result.error)
        return self._report(held, ReportKind.DONE, '')

    # -- reports -----------------------------------------------------------------------------------

    def _report(self, held: _Award, kind: ReportKind, reason: str) -> list[OrderEffect]:
        if held.task is not None and held.task.step == APPROACH and kind == ReportKind.DONE:
            self._approached = held.name
        held.stage = _Stage.REPORTING
        held.report = AwardReport(held.name, held.number, kind, reason[:REASON_CHARACTERS_MAX])
        return [SendReport(held.report)]

    def report_answered(self, now_ns: int, award: int, *, accepted: bool) -> list[OrderEffect]:
        """Answer `SendReport`. It is retried until the robot has probably lost the task."""
        held = self._awards[award]
        assert held.report is not None
        if not accepted:
            if held.time_left_ns(now_ns) > 0:
                return [SendReport(held.report, is_retry=True)]
            self._unaccepted[award] = held.report
        return self._end(held)

    def report_failed(self, award: int) -> list[OrderEffect]:
        """Answer `SendReport` if it could not be sent; only a STOP requests the report again."""
        return self._end(self._awards[award])

    def _end(self, held: _Award) -> list[OrderEffect]:
        assert held.report is not None
        del self._awards[held.number]
        self._ended[held.number] = held.report
        if len(self._ended) > ENDED_MAX:
            del self._ended[next(iter(self._ended))]
        return self._start_next()

    def unaccepted_reports(self) -> list[AwardReport]:
        """Return the reports to resend periodically; the runtime would wait for them forever."""
        return list(self._unaccepted.values())

    def resent_report_accepted(self, award: int) -> None:
        """Remove a report from `unaccepted_reports`."""
        del self._unaccepted[award]
