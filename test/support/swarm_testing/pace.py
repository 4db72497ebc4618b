"""
Scales time limits to the machine's speed, for the few tests that assert a duration.

The limits assume a mostly idle machine. A machine that is three times slower gets three times as
long.
"""

from __future__ import annotations

import time

STEPS = 20_000_000
# Duration of the loop below on the reference machine, in seconds.
REFERENCE_S = 0.21


def stretched(seconds: float) -> float:
    """Return a time limit scaled to this machine's current speed; never shorten it."""
    began = time.monotonic()
    total = 0
    for step in range(STEPS):
        total += step & 7
    return seconds * max(1.0, (time.monotonic() - began) / REFERENCE_S)
