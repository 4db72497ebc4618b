"""
Decides whether a robot may spend bytes on the fast repair of losses (docs/traffic.md).

Repair is off while the channel is congested (queue.py). A fast channel with a short queue hides
that, so the rate of repaired traffic is limited too.
"""

from __future__ import annotations

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.radio.pacing.budget import TokenBucket
from swarm_consensus.core.radio.pacing.queue import QueueEstimate

# How long repair stays off; doubled whenever the congestion returns within HOLD_NS_MAX.
HOLD_NS_MIN = 2 * SECOND
HOLD_NS_MAX = 32 * SECOND
# Limit for the repaired traffic of one robot, with a burst of one second.
BYTES_PER_SECOND = 250_000


class RepairGate:
    """
    Switches fast repair off for all links of a robot while its channel is congested.

    :ivar enabled: whether the settings allow fast repair.
    """

    def __init__(self, queue: QueueEstimate, *, enabled: bool) -> None:
        self.enabled = enabled
        self._queue = queue
        self._is_congested = False
        self._hold_ns = Backoff(HOLD_NS_MIN, HOLD_NS_MAX)
        self._off_since_ns = -HOLD_NS_MAX
        self._off_until_ns = -HOLD_NS_MAX
        self._bucket = TokenBucket(BYTES_PER_SECOND, BYTES_PER_SECOND, 0)

    def is_allowed(self, now_ns: int) -> bool:
        """Return whether fast repair is on."""
        return self.enabled and not self._is_suspended(now_ns)

    def suspended_ns(self, now_ns: int) -> int:
        """Return for how long congestion has kept fast repair off; 0 if it does not."""
        return now_ns - self._off_since_ns if self.enabled and self._is_suspended(now_ns) else 0

    def _is_suspended(self, now_ns: int) -> bool:
        return self._is_congested or now_ns < self._off_until_ns

    def on_sent(self, size: int, now_ns: int) -> None:
        """Record bytes that were sent with fast repair."""
        if self._bucket.level(now_ns) < size:
            self.on_congestion(now_ns)
        self._bucket.borrow(size)

    def on_round_trip(self, peer: str, round_trip_ns: int, now_ns: int) -> None:
        """Pass a round-trip time on to the estimate of the queue, and follow that."""
        if self._queue.add(peer, round_trip_ns, now_ns):
            self.on_congestion(now_ns)
        self._is_congested = self._queue.is_congested

    def on_congestion(self, now_ns: int) -> None:
        """Switch fast repair off, or keep it off."""
        if not self._is_suspended(now_ns):
            again = now_ns < self._off_until_ns + HOLD_NS_MAX
            if again:
                self._hold_ns.double()
            else:
                self._hold_ns.reset()
            self._off_since_ns = now_ns
        self._off_until_ns = now_ns + self._hold_ns.delay
