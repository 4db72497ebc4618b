"""
Raft without I/O: elections, a replicated log, snapshots, linearizable reads, leadership transfer.

Based on Diego Ongaro, "Consensus: Bridging Theory and Practice" (Stanford, 2014), with pre-vote and
check-quorum. See `raft.py` for the state machine and its use, `effects.py` for the effects and
their order, and `messages.py` for the messages.
"""

from swarm_consensus.protocols.raft.config import RaftConfig
from swarm_consensus.protocols.raft.effects import (
    ChangeEnd,
    ChangeResult,
    Effects,
    Persist,
    ProposalOutcome,
    ProposalResult,
    ReadResult,
    Refusal,
    Send,
    TransferEnd,
    TransferResult,
)
from swarm_consensus.protocols.raft.entry import (
    Entry,
    EntryKind,
    HardState,
    Membership,
    Restored,
    Snapshot,
    SnapshotMark,
)
from swarm_consensus.protocols.raft.errors import ConfigError, InvariantError
from swarm_consensus.protocols.raft.messages import (
    BULK_TYPES,
    ELECTION_TYPES,
    MESSAGE_TYPES,
    AppendEntries,
    AppendReply,
    ChangeReply,
    ChangeRequest,
    Heartbeat,
    HeartbeatReply,
    Message,
    ProposalForward,
    ProposalReply,
    ReadReply,
    ReadRequest,
    SnapshotChunk,
    SnapshotReply,
    TimeoutNow,
    VoteReply,
    VoteRequest,
)
from swarm_consensus.protocols.raft.promises import Promise, is_kept
from swarm_consensus.protocols.raft.raft import Raft
from swarm_consensus.protocols.raft.status import Drop, LogConflict, RaftStatus, Role

__all__ = [
    'BULK_TYPES',
    'ELECTION_TYPES',
    'MESSAGE_TYPES',
    'AppendEntries',
    'AppendReply',
    'ChangeEnd',
    'ChangeReply',
    'ChangeRequest',
    'ChangeResult',
    'ConfigError',
    'LogConflict',
    'Drop',
    'Effects',
    'Entry',
    'EntryKind',
    'HardState',
    'Heartbeat',
    'HeartbeatReply',
    'InvariantError',
    'Membership',
    'Message',
    'ProposalOutcome',
    'Persist',
    'Promise',
    'ProposalForward',
    'ProposalReply',
    'ProposalResult',
    'Raft',
    'RaftConfig',
    'RaftStatus',
    'ReadReply',
    'ReadRequest',
    'ReadResult',
    'Refusal',
    'Restored',
    'Role',
    'Send',
    'Snapshot',
    'SnapshotChunk',
    'SnapshotMark',
    'SnapshotReply',
    'TimeoutNow',
    'TransferEnd',
    'TransferResult',
    'VoteReply',
    'VoteRequest',
    'is_kept',
]
