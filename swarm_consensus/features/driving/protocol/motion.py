"""Detects from observed poses whether a robot is moving."""

from __future__ import annotations

from collections import deque
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value

# A robot is at rest if it stays within these limits for REST_NS, with enough samples.
REST_NS = 2 * SECOND // 5
REST_M, REST_RAD = 0.015, 0.05
REST_SIGHTS = 3
# Progress thresholds, larger than the sway of a stuck robot.
MOVED_M, TURNED_RAD = 0.1, 0.25


@value
class RobotLocation:
    """
    The pose of a robot in the map frame.

    :param stamp_ns: None if all transforms are static, so neither motion nor rest can be detected.
    :param smooth: x, y and yaw in the frame of its odometry, which does not jump.
    """

    stamp_ns: int | None
    x_m: float
    y_m: float
    yaw: float
    smooth: tuple[float, float, float]


class MotionHistory:
    """
    Recent poses of a robot.

    :ivar moved_ns: when the robot was last seen making progress.
    :ivar turned_ns: when the robot was last seen turning.
    """

    def __init__(self, now_ns: int) -> None:
        self.moved_ns = self.turned_ns = now_ns
        # Stamp, x, y and yaw.
        self._sights: deque[tuple[int, float, float, float]] = deque()
        self._seen_ns = now_ns
        self._from: tuple[float, float] | None = None
        self._from_yaw = 0.0

    def see(self, now_ns: int, stamp_ns: int, x_m: float, y_m: float, yaw: float) -> None:
        """
        Record an observed pose.

        :param stamp_ns: sensor timestamp; a sample with a repeated stamp is ignored.
        """
        if self._sights and stamp_ns == self._sights[-1][0]:
            return
        if self._sights and stamp_ns < self._sights[-1][0]:
            # The simulation restarted.
            self._sights.clear()
        self._sights.append((stamp_ns, x_m, y_m, yaw))
        # Keep one sample beyond the window so that the samples span all of it.
        while len(self._sights) > 2 and stamp_ns - self._sights[1][0] >= REST_NS:
            self._sights.popleft()
        self._seen_ns = now_ns
        if self._from is None or math.dist(self._from, (x_m, y_m)) > MOVED_M:
            self._from, self.moved_ns = (x_m, y_m), now_ns
        if abs(math.remainder(yaw - self._from_yaw, math.tau)) > TURNED_RAD:
            self._from_yaw, self.turned_ns = yaw, now_ns

    def resting(self, now_ns: int) -> bool:
        """Return whether recent poses show the robot standing still."""
        if len(self._sights) < REST_SIGHTS or now_ns - self._seen_ns > REST_NS:
            return False
        last_ns, x_m, y_m, yaw = self._sights[-1]
        return last_ns - self._sights[0][0] >= REST_NS and all(
            math.dist((x, y), (x_m, y_m)) <= REST_M
            and abs(math.remainder(turned - yaw, math.tau)) <= REST_RAD
            for _, x, y, turned in self._sights
        )
