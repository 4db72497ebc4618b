"""
How often one robot may send at the level `agreed`.

Every step of an epoch goes from all robots to all, and an access point forwards each copy
separately. So each robot gets an equal share of the channel's airtime. The airtime of a frame is
estimated for 802.11n, and the measured round trips correct that estimate in both directions.
"""

from __future__ import annotations

from collections.abc import Sequence
from statistics import median_low

from swarm_consensus.core.base.airtime import BYTE_NS, PACKET_NS
from swarm_consensus.core.base.units import MILLISECOND, SECOND

# A batch that needs several packets is acknowledged, and each packet has headers of its own.
LANE_BYTE_NS = 400
# Share of the channel for this level, in percent. Above 20 robots it leaves more to the heartbeats.
SHARE_PERCENT_MAX = 60
SHARE_PERCENT_MIN = 15
SHARED_WITH_HEARTBEATS_PERCENT = 72
HEARTBEATS_PERCENT_PER_ROBOT = 0.6
# Unused allowance is saved for this long, so that a single epoch need not wait for it.
BURST_NS = 300 * MILLISECOND
# The robots take turns if a round needs more airtime than this, since a stop queues behind it.
ROUND_AT_ONCE_NS = 150 * MILLISECOND
# A round with less airtime is too cheap to wait for a complete step.
CHEAP_ROUND_NS = 20 * MILLISECOND

# The speed changes at most once in this period, which is about that of the link reports.
ADAPT_NS = SECOND // 2
# The speed rises below this round-trip time, which loaded Wi-Fi does not reach. A higher limit
# would be met by link reports that overtake this level in a priority queue.
FAST_ROUND_TRIP_NS = 3 * MILLISECOND // 2
# The speed falls above this queueing delay.
SLOW_QUEUE_NS = 120 * MILLISECOND
# Periods under load after which the round-trip times reflect it.
LOADED_PERIODS = 3
SPEED_STEP = 1.5
SPEED_MIN = 0.25
SPEED_MAX = 32.0
# A measured speed is discarded after this long without traffic.
SPEED_EXPIRY_NS = 5 * SECOND


def batch_airtime_ns(size: int, batch_bytes: int) -> int:
    """Estimate the airtime of a batch for one receiver; `batch_bytes` fit into one packet."""
    if size <= batch_bytes:
        return PACKET_NS + size * BYTE_NS
    return 2 * PACKET_NS + size * LANE_BYTE_NS


class AirtimePace:
    """
    The airtime allowance of one robot.

    :param position: index of this robot, which sets its turn within a round.
    :ivar speed: how much faster than the estimate the channel is taken to be.
    :ivar free_ns: time from which the allowance permits the next frame.
    """

    def __init__(self, robots: int, position: int, now_ns: int) -> None:
        self._robots = robots
        self._position = position
        left = SHARED_WITH_HEARTBEATS_PERCENT - round(robots * HEARTBEATS_PERCENT_PER_ROBOT)
        self._share_percent = min(max(left, SHARE_PERCENT_MIN), SHARE_PERCENT_MAX)
        self.speed = 1.0
        self.free_ns = now_ns - BURST_NS
        self._adapted_ns = now_ns
        self._shortest_ns: int | None = None
        self._limited_periods = 0

    def _round_ns(self, size: int) -> int:
        """Return the airtime of one packet with this batch size from every robot to every other."""
        packets = self._robots * (self._robots - 1)
        return round(packets * (PACKET_NS + size * BYTE_NS) / self.speed)

    @property
    def period_ns(self) -> int:
        """Time between two small frames of a robot that has used up its allowance."""
        return self._round_ns(0) * 100 // self._share_percent

    def patience_ns(self, size: int) -> int:
        """Return how long an incomplete step waits for the other robots' frames of this size."""
        return max(0, self._round_ns(size) - CHEAP_ROUND_NS) + self._spread_ns(size)

    def turn_ns(self, size: int) -> int:
        """Return the delay of this robot's frame; all robots complete a step at the same time."""
        return self._spread_ns(size) * self._position // self._robots

    def _spread_ns(self, size: int) -> int:
        return max(0, self._round_ns(size) - ROUND_AT_ONCE_NS) * 100 // self._share_percent

    def charge(self, frame_ns: int, senders: int, now_ns: int) -> None:
        """Spend the airtime of a frame, of which `senders` robots are assumed to send one each."""
        wait_ns = round(frame_ns * senders * 100 / self._share_percent / self.speed)
        self.free_ns = max(self.free_ns, now_ns - BURST_NS) + wait_ns

    def is_adaptation_due(self, now_ns: int) -> bool:
        """Return whether `adapt` should be called."""
        return now_ns - self._adapted_ns >= ADAPT_NS

    def adapt(
        self, round_trips_ns: Sequence[int], now_ns: int, *, is_overloaded: bool, is_limiting: bool
    ) -> None:
        """
        Adapt the speed to the channel.

        :param round_trips_ns: the smoothed round-trip times to some peers.
        :param is_overloaded: whether the links report a long queue.
        :param is_limiting: whether work has waited for the allowance. An unused channel is always
            fast, so only then does a short round trip show that there is room for more.
        """
        self._adapted_ns = now_ns
        if now_ns - self.free_ns >= SPEED_EXPIRY_NS:
            self.speed = 1.0
        self._limited_periods = self._limited_periods + 1 if is_limiting else 0
        if not round_trips_ns:
            return
        round_trip_ns = median_low(round_trips_ns)
        if self._shortest_ns is None or round_trip_ns < self._shortest_ns:
            self._shortest_ns = round_trip_ns
        queue_ns = round_trip_ns - self._shortest_ns
        if is_overloaded or queue_ns > SLOW_QUEUE_NS:
            self.speed = max(SPEED_MIN, self.speed / SPEED_STEP)
        elif self._limited_periods >= LOADED_PERIODS and max(round_trips_ns) < FAST_ROUND_TRIP_NS:
            self.speed = min(SPEED_MAX, self.speed * SPEED_STEP)
        elif self.speed > 1.0 and round_trip_ns > 2 * FAST_ROUND_TRIP_NS:
            self.speed = max(1.0, self.speed / SPEED_STEP)
        elif self.speed < 1.0 and queue_ns < SLOW_QUEUE_NS // 2:
            self.speed = min(1.0, self.speed * SPEED_STEP)
