"""
Estimates the queue of the channel from round trips: those of link reports, pieces and probes.

Loss alone does not show whether a channel is noisy or full. A full channel also has a standing
queue, so that most round trips are long, whereas Wi-Fi without load has only some long ones.
"""

from __future__ import annotations

from collections import deque
from statistics import median_low

from swarm_consensus.core.base.units import MILLISECOND, SECOND

# At this round-trip time, repair is no faster than the protocols' own timers.
CONGESTED_NS = 40 * MILLISECOND
# The channel is calm while no sample has waited this long.
CALM_NS = 15 * MILLISECOND
# A round trip that exceeds twice the shortest one by this much shows an overload.
QUEUE_NS = 60 * MILLISECOND
# The same in ticks, if that is longer: slow timers do not notice a shorter queue.
QUEUE_TICKS = 3
# A sample is the shortest round trip of an interval, so that a single pause is no congestion.
INTERVAL_NS = 20 * MILLISECOND
SAMPLES = 8
# Congestion begins when this many of the samples are slow, and lasts until at most one is.
SLOW_SAMPLES = 5
# In a crowded swarm, one sample with this much queueing is an overload, until the next fast one.
# Waiting for more samples would not do: a full channel loses most, and probes keep it full.
FULL_NS = 300 * MILLISECOND
# How long a short round trip counts, which is about two link reports; and how long an overload.
FAST_NS = SECOND
OVERLOAD_NS = 2 * SECOND


class QueueEstimate:
    """
    One robot's view of the channel's queue.

    :param tick_ns: length of the protocols' tick.
    :param detects_overload: whether a standing queue can count as an overload.
    :ivar is_crowded: whether the swarm's heartbeats take much of the channel; set by the caller.
    :ivar is_congested: whether most round trips are long, also on a path that is always slow.
    :ivar shortest_ns: the shortest round trip to any peer so far; a long time if there was none.
    """

    def __init__(self, tick_ns: int, *, detects_overload: bool) -> None:
        self.is_crowded = False
        self.is_congested = False
        self.shortest_ns = 60 * SECOND
        self._detects_overload = detects_overload
        self._queued_ns = max(QUEUE_NS, QUEUE_TICKS * tick_ns)
        self._drained_ns = max(CONGESTED_NS // 2, tick_ns)
        self._overloaded_until_ns = 0
        self._full_until_ns = 0
        self._samples_ns: deque[int] = deque(maxlen=SAMPLES)
        self._interval = -1
        # The peer of the last round trip, and until when it and the previous peer count as fast.
        self._peer = ''
        self._fast_until_ns = 0
        self._other_fast_until_ns = 0

    @property
    def is_calm(self) -> bool:
        """Whether no recent round trip has met a queue."""
        return max(self._samples_ns, default=0) < self.shortest_ns + CALM_NS

    @property
    def typical_ns(self) -> int:
        """The median queueing delay of the recent round trips."""
        return median_low(self._samples_ns) - self.shortest_ns if self._samples_ns else 0

    @property
    def standing_ns(self) -> int:
        """The queueing delay that all recent round trips have met."""
        return min(self._samples_ns) - self.shortest_ns if self._samples_ns else 0

    def is_overloaded(self, now_ns: int) -> bool:
        """Return whether a long queue has built up, unlike on a path that is always slow."""
        return now_ns < self._overloaded_until_ns or now_ns < self._full_until_ns

    def add(self, peer: str, round_trip_ns: int, now_ns: int) -> bool:
        """Record a round trip to a peer, and return whether it shows congestion."""
        if peer != self._peer:
            self._peer = peer
            self._other_fast_until_ns = self._fast_until_ns
        is_fast = round_trip_ns < CONGESTED_NS
        self._fast_until_ns = now_ns + FAST_NS if is_fast else 0
        if is_fast:
            self._full_until_ns = 0
        elif now_ns < self._other_fast_until_ns:
            # One slow or lying peer is no congestion while another responds quickly.
            return False
        is_full = self.is_crowded and round_trip_ns >= self.shortest_ns + FULL_NS
        if is_full:
            self._full_until_ns = now_ns + OVERLOAD_NS
        return self._sample(round_trip_ns, now_ns) or is_full

    def _sample(self, round_trip_ns: int, now_ns: int) -> bool:
        if now_ns // INTERVAL_NS == self._interval:
            self._samples_ns[-1] = min(self._samples_ns[-1], round_trip_ns)
            return False
        self._interval = now_ns // INTERVAL_NS
        self._samples_ns.append(round_trip_ns)
        slow = len([each for each in self._samples_ns if each >= CONGESTED_NS])
        shows_congestion = self.is_congested or slow >= SLOW_SAMPLES
        self.is_congested = shows_congestion and slow > 1
        self.shortest_ns = min(self.shortest_ns, round_trip_ns)
        is_long = round_trip_ns > 2 * self.shortest_ns + self._queued_ns
        is_drained = round_trip_ns < self.shortest_ns + self._drained_ns
        is_queued = (is_long or self.is_overloaded(now_ns)) and not is_drained
        is_overloaded = self._detects_overload and self.is_congested and is_queued
        self._overloaded_until_ns = now_ns + OVERLOAD_NS if is_overloaded else 0
        return shows_congestion
