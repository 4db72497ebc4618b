"""
Raft messages exchanged between robots.

Fields are int, str, bool, bytes, tuples of those, Entry or Membership, so that a codec can be
derived from the type hints. A type's position in MESSAGE_TYPES is its wire number, so new types
must be appended. Receivers trust only the types and validate every value before use.

Each message names its sender. The `sender` property exposes that field uniformly, so that the loop
can compare it with the frame's sender. Unless stated otherwise, `term` is the sender's term.
`log_id` and `is_founded` describe the sender's log (identity.py); the id of an empty log is 0.
"""

from __future__ import annotations

from operator import attrgetter
from typing import get_args

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.entry import Entry, Membership


@value
class VoteRequest:
    """
    Request for a vote or, with `pre`, a pre-vote (thesis 9.6).

    :param term: term of the election; for a pre-vote, the next term.
    :param last_index: end of the candidate's log.
    :param last_term: term of that entry.
    :param pre: whether this is a pre-vote, which changes no state at the voter.
    :param transfer: whether the leader chose this candidate; voters then respond even while in
        contact with a leader (thesis 3.10).
    :param priority: the candidate's priority; a voter with an equal log and a higher priority
        refuses.
    """

    term: int
    candidate: str
    last_index: int
    last_term: int
    pre: bool
    transfer: bool = False
    priority: int = 0
    log_id: int = 0
    is_founded: bool = False

    sender = property(attrgetter('candidate'))


@value
class VoteReply:
    """
    Response to a VoteRequest.

    :param term: the requested term if granted, otherwise the voter's term.
    :param granted: whether the vote is granted.
    :param pre: whether this answers a pre-vote.
    """

    term: int
    voter: str
    granted: bool
    pre: bool

    sender = property(attrgetter('voter'))


@value
class AppendEntries:
    """
    Entries after (prev_index, prev_term), shared by all followers that need them.

    :param prev_index: index before the first entry.
    :param prev_term: term at `prev_index`.
    :param entries: contiguous entries; empty for a probe.
    :param commit: the leader's commit index.
    """

    term: int
    leader: str
    prev_index: int
    prev_term: int
    entries: tuple[Entry, ...]
    commit: int
    log_id: int = 0
    is_founded: bool = False

    sender = property(attrgetter('leader'))


@value
class AppendReply:
    """
    A follower's response to an append or to a stale leader.

    :param rejected: whether the log lacks the entry (prev_index, prev_term).
    :param index: if accepted, the last durable index that matches the leader's log; if rejected,
        the prev_index that did not match.
    :param hint_index: if rejected, the last index that could match.
    :param hint_term: if rejected, the follower's term at `hint_index`.
    :param lost: the follower's HardState.lost; if set, it does not count toward a quorum.
    """

    term: int
    follower: str
    rejected: bool
    index: int
    hint_index: int = 0
    hint_term: int = 0
    lost: str = ''

    sender = property(attrgetter('follower'))


@value
class Heartbeat:
    """
    Leader heartbeat with the commit index, identical for all followers.

    :param commit: the leader's commit index; a follower commits only as far as its log is known to
        match.
    :param round: round number to echo, increasing within a term; 0 if no reply is needed.
    """

    term: int
    leader: str
    commit: int
    round: int
    log_id: int = 0
    is_founded: bool = False

    sender = property(attrgetter('leader'))


@value
class HeartbeatReply:
    """
    A follower's response to a heartbeat.

    :param round: round of the heartbeat that is answered, or a later one.
    :param match: last durable index that matches the leader's log.
    :param priority: the follower's priority, so that the leader can hand over to a higher one.
    :param lost: the follower's HardState.lost; if set, it does not count toward a quorum.
    """

    term: int
    follower: str
    round: int
    match: int
    priority: int = 0
    lost: str = ''

    sender = property(attrgetter('follower'))


@value
class ProposalForward:
    """
    Proposals forwarded from their origin to the leader.

    :param request_ids: IDs of the proposals.
    :param data: commands of the proposals, in the same order.
    """

    origin: str
    request_ids: tuple[str, ...]
    data: tuple[bytes, ...]

    sender = property(attrgetter('origin'))


@value
class ProposalReply:
    """
    The leader's response to forwarded proposals: their indexes, or a refusal.

    An accepted proposal is not yet committed; the origin detects the commit in its own log.

    :param term: term in which the proposals were appended.
    :param request_ids: IDs of the proposals.
    :param indexes: their log indexes, in the same order; empty if refused.
    :param reason: a Refusal; 0 if accepted.
    """

    term: int
    leader: str
    request_ids: tuple[str, ...]
    indexes: tuple[int, ...]
    reason: int = 0

    sender = property(attrgetter('leader'))


