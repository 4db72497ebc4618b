"""
Rules for replacing unsent messages with newer ones.

Under a byte budget, messages wait in the outbox while the protocols retransmit unanswered ones. A
retransmission replaces the queued message, so duplicates never accumulate. This is always safe,
since all protocols tolerate message loss, but only useful if the newer message carries at least the
same information.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from swarm_consensus.core.membership.peer_tracker import Presence
from swarm_consensus.core.raft.messages import (
    AppendEntries,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
    ReadReply,
    ReadRequest,
    SnapshotChunk,
    SnapshotReply,
    VoteRequest,
)
from swarm_consensus.features.agreed.protocol import messages as agreement
from swarm_consensus.features.agreed.runtime.accusations import Accusation
from swarm_consensus.features.shared_state.protocol.messages import Pull, StateDigest

# Coalescing key of a message, in addition to its type and receivers; None disables coalescing.
_ABOUT: dict[type[Any], Callable[[Any], object]] = {
    # Each carries an increasing counter: a term, round, match index or number.
    Presence: lambda message: (),
    HeartbeatReply: lambda message: (),
    SnapshotReply: lambda message: (),
    ReadRequest: lambda message: (),
    ReadReply: lambda message: (),
    # A heartbeat that expects a reply is never replaced by one that does not.
    Heartbeat: lambda message: message.round > 0,
    # Each rejection refers to a different log position.
    AppendReply: lambda message: None if message.rejected else (),
    AppendEntries: lambda message: message.prev_index,
    SnapshotChunk: lambda message: (message.index, message.offset),
    VoteRequest: lambda message: message.pre,
    agreement.Piece: lambda message: (
        message.subject, message.epoch, message.proposer, message.index
    ),
    agreement.PiecesWanted: lambda message: (message.subject, message.epoch, message.proposer),
    agreement.OutcomeWanted: lambda message: message.subject,
    agreement.OutcomeNotification: lambda message: message.subject,
    agreement.StandingsWanted: lambda message: message.after,
    agreement.Standings: lambda message: message.after,
    Accusation: lambda message: message.first.sender,
    StateDigest: lambda message: (),
    Pull: lambda message: (),
}  # fmt: skip


def coalescing_key(message: object, to: tuple[str, ...]) -> object:
    """Return the key shared with the messages that this one supersedes, or None."""
    kind = type(message)
    if isinstance(message, agreement.Statement):
        # A retransmitted or requested statement covers the whole epoch; any other is incremental.
        whole = message.again or len(to) == 1
        return (kind, to, message.subject, message.epoch, message.again) if whole else None
    about = _ABOUT.get(kind)
    if about is None:
        return None
    what = about(message)
    return None if what is None else (kind, to, what)
