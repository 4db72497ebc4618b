"""
Detection of leaders whose log contradicts the local committed entries.

If a disk is restored from an older copy, the committed log can diverge. Neither branch is
overwritten: a robot never follows a leader whose log contradicts its committed entries. It tells
the caller, which halts both sides.
"""

from __future__ import annotations

from swarm_consensus.core.log.raft.state import RaftHost, RaftState
from swarm_consensus.core.log.raft.status import Drop, LogConflict


class ConflictTracker:
    """
    The robots whose logs conflict with the local committed log.

    :ivar ignored_leaders: leaders with a conflicting log, ignored until they send a consistent one.
    """

    def __init__(self, state: RaftState, host: RaftHost) -> None:
        self._state = state
        self._host = host
        self.ignored_leaders: set[str] = set()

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
        self._host.on_conflict(LogConflict(leader, index, max(state.log.term(index), 0), term))
        self.ignored_leaders.add(leader)
        state.count_drop(Drop.BELOW_COMMIT)
        if leader_term > state.term or leader == state.leader:
            state.become_follower(leader_term)

    def stop_ignoring(self, leader: str) -> None:
        """Stop ignoring a leader whose log may be consistent again."""
        self.ignored_leaders.discard(leader)

    def on_other_log(self, robot: str) -> None:
        """Report a peer whose log has another id."""
        self._state.count_drop(Drop.OTHER_LOG)
        self._host.on_conflict(LogConflict(robot, 0, 0, 0))
