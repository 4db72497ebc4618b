"""
The simulated radio: loss, duplication, delay, cut links, MTUs and one shared channel.

Each copy of a frame is one UDP datagram. It is split into IP fragments by the sender's MTU, and
arrives only if all of them do.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Collection, Iterable
from random import Random

from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.config import MILLISECOND, SECOND

# Ethernet and Wi-Fi. `transport.budget.wire_bytes` assumes it too.
MTU = 1_500
IP_HEADER_BYTES = 20
# The default transmit queue of a Linux interface.
QUEUE_PACKETS = 1_000


@value
class Faults:
    """
    How bad the radio is. Each receiver of a frame has its own luck.

    :param loss: share of IP packets lost, 0..1.
    :param duplication: share of frames that arrive twice, 0..1.
    :param delay_min_ns: shortest way through the air.
    :param delay_max_ns: longest; frames with different delays overtake each other.
    """

    loss: float = 0.0
    duplication: float = 0.0
    delay_min_ns: int = MILLISECOND // 4
    delay_max_ns: int = MILLISECOND


def fragments(size: int, mtu: int) -> tuple[int, ...]:
    """
    Return the sizes of the IP packets that carry a datagram, with headers.

    :param size: of the datagram on a link with the default MTU, as `wire_bytes` returns it.
    """
    if size <= mtu and size <= MTU:
        return (size,)
    payload = size - IP_HEADER_BYTES * -(-size // MTU)
    if payload + IP_HEADER_BYTES <= mtu:
        return (payload + IP_HEADER_BYTES,)
    # Fragment offsets are multiples of 8 bytes (RFC 791).
    step = (mtu - IP_HEADER_BYTES) // 8 * 8
    return tuple(IP_HEADER_BYTES + min(step, payload - at) for at in range(0, payload, step))


class Network:
    """
    Plans the fate of frames.

    :param random: where all luck comes from.
    :ivar mtu: largest IP packet of the robots that are not in `mtus`.
    :ivar mtus: by robot. A robot fragments by its own MTU and drops larger incoming packets.
    :ivar bits_per_second: capacity that all robots share, first come first served; 0: unlimited.
    :ivar queue_packets: most packets of one sender that wait for the channel.
    :ivar packets_by: IP packets that each sender has transmitted, including those that were lost.
    :ivar bytes_by: their bytes, with IP, UDP and RTPS headers.
    :ivar overflows: datagrams dropped at a full queue; they are not transmitted.
    """

    def __init__(self, random: Random, faults: Faults) -> None:
        self._random = random
        self.faults = faults
        self.mtu = MTU
        self.mtus: dict[str, int] = {}
        self.bits_per_second = 0
        self.queue_packets = QUEUE_PACKETS
        self.packets_by: Counter[str] = Counter()
        self.bytes_by: Counter[str] = Counter()
        self.overflows = 0
        self._busy_until_ns = 0
        # By sender, the time at which each queued packet will have left.
        self._queues: defaultdict[str, deque[int]] = defaultdict(deque)
        self._cut: set[tuple[str, str]] = set()
        # Single links that are missing, whatever else is cut and mended.
        self._missing: set[tuple[str, str]] = set()
        # Until when each link holds back what enters it.
        self._clogged: dict[tuple[str, str], int] = {}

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
        """Let nothing pass from one robot to another; the way back stays."""
        self._cut.add((sender, receiver))

    def miss(self, links: Iterable[tuple[str, str]]) -> None:
        """Let nothing pass over these links, (sender, receiver), and pass again over others."""
        self._missing = set(links)

    def clog(self, sender: str, receiver: str, until_ns: int) -> None:
        """Have a link hold back all frames, and let them go together at a time."""
        self._clogged[sender, receiver] = until_ns

    def mend(self) -> None:
        """Mend what is cut."""
        self._cut.clear()

    def heal(self) -> None:
        """Mend all links. What a clogged link holds back still comes when it was to come."""
        self._cut.clear()
        self._missing.clear()
        self._clogged.clear()

    def packets_of(self, sender: str, size: int) -> tuple[int, ...]:
        """Return the `fragments` in which a robot sends a datagram."""
        return fragments(size, self.mtus.get(sender, self.mtu))

    def transmit(self, sender: str, packets: tuple[int, ...], now_ns: int) -> int | None:
        """Queue and count one datagram; return the ns until it has left, or None on overflow."""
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

    def passes(self, sender: str, receiver: str, packets: tuple[int, ...]) -> bool:
        """Draw whether all packets of a transmitted datagram reach the receiver."""
        link = sender, receiver
        if link in self._cut or link in self._missing:
            return False
        if packets[0] > self.mtus.get(receiver, self.mtu):
            return False
        return self._random.random() >= 1 - (1 - self.faults.loss) ** len(packets)

    def delays(self, sender: str, receiver: str, now_ns: int) -> list[int]:
        """Return the delays in ns after which a datagram that passes, and its duplicate, arrive."""
        copies = 2 if self._random.random() < self.faults.duplication else 1
        held_ns = max(0, self._clogged.get((sender, receiver), 0) - now_ns) if self._clogged else 0
        low, high = self.faults.delay_min_ns, self.faults.delay_max_ns
        return [held_ns + self._random.randint(low, high) for _ in range(copies)]
