"""
Chooses the receivers of evidence, and sends it at the pace of the radio (pace.py).

In a large swarm (overlay.py), evidence on a committed subject goes to the voters, which decide. A
learner requests the other robots' evidence from the leader only while it must explain why a subject
is undecided. Other evidence goes to all robots, and neighbours repair losses. In a still larger
swarm, both kinds go through a gatherer (gathering.py).

An item that only some robots get is resent by its origin, at increasing intervals.
"""

from __future__ import annotations

from dataclasses import dataclass, field

from swarm_consensus.core.base.airtime import PAYLOAD_BYTES, airtime_ns, packed_airtime_ns
from swarm_consensus.core.decisions.types import GATHER_FORMAT, Level
from swarm_consensus.core.fusion.gathering import GATHER_ROBOTS_MIN, Gatherer
from swarm_consensus.core.fusion.pace import EvidencePace
from swarm_consensus.core.fusion.protocol.effects import FusionSend
from swarm_consensus.core.fusion.protocol.messages import Hello, Items, PassOn, RelayItem, Vector
from swarm_consensus.core.fusion.protocol.relay import Relay
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import NEVER
from swarm_consensus.core.runtime.wire import MESSAGES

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
        """Count an item that was sent to so many robots."""
        size_bytes = item.size_bytes
        self.size_bytes += size_bytes
        self.bytes_by_copies[copies] = self.bytes_by_copies.get(copies, 0) + size_bytes


