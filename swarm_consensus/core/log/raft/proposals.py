"""
Tracking of proposals from their origin into the log until they finish.

The leader appends proposals. Other robots forward them to the leader, which responds with the
assigned index. The origin watches its own log: a proposal is committed when its entry commits at
that index. It is forwarded again if another entry commits there, or if a new leader's first commit
shows that the index was lost. Every proposal therefore finishes by local observation or at its
deadline.

A retried proposal may appear in the log twice if the first attempt did arrive. The leader detects
duplicates while it leads and has them cached. Across leader changes, the state machine deduplicates
by the origin and request ID in the data.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import takewhile

from swarm_consensus.core.log.raft.config import ENTRY_OVERHEAD_BYTES, NUMBER_MAX
from swarm_consensus.core.log.raft.deadlines import Deadlines
from swarm_consensus.core.log.raft.effects import ProposalOutcome, ProposalResult, Refusal, Send
from swarm_consensus.core.log.raft.entry import Entry, EntryKind
from swarm_consensus.core.log.raft.log import UNAVAILABLE
from swarm_consensus.core.log.raft.messages import ProposalForward, ProposalReply
from swarm_consensus.core.log.raft.replication import LogReplicator
from swarm_consensus.core.log.raft.state import RaftHost, RaftState
from swarm_consensus.core.log.raft.status import Drop, Role
from swarm_consensus.core.log.raft.transfer import LeaderTransfer

_LEADER = Role.LEADER
_COMMAND = EntryKind.COMMAND
_COMMITTED = ProposalOutcome.COMMITTED
_REFUSED = ProposalOutcome.REFUSED


@dataclass(slots=True, eq=False, repr=False)
class _Proposal:
    """A pending local proposal."""

    request_id: str
    data: bytes
    deadline: int  # tick at which it expires
    index: int = 0  # log index assigned by the leader of `term`; 0 if unknown
    term: int = 0
    tries: int = 0  # number of times it was appended or forwarded
    sent_at: int = 0  # tick when it was last forwarded


class ProposalTracker:
    """
    This robot's pending proposals. Each is in `_queued`, `_forwarded` or `_by_index`.

    :ivar _proposals: pending proposals, by request ID; `pending` is a live view of the IDs.
    :ivar _bytes: total payload size of the pending proposals.
    :ivar _deadlines: pending proposals, by deadline.
    :ivar _queued: proposals waiting for a leader, in creation order.
    :ivar _forwarded: forwarded proposals awaiting the leader's response, oldest first.
    :ivar _by_index: proposals with an assigned log index, by index.
    :ivar _has_stale_indexes: whether `_by_index` has indexes from an older term, which may be lost.
    """

    def __init__(
        self, state: RaftState, host: RaftHost, replicator: LogReplicator, transfer: LeaderTransfer
    ) -> None:
        self._state = state
        self._config = state.config
        self._log = state.log
        self._host = host
        self._replicator = replicator
        self._transfer = transfer
        self._proposals: dict[str, _Proposal] = {}
        self.pending = self._proposals.keys()
        self._bytes = 0
        self._deadlines: Deadlines[_Proposal] = Deadlines()
        self._queued: list[_Proposal] = []
        self._forwarded: dict[str, _Proposal] = {}
        self._by_index: dict[int, _Proposal] = {}
        self._has_stale_indexes = False

    def on_role_ending(self) -> None:
        """Record that the assigned indexes may be lost."""
        self._has_stale_indexes = bool(self._by_index)

    def on_leader_known(self) -> None:
        """Retry the forwarded proposals, which the previous leader may not have accepted."""
        self._queued.extend(self._forwarded.values())
        self._forwarded.clear()

    def on_resumed(self) -> None:
        """Restart the retry timers, because the queued proposals have only now been sent."""
        for proposal in self._forwarded.values():
            proposal.sent_at = self._state.now

    def start(self, request_id: str, data: bytes, deadline: int) -> None:
        """Start a proposal."""
        if request_id in self._proposals:
            return
        self._state.dirty = True
        if objection := self._host.objection(data):
            result = ProposalResult(request_id, _REFUSED, objection=objection)
            self._state.effects.proposal_results.append(result)
            return
        config = self._config
        size = len(data)
        at_once = self._state.role is _LEADER and not self._queued and not self._transfer.active
        if at_once:
            fits = self._replicator.has_room(size)
        else:
            fits = not self._bytes or self._bytes + size <= config.uncommitted_bytes_max
        too_large = size > config.entry_bytes_max
        if too_large or not fits or len(self._proposals) >= config.proposals_max:
            reason = Refusal.TOO_LARGE if too_large else Refusal.OVERLOADED
            self._state.effects.proposal_results.append(
                ProposalResult(request_id, _REFUSED, reason=reason)
            )
            return
        proposal = _Proposal(request_id, data, deadline)
        self._proposals[request_id] = proposal
        self._bytes += size
        self._deadlines.add(deadline, request_id, proposal)
        if at_once:
            self._append_local(proposal)
        else:
            self._queued.append(proposal)

    def _append_local(self, proposal: _Proposal) -> None:
        """Append one of the leader's own proposals."""
        proposal.tries += 1
        index = self._replicator.append(_COMMAND, proposal.data)
        if self._has_stale_indexes:
            self._track_index(proposal, index, self._state.term)
            return
        proposal.index = index
        proposal.term = self._state.term
        self._by_index[index] = proposal

    def _is_pending(self, proposal: _Proposal) -> bool:
        return self._proposals.get(proposal.request_id) is proposal

    def _finish(
        self, proposal: _Proposal, outcome: ProposalOutcome, reason: Refusal = Refusal.NONE
    ) -> None:
        """Finish a pending proposal that was already removed from its queue."""
        request_id = proposal.request_id
        del self._proposals[request_id]
        self._deadlines.remove(proposal.deadline, request_id)
        self._bytes -= len(proposal.data)
        self._state.effects.proposal_results.append(
            ProposalResult(request_id, outcome, proposal.index, proposal.term, reason)
        )
        self._state.dirty = True

    def _dequeue(self, proposal: _Proposal) -> None:
        """Remove a proposal from its queue; `_queued` is filtered later."""
        self._forwarded.pop(proposal.request_id, None)
        if self._by_index.get(proposal.index) is proposal:
            del self._by_index[proposal.index]

    def on_applied(self, request_id: str, index: int, term: int) -> None:
        """Finish a proposal that the state machine reports as committed."""
        proposal = self._proposals.get(request_id)
        if proposal is not None:
            self._dequeue(proposal)
            proposal.index = index
            proposal.term = term
            self._finish(proposal, _COMMITTED)

    def tick(self) -> None:
        """Expire overdue proposals and retry unanswered ones."""
        state = self._state
        due = self._deadlines.due_at(state.now)
        for proposal in due:
            self._dequeue(proposal)
            if proposal.tries:
                self._finish(proposal, ProposalOutcome.UNKNOWN)
            elif self._transfer.active:
                self._finish(proposal, _REFUSED, Refusal.TRANSFERRING)
            else:
                self._finish(proposal, _REFUSED, Refusal.NO_QUORUM)
        if due:
            self._queued = list(filter(self._is_pending, self._queued))
        if self._forwarded and state.leader and not self._host.appends_paused:
            if not self._host.in_transit(state.leader, False):
                self._requeue_unanswered()
        if self._queued and state.leader:
            # The leader may be reachable again.
            state.dirty = True

    def _requeue_unanswered(self) -> None:
        due = self._state.now - self._config.retry_after_ticks
        for proposal in list(takewhile(lambda p: p.sent_at <= due, self._forwarded.values())):
            del self._forwarded[proposal.request_id]
            self._requeue(proposal)

    def _requeue(self, proposal: _Proposal) -> None:
        """Queue a proposal to be sent to the leader again."""
        proposal.index = 0
        proposal.term = 0
        self._queued.append(proposal)
        self._state.dirty = True

    def flush(self) -> None:
        """
        Append or forward the held proposals, unless the leader is about to change.

        Nothing is forwarded to a silent leader. It may be down, and a proposal that never left this
        robot can be reported as definitely failed.
        """
        state = self._state
        if not self._queued or self._transfer.active or not state.has_leader_contact:
            return
        if self._host.appends_paused and state.role is not _LEADER:
            return
        held = [proposal for proposal in self._queued if self._is_pending(proposal)]
        self._queued = []
        if state.role is not _LEADER:
            self._forward(held)
            return
        for proposal in held:
            if self._replicator.has_room(len(proposal.data)):
                self._append_local(proposal)
            elif proposal.tries:
                # An earlier attempt may be in the log, so wait for capacity instead of refusing.
                self._queued.append(proposal)
            else:
                self._finish(proposal, _REFUSED, Refusal.OVERLOADED)

    def _forward(self, held: list[_Proposal]) -> None:
        """Forward proposals to the leader, in batches the size of an append."""
        batch: list[_Proposal] = []
        room = self._config.append_capacity_bytes
        for proposal in held:
            proposal.tries += 1
            proposal.sent_at = self._state.now
            self._forwarded[proposal.request_id] = proposal
            room -= len(proposal.data) + len(proposal.request_id) + ENTRY_OVERHEAD_BYTES
            if room < 0 and batch:
                self._send_forward(batch)
                batch = []
                room = self._config.append_capacity_bytes - len(proposal.data)
            batch.append(proposal)
        if batch:
            self._send_forward(batch)

    def _send_forward(self, batch: list[_Proposal]) -> None:
        state = self._state
        message = ProposalForward(
            state.robot,
            tuple([proposal.request_id for proposal in batch]),
            tuple([proposal.data for proposal in batch]),
        )
        state.effects.send_now.append(Send((state.leader,), message))

    # -- tracking in the log -----------------------------------------------------------------------

    def _track_index(self, proposal: _Proposal, index: int, term: int) -> None:
        """Watch a proposal's log index, or resolve it now if the outcome is known."""
        state = self._state
        log = self._log
        proposal.index = index
        proposal.term = term
        if index <= log.commit:
            entry = log.entry(index)
            if entry is not None:
                self._finish_or_retry(proposal, entry)
            # Otherwise the entry was compacted; the state machine or the deadline resolves it.
        elif term < state.term and log.term(log.commit) == state.term:
            self._requeue(proposal)
        else:
            other = self._by_index.get(index)
            if other is None or other.term < term:
                self._by_index[index] = proposal
                self._has_stale_indexes = self._has_stale_indexes or term < state.term
            else:
                other = proposal
            if other is not None:
                self._retry_later(other)

    def _retry_later(self, proposal: _Proposal) -> None:
        """
        Retry a proposal after a delay, because another proposal claims its index.

        A leader caches indexes from its earlier terms. Until the log shows which claim is void, an
        immediate retry would get the same response in a busy loop.
        """
        if self._state.role is _LEADER:
            self._requeue(proposal)
            return
        proposal.index = 0
        proposal.term = 0
        proposal.sent_at = self._state.now
        self._forwarded[proposal.request_id] = proposal

    def _finish_or_retry(self, proposal: _Proposal, entry: Entry) -> None:
        """Finish a proposal if the committed entry at its index matches; otherwise retry."""
        if entry.term == proposal.term and entry.data == proposal.data:
            self._finish(proposal, _COMMITTED)
        else:
            self._requeue(proposal)

    def on_committed(self, entries: list[Entry]) -> None:
        """Finish or retry the proposals whose indexes are now committed."""
        if self._by_index:
            take = self._by_index.pop
            for entry in entries:
                proposal = take(entry.index, None)
                if proposal is not None:
                    self._finish_or_retry(proposal, entry)
            if self._has_stale_indexes and entries[-1].term == self._state.term:
                self._requeue_stale()

    def on_installed(self) -> None:
        """Forget the indexes that a snapshot skipped; `on_applied` or the deadline ends them."""
        for index in [index for index in self._by_index if index <= self._log.snapshot_index]:
            del self._by_index[index]

    def _requeue_stale(self) -> None:
        """
        Retry the proposals that have an uncommitted index from an older term.

        An entry of this term is committed, so no future log can have an older-term entry after it.
        """
        self._has_stale_indexes = False
        for proposal in [p for p in self._by_index.values() if p.term < self._state.term]:
            del self._by_index[proposal.index]
            self._requeue(proposal)

    # -- messages ---------------------------------------------------------------------------------

    def on_reply(self, message: ProposalReply) -> None:
        """Process the leader's response to forwarded proposals."""
        if not self._state.is_peer(message.leader):
            return
        if message.reason == Refusal.NONE:
            self._on_accepted(message)
        elif message.reason in (Refusal.OVERLOADED, Refusal.TOO_LARGE):
            self._on_refused(message)
        elif message.reason not in (Refusal.NOT_LEADER, Refusal.TRANSFERRING):
            self._state.count_drop(Drop.OUT_OF_RANGE)
        # For NOT_LEADER and TRANSFERRING, retry when a leader is known or after retry_ticks.

    def _on_accepted(self, message: ProposalReply) -> None:
        state = self._state
        if len(message.indexes) != len(message.request_ids):
            state.count_drop(Drop.MALFORMED)
            return
        if not state.is_valid_term(message.term):
            return
        for request_id, index in zip(message.request_ids, message.indexes, strict=True):
            if not 0 < index <= NUMBER_MAX:
                state.count_drop(Drop.OUT_OF_RANGE)
                continue
            # A missing proposal has finished, or is being retried and awaits a later response.
            proposal = self._forwarded.pop(request_id, None)
            if proposal is not None:
                self._track_index(proposal, index, message.term)

    def _on_refused(self, message: ProposalReply) -> None:
        for request_id in message.request_ids:
            proposal = self._forwarded.get(request_id)
            if proposal is None or proposal.tries > 1:
                # An earlier attempt may be in the log, so the refusal is not definitive.
                continue
            del self._forwarded[request_id]
            self._finish(proposal, _REFUSED, Refusal(message.reason))


