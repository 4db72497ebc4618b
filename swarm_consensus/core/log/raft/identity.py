"""
Keeps different logs apart, and stops an empty disk from voting under a known name.

Raft assumes that no disk is ever emptied. If one is, its robot can elect a leader that lacks a
committed entry. If most are, their robots start a second log with the same terms and indexes.

The first leader therefore gives the log a random id, in its first entry. A log is *founded* at a
robot that knows this entry to be committed. Until then it may be replaced like any uncommitted
entry. Requests for votes and the leader's messages carry the id, and two founded logs with
different ids are a conflict.

The log also records which members have not held it yet (`Membership.unstarted`). A robot that lacks
a founded log asks the sender before it accepts such a message. If it is listed there, it is new
and takes part at once. Otherwise it has lost its disk, and waits to be readmitted
(reconfiguration.py).
"""

from __future__ import annotations

from swarm_consensus.core.log.raft.conflicts import ConflictTracker
from swarm_consensus.core.log.raft.effects import Send
from swarm_consensus.core.log.raft.messages import (
    AppendEntries,
    LogQuery,
    LogReply,
    SnapshotChunk,
    TaggedMessage,
    VoteRequest,
)
from swarm_consensus.core.log.raft.state import RaftState
from swarm_consensus.core.log.raft.status import Drop, Role


class LogIdentity:
    """
    Filters the messages that carry a log id.

    :ivar _founded_id: the id of a founded log that a peer has reported in this boot; 0 if none.
    :ivar _new_until: by peer, the tick until which its reply holds that this robot is new.
    :ivar _held: by peer, its last message, which waits for that reply.
    """

    def __init__(self, state: RaftState, conflicts: ConflictTracker) -> None:
        self._state = state
        self._conflicts = conflicts
        self._founded_id = 0
        self._new_until: dict[str, int] = {}
        self._held: dict[str, TaggedMessage] = {}

    @property
    def may_lead(self) -> bool:
        """Whether this robot would continue the founded log, if it knows of one."""
        return self._state.is_founded or self._founded_id in (0, self._state.log_id)

    def admits(self, message: TaggedMessage) -> bool:
        """Return whether Raft may process a message; if not, respond to it or hold it."""
        state = self._state
        is_election = type(message) is VoteRequest
        if is_election and not self.may_lead and not message.is_founded:
            state.count_drop(Drop.OTHER_LOG)
            return False
        if message.log_id == state.log_id:
            return True
        if not state.is_peer(message.sender):
            return False
        if state.is_founded:
            return self._admits_beside_founded_log(message)
        if self._has_entry_of(message):
            # Two leaders had the same term, so a disk was lost. Raft would not see the difference.
            self._conflicts.on_other_log(message.sender)
            return False
        return not message.is_founded or bool(state.lost) or self._is_known_as_new(message)

    def _admits_beside_founded_log(self, message: TaggedMessage) -> bool:
        if message.is_founded:
            self._conflicts.on_other_log(message.sender)
            return False
        self._reply_to(message.sender)
        if message.log_id:
            self._state.count_drop(Drop.OTHER_LOG)
        # A candidate without a log gets the usual refusal too.
        return not message.log_id

    def _has_entry_of(self, message: TaggedMessage) -> bool:
        """Return whether this log has the index and term at which a leader's data begins."""
        log = self._state.log
        if isinstance(message, SnapshotChunk):
            return log.term(message.index) == message.index_term
        if not isinstance(message, AppendEntries):
            return False
        if message.prev_index:
            return log.term(message.prev_index) == message.prev_term
        return bool(message.entries) and log.term(1) == message.entries[0].term

    def _is_known_as_new(self, message: TaggedMessage) -> bool:
        """Return whether the sender takes this robot for new; if that is unknown, ask it."""
        state = self._state
        sender = message.sender
        if state.now < self._new_until.get(sender, 0):
            if sender == state.leader:
                # A snapshot may take long, and the leader learns nothing new meanwhile.
                self._new_until[sender] = state.now + state.config.election_ticks
            return True
        self._held[sender] = message
        state.effects.send_now.append(Send((sender,), LogQuery(state.robot)))
        state.dirty = True
        return False

    def on_query(self, message: LogQuery) -> None:
        """Tell a robot whether this log records that it has started."""
        if self._state.is_peer(message.robot) and self._state.is_founded:
            self._reply_to(message.robot)

    def _reply_to(self, robot: str) -> None:
        state = self._state
        membership = state.membership
        has_started = robot in membership.robots and robot not in membership.unstarted
        reply = LogReply(state.robot, state.log_id, has_started)
        state.effects.send_now.append(Send((robot,), reply))
        state.dirty = True

    def on_reply(self, message: LogReply) -> TaggedMessage | None:
        """Process a reply; return the message that was held for it, if there is one."""
        state = self._state
        if not state.is_peer(message.robot) or message.log_id == state.log_id:
            # This robot has received the log since it asked, and may now be recorded for that.
            return None
        if state.is_founded:
            self._conflicts.on_other_log(message.robot)
            return None
        self._founded_id = message.log_id
        if state.role is not Role.FOLLOWER:
            state.become_follower(state.term)
        if not message.has_started:
            self._new_until[message.robot] = state.now + state.config.election_ticks
        elif not state.lost:
            state.mark_log_lost()
        return self._held.pop(message.robot, None)
