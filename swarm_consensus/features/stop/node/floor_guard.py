"""Connects the limit to the held floor with the messages of velocity_gate."""

from __future__ import annotations

from collections.abc import Callable
import math

from geometry_msgs.msg import Twist

from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.features.stop.protocol.floor_limit import STILL, FloorLimit
from swarm_consensus.msg import HeldPath, RoutePose

# Braking is logged at most once in this time.
LOG_MS = 10_000
# A pose with an invalid or greater age counts as this old, which is stale.
AGE_MAX_S = 60
_PROBLEMS = {
    HeldPath.CUT_OFF: 'the route state is too old, since there is no contact with a majority',
    HeldPath.INACTIVE: 'right of way is not in force',
}


class FloorGuard:
    """
    The gate's part in right of way.

    Braking is logged, but is no fault: a fault closes the gate, so the robot could not turn back.
    """

    def __init__(
        self, limit: FloorLimit, now_ms: Callable[[], int], warn: Callable[[str], object]
    ) -> None:
        self._limit = limit
        self._now_ms = now_ms
        self._warn = warn
        self._sent = STILL
        self._warned_ms = -math.inf

    def on_path(self, message: HeldPath) -> None:
        """Take a message of `held_path`."""
        problem = _PROBLEMS.get(message.phase, '')
        if len(message.x) != len(message.y):
            problem = 'the held path is invalid'
        points = list(zip(message.x, message.y, strict=False))
        manual = message.phase == HeldPath.MANUAL
        self._limit.set_floor(
            points, message.leeway, self._now_ms(), manual=manual, problem=problem
        )

    def on_pose(self, message: RoutePose) -> None:
        """Take a message of `route_pose`; one with an invalid age counts as stale."""
        age_s = message.age if 0 <= message.age < AGE_MAX_S else AGE_MAX_S
        measured_ms = self._now_ms() - round(MS_PER_S * age_s)
        self._limit.set_pose(
            message.x, message.y, message.yaw, measured_ms, uncertainty_m=message.uncertainty
        )

    def on_odometry(self, twist: Twist) -> None:
        """Take the measured velocity."""
        self._limit.set_velocity((twist.linear.x, twist.linear.y, twist.angular.z), self._now_ms())

    def fault(self) -> str:
        """Return why the robot must not move at all, or ''."""
        return self._limit.fault(self._now_ms())

    def limit(self, twist: Twist) -> None:
        """Reduce, in place, a velocity that is about to be sent."""
        now_ms = self._now_ms()
        self._sent = self._limit.apply((twist.linear.x, twist.linear.y, twist.angular.z), now_ms)
        twist.linear.x, twist.linear.y, twist.angular.z = self._sent
        if self._limit.braking and now_ms - self._warned_ms >= LOG_MS:
            self._warned_ms = now_ms
            self._warn(f'braking the robot: {self._limit.braking}')

    def recheck(self) -> Twist | None:
        """Return a lower velocity if the last one is no longer safe; a controller may be slow."""
        before = self._sent
        twist = Twist()
        twist.linear.x, twist.linear.y, twist.angular.z = before
        self.limit(twist)
        return None if self._sent == before else twist
