"""
What other robots say: each message goes to the part of this robot that it is for.

Nothing is done about it here, and nobody is answered, but a robot that bears this one's name.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from swarm_consensus.protocols.raft import MESSAGE_TYPES
from swarm_consensus.runtime.admission import Admission, NotNamed
from swarm_consensus.runtime.agreed_feature import AgreedFeature
from swarm_consensus.runtime.core import Core
from swarm_consensus.runtime.events import (
    FrameArrived,
    FramesOutOfReach,
    FrameUnreadable,
    NameTaken,
    Notice,
    Output,
)
from swarm_consensus.runtime.features import Feature
from swarm_consensus.runtime.formats import Formats, KnownFormat
from swarm_consensus.runtime.membership_service import SWIM_TYPES, MembershipService
from swarm_consensus.runtime.overlay import Reachability
from swarm_consensus.runtime.past import Past, remembered
from swarm_consensus.runtime.peer_tracker import NameInUse, Presence
from swarm_consensus.runtime.raft_driver import RaftDriver
from swarm_consensus.runtime.reach import Reach
from swarm_consensus.runtime.sight import NoEvidence
from swarm_consensus.runtime.wire import FORMATS, NAMED_ONLY
from swarm_consensus.transport.codec import Unknown
from swarm_consensus.transport.errors import MalformedError
from swarm_consensus.transport.frame import DIRECT_BIT, DIRECT_FORMAT, FrameHeader, TrafficClass
from swarm_consensus.transport.guard import NAME_CHARACTERS_MAX, Contact, Guard, Receipt, Verdict

_NAMED_ONLY = NAMED_ONLY | {Presence}
# An Enum is slow to give its members, and each frame passes here.
_ACCEPTED, _NOT_FOR_US, _REBOOTED = Verdict.ACCEPTED, Verdict.NOT_FOR_US, Contact.REBOOTED
_SAME = Contact.SAME
# Takes in (what the guard says of the frame, the message, the time in ns, the outputs).
Handler = Callable[[Receipt[object], Any, int, list[Output]], None]


class MessageDispatcher:
    """
    The way in of one robot.

    :ivar name_taken: this robot has found that another one bears its name, and gives way.
    """

    def __init__(
        self,
        core: Core,
        guard: Guard[object],
        *,
        past: Past,
        swim: MembershipService,
        reach: Reach,
        agreed: AgreedFeature,
        features: Sequence[Feature],
        work: RaftDriver,
        formats: Formats,
        admission: Admission,
    ) -> None:
        self._config = config = core.config
        self._named = frozenset(config.robots)
        self._incarnation = core.incarnation
        self._guard = guard
        self._sender = core.sender
        self._members = core.members
        self._log_members = core.log_members
        self._past = past
        self._swim = swim
        self._reach = reach
        self._agreed = agreed
        self._features = features
        self._raft = core.raft
        self._work = work
        self._deciding = core.deciding
        self._formats = formats
        self._admission = admission
        self.name_taken = False
        self._handlers: dict[type[Any], Handler] = {
            **dict.fromkeys(SWIM_TYPES, self._on_swim),
            KnownFormat: self._on_known_format,
            NotNamed: self._on_not_named,
            NoEvidence: self._on_no_evidence,
            Reachability: self._on_reachability,
            Unknown: self._on_unknown,
        }
        # While the disk of this robot is full none of these is taken in.
        self._with_disk: dict[type[Any], Handler] = {
            **dict.fromkeys(MESSAGE_TYPES, self._on_raft),
            Presence: self._on_presence,
        }
        for feature in features:
            handlers = self._with_disk if feature.needs_disk else self._handlers
            handlers.update(dict.fromkeys(feature.messages, feature.receive))

    def frame(self, frame: FrameArrived, now_ns: int, outputs: list[Output]) -> bool:
        """Take in a frame that was heard; returns whether anything may follow from it."""
        receipt = self._guard.receive(frame.header, frame.batch, frame.signature)
        if receipt.verdict is not _ACCEPTED:
            return self._not_accepted(frame, receipt, now_ns, outputs)
        self._members.contact(now_ns)
        self._members.note_release(frame.header, now_ns)
        if receipt.contact is not _SAME:
            self._new_boot(frame.header, receipt, now_ns)
        if not self._members.probing:
            in_use = self._members.name_in_use(frame.header, receipt.messages, now_ns)
            if in_use is not None:
                self._sender.offer(in_use, (receipt.sender,))
        if self._members.heard(receipt.sender, receipt.incarnation, now_ns):
            outputs.append(Notice(f'{receipt.sender} is there'))
            self._swim.heard(receipt.sender, receipt.incarnation, now_ns)
            self._formats.heard(now_ns)
            for feature in self._features:
                feature.look_around()
        elif receipt.contact is _REBOOTED:
            outputs.append(Notice(f'{receipt.sender} has rebooted', warning=True))
            self._formats.heard(now_ns)
            self._swim.heard(receipt.sender, receipt.incarnation, now_ns)
        if self._members.probing:
            self._past.hear(receipt.sender, receipt.messages)
            if receipt.direct:
                self._members.addressed_by.add(receipt.sender)
        elif receipt.direct:
            for whole in self._assemble(frame.header, receipt, now_ns):
                for message in whole.messages:
                    self._message(whole, message, now_ns, outputs)
        for message in receipt.messages:
            self._message(receipt, message, now_ns, outputs)
        return True

    def _new_boot(self, header: FrameHeader, receipt: Receipt[object], now_ns: int) -> None:
        if receipt.contact is _REBOOTED:
            self._sender.links.forget(header.sender)
            self._members.note_isolation(header.sender, False, now_ns)
        if header.nonce & DIRECT_BIT:
            self._formats.implied(header.sender, header.incarnation, DIRECT_FORMAT)

    def _assemble(
        self, header: FrameHeader, receipt: Receipt[object], now_ns: int
    ) -> list[Receipt[object]]:
        """Pass a direct frame to its link; returns the batches that its pieces complete."""
        links = self._sender.links
        try:
            wholes = links.receive(header.sender, header.traffic_class, receipt.messages, now_ns)
            return [self._guard.assembled(header, whole) for whole in wholes] if wholes else []
        except MalformedError:
            self._deciding.dropped['MALFORMED_PIECES'] += 1
            return []

    def _not_accepted(
        self, frame: FrameArrived, receipt: Receipt[object], now_ns: int, outputs: list[Output]
    ) -> bool:
        """Learn what a frame tells whose messages do not count; returns as `frame` does."""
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
        if receipt.verdict is Verdict.IMPOSTOR:
            self._impostor(frame, receipt, now_ns, outputs)
        elif receipt.verdict is Verdict.STRANGER:
            self._stranger(header.sender, now_ns)
        return True

    def count(
        self, item: FrameUnreadable | FramesOutOfReach, now_ns: int, outputs: list[Output]
    ) -> None:
        """Count frames that cannot be taken in."""
        if isinstance(item, FrameUnreadable):
            self._guard.unreadable(item.size)
        else:
            self._guard.counters.out_of_reach += item.count

    def _stranger(self, robot: str, now_ns: int) -> None:
        """Tell a robot that nobody here listens to it."""
        if len(robot) > NAME_CHARACTERS_MAX:
            # No robot has such a name, and no message can hold it. The guard has counted the frame.
            return
        self._admission.stranger(robot)
        if self._members.probing or not self._formats.allows(FORMATS[NotNamed]):
            return
        message = self._admission.message_to(robot, now_ns)
        if message is not None:
            self._sender.offer(message, (robot,))

    def _remind(self, frame: FrameArrived) -> None:
        """Tell a robot that listens for its name how far it had been."""
        robot, nonce = frame.header.sender, frame.header.nonce
        if self._members.probing or robot not in self._log_members.robots:
            return
        promise, audience = self._raft.promise_of(robot), self._sender.overlay.audience
        if audience and robot not in audience and not promise.term:
            if self._config.robot not in self._raft.membership.voters:
                # The voters and its neighbours know as much.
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
        if self._config.open_membership and kind in _NAMED_ONLY and self._bars(receipt, message):
            self._deciding.dropped['GUEST'] += 1
            return
        handler = self._handlers.get(kind)
        if handler is None and not self._work.held:
            # None: it was for the link, or this robot lacks the feature.
            handler = self._with_disk.get(kind)
        if handler is not None:
            handler(receipt, message, now_ns, outputs)

    def _bars(self, receipt: Receipt[object], message: object) -> bool:
        """Return whether one of the two robots is a guest and has no part in this."""
        if {receipt.sender, self._config.robot} <= self._named:
            return False
        return not self._log_members.hear(receipt.sender, message)

    # -- to whom it is ----------------------------------------------------------------------------

    def _on_swim(
        self, receipt: Receipt[object], message: Any, now_ns: int, _: list[Output]
    ) -> None:
        if not self._reach.receive(receipt.sender, message):
            self._swim.receive(receipt.sender, receipt.incarnation, message, now_ns)

    def _on_known_format(
        self, receipt: Receipt[object], message: KnownFormat, _: int, __: list[Output]
    ) -> None:
        self._formats.told(receipt.sender, receipt.incarnation, message)

    def _on_not_named(
        self, receipt: Receipt[object], message: NotNamed, _: int, __: list[Output]
    ) -> None:
        self._admission.not_named(message, receipt.sender, receipt.incarnation)

    def _on_no_evidence(
        self, receipt: Receipt[object], message: NoEvidence, now_ns: int, _: list[Output]
    ) -> None:
        self._deciding.sight.receive(receipt.sender, message, now_ns)

    def _on_reachability(
        self, receipt: Receipt[object], message: Reachability, now_ns: int, _: list[Output]
    ) -> None:
        self._sender.overlay.receive(receipt.sender, message, now_ns)

    def _on_unknown(self, _: Receipt[object], __: Unknown, ___: int, ____: list[Output]) -> None:
        self._deciding.dropped['UNKNOWN_KIND'] += 1

    def _on_presence(
        self, receipt: Receipt[object], message: Presence, _: int, __: list[Output]
    ) -> None:
        self._agreed.compare(receipt.sender, message.standing)

    def _on_raft(self, receipt: Receipt[object], message: Any, _: int, __: list[Output]) -> None:
        if not self._forged(receipt, message):
            self._raft.receive(message)

    def _forged(self, receipt: Receipt[object], message: Any) -> bool:
        """Return whether a message says that another robot has sent it; counts where it does."""
        forged: bool = message.sender != receipt.sender
        if forged:
            self._deciding.dropped['FORGED'] += 1
        return forged

    # -- who bears the name of this robot ----------------------------------------------------------

    def _impostor(
        self, frame: FrameArrived, receipt: Receipt[object], now_ns: int, outputs: list[Output]
    ) -> None:
        if not receipt.claims:
            # Noise: only somebody who speaks our language can have been given our name.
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
        self.name_taken = True
        reason = (
            f"another robot named '{self._config.robot}' is in swarm '{self._config.swarm}' "
            f'(its boot {their_incarnation}, ours {self._incarnation}); '
            'give each robot its own name in swarm.yaml, or the swarm another name where that one '
            'belongs to another team'
        )
        outputs.append(NameTaken(reason))
