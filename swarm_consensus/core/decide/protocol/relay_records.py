"""The settings of the relay (relay.py), and the store of its items."""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass, field
from functools import lru_cache
import hashlib
import heapq

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.protocol.messages import RelayItem, Version

NEVER = -(2**62)
# The lifetime of an item that does not expire.
FOR_EVER = 2**62


@value
class RelayConfig:
    """
    Settings of the relay at one robot.

    :param robots: names of all robots of the swarm, this one included.
    :param incarnation: incarnation of this boot.
    :param tick_us: length of a tick.
    :param hello_ticks: hello interval while any item is held.
    :param idle_ticks: hello interval while no item is held.
    :param spread_ticks: jitter window for messages that several robots could send.
    :param near_ticks: time after which a silent neighbour counts as out of range.
    :param far_ticks: time without a heartbeat after which a robot counts as gone.
    :param relay_ticks: minimum interval between relays of one robot's newest item on a topic; the
        first relay is immediate.
    :param topics_max: maximum number of topics held.
    :param batch_bytes_max: maximum size of a message with items.
    :param copied_bytes_max: maximum size of all copies of such a message to named robots; 0 for no
        limit.
    :raises ValueError: a duration is out of range.
    """

    robot: str
    robots: tuple[str, ...]
    incarnation: int
    tick_us: int
    hello_ticks: int = 10
    idle_ticks: int = 25
    spread_ticks: int = 2
    near_ticks: int = 100
    far_ticks: int = 200
    relay_ticks: int = 10
    topics_max: int = 1024
    batch_bytes_max: int = 20_000
    copied_bytes_max: int = 0

    def __post_init__(self) -> None:
        times = (self.tick_us, self.hello_ticks, self.idle_ticks, self.near_ticks, self.far_ticks)
        if min(times) < 1 or min(self.spread_ticks, self.relay_ticks) < 0:
            raise ValueError(
                f'times must be above 0, and spread and relay must not be negative: {self}'
            )


@dataclass(slots=True)
class KnownItem:
    """
    One robot's newest item on one topic.

    :ivar item: the item, or None if it is no longer live.
    :ivar came: arrival tick.
    :ivar relayed: tick of the last relay for this robot and topic.
    :ivar needy: neighbours that appear to lack the item.
    :ivar due: tick of the next relay if any neighbour needs it; otherwise -1.
    :ivar vouched: whether the item's origin has been verified.
    """

    version: Version
    item: RelayItem | None
    came: int
    relayed: int = NEVER
    needy: set[str] = field(default_factory=set)
    due: int = -1
    vouched: bool = False


@dataclass(slots=True)
class RelayTopic:
    """
    :ivar digest: XOR of the hashes of all live items.
    :ivar vector_due: tick at which to send a vector; -1 if none is scheduled.
    :ivar vector_sent: tick at which the last vector was sent.
    """

    known: dict[str, KnownItem] = field(default_factory=dict)
    digest: int = 0
    live: int = 0
    vector_due: int = -1
    vector_sent: int = NEVER


class RelayStore:
    """
    The newest version of each robot on each topic, and its item while that is live.

    :ivar topics: ordered from least to most recently changed.
    :ivar pending: the topic and origin of each item that waits to be relayed.
    :ivar vectors: the topics whose version vector waits to be sent.
    """

    def __init__(self, topics_max: int) -> None:
        self._topics_max = topics_max
        self.topics: OrderedDict[str, RelayTopic] = OrderedDict()
        self.pending: set[tuple[str, str]] = set()
        self.vectors: set[str] = set()
        # (expiry tick, topic, origin, version) of items with a limited lifetime.
        self._expiries: list[tuple[int, str, str, Version]] = []

    def find(self, topic: str, origin: str) -> KnownItem | None:
        """Return a robot's newest version on a topic, whether or not its item is live."""
        state = self.topics.get(topic)
        return None if state is None else state.known.get(origin)

    def get_or_create(self, topic: str) -> RelayTopic:
        """Return a topic, creating it if needed; topics without live items are evicted first."""
        if topic not in self.topics:
            while len(self.topics) >= self._topics_max:
                idle = (name for name, other in self.topics.items() if not other.live)
                victim = next(idle, next(iter(self.topics)))
                self.expire_topic(victim)
                del self.topics[victim]
                self.vectors.discard(victim)
            self.topics[topic] = RelayTopic()
        return self.topics[topic]

    def put(self, item: RelayItem, life: int, now: int) -> KnownItem:
        """Store an item for `life` ticks, replacing its predecessor."""
        state = self.get_or_create(item.topic)
        self.topics.move_to_end(item.topic)
        version = item.version
        known = KnownItem(version, None, now)
        if before := state.known.get(item.origin):
            known.relayed = before.relayed
            # Keep the due tick, so that a frequently replaced item is still relayed eventually.
            known.due = before.due
            self.expire(item.topic, item.origin)
        state.known[item.origin] = known
        if life > 0:
            known.item = item
            state.digest ^= _item_hash(item.origin, version)
            state.live += 1
            if life < FOR_EVER:
                heapq.heappush(self._expiries, (now + life, item.topic, item.origin, version))
        return known

    def expire(self, topic: str, origin: str) -> None:
        """Expire an item but keep its version."""
        state = self.topics[topic]
        known = state.known[origin]
        if known.needy or known.due >= 0:
            self.cancel_relay(topic, origin, known)
        if known.item is not None:
            state.digest ^= _item_hash(origin, known.version)
            state.live -= 1
            known.item = None

    def expire_topic(self, topic: str) -> None:
        """Expire all items of a topic, if it is held."""
        for origin in self.topics[topic].known if topic in self.topics else ():
            self.expire(topic, origin)

    def expire_due(self, now: int) -> None:
        """Expire the items whose lifetime has ended."""
        while self._expiries and self._expiries[0][0] <= now:
            _, topic, origin, version = heapq.heappop(self._expiries)
            if (known := self.find(topic, origin)) and known.version == version:
                self.expire(topic, origin)

    def cancel_relay(self, topic: str, origin: str, known: KnownItem) -> None:
        """Record that no neighbour needs an item."""
        known.needy.clear()
        known.due = -1
        self.pending.discard((topic, origin))


@lru_cache(maxsize=4096)
def _item_hash(origin: str, version: Version) -> int:
    """Return the 63-bit hash that an item contributes to its topic's digest."""
    incarnation, sequence = version
    text = f'{incarnation}/{sequence}/{origin}'.encode()
    hashed = hashlib.blake2b(text, digest_size=8, person=b'swarm/item/1')
    return int.from_bytes(hashed.digest(), 'big') & (2**63 - 1)
