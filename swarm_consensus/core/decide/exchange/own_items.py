"""
Sends this robot's evidence to its receivers (evidence_receivers.py), at the radio's pace (pace.py).

An item that only some robots get is resent by its origin, at increasing intervals.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from swarm_consensus.core.base.airtime import airtime_ns, packed_airtime_ns, take_packet
from swarm_consensus.core.decide.exchange.evidence_receivers import EvidenceReceivers
from swarm_consensus.core.decide.exchange.gathering import Gatherer
from swarm_consensus.core.decide.exchange.own_beliefs import renewal_period_ns
from swarm_consensus.core.decide.exchange.pace import EvidencePace
from swarm_consensus.core.decide.protocol.messages import Items, PassOn, RelayItem, item_bytes
from swarm_consensus.core.decide.protocol.relay import Relay
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER
from swarm_consensus.core.radio.runtime.channel import ChannelUse

# Longest interval between repeats, in units of belief_resend.
REPEAT_PERIODS_MAX = 8
# Robots that see an event together send to a gatherer this far apart, or their packets collide.
TURN_NS = 300_000


@dataclass(slots=True)
class _Unsent:
    """
    An item of this robot that waits for the pace.

    :ivar since_ns: since when an item on its topic has waited.
    :ivar use: the allowance that pays for it; the best of it and the items that it has replaced.
    :ivar can_wait: whether it, and each item that it has replaced, is a routine renewal.
    """

    since_ns: int
    use: ChannelUse
    can_wait: bool = True


@dataclass(slots=True)
class _Packet:
    """
    Counts the items of this robot that leave in one step, and so share their frames.

    :ivar bytes_by_copies: their size, by the number of receivers.
    :ivar passing_on_ns: the airtime that a gatherer needs for them, for which their origin pays.
    """

    bytes_by_copies: dict[int, int] = field(default_factory=dict)
    passing_on_ns: int = 0

    def add(self, item: RelayItem, copies: int) -> None:
        """Count an item that was sent to this many robots."""
        self.bytes_by_copies[copies] = self.bytes_by_copies.get(copies, 0) + item.size_bytes

    @property
    def cost_ns(self) -> int:
        """The airtime of the items."""
        cost_ns = self.passing_on_ns
        for copies, size_bytes in self.bytes_by_copies.items():
            cost_ns += airtime_ns(size_bytes, copies)
        return cost_ns


class OwnItems:
    """
    The queue of this robot's evidence, and its repeats.

    :ivar turn_ns: when the items may leave, if they wait only for this robot's turn; else None.
    """

    def __init__(
        self,
        core: Core,
        relay: Relay,
        *,
        pace: EvidencePace,
        gatherer: Gatherer,
        receivers: EvidenceReceivers,
    ) -> None:
        self._core = core
        self._robot = core.config.robot
        self._sender = core.sender
        self._relay = relay
        self._pace = pace
        self._allowances = core.sender.channel.allowances
        self._gatherer = gatherer
        self._receivers = receivers
        robots = core.config.robots
        place = robots.index(self._robot) if self._robot in robots else len(robots)
        self._turn_delay_ns = place * TURN_NS
        self.turn_ns: int | None = None
        # By topic, oldest first.
        self._unsent: dict[str, _Unsent] = {}
        # (tick, interval) of the next repeat, by subject.
        self._repeats: dict[str, tuple[int, int]] = {}
        # The subjects whose item in this step is a routine renewal, and the allowance of each item.
        self._routine: set[str] = set()
        self._uses: dict[str, ChannelUse] = {}

    def add(self, item: RelayItem, now_ns: int) -> None:
        """Queue a new item."""
        if self._needs_repeats(item.topic):
            self._plan_repeats(item.topic)
        self._queue(item.topic, now_ns)

    def describe_next(self, topic: str, use: ChannelUse, *, is_routine: bool) -> None:
        """Record the allowance of a new item, and whether it is a renewal that another follows."""
        if topic not in self._uses or use < self._uses[topic]:
            self._uses[topic] = use
        if is_routine:
            self._routine.add(topic)
        else:
            self._routine.discard(topic)

    def close(self, subject: str) -> None:
        """Drop the unsent item on a subject that is no longer open."""
        self._unsent.pop(subject, None)
        self._uses.pop(subject, None)

    def resend_to_new_gatherer(self, now_ns: int) -> None:
        """Queue the items again that the previous gatherer may not have passed on."""
        for topic in self._repeats:
            if self._receivers.gathering_leader or not self._receivers.is_only_for_voters(topic):
                self._queue(topic, now_ns)

    # -- timers ------------------------------------------------------------------------------------

    def ticks_until_due(self) -> int:
        """Return the number of ticks, at least 1, until an item is due."""
        if self._unsent:
            return 1
        if not self._repeats:
            return NEVER
        due = min(tick for tick, _ in self._repeats.values())
        return max(1, due - self._relay.now)

    def send_repeats(self, now_ns: int) -> None:
        """Send the repeats that are due; this is the first call of a step."""
        self._routine.clear()
        self.turn_ns = None
        if self._repeats:
            self._repeat_due_items(now_ns)

    def send_queued(self, now_ns: int) -> None:
        """Send the queued items, as far as their allowances and this robot's turn allow."""
        if not self._unsent:
            return
        waiting: dict[ChannelUse, list[str]] = {}
        for topic, unsent in self._unsent.items():
            if unsent.use is not ChannelUse.BELIEFS and self._is_renewal_due(topic, unsent, now_ns):
                self._pace.on_wait(topic, unsent.use, now_ns - unsent.since_ns, now_ns)
                # Noise must not cost a subject the renewals that a quiet one gets.
                unsent.use = ChannelUse.BELIEFS
                unsent.since_ns = now_ns
            waiting.setdefault(unsent.use, []).append(topic)
        for use, topics in sorted(waiting.items()):
            if self._receivers.gathers and self._is_open(use, now_ns):
                turn_ns = self._unsent[topics[0]].since_ns + self._turn_delay_ns
                if now_ns < turn_ns:
                    self.turn_ns = min(turn_ns, self.turn_ns or turn_ns)
                    continue
            while topics and self._is_open(use, now_ns) and self._send_packet(topics, use, now_ns):
                topics[:] = [topic for topic in topics if topic in self._unsent]
            if topics and not self._is_open(use, now_ns):
                for topic in topics:
                    self._pace.on_wait(topic, use, now_ns - self._unsent[topic].since_ns, now_ns)

    def _is_open(self, use: ChannelUse, now_ns: int) -> bool:
        """Return whether a use may send; noisy subjects also wait while quiet ones are in debt."""
        allowances = self._allowances
        return (
            allowances[use].opens_ns <= now_ns and allowances[ChannelUse.BELIEFS].opens_ns <= now_ns
        )

    def _is_renewal_due(self, topic: str, unsent: _Unsent, now_ns: int) -> bool:
        policy = self._core.coordinator.policy(topic)
        life_ns = policy.evidence_age_max_ns if policy else 0
        period_ns = renewal_period_ns(len(self._core.config.robots), life_ns or None)
        return now_ns - unsent.since_ns >= period_ns

    def _plan_repeats(self, topic: str) -> None:
        links = self._sender.links
        is_lossy = links.is_very_lossy if self._receivers.gathers else bool(links.lossy)
        if topic in self._routine and not is_lossy:
            self._repeats.pop(topic, None)
            return
        # Wait an extra half period, so that a robot producing beliefs at that rate never resends.
        interval = self._relay.hello_ticks
        self._repeats[topic] = self._relay.now + interval * 3 // 2, interval

    def _repeat_due_items(self, now_ns: int) -> None:
        relay = self._relay
        due = [topic for topic, (tick, _) in self._repeats.items() if tick <= relay.now]
        repairs = self._allowances[ChannelUse.REPAIRS]
        items = []
        for topic in due if repairs.is_open(now_ns) else ():
            if topic not in self._unsent:
                item = relay.item_to_send(topic, self._robot)
                if item is None or not self._needs_repeats(topic):
                    del self._repeats[topic]
                else:
                    items.append(item)
        while items and repairs.is_open(now_ns):
            packet = _Packet()
            for item in take_packet(items, item_bytes):
                del items[0]
                if self._send(item, packet, now_ns, can_wait=True, is_repeat=True):
                    _, interval = self._repeats.pop(item.topic)
                    longer = min(2 * interval, REPEAT_PERIODS_MAX * relay.hello_ticks)
                    self._repeats[item.topic] = relay.now + interval, longer
            repairs.spend(packet.cost_ns, now_ns)

    def _needs_repeats(self, topic: str) -> bool:
        return self._receivers.gathers or (
            bool(self._relay.for_voters) and self._receivers.is_only_for_voters(topic)
        )

    # -- sending -----------------------------------------------------------------------------------

    def _queue(self, topic: str, now_ns: int) -> None:
        use = self._uses.pop(topic, ChannelUse.BELIEFS)
        unsent = self._unsent.setdefault(topic, _Unsent(now_ns, use))
        if use < unsent.use:
            unsent.use = use
            unsent.since_ns = now_ns
        unsent.can_wait &= topic in self._routine

    def _send_packet(self, topics: Sequence[str], use: ChannelUse, now_ns: int) -> bool:
        """Send the oldest items that fit into a packet; return whether there was any."""
        has_sent = False
        packet = _Packet()
        for item in take_packet(self._live_items(topics), item_bytes):
            if self._send(item, packet, now_ns, can_wait=self._unsent[item.topic].can_wait):
                del self._unsent[item.topic]
                has_sent = True
        self._allowances[use].spend(packet.cost_ns, now_ns)
        return has_sent

    def _live_items(self, topics: Sequence[str]) -> Iterator[RelayItem]:
        for topic in topics:
            if (item := self._relay.item_to_send(topic, self._robot)) is None:
                del self._unsent[topic]
            else:
                yield item

    def _send(
        self,
        item: RelayItem,
        packet: _Packet,
        now_ns: int,
        *,
        can_wait: bool,
        is_repeat: bool = False,
    ) -> bool:
        """Send an item and count it in `packet`; return False if it must wait for a gatherer."""
        is_for_voters = self._relay.for_voters is not None and self._receivers.is_only_for_voters(
            item.topic
        )
        if is_for_voters and self._receivers.awaits_leader:
            return False
        gatherer = (
            self._receivers.gathering_leader if is_for_voters else self._receivers.gathering_robot
        )
        if not gatherer and self._receivers.gathers and not is_for_voters:
            if now_ns < (at_ns := self._gatherer.volunteer_at_ns(now_ns)):
                self.turn_ns = at_ns
                return False
            gatherer = self._robot
            is_repeat = False
        if not gatherer:
            packet.add(item, self._send_directly(item, is_for_voters=is_for_voters))
            return True
        if gatherer == self._robot:
            self._gatherer.add(item, now_ns, can_wait=can_wait, is_new=not is_repeat)
            packet.add(item, 0)
        else:
            key = f'item {item.topic}'
            self._sender.offer(PassOn(item, can_wait), (gatherer,), key, urgent=True)
            packet.add(item, 1)
        if is_for_voters or not is_repeat:
            voters = self._core.raft.membership.voters
            copies = len(voters) - 1 if is_for_voters else self._receivers.copies(())
            packet.passing_on_ns += packed_airtime_ns(item.size_bytes, copies)
        return True

    def _send_directly(self, item: RelayItem, *, is_for_voters: bool) -> int:
        """Send an item to all robots that need it, and return their number."""
        to: tuple[str, ...] = ()
        if is_for_voters:
            raft = self._core.raft
            receivers = set(raft.membership.voters)
            if not raft.has_quorum:
                receivers.update(self._sender.overlay.audience)
            to = tuple(sorted(receivers - {self._robot}))
            if not to:
                return 0
        self._sender.offer(Items((item,)), to, f'item {item.topic}', urgent=True)
        return self._receivers.copies(to)
