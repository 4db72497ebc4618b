"""
A robot's byte budget on the radio, and its allocation to traffic classes.

A token bucket limits the traffic to rate * t + burst in any interval t. Less urgent classes must
leave part of the bucket to more urgent ones, like trunk reservation in telephony. Under a flood of
beliefs the bucket stays at the level reserved for elections and the log, whose frames are therefore
sent without delay.

Classes are served in strict priority order, with one exception, because a class can demand the
whole budget: the log for user proposals, and even elections for the heartbeat rounds that confirm
reads. That would starve evidence, catch-up, and reads whose response travels with the log. Each
waiting class below the first therefore saves a small guaranteed share of the rate, and sends its
next frame once it has saved enough.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.radio.wire.frame import TrafficClass

_EVER = 2**62

# Header sizes: IPv4, UDP, and RTPS 2.x (header, INFO_TS, DATA without inline QoS).
_IP_BYTES = 20
_UDP_BYTES = 8
_RTPS_BYTES = 20 + 12 + 24
# Further submessages of Fast DDS, as captured: INFO_DST, and one of the vendor (0x80).
_FAST_DDS_BYTES = 16 + 60
# Datagram bytes per IP packet over Ethernet or Wi-Fi.
_FRAGMENT_BYTES = 1480
# CDR overhead of msg/Frame.msg: encapsulation, version, class and swarm, the other numbers, four
# lengths, two string terminators, and worst-case padding.
_CDR_BYTES = 4 + 16 + 24 + 4 * 4 + 2 + 13

# Reserves in the bucket, in thousandths of the rate: 0.1 s for elections and a further 0.3 s for
# the log.
_KEPT_FOR_ELECTIONS = 100
_KEPT_FOR_LOG = 400
# Maximum burst of beliefs and of bulk traffic from a full bucket, in thousandths of the rate.
_BELIEF_BURST = 500
_BULK_BURST = 400
# Guaranteed shares, in thousandths of the budget.
_SHARES = {
    TrafficClass.LOG: 200,
    TrafficClass.AGREEMENT: 50,
    TrafficClass.BELIEF: 50,
    TrafficClass.BULK: 50,
}
# Messages share a frame up to rate / _FRAME bytes, but at least one packet, so that urgent traffic
# never waits long behind one.
_FRAME = 50
FRAME_BYTES_MIN = 900

# Below this rate, a swarm's heartbeats alone would exceed the budget.
RATE_MIN = 1_000
# Queueing time at which the pressure reaches its maximum.
PRESSURE_FULL_NS = SECOND


def wire_bytes(sender_bytes: int, to_bytes: int, batch_bytes: int, signature_bytes: int) -> int:
    """
    Estimate the size of one copy of a frame on the network, with IPv4, UDP and Fast DDS's RTPS.

    The estimate excludes DDS's own traffic: discovery, acknowledgements of reliable topics, and
    per-receiver copies.

    :param sender_bytes: length of the name of the sender.
    :param to_bytes: length of the only receiver's name; 0 for a broadcast.
    """
    return least_wire_bytes(sender_bytes, to_bytes, batch_bytes + _FAST_DDS_BYTES, signature_bytes)


def least_wire_bytes(
    sender_bytes: int, to_bytes: int, batch_bytes: int, signature_bytes: int
) -> int:
    """
    Return `wire_bytes` with only the submessages that every DDS sends.

    Pieces, the smallest valid budgets and `bytes_per_second` use it, so that a leader's heartbeats
    fit into every valid budget.
    """
    datagram = (
        _UDP_BYTES + _RTPS_BYTES + _CDR_BYTES
        + sender_bytes + to_bytes + batch_bytes + signature_bytes
    )  # fmt: skip
    return datagram + _IP_BYTES * -(-datagram // _FRAGMENT_BYTES)


class TokenBucket:
    """
    A token bucket of bytes, with exact arithmetic that has no rounding errors.

    :param rate: refill rate in bytes per second.
    :param burst: capacity in bytes; the bucket starts full.
    """

    __slots__ = ('_at_ns', '_level', 'burst', 'rate')

    def __init__(self, rate: int, burst: int, now_ns: int) -> None:
        if rate < 1 or burst < 1:
            raise ValueError(f'rate ({rate}) and burst ({burst}) must be at least 1')
        self.rate = rate
        self.burst = burst
        # Scaled by nanoseconds per second, so that refills are integers.
        self._level = burst * SECOND
        self._at_ns = now_ns

    def level(self, now_ns: int) -> int:
        """Return the number of whole bytes available."""
        passed_ns = now_ns - self._at_ns
        if passed_ns > 0:
            self._level = min(self._level + passed_ns * self.rate, self.burst * SECOND)
            self._at_ns = now_ns
        return self._level // SECOND

    def take(self, amount: int, now_ns: int) -> None:
        """
        Remove bytes from the bucket.

        :raises ValueError: not enough bytes are available.
        """
        if amount > self.level(now_ns):
            raise ValueError(f'{amount} bytes of {self.level(now_ns)}')
        self._level -= amount * SECOND

    def borrow(self, amount: int) -> None:
        """Remove bytes on credit; the level may become negative."""
        self._level -= amount * SECOND

    def wait_ns(self, amount: int, now_ns: int, growing: int = 0) -> int:
        """
        Return the time until `amount` bytes are available, ignoring `burst`.

        :param growing: growth of `amount` in bytes per second; must be less than `rate`.
        """
        self.level(now_ns)
        missing = amount * SECOND - self._level
        return max(0, -(-missing // (self.rate - growing)))


def least_burst(rate: int, largest_frame_bytes: int) -> int:
    """Return the smallest burst that lets a robot send its largest frame."""
    return max(rate, largest_frame_bytes + rate * _KEPT_FOR_ELECTIONS // 1000)


class Budget:
    """
    The byte budget of a robot.

    :param rate: bytes per second, counting whole frames with their headers.
    :param burst: maximum burst in bytes; see `least_burst`.
    :ivar frame_bytes: maximum size of a batch of several messages.
    :raises ValueError: the settings would prevent some frames from ever being sent.
    """

    def __init__(self, rate: int, burst: int, now_ns: int) -> None:
        if rate < RATE_MIN or burst < rate:
            raise ValueError(
                f'a budget of {rate} bytes a second with bursts of {burst} bytes: the rate must be '
                f'at least {RATE_MIN}, and the burst at least the rate'
            )
        self.rate = rate
        self.burst = burst
        self.frame_bytes = max(FRAME_BYTES_MIN, rate // _FRAME)
        self._bucket = TokenBucket(rate, burst, now_ns)
        kept = {
            TrafficClass.ELECTION: 0,
            TrafficClass.LOG: rate * _KEPT_FOR_ELECTIONS // 1000,
            TrafficClass.AGREEMENT: rate * _KEPT_FOR_LOG // 1000,
            TrafficClass.BELIEF: burst - rate * _BELIEF_BURST // 1000,
            TrafficClass.BULK: burst - rate * _BULK_BURST // 1000,
        }
        self._kept = tuple(kept[each] for each in TrafficClass)
        self._shares = {each: max(1, rate * share // 1000) for each, share in _SHARES.items()}
        # Time since which each class has been waiting for bytes; -1 if it is not waiting.
        self._waits_since_ns = [-1] * len(TrafficClass)
        # Time at which each class last sent a frame or started waiting.
        self._served_ns = [now_ns] * len(TrafficClass)

    def choose_class(self, costs: Mapping[TrafficClass, int], now_ns: int) -> TrafficClass | None:
        """
        Return the class that may send its next frame now, or None.

        :param costs: maximum cost of the next frame of each class that has one, most urgent first.
        """
        if not costs:
            return None
        level = self._bucket.level(now_ns)
        head = next(iter(costs))
        saved = self._reserved_bytes(costs, now_ns)
        others = sum(saved.values()) - saved.get(head, 0)
        if level >= self._required_level(head, costs[head] + others):
            return head
        for saver, savings in saved.items():
            if savings == costs[saver] <= level:
                return saver
        return None

    def spend(self, traffic_class: TrafficClass, cost: int, now_ns: int) -> None:
        """Charge the cost of a sent frame."""
        self._bucket.take(cost, now_ns)
        self._served_ns[traffic_class] = now_ns

    def borrow(self, cost: int) -> None:
        """Charge the part of a frame that exceeds the burst; later frames wait for it."""
        self._bucket.borrow(cost)

    def set_waiting(self, waiting: Iterable[TrafficClass], now_ns: int) -> None:
        """Record which classes are still waiting for bytes, and reset the others."""
        since = self._waits_since_ns
        still = set(waiting)
        for traffic_class in TrafficClass:
            if traffic_class not in still:
                since[traffic_class] = -1
            elif since[traffic_class] < 0:
                since[traffic_class] = now_ns
                self._served_ns[traffic_class] = now_ns

    def due_ns(self, costs: Mapping[TrafficClass, int], now_ns: int) -> int:
        """Return when the next frame may be sent; `costs` is as in `choose_class`, not empty."""
        bucket = self._bucket
        head = next(iter(costs))
        saved = self._reserved_bytes(costs, now_ns)
        # The savings of the other classes keep growing during the wait.
        others = sum(saved.values()) - saved.get(head, 0)
        growing = sum(self._shares[each] for each in saved if each is not head)
        needed = self._kept[head] + costs[head] + others
        wait_ns = min(bucket.wait_ns(bucket.burst, now_ns), bucket.wait_ns(needed, now_ns, growing))
        for saver in saved:
            cost = costs[saver]
            turn_ns = self._served_ns[saver] - (-cost * SECOND // self._shares[saver])
            wait_ns = min(wait_ns, max(turn_ns - now_ns, bucket.wait_ns(cost, now_ns)))
        return now_ns + wait_ns

    def is_waiting(self, traffic_class: TrafficClass) -> bool:
        """Return whether a class was still waiting for bytes after the last send."""
        return self._waits_since_ns[traffic_class] >= 0

    def available_bytes(self, traffic_class: TrafficClass, now_ns: int) -> int:
        """Return how many bytes a class may send immediately; unlimited if the bucket is full."""
        level = self._bucket.level(now_ns)
        if level == self._bucket.burst:
            return _EVER
        return max(0, level - self._kept[traffic_class])

    def pressure(self, traffic_class: TrafficClass, now_ns: int) -> float:
        """
        Return the backpressure on a class, from 0.0 (not waiting) to 1.0.

        It depends on how long the class has waited continuously (a standing queue: Nichols and
        Jacobson, "Controlling queue delay", 2012), not on the queue size: a burst that drains in
        time is no reason to send less.
        """
        since_ns = self._waits_since_ns[traffic_class]
        if since_ns < 0:
            return 0.0
        return min(1.0, max(0, now_ns - since_ns) / PRESSURE_FULL_NS)

    def _required_level(self, traffic_class: TrafficClass, cost: int) -> int:
        """Return the bucket level that a class needs to send a frame of this cost."""
        # A frame larger than the unreserved part is sent when the bucket is full.
        return min(cost + self._kept[traffic_class], self._bucket.burst)

    def _reserved_bytes(
        self, costs: Mapping[TrafficClass, int], now_ns: int
    ) -> dict[TrafficClass, int]:
        """Return each waiting class's savings for its next frame, most urgent first."""
        return {
            each: min(costs[each], (now_ns - self._served_ns[each]) * share // SECOND)
            for each, share in self._shares.items()
            if each in costs and self._waits_since_ns[each] >= 0
        }
