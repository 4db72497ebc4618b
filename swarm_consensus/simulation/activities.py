"""
Mission activities on virtual time: one thread each, with only one running at a time.

An activity is an ordinary function that may wait. The world hands control to it and continues only
once it finishes or waits for virtual time. A run with activities is therefore still determined by
its seed.
"""

from __future__ import annotations

import threading

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.missions.engine.registry import Registry
from swarm_consensus.features.fleet.missions.messages import (
    ActivityEnded,
    ActivityJob,
    ActivityKey,
    ActivityStop,
    StoppedNotification,
)
from swarm_consensus.features.fleet.missions.runtime.activity_context import ActivityContext
from swarm_consensus.simulation.world import World


class VirtualActivity(ActivityContext):
    """One activity attempt that runs on virtual time."""

    def __init__(self, world: World, robot: str, job: ActivityJob, registry: Registry) -> None:
        super().__init__(job, self._put_soon, robot)
        self.gone = False
        self._world = world
        self._registry = registry
        self._wakes_ns = -1
        self._ended: ActivityEnded | None = None
        self._turn = threading.Semaphore(0)
        self._back = threading.Semaphore(0)
        # Daemon thread: a run may end while an activity is still waiting.
        self._thread = threading.Thread(target=self._run, name=job.name, daemon=True)

    def wait(self, seconds: float) -> None:
        """
        Wait for virtual time to pass, unless the activity is cancelled.

        :raises ActivityCancelled: the activity is cancelled.
        """
        if not self.cancelled:
            self._wakes_ns = self._world.now_ns + max(0, int(seconds * SECOND))
            self._world.at(self._wakes_ns, self._wake)
            self._back.release()
            self._turn.acquire()
        super().wait(0)

    def _put_soon(self, item: Input) -> None:
        self._world.at(self._world.now_ns, lambda: self._world.put(self.robot, item))

    # -- in the world thread -----------------------------------------------------------------------

    def begin(self) -> None:
        """Run the activity until it waits or finishes."""
        self._thread.start()
        self._hand_over()

    def stop(self, reason: str) -> None:
        """Cancel the activity and wake it immediately."""
        if not self.cancelled and not self.gone:
            super().stop(reason)
            self._hand_over()

    def _wake(self) -> None:
        if not self.gone and not self.cancelled and self._world.now_ns >= self._wakes_ns:
            self._hand_over()

    def _hand_over(self) -> None:
        self._turn.release()
        self._back.acquire()
        if self._ended is not None:
            self.gone = True
            self._world.put(self.robot, self._ended)

    # -- in the activity thread --------------------------------------------------------------------

    def _run(self) -> None:
        self._turn.acquire()
        self._ended = self.run(self._registry)
        self._back.release()


class VirtualActivities:
    """
    The activities running on one robot.

    :param registry: the robot's activity implementations.
    """

    def __init__(self, world: World, robot: str, registry: Registry) -> None:
        self._world = world
        self._robot = robot
        self._registry = registry
        self._stopped = ''
        self._running: dict[ActivityKey, VirtualActivity] = {}

    def hear(self, output: ActivityJob | ActivityStop | StoppedNotification) -> None:
        """Start or cancel an activity after the current step finishes."""
        self._world.at(self._world.now_ns, lambda: self._carry_out(output))

    def lose(self) -> None:
        """Discard all activities because the robot is down."""
        for activity in self._running.values():
            activity.gone = True
        self._running.clear()
        self._stopped = ''

    def _carry_out(self, output: ActivityJob | ActivityStop | StoppedNotification) -> None:
        for key in [key for key, each in self._running.items() if each.gone]:
            del self._running[key]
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
        activity = VirtualActivity(self._world, self._robot, output, self._registry)
        self._running[output.attempt] = activity
        activity.stopped = self._stopped
        activity.begin()
