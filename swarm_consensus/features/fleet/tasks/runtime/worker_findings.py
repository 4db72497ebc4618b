"""The findings about this robot's worker."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.features.fleet.charging.protocol.status import UNCONFIRMED_CODE
from swarm_consensus.features.fleet.tasks.finding_kinds import (
    WORKER_PAUSED,
    WORKER_SILENT,
    WORKER_SUSPECT,
)
from swarm_consensus.features.fleet.tasks.protocol.directive import (
    OUT_OF_SERVICE_CODE,
    PARK_ALL_CODE,
    SENT_TO_CHARGE_CODE,
    is_progress_code,
)
from swarm_consensus.features.fleet.tasks.protocol.explanations import WorkerActivity, WorkerSummary
from swarm_consensus.features.fleet.tasks.protocol.roster_values import STOP_CODE, TAKEN_OVER_CODE
from swarm_consensus.features.fleet.tasks.runtime.descriptions import AbsenceReason

# A pause is reported once it has lasted this long.
PAUSE_LONG_S = 30
# Shorter pauses are reported if PAUSES_MAX of them begin within PAUSES_WINDOW_S.
PAUSES_MAX = 3
PAUSES_WINDOW_S = 300
# A Nav2 that restarts every minute stays reported between its restarts.
NAV2_LOSS_S = 120
# Reason codes of pauses that are no problem.
_INTENDED = (
    STOP_CODE,
    PARK_ALL_CODE,
    OUT_OF_SERVICE_CODE,
    SENT_TO_CHARGE_CODE,
    'charging',
    UNCONFIRMED_CODE,
    TAKEN_OVER_CODE,
)


class WorkerFindings:
    """Finds what keeps this robot's worker from working."""

    def __init__(self) -> None:
        # Whether the worker is on duty, or was on duty before its current pause.
        self._was_on_duty = False
        # The start of the current pause; None if there is none, or it is intended.
        self._paused_ns: int | None = None
        # The starts of the newest pauses that interrupted the worker.
        self._pauses_ns: deque[int] = deque(maxlen=PAUSES_MAX)
        # The reason for the newest pause.
        self._reason = ''
        # When the worker last reported that it had lost its Nav2; None if it never has.
        self._nav2_lost_ns: int | None = None
        self._nav2_reason = ''

    def note(self, available: bool, paused: bool, reason: AbsenceReason, now_ns: int) -> None:
        """Record a state of the worker; one that is neither available nor paused is off duty."""
        self._was_on_duty = available or (paused and self._was_on_duty)
        if not paused or reason.code in _INTENDED or is_progress_code(reason.code):
            self._paused_ns = None
            return
        if self._paused_ns is None:
            self._paused_ns = now_ns
            if self._was_on_duty:
                self._pauses_ns.append(now_ns)
        self._reason = reason.text or reason.code or 'it gives no reason'
        if self._was_on_duty and reason.code.startswith('nav2'):
            self._nav2_lost_ns = now_ns
            self._nav2_reason = self._reason

    def findings(self, own: WorkerSummary | None, now_ns: int) -> Iterator[Finding]:
        """Yield at most one finding; `own` is the swarm's view of the worker."""
        if own is not None and own.state == WorkerActivity.OFF_DUTY:
            return
        if own is not None and own.state == WorkerActivity.SILENT:
            self._paused_ns = None
            text = 'the worker has stopped reporting, without going off duty'
            yield WORKER_SILENT.finding(text, 'restart it, and see its log')
        elif own is not None and own.state == WorkerActivity.SUSPECT:
            text = f'the robot is suspect: {own.reason}'
            yield WORKER_SUSPECT.finding(text, 'inspect it; a completed task clears this')
        elif text := self._pause_problem(now_ns):
            yield WORKER_PAUSED.finding(text)

    def _pause_problem(self, now_ns: int) -> str:
        """Return what is wrong with the worker's pauses, or ''."""
        if self._paused_ns is not None and now_ns - self._paused_ns >= PAUSE_LONG_S * SECOND:
            return f'the worker is paused for over {PAUSE_LONG_S} s: {self._reason}'
        recent = [each for each in self._pauses_ns if now_ns - each < PAUSES_WINDOW_S * SECOND]
        if len(recent) >= PAUSES_MAX:
            return f'the worker is paused repeatedly, most recently because: {self._reason}'
        if self._nav2_lost_ns is not None and now_ns - self._nav2_lost_ns < NAV2_LOSS_S * SECOND:
            return f'the worker lost its Nav2 in the last {NAV2_LOSS_S} s: {self._nav2_reason}'
        return ''
