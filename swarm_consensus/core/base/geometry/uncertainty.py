"""How far a position may be wrong, given the standard deviation that its localization reports."""

from __future__ import annotations

# For a medium deviation, the assumed error is the deviation plus this.
_EXCESS_M = 0.05
# For a large deviation, the assumed error is half the deviation plus this.
_HALF_EXCESS_M = 0.2


def error_m(deviation_m: float) -> float:
    """
    Return the largest error that is assumed of a position.

    AMCL reports the spread of its particles, which grows faster than its error. The largest error
    was about two deviations at 0.05 m, less than one at 0.25 m, and half of the largest at 0.7 m.
    """
    return min(2 * deviation_m, deviation_m + _EXCESS_M, deviation_m / 2 + _HALF_EXCESS_M)
