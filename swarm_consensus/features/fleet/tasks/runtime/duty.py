"""
A robot's duty: a lease in committed time that lets it receive and keep tasks.

The robot times the duty on its own clock from the renewal request, so it expires locally before it
expires in the log.

An earlier boot may still hold tasks. The worker program is a separate process that may have
survived the restart, and may still be working or have finished. This boot therefore goes on duty
only once the earlier boot holds no tasks in the log. Meanwhile it renews that boot's duty for as
long as it takes to query the worker.
"""

from __future__ import annotations

from collections.abc import Collection

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.log.state.replicated import Outcome
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    Renew,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.runtime.commands import TASKS
from swarm_consensus.features.fleet.tasks.runtime.held_tasks import HeldTask
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

# Delay before retrying a request to end the duty that was not committed.
RETRY_NS = SECOND // 4
# No boot has this number, so a Renew with it only queries the book and changes nothing.
NO_BOOT = 0


class TaskDuty:
    """
    Duty of one boot of a robot.

    :ivar until_ns: local time until which the robot is certainly on duty; 0 if it is off duty.
    :ivar leaving: whether the robot is going off duty.
    :ivar paused: whether the worker has paused the robot, which then keeps a task until it reports
        the task's end.
    :ivar due_ns: time of the next request to renew or end the duty.
    """

    def __init__(self, core: Core) -> None:
        self._robot = core.config.robot
        self._incarnation = core.boot.incarnation
        self._settings = core.config.of(TaskSettings)
        self._proposals = core.proposals
        self.until_ns = 0
        self.leaving = False
        self.paused = False
        self.due_ns = 0
        # Whether the local log is applied up to where the swarm's log was at boot.
        self.caught_up = False
        # Time until which an earlier boot's duty is renewed; None until the worker has reported.
        self._former_until_ns: int | None = None

    @property
    def stop_at_ns(self) -> int:
        """The time at which running tasks must stop, so that the robot rests when its duty ends."""
        return self.until_ns - self._settings.stop_ns

    def leave(self, now_ns: int) -> None:
        """Go off duty as soon as no task is running."""
        if not self.leaving:
            self.due_ns = now_ns
        self.leaving = True

    def keep(
        self, worker_alive: bool, on_duty: bool, held: Collection[HeldTask], now_ns: int
    ) -> None:
        """
        Renew or end the duty in the log when due.

        :param worker_alive: whether the worker program is alive.
        :param on_duty: whether the robot accepts tasks.
        :param held: tasks that the log has awarded to the robot.
        """
        if now_ns < self.due_ns:
            return
        ttl_ms = self._settings.duty_ns // MILLISECOND
        former_boots = [task.former_boot for task in held if task.former_boot is not None]
        if former_boots:
            if worker_alive and self._former_until_ns is None:
                self._former_until_ns = now_ns + self._settings.duty_ns
            if self._former_until_ns is not None and now_ns < self._former_until_ns:
                self._renew(max(former_boots), ttl_ms, now_ns)
        elif self.leaving or on_duty:
            if not self.caught_up:
                self._catch_up(now_ns)
            elif not self.leaving:
                self._renew(self._incarnation, ttl_ms, now_ns)
            elif not any(task.going for task in held):
                # Wait until the log shows all started tasks as ended. Otherwise ending the duty
                # could reopen a just-finished task before its report is committed.
                self._renew(self._incarnation, 0, now_ns)
            elif worker_alive and self.paused:
                # The robot may still be moving: an expired duty would give its task to another.
                self._renew(self._incarnation, ttl_ms, now_ns)

    def _catch_up(self, now_ns: int) -> None:
        """Catch up with the log to learn which tasks earlier boots hold."""

        def ended(outcome: Outcome | None) -> None:
            if isinstance(outcome, TaskResult):
                self.caught_up = True
                self.due_ns = 0

        self.due_ns = now_ns + RETRY_NS
        self._proposals.propose(TASKS, Renew(self._robot, NO_BOOT, 0), ended)

    def _renew(self, incarnation: int, ttl_ms: int, now_ns: int) -> None:
        """Propose to renew the duty of a boot; a `ttl_ms` of 0 ends it."""

        def ended(outcome: Outcome | None) -> None:
            done = isinstance(outcome, TaskResult) and outcome.status is TaskResultStatus.DONE
            if not done or incarnation != self._incarnation:
                return
            if ttl_ms:
                # Count from the request time, so that the duty expires here before it does in the
                # log.
                self.until_ns = max(self.until_ns, now_ns + self._settings.sure_ns)
            elif self.leaving:
                self.until_ns = 0
                self.leaving = False

        period_ns = self._settings.renew_ns
        self.due_ns = now_ns + (period_ns if ttl_ms else min(period_ns, RETRY_NS))
        operation = Renew(self._robot, incarnation, ttl_ms)
        self._proposals.propose(TASKS, operation, ended, self._settings.duty_ns)
