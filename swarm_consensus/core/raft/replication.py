"""
Replication layer: copies the leader's log to all followers (thesis 3.5, 3.6, 10.2).

The leader sends nothing while processing input. `_flush_leader` then batches all changes into as
few messages as possible; followers that need the same entries share one append. A new commit index
is sent with the entries, or immediately in a heartbeat that needs no response.
"""

from __future__ import annotations

from collections.abc import Callable, Container
from random import Random
from typing import Any

from swarm_consensus.core.raft.changes import TOKEN_BYTES_MAX, robot_of
from swarm_consensus.core.raft.config import ENTRY_OVERHEAD_BYTES, NUMBER_MAX, RaftConfig
from swarm_consensus.core.raft.effects import Send
from swarm_consensus.core.raft.entry import Entry, EntryKind, Restored
from swarm_consensus.core.raft.following import Following
from swarm_consensus.core.raft.learners import PATIENCE, Learners
from swarm_consensus.core.raft.messages import (
    AppendEntries,
    AppendReply,
    Heartbeat,
    HeartbeatReply,
    Message,
)
from swarm_consensus.core.raft.progress import Flow, FollowerProgress
from swarm_consensus.core.raft.quorum import Tally, halves, has_quorum, reached, tally
from swarm_consensus.core.raft.status import Drop, Role

_PROBE = Flow.PROBE
_REPLICATE = Flow.REPLICATE
_LEADER = Role.LEADER
_CONFIG = EntryKind.CONFIG

# Placeholder for a voter that lost its log; it never acknowledges anything.
_NOBODY = FollowerProgress('', 1, 0)


