"""
Checks each incoming frame, records that its sender is alive, and passes its messages on.

A rejected frame reaches no protocol. It may still show an unlisted robot, a duplicate name,
another release or a newer generation of the swarm.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from swarm_consensus.core.base.records import has_generation
from swarm_consensus.core.decide.protocol.messages import Hello, Items
from swarm_consensus.core.decide.runtime.waited_inputs import message_after_wait
from swarm_consensus.core.log.raft.messages import AppendReply, Heartbeat, HeartbeatReply
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.feature_loader import FeatureSet
from swarm_consensus.core.loop.message_dispatcher import MessageDispatcher
from swarm_consensus.core.loop.values.events import (
    FrameArrived,
    FramesOutOfReach,
    FrameUnreadable,
    NameTaken,
    Notice,
    Output,
)
from swarm_consensus.core.members.admission import Admission
from swarm_consensus.core.members.comparison.exchange import ProfileExchange
from swarm_consensus.core.members.comparison.releases import OtherReleases
from swarm_consensus.core.members.leader.reach import LeaderReachability
from swarm_consensus.core.members.name_claim import NameInUse, Presence
from swarm_consensus.core.members.past import BootHistory, history_report
from swarm_consensus.core.members.runtime.membership_service import MembershipService
from swarm_consensus.core.members.runtime.roaming import Roaming
from swarm_consensus.core.radio.guard import (
    NAME_CHARACTERS_MAX,
    Contact,
    FrameVerdict,
    Guard,
    Receipt,
)
from swarm_consensus.core.radio.link_meter import LinkReport
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.frame import VERSION, Frame, FrameHeader, TrafficClass
from swarm_consensus.core.radio.wire.hashes import recovery_hash, same_swarm

if TYPE_CHECKING:
    from swarm_consensus.core.log.runtime.fence import Fence
    from swarm_consensus.core.radio.keys.key_requests import Decryptor

# Enum member lookup is slow, and this code runs for every frame.
_ACCEPTED = FrameVerdict.ACCEPTED
_NOT_FOR_US = FrameVerdict.NOT_FOR_US
_REBOOTED = Contact.REBOOTED
_SAME = Contact.SAME
_UNPROVEN = (FrameVerdict.STRANGER, FrameVerdict.FORGED)
# Messages that an idle swarm sends.
_HEARTBEATS = frozenset((Heartbeat, HeartbeatReply, LinkReport, Presence, Hello))
# Messages that usually need no further work in their step.
_ROUTINE_BROADCAST = (Items,)
_ROUTINE_DIRECT = (HeartbeatReply, AppendReply, LinkReport)
# The fence takes no part in a step; it is a feature only to report its findings.
_FENCE_ORDER = 0


class FrameReceiver:
    """
    Entry point for a robot's incoming frames.

    :ivar must_stop: whether this boot must end, because another robot has its name or a new
        generation has replaced its own.
    :ivar has_news: set by a frame that is more than a heartbeat of an idle peer; the caller clears
        it.
    :ivar fence: None until this robot belongs to a later generation than the first or hears of one.
    """

    def __init__(
        self,
        core: Core,
        features: FeatureSet,
        *,
        guard: Guard[object],
        boot_history: BootHistory,
        swim: MembershipService,
        reach: LeaderReachability,
        roaming: Roaming,
        admission: Admission,
        profiles: ProfileExchange,
        releases: OtherReleases,
    ) -> None:
        self._core = core
        self._config = core.config
        self._sender = core.sender
        self._members = core.members
        self._name_claim = core.members.name_claim
        self._features = features
        self._profiles = profiles
        self._releases = releases
        self._station_features = features.with_hook('on_station_frame')
        self._inspecting_features = features.with_hook('on_frame_rejected')
        self._guard = guard
        self._boot_history = boot_history
        self._swim = swim
        self._roaming = roaming
        self._admission = admission
        self._recovery_hash = recovery_hash(core.config.swarm)
        self._dispatcher = MessageDispatcher(
            core,
            features,
            swim=swim,
            reach=reach,
            admission=admission,
            on_name_taken=self._on_name_taken,
        )
        self._decryptor = core.decryptor
        self._agreed = features.loaded(AgreedLevel)
        self.must_stop = False
        self.has_news = False
        self.fence = self._load_fence() if has_generation(core.boot.records) else None

    def receive(
        self, frame: FrameArrived, now_ns: int, outputs: list[Output], is_decrypted: bool = False
    ) -> bool:
        """Process a received frame and return whether it may require further work."""
        if self._decryptor and not is_decrypted and self._is_of_this_swarm(frame.header):
            return self._decrypt(self._decryptor, frame, now_ns, outputs)
        receipt = self._guard.receive(frame.header, frame.batch, frame.signature)
        if receipt.station:
            self.has_news = True
            # A station is no peer: its frames are no sign of contact, and reach no protocol.
            if not self._name_claim.probing:
                for feature in self._station_features:
                    feature.on_station_frame(frame.header, receipt, now_ns, outputs)
            return receipt.verdict is _ACCEPTED
        if receipt.verdict is not _ACCEPTED:
            has_work = self._on_rejected_frame(frame, receipt, now_ns, outputs)
            self.has_news |= has_work
            return has_work
        self._members.record_contact(now_ns)
        is_routine = receipt.contact is _SAME
        if not is_routine:
            self._on_peer_boot(frame.header, receipt, now_ns)
        if not self._name_claim.probing:
            if self._roaming.on_frame(frame.header, now_ns):
                is_routine = False
            in_use = self._name_claim.check_probed_name(frame.header, receipt.messages, now_ns)
            if in_use is not None:
                is_routine = False
                self._sender.offer(in_use, (receipt.sender,))
        if self._members.record_frame(receipt.sender, receipt.incarnation, now_ns):
            is_routine = False
            outputs.append(Notice(f'{receipt.sender} is reachable'))
            self._swim.on_peer_heard(receipt.sender, receipt.incarnation, now_ns)
            self._profiles.on_new_peer(now_ns)
            for feature in self._features.all:
                feature.on_peer_reconnected()
        elif receipt.contact is _REBOOTED:
            outputs.append(Notice(f'{receipt.sender} has rebooted', warning=True))
            self._profiles.on_new_peer(now_ns)
            self._swim.on_peer_heard(receipt.sender, receipt.incarnation, now_ns)
        if self._name_claim.probing:
            self._boot_history.on_frame(receipt.sender, receipt.messages)
            if receipt.direct:
                self._name_claim.addressed_by.add(receipt.sender)
        elif receipt.direct:
            for batch in self._reassemble_batches(frame.header, receipt, now_ns):
                for message in _after_wait(batch.messages, frame.waited_ns):
                    self._dispatcher.dispatch(batch, message, now_ns, outputs)
        # On a lossy link, any frame may make a retransmission due.
        is_lossy = receipt.sender in self._sender.links.lossy
        is_heartbeat = is_routine and _HEARTBEATS.issuperset(map(type, receipt.messages))
        if is_lossy or not is_heartbeat or self._has_state_to_compare(receipt.messages):
            self.has_news = True
        routine_types = _ROUTINE_DIRECT if receipt.direct else _ROUTINE_BROADCAST
        messages = receipt.messages
        for message in _after_wait(messages, frame.waited_ns) if frame.waited_ns else messages:
            is_routine = is_routine and type(message) in routine_types
            self._dispatcher.dispatch(receipt, message, now_ns, outputs)
        if not is_routine:
            return True
        if not receipt.direct:
            return False
        return is_lossy or self._core.raft.has_effects

    def _has_state_to_compare(self, heartbeats: Iterable[object]) -> bool:
        """Return whether heartbeats carry digests, relayed heartbeats or a different state hash."""
        for message in heartbeats:
            if type(message) is Hello and (message.digests or message.signs):
                return True
            if type(message) is Presence and self._agreed is not None:
                if message.state_hash != self._agreed.state_hash:
                    return True
        return False

    def _decrypt(
        self, decryptor: Decryptor, frame: FrameArrived, now_ns: int, outputs: list[Output]
    ) -> bool:
        """Decrypt a frame, and process it with the frames that have waited for its key."""
        has_work = False
        received = Frame(frame.header, frame.batch, frame.signature)
        for decrypted, waited_ns in decryptor.receive(received, now_ns, frame.waited_ns):
            if not self.must_stop:
                arrived = FrameArrived(*decrypted, waited_ns)
                has_work |= self.receive(arrived, now_ns, outputs, is_decrypted=True)
        # A byte budget may have queued a request for a key.
        is_held = bool(self._sender.radio.held)
        self.has_news |= is_held
        return has_work or is_held

    def _is_of_this_swarm(self, header: FrameHeader) -> bool:
        """Return whether a frame belongs to any generation of this swarm."""
        swarm = header.swarm
        return same_swarm(swarm, self._core.boot.swarm) or swarm == self._recovery_hash

    def _on_peer_boot(self, header: FrameHeader, receipt: Receipt[object], now_ns: int) -> None:
        if receipt.contact is _REBOOTED:
            self._sender.links.forget(header.sender)
            self._members.note_isolation(header.sender, False, now_ns)
            self._members.note_disk_wait(header.sender, False, now_ns)
        self._releases.forget(header.sender)

    def _reassemble_batches(
        self, header: FrameHeader, receipt: Receipt[object], now_ns: int
    ) -> list[Receipt[object]]:
        """Pass a direct frame to its link and return the batches that it completes."""
        links = self._sender.links
        try:
            batches = links.receive(header.sender, header.traffic_class, receipt.messages, now_ns)
            return (
                [self._guard.receive_reassembled(header, batch) for batch in batches]
                if batches
                else []
            )
        except MalformedError:
            self._core.coordinator.dropped['MALFORMED_PIECES'] += 1
            return []

    def _on_rejected_frame(
        self, frame: FrameArrived, receipt: Receipt[object], now_ns: int, outputs: list[Output]
    ) -> bool:
        """Handle a frame whose messages were rejected; the result is as for `receive`."""
        header = frame.header
        if receipt.verdict is _NOT_FOR_US:
            is_probe = header.to == header.sender
            if receipt.vouched:
                self._members.record_contact(now_ns)
                if is_probe:
                    self._answer_name_probe(frame)
                    self._name_claim.on_peer_probe(header, now_ns)
            return is_probe
        if receipt.verdict is FrameVerdict.IMPOSTOR:
            self._on_duplicate_name(frame, receipt, now_ns, outputs)
        elif receipt.verdict is FrameVerdict.STRANGER:
            self._on_unlisted_robot(header.sender, now_ns)
        elif header.version != VERSION:
            self._releases.on_frame(frame, now_ns)
        elif receipt.verdict is FrameVerdict.FOREIGN:
            if self.fence is None and header.swarm == self._recovery_hash:
                self.fence = self._load_fence()
            if self.fence is not None:
                self.must_stop = self.fence.on_foreign_frame(frame, now_ns, outputs)
        if receipt.verdict in _UNPROVEN and not self._name_claim.probing:
            for feature in self._inspecting_features:
                feature.on_frame_rejected(frame, now_ns)
        return True

    def _load_fence(self) -> Fence:
        from swarm_consensus.core.log.runtime.fence import Fence

        agreed = self._features.loaded(AgreedLevel)
        liars = agreed.tolerated_liars if agreed else 0
        fence = Fence(self._core, self._guard.signed_by_robot, liars)
        self._features.add(_FENCE_ORDER, fence)
        return fence

    def count_unreadable(
        self, item: FrameUnreadable | FramesOutOfReach, now_ns: int, outputs: list[Output]
    ) -> None:
        """Count frames that cannot be processed."""
        if isinstance(item, FrameUnreadable):
            self._guard.count_unreadable(item.size)
        else:
            self._guard.counters.out_of_reach += item.count

    def _on_unlisted_robot(self, robot: str, now_ns: int) -> None:
        """Notify an unlisted robot that this robot ignores it."""
        if len(robot) > NAME_CHARACTERS_MAX:
            # The name is invalid and too long for a message. The guard has already counted the
            # frame.
            return
        self._admission.on_unlisted_robot(robot)
        if self._name_claim.probing:
            return
        if not self._sender.overlay.large:
            # An unlisted robot gets only broadcasts, and would time out between the rare ones.
            self._name_claim.must_broadcast = True
        message = self._admission.due_notification(robot, now_ns)
        if message is not None:
            self._sender.offer(message, (robot,), clear=True)

    def _answer_name_probe(self, frame: FrameArrived) -> None:
        """Send a robot that is probing its name what we remember of its earlier state."""
        robot = frame.header.sender
        nonce = frame.header.nonce
        if self._name_claim.probing or robot not in self._core.log_members.robots:
            return
        acknowledged = self._core.raft.durability.acknowledged_state(robot)
        audience = self._sender.overlay.audience
        if audience and robot not in audience and not acknowledged.term:
            if self._config.robot not in self._core.raft.membership.voters:
                # The voters and the robot's neighbours have the same information.
                return
        incarnation = max(self._members.silence(robot, 0)[1], self._swim.incarnation(robot))
        for message in history_report(robot, nonce, incarnation, acknowledged):
            self._sender.offer(message, (robot,), in_class=TrafficClass.ELECTION)

    # -- duplicate names ---------------------------------------------------------------------------

    def _on_duplicate_name(
        self, frame: FrameArrived, receipt: Receipt[object], now_ns: int, outputs: list[Output]
    ) -> None:
        if not receipt.claims:
            # Noise: a real robot with our name would send decodable messages.
            return
        presence = next((claim for claim in receipt.claims if isinstance(claim, Presence)), None)
        in_use = self._name_claim.reply_to_probe(frame.header, presence)
        if in_use is not None:
            self._sender.offer(in_use)
        told = [
            self._name_claim.on_name_in_use(message, self._config.robot)
            for message in receipt.claims
            if isinstance(message, NameInUse)
        ]
        if any(told) or self._name_claim.on_impostor_frame(frame.header, presence, now_ns):
            self._on_name_taken(frame.header.incarnation, outputs)

    def _on_name_taken(self, their_incarnation: int, outputs: list[Output]) -> None:
        self.must_stop = True
        our_incarnation = self._core.boot.incarnation
        reason = (
            f"another robot named '{self._config.robot}' is in swarm '{self._config.swarm}' (its "
            f'boot {their_incarnation}, ours {our_incarnation}); give each robot its own name '
            'in swarm.yaml, or rename the swarm if that robot belongs to another team'
        )
        outputs.append(NameTaken(reason))


def _after_wait(messages: Iterable[object], waited_ns: int) -> Sequence[object]:
    aged = (message_after_wait(message, waited_ns) for message in messages)
    return [message for message in aged if message is not None]
