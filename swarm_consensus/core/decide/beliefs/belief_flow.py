"""
Flow control: tells producers how many beliefs per second the robot can use.

Under a byte budget, a waiting belief is replaced by the next one, so no queue builds up, but the
inference was wasted. The advertised rate follows additive increase, multiplicative decrease (Chiu
and Jain, "Analysis of the increase and decrease algorithms for congestion avoidance", 1989): it
falls while beliefs wait continuously and rises otherwise. It settles near the radio's capacity,
regardless of the number of producers and the size of their beliefs.
"""

from __future__ import annotations

PERIOD_NS = 500_000_000
# A continuous wait of 0.1 s indicates a queue that is not draining.
PRESSED = 0.1
DECREASE = 0.7
INCREASE_HZ = 0.5
INCREASE_SHARE = 0.05
# Never throttle producers to zero, since their observations may be important.
RATE_MIN_HZ = 0.2
# The limit is lifted after producers stay below half of it for this many periods.
LIFT_PERIODS = 10


class BeliefFlow:
    """
    Belief rate controller of one robot.

    :ivar rate_hz: maximum beliefs per second for each producer; 0.0 for no limit.
    """

    def __init__(self, now_ns: int) -> None:
        self.rate_hz = 0.0
        self._belief_count = 0
        self._pressed = False
        self._begun_ns = now_ns
        self._below = 0

    @property
    def due_ns(self) -> int | None:
        """Return the time of the next poll, or None if no timer is needed."""
        return self._begun_ns + PERIOD_NS if self.rate_hz else None

    def count_belief(self) -> None:
        """Count a belief of this robot."""
        self._belief_count += 1

    def update_rate(self, now_ns: int, pressure: float) -> bool:
        """
        Update the rate.

        :param pressure: pressure of the traffic class that carries the beliefs.
        :returns: whether to publish the rate to the producers.
        """
        self._pressed = self._pressed or pressure >= PRESSED
        passed_ns = now_ns - self._begun_ns
        if passed_ns < PERIOD_NS:
            return False
        before = self.rate_hz
        measured_hz = self._belief_count * 1e9 / passed_ns
        if self._pressed:
            known = measured_hz if not before else min(before, measured_hz)
            self.rate_hz = max(RATE_MIN_HZ, DECREASE * known)
            self._below = 0
        elif before:
            self.rate_hz = before * (1.0 + INCREASE_SHARE) + INCREASE_HZ
            self._below = self._below + 1 if measured_hz < before / 2 else 0
            if self._below >= LIFT_PERIODS:
                self.rate_hz = 0.0
                self._below = 0
        self._begun_ns = now_ns
        self._belief_count = 0
        self._pressed = False
        # Keep publishing an active limit; otherwise producers revert to their own rate.
        return bool(before or self.rate_hz)
