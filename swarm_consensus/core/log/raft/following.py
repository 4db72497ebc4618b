"""
The follower's side of log replication (thesis 3.5).

Incoming entries are merged immediately and acknowledged in one response once they are durable.
"""

from __future__ import annotations

from swarm_consensus.core.log.raft.changes import decode_membership
from swarm_consensus.core.log.raft.config import NUMBER_MAX
from swarm_consensus.core.log.raft.conflicts import ConflictTracker
from swarm_consensus.core.log.raft.effects import Send
from swarm_consensus.core.log.raft.entry import EntryKind, Membership
from swarm_consensus.core.log.raft.learners import ACK_APPENDS
from swarm_consensus.core.log.raft.messages import (
    AppendEntries,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
)
from swarm_consensus.core.log.raft.state import RaftState
from swarm_consensus.core.log.raft.status import Drop, Role

_CONFIG = EntryKind.CONFIG


class LogFollower:
    """
    This robot's progress in following the current leader.

    :ivar matched: index up to which the log is known to match the leader's.
    :ivar leader_commit: commit index reported by the current leader.
    :ivar _ack_due: an acknowledgement of `matched` is due.
    :ivar _round_to_answer: heartbeat round to answer; 0 if there is none.
    :ivar _unacked: appends since the last acknowledgement.
    :ivar _gap_at: index that a learner should have; it reports a gap to the leader otherwise.
    """

    def __init__(self, state: RaftState, conflicts: ConflictTracker) -> None:
        self._state = state
        self._config = state.config
        self._log = state.log
        self._conflicts = conflicts
        self._unacked = 0
        self.on_role_ending()

    def on_role_ending(self) -> None:
        """Forget the leader's progress and the responses that are due."""
        self.matched = 0
        self.leader_commit = 0
        self._round_to_answer = 0
        self._gap_at = 0
        self._ack_due = False

    @property
    def confirmed_commit(self) -> int:
        """Last matching index that the current leader has reported as committed."""
        return min(self.leader_commit, self.matched)

    def flush(self) -> None:
        """Send the leader one response for everything received."""
        state = self._state
        if state.lost:
            self._clear_loss_if_readmitted()
        if self._ack_due:
            self._ack_due = False
            self._unacked = 0
            reply = AppendReply(
                state.term, state.robot, rejected=False, index=self.matched, lost=state.lost
            )
            state.effects.send_after.append(Send((state.leader,), reply))
        if self._round_to_answer or self._gap_at > self.matched:
            state.effects.send_after.append(
                self._heartbeat_reply(self._round_to_answer, self.matched)
            )
            self._round_to_answer = 0
            self._gap_at = 0
            self._unacked = 0

    def _heartbeat_reply(self, round_: int, match: int) -> Send:
        state = self._state
        reply = HeartbeatReply(
            term=state.term,
            follower=state.robot,
            round=round_,
            match=match,
            priority=self._config.priority,
            lost=state.lost,
        )
        return Send((state.leader,), reply)

    def _clear_loss_if_readmitted(self) -> None:
        """Clear the loss token once the swarm has readmitted this robot as a learner."""
        state = self._state
        membership = state.memberships.at(self._log.commit)
        if (
            state.lost in membership.readmitted
            and state.robot not in membership.voters + membership.outgoing
        ):
            state.clear_loss_token()

    def keep_alive(self) -> Send | None:
        """Return a heartbeat response for no round and no entries, or None without a leader."""
        if self._state.role is Role.LEADER or not self._state.has_leader_contact:
            return None
        return self._heartbeat_reply(0, 0)

    def accept_leader(self, term: int, leader: str, index: int) -> bool:
        """
        Record contact from a leader; return whether to accept its message.

        :param index: index to put in the reply to a stale leader.
        """
        state = self._state
        if term == state.term and leader == state.leader and leader != state.robot:
            state.timer_reset_at = state.now
            return True
        if not state.is_peer(leader) or not state.is_valid_term(term):
            return False
        if term < state.term:
            # The sender may be isolated in an old term; our reply makes it step down.
            state.count_drop(Drop.STALE)
            reply = AppendReply(state.term, state.robot, rejected=True, index=index)
            state.effects.send_after.append(Send((leader,), reply))
            state.dirty = True
            return False
        if leader in self._conflicts.ignored_leaders:
            state.count_drop(Drop.BELOW_COMMIT)
            return False
        if term == state.term and state.leader:
            state.count_drop(Drop.SECOND_LEADER)
            return False
        state.become_follower(term, leader)
        return True

    def on_append(self, message: AppendEntries) -> None:
        """Merge a leader's entries into the log, or reject them."""
        state = self._state
        log = self._log
        prev = message.prev_index
        entries = message.entries
        index = prev
        term = message.prev_term
        memberships: dict[int, Membership] | None = None
        if not 0 <= prev <= NUMBER_MAX or not 0 <= term or not 0 <= message.commit <= NUMBER_MAX:
            state.count_drop(Drop.OUT_OF_RANGE)
            return
        for entry in entries:
            index += 1
            if entry.index != index or entry.term < term or not entry.term:
                state.count_drop(Drop.MALFORMED)
                return
            term = entry.term
            if entry.kind is _CONFIG:
                membership = decode_membership(entry.data)
                if membership is None:
                    state.count_drop(Drop.MALFORMED)
                    return
                memberships = {**(memberships or {}), index: membership}
        if term > message.term:
            state.count_drop(Drop.MALFORMED)
            return
        if prev <= log.highest_commit and message.term >= state.term:
            at = min(index, log.highest_commit)
            term_at = entries[at - prev - 1].term if at > prev else message.prev_term
            if not self._conflicts.check_entry(message.leader, message.term, at, term_at):
                return
        elif self._conflicts.ignored_leaders:
            # The leader is probing again from the end of its log; check its next append.
            self._conflicts.stop_ignoring(message.leader)
        if not self.accept_leader(message.term, message.leader, prev):
            return
        state.dirty = True
        if prev < log.commit:
            # Committed entries match the leader's, so check only later ones.
            entries = entries[log.commit - prev :]
            index = max(index, log.commit)
        elif log.term(prev) != message.prev_term:
            self._reject_append(prev, message.prev_term)
            return
        if entries:
            first = log.merge(entries)
            if memberships is not None or 0 < first <= state.memberships.latest_index:
                self._merge_memberships(first, memberships or {})
        # The leader does not wait for a learner that keeps up with the committed entries.
        in_step = 0 < self.matched == prev < index == message.commit
        self._unacked += 1
        if not in_step or state.is_voter or self._unacked >= ACK_APPENDS:
            self._ack_due = True
        if index > self.matched:
            self.matched = index
        if message.commit > self.leader_commit:
            self.leader_commit = message.commit
        self._advance_commit()

    def _merge_memberships(self, first: int, memberships: dict[int, Membership]) -> None:
        """Apply the memberships set from index `first` on, and drop the truncated ones."""
        state = self._state
        if not first:
            return
        state.memberships.truncate(first)
        for index, membership in memberships.items():
            if index >= first:
                state.memberships.append(index, membership)
        state.adopt_membership()

    def _reject_append(self, prev: int, prev_term: int) -> None:
        """Reject an append, with a hint of the last index that could match."""
        state = self._state
        log = self._log
        # Committed entries always match.
        hint = max(log.last_index_of_term(min(prev, log.last_index), prev_term), log.commit)
        hint_term = max(log.term(hint), 0)
        reply = AppendReply(
            term=state.term,
            follower=state.robot,
            rejected=True,
            index=prev,
            hint_index=hint,
            hint_term=hint_term,
            lost=state.lost,
        )
        state.effects.send_after.append(Send((state.leader,), reply))

    def commit_and_ack(self, index: int) -> None:
        """Commit up to `index`, which is known to match the leader's log, and acknowledge it."""
        self.matched = max(self.matched, index, self._log.commit)
        self.leader_commit = max(self.leader_commit, index)
        self._advance_commit()
        self._ack_due = True

    def _advance_commit(self) -> None:
        """Advance the commit index to the leader's, as far as the logs are known to match."""
        commit = self._log.commit
        if self.leader_commit > commit and self.matched > commit:
            self._state.commit_to(min(self.leader_commit, self.matched))

    def on_heartbeat(self, message: Heartbeat) -> None:
        """Adopt the leader's commit index and schedule a response."""
        state = self._state
        if not 0 <= message.commit <= NUMBER_MAX or not 0 <= message.round <= NUMBER_MAX:
            state.count_drop(Drop.OUT_OF_RANGE)
            return
        if not self.accept_leader(message.term, message.leader, 0):
            return
        if message.commit > self.matched > 0 and not state.is_voter:
            self._gap_at = message.commit
            state.dirty = True
        if message.round > self._round_to_answer:
            self._round_to_answer = message.round
            state.dirty = True
        if message.commit > self.leader_commit:
            self.leader_commit = message.commit
            self._advance_commit()
