"""
The exact mode: each robot's newest item on a topic is relayed to all robots.

The protocol is epidemic, with two layers (Demers et al., 1987). *Push*: robots whose neighbours
cannot have received a new item rebroadcast it after a random delay. On overhearing a rebroadcast, a
robot discounts the neighbours it covered and stays silent if none remain (Peng and Lu, 2000), so a
fully connected swarm never rebroadcasts. *Anti-entropy*: hellos carry a digest per topic; on a
mismatch, one robot sends its version vector and the other sends exactly the missing items. Requests
and repairs are also randomly delayed, and suppressed if another robot sends them first (Floyd et
al., 1997).

Despite loss, delay, duplication and reordering: only the newest item per robot and topic is held;
only locally admitted items are relayed; and all robots converge if the graph stays connected.
Memory is bounded by `topics_max` times the number of robots. Traffic is bounded by one batch per
tick and one vector per topic and hello interval.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable
from dataclasses import replace
from random import Random

from swarm_consensus.core.decide.protocol.effects import FusionSend
from swarm_consensus.core.decide.protocol.messages import (
    DIGESTS_MAX,
    ITEMS_MAX,
    TRAVEL_US_MAX,
    Hello,
    Items,
    RelayItem,
    RelayMessage,
    Vector,
    Version,
)
from swarm_consensus.core.decide.protocol.neighbours import Neighbours
from swarm_consensus.core.decide.protocol.relay_records import (
    FOR_EVER,
    KnownItem,
    RelayConfig,
    RelayStore,
    RelayTopic,
)

# Special results of `admit`, which otherwise returns an item's lifetime in ticks.
KNOWN = 0  # not live, but its version is recorded so that peers do not resend it
REFUSED = -1  # treated as never received

# Maximum size of an item in a batch, excluding its strings and bytes.
_ITEM_OVERHEAD_BYTES = 48
# Maximum number of ticks over which responses are spread.
_WINDOW_MAX = 50


class Relay:
    """
    The relay of one robot.

    :param random: random generator, seeded differently for every robot and boot.
    :param admit: callback that validates a new item, given its age; returns its lifetime in ticks,
        or FOR_EVER, KNOWN or REFUSED.
    :param vouch: returns whether an item really comes from its origin. Called before admitting a
        relayed item and before relaying any item.
    :param wants: returns whether a topic that is not yet held is needed here.
    :ivar dropped: number of invalid messages from peers, by reason.
    :ivar for_voters: set if origins reach all robots and hellos go to only a few. This disables
        push, sends repairs only to their recipients, and skips comparing topics for which it
        returns True.
    """

    def __init__(
        self,
        config: RelayConfig,
        random: Random,
        admit: Callable[[RelayItem], int],
        vouch: Callable[[RelayItem], bool] = lambda item: True,
        wants: Callable[[str], bool] = lambda topic: True,
    ) -> None:
        self._config = config
        self._random = random
        self._admit = admit
        self._verify = vouch
        self._wants = wants
        self.neighbours = Neighbours(
            config.robot, config.robots, config.near_ticks, config.far_ticks
        )
        self.hello_ticks = config.hello_ticks
        self.dropped: Counter[str] = Counter()
        self.for_voters: Callable[[str], bool] | None = None
        self._store = RelayStore(config.topics_max)
        self._topics = self._store.topics
        self._own: Version = (config.incarnation, 0)
        self._outbox: list[FusionSend] = []
        self._now = 0
        self._beat = 0
        self._hello_due = random.randrange(config.hello_ticks)
        # Whether the next hello was planned while no item was live.
        self._is_hello_idle = False
        self._present = frozenset(config.robots)
        self._next_topic = ''

    # -- queries -----------------------------------------------------------------------------------

    @property
    def now(self) -> int:
        """Return the number of elapsed ticks."""
        return self._now

    @property
    def has_items_to_relay(self) -> bool:
        """Return whether items are waiting to be relayed."""
        return bool(self._store.pending)

    @property
    def has_items(self) -> bool:
        """Return whether any item is live."""
        return any(state.live for state in self._topics.values())

    def live_items(self, topic: str) -> dict[str, RelayItem]:
        """Return a topic's live items with their current age, by robot."""
        known = self._topics[topic].known if topic in self._topics else {}
        return {robot: self._with_current_age(each) for robot, each in known.items() if each.item}

    def knows(self, item: RelayItem) -> bool:
        """Return whether an item, or a newer one of its origin, has been admitted."""
        known = self._store.find(item.topic, item.origin)
        return known is not None and known.version >= item.version

    def item_to_send(self, topic: str, origin: str) -> RelayItem | None:
        """Return a live item with its current age, unless it lacks its origin's signature."""
        known = self._store.find(topic, origin)
        if known is None or known.item is None or not self._vouch_for(known):
            return None
        return self._with_current_age(known)

    def _vouch_for(self, known: KnownItem) -> bool:
        """Verify a live item once; one that came directly from its origin may be unsigned."""
        assert known.item is not None
        known.vouched = known.vouched or self._verify(known.item)
        if not known.vouched:
            self.dropped['FORGED'] += 1
        return known.vouched

    def digest(self, topic: str) -> int:
        """Return the digest of a topic's items, or 0 if there are none."""
        state = self._topics.get(topic)
        return 0 if state is None else state.digest

    def version_vector(self, topic: str) -> Vector:
        """Return a topic's version vector, to which peers respond with newer items."""
        known = self._topics[topic].known if topic in self._topics else {}
        return Vector(topic, tuple((origin, *known[origin].version) for origin in sorted(known)))

    def _compares_digests(self, topic: str) -> bool:
        return self.for_voters is None or not self.for_voters(topic)

    def reachable(self) -> frozenset[str]:
        """Return the robots with a recent heartbeat, direct or relayed."""
        return self.neighbours.reachable(self._now)

    def ticks_until_due(self) -> int:
        """Return the number of ticks (at least 1) until the next timer fires."""
        due = self._hello_due
        for topic, origin in self._store.pending:
            due = min(due, self._topics[topic].known[origin].due)
        for topic in self._store.vectors:
            due = min(due, self._topics[topic].vector_due)
        return max(1, due - self._now)

    # -- inputs -----------------------------------------------------------------------------------

    def publish(self, item: RelayItem, life: int = FOR_EVER) -> None:
        """
        Publish an item and broadcast it to the neighbours immediately.

        :param item: an item of this robot and boot, with a higher sequence than all earlier ones on
            its topic.
        :param life: lifetime in ticks.
        """
        self._own = max(self._own, item.version)
        known = self._store_item(item, life)
        known.vouched = True
        known.relayed = self._now
        self._outbox.append(FusionSend(Items((item,)), f'item {item.topic}'))

    def receive(self, sender: str, message: RelayMessage) -> None:
        """Process a message received directly from the neighbour `sender`."""
        if sender not in self.neighbours.indexes or sender == self._config.robot:
            self.dropped['STRANGER'] += 1
        elif isinstance(message, Items):
            for item in message.items:
                self._on_item(sender, item)
        elif isinstance(message, Vector):
            self._on_version_vector(sender, message)
        else:
            self._on_hello(sender, message)

    def resync(self, robot: str, ticks: int) -> None:
        """Resend the items of the last ticks, during which a robot, possibly this one, was away."""
        me = self._config.robot
        for topic, state in self._topics.items():
            for origin, known in state.known.items():
                if known.item is None or known.came < self._now - ticks:
                    continue
                if robot == me == origin:
                    self._outbox.append(
                        FusionSend(Items((self._with_current_age(known),)), f'item {topic}')
                    )
                elif robot not in (me, origin) and robot in self.neighbours.indexes:
                    # In a small swarm the robot asks every origin, in a large one its neighbours.
                    if origin == me if self.for_voters is None else self._compares_digests(topic):
                        known.due = self._now
                        self._schedule_relay(topic, origin, known, (robot,))

    def pass_time(self, ticks: int) -> None:
        """Advance time by `ticks`."""
        self._now += ticks

    def forget(self, topic: str) -> None:
        """Release a topic's items, keeping their versions so they are not fetched again."""
        self._store.expire_topic(topic)

    def set_present(self, present: Collection[str]) -> None:
        """
        Set the robots that are present.

        A robot's items are dropped when it leaves and fetched again when it returns.
        """
        new = frozenset(present) | {self._config.robot}
        if new == self._present:
            return
        gone = self._present - new
        back = new - self._present
        self._present = new
        for topic, state in self._topics.items():
            for origin in gone & state.known.keys():
                self._store.expire(topic, origin)
            for origin in back & state.known.keys():
                if state.known[origin].item is None:
                    del state.known[origin]

    # -- push -------------------------------------------------------------------------------------

    def _on_item(self, sender: str, item: RelayItem) -> None:
        origin = item.origin
        if origin not in self.neighbours.indexes:
            self.dropped['STRANGER'] += 1
            return
        if origin == self._config.robot and item.incarnation >= self._config.incarnation:
            # No peer can have a newer item from this boot than this robot has.
            if item.version > self._own:
                self.dropped['FORGED'] += 1
                return
            if item.topic not in self._topics:
                return
        known = self._store.find(item.topic, origin)
        if known is not None and item.version <= known.version:
            if item.version == known.version:
                self._on_duplicate(item.topic, known, origin, sender)
            elif known.item is not None:
                self._schedule_relay(item.topic, origin, known, (sender,))
            return
        if origin != sender and not self._verify(item):
            self.dropped['FORGED'] += 1
            return
        life = self._admit(item)
        if life == REFUSED:
            return
        # A new item shows that its origin is present.
        self.neighbours.on_data(origin, self._now)
        self._present |= {origin}
        known = self._store_item(item, life)
        known.vouched = origin != sender
        if known.item is not None and self.for_voters is None:
            others = (n for n in self.neighbours.out_of_range_of(sender) if n != origin)
            self._schedule_relay(item.topic, origin, known, others)

    def _store_item(self, item: RelayItem, life: int) -> KnownItem:
        if life > 0 and self._is_hello_idle:
            # Add jitter: a hello sent while an item is in flight causes a needless repair.
            self._is_hello_idle = False
            early_ticks = self._random.randrange(max(1, self.hello_ticks // 2))
            self._hello_due = self._now + self.hello_ticks - early_ticks
        return self._store.put(item, life, self._now)

    def _schedule_relay(
        self, topic: str, origin: str, known: KnownItem, robots: Iterable[str]
    ) -> None:
        """Record that neighbours appear to lack an item."""
        known.needy.update(robots)
        known.needy.discard(origin)
        place = (topic, origin)
        if known.needy and place not in self._store.pending:
            self._store.pending.add(place)
            if known.due < 0:
                delay = self._random.randint(0, self._jitter_ticks)
                known.due = max(self._now + delay, known.relayed + self._config.relay_ticks)

    def _on_duplicate(self, topic: str, known: KnownItem, origin: str, speaker: str) -> None:
        """Record an overheard broadcast of an item, which covers the sender's neighbours."""
        if known.needy and self.for_voters is None:
            known.needy.difference_update(self.neighbours.in_range_of(speaker))
            if not known.needy:
                self._store.cancel_relay(topic, origin, known)

    @property
    def _jitter_ticks(self) -> int:
        """Jitter window in ticks for messages that several robots could send."""
        others = self.neighbours.count
        if others <= 2:
            return 0
        return min(max(self._config.spread_ticks, others // 4), _WINDOW_MAX)

    # -- anti-entropy -----------------------------------------------------------------------------

    def _on_hello(self, sender: str, hello: Hello) -> None:
        if self.neighbours.on_hello(sender, hello, self._now):
            # Send a hello soon, so that the new neighbour knows it is heard.
            soon = self._now + self._random.randint(1, 1 + self._jitter_ticks)
            self._hello_due = min(self._hello_due, soon)
            self._is_hello_idle = False
        for topic, digest in hello.digests:
            if (topic in self._topics or self._wants(topic)) and digest != self.digest(topic):
                self._schedule_version_vector(topic)

    def _schedule_version_vector(self, topic: str) -> None:
        state = self._store.get_or_create(topic)
        if state.vector_due < 0:
            earliest = state.vector_sent + self.hello_ticks
            state.vector_due = max(
                self._now + self._random.randint(0, self._jitter_ticks), earliest
            )
            self._store.vectors.add(topic)

    def _on_version_vector(self, sender: str, vector: Vector) -> None:
        state = self._topics.get(vector.topic)
        if state is None:
            if (
                vector.entries
                and self._wants(vector.topic)
                and self._compares_digests(vector.topic)
            ):
                self._schedule_version_vector(vector.topic)
            return
        theirs = {origin: (incarnation, seq) for origin, incarnation, seq in vector.entries}
        equal = len(theirs) == len(state.known)
        for origin, known in state.known.items():
            version = theirs.get(origin, (0, 0))
            equal &= version == known.version
            if known.item is None:
                continue
            if version < known.version:
                self._schedule_relay(vector.topic, origin, known, (sender,))
            elif sender in known.needy:
                known.needy.discard(sender)
                if not known.needy:
                    self._store.cancel_relay(vector.topic, origin, known)
        if equal:
            # Another robot already sent an identical vector, so suppress ours.
            state.vector_due = -1
            self._store.vectors.discard(vector.topic)
        elif self._lacks_items(state, theirs) and self._compares_digests(vector.topic):
            self._schedule_version_vector(vector.topic)

    def _lacks_items(self, state: RelayTopic, theirs: dict[str, Version]) -> bool:
        for origin, version in theirs.items():
            known = state.known.get(origin)
            if origin in self.neighbours.indexes and (known is None or known.version < version):
                return True
        return False

    # -- output ------------------------------------------------------------------------------------

    def take_effects(
        self, hold: bool = False, *, hold_tables: bool | None = None
    ) -> list[FusionSend]:
        """
        Return the messages to send now.

        :param hold: whether the radio is congested; deferrable messages such as relays are then
            held.
        :param hold_tables: the same for requested items that otherwise only voters get; by default
            `hold`.
        """
        self._store.expire_due(self._now)
        hold_tables = hold if hold_tables is None else hold_tables
        if self._store.pending and not (hold and hold_tables):
            self._relay_due_items(hold=hold, hold_tables=hold_tables)
        for topic in () if hold else sorted(self._store.vectors):
            if self._topics[topic].vector_due <= self._now:
                self._send_version_vector(topic)
        if self._hello_due <= self._now:
            self._outbox.append(FusionSend(self._next_hello(self._config.idle_ticks), 'hello'))
        sends = self._outbox
        self._outbox = []
        return sends

    def _relay_due_items(self, *, hold: bool, hold_tables: bool) -> None:
        """Relay as many due items as fit into one message; the rest wait for the next tick."""
        room = self._config.batch_bytes_max
        batch: list[RelayItem] = []
        batch_bytes = 0
        needy: set[str] = set()
        due = [
            (known.due, topic, origin, known)
            for topic, origin in self._store.pending
            if (known := self._topics[topic].known[origin]).due <= self._now
            and not (hold if self._compares_digests(topic) else hold_tables)
        ]
        for _, topic, origin, known in sorted(due, key=lambda entry: entry[:3]):
            if not self._vouch_for(known):
                self._store.cancel_relay(topic, origin, known)
                continue
            item = self._with_current_age(known)
            size = _ITEM_OVERHEAD_BYTES + len(item.body) + len(item.signature)
            size += 4 * (len(item.origin) + len(item.topic))
            if batch and (size > room or len(batch) == ITEMS_MAX):
                break
            batch_bytes += item.size_bytes
            if batch and self._is_burst(batch_bytes, needy | known.needy):
                break
            room -= size
            batch.append(item)
            needy |= known.needy
            known.relayed = self._now
            self._store.cancel_relay(topic, origin, known)
        if batch:
            to = () if self.for_voters is None else tuple(sorted(needy))
            self._outbox.append(FusionSend(Items(tuple(batch)), to=to))

    def _is_burst(self, batch_bytes: int, receivers: Collection[str]) -> bool:
        """Return whether the copies of a batch for named robots would fill the radio's queue."""
        limit = self._config.copied_bytes_max
        return self.for_voters is not None and 0 < limit < batch_bytes * len(receivers)

    def _with_current_age(self, known: KnownItem) -> RelayItem:
        """Return an item with the time spent here added, rounded up to whole ticks."""
        item = known.item
        assert item is not None
        if item.origin == self._config.robot and item.incarnation == self._config.incarnation:
            waited = self._now - known.came
        else:
            waited = self._now - known.came + 1
        travel_us = min(item.travel_us + waited * self._config.tick_us, TRAVEL_US_MAX)
        return replace(item, travel_us=travel_us)

    def _send_version_vector(self, topic: str) -> None:
        state = self._topics[topic]
        state.vector_due = -1
        state.vector_sent = self._now
        self._store.vectors.discard(topic)
        self._outbox.append(FusionSend(self.version_vector(topic), f'vector {topic}'))
        if not state.known:
            del self._topics[topic]

    def take_idle_hello(self, ticks: int) -> Hello | None:
        """Return the next hello early, if it is due within `ticks` and no item is live."""
        if self.has_items or self._hello_due >= self._now + ticks:
            return None
        return self._next_hello(max(ticks, self._config.idle_ticks))

    def _next_hello(self, idle_ticks: int) -> Hello:
        """Return a hello, and plan the next one."""
        self.neighbours.expire(self._now)
        self._beat += 1
        self._is_hello_idle = not self.has_items
        ticks = max(self.hello_ticks, idle_ticks) if self._is_hello_idle else self.hello_ticks
        self._hello_due = self._now + ticks
        return Hello(
            roster=self.neighbours.roster,
            incarnation=self._config.incarnation,
            beat=self._beat,
            heard=self.neighbours.mask(),
            digests=self._digests(),
            signs=() if self.for_voters else self.neighbours.heartbeats_to_relay(self._now),
        )

    def _digests(self) -> tuple[tuple[str, int], ...]:
        """Return the digests of the next batch of topics, in rotation."""
        names = sorted(
            n for n, other in self._topics.items() if other.live and self._compares_digests(n)
        )
        if len(names) > DIGESTS_MAX:
            first = next((n for n, name in enumerate(names) if name > self._next_topic), 0)
            names = (names[first:] + names[:first])[:DIGESTS_MAX]
            self._next_topic = names[-1]
        return tuple((name, self._topics[name].digest) for name in names)
