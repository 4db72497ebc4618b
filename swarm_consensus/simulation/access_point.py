"""
One Wi-Fi access point and its stations: 802.11n at 20 MHz with one spatial stream.

A packet is transmitted twice, up to the access point and down to its receiver. Each transmission
has a fixed cost, and carries all packets that are queued for one receiver with one priority
(A-MPDU). Transmitters contend by EDCA (IEEE 802.11-2020, 10.23.2), and the access point has no
advantage. So stations can fill its queue faster than it empties, and the channel is limited by
packets, not bytes.

The timing is that of the standard, and the queue limits are those of `bench/wifi`, which compares
this model with ns-3. It has no fading, hidden stations, rate control, beacons or fair queues.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection
import heapq
from itertools import count
from random import Random
from typing import NamedTuple, Protocol

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value

# The sender of packets from the wired network, and the receiver of multicast packets.
ACCESS_POINT = -1
MULTICAST = -2

# Limits of each transmit queue; a station has one queue for each access category.
QUEUE_PACKETS = 1_000
LIFETIME_NS = 500 * MILLISECOND

_BITS_PER_SECOND = 65_000_000
_DISTANT_BITS_PER_SECOND = 39_000_000
_MULTICAST_BITS_PER_SECOND = 6_000_000
_SLOT_NS = 9_000
_SIFS_NS = 16_000
_PREAMBLE_NS = 40_000
# An acknowledgement, or the request for one.
_ACK_NS = 30_000
# After a collision, its transmitters wait this long for the acknowledgement.
_ACK_TIMEOUT_SLOTS = 5
# Other stations wait longer (EIFS) if they detected one of the frames. That share is fitted to
# ns-3, as is the exemption of the access point, at which the frames are about equally strong.
_EIFS_SLOTS = 7
_DETECTING_SHARE = 0.9
# MAC and LLC headers, checksum, delimiter and padding.
_MAC_BYTES = 44
_AGGREGATE_PACKETS = 64
_AGGREGATE_NS = 5_484_000
# A single packet is dropped after this many collisions; an aggregate stays until it expires.
_ATTEMPTS = 7

OnArrival = Callable[[], None]


class SharedChannel(Protocol):
    """A Wi-Fi channel with its own clock, which the caller advances. Stations count from 0."""

    @property
    def busy_ns(self) -> int:
        """Return the total time in which any radio transmitted; gaps and backoff do not count."""

    def send(
        self,
        at_ns: int,
        sender: int,
        receiver: int,
        size: int,
        priority: int,
        on_arrival: OnArrival | None,
    ) -> None:
        """
        Queue an IP packet at a time that `run` has not passed.

        :param priority: 802.1D user priority, 0..7.
        :param on_arrival: returned by `run` if the packet arrives; must be None for multicast.
        """

    def run(self, until_ns: int) -> tuple[int, list[OnArrival]]:
        """Advance to `until_ns` or the first arrivals, and return the time and those arrivals."""


@value
class _Category:
    """The EDCA parameters of a WMM access category; windows and waits are in slots."""

    wait: int
    window_min: int
    window_max: int
    opportunity_ns: int


_BACKGROUND = _Category(wait=7, window_min=15, window_max=1023, opportunity_ns=0)
_BEST_EFFORT = _Category(wait=3, window_min=15, window_max=1023, opportunity_ns=0)
_VIDEO = _Category(wait=2, window_min=7, window_max=15, opportunity_ns=4_096_000)
_VOICE = _Category(wait=2, window_min=3, window_max=7, opportunity_ns=2_080_000)
_CATEGORIES = (_BACKGROUND, _BEST_EFFORT, _VIDEO, _VOICE)
# The index in `_CATEGORIES` of each 802.1D priority.
_RANKS = (1, 0, 0, 1, 2, 2, 3, 3)


class _Packet(NamedTuple):
    receiver: int
    size: int
    priority: int
    on_arrival: OnArrival | None


class _Queue:
    """The packets of one transmitter in one access category, and its backoff."""

    def __init__(self, station: int, rank: int) -> None:
        self.station = station
        self.rank = rank
        self.category = _CATEGORIES[rank]
        # By next hop and priority: (time of queueing, packet), oldest first. No flow is empty.
        self.flows: dict[tuple[int, int], deque[tuple[int, _Packet]]] = {}
        self.length = 0
        self.failures = 0
        # After a collision of an aggregate, a block acknowledgement request comes first.
        self.must_request = False
        # In slots after the last transmission: when the backoff begins, and when it ends.
        self.ready_slot = 0
        self.slot = 0

    def add(self, packet: _Packet, now_ns: int) -> None:
        """Append a packet, unless the queue is full."""
        if self.length >= QUEUE_PACKETS:
            return
        hop = packet.receiver if self.station == ACCESS_POINT else ACCESS_POINT
        self.flows.setdefault((hop, packet.priority), deque()).append((now_ns, packet))
        self.length += 1

    def oldest_flow(self, now_ns: int) -> tuple[int, int] | None:
        """Drop expired packets, and return the flow that has the oldest remaining one."""
        flows = self.flows
        while flows:
            oldest = min(flows, key=lambda flow: flows[flow][0][0])
            expired = sum(now_ns - queued_ns > LIFETIME_NS for queued_ns, _ in flows[oldest])
            if not expired:
                return oldest
            self.take(oldest, expired)
        return None

    def take(self, flow: tuple[int, int], packets: int) -> list[_Packet]:
        """Remove and return the first packets of a flow."""
        queued = self.flows[flow]
        taken = [queued.popleft()[1] for _ in range(packets)]
        self.length -= packets
        if not queued:
            del self.flows[flow]
        return taken


class _Transmission(NamedTuple):
    queue: _Queue
    flow: tuple[int, int]
    packets: int
    duration_ns: int


class AccessPoint:
    """
    The fast model of a `SharedChannel`.

    :param random: source of the backoffs.
    :param distant: stations at the edge of the range, which have 39 Mbit/s instead of 65.
    """

    def __init__(self, random: Random, distant: Collection[int] = ()) -> None:
        self.busy_ns = 0
        self._random = random
        self._distant = distant
        self._now_ns = 0
        self._queues: dict[tuple[int, int], _Queue] = {}
        self._contenders: list[_Queue] = []
        # A heap of (time, order, sender, packet) that have not reached their queue.
        self._planned: list[tuple[int, int, int, _Packet]] = []
        self._order = count()
        # The end of the current or last exchange, and the packets that it delivers.
        self._idle_ns = 0
        self._on_air: tuple[_Queue, list[_Packet]] | None = None
        self._opportunity_until_ns = 0
        # The smallest slot of all contenders.
        self._slot = 0

    def send(
        self,
        at_ns: int,
        sender: int,
        receiver: int,
        size: int,
        priority: int,
        on_arrival: OnArrival | None,
    ) -> None:
        """Queue an IP packet; see `SharedChannel`."""
        packet = _Packet(receiver, size, priority, on_arrival)
        heapq.heappush(self._planned, (at_ns, next(self._order), sender, packet))

    def run(self, until_ns: int) -> tuple[int, list[OnArrival]]:
        """Advance the channel; see `SharedChannel`."""
        planned = self._planned
        while True:
            due_ns = until_ns + 1
            if self._on_air is not None:
                due_ns = self._idle_ns
            elif self._contenders:
                due_ns = self._idle_ns + _SIFS_NS + self._slot * _SLOT_NS
            if planned and planned[0][0] <= min(due_ns, until_ns):
                self._now_ns, _, sender, packet = heapq.heappop(planned)
                self._enqueue(sender, packet)
            elif due_ns > until_ns:
                return until_ns, []
            else:
                self._now_ns = due_ns
                if self._on_air is None:
                    self._contend()
                elif arrivals := self._complete(*self._on_air):
                    return due_ns, arrivals

    def _enqueue(self, sender: int, packet: _Packet) -> None:
        key = sender, _RANKS[packet.priority]
        queue = self._queues.get(key)
        if queue is None:
            queue = self._queues[key] = _Queue(*key)
        queue.add(packet, self._now_ns)
        holds_channel = self._on_air is not None and self._on_air[0] is queue
        if queue.length == 1 and not holds_channel and queue not in self._contenders:
            self._back_off(queue)

    def _back_off(self, queue: _Queue, timeout_slots: int = 0) -> None:
        """Let a queue contend; each failure doubles its window."""
        category = queue.category
        window = min((category.window_min + 1) << queue.failures, category.window_max + 1)
        idle_slots = -((self._idle_ns + _SIFS_NS - self._now_ns) // _SLOT_NS)
        queue.ready_slot = max(category.wait + timeout_slots, idle_slots)
        queue.slot = queue.ready_slot + self._random.randrange(window)
        self._slot = min(self._slot, queue.slot) if self._contenders else queue.slot
        self._contenders.append(queue)

    def _contend(self) -> None:
        """Start the transmissions of the queues whose backoff has ended."""
        slot = self._slot
        due = [queue for queue in self._contenders if queue.slot == slot]
        self._contenders = [queue for queue in self._contenders if queue.slot != slot]
        # Within one station, the highest category wins without a collision.
        by_station: dict[int, _Transmission] = {}
        for queue in sorted(due, key=lambda queue: queue.rank):
            limit_ns = queue.category.opportunity_ns or _AGGREGATE_NS
            if transmission := self._aggregate(queue, limit_ns):
                by_station[queue.station] = transmission
        transmissions = list(by_station.values())
        collided = len(transmissions) > 1
        if transmissions:
            for queue in self._contenders:
                backoff = queue.slot - max(queue.ready_slot, slot + 1)
                may_detect = collided and queue.station != ACCESS_POINT
                detected = may_detect and self._random.random() < _DETECTING_SHARE
                queue.ready_slot = queue.category.wait + (_EIFS_SLOTS if detected else 0)
                queue.slot = queue.ready_slot + backoff
        self._slot = min((queue.slot for queue in self._contenders), default=0)
        if collided:
            self._collide(transmissions)
        elif transmissions:
            winner = transmissions[0].queue
            self._opportunity_until_ns = self._now_ns + winner.category.opportunity_ns
            self._transmit(transmissions[0], self._now_ns)
            due.remove(winner)
        for queue in due:
            if queue.length:
                self._back_off(queue, _ACK_TIMEOUT_SLOTS if collided else 0)

    def _aggregate(self, queue: _Queue, limit_ns: int) -> _Transmission | None:
        """Return the next transmission of a queue, or None if no packet fits into the time."""
        flow = queue.oldest_flow(self._now_ns)
        if flow is None:
            return None
        if queue.must_request:
            return _Transmission(queue, flow, 0, _ACK_NS)
        hop = flow[0]
        rate = _BITS_PER_SECOND
        packets_max = _AGGREGATE_PACKETS
        if hop == MULTICAST:
            rate = _MULTICAST_BITS_PER_SECOND
            packets_max = 1
        elif hop in self._distant or queue.station in self._distant:
            rate = _DISTANT_BITS_PER_SECOND
        packets = 0
        duration_ns = _PREAMBLE_NS
        for _, packet in queue.flows[flow]:
            packet_ns = (packet.size + _MAC_BYTES) * 8 * SECOND // rate
            if packets == packets_max or duration_ns + packet_ns > limit_ns:
                break
            packets += 1
            duration_ns += packet_ns
        return _Transmission(queue, flow, packets, duration_ns) if packets else None

    def _transmit(self, transmission: _Transmission, start_ns: int) -> None:
        queue, flow, packets, duration_ns = transmission
        queue.failures = 0
        queue.must_request = False
        self._on_air = queue, queue.take(flow, packets)
        self.busy_ns += duration_ns + _ACK_NS
        self._idle_ns = start_ns + duration_ns + _SIFS_NS + _ACK_NS

    def _collide(self, transmissions: list[_Transmission]) -> None:
        duration_ns = max(each.duration_ns for each in transmissions)
        self.busy_ns += duration_ns
        self._idle_ns = self._now_ns + duration_ns
        for queue, flow, packets, _ in transmissions:
            queue.failures += 1
            queue.must_request = packets != 1
            if queue.failures == _ATTEMPTS:
                queue.failures = 0
                if packets == 1:
                    queue.take(flow, packets)

    def _complete(self, queue: _Queue, packets: list[_Packet]) -> list[OnArrival]:
        """End an exchange, and return the packets that have reached their receiver."""
        self._on_air = None
        left_ns = self._opportunity_until_ns - self._now_ns - 2 * _SIFS_NS - _ACK_NS
        if left_ns > 0 and (following := self._aggregate(queue, left_ns)):
            self._transmit(following, self._now_ns + _SIFS_NS)
        elif queue.length:
            self._back_off(queue)
        if queue.station == ACCESS_POINT:
            return [packet.on_arrival for packet in packets if packet.on_arrival]
        for packet in packets:
            self._enqueue(ACCESS_POINT, packet)
        return []
