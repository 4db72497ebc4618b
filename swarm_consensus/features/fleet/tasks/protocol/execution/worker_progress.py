"""Follows where a robot is, and whether it makes progress towards its goal."""

from __future__ import annotations

from typing import TYPE_CHECKING

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.driving.protocol.motion import MotionHistory, RobotLocation
from swarm_consensus.features.fleet.tasks.protocol.execution.run import RobotDriver
from swarm_consensus.features.fleet.tasks.protocol.execution.stall import StallTimer

if TYPE_CHECKING:
    pass

# A robot with a goal waits if it has neither moved nor turned for this long.
STANDS_NS = 2 * SECOND


class WorkerProgress:
    """
    The robot's pose and recent motion.

    :ivar located: the robot's pose, or the reason why it is unknown.
    :ivar stepped_ns: the time of the last step.
    :ivar waits_in_traffic: whether the robot had a goal in the last step, but yielded or stood.
    """

    def __init__(self, now_ns: int, driver: RobotDriver) -> None:
        self.located: RobotLocation | str = 'it is starting'
        self.motion = MotionHistory(now_ns)
        self.stall = StallTimer()
        self.stepped_ns = now_ns
        self.waits_in_traffic = False
        self._driver = driver

    @property
    def moved_ns(self) -> int:
        """When the robot last drove or turned."""
        return max(self.motion.moved_ns, self.motion.turned_ns)

    def locate(self, now_ns: int, located: RobotLocation | str) -> None:
        """Record the robot's pose, or the reason why it is unknown."""
        self.located = located
        if not isinstance(located, str) and located.stamp_ns is not None:
            self.motion.see(now_ns, located.stamp_ns, *located.smooth)

    def on_task_begun(self, now_ns: int) -> None:
        """Exclude the time before a task from its stall."""
        self.stepped_ns = now_ns

    def step(self, now_ns: int, *, driving: bool) -> None:
        """Account for the time since the last step; waiting for the right of way is no stall."""
        yields = self._driver.waited_ns > self.stepped_ns
        shows_motion = not isinstance(self.located, str) and self.located.stamp_ns is not None
        self.stall.reset_if_moved(self.motion.moved_ns)
        if driving and not yields and shows_motion:
            self.stall.count(self.stepped_ns, now_ns)
        self.stepped_ns = now_ns
        stands = self.stall.stalled_ns > STANDS_NS and now_ns - self.motion.turned_ns > STANDS_NS
        self.waits_in_traffic = driving and (yields or stands)