@value
class ReadRequest:
    """
    A follower's request for the index it must apply before serving reads.

    :param number: request number echoed in the reply; unique per robot, even across reboots.
    """

    origin: str
    number: int

    sender = property(attrgetter('origin'))


@value
class ReadReply:
    """
    The read index, sent once a quorum has confirmed the leader after the request.

    :param number: number of the request.
    :param index: reads may be served once this index is applied.
    """

    leader: str
    number: int
    index: int

    sender = property(attrgetter('leader'))


@value
class TimeoutNow:
    """The leader's request that a caught-up follower campaign immediately (thesis 3.10)."""

    term: int
    leader: str

    sender = property(attrgetter('leader'))


@value
class SnapshotChunk:
    """
    A snapshot chunk, for a follower that needs entries the leader has compacted.

    Equal states give equal bytes, so a follower can resume with another leader's chunks if the
    index and digest match.

    :param index: last entry that the snapshot covers.
    :param index_term: term of that entry.
    :param membership: membership in effect at that entry.
    :param size: size of the whole snapshot in bytes.
    :param digest: 16-byte BLAKE2b digest of the whole snapshot.
    :param offset: byte offset of `data` in the snapshot.
    :param data: the chunk; empty only if `size` is 0.
    """

    term: int
    leader: str
    index: int
    index_term: int
    membership: Membership
    size: int
    digest: bytes
    offset: int
    data: bytes
    log_id: int = 0
    is_founded: bool = False

    sender = property(attrgetter('leader'))


@value
class SnapshotReply:
    """
    A follower's snapshot progress. An AppendReply reports the installation.

    :param index: index of the snapshot.
    :param digest: digest of the snapshot.
    :param received: number of contiguous bytes received; the leader continues from there.
    """

    term: int
    follower: str
    index: int
    digest: bytes
    received: int

    sender = property(attrgetter('follower'))


@value
class ChangeRequest:
    """
    A membership change forwarded from its origin to the leader.

    :param term: only this term's leader accepts the request, so a late one cannot undo newer
        changes.
    :param request_id: ID echoed in the reply.
    :param voters: the requested voters.
    :param learners: the requested learners.
    """

    term: int
    origin: str
    request_id: str
    voters: tuple[str, ...]
    learners: tuple[str, ...]

    sender = property(attrgetter('origin'))


@value
class ChangeReply:
    """
    Outcome of a membership change, or the reason it was not started.

    :param term: term of the request.
    :param request_id: ID of the change request.
    :param end: a ChangeEnd.
    :param reason: human-readable reason; '' on success.
    """

    term: int
    leader: str
    request_id: str
    end: int
    reason: str = ''

    sender = property(attrgetter('leader'))


@value
class LogQuery:
    """The question of a robot without the receiver's log, whether it is new to that log."""

    robot: str

    sender = property(attrgetter('robot'))


@value
class LogReply:
    """
    The response of a robot with a founded log to a robot without it.

    :param has_started: whether the receiver has held this log before.
    """

    robot: str
    log_id: int
    has_started: bool

    sender = property(attrgetter('robot'))


TaggedMessage = VoteRequest | AppendEntries | Heartbeat | SnapshotChunk
TAGGED_TYPES: frozenset[type[TaggedMessage]] = frozenset(get_args(TaggedMessage))

# Append only: the position of a type is its wire number.
Message = (
    VoteRequest
    | VoteReply
    | AppendEntries
    | AppendReply
    | Heartbeat
    | HeartbeatReply
    | ProposalForward
    | ProposalReply
    | ReadRequest
    | ReadReply
    | TimeoutNow
    | SnapshotChunk
    | SnapshotReply
    | ChangeRequest
    | ChangeReply
    | LogQuery
    | LogReply
)
MESSAGE_TYPES: tuple[type[Message], ...] = get_args(Message)

# Messages sent first when the radio is congested, because losing them causes an election.
ELECTION_TYPES: frozenset[type[Message]] = frozenset(
    {VoteRequest, VoteReply, Heartbeat, HeartbeatReply, TimeoutNow, ChangeRequest, ChangeReply}
    | {LogQuery, LogReply}
)

# Messages sent last: snapshot transfers to robots that were offline for a long time.
BULK_TYPES: frozenset[type[Message]] = frozenset({SnapshotChunk, SnapshotReply})