class EvidenceRoutes:
    """
    Sends the messages of a relay.

    :param needs_range: whether any subject is fused over the graph of robots in range, which only
        broadcasts reveal.
    :ivar turn_ns: when this robot's items may leave, if they wait only for its turn; else None.
    """

    def __init__(
        self, core: Core, relay: Relay, pace: EvidencePace, gatherer: Gatherer, *, needs_range: bool
    ) -> None:
        self._core = core
        self._robot = core.config.robot
        self._sender = core.sender
        self._relay = relay
        self._pace = pace
        self._gatherer = gatherer
        self._needs_range = needs_range
        self._is_paced = core.behaviour.paces_evidence
        # Whether the swarm is large enough to gather, and the robots that gather now, or ''.
        self._gathers = False
        self._gathering_leader = ''
        self._gathering_robot = ''
        robots = core.config.robots
        place = robots.index(self._robot) if self._robot in robots else len(robots)
        self._turn_delay_ns = place * TURN_NS
        self.turn_ns: int | None = None
        # By topic, oldest first.
        self._unsent: dict[str, _Unsent] = {}
        self._unsent_hello: Hello | None = None
        # (tick, interval) of the next repeat, and the tick of the next request, by subject.
        self._repeats: dict[str, tuple[int, int]] = {}
        self._pulls: dict[str, int] = {}
        # The subjects whose item in this step is a routine renewal.
        self._routine: set[str] = set()
        self._digests: tuple[object, ...] = ()

    def update(self, now_ns: int) -> None:
        """Adapt the routing to the swarm size and this robot's role."""
        overlay = self._sender.overlay
        core = self._core
        large = overlay.large and not self._needs_range
        self._relay.for_voters = self._is_only_for_voters if large and overlay.audience else None
        core.coordinator.has_partial_evidence = (
            large and self._robot not in core.raft.membership.voters
        )
        self._gathers = (
            self._is_paced
            and self._relay.for_voters is not None
            and overlay.channel_robots >= GATHER_ROBOTS_MIN
        )
        # One lost packet of a gatherer holds most of a table, and such packets are few.
        self._sender.links.repairs_beliefs = self._gathers and self._sender.links.is_very_lossy
        if self._gathers or self._gathering_robot:
            self._choose_gatherer(now_ns)

    def _choose_gatherer(self, now_ns: int) -> None:
        leader = ''
        robot = ''
        if self._gathers:
            leader = self._gatherer.usable_leader(now_ns)
            volunteer = self._gatherer.volunteer(now_ns)
            robot = leader or volunteer
        before = self._gathering_robot
        if robot != before and not self._gatherer.is_volunteer(before):
            # The previous gatherer may have failed before it passed these items on.
            for topic in self._repeats:
                if leader or not self._is_only_for_voters(topic):
                    self._queue_own(topic, now_ns)
        self._gathering_leader = leader
        self._gathering_robot = robot

    def _is_only_for_voters(self, topic: str) -> bool:
        policy = self._core.coordinator.policy(topic)
        committed = policy is not None and policy.level is Level.COMMITTED
        return committed and self._is_evidence(topic)

    def _is_evidence(self, topic: str) -> bool:
        """Return False for the items of features, which are neither paced nor gathered."""
        return self._core.carried.listener_for(topic) is None

    def mark_routine_renewal(self, topic: str, *, is_routine: bool) -> None:
        """Record whether this robot's new item is a renewal that another will soon follow."""
        if is_routine:
            self._routine.add(topic)
        else:
            self._routine.discard(topic)

    def close(self, subject: str) -> None:
        """Drop the unsent item on a subject that is no longer open."""
        self._unsent.pop(subject, None)

    # -- the messages of the relay -----------------------------------------------------------------

    def send(self, send: FusionSend, now_ns: int) -> None:
        """Queue a message of the relay, or of a round of another mode of gossip."""
        message = send.message
        if isinstance(message, Hello):
            self._send_hello(message, send.key, now_ns)
        elif isinstance(message, Items):
            self._send_items(message, send, now_ns)
        elif isinstance(message, Vector):
            self._send_vector(message, send.key, now_ns)
        else:
            self._sender.offer(message, send.to, send.key)
            self._pace.own.spend(self._cost_ns(message, send.to), now_ns)

    def _send_hello(self, hello: Hello, key: str, now_ns: int) -> None:
        sender = self._sender
        overlay = sender.overlay
        is_paced = self._is_paced and overlay.large
        if self._needs_range:
            if is_paced:
                self._unsent_hello = hello
            else:
                sender.offer(hello, (), key)
            return
        has_changed = hello.digests != self._digests
        self._digests = hello.digests
        # In a large swarm the digests always change, so a separate hello is sent only under loss.
        is_costly = self._gathers or not overlay.audience or self._pace.repairs.scale < 1.0
        is_worthwhile = not self._gathers or sender.links.is_very_lossy
        if not (is_paced and is_costly):
            (sender.gossip if has_changed else sender.gossip_later)(hello, key)
        elif is_worthwhile and self._pace.repairs.is_open(now_ns):
            sender.gossip(hello, key)
            self._pace.repairs.spend(self._cost_ns(hello, overlay.audience), now_ns)
        else:
            sender.gossip_with_heartbeat(hello)

    def _send_vector(self, vector: Vector, key: str, now_ns: int) -> None:
        to: tuple[str, ...] = ()
        if self._relay.for_voters is None:
            self._sender.offer(vector, to, key)
        else:
            to = self._sender.overlay.audience
            self._sender.gossip(vector, key)
        if self._is_evidence(vector.topic):
            self._pace.repairs.spend(self._cost_ns(vector, to), now_ns)

    def _send_items(self, message: Items, send: FusionSend, now_ns: int) -> None:
        evidence = [item for item in message.items if self._is_evidence(item.topic)]
        # Only the items that this robot publishes have a key.
        if not (evidence and send.key):
            self._sender.offer(message, send.to, send.key, urgent=bool(evidence))
            if evidence:
                size_bytes = sum(item.size_bytes for item in evidence)
                self._pace.repairs.spend(airtime_ns(size_bytes, self._copies(send.to)), now_ns)
            return
        item = evidence[0]
        if self._needs_repeats(item.topic):
            self._plan_repeats(item.topic)
        if self._is_paced:
            self._queue_own(item.topic, now_ns)
        else:
            self._send_own(item, _Packet(), now_ns, can_wait=False)

    def _cost_ns(self, message: object, to: tuple[str, ...]) -> int:
        return airtime_ns(len(MESSAGES.encode(message)), self._copies(to))

    def _copies(self, to: tuple[str, ...]) -> int:
        return len(to) or self._sender.overlay.channel_robots - 1

    def forward(self, item: RelayItem, sender: str) -> bool:
        """Forward a peer's new evidence if it may not reach the voters; return whether it was."""
        voters = self._core.raft.membership.voters
        if self._relay.for_voters and self._is_only_for_voters(item.topic) and sender not in voters:
            if self._robot not in voters and self._core.raft.has_quorum:
                self._sender.offer(Items((item,)), (self._core.raft.leader,))
                return True
        return False

    # -- timers ------------------------------------------------------------------------------------

    def ticks_until_due(self) -> int:
        """Return the number of ticks, at least 1, until an item is due."""
        if self._unsent or self._unsent_hello is not None:
            return 1
        if not self._repeats:
            return NEVER
        due = min(tick for tick, _ in self._repeats.values())
        return max(1, due - self._relay.now)

    def step(self, now_ns: int, *, may_send: bool) -> None:
        """
        Send this robot's items, repeats and requests that are due.

        :param may_send: whether the allowance was open before the other messages of this step.
        """
        self._routine.clear()
        self.turn_ns = None
        if self._repeats:
            self._repeat_due_items(now_ns)
        if may_send and self._unsent_hello is not None:
            self._sender.offer(self._unsent_hello, (), 'hello')
            self._pace.own.spend(self._cost_ns(self._unsent_hello, ()), now_ns)
            self._unsent_hello = None
        if may_send and self._gathers and self._unsent:
            may_send = self._is_own_turn(now_ns)
        while may_send and self._unsent:
            may_send = self._send_packet(now_ns) and self._pace.own.is_open(now_ns)
        self._record_wait(now_ns)
        leader = self._core.raft.leader
        if self._core.coordinator.has_partial_evidence and leader not in ('', self._robot):
            self._request_missing_evidence(now_ns)

    def _is_own_turn(self, now_ns: int) -> bool:
        """Return whether the oldest item has waited for this robot's turn, or else plan that."""
        turn_ns = next(iter(self._unsent.values())).since_ns + self._turn_delay_ns
        if now_ns < turn_ns:
            self.turn_ns = turn_ns
        return now_ns >= turn_ns

    def _record_wait(self, now_ns: int) -> None:
        """Tell the pace how long new evidence has waited for it."""
        since_ns = None
        if self._unsent and not self._pace.own.is_open(now_ns):
            since_ns = next(iter(self._unsent.values())).since_ns
        self._pace.set_waiting(since_ns, now_ns)

    def _plan_repeats(self, topic: str) -> None:
        links = self._sender.links
        is_lossy = links.is_very_lossy if self._gathers else bool(links.lossy)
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
            if self._send_own(item, packet, now_ns, can_wait=True, is_repeat=True):
                _, interval = self._repeats.pop(topic)
                longer = min(2 * interval, REPEAT_PERIODS_MAX * relay.hello_ticks)
                self._repeats[topic] = relay.now + interval, longer
        self._pace.repairs.spend(self._packet_cost_ns(packet), now_ns)

    def _needs_repeats(self, topic: str) -> bool:
        return self._gathers or (bool(self._relay.for_voters) and self._is_only_for_voters(topic))

    def _request_missing_evidence(self, now_ns: int) -> None:
        core = self._core
        relay = self._relay
        awaited = core.requests.awaited_subjects()
        undecided = {
            name
            for name in core.coordinator.subjects.pending
            if core.coordinator.may_defer_evaluation(name)
        }
        pulls = {}
        for topic in sorted(filter(self._is_only_for_voters, undecided.union(awaited))):
            # Most subjects are decided before the first request.
            pulls[topic] = self._pulls.get(topic, relay.now + relay.hello_ticks)
            if pulls[topic] <= relay.now and self._pace.repairs.is_open(now_ns):
                stretch = 1 if topic in awaited else self._sender.overlay.stretch
                pulls[topic] = relay.now + relay.hello_ticks * stretch
                vector = relay.version_vector(topic)
                self._sender.offer(vector, (core.raft.leader,), f'pull {topic}')
                self._pace.repairs.spend(self._cost_ns(vector, (core.raft.leader,)), now_ns)
        self._pulls = pulls

    # -- this robot's items ------------------------------------------------------------------------

    def _queue_own(self, topic: str, now_ns: int) -> None:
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
            if item is None or self._send_own(item, packet, now_ns, can_wait=unsent.can_wait):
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

    def _send_own(
        self,
        item: RelayItem,
        packet: _Packet,
        now_ns: int,
        *,
        can_wait: bool,
        is_repeat: bool = False,
    ) -> bool:
        """Send an item and count it in `packet`; return False if it must wait for a gatherer."""
        is_for_voters = self._relay.for_voters is not None and self._is_only_for_voters(item.topic)
        gatherer = self._gathering_leader if is_for_voters else self._gathering_robot
        if not gatherer and self._gathers and not is_for_voters:
            if self._core.formats.allows(GATHER_FORMAT):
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
            copies = len(voters) - 1 if is_for_voters else self._copies(())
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
        return self._copies(to)
