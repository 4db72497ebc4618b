"""
Sends the messages with which robots compare and repair their evidence, at the radio's pace.

This robot's own evidence goes to own_items.py. A learner of a large swarm requests the other
robots' evidence from the leader only while it must explain why a subject is undecided.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from swarm_consensus.core.base.airtime import airtime_ns, take_packet
from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.decide.exchange.evidence_receivers import EvidenceReceivers
from swarm_consensus.core.decide.exchange.own_items import OwnItems
from swarm_consensus.core.decide.protocol.effects import FusionSend
from swarm_consensus.core.decide.protocol.messages import (
    Hello,
    Items,
    RelayItem,
    Vector,
    item_bytes,
)
from swarm_consensus.core.decide.protocol.relay import Relay
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.radio.runtime.channel import ChannelUse
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES


class EvidenceRoutes:
    """Sends the messages of a relay."""

    def __init__(
        self, core: Core, relay: Relay, *, receivers: EvidenceReceivers, own_items: OwnItems
    ) -> None:
        self._core = core
        self._robot = core.config.robot
        self._sender = core.sender
        self._relay = relay
        self._channel = core.sender.channel
        self._own = self._channel.allowances[ChannelUse.BELIEFS]
        self._changes = self._channel.allowances[ChannelUse.CHANGES]
        self._repairs = self._channel.allowances[ChannelUse.REPAIRS]
        self._receivers = receivers
        self._own_items = own_items
        self._unsent_hello: Hello | None = None
        # The tick of the next request, by subject.
        self._pulls: dict[str, int] = {}
        self._digests: tuple[object, ...] = ()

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
            # Averaging and robust gossip send continuously, so they count as noisy subjects.
            self._changes.spend(self._cost_ns(message, send.to), now_ns)

    def _send_hello(self, hello: Hello, key: str, now_ns: int) -> None:
        sender = self._sender
        overlay = sender.overlay
        if self._receivers.needs_range:
            if overlay.large:
                self._unsent_hello = hello
            else:
                sender.offer(hello, (), key)
            return
        has_changed = hello.digests != self._digests
        self._digests = hello.digests
        # In a large swarm the digests always change, so a separate hello is sent only under loss.
        is_costly = self._receivers.gathers or not overlay.audience or self._channel.speed < 1.0
        is_worthwhile = not self._receivers.gathers or sender.links.is_very_lossy
        if not (overlay.large and is_costly):
            (sender.gossip if has_changed else sender.gossip_later)(hello, key)
        elif is_worthwhile and self._repairs.is_open(now_ns):
            sender.gossip(hello, key)
            self._repairs.spend(self._cost_ns(hello, overlay.audience), now_ns)
        else:
            sender.gossip_with_heartbeat(hello)

    def _send_vector(self, vector: Vector, key: str, now_ns: int) -> None:
        to: tuple[str, ...] = ()
        if self._relay.for_voters is None:
            self._sender.offer(vector, to, key)
        else:
            to = self._sender.overlay.audience
            self._sender.gossip(vector, key)
        if self._receivers.is_evidence(vector.topic):
            self._repairs.spend(self._cost_ns(vector, to), now_ns)

    def _send_items(self, message: Items, send: FusionSend, now_ns: int) -> None:
        evidence = [item for item in message.items if self._receivers.is_evidence(item.topic)]
        # Only the items that this robot publishes have a key.
        if evidence and send.key:
            self._own_items.add(evidence[0], now_ns)
            return
        copies = self._receivers.copies(send.to)
        if evidence and self._sender.overlay.is_crowded and copies >= Scale.MEDIUM:
            rest = message.items
            while packet := tuple(take_packet(rest, item_bytes)):
                self._sender.offer(Items(packet), send.to)
                self._sender.send_evidence_now()
                rest = rest[len(packet) :]
        else:
            self._sender.offer(message, send.to, send.key, urgent=bool(evidence))
        self._charge_repairs(evidence, copies, now_ns)

    def _charge_repairs(self, items: Iterable[RelayItem], copies: int, now_ns: int) -> None:
        """Charge resent items. The leader alone serves all learners, so that has its own share."""
        sizes: Counter[ChannelUse] = Counter()
        for_voters = self._relay.for_voters
        for item in items:
            is_table = for_voters is not None and for_voters(item.topic)
            sizes[ChannelUse.TABLES if is_table else ChannelUse.REPAIRS] += item.size_bytes
        for use, size_bytes in sizes.items():
            self._channel.allowances[use].spend(airtime_ns(size_bytes, copies), now_ns)

    def _cost_ns(self, message: object, to: tuple[str, ...]) -> int:
        return airtime_ns(len(MESSAGES.encode(message)), self._receivers.copies(to))

    def forward(self, item: RelayItem, sender: str) -> bool:
        """Forward a peer's new evidence if it may not reach the voters; return whether it was."""
        voters = self._core.raft.membership.voters
        if (
            self._relay.for_voters
            and self._receivers.is_only_for_voters(item.topic)
            and sender not in voters
        ):
            if self._robot not in voters and self._core.raft.has_quorum:
                self._sender.offer(Items((item,)), (self._core.raft.leader,))
                return True
        return False

    # -- timers ------------------------------------------------------------------------------------

    def ticks_until_due(self) -> int:
        """Return the number of ticks, at least 1, until a message is due."""
        return 1 if self._unsent_hello is not None else self._own_items.ticks_until_due()

    def step(self, now_ns: int, *, may_send: bool) -> None:
        """
        Send this robot's items, repeats and requests that are due.

        :param may_send: whether the allowance was open before the other messages of this step.
        """
        self._own_items.send_repeats(now_ns)
        if may_send and self._unsent_hello is not None:
            self._sender.offer(self._unsent_hello, (), 'hello')
            self._own.spend(self._cost_ns(self._unsent_hello, ()), now_ns)
            self._unsent_hello = None
        self._own_items.send_queued(now_ns)
        leader = self._core.raft.leader
        if self._core.coordinator.has_partial_evidence and leader not in ('', self._robot):
            self._request_missing_evidence(now_ns)

    def _request_missing_evidence(self, now_ns: int) -> None:
        core = self._core
        relay = self._relay
        awaited = core.requests.awaited_subjects()
        undecided = {
            name
            for name in core.coordinator.subjects.pending
            if core.coordinator.may_defer_evaluation(name)
        }
        # Under overload all learners would ask, and the leader could not answer them.
        is_overloaded = self._sender.overlay.is_crowded and not self._own.is_open(now_ns)
        pulls = {}
        for topic in sorted(filter(self._receivers.is_only_for_voters, undecided.union(awaited))):
            # Most subjects are decided before the first request.
            pulls[topic] = self._pulls.get(topic, relay.now + relay.hello_ticks)
            may_ask = topic in awaited or not is_overloaded
            if may_ask and pulls[topic] <= relay.now and self._repairs.is_open(now_ns):
                stretch = 1 if topic in awaited else self._sender.overlay.stretch
                pulls[topic] = relay.now + relay.hello_ticks * stretch
                vector = relay.version_vector(topic)
                self._sender.offer(vector, (core.raft.leader,), f'pull {topic}')
                self._repairs.spend(self._cost_ns(vector, (core.raft.leader,)), now_ns)
        self._pulls = pulls
