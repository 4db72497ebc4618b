"""
Wire types and their numbers. A number never changes its meaning (docs/wire.md).

1..31: Raft. 32..47: evidence, with core/fusion/protocol from 33; 38: reason for missing evidence.
48..63: membership, with SWIM from 52; 59: formats; 60: swarm.yaml mismatch; 61: reachability.
64..79: agreement, then accusations. 80: stops. 84..86: direct links. 88..90: stream replication.
96..103: shared state. 104..111: models. 112..119: allocation. From 120: recall. Each protocol is
numbered in the order of its MESSAGE_TYPES.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from swarm_consensus.core.decisions.belief_health import NoEvidence
from swarm_consensus.core.decisions.types import Command, RobotEvidence
from swarm_consensus.core.fusion.protocol import messages as fusion
from swarm_consensus.core.membership.admission import NotNamed
from swarm_consensus.core.membership.leadership_messages import HandoverReply, HandoverRequest
from swarm_consensus.core.membership.overlay import Reachability
from swarm_consensus.core.membership.peer_tracker import NameInUse, Presence
from swarm_consensus.core.membership.protocol import messages as swim
from swarm_consensus.core.raft.messages import BULK_TYPES as RAFT_BULK_TYPES
from swarm_consensus.core.raft.messages import ELECTION_TYPES as RAFT_ELECTION_TYPES
from swarm_consensus.core.raft.messages import MESSAGE_TYPES as RAFT_MESSAGE_TYPES
from swarm_consensus.core.runtime.formats import KnownFormat
from swarm_consensus.core.state.commands import (
    AnyCommand,
    KeyValueCommand,
    MissionCommand,
    ObjectTaskCommand,
    TaskCommand,
    TaskWithDataCommand,
    TimeCommand,
    TransactionCommand,
)
from swarm_consensus.core.state.replicated_type import OperationCommand, ReplicatedType
from swarm_consensus.core.transport.codec import Codec
from swarm_consensus.core.transport.frame import DIRECT_FORMAT, TrafficClass
from swarm_consensus.core.transport.links import LINK_MESSAGES
from swarm_consensus.features.agreed.protocol import messages as agreement
from swarm_consensus.features.agreed.protocol.ballots import Ballot, EpochOutcome
from swarm_consensus.features.agreed.protocol.effects import KEPT_TYPES
from swarm_consensus.features.agreed.runtime.accusations import Accusation
from swarm_consensus.features.event_log.protocol import messages as event_log
from swarm_consensus.features.missions.protocol.operations import (
    PAUSE_FORMAT,
    EndActivity,
    EndKind,
    Pause,
)
from swarm_consensus.features.models.protocol.wire import MODEL_MESSAGES
from swarm_consensus.features.recall.protocol.messages import MESSAGE_TYPES as RECALL_MESSAGE_TYPES
from swarm_consensus.features.shared_state.protocol.messages import (
    MESSAGE_TYPES as CRDT_MESSAGE_TYPES,
)
from swarm_consensus.features.shared_state.protocol.messages import (
    Delta,
    Dots,
    Pull,
    Pulled,
    StateDigest,
)
from swarm_consensus.features.stop.protocol.messages import HoldNews, StopNews
from swarm_consensus.features.tasks.protocol.allocation.messages import (
    MESSAGE_TYPES as ALLOCATION_MESSAGE_TYPES,
)
from swarm_consensus.features.tasks.protocol.data import TASK_DATA_FORMAT
from swarm_consensus.features.tasks.protocol.objects import TASK_OBJECTS_FORMAT

RAFT_KINDS_FROM = 1
CONTRIBUTION_KIND = 32
FUSION_KINDS_FROM = 33
NO_EVIDENCE_KIND = 38
PRESENCE_KIND = 48
NAME_IN_USE_KIND = 49
HANDOVER_REQUEST_KIND = 50
HANDOVER_REPLY_KIND = 51
SWIM_KINDS_FROM = 52
KNOWN_FORMAT_KIND = 59
NOT_NAMED_KIND = 60
REACHABILITY_KIND = 61
AGREEMENT_KINDS_FROM = 64
ACCUSATION_KIND = 79
STOP_NEWS_KIND = 80
HOLD_NEWS_KIND = 81
LINK_KINDS_FROM = 84
STREAM_KINDS_FROM = 88
SHARED_KINDS_FROM = 96
MODEL_KINDS_FROM = 104
ALLOCATION_KINDS_FROM = 112
RECALL_KINDS_FROM = 120

MESSAGE_KINDS: dict[int, type[Any]] = {
    **dict(enumerate(RAFT_MESSAGE_TYPES, start=RAFT_KINDS_FROM)),
    CONTRIBUTION_KIND: RobotEvidence,
    **dict(enumerate(fusion.MESSAGE_TYPES, start=FUSION_KINDS_FROM)),
    NO_EVIDENCE_KIND: NoEvidence,
    PRESENCE_KIND: Presence,
    NAME_IN_USE_KIND: NameInUse,
    HANDOVER_REQUEST_KIND: HandoverRequest,
    HANDOVER_REPLY_KIND: HandoverReply,
    **dict(enumerate(swim.MESSAGE_TYPES, start=SWIM_KINDS_FROM)),
    KNOWN_FORMAT_KIND: KnownFormat,
    NOT_NAMED_KIND: NotNamed,
    REACHABILITY_KIND: Reachability,
    **dict(enumerate(agreement.MESSAGE_TYPES, start=AGREEMENT_KINDS_FROM)),
    ACCUSATION_KIND: Accusation,
    STOP_NEWS_KIND: StopNews,
    HOLD_NEWS_KIND: HoldNews,
    **dict(enumerate(LINK_MESSAGES, start=LINK_KINDS_FROM)),
    **dict(enumerate(event_log.MESSAGE_TYPES, start=STREAM_KINDS_FROM)),
    **dict(enumerate(CRDT_MESSAGE_TYPES, start=SHARED_KINDS_FROM)),
    **dict(enumerate(MODEL_MESSAGES, start=MODEL_KINDS_FROM)),
    **dict(enumerate(ALLOCATION_MESSAGE_TYPES, start=ALLOCATION_KINDS_FROM)),
    **dict(enumerate(RECALL_MESSAGE_TYPES, start=RECALL_KINDS_FROM)),
}

# Payload types of COMMAND entries. They are persisted, so their numbers never change either.
# Features add kinds from 16 on (core/state/replicated_type.py).
COMMAND_KINDS: dict[int, type[AnyCommand]] = {
    1: Command,
    2: KeyValueCommand,
    3: TimeCommand,
    4: MissionCommand,
    8: TaskCommand,
    9: TransactionCommand,
    10: TaskWithDataCommand,
    11: ObjectTaskCommand,
}

# Record types for a robot's own agreement messages; a persistent format.
RECORD_KINDS: dict[int, type[Any]] = {
    **dict(enumerate(KEPT_TYPES, start=1)),
    ACCUSATION_KIND: Accusation,
}

# Messages, commands and records added after the first release, with the format that introduced
# them. Each is used only once that format is active, except KnownFormat and the direct link
# messages, which have their own negotiation (peer_tracker.py).
FORMATS: dict[type[Any], int] = {
    KnownFormat: 2,
    NoEvidence: 2,
    TransactionCommand: 5,
    NotNamed: 6,
    StopNews: 7,
    HoldNews: 13,
    **dict.fromkeys((Reachability, *LINK_MESSAGES), DIRECT_FORMAT),
    TaskWithDataCommand: TASK_DATA_FORMAT,
    ObjectTaskCommand: TASK_OBJECTS_FORMAT,
    **dict.fromkeys(RECALL_MESSAGE_TYPES, 11),
    **dict.fromkeys(event_log.MESSAGE_TYPES, event_log.FORMAT),
}

# Messages exchanged only between robots listed in swarm.yaml; guests are excluded.
NAMED_ONLY: frozenset[type[Any]] = frozenset(
    {
        *RAFT_MESSAGE_TYPES,
        HandoverRequest,
        HandoverReply,
        Accusation,
        *agreement.MESSAGE_TYPES,
        fusion.Shares,
        fusion.Estimate,
        *MODEL_MESSAGES,
        *ALLOCATION_MESSAGE_TYPES,
        *RECALL_MESSAGE_TYPES,
    }
)

MESSAGES: Codec[Any] = Codec(MESSAGE_KINDS)
RECORDS: Codec[Any] = Codec(RECORD_KINDS)
# Input and output of an agreement; each is the only type in its codec.
BALLOTS: Codec[Ballot] = Codec({1: Ballot})
OUTCOMES: Codec[EpochOutcome] = Codec({1: EpochOutcome})

# These frames must be small enough for a proof to hold two; catch-up messages are not urgent.
_AGREEMENT = {agreement.Piece, agreement.PiecesWanted, agreement.Statement}
_BULK = (
    RAFT_BULK_TYPES
    | {Accusation, *agreement.MESSAGE_TYPES} - _AGREEMENT
    | {Pull, Dots, Pulled, swim.Roll}
    | {*MODEL_MESSAGES, *RECALL_MESSAGE_TYPES, *event_log.MESSAGE_TYPES}
)
_BELIEF = {RobotEvidence, *fusion.MESSAGE_TYPES, Delta, StateDigest}
_BELIEF |= {*ALLOCATION_MESSAGE_TYPES, NoEvidence}
_URGENT = RAFT_ELECTION_TYPES | {Presence, NameInUse, HandoverRequest, HandoverReply}
_URGENT |= {*swim.MESSAGE_TYPES} - _BULK
_URGENT |= {KnownFormat, NotNamed, Reachability, StopNews, HoldNews}
# If a type is listed twice, the later class wins; unlisted types use the LOG class.
_CLASSES: dict[type, TrafficClass] = {
    **dict.fromkeys(_BELIEF, TrafficClass.BELIEF),
    **dict.fromkeys(_AGREEMENT, TrafficClass.AGREEMENT),
    **dict.fromkeys(_BULK, TrafficClass.BULK),
    **dict.fromkeys(_URGENT, TrafficClass.ELECTION),
}


def command_codec(types: Sequence[type[ReplicatedType]]) -> Codec[AnyCommand]:
    """Return the codec for log commands, including those of extension types."""
    return Codec({**COMMAND_KINDS, **{each.number: each.command for each in types}})


def format_of(command: AnyCommand) -> int:
    """Return the first format in which a command may be used."""
    if isinstance(command, OperationCommand):
        return command.format
    if isinstance(command, MissionCommand):
        asked = command.operation
        stopped = isinstance(asked, EndActivity) and asked.end is EndKind.STOPPED
        return PAUSE_FORMAT if stopped or isinstance(asked, Pause) else 1
    return FORMATS.get(type(command), 1)


def traffic_class(message: object) -> TrafficClass:
    """Return the traffic class of a message."""
    return _CLASSES.get(type(message), TrafficClass.LOG)
