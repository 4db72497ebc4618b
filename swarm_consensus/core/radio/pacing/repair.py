"""
Decides whether a robot may spend bytes on the fast repair of losses (docs/traffic.md).

Loss alone does not show whether a channel is noisy or full. A full channel also has a standing
queue, so that most round trips are long, whereas Wi-Fi without load has only some long ones.
A fast channel with a short queue hides that, so the rate of repaired traffic is limited too.
"""

from __future__ import annotations

from collections import deque

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.radio.pacing.budget import TokenBucket

# At this round-trip time, repair is no faster than the protocols' own timers.
CONGESTED_NS = 40 * MILLISECOND
# A round trip that exceeds twice the shortest one by this much shows an overload.
QUEUE_NS = 60 * MILLISECOND
# The same in ticks, if that is longer: slow timers do not notice a shorter queue.
QUEUE_TICKS = 3
# A sample is the shortest round trip of an interval, so that a single pause is no congestion.
INTERVAL_NS = 20 * MILLISECOND
# Number of recent samples that are kept.
SAMPLES = 8
# Congestion begins when this many of the kept samples are slow, and lasts until at most one is.
SLOW_SAMPLES = 5
# In a crowded swarm, one sample with this much queueing is an overload, until the next fast one.
# Waiting for more samples would not do: a full channel loses most, and probes keep it full.
CROWDED_QUEUE_NS = 300 * MILLISECOND
# How long a short round trip counts; about two link reports.
FAST_NS = SECOND
# How long repair stays off; doubled whenever the congestion returns within HOLD_NS_MAX.
HOLD_NS_MIN = 2 * SECOND
HOLD_NS_MAX = 32 * SECOND
# Limit for the repaired traffic of one robot, with a burst of one second.
BYTES_PER_SECOND = 250_000


class RepairGate:
    """
    Switches fast repair off for all links of a robot while its channel is congested.

    :param tick_ns: length of the protocols' tick.
    :ivar enabled: whether the settings allow fast repair.
    :ivar is_crowded: whether the swarm's heartbeats take much of the channel; set by the caller.
    """

    def __init__(self, tick_ns: int, *, enabled: bool) -> None:
        self.enabled = enabled
        self.is_crowded = False
        self._queued_ns = max(QUEUE_NS, QUEUE_TICKS * tick_ns)
        self._drained_ns = max(CONGESTED_NS // 2, tick_ns)
        self._overloaded_until_ns = 0
        self._long_queue_until_ns = 0
        self._shortest_ns = HOLD_NS_MAX
        self._slow: deque[bool] = deque(maxlen=SAMPLES)
        self._full = False
        self._interval = -1
        # The peer of the last round trip, and until when it and the previous peer count as fast.
        self._peer = ''
        self._fast_until_ns = 0
        self._other_fast_until_ns = 0
        self._hold_ns = Backoff(HOLD_NS_MIN, HOLD_NS_MAX)
        self._off_since_ns = -HOLD_NS_MAX
        self._off_until_ns = -HOLD_NS_MAX
        self._bucket = TokenBucket(BYTES_PER_SECOND, BYTES_PER_SECOND, 0)

    @property
    def shortest_round_trip_ns(self) -> int:
        """Return the shortest round trip to any peer so far, or a long time if there was none."""
        return self._shortest_ns

    def is_allowed(self, now_ns: int) -> bool:
        """Return whether fast repair is on."""
        return self.enabled and not self._is_suspended(now_ns)

    def is_overloaded(self, now_ns: int) -> bool:
        """Return whether a long queue has built up, unlike on a path that is always slow."""
        return now_ns < self._overloaded_until_ns or now_ns < self._long_queue_until_ns

    def suspended_ns(self, now_ns: int) -> int:
        """Return for how long congestion has kept fast repair off; 0 if it does not."""
        return now_ns - self._off_since_ns if self.enabled and self._is_suspended(now_ns) else 0

    def _is_suspended(self, now_ns: int) -> bool:
        return self._full or now_ns < self._off_until_ns

    def on_sent(self, size: int, now_ns: int) -> None:
        """Record bytes that were sent with fast repair."""
        if self._bucket.level(now_ns) < size:
            self.on_congestion(now_ns)
        self._bucket.borrow(size)

    def on_round_trip(self, peer: str, round_trip_ns: int, now_ns: int) -> None:
        """Record a round-trip time to a peer."""
        if peer != self._peer:
            self._peer = peer
            self._other_fast_until_ns = self._fast_until_ns
        fast = round_trip_ns < CONGESTED_NS
        self._fast_until_ns = now_ns + FAST_NS if fast else 0
        if fast:
            self._long_queue_until_ns = 0
        elif now_ns < self._other_fast_until_ns:
            # One slow or lying peer is no congestion while another responds quickly.
            return
        if self.is_crowded and round_trip_ns >= self._shortest_ns + CROWDED_QUEUE_NS:
            self._long_queue_until_ns = now_ns + HOLD_NS_MIN
            self.on_congestion(now_ns)
        self._sample(round_trip_ns, now_ns)

    def _sample(self, round_trip_ns: int, now_ns: int) -> None:
        if now_ns // INTERVAL_NS == self._interval:
            self._slow[-1] &= round_trip_ns >= CONGESTED_NS
            return
        self._interval = now_ns // INTERVAL_NS
        self._slow.append(round_trip_ns >= CONGESTED_NS)
        slow = sum(self._slow)
        if self._full or slow >= SLOW_SAMPLES:
            self.on_congestion(now_ns)
            self._full = slow > 1
        self._shortest_ns = min(self._shortest_ns, round_trip_ns)
        queued = (
            self.is_overloaded(now_ns) or round_trip_ns > 2 * self._shortest_ns + self._queued_ns
        )
        drained = round_trip_ns < self._shortest_ns + self._drained_ns
        overloaded = self.enabled and self._full and queued and not drained
        self._overloaded_until_ns = now_ns + HOLD_NS_MIN if overloaded else 0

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
