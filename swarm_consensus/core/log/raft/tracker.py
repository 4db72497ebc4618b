"""The leader's view of all its followers: their progress, their liveness and their quorums."""

from __future__ import annotations

from swarm_consensus.core.log.raft.config import NUMBER_MAX
from swarm_consensus.core.log.raft.learners import PATIENCE, Learners
from swarm_consensus.core.log.raft.progress import FollowerProgress
from swarm_consensus.core.log.raft.quorum import majority_value, voter_groups
from swarm_consensus.core.log.raft.state import RaftState
from swarm_consensus.core.log.raft.status import Drop, Role

# Placeholder for a voter that lost its log; it never acknowledges anything.
_LOST_VOTER = FollowerProgress('', 1, 0)


class ProgressTracker:
    """
    The followers of a leader.

    :ivar progress: progress by follower name; empty unless leading. A removed robot stays until the
        change is committed, so that it learns of its removal. `followers` and `names` are its
        values and keys.
    :ivar learners: send schedule of the learners.
    :ivar _voter_groups: voter progress, grouped by joint half. None represents the leader, whose
        match is its own persisted index.
    """

    def __init__(self, state: RaftState) -> None:
        self._state = state
        self._config = state.config
        self._log = state.log
        self.on_role_ending()

    def on_role_ending(self) -> None:
        """Forget the followers."""
        self.progress: dict[str, FollowerProgress] = {}
        self.followers: tuple[FollowerProgress, ...] = ()
        self.names: tuple[str, ...] = ()
        self._voter_groups: tuple[tuple[FollowerProgress | None, ...], ...] = ()
        self.learners = Learners(self._config)

    def track_members(self) -> None:
        """At the leader, track the progress of all other members; new ones start from scratch."""
        state = self._state
        if state.role is not Role.LEADER:
            return
        committed = state.memberships.at(self._log.commit)
        names = dict.fromkeys(state.membership.robots + committed.robots)
        names.pop(state.robot, None)
        next_index = self._log.last_index + 1
        known = self.progress
        self.progress = {
            name: known.get(name) or FollowerProgress(name, next_index, state.now) for name in names
        }
        self.followers = tuple(self.progress.values())
        self.names = tuple(names)
        learners = state.membership.learners
        self.learners.names = frozenset(learners).difference(state.membership.outgoing)
        self.group_voters()

    def group_voters(self) -> None:
        """Update the voter groups after a change of the members or of a loss token."""
        self._voter_groups = tuple(
            tuple(self._voter_progress(voter) for voter in half)
            for half in voter_groups(self._state.membership)
        )

    def _voter_progress(self, voter: str) -> FollowerProgress | None:
        if voter == self._state.robot:
            return None
        peer = self.progress[voter]
        return _LOST_VOTER if peer.lost else peer

    def timeout_ticks(self, peer: FollowerProgress) -> int:
        """Return the ticks of silence after which a follower counts as absent."""
        return self._config.election_ticks * (PATIENCE if peer.robot in self.learners.names else 1)

    def is_live(self, peer: FollowerProgress) -> bool:
        """Return whether a follower responds and has not lost its log."""
        return self._state.now - peer.heard_at < self.timeout_ticks(peer) and not peer.lost

    def recipients(self, group: list[FollowerProgress]) -> tuple[str, ...]:
        """Return the names of a group of followers."""
        if len(group) == len(self.followers):
            return self.names
        return tuple([peer.robot for peer in group])

    def validate_response(self, term: int, follower: str, index: int) -> FollowerProgress | None:
        """Return the follower's progress if its response is valid; otherwise count a drop."""
        state = self._state
        peer = self.progress.get(follower)
        if peer is not None and term == state.term:
            if 0 <= index <= self._log.last_index:
                peer.heard_at = state.now
                return peer
            state.count_drop(Drop.OUT_OF_RANGE)
            return None
        if not state.is_peer(follower) or not state.is_valid_term(term):
            return None
        if term > state.term:
            state.become_follower(term)
        else:
            state.count_drop(Drop.STALE if term < state.term else Drop.UNASKED)
        return None

    def is_quorum_active(self, grace_ticks: int = 0) -> bool:
        """Return whether a quorum, including this robot, responded within the election timeout."""
        state = self._state
        since = state.now - self._config.election_ticks - grace_ticks
        for group in self._voter_groups:
            # Voters that were heard, less those that were not. The status asks this on every tick.
            surplus = 0
            for peer in group:
                is_heard = peer is None or (peer.heard_at > since and peer is not _LOST_VOTER)
                surplus += 1 if is_heard else -1
            if surplus <= 0:
                return False
        return True

    def confirmed_round(self, own: int) -> int:
        """Return the latest round that a quorum has answered; the leader is at `own`."""
        return min(
            majority_value([own if peer is None else peer.round for peer in half])
            for half in self._voter_groups
        )

    def quorum_match(self) -> int:
        """Return the last index that is durable on a quorum."""
        own = self._log.persisted
        index = NUMBER_MAX
        for group in self._voter_groups:
            matches = sorted([own if peer is None else peer.match for peer in group])
            index = min(index, matches[(len(group) - 1) // 2])
        return index

    def silent_followers(self, ticks: int) -> list[str]:
        """Return the followers that have not responded for `ticks` ticks."""
        return [peer.robot for peer in self.followers if self._state.now - peer.heard_at >= ticks]

    @property
    def followers_without_log(self) -> tuple[str, ...]:
        """The followers that lost their logs and are not yet readmitted."""
        return tuple(peer.robot for peer in self.followers if peer.lost)
