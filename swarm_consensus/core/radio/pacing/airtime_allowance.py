"""A rate limit on estimated airtime (core/base/airtime.py)."""

from __future__ import annotations

import math

from swarm_consensus.core.base.units import SECOND

SCALE_MIN = 0.1
SCALE_MAX = 100.0


class AirtimeAllowance:
    """
    Airtime that accrues at a steady rate. A message of any size may leave unless there is a debt.

    There is no limit until `set_share` is called.

    :ivar burst_ns: for how long an allowance that is not used saves up.
    :ivar scale: a factor on the rate, for a channel that is slower or faster than the reference.
    """

    def __init__(self, now_ns: int) -> None:
        self._share = math.inf
        self.burst_ns = SECOND
        self.scale = 1.0
        # The time by which all airtime so far is earned (the virtual scheduling of ITU-T I.371).
        self._paid_at_ns = now_ns - self.burst_ns
        # The time that it takes to earn the airtime spent since the last `take_usage`.
        self._used_ns = 0
        self._was_exhausted = False

    @property
    def opens_ns(self) -> int:
        """Return the time from which a message may leave."""
        return self._paid_at_ns

    def is_open(self, now_ns: int) -> bool:
        """Return whether a message may leave."""
        return self._paid_at_ns <= now_ns

    def spend(self, airtime_ns: int, now_ns: int) -> None:
        """Charge the airtime of a message."""
        duration_ns = int(airtime_ns / (self._share * self.scale))
        self._paid_at_ns = max(self._paid_at_ns, now_ns - self.burst_ns) + duration_ns
        self._used_ns += duration_ns

    def mark_exhausted(self) -> None:
        """Count the present period as fully used, because traffic waits that is not charged."""
        self._was_exhausted = True

    def take_usage(self, period_ns: int, now_ns: int) -> float:
        """End a period, and return the part of the allowance that it has used."""
        usage = self._used_ns / period_ns
        if self._was_exhausted or not self.is_open(now_ns):
            usage = max(1.0, usage)
        self._used_ns = 0
        self._was_exhausted = False
        return usage

    def set_share(self, share: float, now_ns: int) -> None:
        """Set the rate, as a share of the reference channel's time."""
        self._stretch_debt(self._share / share, now_ns)
        self._share = share

    def rescale(self, factor: float, now_ns: int) -> None:
        """Multiply the scale, within its limits."""
        scale = min(max(self.scale * factor, SCALE_MIN), SCALE_MAX)
        self._stretch_debt(self.scale / scale, now_ns)
        self.scale = scale

    def _stretch_debt(self, factor: float, now_ns: int) -> None:
        if self._paid_at_ns > now_ns:
            self._paid_at_ns = now_ns + int((self._paid_at_ns - now_ns) * factor)
