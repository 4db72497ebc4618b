"""A rate limit on estimated airtime (core/base/airtime.py)."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND


class AirtimeAllowance:
    """
    Airtime that accrues at a steady rate. A message of any size may leave unless there is a debt.

    :ivar rate: as a share of the reference channel's time.
    :ivar burst_ns: for how long an allowance that is not used saves up.
    :ivar opens_ns: the time by which all airtime so far is earned, so that a message may leave (the
        virtual scheduling of ITU-T I.371).
    """

    def __init__(self, rate: float, now_ns: int) -> None:
        self.rate = rate
        self.burst_ns = SECOND
        self.opens_ns = now_ns - self.burst_ns
        # The time that it takes to earn the airtime spent since the last `take_usage`.
        self._used_ns = 0
        self._was_exhausted = False

    def is_open(self, now_ns: int) -> bool:
        """Return whether a message may leave."""
        return self.opens_ns <= now_ns

    def spend(self, airtime_ns: int, now_ns: int) -> None:
        """Charge the airtime of a message."""
        duration_ns = int(airtime_ns / self.rate)
        self.opens_ns = max(self.opens_ns, now_ns - self.burst_ns) + duration_ns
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

    def set_rate(self, rate: float, now_ns: int) -> None:
        """Change the rate, also for an open debt."""
        if self.opens_ns > now_ns:
            self.opens_ns = now_ns + int((self.opens_ns - now_ns) * self.rate / rate)
        self.rate = rate
