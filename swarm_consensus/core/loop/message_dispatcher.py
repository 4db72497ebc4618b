"""Dispatches each message of a peer to the part that handles it."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.beliefs.belief_health import NoEvidence
from swarm_consensus.core.log.raft.messages import MESSAGE_TYPES
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.feature_loader import FeatureSet
from swarm_consensus.core.loop.notices import pause_notice
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.members.admission import Admission, NotNamed
from swarm_consensus.core.members.leader.reach import LeaderReachability
from swarm_consensus.core.members.name_claim import NameInUse, Presence
from swarm_consensus.core.members.overlay import Reachability
from swarm_consensus.core.members.runtime.membership_service import SWIM_TYPES, MembershipService
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.core.radio.link_meter import DelayProbe
from swarm_consensus.core.radio.runtime.message_kinds import KINDS
from swarm_consensus.core.radio.wire.codec import Unknown

# Arguments: the guard's receipt for the frame, the message, the time in ns, the outputs.
Handler = Callable[[Receipt[object], Any, int, list[Output]], None]


class MessageDispatcher:
    """
    The table of handlers by message type.

    :param on_name_taken: called with the boot number of another robot that has this robot's name.
    """

    def __init__(
        self,
        core: Core,
        features: FeatureSet,
        *,
        swim: MembershipService,
        reach: LeaderReachability,
        admission: Admission,
        on_name_taken: Callable[[int, list[Output]], None],
    ) -> None:
        self._config = core.config
        self._named = frozenset(core.config.robots)
        self._raft = core.raft
        self._log_writer = core.log_writer
        self._sender = core.sender
        self._name_claim = core.members.name_claim
        self._log_members = core.log_members
        self._dropped = core.coordinator.dropped
        self._belief_health = core.coordinator.belief_health
        self._features = features
        self._agreed = features.loaded(AgreedLevel)
        self._swim = swim
        self._reach = reach
        self._admission = admission
        self._on_name_taken = on_name_taken
        always: dict[type[Any], Handler] = {
            **dict.fromkeys(SWIM_TYPES, self._on_swim),
            NotNamed: self._on_unlisted_notice,
            NoEvidence: self._on_no_evidence,
            Reachability: self._on_reachability,
            DelayProbe: self._on_delay_probe,
            Unknown: self._on_unknown,
        }
        # The handler of each message type, and whether it is skipped while the disk is full.
        self._routes: dict[type[Any], tuple[Handler | None, bool]] = {
            **{kind: (handler, False) for kind, handler in always.items()},
            **dict.fromkeys(MESSAGE_TYPES, (self._on_raft, True)),
            Presence: (self._compare_agreed_state_hash, True),
        }

    def dispatch(
        self, receipt: Receipt[object], message: object, now_ns: int, outputs: list[Output]
    ) -> None:
        """Pass a message to its handler, unless this robot cannot take it now."""
        kind = type(message)
        if type(message) is NameInUse:
            if self._name_claim.on_name_in_use(message, receipt.sender):
                self._on_name_taken(message.incarnation, outputs)
            return
        if self._name_claim.probing:
            return
        if self._config.open_membership and self._is_barred_as_guest(receipt, message):
            self._dropped['GUEST'] += 1
            return
        handler, needs_disk = self._routes.get(kind) or self._add_route(kind)
        if handler is not None and not (needs_disk and self._log_writer.paused_by_full_disk):
            handler(receipt, message, now_ns, outputs)

    def _add_route(self, kind: type[Any]) -> tuple[Handler | None, bool]:
        """Route the first message of a type, which may load its feature."""
        feature = self._features.load_for_message(kind)
        # No feature: the message was for the link layer, or this robot lacks the feature.
        route = (None, False) if feature is None else (feature.receive, feature.needs_disk)
        return self._routes.setdefault(kind, route)

    def _is_barred_as_guest(self, receipt: Receipt[object], message: object) -> bool:
        """Return whether to drop the message because the sender or this robot is a guest."""
        rules = KINDS[type(message)]
        if not rules.named_only and type(message) is not Presence:
            return False
        if {receipt.sender, self._config.robot} <= self._named:
            return False
        return not self._log_members.admit_message(
            receipt.sender, message, log_guests=rules.log_guests
        )

    # -- handlers ----------------------------------------------------------------------------------

    def _on_swim(
        self, receipt: Receipt[object], message: Any, now_ns: int, _: list[Output]
    ) -> None:
        if not self._reach.receive(receipt.sender, message):
            self._swim.receive(receipt.sender, receipt.incarnation, message, now_ns)

    def _on_unlisted_notice(
        self, receipt: Receipt[object], message: NotNamed, _: int, __: list[Output]
    ) -> None:
        self._admission.on_not_named(message, receipt.sender, receipt.incarnation)

    def _on_no_evidence(
        self, receipt: Receipt[object], message: NoEvidence, now_ns: int, _: list[Output]
    ) -> None:
        self._belief_health.receive(receipt.sender, message, now_ns)

    def _on_reachability(
        self, receipt: Receipt[object], message: Reachability, now_ns: int, outputs: list[Output]
    ) -> None:
        self._sender.overlay.receive(receipt.sender, message, now_ns)
        if message.paused_ms > 0:
            outputs.append(pause_notice(receipt.sender, message.paused_ms * MILLISECOND))

    def _on_delay_probe(
        self, receipt: Receipt[object], message: DelayProbe, now_ns: int, _: list[Output]
    ) -> None:
        self._sender.channel.on_probe(receipt.sender, message, now_ns)

    def _on_unknown(self, _: Receipt[object], __: Unknown, ___: int, ____: list[Output]) -> None:
        self._dropped['UNKNOWN_KIND'] += 1

    def _compare_agreed_state_hash(
        self, receipt: Receipt[object], message: Presence, _: int, __: list[Output]
    ) -> None:
        if self._agreed is not None:
            self._agreed.compare_state_hash(receipt.sender, message.state_hash)

    def _on_raft(self, receipt: Receipt[object], message: Any, _: int, __: list[Output]) -> None:
        if message.sender == receipt.sender:
            self._raft.receive(message)
        else:
            self._dropped['FORGED'] += 1
