"""
Election layer: pre-vote (thesis 3.4, 9.6) and voting (3.6.1).

A robot that loses contact with its leader first holds a pre-vote, which changes no term. Only with
a majority does it increment the term and request votes. A robot that is in contact with a leader
ignores both requests (6.2), so a partitioned robot cannot disrupt the others.

If a disk is restored from an older copy, the committed log can diverge. Neither branch is
overwritten: a robot never follows a leader whose log contradicts its committed entries. Robots that
agree continue together, and the others are effectively partitioned.

Between candidates with equal logs, the one with higher priority wins by denying the other its vote.
Liveness follows NuRaft and SOFAJRaft: the priority that a voter requires decays with each failed
round and is restored once a leader is known.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

from swarm_consensus.core.raft.config import NUMBER_MAX, RANK_DECAY_ROUNDS, RaftConfig
from swarm_consensus.core.raft.core import Core
from swarm_consensus.core.raft.effects import Send
from swarm_consensus.core.raft.entry import Restored
from swarm_consensus.core.raft.messages import AppendReply, Message, VoteReply, VoteRequest
from swarm_consensus.core.raft.quorum import Tally, halves, tally
from swarm_consensus.core.raft.status import Drop, LogConflict, Role

# Two partitions that continue from the same log pick the same term with a probability of 1 in this
# number.
TERMS_APART = 1000


class Election(Core):
    """
    Layer that runs elections.

    :ivar _votes: responses to this robot's campaign, including its own vote.
    :ivar _apart: whether the next campaign uses a random term that others are unlikely to reach.
    :ivar _contradictions: latest contradiction of each robot whose log conflicts with the local
        committed log.
    :ivar _shunned: leaders with a contradicting log, ignored until they send a consistent one;
        `_tell_from` is the earliest tick for the next report to the peers.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self._votes: dict[str, bool] = {}
        self._apart = False
        self._contradictions: dict[str, LogConflict] = {}
        self._shunned: set[str] = set()
        self._tell_from = 0
        super().__init__(config, restored, random)

    def _make_handlers(self) -> dict[type[Message], Callable[[Any], None]]:
        return super()._make_handlers() | {
            VoteRequest: self._on_vote_request,
            VoteReply: self._on_vote_reply,
        }

    @property
    def _may_campaign(self) -> bool:
        """
        Whether this robot is or may still be a voter, and has not lost its log.

        Its log may be the only one containing the change that demotes it. The others then cannot be
        elected, so it leads until the change is committed, without counting its own vote (thesis
        4.2.2).
        """
        return not self._lost and any(
            self._robot in membership.voters or self._robot in membership.outgoing
            for membership in self._memberships.last_two(self._log.commit)
        )

    def _tick_election(self) -> None:
        """Campaign when the leader has been silent for too long."""
        if self._now - self._timer >= self._timeout and self._may_campaign:
            self._campaign(pre=True)

    def _campaign(self, pre: bool, transfer: bool = False) -> None:
        """Request pre-votes or, without `pre`, start a new term and request votes."""
        if pre:
            self._enter(self._term, Role.PRE_CANDIDATE)
        else:
            ahead = 1 + self._random.randrange(TERMS_APART) if self._apart else 1
            self._enter(self._term + ahead, Role.CANDIDATE)
            self._vote = self._robot
            self._hard_state_changed = True
        self._votes = {self._robot: True}
        if tally(self._membership, self._votes) is Tally.WON:
            self._won()
            return
        voters = dict.fromkeys(voter for half in halves(self._membership) for voter in half)
        request = VoteRequest(
            self._term + 1 if pre else self._term,
            self._robot,
            self._log.last_index,
            self._log.last_term,
            pre,
            transfer,
            self._config.priority,
        )
        send = Send(tuple(voter for voter in voters if voter != self._robot), request)
        # Persist the self-vote first, or this robot could vote twice in a term after a crash.
        (self._send_now if pre else self._send_after).append(send)

    def _on_leader_known(self) -> None:
        self._apart = False
        super()._on_leader_known()

    def _won(self) -> None:
        if self._role is Role.PRE_CANDIDATE:
            self._campaign(pre=False)
        else:
            self._become_leader()

    def _become_leader(self) -> None:
        """Become the leader of this term. Higher layers add the leader's behavior."""
        self._enter(self._term, Role.LEADER)
        self._set_leader(self._robot)

    def _agrees(self, leader: str, leads: int, index: int, term: int) -> bool:
        """
        Return whether a leader's entry is consistent with the local committed log.

        :param leads: the leader's term.
        """
        log = self._log
        if not log.contradicts(index, term):
            if self._shunned:
                self._meet_again(leader)
            return True
        if leader == self._robot or leader not in self._known:
            # The caller drops and counts messages from an invalid sender.
            return True
        self._part_from(leader, leads, min(index, log.sealed), term)
        return False

    def _part_from(self, leader: str, leads: int, index: int, term: int) -> None:
        """
        Stop following a leader whose log contradicts the local committed entries.

        :param leads: the leader's term.
        :param index: index of the contradiction.
        :param term: term of the leader's entry at that index; 0 if unknown.
        """
        log = self._log
        here = max(log.term(index), 0)
        self._contradictions[leader] = LogConflict(leader, index, here, term)
        self._shunned.add(leader)
        self._drop(Drop.BELOW_COMMIT)
        if leads > self._term or leader == self._leader:
            self._become_follower(leads, '')
        if self._now >= self._tell_from:
            # Broadcast, and only rarely: a first-release leader would mistake this for a response.
            self._tell_from = self._now + self._config.election_ticks
            # If the entry was compacted, report the snapshot's last index instead.
            place = max(index, log.base_index)
            told = AppendReply(self._term, self._robot, True, place - 1, place, log.term(place))
            self._send_after.append(Send((), told))
            self._dirty = True

    def _meet_again(self, leader: str) -> None:
        """Stop ignoring a leader whose log may be consistent again."""
        self._shunned.discard(leader)
        self._contradictions.pop(leader, None)

    def keep_apart(self) -> None:
        """
        Report that unreachable robots may have continued from this robot's log.

        The next campaign then uses a term they are unlikely to reach, so that the logs can be
        distinguished by term.
        """
        self._apart = self._log.last_index > 0

    def _is_parting(self, message: AppendReply) -> bool:
        """
        Return whether a reply reports that a leader contradicts the sender's committed log.

        Such a reply has a hint after the rejected index, unlike any normal append response. It is
        recorded if it also contradicts the local committed log.
        """
        index, term = message.hint_index, message.hint_term
        if not message.rejected or index <= message.index:
            return False
        if self._log.contradicts(index, term):
            follower, here = message.follower, max(self._log.term(index), 0)
            self._contradictions[follower] = LogConflict(follower, index, here, term)
        return True

    # -- messages -----------------------------------------------------------------------------

    def _on_vote_request(self, message: VoteRequest) -> None:
        term, candidate = message.term, message.candidate
        if not self._is_peer(candidate) or not self._is_term(term):
            return
        if (
            not 0 <= message.last_term <= term
            or not 0 <= message.last_index <= NUMBER_MAX
            or not 0 <= message.priority <= NUMBER_MAX
        ):
            self._drop(Drop.OUT_OF_RANGE)
            return
        if term >= self._term and self._keeps_promise and not message.transfer:
            self._drop(Drop.LEADER_HEARD)
            return
        if term > self._term:
            if self._hears_leader and not message.transfer:
                self._drop(Drop.LEADER_HEARD)
                return
            if not message.pre:
                self._become_follower(term, '')
        if term >= self._term and self._would_vote(message):
            if not message.pre:
                self._vote = candidate
                self._hard_state_changed = True
                self._timer = self._now
            # Reply with the request's term: ours may be lower and would look stale.
            reply = VoteReply(term, self._robot, True, message.pre)
        else:
            # Reply with our term, so that a lagging candidate can catch up.
            reply = VoteReply(self._term, self._robot, False, message.pre)
        self._send_after.append(Send((candidate,), reply))
        self._dirty = True

    def _would_vote(self, message: VoteRequest) -> bool:
        """Return whether the vote is still available and the candidate is eligible."""
        if self._lost:
            # Before losing its log, this robot may have voted in this term or acknowledged entries.
            return False
        log = self._log
        if not log.up_to_date(message.last_index, message.last_term):
            return False
        if message.term == self._term:
            if self._vote == message.candidate:
                return True
            if self._vote or self._leader:
                return False
        # Learners also vote on request: the candidate may know of a promotion that the learner has
        # not seen yet.
        if message.transfer:
            # The leader chose this candidate, so priority does not apply.
            return True
        longer = (message.last_term, message.last_index) > (log.last_term, log.last_index)
        return longer or message.priority >= self._rank

    @property
    def _rank(self) -> int:
        """Minimum priority required of a candidate whose log equals this robot's."""
        rank = self._config.priority
        if not rank or not self._may_campaign:
            # A robot that cannot lead has no reason to wait for a better candidate.
            return 0
        if self._leader:
            return rank
        rounds = (self._now - self._orphaned_at) // (2 * self._config.election_ticks)
        return rank * max(0, RANK_DECAY_ROUNDS - rounds) // RANK_DECAY_ROUNDS

    def _on_vote_reply(self, message: VoteReply) -> None:
        term = message.term
        # A voter still in term 0 can refuse because of its priority or a lost log.
        first = term == 0 and not message.granted
        if not self._is_peer(message.voter) or not (first or self._is_term(term)):
            return
        if message.pre and message.granted:
            asked = self._role is Role.PRE_CANDIDATE and term == self._term + 1
        elif term > self._term and not message.granted:
            self._become_follower(term, '')
            return
        else:
            role = Role.PRE_CANDIDATE if message.pre else Role.CANDIDATE
            asked = self._role is role and term == self._term
        if not asked:
            self._drop(Drop.STALE if term <= self._term else Drop.UNASKED)
            return
        self._votes.setdefault(message.voter, message.granted)
        result = tally(self._membership, self._votes)
        if result is Tally.WON:
            self._won()
        elif result is Tally.LOST:
            self._become_follower(self._term, '')
