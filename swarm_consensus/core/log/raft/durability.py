"""
Tracks the state that each peer has acknowledged as durable.

A robot persists state before reporting it, so each vote, acknowledgement and campaign reveals how
far its disk had advanced. A booting robot receives this information (core/members/past.py) and
uses it to detect that its disk was restored from an older copy.

Within a term, a robot votes once and its log follows the leader's, and terms only increase. So
(term, index) orders all states of one disk. The information is exact as far as this robot received
it, and is not persisted.
"""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.changes import robot_of_token
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.log.raft.following import LogFollower
from swarm_consensus.core.log.raft.messages import VoteReply, VoteRequest
from swarm_consensus.core.log.raft.state import RaftState
from swarm_consensus.core.log.raft.tracker import ProgressTracker


@value
class AcknowledgedState:
    """
    State that a robot has acknowledged as durable, so its disk must contain it.

    :param term: a term that the robot reached.
    :param vote: its vote in that term; '' if unknown.
    :param index: index of an entry that it had in that term; 0 if unknown.
    :param index_term: term of that entry; 0 if no longer known.
    """

    term: int = 0
    vote: str = ''
    index: int = 0
    index_term: int = 0


_NOTHING = AcknowledgedState()


def is_on_disk(acknowledged: AcknowledgedState, restored: Restored) -> bool:
    """Return whether the restored state contains everything that was acknowledged."""
    hard_state = restored.hard_state
    snapshot = restored.snapshot
    if hard_state.term != acknowledged.term:
        return hard_state.term > acknowledged.term
    if acknowledged.vote and hard_state.vote != acknowledged.vote:
        return False
    place = acknowledged.index - 1 - (0 if snapshot is None else snapshot.mark.index)
    if place < 0:
        return True
    entries = restored.entries
    return place < len(entries) and acknowledged.index_term in (0, entries[place].term)


def _merge(old: AcknowledgedState, new: AcknowledgedState) -> AcknowledgedState:
    """Merge two acknowledged states of the same robot."""
    if old.term != new.term:
        return max(old, new, key=lambda each: each.term)
    longer = max(old, new, key=lambda each: each.index)
    return AcknowledgedState(old.term, old.vote or new.vote, longer.index, longer.index_term)


class PeerDurabilityTracker:
    """
    The acknowledged state of each peer.

    :ivar _recorded: each robot's state from earlier terms or from its vote.
    :ivar _readmitted: log-loss tokens (HardState.lost) of robots whose earlier state is void.
    """

    def __init__(self, state: RaftState, tracker: ProgressTracker, follower: LogFollower) -> None:
        self._state = state
        self._tracker = tracker
        self._follower = follower
        self._recorded: dict[str, AcknowledgedState] = {}
        self._readmitted = state.membership.readmitted

    def acknowledged_state(self, robot: str) -> AcknowledgedState:
        """Return the state that another robot is known to have acknowledged."""
        return _merge(self._recorded.get(robot, _NOTHING), self._current_state(robot))

    def _current_state(self, robot: str) -> AcknowledgedState:
        """Return a robot's state in the term that this robot leads or follows."""
        peer = self._tracker.progress.get(robot)
        if peer is not None:
            return self._make_state('', 0 if peer.lost else peer.match)
        if robot == self._state.leader and robot != self._state.robot:
            # A leader reports a commit only once it is durable on its disk
            # (core/log/runtime/raft_driver.py).
            return self._make_state(robot, self._follower.confirmed_commit)
        return _NOTHING

    def _make_state(self, vote: str, index: int) -> AcknowledgedState:
        if not index and not vote:
            return _NOTHING
        return AcknowledgedState(self._state.term, vote, index, max(0, self._state.log.term(index)))

    def _record(self, robot: str, acknowledged: AcknowledgedState) -> None:
        self._recorded[robot] = _merge(self._recorded.get(robot, _NOTHING), acknowledged)

    def on_vote_request(self, message: VoteRequest) -> None:
        """Record a candidate's vote for itself; call this after the term is updated."""
        state = self._state
        if (
            not message.pre
            and message.term == state.term
            and message.candidate in state.known_robots
        ):
            self._record(message.candidate, AcknowledgedState(message.term, message.candidate))

    def on_vote_reply(self, message: VoteReply) -> None:
        """Record a vote for this robot."""
        if message.granted and not message.pre and message.term == self._state.term:
            self._record(message.voter, AcknowledgedState(message.term, self._state.robot))

    def on_role_ending(self) -> None:
        """Record the states of this term, before the replication progress is discarded."""
        for robot in (*self._tracker.names, self._state.leader):
            acknowledged = self._current_state(robot)
            if acknowledged.term:
                self._record(robot, acknowledged)

    def on_membership(self) -> None:
        """Forget the states of robots that were readmitted after losing their logs."""
        readmitted = self._state.membership.readmitted
        for token in set(readmitted).difference(self._readmitted):
            self._recorded.pop(robot_of_token(token), None)
        self._readmitted = readmitted
