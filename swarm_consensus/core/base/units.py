"""Units of time and length. Clocks count ns, and the log stores ms and mm as integers."""

from __future__ import annotations

# Durations in ns.
MICROSECOND = 1000
MILLISECOND = 1_000_000
SECOND = 1_000_000_000

MS_PER_S = 1000
MINUTE_S = 60
HOUR_S = 3600
HOUR_MS = HOUR_S * MS_PER_S

MM_PER_M = 1000


def to_mm(length_m: float) -> int:
    """Return a finite length in whole mm."""
    return round(length_m * MM_PER_M)


def to_metres(length_mm: float) -> float:
    """Return a length in m."""
    return length_mm / MM_PER_M
