"""
Dispatches each peer message to the component that handles it.

The dispatcher does not act on messages itself, and replies only to a robot with a duplicate name.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from swarm_consensus.core.base.records import has_generation
from swarm_consensus.core.fusion.protocol.messages import Items
from swarm_consensus.core.loop.feature_loader import FeatureSet
from swarm_consensus.core.loop.raft_driver import RaftDriver
from swarm_consensus.core.loop.roaming import Roaming
from swarm_consensus.core.membership.admission import Admission, NotNamed
from swarm_consensus.core.membership.overlay import Reachability
from swarm_consensus.core.membership.past import Past, remembered
from swarm_consensus.core.membership.peer_tracker import NameInUse, Presence
from swarm_consensus.core.membership.reach import Reach
from swarm_consensus.core.raft.messages import MESSAGE_TYPES
from swarm_consensus.core.runtime.agreed_level import AgreedLevel
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.formats import Formats, KnownFormat
from swarm_consensus.core.runtime.membership_service import SWIM_TYPES, MembershipService
from swarm_consensus.core.runtime.wire import KINDS
from swarm_consensus.core.runtime_types.events import (
    FrameArrived,
    FramesOutOfReach,
    FrameUnreadable,
    NameTaken,
    Notice,
    Output,
)
from swarm_consensus.core.subjects.belief_health import NoEvidence
from swarm_consensus.core.transport.codec import Unknown
from swarm_consensus.core.transport.errors import MalformedError
from swarm_consensus.core.transport.frame import (
    DIRECT_BIT,
    DIRECT_FORMAT,
    FrameHeader,
    TrafficClass,
)
from swarm_consensus.core.transport.guard import (
    NAME_CHARACTERS_MAX,
    Contact,
    FrameVerdict,
    Guard,
    Receipt,
)
from swarm_consensus.core.transport.hashes import recovery_hash

if TYPE_CHECKING:
    from swarm_consensus.core.recovery.fence import Fence

# Enum member lookup is slow, and this code runs for every frame.
_ACCEPTED = FrameVerdict.ACCEPTED
_NOT_FOR_US = FrameVerdict.NOT_FOR_US
_REBOOTED = Contact.REBOOTED
_SAME = Contact.SAME
_UNPROVEN = (FrameVerdict.STRANGER, FrameVerdict.FORGED)
# The fence takes no part in a step; it is a feature only to report its findings.
_FENCE_ORDER = 0
# Arguments: the guard's receipt for the frame, the message, the time in ns, the outputs.
Handler = Callable[[Receipt[object], Any, int, list[Output]], None]


class MessageDispatcher:
    """
    Entry point for a robot's incoming frames.

    :ivar ended: whether this boot must end, because another robot has its name or a new generation
        has replaced its own.
    :ivar fence: None until this robot belongs to a later generation than the first or hears of one.
    """

    def __init__(
        self,
        core: Core,
        guard: Guard[object],
        *,
        past: Past,
        swim: MembershipService,
        reach: Reach,
        roaming: Roaming,
        agreed: AgreedLevel | None,
        features: FeatureSet,
        work: RaftDriver,
        formats: Formats,
        admission: Admission,
    ) -> None:
        self._config = config = core.config
        self._named = frozenset(config.robots)
        self._incarnation = core.boot.incarnation
        self._guard = guard
        self._sender = core.sender
        self._members = core.members
        self._log_members = core.log_members
        self._past = past
        self._swim = swim
        self._reach = reach
        self._roaming = roaming
        self._agreed = agreed
        self._features = features
        self._serving_stations = features.having('on_station_frame')
        self._raft = core.raft
        self._inspecting = features.having('on_frame_rejected')
        self._work = work
        self._coordinator = core.coordinator
        self._formats = formats
        self._admission = admission
        self._skips_idle_work = core.behaviour.skips_idle_work
        self.ended = False
        self._core = core
        self._recovery_hash = recovery_hash(config.swarm)
        self.fence = self._load_fence() if has_generation(core.boot.records) else None
        always: dict[type[Any], Handler] = {
            **dict.fromkeys(SWIM_TYPES, self._on_swim),
            KnownFormat: self._on_known_format,
            NotNamed: self._on_not_named,
            NoEvidence: self._on_no_evidence,
            Reachability: self._on_reachability,
            Unknown: self._on_unknown,
        }
        # The handler of each message type, and whether it is skipped while the disk is full.
        self._routes: dict[type[Any], tuple[Handler | None, bool]] = {
            **{kind: (handler, False) for kind, handler in always.items()},
            **dict.fromkeys(MESSAGE_TYPES, (self._on_raft, True)),
            Presence: (self._on_presence, True),
        }

    def frame(self, frame: FrameArrived, now_ns: int, outputs: list[Output]) -> bool:
        """Process a received frame and return whether it may require further work."""
        receipt = self._guard.receive(frame.header, frame.batch, frame.signature)
        if receipt.station:
            # A station is no peer: its frames are no sign of contact, and reach no protocol.
            if not self._members.probing:
                for feature in self._serving_stations:
                    feature.on_station_frame(frame.header, receipt, now_ns, outputs)
            return receipt.verdict is _ACCEPTED
        if receipt.verdict is not _ACCEPTED:
            return self._not_accepted(frame, receipt, now_ns, outputs)
        self._members.contact(now_ns)
        self._members.note_release(frame.header, now_ns)
        routine = receipt.contact is _SAME
        if not routine:
            self._new_boot(frame.header, receipt, now_ns)
        if not self._members.probing:
            if self._roaming.on_frame(frame.header, now_ns):
                routine = False
            in_use = self._members.name_in_use(frame.header, receipt.messages, now_ns)
            if in_use is not None:
                routine = False
                self._sender.offer(in_use, (receipt.sender,))
        if self._members.heard(receipt.sender, receipt.incarnation, now_ns):
            routine = False
            outputs.append(Notice(f'{receipt.sender} is reachable'))
            self._swim.on_peer_heard(receipt.sender, receipt.incarnation, now_ns)
            self._formats.on_new_peer(now_ns)
            for feature in self._features.all:
                feature.on_peer_reconnected()
        elif receipt.contact is _REBOOTED:
            outputs.append(Notice(f'{receipt.sender} has rebooted', warning=True))
            self._formats.on_new_peer(now_ns)
            self._swim.on_peer_heard(receipt.sender, receipt.incarnation, now_ns)
        if self._members.probing:
            self._past.hear(receipt.sender, receipt.messages)
            if receipt.direct:
                self._members.addressed_by.add(receipt.sender)
        elif receipt.direct:
            for whole in self._assemble(frame.header, receipt, now_ns):
                for message in whole.messages:
                    self._message(whole, message, now_ns, outputs)
        for message in receipt.messages:
            routine = routine and type(message) is Items
            self._message(receipt, message, now_ns, outputs)
        return receipt.direct or not (routine and self._skips_idle_work)

    def _new_boot(self, header: FrameHeader, receipt: Receipt[object], now_ns: int) -> None:
        if receipt.contact is _REBOOTED:
            self._sender.links.forget(header.sender)
            self._members.note_isolation(header.sender, False, now_ns)
        if header.nonce & DIRECT_BIT:
            self._formats.note_implied_format(header.sender, header.incarnation, DIRECT_FORMAT)

    def _assemble(
        self, header: FrameHeader, receipt: Receipt[object], now_ns: int
    ) -> list[Receipt[object]]:
        """Pass a direct frame to its link and return the batches that it completes."""
        links = self._sender.links
        try:
            wholes = links.receive(header.sender, header.traffic_class, receipt.messages, now_ns)
            return [self._guard.assembled(header, whole) for whole in wholes] if wholes else []
        except MalformedError:
            self._coordinator.dropped['MALFORMED_PIECES'] += 1
            return []

    def _not_accepted(
        self, frame: FrameArrived, receipt: Receipt[object], now_ns: int, outputs: list[Output]
    ) -> bool:
        """Handle a frame whose messages were rejected; the result is as for `frame`."""
        header = frame.header
        if receipt.verdict is _NOT_FOR_US:
            is_probe = header.to == header.sender
            if receipt.vouched:
                self._members.contact(now_ns)
                if is_probe:
                    self._members.note_release(header, now_ns)
                    self._remind(frame)
                    self._members.probe_heard(header, now_ns)
            return is_probe
        if receipt.verdict is FrameVerdict.IMPOSTOR:
            self._impostor(frame, receipt, now_ns, outputs)
        elif receipt.verdict is FrameVerdict.STRANGER:
            self._stranger(header.sender, now_ns)
        elif receipt.verdict is FrameVerdict.FOREIGN:
            if self.fence is None and header.swarm == self._recovery_hash:
                self.fence = self._load_fence()
            if self.fence is not None:
                self.ended = self.fence.on_foreign_frame(frame, now_ns, outputs)
        if receipt.verdict in _UNPROVEN and not self._members.probing:
            for feature in self._inspecting:
                feature.on_frame_rejected(frame, now_ns)
        return True

    def _load_fence(self) -> Fence:
        from swarm_consensus.core.recovery.fence import Fence

        liars = self._agreed.tolerated_liars if self._agreed else 0
        fence = Fence(self._core, self._guard.signed_by_robot, liars)
        self._features.add(_FENCE_ORDER, fence)
        return fence

    def count(
        self, item: FrameUnreadable | FramesOutOfReach, now_ns: int, outputs: list[Output]
    ) -> None:
        """Count frames that cannot be processed."""
        if isinstance(item, FrameUnreadable):
            self._guard.unreadable(item.size)
        else:
            self._guard.counters.out_of_reach += item.count

    def _stranger(self, robot: str, now_ns: int) -> None:
        """Notify an unlisted robot that this robot ignores it."""
        if len(robot) > NAME_CHARACTERS_MAX:
            # The name is invalid and too long for a message. The guard has already counted the
            # frame.
            return
        self._admission.stranger(robot)
        if self._members.probing or not self._formats.allows(KINDS[NotNamed].format):
            return
        message = self._admission.message_to(robot, now_ns)
        if message is not None:
            self._sender.offer(message, (robot,))

    def _remind(self, frame: FrameArrived) -> None:
        """Send a robot that is probing its name what we remember of its earlier state."""
        robot = frame.header.sender
        nonce = frame.header.nonce
        if self._members.probing or robot not in self._log_members.robots:
            return
        promise = self._raft.promise_of(robot)
        audience = self._sender.overlay.audience
        if audience and robot not in audience and not promise.term:
            if self._config.robot not in self._raft.membership.voters:
                # The voters and the robot's neighbours have the same information.
                return
        incarnation = max(self._members.silence(robot, 0)[1], self._swim.incarnation(robot))
        for message in remembered(robot, nonce, incarnation, promise):
            self._sender.offer(message, (robot,), in_class=TrafficClass.ELECTION)

    def _message(
        self, receipt: Receipt[object], message: object, now_ns: int, outputs: list[Output]
    ) -> None:
        kind = type(message)
        if type(message) is NameInUse:
            if self._members.told_in_use(message, receipt.sender):
                self._give_way(message.incarnation, outputs)
            return
        if self._members.probing:
            return
        if self._config.open_membership and self._bars(receipt, message):
            self._coordinator.dropped['GUEST'] += 1
            return
        handler, needs_disk = self._routes.get(kind) or self._add_route(kind)
        if handler is not None and not (needs_disk and self._work.held):
            handler(receipt, message, now_ns, outputs)

    def _add_route(self, kind: type[Any]) -> tuple[Handler | None, bool]:
        """Route the first message of a type, which may load its feature."""
        feature = self._features.for_message(kind)
        # No feature: the message was for the link layer, or this robot lacks the feature.
        route = (None, False) if feature is None else (feature.receive, feature.needs_disk)
        return self._routes.setdefault(kind, route)

    def _bars(self, receipt: Receipt[object], message: object) -> bool:
        """Return whether to drop the message because the sender or this robot is a guest."""
        rules = KINDS[type(message)]
        if not rules.named_only and type(message) is not Presence:
            return False
        if {receipt.sender, self._config.robot} <= self._named:
            return False
        return not self._log_members.hear(receipt.sender, message, log_guests=rules.log_guests)

    # -- handlers ----------------------------------------------------------------------------------

    def _on_swim(
        self, receipt: Receipt[object], message: Any, now_ns: int, _: list[Output]
    ) -> None:
        if not self._reach.receive(receipt.sender, message):
            self._swim.receive(receipt.sender, receipt.incarnation, message, now_ns)

    def _on_known_format(
        self, receipt: Receipt[object], message: KnownFormat, _: int, __: list[Output]
    ) -> None:
        self._formats.on_announcement(receipt.sender, receipt.incarnation, message)

    def _on_not_named(
        self, receipt: Receipt[object], message: NotNamed, _: int, __: list[Output]
    ) -> None:
        self._admission.not_named(message, receipt.sender, receipt.incarnation)

    def _on_no_evidence(
        self, receipt: Receipt[object], message: NoEvidence, now_ns: int, _: list[Output]
    ) -> None:
        self._coordinator.belief_health.receive(receipt.sender, message, now_ns)

    def _on_reachability(
        self, receipt: Receipt[object], message: Reachability, now_ns: int, _: list[Output]
    ) -> None:
        self._sender.overlay.receive(receipt.sender, message, now_ns)

    def _on_unknown(self, _: Receipt[object], __: Unknown, ___: int, ____: list[Output]) -> None:
        self._coordinator.dropped['UNKNOWN_KIND'] += 1

    def _on_presence(
        self, receipt: Receipt[object], message: Presence, _: int, __: list[Output]
    ) -> None:
        if self._agreed is not None:
            self._agreed.compare_state_hash(receipt.sender, message.standing)

    def _on_raft(self, receipt: Receipt[object], message: Any, _: int, __: list[Output]) -> None:
        if not self._forged(receipt, message):
            self._raft.receive(message)

    def _forged(self, receipt: Receipt[object], message: Any) -> bool:
        """Return whether a message claims a different sender, and count it if so."""
        forged: bool = message.sender != receipt.sender
        if forged:
            self._coordinator.dropped['FORGED'] += 1
        return forged

    # -- duplicate names ---------------------------------------------------------------------------

    def _impostor(
        self, frame: FrameArrived, receipt: Receipt[object], now_ns: int, outputs: list[Output]
    ) -> None:
        if not receipt.claims:
            # Noise: a real robot with our name would send decodable messages.
            return
        presence = next((m for m in receipt.claims if isinstance(m, Presence)), None)
        in_use = self._members.answer(frame.header, presence)
        if in_use is not None:
            self._sender.offer(in_use)
        told = [
            self._members.told_in_use(message, self._config.robot)
            for message in receipt.claims
            if isinstance(message, NameInUse)
        ]
        if any(told) or self._members.impostor(frame.header, presence, now_ns):
            self._give_way(frame.header.incarnation, outputs)

    def _give_way(self, their_incarnation: int, outputs: list[Output]) -> None:
        self.ended = True
        reason = (
            f"another robot named '{self._config.robot}' is in swarm '{self._config.swarm}' (its "
            f'boot {their_incarnation}, ours {self._incarnation}); give each robot its own name '
            'in swarm.yaml, or rename the swarm if that robot belongs to another team'
        )
        outputs.append(NameTaken(reason))
