"""
The simulated radio: loss, duplication, delay, cut links, MTUs and one shared channel.

Each copy of a frame is one UDP datagram. It is split into IP fragments by the sender's MTU, and
arrives only if all of them do.

The channel is unlimited by default. `bits_per_second` limits its bytes, as on a cable. An
`access_point` models Wi-Fi, which is limited by packets (access_point.py).
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Collection, Iterable, Mapping
from random import Random

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.simulation.access_point import MULTICAST, OnArrival, SharedChannel
from swarm_consensus.simulation.wifi import WifiChannel

# The MTU of Ethernet and Wi-Fi; `transport.budget.wire_bytes` assumes it too.
MTU = 1_500
IP_HEADER_BYTES = 20
# The default transmit queue of a Linux interface.
QUEUE_PACKETS = 1_000
# The time that a robot needs to pass one packet to its interface.
SEND_NS = 20_000


@value
class Faults:
    """
    Radio fault settings; without `wifi` they apply independently for each receiver.

    :param loss: fraction of IP packets lost, 0..1.
    :param duplication: fraction of frames duplicated, 0..1.
    :param delay_min_ns: minimum delay.
    :param delay_max_ns: maximum delay; different delays reorder frames.
    :param wifi: whether the radio is like Wi-Fi (wifi.py). `loss` is then the mean fraction of
        datagrams lost in bursts, and a delay with a long tail replaces the two limits.
    """

    loss: float = 0.0
    duplication: float = 0.0
    delay_min_ns: int = MILLISECOND // 4
    delay_max_ns: int = MILLISECOND
    wifi: bool = False


def fragments(size: int, mtu: int) -> tuple[int, ...]:
    """
    Return the sizes of the IP packets that carry a datagram, with headers.

    :param size: datagram size on a link with the default MTU, as returned by `wire_bytes`.
    """
    if size <= mtu and size <= MTU:
        return (size,)
    payload = size - IP_HEADER_BYTES * -(-size // MTU)
    if payload + IP_HEADER_BYTES <= mtu:
        return (payload + IP_HEADER_BYTES,)
    # Fragment offsets are multiples of 8 bytes (RFC 791).
    step = (mtu - IP_HEADER_BYTES) // 8 * 8
    return tuple(IP_HEADER_BYTES + min(step, payload - at) for at in range(0, payload, step))


class _Reassembly:
    """A callback for each fragment of a datagram, which reports the arrival of the last one."""

    def __init__(self, missing: int, on_arrival: OnArrival) -> None:
        self._missing = missing
        self._on_arrival = on_arrival

    def __call__(self) -> None:
        self._missing -= 1
        if not self._missing:
            self._on_arrival()


class Network:
    """
    The network model that decides whether and when frames arrive.

    :param random: source of all randomness.
    :ivar mtu: MTU of the robots that are not in `mtus`.
    :ivar mtus: MTU by robot. A robot fragments by its own MTU and drops larger incoming packets.
    :ivar bits_per_second: capacity shared by all robots, first come first served; 0 means
        unlimited.
    :ivar queue_packets: maximum number of queued packets per sender.
    :ivar access_point: the Wi-Fi channel that carries all packets; it replaces `bits_per_second`
        and `queue_packets`. Faults apply to the packets that it delivers.
    :ivar marks: DSCP by traffic class at an access point; None uses the robots' default.
    :ivar packets_by: IP packets that each sender has transmitted, including those that were lost.
    :ivar bytes_by: bytes that each sender has transmitted, with IP, UDP and RTPS headers.
    :ivar overflows: datagrams dropped at a full queue; they are not transmitted.
    """

    def __init__(self, random: Random, faults: Faults) -> None:
        self._random = random
        self.faults = faults
        self.mtu = MTU
        self.mtus: dict[str, int] = {}
        self.bits_per_second = 0
        self.queue_packets = QUEUE_PACKETS
        self.access_point: SharedChannel | None = None
        self.marks: Mapping[TrafficClass, int] | None = None
        self.packets_by: Counter[str] = Counter()
        self.bytes_by: Counter[str] = Counter()
        self.overflows = 0
        self._busy_until_ns = 0
        # By sender, the time at which each queued packet finishes transmitting.
        self._queues: defaultdict[str, deque[int]] = defaultdict(deque)
        # By robot: its number at the access point, and when it has passed on its last packet.
        self._stations: dict[str, int] = {}
        self._sent_ns: Counter[str] = Counter()
        self._cut: set[tuple[str, str]] = set()
        # Individual links that are down, independently of partitions.
        self._missing: set[tuple[str, str]] = set()
        # Time until which each link delays its frames.
        self._clogged: dict[tuple[str, str], int] = {}
        self._wifi = WifiChannel(random)
        # By robot, the times of its roaming gaps.
        self._gaps: dict[str, list[range]] = {}

    @property
    def packets(self) -> int:
        """Return how many IP packets all robots have transmitted."""
        return self.packets_by.total()

    @property
    def bytes(self) -> int:
        """Return how many bytes all robots have transmitted, with headers."""
        return self.bytes_by.total()

    def split(self, groups: Iterable[Collection[str]]) -> None:
        """Cut every link between robots of different groups, both ways."""
        parts = [tuple(group) for group in groups]
        self._cut = {
            (a, b)
            for part in parts
            for other in parts
            if part is not other
            for a in part
            for b in other
        }

    def cut_one_way(self, sender: str, receiver: str) -> None:
        """Cut the link from `sender` to `receiver`, but not the reverse."""
        self._cut.add((sender, receiver))

    def miss(self, links: Iterable[tuple[str, str]]) -> None:
        """Replace the set of missing links, given as (sender, receiver)."""
        self._missing = set(links)

    def clog(self, sender: str, receiver: str, until_ns: int) -> None:
        """Delay all frames on a link until the given time, then release them together."""
        self._clogged[sender, receiver] = until_ns

    def roam(self, robot: str, now_ns: int, until_ns: int) -> None:
        """Lose all frames from and to a robot between the two times."""
        self._gaps.setdefault(robot, []).append(range(now_ns, until_ns))

    def roams(self, robot: str, now_ns: int) -> bool:
        """Return whether a robot is in a roaming gap."""
        return robot in self._gaps and any(now_ns in gap for gap in self._gaps[robot])

    def mend(self) -> None:
        """Restore the cut links."""
        self._cut.clear()

    def heal(self) -> None:
        """Restore all links; frames already delayed by a clog keep their arrival time."""
        self._cut.clear()
        self._missing.clear()
        self._clogged.clear()
        self._gaps.clear()

    def packets_of(self, sender: str, size: int) -> tuple[int, ...]:
        """Return the `fragments` in which a robot sends a datagram."""
        return fragments(size, self.mtus.get(sender, self.mtu))

    def transmit(self, sender: str, packets: tuple[int, ...], now_ns: int) -> int | None:
        """Queue and count one datagram; return the ns until it is sent, or None on overflow."""
        wait_ns = 0
        if self.bits_per_second:
            queue = self._queues[sender]
            while queue and queue[0] <= now_ns:
                queue.popleft()
            if len(queue) + len(packets) > self.queue_packets:
                self.overflows += 1
                return None
            self._busy_until_ns = max(self._busy_until_ns, now_ns)
            for size in packets:
                self._busy_until_ns += size * 8 * SECOND // self.bits_per_second
                queue.append(self._busy_until_ns)
            wait_ns = self._busy_until_ns - now_ns
        self.packets_by[sender] += len(packets)
        self.bytes_by[sender] += sum(packets)
        return wait_ns

    def station(self, robot: str) -> int:
        """Return a robot's number at the access point; robots are numbered on first use."""
        return self._stations.setdefault(robot, len(self._stations))

    def relay(
        self,
        sender: str,
        receiver: str,
        packets: tuple[int, ...],
        *,
        dscp: int,
        now_ns: int,
        on_arrival: OnArrival | None = None,
    ) -> None:
        """
        Count one datagram, and send it through the access point.

        :param receiver: '' for multicast, which only takes airtime.
        :param on_arrival: called when all packets have arrived.
        """
        assert self.access_point is not None
        if on_arrival is not None and len(packets) > 1:
            on_arrival = _Reassembly(len(packets), on_arrival)
        source = self.station(sender)
        target = self.station(receiver) if receiver else MULTICAST
        at_ns = max(self._sent_ns[sender], now_ns)
        for size in packets:
            at_ns += SEND_NS
            self.access_point.send(at_ns, source, target, size, dscp >> 3, on_arrival)
        self._sent_ns[sender] = at_ns
        self.packets_by[sender] += len(packets)
        self.bytes_by[sender] += sum(packets)

    def passes(self, sender: str, receiver: str, packets: tuple[int, ...], now_ns: int) -> bool:
        """Decide at random whether all packets of a datagram reach the receiver."""
        link = sender, receiver
        if link in self._cut or link in self._missing:
            return False
        if packets[0] > self.mtus.get(receiver, self.mtu):
            return False
        if self._gaps and (self.roams(sender, now_ns) or self.roams(receiver, now_ns)):
            return False
        if self.faults.wifi:
            return not self._wifi.loses(sender, receiver, self.faults.loss, now_ns)
        return self._random.random() >= 1 - (1 - self.faults.loss) ** len(packets)

    def delays(self, sender: str, receiver: str, now_ns: int) -> list[int]:
        """Return the delays in ns of a delivered datagram and its duplicate, if any."""
        copies = 2 if self._random.random() < self.faults.duplication else 1
        held_ns = max(0, self._clogged.get((sender, receiver), 0) - now_ns) if self._clogged else 0
        if self.faults.wifi:
            return [held_ns + self._wifi.delay_ns(sender, receiver, now_ns)] * copies
        low, high = self.faults.delay_min_ns, self.faults.delay_max_ns
        return [held_ns + self._random.randint(low, high) for _ in range(copies)]