class Replication(Following):
    """
    Leader side of log replication.

    :ivar _progress: progress by follower name; empty unless leading. A removed robot stays until
        the change is committed, so that it learns of its removal.
    :ivar _groups: voter progress, grouped by joint half. None represents the leader, whose match is
        its own persisted index.
    :ivar _term_start: index of the term's first entry; 0 unless leading. Once it is committed, all
        commits of older terms are known.
    :ivar _round: number of heartbeat rounds started in this term.
    :ivar _out: queue for messages to followers: `_send_now`, or `_send_after` until the term is
        known to be durable.
    :ivar _round_wanted: whether a heartbeat round is due; `_beat` marks a periodic round, whose
        responses reveal losses.
    :ivar _flush: whether entries, probes or a commit index are waiting to be sent.
    :ivar _paused: whether appends are still queued locally; `_pieces_paused` is the same for
        snapshot chunks.
    :ivar in_transit: caller-provided check for whether the link to a robot is still delivering
        appends (or, with True, snapshot chunks). These are not resent.
    :ivar lossy: caller-provided set of robots with lossy links.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self._progress: dict[str, FollowerProgress] = {}
        self._followers: tuple[FollowerProgress, ...] = ()
        self._follower_names: tuple[str, ...] = ()
        self._groups: tuple[tuple[FollowerProgress | None, ...], ...] = ()
        self._term_start = 0
        self._out: list[Send] = []
        self._round = 0
        self._round_wanted = False
        self._beat = False
        self._beat_at = 0
        self._flush = False
        self._paused = self._pieces_paused = False
        self._learners = Learners(config)
        self.in_transit: Callable[[str, bool], bool] = lambda robot, snapshot: False
        self.lossy: Container[str] = ()
        self._append_room = config.append_target_bytes or config.append_bytes_max
        # Maximum number of entries per append, assuming empty payloads.
        self._entries_max = max(1, self._append_room // ENTRY_OVERHEAD_BYTES)
        super().__init__(config, restored, random)

    def _make_handlers(self) -> dict[type[Message], Callable[[Any], None]]:
        return super()._make_handlers() | {
            AppendReply: self._on_append_reply,
            HeartbeatReply: self._on_heartbeat_reply,
        }

    def _on_new_term(self) -> None:
        self._progress = {}
        self._followers = self._follower_names = self._groups = ()
        self._term_start = self._round = 0
        self._learners = Learners(self._config)
        self._round_wanted = self._beat = self._flush = False
        super()._on_new_term()

    # -- leading ------------------------------------------------------------------------------

    def _become_leader(self) -> None:
        super()._become_leader()
        self._follow_all()
        self._beat_at = self._now + self._config.heartbeat_ticks
        # A no-op entry lets the leader commit entries of older terms immediately (thesis 6.4).
        self._term_start = self._append_own(EntryKind.NOOP, b'')
        # Vote requests are sent only after the term is durable. A robot that is a quorum by itself
        # sent none, so its messages must wait for the disk.
        alone = tally(self._membership, {self._robot: True}) is Tally.WON
        self._out = self._send_after if alone else self._send_now

    def _take_membership(self) -> None:
        super()._take_membership()
        if self._role is _LEADER:
            self._follow_all()

    def _follow_all(self) -> None:
        """Track the progress of all other members, starting new ones from scratch."""
        committed = self._memberships.at(self._log.commit)
        names = dict.fromkeys(self._membership.robots + committed.robots)
        names.pop(self._robot, None)
        next_index = self._log.last_index + 1
        known = self._progress
        self._progress = {
            name: known.get(name) or FollowerProgress(name, next_index, self._now) for name in names
        }
        self._followers = tuple(self._progress.values())
        self._follower_names = tuple(names)
        learners = self._membership.learners if self._direct else ()
        self._learners.names = frozenset(learners).difference(self._membership.outgoing)
        self._group_voters()

    def _patience(self, p: FollowerProgress) -> int:
        """Return the ticks of silence after which a follower counts as absent."""
        return self._config.election_ticks * (PATIENCE if p.robot in self._learners.names else 1)

    def _hurry(self, robot: str) -> None:
        """Record that a robot is waiting for committed entries."""
        if robot in self._learners.names:
            self._learners.hurry(robot, self._now)
            self._flush = self._dirty = True

    def _group_voters(self) -> None:
        self._groups = tuple(
            tuple(self._counted(voter) for voter in half) for half in halves(self._membership)
        )

    def _counted(self, voter: str) -> FollowerProgress | None:
        if voter == self._robot:
            return None
        p = self._progress[voter]
        return _NOBODY if p.lost else p

    def _append_own(self, kind: EntryKind, data: bytes) -> int:
        """Append an entry of this term and return its index."""
        index = self._log.last_index + 1
        self._log.append(Entry(index, self._term, kind, data))
        self._flush = self._dirty = True
        return index

    def _tick_leader(self) -> None:
        if self._learners.waiting:
            self._learners.waiting = False
            self._flush = self._dirty = True
        if self._now < self._beat_at:
            return
        if not self._quorum_heard():
            # CheckQuorum: a leader that cannot commit must step down (thesis 6.2).
            self._become_follower(self._term, '')
            return
        self._beat_at = self._now + self._config.heartbeat_ticks
        self._round_wanted = self._beat = self._dirty = True

    def _quorum_heard(self) -> bool:
        """Return whether a quorum, including this robot, responded within the election timeout."""
        since = self._now - self._config.election_ticks
        heard = {p.robot for p in self._followers if p.heard > since and not p.lost}
        heard.add(self._robot)
        return has_quorum(self._membership, heard)

    def _reached(self, of_follower: Callable[[FollowerProgress], int], own: int) -> int:
        """Return the highest value reached by a majority of each half."""
        return min(
            reached([own if p is None else of_follower(p) for p in group]) for group in self._groups
        )

    def _advance_commit(self) -> None:
        """Commit up to the index durable on a quorum, if it is of this term (thesis 3.6.2)."""
        log = self._log
        own, index = log.persisted, NUMBER_MAX
        for group in self._groups:
            half = sorted([own if p is None else p.match for p in group])[(len(group) - 1) // 2]
            if half < index:
                index = half
        # Terms never decrease, so all entries from _term_start on are of this term.
        if index > log.commit and index >= self._term_start:
            if self._learners.names:
                self._flush = True
            self._commit_to(index)

    def _persisted(self, index: int, term: int) -> None:
        if self._log.saved(index, term) and self._role is _LEADER:
            if self._log.persisted >= self._term_start:
                self._out = self._send_now
            self._advance_commit()

    # -- sending ------------------------------------------------------------------------------

    def _flush_leader(self) -> None:
        """Create the pending messages for the followers."""
        if self._beat and self._learners.names:
            self._beat_learners()
        if self._flush and not self._paused:
            self._flush = False
            if self._beat and (self._direct or self._config.append_target_bytes):
                # The upcoming heartbeat round may overtake these appends.
                self._mark(self._round + 1)
            self._send_appends()
        if self._round_wanted:
            self._round_wanted = False
            self._begin_round()
            return
        commit = self._log.commit
        behind = [
            p
            for p in self._followers
            if p.sent_commit < commit and p.flow is _REPLICATE and p.sent_commit < p.next - 1
        ]
        if behind:
            self._out.append(
                Send(self._names(behind), Heartbeat(self._term, self._robot, commit, 0))
            )
            for p in behind:
                p.sent_commit = commit

    def _beat_learners(self) -> None:
        """Send the upcoming round's heartbeats to the learners."""
        groups = self._learners.heartbeats(self._followers, self._log.commit, self.lossy, self._now)
        for (commit, ask), names in groups.items():
            heartbeat = Heartbeat(self._term, self._robot, commit, self._round + 1 if ask else 0)
            self._out.append(Send(tuple(names), heartbeat))

    def _begin_round(self) -> None:
        """Send a heartbeat that requires a response and carries the commit index."""
        self._round += 1
        commit = self._log.commit
        asked = [p for p in self._followers if p.robot not in self._learners.names]
        if asked:
            heartbeat = Heartbeat(self._term, self._robot, commit, self._round)
            self._out.append(Send(self._names(asked), heartbeat))
        for p in asked:
            p.sent_commit = commit
        if self._beat:
            self._beat = False
            self._mark(self._round)
        # No responses are needed if this robot alone is a quorum.
        self._on_round_answered()

    def _mark(self, round_: int) -> None:
        """Record the send positions, so that responses to this round reveal losses."""
        for p in self._followers:
            if not self._delayed(p):
                p.mark(round_)

    def _delayed(self, p: FollowerProgress) -> bool:
        """Return whether messages for a follower are still queued locally."""
        snapshot = p.flow is Flow.SNAPSHOT
        paused = self._pieces_paused if snapshot else self._paused
        return paused or self.in_transit(p.robot, snapshot)

    def _pause(self, appends: bool, pieces: bool) -> None:
        """Record which messages are delayed, and resume sending when they no longer are."""
        resumed = self._paused and not appends
        self._paused, self._pieces_paused = appends, pieces
        if resumed:
            self._flush = self._dirty = True
            if self._role is _LEADER:
                self._mark(self._round + 1)

    def _names(self, group: list[FollowerProgress]) -> tuple[str, ...]:
        if len(group) == len(self._followers):
            return self._follower_names
        return tuple([p.robot for p in group])

    def _send_appends(self) -> None:
        """Send appends to the followers; those with the same next index share a message."""
        base = self._log.base_index
        window = self._config.inflight_appends_max
        learners, commit = self._learners, self._log.commit
        if learners.names:
            learners.release(commit, self._now)
        # Followers grouped by the first and last entry that they may receive.
        groups: dict[tuple[int, int], list[FollowerProgress]] = {}
        for p in self._followers:
            last = self._log.last_index
            if p.flow is _REPLICATE:
                if p.robot in learners.names:
                    last = learners.limit(p.robot, commit, self._now)
                wants = p.next <= last and len(p.inflight) < window
            else:
                wants = p.flow is _PROBE and not p.probing
            if wants:
                groups.setdefault((p.next, last), []).append(p)
        while groups:
            first, last = min(groups)
            group = groups.pop((first, last))
            if first <= base:
                self._on_compacted(group)
                continue
            end = self._send_append(first, last, group)
            for p in group:
                # A group that advanced may merge with another group at the same index.
                if p.flow is _REPLICATE and end < last and len(p.inflight) < window:
                    groups.setdefault((p.next, last), []).append(p)

    def _on_compacted(self, group: list[FollowerProgress]) -> None:
        """Handle followers that need entries that are no longer in memory."""

    def _send_append(self, first: int, last: int, group: list[FollowerProgress]) -> int:
        """Send a group as much of `first`..`last` as fits in one append; return its last index."""
        log = self._log
        entries = log.slice(first, min(last, first - 1 + self._entries_max))
        room = self._append_room
        for count, entry in enumerate(entries):
            room -= len(entry.data) + ENTRY_OVERHEAD_BYTES
            if room < 0 and count:
                del entries[count:]
                break
        message = AppendEntries(
            self._term, self._robot, first - 1, log.term(first - 1), tuple(entries), log.commit
        )
        self._out.append(Send(self._names(group), message))
        end = first - 1 + len(entries)
        for p in group:
            p.sent(end, log.commit)
            p.sent_at = self._now
        return end

    # -- responses ---------------------------------------------------------------------------------

    def _answering(self, term: int, follower: str, index: int) -> FollowerProgress | None:
        """Return the follower's progress if its response is valid; otherwise count a drop."""
        p = self._progress.get(follower)
        if p is not None and term == self._term:
            if 0 <= index <= self._log.last_index:
                p.heard = self._now
                return p
            self._drop(Drop.OUT_OF_RANGE)
            return None
        if not self._is_peer(follower) or not self._is_term(term):
            return None
        if term > self._term:
            self._become_follower(term, '')
        else:
            self._drop(Drop.STALE if term < self._term else Drop.UNASKED)
        return None

    def _on_append_reply(self, message: AppendReply) -> None:
        index = message.index
        if self._is_parting(message):
            return
        p = self._answering(message.term, message.follower, index)
        if p is None:
            return
        if message.lost != p.lost and not self._note_loss(p, message.lost):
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
            if p.rejected(index, guess, gap):
                self._flush = self._dirty = True
            return
        self._accept(p, index)

    def _note_loss(self, p: FollowerProgress, token: str, round_: int = 0) -> bool:
        """
        Record that a follower lost its log or has recovered; see `Changes`.

        :param token: loss token in the response.
        :param round_: heartbeat round being answered; 0 if there is none.
        :returns: whether the response refers to the follower's current log.
        """
        if token:
            if robot_of(token) != p.robot or len(token) > TOKEN_BYTES_MAX:
                self._drop(Drop.MALFORMED)
                return False
            p.lost_log(token, self._round)
            self._flush = self._dirty = True
        elif round_ > p.lost_round:
            # This answers a heartbeat that was sent after the loss was reported.
            p.lost = ''
        else:
            self._drop(Drop.STALE)
            return False
        self._group_voters()
        return True

    def _accept(self, p: FollowerProgress, index: int) -> None:
        moved = index > p.match
        p.accepted(index)
        if p.next <= self._log.last_index:
            # The window opened, or a probe found the match.
            self._flush = self._dirty = True
        if moved and index > self._log.commit:
            self._advance_commit()
        if p.sent_commit < self._log.commit:
            self._dirty = True

    def _on_heartbeat_reply(self, message: HeartbeatReply) -> None:
        p = self._answering(message.term, message.follower, message.match)
        if p is None:
            return
        if not 0 <= message.round <= self._round or not 0 <= message.priority <= NUMBER_MAX:
            self._drop(Drop.OUT_OF_RANGE)
            return
        if message.lost != p.lost and not self._note_loss(p, message.lost, message.round):
            return
        p.priority = message.priority
        if message.match > p.match:
            self._accept(p, message.match)
        if message.round:
            p.answered_at = self._now
            if self.in_transit(p.robot, p.flow is Flow.SNAPSHOT):
                p.mark_round = 0
        elif self._reports_gap(p, message.match):
            p.resend()
            self._flush = self._dirty = True
        if p.answered(message.round, message.match):
            self._flush = self._dirty = True
        self._on_round_answered()

    def _reports_gap(self, p: FollowerProgress, match: int) -> bool:
        """Return whether a learner's unsolicited response shows that appends were lost."""
        if p.robot not in self._learners.names or p.flow is not _REPLICATE:
            return False
        return 0 < match == p.match < p.next - 1 and not self._delayed(p)

    def _on_round_answered(self) -> None:
        """Handle a follower's response to a heartbeat round."""
