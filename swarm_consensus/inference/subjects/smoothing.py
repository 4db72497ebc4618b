"""Smoothing of one camera's beliefs over time, in a way that does not depend on its rate."""

from __future__ import annotations

import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.policy.settings import EVIDENCE_AGE_MAX_S

# An interval is a gap if it is longer than both this time and so many of the previous interval.
GAP_S_MIN = EVIDENCE_AGE_MAX_S
GAP_INTERVALS = 3.0


def share_of_new_image(interval_s: float, time_constant_s: float) -> float:
    """Return the weight of an image in an exponential average, given the time since the last."""
    return -math.expm1(-interval_s / time_constant_s)


class ImageIntervals:
    """Measures the time between the images of one camera, and notices gaps."""

    def __init__(self) -> None:
        self._stamp_ns: int | None = None
        self._interval_s = math.inf

    def since_previous_s(self, stamp_ns: int) -> float | None:
        """Return the time since the previous image; None for the first, and after a gap."""
        previous_ns = self._stamp_ns
        self._stamp_ns = stamp_ns
        # A clock that went back, as in a recording that is played again, is a gap too.
        if previous_ns is None or stamp_ns < previous_ns:
            return None
        usual_s = self._interval_s
        self._interval_s = (stamp_ns - previous_ns) / SECOND
        is_gap = self._interval_s > max(GAP_S_MIN, GAP_INTERVALS * usual_s)
        return None if is_gap else self._interval_s
