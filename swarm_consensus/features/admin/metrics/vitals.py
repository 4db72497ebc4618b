"""
The last status of a robot, and whether the robot is live and healthy.

The loop and the executor write here, and the threads of the endpoint read. A status expires, so a
loop that hangs does not keep looking healthy.
"""

from __future__ import annotations

from collections.abc import Callable
import time

from swarm_consensus.core.base.values import value
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.loop.values.events import RobotStatus

# How late a status or a timer of the executor may be.
LATE_S = 5.0
# How long the first status may take; the node waits 30 s for its storage.
START_S = 40.0


@value
class StatusSample:
    """
    A status with all findings of the robot.

    :param at_s: when it was reported, on the monotonic clock.
    :param expires_s: when the next one is overdue.
    """

    status: RobotStatus
    findings: tuple[Finding, ...]
    at_s: float
    expires_s: float


class Vitals:
    """
    What the endpoint knows about the node.

    :param clock: returns monotonic seconds.
    :param writing: returns whether a disk write is under way.
    :ivar leader_changes: how many leaders this robot has seen elected.
    :ivar quorum_losses: how often it lost its quorum, other than for a handover.
    """

    def __init__(
        self,
        clock: Callable[[], float] = time.monotonic,
        writing: Callable[[], bool] = lambda: False,
    ) -> None:
        self._clock = clock
        self._activated_s: float | None = None
        self._last: StatusSample | None = None
        self._executor_s = 0.0
        self._leader_term = 0
        self._writing = writing
        self.leader_changes = self.quorum_losses = 0

    def begin(self) -> None:
        """Note that the node is being activated."""
        self._activated_s = self._clock()

    def end(self) -> None:
        """Note that the node is inactive."""
        self._activated_s = self._last = None

    def executor_runs(self) -> None:
        """Note that the executor has run a timer."""
        self._executor_s = self._clock()

    def report(self, status: RobotStatus, findings: tuple[Finding, ...], period_s: float) -> None:
        """Store a status; the next one is due within `period_s`."""
        if self._last is None:
            # The executor has waited for the storage.
            self.executor_runs()
        elif _in_contact(self._last.status) and not _in_contact(status):
            self.quorum_losses += 1
        if status.leader and status.term != self._leader_term:
            self._leader_term = status.term
            self.leader_changes += 1
        now_s = self._clock()
        self._last = StatusSample(status, findings, now_s, now_s + period_s + LATE_S)

    @property
    def active(self) -> bool:
        """Whether the lifecycle node is active."""
        return self._activated_s is not None

    @property
    def age_s(self) -> float | None:
        """Time since the last status; None if there is none."""
        last = self._last
        return None if last is None else self._clock() - last.at_s

    def fresh(self) -> StatusSample | None:
        """Return the last status, unless it has expired."""
        last = self._last
        return last if last is not None and self._clock() <= last.expires_s else None

    def stuck(self) -> str:
        """Return what hangs in the node, or '' if nothing does."""
        activated_s, last, now_s = self._activated_s, self._last, self._clock()
        if activated_s is None:
            return ''
        if now_s > (last.expires_s if last else activated_s + START_S):
            silence_s = now_s - (last.at_s if last else activated_s)
            cause = ', and a disk write is under way' if self._writing() else ''
            return f'the loop is stuck: it has reported no status for {silence_s:.0f} s{cause}'
        if last is not None and (silence_s := now_s - self._executor_s) > LATE_S:
            return f'the executor is stuck: it has run no ROS timer for {silence_s:.0f} s'
        return ''

    def unhealthy(self) -> str:
        """Return why the robot cannot do its work, one reason in each line; '' if it can."""
        sample = self.fresh()
        if not self.active:
            return 'the node is inactive'
        if stuck := self.stuck():
            return stuck
        if sample is None:
            return 'the node is starting'
        errors = (each for each in sample.findings if each.severity is Severity.ERROR)
        return '\n'.join(f'[{each.code}] {each}' for each in errors)


def _in_contact(status: RobotStatus) -> bool:
    return status.has_quorum or status.handover
