"""
Peer messages: their numbers, how they are sent, and their codec.

A number never changes its meaning (docs/wire.md). The core's messages are listed here, and each
feature declares its own in its manifest.

Under a byte budget, messages wait in the outbox while the protocols retransmit unanswered ones.
Coalescing lets a retransmission replace the queued message, so duplicates never accumulate. This is
always safe, since all protocols tolerate message loss, but only useful if the newer message carries
at least the same information.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from operator import attrgetter
from typing import Any

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.answers.support_report import SupportReport
from swarm_consensus.core.decide.beliefs.belief_health import NoEvidence
from swarm_consensus.core.decide.protocol import messages as fusion
from swarm_consensus.core.decide.values.types import RobotEvidence
from swarm_consensus.core.log.raft import messages as raft
from swarm_consensus.core.loop.values.profile import ProfileDigest, ProfilePart, ProfileRequest
from swarm_consensus.core.manifest import Manifest, MessageKind, check_unique, manifests
from swarm_consensus.core.members.admission import NotNamed
from swarm_consensus.core.members.messages import (
    HandoverReply,
    HandoverRequest,
    KnownVoters,
    LeaderChosen,
    Leaving,
    LogGivenUp,
    LogsDiffer,
    Resync,
    VoterPing,
    VoterPong,
)
from swarm_consensus.core.members.name_claim import NameInUse, Presence
from swarm_consensus.core.members.overlay import Reachability
from swarm_consensus.core.members.past import BootReport
from swarm_consensus.core.members.protocol import messages as swim
from swarm_consensus.core.radio.link_meter import DelayProbe
from swarm_consensus.core.radio.links import LINK_MESSAGES
from swarm_consensus.core.radio.wire.codec import Codec, reference_to
from swarm_consensus.core.radio.wire.frame import TrafficClass

# Kind of the message between generations, which is imported only after a recovery.
GENERATION_NEWS = 28
_GENERATION_NEWS_TYPE = 'swarm_consensus.core.log.fence_messages:GenerationNews'

# Returns the coalescing key of a message to the given receivers, or None to keep the message.
Coalescing = Callable[[Any, tuple[str, ...]], object]


@value
class MessageRules:
    """How a message type is sent and accepted; `MessageKind` describes the fields."""

    traffic_class: TrafficClass = TrafficClass.LOG
    named_only: bool = False
    log_guests: bool = False
    coalescing: Coalescing | None = None


def _coalesce_by(*fields: str) -> Coalescing:
    """Return the rule that replaces a message with equal values in these fields."""
    getters = [attrgetter(field) for field in fields]
    return lambda message, _: tuple([get(message) for get in getters])


_RAFT_COALESCING: dict[type, Coalescing] = {
    # Each carries an increasing counter: a term, round, match index or number.
    **dict.fromkeys(
        (raft.HeartbeatReply, raft.SnapshotReply, raft.ReadRequest, raft.ReadReply), _coalesce_by()
    ),
    # A heartbeat that expects a reply is never replaced by one that does not.
    raft.Heartbeat: lambda message, _: message.round > 0,
    # Each rejection refers to a different log position.
    raft.AppendReply: lambda message, _: None if message.rejected else (),
    raft.AppendEntries: _coalesce_by('prev_index'),
    raft.SnapshotChunk: _coalesce_by('index', 'offset'),
    raft.VoteRequest: _coalesce_by('pre'),
}
_ELECTION = TrafficClass.ELECTION
_BELIEF = TrafficClass.BELIEF
_BULK = TrafficClass.BULK
_AMONG_MEMBERS = MessageRules(_ELECTION, named_only=True, log_guests=True)


def _raft_rules(cls: type) -> MessageRules:
    other = _BULK if cls in raft.BULK_TYPES else TrafficClass.LOG
    of_class = _ELECTION if cls in raft.ELECTION_TYPES else other
    return MessageRules(of_class, named_only=True, coalescing=_RAFT_COALESCING.get(cls))


_CORE: tuple[tuple[int, type, MessageRules], ...] = (
    *[(number, cls, _raft_rules(cls)) for number, cls in enumerate(raft.MESSAGE_TYPES, 1)],
    (26, LogsDiffer, _AMONG_MEMBERS),
    (27, LogGivenUp, _AMONG_MEMBERS),
    (29, VoterPing, _AMONG_MEMBERS),
    (30, VoterPong, _AMONG_MEMBERS),
    (31, LeaderChosen, _AMONG_MEMBERS),
    (32, RobotEvidence, MessageRules(_BELIEF)),
    (33, fusion.Hello, MessageRules(_BELIEF)),
    (34, fusion.Items, MessageRules(_BELIEF)),
    (35, fusion.Vector, MessageRules(_BELIEF)),
    (36, fusion.Shares, MessageRules(_BELIEF, named_only=True)),
    (37, fusion.Estimate, MessageRules(_BELIEF, named_only=True)),
    (38, NoEvidence, MessageRules(_BELIEF)),
    (39, ProfileDigest, MessageRules(_ELECTION)),
    (40, ProfileRequest, MessageRules(_ELECTION)),
    (41, ProfilePart, MessageRules(_BULK)),
    (42, SupportReport, MessageRules(_BELIEF)),
    (43, fusion.PassOn, MessageRules(_BELIEF)),
    (44, fusion.Gathered, MessageRules(_BELIEF)),
    (45, DelayProbe, MessageRules(_BELIEF)),
    (48, Presence, MessageRules(_ELECTION, coalescing=_coalesce_by())),
    (49, NameInUse, MessageRules(_ELECTION)),
    (50, HandoverRequest, MessageRules(_ELECTION, named_only=True, log_guests=True)),
    (51, HandoverReply, MessageRules(_ELECTION, named_only=True, log_guests=True)),
    *[
        (number, cls, MessageRules(_BULK if cls is swim.Roll else _ELECTION))
        for number, cls in enumerate(swim.MESSAGE_TYPES, 52)
    ],
    (60, NotNamed, MessageRules(_ELECTION)),
    (61, Reachability, MessageRules(_ELECTION)),
    (62, Resync, MessageRules(_ELECTION)),
    (63, BootReport, MessageRules(_ELECTION)),
    (46, Leaving, MessageRules(_ELECTION)),
    (47, KnownVoters, MessageRules(_ELECTION)),
    *[(number, cls, MessageRules()) for number, cls in enumerate(LINK_MESSAGES, 84)],
)


def message_kinds(features: Iterable[Manifest]) -> dict[int, type | str]:
    """
    Return the table of the message codec, without importing the features' classes.

    :raises ValueError: a number is declared twice.
    """
    declared = [
        (kind.number, feature.module_name(kind.reference))
        for feature in features
        for kind in feature.messages
    ]
    declared.append((GENERATION_NEWS, _GENERATION_NEWS_TYPE))
    check_unique('message', [(number, cls.__name__) for number, cls, _ in _CORE] + declared)
    return {**{number: cls for number, cls, _ in _CORE}, **dict(declared)}


def check_records(features: Sequence[Manifest]) -> None:
    """
    Check that each record key belongs to one kind.

    :raises ValueError: two kinds share a key, or the prefix of one covers the key of another.
    """
    kinds = [
        (kind, feature.module_name(kind.reference))
        for feature in features
        for kind in feature.records
    ]
    for kind, _ in kinds:
        check_unique(
            'record', [(kind.key, name) for other, name in kinds if other.matches(kind.key)]
        )


def record_codec(manifest: Manifest, key: str | None = None) -> Codec[Any]:
    """
    Return the codec for a feature's records with this declared key, or for all its records.

    :raises ValueError: two of these records have the same number.
    """
    kinds = [kind for kind in manifest.records if key in (None, kind.key)]
    check_unique('record', [(kind.number, kind.reference) for kind in kinds])
    return Codec({kind.number: manifest.load(kind.reference) for kind in kinds})


def _declared_rules(manifest: Manifest, kind: MessageKind) -> MessageRules:
    coalescing: Coalescing | None = None
    if isinstance(kind.coalescing, str):
        coalescing = manifest.load(kind.coalescing)
    elif kind.coalescing is not None:
        coalescing = _coalesce_by(*kind.coalescing)
    return MessageRules(
        traffic_class=kind.traffic_class,
        named_only=kind.named_only,
        log_guests=kind.log_guests,
        coalescing=coalescing,
    )


class _RulesByType(dict[type, MessageRules]):
    """Looks up a feature's message in its manifest once; an undeclared type gets the defaults."""

    def __missing__(self, cls: type) -> MessageRules:
        found = (
            _declared_rules(manifest, kind)
            for manifest in manifests()
            for kind in manifest.messages
            if manifest.module_name(kind.reference) == reference_to(cls)
        )
        return self.setdefault(cls, next(found, MessageRules()))


check_records(manifests())
MESSAGE_KINDS = message_kinds(manifests())
MESSAGES: Codec[Any] = Codec(MESSAGE_KINDS)
KINDS = _RulesByType({cls: rules for _, cls, rules in _CORE})


def coalescing_key(message: object, to: tuple[str, ...]) -> object:
    """Return the key shared with the messages that this one supersedes, or None."""
    coalescing = KINDS[type(message)].coalescing
    key = None if coalescing is None else coalescing(message, to)
    return None if key is None else (type(message), to, key)
