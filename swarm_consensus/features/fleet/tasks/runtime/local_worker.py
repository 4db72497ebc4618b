"""
The availability of this robot's worker, which is the user's node that executes tasks.

A worker is on duty, paused or off duty by its own messages, and silent if they stop. A robot that
shuts down goes off duty for good, whatever its worker reports afterward.
"""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.features.fleet.tasks.messages import DrainRequest, DrainResponse
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.explanations import WorkerSummary
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.descriptions import WorkerDescriptions
from swarm_consensus.features.fleet.tasks.runtime.duty import TaskDuty
from swarm_consensus.features.fleet.tasks.runtime.reports import TaskReports
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches
from swarm_consensus.features.fleet.tasks.runtime.work import OFF_DUTY, PAUSED, TaskWork
from swarm_consensus.features.fleet.tasks.runtime.worker_findings import WorkerFindings
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

# Shorter pauses are not reported to a mission. This covers the time that a worker needs after a
# release.
PAUSE_GRACE_NS = 3 * SECOND


class LocalWorker:
    """
    Follows the worker's messages, and hands back the robot's tasks when it becomes unavailable.

    :ivar worker: the worker's latest description; None unless it is on duty and alive.
    :ivar draining: whether a `DrainRequest` awaits its response.
    """

    def __init__(
        self,
        core: Core,
        *,
        duty: TaskDuty,
        work: TaskWork,
        descriptions: WorkerDescriptions,
        reports: TaskReports,
    ) -> None:
        self._core = core
        self._settings = core.config.of(TaskSettings)
        self._searches = core.shared(RobotSearches)
        self._duty = duty
        self._work = work
        self._descriptions = descriptions
        self._reports = reports
        self._findings = WorkerFindings()
        self.worker: Worker | None = None
        # Time of the worker's last message; None if there was none in this boot.
        self._updated_ns: int | None = None
        # The start of the pause, or the last moment of a stop during it.
        self._paused_ns = 0
        # Whether shutdown was requested. It never becomes false again.
        self._departing = False
        self.draining = False
        # Time at which the `DrainResponse` is sent even if the duty has not ended.
        self._drain_deadline_ns = 0
        self._guest_warned = False

    def update(
        self, worker: Worker | None, now_ns: int, outputs: list[Output], *, paused: bool = False
    ) -> None:
        """Process a message of the worker; None means that it is paused or off duty."""
        if self._departing:
            worker = None
        else:
            self._searches.given_back = worker is None and not paused
            if not self._duty.paused:
                self._paused_ns = now_ns
            self._duty.paused = paused
        self._updated_ns = now_ns
        self._descriptions.note_worker(worker, now_ns, paused=paused, departing=self._departing)
        self._findings.note(worker is not None, paused, self._descriptions.reason, now_ns)
        appeared = worker is not None and self.worker is None
        self._work.repeat_stops(appeared, outputs)
        if worker is None:
            self._go_off_duty(PAUSED if paused else OFF_DUTY, now_ns, outputs)
            return
        if appeared:
            tasks = [record.task for record in with_tasks(self._core.state).tasks.live.values()]
            self._reports.check_needs(tasks, worker, outputs)
        self.worker = worker
        self._duty.leaving = False

    def _go_off_duty(self, reason: str, now_ns: int, outputs: list[Output]) -> None:
        if self.worker is not None or self._duty.until_ns > 0 or self._work.held:
            self._duty.leave(now_ns)
        self.worker = None
        self._work.stop_all(reason, outputs)

    def check_alive(self, now_ns: int) -> bool:
        """Return whether the worker has reported recently, and drop its description if not."""
        if self._updated_ns is not None and now_ns - self._updated_ns <= self._settings.silence_ns:
            return True
        # The worker cannot confirm that it has stopped, so the duty must be left to expire.
        self.worker = None
        return False

    def drain(self, request: DrainRequest, now_ns: int, outputs: list[Output]) -> None:
        """
        Go off duty permanently before shutdown; a `DrainResponse` follows.

        A running task is not released until the user's node confirms that it has stopped. A STOP
        may be lost, whereas a node that receives no renewals stops in time anyway.
        """
        if not self._departing:
            self._departing = True
            self.draining = True
            self._drain_deadline_ns = now_ns + self._settings.leave_ns
            self.update(None, now_ns, outputs)
        if self._work.under_way and not request.heard:
            # The awaited report cannot arrive, so time out immediately.
            self._drain_deadline_ns = now_ns
        if self.draining:
            self._finish_drain(now_ns, outputs)

    def step(self, now_ns: int, outputs: list[Output]) -> None:
        """Report a long pause to the missions, and respond to a `DrainRequest` when it is due."""
        if self._core.interlock.paused:
            self._paused_ns = now_ns
        self._searches.away = self._duty.paused and now_ns - self._paused_ns > PAUSE_GRACE_NS
        if self.draining:
            self._finish_drain(now_ns, outputs)

    def _finish_drain(self, now_ns: int, outputs: list[Output]) -> None:
        off_duty = not self._duty.leaving
        if off_duty or now_ns >= self._drain_deadline_ns:
            outputs.append(DrainResponse(done=off_duty))
            self.draining = False

    def warn_guest(self, outputs: list[Output]) -> None:
        """Warn once that the worker gets no tasks, because this robot is a guest."""
        if not self._guest_warned:
            self._guest_warned = True
            reason = self._core.log_members.unavailable_reason
            outputs.append(Notice(f'no tasks are assigned to this robot: {reason}', warning=True))

    def findings(self, own: WorkerSummary | None, now_ns: int) -> Iterator[Finding]:
        """Yield at most one finding about the worker; `own` is the swarm's view of it."""
        return self._findings.findings(own, now_ns)
