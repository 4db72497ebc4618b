"""How far a position may be wrong, given the standard deviation that its localization reports."""

from __future__ import annotations

from collections.abc import Sequence
import math

# The least errors of a pose, in m and rad: that of a measured mount, and that of a localized robot.
FIXED_DEVIATIONS = (0.02, 0.005)
MOVING_DEVIATIONS = (0.05, 0.02)
# The topics of AMCL and of slam_toolbox. The first one that has had a message counts.
POSE_TOPICS = ('amcl_pose', 'pose')
# For a medium deviation, the assumed error is the deviation plus this.
_EXCESS_M = 0.05
# For a large deviation, the assumed error is half the deviation plus this.
_HALF_EXCESS_M = 0.2


def preferred_pose_topic(current: str, received: str) -> str:
    """Return the topic whose poses count after a message; `current` is '' before the first."""
    return min(current or received, received, key=POSE_TOPICS.index)


def pose_deviations(covariance: Sequence[float]) -> tuple[float, float]:
    """Return the deviations of a robot's position and heading, given its 6 x 6 covariance."""
    xx, xy, yy, yaw = (float(covariance[index]) for index in (0, 1, 7, 35))
    variances = ((xx + yy) / 2 + math.hypot((xx - yy) / 2, xy), yaw)
    # An invalid covariance leaves the robot without evidence.
    position_m, heading = (math.sqrt(x) if 0.0 <= x < math.inf else 1e3 for x in variances)
    least_m, least_heading = MOVING_DEVIATIONS
    return max(position_m, least_m), max(heading, least_heading)


def error_m(deviation_m: float) -> float:
    """
    Return the largest error that is assumed of a position.

    AMCL reports the spread of its particles, which grows faster than its error. The largest error
    was about two deviations at 0.05 m, less than one at 0.25 m, and half of the largest at 0.7 m.
    """
    return min(2 * deviation_m, deviation_m + _EXCESS_M, deviation_m / 2 + _HALF_EXCESS_M)
