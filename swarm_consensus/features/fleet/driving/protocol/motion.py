"""Detects from observed poses whether a robot is moving."""

from __future__ import annotations

from collections import deque
import math

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value

# A robot is at rest if it stays within these limits for REST_NS, with enough samples.
REST_NS = 2 * SECOND // 5
REST_M = 0.015
REST_RAD = 0.05
REST_SAMPLES = 3
# Progress thresholds, larger than the sway of a stuck robot.
MOVED_M = 0.1
TURNED_RAD = 0.25


@value
class RobotLocation:
    """
    The pose of a robot in the map frame.

    :param stamp_ns: None if all transforms are static, so neither motion nor rest can be detected.
    :param smooth: x, y and yaw in the frame of its odometry, which does not jump.
    :param presumed: whether it rests on being in a dock, and not on any localization.
    """

    stamp_ns: int | None
    x_m: float
    y_m: float
    yaw: float
    smooth: Pose
    presumed: bool = False


@value
class _Sample:
    """An observed pose with its sensor timestamp."""

    stamp_ns: int
    point: Point
    yaw: float


class MotionHistory:
    """
    Recent poses of a robot.

    :ivar moved_ns: when the robot was last seen making progress.
    :ivar turned_ns: when the robot was last seen turning.
    """

    def __init__(self, now_ns: int) -> None:
        self.moved_ns = now_ns
        self.turned_ns = now_ns
        # The stamps ascend.
        self._samples: deque[_Sample] = deque()
        # When the newest sample arrived.
        self._received_ns = now_ns
        # The position at `moved_ns`, and the yaw at `turned_ns`.
        self._moved_to: Point | None = None
        self._turned_to = 0.0

    def see(self, now_ns: int, stamp_ns: int, x_m: float, y_m: float, yaw: float) -> None:
        """
        Record an observed pose.

        :param stamp_ns: sensor timestamp; a sample with a repeated stamp is ignored.
        """
        samples = self._samples
        if samples and stamp_ns == samples[-1].stamp_ns:
            return
        if samples and stamp_ns < samples[-1].stamp_ns:
            # The simulation restarted.
            samples.clear()
        point = x_m, y_m
        samples.append(_Sample(stamp_ns, point, yaw))
        # Keep one sample beyond the window so that the samples span all of it.
        while len(samples) > 2 and stamp_ns - samples[1].stamp_ns >= REST_NS:
            samples.popleft()
        self._received_ns = now_ns
        if self._moved_to is None or math.dist(self._moved_to, point) > MOVED_M:
            self._moved_to = point
            self.moved_ns = now_ns
        if abs(math.remainder(yaw - self._turned_to, math.tau)) > TURNED_RAD:
            self._turned_to = yaw
            self.turned_ns = now_ns

    def resting(self, now_ns: int) -> bool:
        """Return whether recent poses show the robot standing still."""
        samples = self._samples
        if len(samples) < REST_SAMPLES or now_ns - self._received_ns > REST_NS:
            return False
        newest = samples[-1]
        if newest.stamp_ns - samples[0].stamp_ns < REST_NS:
            return False
        return all(
            math.dist(sample.point, newest.point) <= REST_M
            and abs(math.remainder(sample.yaw - newest.yaw, math.tau)) <= REST_RAD
            for sample in samples
        )
