"""
Detection of leaders whose log contradicts the local committed entries.

If a disk is restored from an older copy, the committed log can diverge. Neither branch is
overwritten: a robot never follows a leader whose log contradicts its committed entries. Robots that
agree continue together, and the others are effectively partitioned.
"""

from __future__ import annotations

from swarm_consensus.core.raft.effects import Send
from swarm_consensus.core.raft.messages import AppendReply
from swarm_consensus.core.raft.state import RaftState
from swarm_consensus.core.raft.status import Drop, LogConflict


class ConflictTracker:
    """
    The robots whose logs conflict with the local committed log.

    :ivar latest: latest conflict of each such robot.
    :ivar ignored_leaders: leaders with a conflicting log, ignored until they send a consistent one.
    :ivar _report_at: earliest tick for the next report to the peers.
    """

    def __init__(self, state: RaftState) -> None:
        self._state = state
        self.latest: dict[str, LogConflict] = {}
        self.ignored_leaders: set[str] = set()
        self._report_at = 0

    def check_entry(self, leader: str, leader_term: int, index: int, term: int) -> bool:
        """Return whether a leader's entry is consistent with the local committed log."""
        state = self._state
        if not state.log.contradicts_committed(index, term):
            if self.ignored_leaders:
                self.stop_ignoring(leader)
            return True
        if leader == state.robot or leader not in state.known_robots:
            # The caller drops and counts messages from an invalid sender.
            return True
        self.ignore_leader(leader, leader_term, min(index, state.log.highest_commit), term)
        return False

    def ignore_leader(self, leader: str, leader_term: int, index: int, term: int) -> None:
        """
        Stop following a leader whose log contradicts the local committed entries.

        :param index: index of the contradiction.
        :param term: term of the leader's entry at that index; 0 if unknown.
        """
        state = self._state
        log = self._state.log
        self._record(leader, index, term)
        self.ignored_leaders.add(leader)
        state.count_drop(Drop.BELOW_COMMIT)
        if leader_term > state.term or leader == state.leader:
            state.become_follower(leader_term)
        if state.now >= self._report_at:
            # The report is a broadcast, so it is sent rarely.
            self._report_at = state.now + state.config.election_ticks
            # If the entry was compacted, report the snapshot's last index instead.
            place = max(index, log.base_index)
            report = AppendReply(
                term=state.term,
                follower=state.robot,
                rejected=True,
                index=place - 1,
                hint_index=place,
                hint_term=log.term(place),
            )
            state.effects.send_after.append(Send((), report))
            state.dirty = True

    def stop_ignoring(self, leader: str) -> None:
        """Stop ignoring a leader whose log may be consistent again."""
        self.ignored_leaders.discard(leader)
        self.latest.pop(leader, None)

    def on_rejection(self, message: AppendReply) -> bool:
        """
        Return whether a rejection reports that a leader contradicts the sender's committed log.

        Such a report has a hint after the rejected index, unlike any normal append response. It is
        recorded if it also contradicts the local committed log.
        """
        if message.hint_index <= message.index:
            return False
        if self._state.log.contradicts_committed(message.hint_index, message.hint_term):
            self._record(message.follower, message.hint_index, message.hint_term)
        return True

    def _record(self, robot: str, index: int, term: int) -> None:
        self.latest[robot] = LogConflict(robot, index, max(self._state.log.term(index), 0), term)
