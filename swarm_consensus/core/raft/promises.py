"""
Layer that tracks what peers' disks must contain, based on their messages.

A robot persists state before reporting it, so each vote, acknowledgement and campaign reveals how
far its disk had advanced. A booting robot receives this information (core/membership/past.py) and
uses it to detect that its disk was restored from an older copy.

Within a term, a robot votes once and its log follows the leader's, and terms only increase. So
(term, index) orders all states of one disk. The information is exact as far as this robot received
it, and is not persisted.
"""

from __future__ import annotations

from random import Random

from swarm_consensus.core.base.values import value
from swarm_consensus.core.raft.changes import robot_of
from swarm_consensus.core.raft.config import RaftConfig
from swarm_consensus.core.raft.entry import Membership, Restored
from swarm_consensus.core.raft.messages import VoteReply, VoteRequest
from swarm_consensus.core.raft.reconfiguration import Changes


@value
class Promise:
    """
    State that a robot's disk must contain.

    :param term: a term that the robot reached.
    :param vote: its vote in that term; '' if unknown.
    :param index: index of an entry that it had in that term; 0 if unknown.
    :param index_term: term of that entry; 0 if no longer known.
    """

    term: int = 0
    vote: str = ''
    index: int = 0
    index_term: int = 0


def is_kept(promise: Promise, restored: Restored) -> bool:
    """Return whether the restored state contains everything that was promised."""
    hard_state, snapshot = restored.hard_state, restored.snapshot
    if hard_state.term != promise.term:
        return hard_state.term > promise.term
    if promise.vote and hard_state.vote != promise.vote:
        return False
    place = promise.index - 1 - (0 if snapshot is None else snapshot.mark.index)
    if place < 0:
        return True
    entries = restored.entries
    return place < len(entries) and promise.index_term in (0, entries[place].term)


def _joined(old: Promise, new: Promise) -> Promise:
    """Merge two promises of the same robot."""
    if old.term != new.term:
        return max(old, new, key=lambda each: each.term)
    longer = max(old, new, key=lambda each: each.index)
    return Promise(old.term, old.vote or new.vote, longer.index, longer.index_term)


class Promises(Changes):
    """
    Layer that tracks the promises of peers.

    :ivar _promises: each robot's promises from earlier terms or from its vote.
    :ivar _led: the last term that this robot led.
    :ivar _followed: the last leader that this robot followed, and its term.
    :ivar _dealt_with: log-loss tokens (HardState.lost) of robots whose earlier promises are void.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self._promises: dict[str, Promise] = {}
        self._led = 0
        self._followed = ('', 0)
        self._dealt_with: frozenset[str] = frozenset()
        super().__init__(config, restored, random)

    @property
    def forgetful(self) -> tuple[str, ...]:
        """At the leader, the robots that lost their logs and are not yet readmitted."""
        return tuple(p.robot for p in self._followers if p.lost)

    def promise_of(self, robot: str) -> Promise:
        """Return the state that another robot's disk is known to need."""
        return _joined(self._promises.get(robot, Promise()), self._present(robot))

    def _present(self, robot: str) -> Promise:
        """Return a robot's promise in the term that this robot leads or follows."""
        p = self._progress.get(robot)
        if p is not None:
            return self._at(self._led, '', 0 if p.lost else p.match)
        leader, term = self._followed
        if robot == leader and robot != self._robot:
            # A leader reports a commit only once it is durable on its disk
            # (core/runtime/raft_driver.py).
            return self._at(term, leader, min(self._leader_commit, self._matched))
        return Promise()

    def _at(self, term: int, vote: str, index: int) -> Promise:
        if not index and not vote:
            return Promise()
        return Promise(term, vote, index, max(0, self._log.term(index)))

    def _note(self, robot: str, promise: Promise) -> None:
        self._promises[robot] = _joined(self._promises.get(robot, Promise()), promise)

    # -- incoming messages -------------------------------------------------------------------------

    def _on_vote_request(self, message: VoteRequest) -> None:
        super()._on_vote_request(message)
        if not message.pre and message.term == self._term and message.candidate in self._known:
            self._note(message.candidate, Promise(message.term, message.candidate))

    def _on_vote_reply(self, message: VoteReply) -> None:
        if message.granted and not message.pre and message.term == self._term:
            self._note(message.voter, Promise(message.term, self._robot))
        super()._on_vote_reply(message)

    def _become_leader(self) -> None:
        super()._become_leader()
        self._led = self._term

    def _on_leader_known(self) -> None:
        super()._on_leader_known()
        self._followed = (self._leader, self._term)

    def _on_new_term(self) -> None:
        for robot in {*self._progress, self._followed[0]}:
            promise = self._present(robot)
            if promise.term:
                self._note(robot, promise)
        self._followed = ('', 0)
        super()._on_new_term()

    def _take_membership(self) -> None:
        super()._take_membership()
        membership: Membership = self._membership
        for token in membership.readmitted:
            if token not in self._dealt_with:
                self._promises.pop(robot_of(token), None)
        self._dealt_with = frozenset(membership.readmitted)