class ProposalIntake:
    """
    The leader's handling of forwarded proposals.

    :ivar _appended: the (index, term) of forwarded proposals, by (origin, request ID).
    """

    def __init__(
        self, state: RaftState, replicator: LogReplicator, transfer: LeaderTransfer
    ) -> None:
        self._state = state
        self._config = state.config
        self._log = state.log
        self._replicator = replicator
        self._transfer = transfer
        self._paused = False
        self._paused_replies: set[tuple[str, ProposalReply]] = set()
        self._appended: dict[tuple[str, str], tuple[int, int]] = {}

    def set_sending_paused(self, paused: bool) -> None:
        """Record whether log messages are queued; meanwhile each reply is sent only once."""
        self._paused = paused
        if not paused:
            self._paused_replies.clear()

    def on_forward(self, message: ProposalForward) -> None:
        """Append a peer's proposals, and respond with their indexes or the refusal."""
        state = self._state
        origin = message.origin
        ids = message.request_ids
        if not state.is_peer(origin):
            return
        if len(ids) != len(message.data):
            state.count_drop(Drop.MALFORMED)
            return
        state.dirty = True
        if state.role is not _LEADER:
            self._send_reply(origin, state.term, list(ids), [], Refusal.NOT_LEADER)
            return
        self._replicator.skip_batching(origin)
        accepted: dict[int, tuple[list[str], list[int]]] = {}
        refused: dict[Refusal, list[str]] = {}
        for request_id, data in zip(ids, message.data, strict=True):
            place = self._append_forwarded(origin, request_id, data)
            if isinstance(place, Refusal):
                refused.setdefault(place, []).append(request_id)
            else:
                index, term = place
                names, indexes = accepted.setdefault(term, ([], []))
                names.append(request_id)
                indexes.append(index)
        for term, (names, indexes) in accepted.items():
            self._send_reply(origin, term, names, indexes, Refusal.NONE)
        for reason, names in refused.items():
            self._send_reply(origin, state.term, names, [], reason)

    def _append_forwarded(
        self, origin: str, request_id: str, data: bytes
    ) -> tuple[int, int] | Refusal:
        """Append a forwarded proposal; return its (index, term) or the refusal."""
        key = (origin, request_id)
        place = self._appended.get(key)
        if place is not None:
            index, appended_term = place
            term = self._log.term(index)
            # An entry that this leader appended and has since compacted is committed.
            if term == appended_term or (term == UNAVAILABLE and appended_term == self._state.term):
                return place
        if self._transfer.active:
            return Refusal.TRANSFERRING
        if len(data) > self._config.entry_bytes_max:
            return Refusal.TOO_LARGE
        if not self._replicator.has_room(len(data)):
            return Refusal.OVERLOADED
        place = (self._replicator.append(_COMMAND, data), self._state.term)
        self._appended[key] = place
        if len(self._appended) > self._config.proposals_max:
            del self._appended[next(iter(self._appended))]
        return place

    def _send_reply(
        self, origin: str, term: int, ids: list[str], indexes: list[int], reason: Refusal
    ) -> None:
        state = self._state
        reply = ProposalReply(term, state.robot, tuple(ids), tuple(indexes), int(reason))
        if self._paused:
            # Replies to retries would keep the queue full, and so pause the appends forever.
            if (origin, reply) in self._paused_replies:
                return
            if len(self._paused_replies) < self._config.proposals_max:
                self._paused_replies.add((origin, reply))
        if state.role is _LEADER:
            # If the term is not yet durable, the index could be reassigned after a crash.
            self._replicator.send((origin,), reply)
        else:
            state.effects.send_now.append(Send((origin,), reply))
