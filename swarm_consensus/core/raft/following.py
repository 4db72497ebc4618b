"""
Follower layer: replicates the leader's log and responds (thesis 3.5).

Incoming entries are merged immediately and acknowledged in one response once they are durable.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

from swarm_consensus.core.raft.changes import decode_membership
from swarm_consensus.core.raft.config import NUMBER_MAX, RaftConfig
from swarm_consensus.core.raft.effects import Send
from swarm_consensus.core.raft.election import Election
from swarm_consensus.core.raft.entry import EntryKind, Membership, Restored
from swarm_consensus.core.raft.learners import ACK_APPENDS
from swarm_consensus.core.raft.messages import (
    AppendEntries,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
    Message,
)
from swarm_consensus.core.raft.status import Drop, Role

_LEADER = Role.LEADER
_CONFIG = EntryKind.CONFIG


class Following(Election):
    """
    Follower side of log replication.

    :ivar _matched: index up to which the log is known to match the leader's.
    :ivar _leader_commit: commit index reported by the current leader.
    :ivar _ack: an acknowledgement of `_matched` is due.
    :ivar _pong: heartbeat round to answer; 0 if there is none.
    :ivar _direct: whether learners are served as described in learners.py.
    :ivar _unacked: appends since the last acknowledgement.
    :ivar _gap_at: index that a learner should have; it reports a gap to the leader otherwise.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self._matched = 0
        self._leader_commit = 0
        self._ack = False
        self._pong = 0
        self._direct = False
        self._unacked = self._gap_at = 0
        super().__init__(config, restored, random)

    def _make_handlers(self) -> dict[type[Message], Callable[[Any], None]]:
        return super()._make_handlers() | {
            AppendEntries: self._on_append,
            Heartbeat: self._on_heartbeat,
        }

    def _on_new_term(self) -> None:
        self._matched = self._leader_commit = 0
        self._ack = False
        self._pong = self._gap_at = 0
        super()._on_new_term()

    def _flush_follower(self) -> None:
        """Send the leader one response for everything received."""
        if self._ack:
            self._ack = False
            self._unacked = 0
            reply = AppendReply(self._term, self._robot, False, self._matched, lost=self._lost)
            self._send_after.append(Send((self._leader,), reply))
        if self._pong or self._gap_at > self._matched:
            pong = HeartbeatReply(
                self._term,
                self._robot,
                self._pong,
                self._matched,
                self._config.priority,
                self._lost,
            )
            self._pong = self._gap_at = self._unacked = 0
            self._send_after.append(Send((self._leader,), pong))

    def _sign_of_life(self) -> Send | None:
        if self._role is _LEADER or not self._hears_leader:
            return None
        alive = HeartbeatReply(self._term, self._robot, 0, 0, self._config.priority, self._lost)
        return Send((self._leader,), alive)

    def _follow(self, term: int, leader: str, index: int) -> bool:
        """
        Record contact from a leader; return whether to accept its message.

        :param index: index to put in the reply to a stale leader.
        """
        if term == self._term and leader == self._leader and leader != self._robot:
            self._timer = self._now
            return True
        if not self._is_peer(leader) or not self._is_term(term):
            return False
        if term < self._term:
            # The sender may be isolated in an old term; our reply makes it step down.
            self._drop(Drop.STALE)
            reply = AppendReply(self._term, self._robot, True, index)
            self._send_after.append(Send((leader,), reply))
            self._dirty = True
            return False
        if leader in self._shunned:
            self._drop(Drop.BELOW_COMMIT)
            return False
        if term == self._term and self._leader:
            self._drop(Drop.SECOND_LEADER)
            return False
        self._become_follower(term, leader)
        return True

    def _on_append(self, message: AppendEntries) -> None:
        prev, entries = message.prev_index, message.entries
        index, term = prev, message.prev_term
        memberships: dict[int, Membership] | None = None
        if not 0 <= prev <= NUMBER_MAX or not 0 <= term or not 0 <= message.commit <= NUMBER_MAX:
            self._drop(Drop.OUT_OF_RANGE)
            return
        for entry in entries:
            index += 1
            if entry.index != index or entry.term < term or not entry.term:
                self._drop(Drop.MALFORMED)
                return
            term = entry.term
            if entry.kind is _CONFIG:
                membership = decode_membership(entry.data)
                if membership is None:
                    self._drop(Drop.MALFORMED)
                    return
                memberships = {**(memberships or {}), index: membership}
        if term > message.term:
            self._drop(Drop.MALFORMED)
            return
        log = self._log
        if prev <= log.sealed and message.term >= self._term:
            at = min(index, log.sealed)
            there = entries[at - prev - 1].term if at > prev else message.prev_term
            if not self._agrees(message.leader, message.term, at, there):
                return
        elif self._shunned:
            # The leader is probing again from the end of its log; check its next append.
            self._meet_again(message.leader)
        if not self._follow(message.term, message.leader, prev):
            return
        self._dirty = True
        if prev < log.commit:
            # Committed entries match the leader's, so check only later ones.
            entries = entries[log.commit - prev :]
            index = max(index, log.commit)
        elif log.term(prev) != message.prev_term:
            self._reject(prev, message.prev_term)
            return
        if entries:
            first = log.merge(entries)
            if memberships is not None or 0 < first <= self._memberships.latest_index:
                self._merge_memberships(first, memberships or {})
        # The leader does not wait for a learner that keeps up with the committed entries.
        in_step = self._direct and 0 < self._matched == prev < index == message.commit
        self._unacked += 1
        if not in_step or self._is_voter or self._unacked >= ACK_APPENDS:
            self._ack = True
        if index > self._matched:
            self._matched = index
        if message.commit > self._leader_commit:
            self._leader_commit = message.commit
        self._follow_commit()

    def _merge_memberships(self, first: int, memberships: dict[int, Membership]) -> None:
        """Apply the memberships set from index `first` on, and drop the truncated ones."""
        if not first:
            return
        self._memberships.truncate(first)
        for index, membership in memberships.items():
            if index >= first:
                self._memberships.append(index, membership)
        self._take_membership()

    def _reject(self, prev: int, prev_term: int) -> None:
        """Reject an append, with a hint of the last index that could match."""
        log = self._log
        # Committed entries always match.
        hint = max(log.last_index_of_term(min(prev, log.last_index), prev_term), log.commit)
        hint_term = max(log.term(hint), 0)
        reply = AppendReply(self._term, self._robot, True, prev, hint, hint_term, lost=self._lost)
        self._send_after.append(Send((self._leader,), reply))

    def _follow_commit(self) -> None:
        """Advance the commit index to the leader's, as far as the logs are known to match."""
        commit = self._log.commit
        if self._leader_commit > commit and self._matched > commit:
            self._commit_to(min(self._leader_commit, self._matched))

    def _on_heartbeat(self, message: Heartbeat) -> None:
        if not 0 <= message.commit <= NUMBER_MAX or not 0 <= message.round <= NUMBER_MAX:
            self._drop(Drop.OUT_OF_RANGE)
            return
        if not self._follow(message.term, message.leader, 0):
            return
        if self._direct and message.commit > self._matched > 0 and not self._is_voter:
            self._gap_at = message.commit
            self._dirty = True
        if message.round > self._pong:
            self._pong = message.round
            self._dirty = True
        if message.commit > self._leader_commit:
            self._leader_commit = message.commit
            self._follow_commit()
