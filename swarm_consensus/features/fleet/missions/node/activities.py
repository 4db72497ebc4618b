"""Execution of mission activities, each in its own thread."""

from __future__ import annotations

from collections.abc import Callable
import threading

from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.missions.engine.registry import Registry
from swarm_consensus.features.fleet.missions.messages import (
    ActivityJob,
    ActivityKey,
    ActivityStop,
    StoppedNotification,
)
from swarm_consensus.features.fleet.missions.runtime.activity_context import (
    ActivityCancelled,
    ActivityContext,
    OutcomeUnknown,
)

__all__ = ['ActivityCancelled', 'ActivityContext', 'ActivityThreads', 'OutcomeUnknown']


class ActivityThreads:
    """
    The activities that run on this robot.

    :param put: passes an input to the runtime.
    :param robot: name of this robot.
    """

    def __init__(self, registry: Registry, put: Callable[[Input], object], robot: str = '') -> None:
        self._registry = registry
        self._put = put
        self._robot = robot
        self._stopped = ''
        self._closed = False
        self._running: dict[ActivityKey, ActivityContext] = {}

    def deliver(self, output: ActivityJob | ActivityStop | StoppedNotification) -> None:
        """Start or stop an activity; called in the runtime thread."""
        if isinstance(output, StoppedNotification):
            self._stopped = output.stopped
            for each in tuple(self._running.values()):
                each.stopped = output.stopped
            return
        if isinstance(output, ActivityStop):
            running = self._running.get(output.attempt)
            if running is not None:
                running.stop(output.reason)
            return
        context = ActivityContext(output, self._put, self._robot)
        self._running[output.attempt] = context
        if self._closed:  # another thread has just called stop()
            return
        context.stopped = self._stopped
        # Use a daemon thread so that an activity that ignores its context cannot block shutdown.
        threading.Thread(
            target=self._run, args=(output, context), name=output.name, daemon=True
        ).start()

    def stop(self) -> None:
        """Ask all activities to stop and discard their results."""
        self._closed = True
        running = self._running
        self._running = {}
        for context in tuple(running.values()):
            context.stop('the robot shuts down')

    def _run(self, job: ActivityJob, context: ActivityContext) -> None:
        ended = context.run(self._registry)
        if self._running.pop(job.attempt, None) is not None:
            self._put(ended)
