"""
The leader's side of log replication (thesis 3.5, 3.6, 10.2).

The leader sends nothing while processing input. `flush_appends` and `flush_heartbeats` then batch
all changes into as few messages as possible; followers that need the same entries share one append.
A new commit index is sent with the entries, or immediately in a heartbeat that needs no response.

A follower waits for that index even among three voters, where its copy and the leader's are a
majority. To save the message, the leader would have to sync before it sends, and on a slow disk two
syncs in sequence cost more. Reads would also have to wait for commits that only a follower knows.
"""

from __future__ import annotations

from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.raft.changes import TOKEN_BYTES_MAX, encode_membership, robot_of_token
from swarm_consensus.core.log.raft.config import ENTRY_OVERHEAD_BYTES, NUMBER_MAX
from swarm_consensus.core.log.raft.effects import Send
from swarm_consensus.core.log.raft.entry import Entry, EntryKind, Membership
from swarm_consensus.core.log.raft.messages import (
    AppendEntries,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
    Message,
)
from swarm_consensus.core.log.raft.progress import Flow, FollowerProgress
from swarm_consensus.core.log.raft.quorum import Tally, tally
from swarm_consensus.core.log.raft.state import RaftHost, RaftState
from swarm_consensus.core.log.raft.status import Drop, Role
from swarm_consensus.core.log.raft.tracker import ProgressTracker

_PROBE = Flow.PROBE
_REPLICATE = Flow.REPLICATE
_LEADER = Role.LEADER


