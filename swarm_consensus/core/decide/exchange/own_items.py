"""
Sends this robot's evidence to its receivers (evidence_receivers.py), at the radio's pace (pace.py).

An item that only some robots get is resent by its origin, at increasing intervals.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from swarm_consensus.core.base.airtime import PAYLOAD_BYTES, airtime_ns, packed_airtime_ns
from swarm_consensus.core.decide.exchange.evidence_receivers import EvidenceReceivers
from swarm_consensus.core.decide.exchange.gathering import Gatherer
from swarm_consensus.core.decide.exchange.pace import EvidencePace
from swarm_consensus.core.decide.protocol.messages import Items, PassOn, RelayItem
from swarm_consensus.core.decide.protocol.relay import Relay
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER

# Longest interval between repeats, in units of belief_resend.
REPEAT_PERIODS_MAX = 8
# Robots that see an event together send to a gatherer this far apart, or their packets collide.
TURN_NS = 300_000


@dataclass(slots=True)
class _Unsent:
    """
    An item of this robot that waits for the pace.

    :ivar since_ns: since when an item on its topic has waited.
    :ivar can_wait: whether it, and each item that it has replaced, is a routine renewal.
    """

    since_ns: int
    can_wait: bool = True


@dataclass(slots=True)
class _Packet:
    """
    Counts the items of this robot that leave in one step, and so share their frames.

    :ivar bytes_by_copies: their size, by the number of receivers.
    :ivar passing_on_ns: the airtime that a gatherer needs for them, for which their origin pays.
    """

    size_bytes: int = 0
    bytes_by_copies: dict[int, int] = field(default_factory=dict)
    passing_on_ns: int = 0

    def has_room(self, item: RelayItem) -> bool:
        """Return whether an item fits; the first always does."""
        return not self.size_bytes or self.size_bytes + item.size_bytes <= PAYLOAD_BYTES

    def add(self, item: RelayItem, copies: int) -> None:
        """Count an item that was sent to this many robots."""
        size_bytes = item.size_bytes
        self.size_bytes += size_bytes
        self.bytes_by_copies[copies] = self.bytes_by_copies.get(copies, 0) + size_bytes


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
        # The subjects whose item in this step is a routine renewal.
        self._routine: set[str] = set()

    def add(self, item: RelayItem, now_ns: int) -> None:
        """Queue a new item."""
        if self._needs_repeats(item.topic):
            self._plan_repeats(item.topic)
        self._queue(item.topic, now_ns)

    def mark_routine_renewal(self, topic: str, *, is_routine: bool) -> None:
        """Record whether this robot's new item is a renewal that another will soon follow."""
        if is_routine:
            self._routine.add(topic)
        else:
            self._routine.discard(topic)

    def close(self, subject: str) -> None:
        """Drop the unsent item on a subject that is no longer open."""
        self._unsent.pop(subject, None)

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

    def send_queued(self, now_ns: int, *, may_send: bool) -> None:
        """
        Send the queued items, as far as the pace allows.

        :param may_send: whether the allowance was open before the other messages of this step.
        """
        if may_send and self._receivers.gathers and self._unsent:
            may_send = self._is_own_turn(now_ns)
        while may_send and self._unsent:
            may_send = self._send_packet(now_ns) and self._pace.own.is_open(now_ns)
        # The pace learns how long new evidence has waited for it.
        since_ns = None
        if self._unsent and not self._pace.own.is_open(now_ns):
            since_ns = next(iter(self._unsent.values())).since_ns
        self._pace.set_waiting(since_ns, now_ns)

    def _is_own_turn(self, now_ns: int) -> bool:
        """Return whether the oldest item has waited for this robot's turn, or else plan that."""
        turn_ns = next(iter(self._unsent.values())).since_ns + self._turn_delay_ns
        if now_ns < turn_ns:
            self.turn_ns = turn_ns
        return now_ns >= turn_ns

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
        packet = _Packet()
        for topic in due:
            if topic in self._unsent or not self._pace.repairs.is_open(now_ns):
                continue
            item = relay.item_to_send(topic, self._robot)
            if item is None or not self._needs_repeats(topic):
                del self._repeats[topic]
                continue
            if not packet.has_room(item):
                self._pace.repairs.spend(self._packet_cost_ns(packet), now_ns)
                packet = _Packet()
            if self._send(item, packet, now_ns, can_wait=True, is_repeat=True):
                _, interval = self._repeats.pop(topic)
                longer = min(2 * interval, REPEAT_PERIODS_MAX * relay.hello_ticks)
                self._repeats[topic] = relay.now + interval, longer
        self._pace.repairs.spend(self._packet_cost_ns(packet), now_ns)

    def _needs_repeats(self, topic: str) -> bool:
        return self._receivers.gathers or (
            bool(self._relay.for_voters) and self._receivers.is_only_for_voters(topic)
        )

    # -- sending -----------------------------------------------------------------------------------

    def _queue(self, topic: str, now_ns: int) -> None:
        unsent = self._unsent.setdefault(topic, _Unsent(now_ns))
        unsent.can_wait &= topic in self._routine

    def _send_packet(self, now_ns: int) -> bool:
        """Send the oldest items that fit into a packet; return whether any has left the queue."""
        packet = _Packet()
        done = []
        for topic, unsent in self._unsent.items():
            item = self._relay.item_to_send(topic, self._robot)
            if item is not None and not packet.has_room(item):
                break
            if item is None or self._send(item, packet, now_ns, can_wait=unsent.can_wait):
                done.append(topic)
        for topic in done:
            del self._unsent[topic]
        self._pace.own.spend(self._packet_cost_ns(packet), now_ns)
        return bool(done)

    def _packet_cost_ns(self, packet: _Packet) -> int:
        cost_ns = packet.passing_on_ns
        for copies, size_bytes in packet.bytes_by_copies.items():
            cost_ns += airtime_ns(size_bytes, copies)
        return cost_ns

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
