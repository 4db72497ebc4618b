"""
The effects of one Raft step, as an immutable batch, and their required order.

The caller gets batches from `Raft.take_effects` and executes them in order. Within a batch:

1. `send_now` may be sent immediately, even before or while `persist` is written: a leader
   replicates in parallel with its own disk write (thesis 10.2.1).
2. `persist` is written after all earlier ones. If its `last_index_and_term` is not None, the caller
   passes that to `Raft.on_persisted` when it is durable, once per batch and in order.
3. `send_after` may be sent only once this `persist` and all earlier ones are durable. It contains
   votes, acknowledgements and candidacies, which must survive a crash. These include
   heartbeat responses, which report how much of the log is durable. If a write is so slow that the
   leader would time out, `Raft.keep_alive` provides a response that acknowledges nothing.
4. `install` replaces the state machine's state unconditionally; it is also in this batch's
   `persist`. Then `committed` is applied in order. These entries are durable on a quorum. They were
   in `persist` of this or an earlier batch, so after step 2 they are also durable locally.
5. `reads`, `proposals`, `transfers` and `changes` are answered after `committed` is applied. Their
   indexes never exceed the last entry returned as committed.

A caller that writes synchronously follows these steps and calls `on_persisted` after the write. One
that writes in the background continues with later batches and defers the steps that depend on the
write. A crash may lose any suffix of the writes that are not yet durable, but never part of one
`persist`.
"""

from __future__ import annotations

from enum import Enum, IntEnum

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.entry import Entry, HardState, Snapshot, SnapshotPart
from swarm_consensus.core.log.raft.messages import Message


@value
class Send:
    """
    A message, sent once for all recipients: on DDS they share one frame.

    :param to: recipients, never including this robot; () for all robots.
    """

    to: tuple[str, ...]
    message: Message


@value
class Persist:
    """
    State to persist atomically, in field order.

    :param hard_state: term and vote, if they changed.
    :param snapshot: replaces the stored snapshot and the log up to its mark. If the stored log has
        an entry with the mark's index and term, later entries are kept; otherwise the whole log is
        discarded. Never older than the stored snapshot.
    :param entries: contiguous log entries. The stored log is first truncated from the first entry's
        index, which is at most one past the stored end.
    :param snapshot_part: set by the caller, never by Raft. It changes nothing that is restored, but
        a storage that was given all parts in order need not write the snapshot's data again.
    """

    hard_state: HardState | None = None
    entries: tuple[Entry, ...] = ()
    snapshot: Snapshot | None = None
    snapshot_part: SnapshotPart | None = None

    @property
    def last_index_and_term(self) -> tuple[int, int] | None:
        """Return the (index, term) to pass to `Raft.on_persisted` once durable, or None."""
        if self.entries:
            return self.entries[-1].index, self.entries[-1].term
        if self.snapshot is not None:
            return self.snapshot.mark.index, self.snapshot.mark.term
        return None


class ProposalOutcome(Enum):
    """Outcome of a proposal."""

    COMMITTED = 'committed'
    REFUSED = 'refused'  # not in the log, and never will be
    UNKNOWN = 'unknown'  # the deadline passed; it may still be committed


class Refusal(IntEnum):
    """Reason for refusing a proposal or read; the values are part of the wire format."""

    NONE = 0
    NO_QUORUM = 1  # no leader was known before the deadline
    OVERLOADED = 2  # too many pending requests; retry later
    TOO_LARGE = 3  # the data exceeds entry_bytes_max
    NOT_LEADER = 4  # only between robots: the receiver is not the leader
    TRANSFERRING = 5  # a leadership transfer lasted past the deadline; retry
    TIMEOUT = 6  # the read was not confirmed before its deadline


@value
class ProposalResult:
    """
    Result of a proposal; each proposal gets exactly one.

    :param index: log index if committed; if the outcome is unknown, the index assigned by the
        leader, or 0.
    :param term: term of the entry at `index`.
    :param reason: reason for a refusal.
    :param objection: instead of `reason`, the text of `RaftHost.objection`.
    """

    request_id: str
    outcome: ProposalOutcome
    index: int = 0
    term: int = 0
    reason: Refusal = Refusal.NONE
    objection: str = ''


@value
class ReadResult:
    """
    Result of a linearizable read; each read gets exactly one.

    :param index: if confirmed, the read can be served once this index is applied.
    :param reason: NONE if confirmed, otherwise the reason for the refusal.
    """

    request_id: str
    index: int
    reason: Refusal = Refusal.NONE


class TransferEnd(Enum):
    """Outcome of a leadership transfer."""

    DONE = 'done'  # the target is the leader
    NOT_LEADER = 'not_leader'  # this robot is not the leader; ask the leader
    NO_TARGET = 'no_target'  # not a voter; or none was named, and no other voter is heard
    REPLACED = 'replaced'  # superseded by a transfer to another robot
    TIMEOUT = 'timeout'  # aborted after an election timeout, or no leader has been known since
    OTHER_LEADER = 'other_leader'  # a robot other than the target was elected


@value
class TransferResult:
    """
    Result of a leadership transfer; each transfer gets exactly one.

    :param target: intended leader; '' if none was given or found.
    :param end: the outcome. After TIMEOUT the target may still campaign; check the status for the
        leader.
    :param asked: False if the leader started the transfer because of the target's higher priority.
    """

    target: str
    end: TransferEnd
    asked: bool = True


class ChangeEnd(IntEnum):
    """Outcome of a membership change; the values are part of the wire format."""

    DONE = 0  # committed, and the joint phase is over
    ILLEGAL = 1  # invalid for the current membership; see the reason
    BUSY = 2  # another change is in progress; retry
    NOT_LEADER = 3  # no leader accepted it before the deadline; nothing changed
    UNKNOWN = 4  # the deadline passed or the leader changed; check the status


@value
class ChangeResult:
    """
    Result of a membership change; each change gets exactly one.

    :param reason: human-readable reason; '' on success.
    """

    request_id: str
    end: ChangeEnd
    reason: str = ''


@value
class Effects:
    """One batch of effects; see the module docstring for the execution order."""

    send_now: tuple[Send, ...] = ()
    persist: Persist | None = None
    send_after: tuple[Send, ...] = ()
    committed: tuple[Entry, ...] = ()
    reads: tuple[ReadResult, ...] = ()
    proposals: tuple[ProposalResult, ...] = ()
    transfers: tuple[TransferResult, ...] = ()
    changes: tuple[ChangeResult, ...] = ()
    install: Snapshot | None = None