class LogReplicator:
    """
    The leader's appends, its heartbeat rounds and its commit index.

    :ivar term_start: index of the term's first entry; 0 unless leading. Once it is committed, all
        commits of older terms are known.
    :ivar uncommitted_bytes: size in bytes of the entries after the commit index, while leading.
    :ivar round: number of heartbeat rounds started in this term.
    :ivar heartbeat_due: whether a periodic round is due, whose responses reveal losses;
        `heartbeat_at` is the tick of the next one.
    :ivar _round_wanted: whether a heartbeat round is due, periodic or not.
    :ivar _send_queue: queue for messages to followers: `send_now`, or `send_after` until the term
        is known to be durable.
    :ivar _appends_due: whether entries, probes or a commit index are waiting to be sent.
    """

    def __init__(self, state: RaftState, host: RaftHost, tracker: ProgressTracker) -> None:
        self.tracker = tracker
        self._state = state
        self._config = state.config
        self._log = state.log
        self._host = host
        self.uncommitted_bytes = 0
        self.heartbeat_at = 0
        self._send_queue = state.effects.send_after
        self._watched = ''
        self._append_room = state.config.append_capacity_bytes
        # Maximum number of entries per append, assuming empty payloads.
        self._entries_max = max(1, self._append_room // ENTRY_OVERHEAD_BYTES)
        self.on_role_ending()

    def on_role_ending(self) -> None:
        """Forget the rounds."""
        self.term_start = 0
        self.round = 0
        self._round_wanted = False
        self.heartbeat_due = False
        self._appends_due = False

    def on_elected(self) -> None:
        """Start tracking the followers, and append the term's first entry."""
        state = self._state
        log = self._log
        self.tracker.track_members()
        self.heartbeat_at = state.now + self._config.heartbeat_ticks
        self.uncommitted_bytes = _size(log.slice(log.commit + 1, log.last_index))
        if self._config.new_log_id and not log.last_index:
            first = state.membership
            log_id = self._config.new_log_id
            self.append_membership(replace(first, unstarted=first.robots, log_id=log_id))
        # This entry lets the leader commit entries of older terms immediately (thesis 6.4).
        command = self._host.opening_command(log.last_index)
        self.term_start = self.append(EntryKind.COMMAND if command else EntryKind.NOOP, command)
        # Vote requests are sent only after the term is durable. A robot that is a quorum by itself
        # sent none, so its messages must wait for the disk.
        alone = tally(state.membership, {state.robot: True}) is Tally.WON
        self._send_queue = state.effects.send_after if alone else state.effects.send_now

    def on_resumed(self) -> None:
        """Resume sending, because appends are no longer queued locally."""
        self._appends_due = True
        self._state.dirty = True
        self._mark_send_positions(self.round + 1)

    # -- leading ------------------------------------------------------------------------------

    def skip_batching(self, robot: str) -> None:
        """Record that a robot is waiting for committed entries."""
        if robot in self.tracker.learners.names:
            self.tracker.learners.skip_batching(robot, self._state.now)
            self._appends_due = True
            self._state.dirty = True

    def resync(self, robot: str) -> None:
        """Resend a follower's missing entries; for the leader, start a round to reveal losses."""
        state = self._state
        peer = self.tracker.progress.get(robot)
        if robot == state.robot:
            self._round_wanted = True
            self.heartbeat_due = True
            state.dirty = True
        elif peer is not None and peer.resynced_at < state.now:
            peer.resynced_at = state.now
            if peer.flow is _REPLICATE and not self._has_queued_messages(peer):
                peer.resend()
            self.send_heartbeat((robot,), min(self._log.commit, peer.next - 1), 0)
            self._appends_due = True
            state.dirty = True

    def flush_on_progress_of(self, robot: str) -> None:
        """Flush whenever this follower accepts entries; '' for none."""
        self._watched = robot

    def request_round(self) -> int:
        """Start a heartbeat round in the current flush, and return its number."""
        self._round_wanted = True
        return self.round + 1

    def append(self, kind: EntryKind, data: bytes) -> int:
        """Append an entry of this term and return its index."""
        index = self._log.last_index + 1
        self._log.append(Entry(index, self._state.term, kind, data))
        self.uncommitted_bytes += len(data) + ENTRY_OVERHEAD_BYTES
        self._appends_due = True
        self._state.dirty = True
        return index

    def append_membership(self, membership: Membership) -> int:
        """Append a membership, which takes effect at once, and return its index."""
        index = self.append(EntryKind.CONFIG, encode_membership(membership))
        self._state.memberships.append(index, membership)
        self._state.adopt_membership()
        return index

    def has_room(self, size: int) -> bool:
        """Return whether `size` more bytes fit within the uncommitted limit."""
        return (
            not self.uncommitted_bytes
            or self.uncommitted_bytes + size <= self._config.uncommitted_bytes_max
        )

    def tick(self) -> None:
        """Schedule a heartbeat round when one is due, or step down without a quorum."""
        state = self._state
        if self.tracker.learners.waiting:
            self.tracker.learners.waiting = False
            self._appends_due = True
            state.dirty = True
        if state.now < self.heartbeat_at:
            return
        if not self.tracker.is_quorum_active(self._config.grace_ticks):
            # CheckQuorum: a leader that cannot commit must step down (thesis 6.2).
            state.become_follower(state.term)
            return
        self.heartbeat_at = state.now + self._config.heartbeat_ticks
        self._round_wanted = True
        self.heartbeat_due = True
        state.dirty = True

    def _advance_commit(self) -> None:
        """Commit up to the index durable on a quorum, if it is of this term (thesis 3.6.2)."""
        log = self._log
        index = self.tracker.quorum_match()
        # Terms never decrease, so all entries from term_start on are of this term.
        if index > log.commit and index >= self.term_start:
            if self.tracker.learners.names:
                self._appends_due = True
            entries = self._state.commit_to(index)
            self.uncommitted_bytes -= _size(entries)

    def on_persisted(self, index: int, term: int) -> None:
        """Record a durable write, which may complete a quorum."""
        if self._log.on_persisted(index, term) and self._state.role is _LEADER:
            if self._log.persisted >= self.term_start:
                self._send_queue = self._state.effects.send_now
            self._advance_commit()

    # -- sending ------------------------------------------------------------------------------

    def send(self, to: tuple[str, ...], message: Message) -> None:
        """Send a message as the leader, once the term is durable."""
        self._send_queue.append(Send(to, message))

    def flush_appends(self) -> list[FollowerProgress]:
        """Send the pending appends; return the followers that need a snapshot instead."""
        if self.heartbeat_due and self.tracker.learners.names:
            self._send_learner_heartbeats()
        if self._appends_due and not self._host.appends_paused:
            self._appends_due = False
            if self.heartbeat_due:
                # The upcoming heartbeat round may overtake these appends.
                self._mark_send_positions(self.round + 1)
            return self._send_appends()
        return []

    def flush_heartbeats(self) -> bool:
        """Start a round that is due, or announce the commit index; return whether one started."""
        if self._round_wanted:
            self._round_wanted = False
            self._begin_round()
            return True
        commit = self._log.commit
        behind = [
            peer
            for peer in self.tracker.followers
            if peer.sent_commit < commit
            and peer.flow is _REPLICATE
            and peer.sent_commit < peer.next - 1
        ]
        if behind:
            self.send_heartbeat(self.tracker.recipients(behind), commit, 0)
            for peer in behind:
                peer.sent_commit = commit
        return False

    def send_heartbeat(self, to: tuple[str, ...], commit: int, round_: int) -> None:
        """Send a heartbeat; round 0 asks for no response."""
        state = self._state
        message = Heartbeat(state.term, state.robot, commit, round_, state.log_id, state.is_founded)
        self._send_queue.append(Send(to, message))

    def _send_learner_heartbeats(self) -> None:
        """Send the upcoming round's heartbeats to the learners."""
        lossy = self._host.lossy
        now = self._state.now
        tracker = self.tracker
        groups = tracker.learners.due_heartbeats(tracker.followers, self._log.commit, lossy, now)
        for (commit, ask), names in groups.items():
            self.send_heartbeat(tuple(names), commit, self.round + 1 if ask else 0)

    def _begin_round(self) -> None:
        """Send a heartbeat that requires a response and carries the commit index."""
        self.round += 1
        commit = self._log.commit
        tracker = self.tracker
        asked = [peer for peer in tracker.followers if peer.robot not in tracker.learners.names]
        if asked:
            self.send_heartbeat(tracker.recipients(asked), commit, self.round)
        for peer in asked:
            peer.sent_commit = commit
        if self.heartbeat_due:
            self.heartbeat_due = False
            self._mark_send_positions(self.round)

    def _mark_send_positions(self, round_: int) -> None:
        """Record the send positions, so that responses to this round reveal losses."""
        for peer in self.tracker.followers:
            if not self._has_queued_messages(peer):
                peer.mark_send_position(round_)

    def _has_queued_messages(self, peer: FollowerProgress) -> bool:
        """Return whether messages for a follower are still queued locally."""
        snapshot = peer.flow is Flow.SNAPSHOT
        paused = self._host.chunks_paused if snapshot else self._host.appends_paused
        return paused or self._host.in_transit(peer.robot, snapshot)

    def _send_appends(self) -> list[FollowerProgress]:
        """Send appends to the followers; those with the same next index share a message."""
        base = self._log.base_index
        window = self._config.inflight_appends_max
        learners = self.tracker.learners
        commit = self._log.commit
        if learners.names:
            learners.release_batch(commit, self._state.now)
        # Followers grouped by the first and last entry that they may receive.
        groups: dict[tuple[int, int], list[FollowerProgress]] = {}
        for peer in self.tracker.followers:
            last = self._log.last_index
            if peer.flow is _REPLICATE:
                if peer.robot in learners.names:
                    last = learners.last_sendable_index(peer.robot, commit, self._state.now)
                wants = peer.next <= last and len(peer.inflight) < window
            else:
                wants = peer.flow is _PROBE and not peer.probe_sent
            if wants:
                groups.setdefault((peer.next, last), []).append(peer)
        compacted: list[FollowerProgress] = []
        while groups:
            first, last = min(groups)
            group = groups.pop((first, last))
            if first <= base:
                compacted += group
                continue
            end = self._send_append(first, last, group)
            for peer in group:
                # A group that advanced may merge with another group at the same index.
                if peer.flow is _REPLICATE and end < last and len(peer.inflight) < window:
                    groups.setdefault((peer.next, last), []).append(peer)
        return compacted

    def _send_append(self, first: int, last: int, group: list[FollowerProgress]) -> int:
        """Send a group as much of `first`..`last` as fits in one append; return its last index."""
        state = self._state
        log = self._log
        entries = log.slice(first, min(last, first - 1 + self._entries_max))
        room = self._append_room
        for count, entry in enumerate(entries):
            room -= len(entry.data) + ENTRY_OVERHEAD_BYTES
            if room < 0 and count:
                del entries[count:]
                break
        message = AppendEntries(
            term=state.term,
            leader=state.robot,
            prev_index=first - 1,
            prev_term=log.term(first - 1),
            entries=tuple(entries),
            commit=log.commit,
            log_id=state.log_id,
            is_founded=state.is_founded,
        )
        self._send_queue.append(Send(self.tracker.recipients(group), message))
        end = first - 1 + len(entries)
        for peer in group:
            peer.on_append_sent(end, log.commit)
            peer.sent_at = state.now
        return end

    # -- responses ---------------------------------------------------------------------------------

    def on_append_reply(self, message: AppendReply) -> None:
        """Update a follower's progress after it accepted or rejected an append."""
        index = message.index
        peer = self.tracker.validate_response(message.term, message.follower, index)
        if peer is None:
            return
        if message.lost != peer.lost and not self._update_loss_token(peer, message.lost):
            return
        if message.rejected:
            log = self._log
            hint = message.hint_index
            guess = hint + 1
            if hint >= log.base_index:
                # Search only from the base on; earlier entries are not in memory.
                guess = log.last_index_of_term(hint, message.hint_term) + 1
            # Logs that share an entry are identical up to it (Log Matching, paper 5.3).
            gap = hint > 0 and log.term(hint) == message.hint_term
            if peer.on_rejected(index, guess, gap):
                self._appends_due = True
                self._state.dirty = True
            return
        self._advance_match(peer, index)

    def _update_loss_token(self, peer: FollowerProgress, token: str, round_: int = 0) -> bool:
        """
        Record that a follower lost its log or has recovered; see reconfiguration.py.

        :param token: loss token in the response.
        :param round_: heartbeat round being answered; 0 if there is none.
        :returns: whether the response refers to the follower's current log.
        """
        state = self._state
        if token:
            if robot_of_token(token) != peer.robot or len(token) > TOKEN_BYTES_MAX:
                state.count_drop(Drop.MALFORMED)
                return False
            peer.on_log_lost(token, self.round)
            self._appends_due = True
            state.dirty = True
        elif round_ > peer.lost_round:
            # This answers a heartbeat that was sent after the loss was reported.
            peer.lost = ''
        else:
            state.count_drop(Drop.STALE)
            return False
        self.tracker.group_voters()
        return True

    def _advance_match(self, peer: FollowerProgress, index: int) -> None:
        moved = index > peer.match
        peer.on_accepted(index)
        if peer.next <= self._log.last_index:
            # The window opened, or a probe found the match.
            self._appends_due = True
            self._state.dirty = True
        if moved and index > self._log.commit:
            self._advance_commit()
        if peer.sent_commit < self._log.commit or peer.robot == self._watched:
            self._state.dirty = True

    def on_heartbeat_reply(self, message: HeartbeatReply) -> bool:
        """Update a follower's progress and detect losses; return whether the response is valid."""
        state = self._state
        peer = self.tracker.validate_response(message.term, message.follower, message.match)
        if peer is None:
            return False
        if not 0 <= message.round <= self.round or not 0 <= message.priority <= NUMBER_MAX:
            state.count_drop(Drop.OUT_OF_RANGE)
            return False
        if message.lost != peer.lost and not self._update_loss_token(
            peer, message.lost, message.round
        ):
            return False
        peer.priority = message.priority
        if message.match > peer.match:
            self._advance_match(peer, message.match)
        if message.round:
            peer.answered_at = state.now
            if self._host.in_transit(peer.robot, peer.flow is Flow.SNAPSHOT):
                peer.mark_round = 0
        elif self._reports_gap(peer, message.match):
            peer.resend()
            self._appends_due = True
            state.dirty = True
        if peer.on_heartbeat_reply(message.round, message.match):
            self._appends_due = True
            state.dirty = True
        return True

    def _reports_gap(self, peer: FollowerProgress, match: int) -> bool:
        """Return whether a learner's unsolicited response shows that appends were lost."""
        if peer.robot not in self.tracker.learners.names or peer.flow is not _REPLICATE:
            return False
        return 0 < match == peer.match < peer.next - 1 and not self._has_queued_messages(peer)


def _size(entries: list[Entry]) -> int:
    size = ENTRY_OVERHEAD_BYTES * len(entries)
    for entry in entries:
        size += len(entry.data)
    return size
