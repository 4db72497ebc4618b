"""
Detects from odometry whether a robot is at rest. The twist and the pose must agree.

Many bases leave one of the two at its default. The pose is at rest if all samples in some recent
window lie within the distance that the speed limit allows for that window. Motion grows with the
window but noise does not, so noise only delays detection.
"""

from __future__ import annotations

from collections import deque
import math

from swarm_consensus.core.base.values import value
from swarm_consensus.features.stop.protocol.messages import Motion

# Odometry older than this is stale.
ODOMETRY_MS = 500
# Minimum window, since a reversing wheel briefly has zero speed.
REST_MS = 200
# Minimum window without a twist: a pose may be updated less often than it is published.
POSE_ONLY_MS = 1000
WINDOW_MS_MAX = 2000
SAMPLES_MAX = 4000
# Odometry is ignored if it has never changed although the robot was driven for this long.
DRIVEN_MS = 1000

# Position x, y, z in m, then the quaternion x, y, z, w.
OdometryPose = tuple[float, ...]
DEFAULT_POSE: OdometryPose = (0.0, 0.0, 0.0, 0.0, 0.0, 0.0, 1.0)


@value
class _Sample:
    received_ms: int
    stamp_ms: int
    pose: OdometryPose

    def since_ms(self, earlier: _Sample) -> int:
        """Return the time between two samples by the slower clock, which gives the higher speed."""
        received_ms = self.received_ms - earlier.received_ms
        return min(received_ms, self.stamp_ms - earlier.stamp_ms) if self.stamp_ms else received_ms


class RestDetector:
    """
    The recent odometry of one robot. `now_ms` is on a steady clock.

    :param linear_max: maximum speed in m/s of a robot at rest.
    :param angular_max: maximum turn rate in rad/s of a robot at rest.
    """

    def __init__(self, linear_max: float, angular_max: float) -> None:
        self._linear_max = linear_max
        self._angular_max = angular_max
        # Consecutive samples whose twist is within the rest limits.
        self._slow: deque[_Sample] = deque(maxlen=SAMPLES_MAX)
        self._last: _Sample | None = None
        self._fresh_ms = -ODOMETRY_MS - 1
        self._has_twist = False
        self._has_pose = False
        self._first_driven_ms: int | None = None
        self._driven = False

    def restart(self) -> None:
        """Count only later samples as evidence of rest."""
        self._slow.clear()

    def command(self, linear: float, angular: float, now_ms: int) -> None:
        """Record the speeds sent to the base."""
        if not self._is_slow(linear, angular):
            if self._first_driven_ms is None:
                self._first_driven_ms = now_ms
            self._driven = now_ms - self._first_driven_ms >= DRIVEN_MS

    def measure(
        self, linear: float, angular: float, now_ms: int, pose: OdometryPose, stamp_ms: int
    ) -> None:
        """
        Add a sample. A speed that is NaN counts as motion.

        :param stamp_ms: timestamp on any clock; 0 if unset. A repeated stamp is not new evidence of
            rest.
        """
        self._has_twist |= abs(linear) > 0.0 or abs(angular) > 0.0
        if not all(map(math.isfinite, pose)):
            if not self._has_twist:
                self.restart()
                return
            pose = DEFAULT_POSE
        last = self._last or _Sample(now_ms, 0, pose)
        # The quaternions q and -q are the same orientation.
        if sum(a * b for a, b in zip(pose[3:], last.pose[3:], strict=True)) < 0.0:
            pose = (*pose[:3], *(-part for part in pose[3:]))
        self._has_pose |= pose != last.pose
        slow = self._is_slow(linear, angular)
        if not slow or stamp_ms < last.stamp_ms or now_ms - self._fresh_ms > ODOMETRY_MS:
            self.restart()
        if not stamp_ms or stamp_ms != last.stamp_ms:
            self._fresh_ms = now_ms
        sample = _Sample(now_ms, stamp_ms, pose)
        self._last = sample
        if slow:
            self._slow.append(sample)
            while sample.since_ms(self._slow[0]) > WINDOW_MS_MAX:
                self._slow.popleft()

    def is_measured(self, now_ms: int) -> bool:
        """Return whether the odometry is fresh and usable."""
        constant = self._driven and not (self._has_twist or self._has_pose)
        return now_ms - self._fresh_ms <= ODOMETRY_MS and not constant

    def motion(self) -> Motion:
        """Return AT_REST or STOPPING, as of the last sample."""
        if not self._slow:
            return Motion.STOPPING
        window_ms_min = POSE_ONLY_MS if self._has_pose and not self._has_twist else REST_MS
        newest = self._slow[-1]
        low = newest.pose
        high = newest.pose
        for sample in reversed(self._slow):
            low = tuple(map(min, low, sample.pose))
            high = tuple(map(max, high, sample.pose))
            window_ms = newest.since_ms(sample)
            if window_ms >= window_ms_min:
                distance = math.dist(low[:3], high[:3])
                # A small rotation moves a unit quaternion by half its angle.
                angle = 2.0 * math.dist(low[3:], high[3:])
                if self._is_slow(1000 * distance / window_ms, 1000 * angle / window_ms):
                    return Motion.AT_REST
        return Motion.STOPPING

    def _is_slow(self, linear: float, angular: float) -> bool:
        return abs(linear) <= self._linear_max and abs(angular) <= self._angular_max
