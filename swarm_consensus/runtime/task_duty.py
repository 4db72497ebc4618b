"""
The duty of one robot: a lease by committed time, by which it is given tasks and keeps them.

A robot counts it from when it asked for it to be renewed, on its own clock, so it ends here before
it ends in the log.

An earlier boot may have been given tasks. The program that carries them out is another process: it
may have lived on, and be at work still, or through with it. So this boot goes on duty only when the
log no longer has such a task with the earlier one. Meanwhile it keeps up the duty of that boot, for
as long as it takes to ask the program.
"""

from __future__ import annotations

from collections.abc import Collection

from swarm_consensus.decision.replicated import Outcome
from swarm_consensus.protocols.tasks import Renew, TaskResult, TaskResultStatus
from swarm_consensus.runtime.config import MILLISECOND, SECOND
from swarm_consensus.runtime.held_tasks import HeldTask
from swarm_consensus.runtime.proposals import Proposals
from swarm_consensus.runtime.task_commands import TASKS
from swarm_consensus.runtime.task_settings import TaskSettings

# Pause before the end of a duty that did not get into the log is asked for again.
RETRY_NS = SECOND // 4
# No boot has this number, so the book answers whether one is on duty, and changes nothing.
NO_BOOT = 0


class TaskDuty:
    """
    The duty of a boot of a robot.

    :ivar until_ns: until when it is on duty for sure, by its own clock; 0: it is not.
    :ivar leaving: it is to go off duty.
    :ivar paused: its program has paused it, so it keeps a task until it has reported the end.
    :ivar due_ns: when it is to be renewed or ended next.
    """

    def __init__(
        self, robot: str, incarnation: int, settings: TaskSettings, proposals: Proposals
    ) -> None:
        self._robot = robot
        self._incarnation = incarnation
        self._settings = settings
        self._proposals = proposals
        self.until_ns = 0
        self.leaving = False
        self.paused = False
        self.due_ns = 0
        # Whether the log is applied here as far as it was when this robot booted.
        self._caught_up = False
        # Until when the duty of an earlier boot is kept up; 0: its program was not heard yet.
        self._former_until_ns = 0

    def leave(self, now_ns: int) -> None:
        """Go off duty, as soon as nobody is at work."""
        if not self.leaving:
            self.due_ns = now_ns
        self.leaving = True

    def keep(self, heard: bool, on_duty: bool, held: Collection[HeldTask], now_ns: int) -> None:
        """
        Have the duty renewed or ended in the log, where that is due.

        :param heard: the program that carries out tasks is there.
        :param on_duty: the robot takes tasks.
        :param held: what the log has awarded to it.
        """
        if now_ns < self.due_ns:
            return
        ttl_ms = self._settings.duty_ns // MILLISECOND
        former = max([mine.former for mine in held], default=0)
        if former:
            if heard and not self._former_until_ns:
                self._former_until_ns = now_ns + self._settings.duty_ns
            if now_ns < self._former_until_ns:
                self._renew(former, ttl_ms, now_ns)
        elif self.leaving or on_duty:
            if not self._caught_up:
                self._catch_up(now_ns)
            elif not self.leaving:
                self._renew(self._incarnation, ttl_ms, now_ns)
            elif not any(mine.going for mine in held):
                # What is in the log as ended is held no more. Else a task that was done in the last
                # moment could be opened again by the end of the duty, before its report came.
                self._renew(self._incarnation, 0, now_ns)
            elif heard and self.paused:
                # The robot may still be moving: an expired duty would give its task to another.
                self._renew(self._incarnation, ttl_ms, now_ns)

    def _catch_up(self, now_ns: int) -> None:
        """Find out what earlier boots have: the log may be applied here only up to long ago."""

        def ended(outcome: Outcome | None) -> None:
            if isinstance(outcome, TaskResult):
                self._caught_up, self.due_ns = True, 0

        self.due_ns = now_ns + RETRY_NS
        self._proposals.propose(TASKS, Renew(self._robot, NO_BOOT, 0), ended)

    def _renew(self, incarnation: int, ttl_ms: int, now_ns: int) -> None:
        def ended(outcome: Outcome | None) -> None:
            done = isinstance(outcome, TaskResult) and outcome.status is TaskResultStatus.DONE
            if not done or incarnation != self._incarnation:
                return
            if ttl_ms:
                # From when it was asked, so that it ends here before it ends in the log.
                self.until_ns = max(self.until_ns, now_ns + self._settings.sure_ns)
            elif self.leaving:
                self.until_ns = 0
                self.leaving = False

        period_ns = self._settings.renew_ns
        self.due_ns = now_ns + (period_ns if ttl_ms else min(period_ns, RETRY_NS))
        operation = Renew(self._robot, incarnation, ttl_ms)
        self._proposals.propose(TASKS, operation, ended, self._settings.duty_ns)
