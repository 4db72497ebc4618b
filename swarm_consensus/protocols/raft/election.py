"""
Second floor: elections with pre-vote (thesis 3.4, 9.6) and the vote (3.6.1).

A robot that stops hearing its leader first asks whether it could win, which changes no term
anywhere; only a majority of yes makes it raise the term and ask for votes. Whoever still hears a
leader answers neither question (6.2), so a robot that was cut off cannot disturb the others.

Where a disk was put back to an older copy, what was committed can come to have two continuations.
Nobody overwrites one of them: a robot follows no leader whose log contradicts what is committed
here. So those that agree go on together, and the others are as cut off.

Of two candidates with equal logs the one of higher rank is to lead: it refuses the other its
vote. The rule for liveness is that of NuRaft and SOFAJRaft: what a voter asks of a candidate
falls with each round that elects nobody, and is back in full once a leader is known.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

from swarm_consensus.protocols.raft.config import NUMBER_MAX, RANK_DECAY_ROUNDS, RaftConfig
from swarm_consensus.protocols.raft.core import Core
from swarm_consensus.protocols.raft.effects import Send
from swarm_consensus.protocols.raft.entry import Restored
from swarm_consensus.protocols.raft.messages import AppendReply, Message, VoteReply, VoteRequest
from swarm_consensus.protocols.raft.quorum import Tally, halves, tally
from swarm_consensus.protocols.raft.status import Contradiction, Drop, Role

# Two parts of a swarm that went on from one log, and do not know of each other, come to different
# terms but once in so many times.
TERMS_APART = 1000


class Election(Core):
    """
    Elections.

    :ivar _votes: answers to this robot's campaign, its own among them.
    :ivar _apart: the next term that this robot campaigns in is to be one that nobody else comes to.
    :ivar _contradictions: of each robot whose log contradicts what is committed here, the latest.
    :ivar _shunned: the leaders among them: until they send a log that does not, they are none to
        follow; `_tell_from`: when the others are told of it again.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self._votes: dict[str, bool] = {}
        self._apart = False
        self._contradictions: dict[str, Contradiction] = {}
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
        Whether this robot is, or may yet be, a voter, and has kept its promises.

        Its log may be the only one with the change that takes its vote: then the others cannot
        be elected, and it leads until that is committed (thesis 4.2.2). Its own vote does not
        count there.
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
        """Ask the voters; without `pre` in a new term, voting for itself first."""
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
        # The vote for itself must outlive a crash, or this robot could vote twice in a term.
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
        """Lead the term. The floors above add what a leader does."""
        self._enter(self._term, Role.LEADER)
        self._set_leader(self._robot)

    def _agrees(self, leader: str, leads: int, index: int, term: int) -> bool:
        """
        Return whether a leader with an entry of this term has all that is committed here.

        :param leads: the term in which it leads.
        """
        log = self._log
        if not log.contradicts(index, term):
            if self._shunned:
                self._meet_again(leader)
            return True
        if leader == self._robot or leader not in self._known:
            # It is counted for what it is.
            return True
        self._part_from(leader, leads, min(index, log.sealed), term)
        return False

    def _part_from(self, leader: str, leads: int, index: int, term: int) -> None:
        """
        Follow a leader no more whose log contradicts what is committed here.

        :param leads: the term in which it leads.
        :param index: the place where it does.
        :param term: of its entry there; 0: not known.
        """
        log = self._log
        here = max(log.term(index), 0)
        self._contradictions[leader] = Contradiction(leader, index, here, term)
        self._shunned.add(leader)
        self._drop(Drop.BELOW_COMMIT)
        if leads > self._term or leader == self._leader:
            self._become_follower(leads, '')
        if self._now >= self._tell_from:
            # To all, and seldom: a leader of the first release would take it for an answer.
            self._tell_from = self._now + self._config.election_ticks
            # Where the entry is under a snapshot, the end of that stands for it.
            place = max(index, log.base_index)
            told = AppendReply(self._term, self._robot, True, place - 1, place, log.term(place))
            self._send_after.append(Send((), told))
            self._dirty = True

    def _meet_again(self, leader: str) -> None:
        """Listen to a leader that may not contradict this log any more."""
        self._shunned.discard(leader)
        self._contradictions.pop(leader, None)

    def keep_apart(self) -> None:
        """
        Say that robots that are not heard may have gone on from the log that this one has.

        It then begins a term that they hardly come to, so that the terms tell two logs apart.
        """
        self._apart = self._log.last_index > 0

    def _is_parting(self, message: AppendReply) -> bool:
        """
        Return whether a robot says that a leader contradicts what it has committed.

        As it names a place behind the one that it rejects, which no answer to an append does. It
        is noted where that place is committed here otherwise.
        """
        index, term = message.hint_index, message.hint_term
        if not message.rejected or index <= message.index:
            return False
        if self._log.contradicts(index, term):
            follower, here = message.follower, max(self._log.term(index), 0)
            self._contradictions[follower] = Contradiction(follower, index, here, term)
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
            # The term of the question, not our own: we may be behind, and would seem stale.
            reply = VoteReply(term, self._robot, True, message.pre)
        else:
            # Our term frees a candidate that is behind.
            reply = VoteReply(self._term, self._robot, False, message.pre)
        self._send_after.append(Send((candidate,), reply))
        self._dirty = True

    def _would_vote(self, message: VoteRequest) -> bool:
        """Return whether the vote of the term is free for this candidate, and it is fit."""
        if self._lost:
            # It may have voted in this term, or have acknowledged more than its log shows.
            return False
        log = self._log
        if not log.up_to_date(message.last_index, message.last_term):
            return False
        if message.term == self._term:
            if self._vote == message.candidate:
                return True
            if self._vote or self._leader:
                return False
        # A learner votes too when it is asked: the candidate may know of a promotion that it
        # does not know of yet.
        if message.transfer:
            # The leader wants just this one.
            return True
        longer = (message.last_term, message.last_index) > (log.last_term, log.last_index)
        return longer or message.priority >= self._rank

    @property
    def _rank(self) -> int:
        """What this robot asks of a candidate whose log equals its own."""
        rank = self._config.priority
        if not rank or not self._may_campaign:
            # Who cannot lead has no reason to wait for better than what there is.
            return 0
        if self._leader:
            return rank
        rounds = (self._now - self._orphaned_at) // (2 * self._config.election_ticks)
        return rank * max(0, RANK_DECAY_ROUNDS - rounds) // RANK_DECAY_ROUNDS

    def _on_vote_reply(self, message: VoteReply) -> None:
        term = message.term
        # A voter that has seen no term yet can refuse for its rank, or for the log that it lost.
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
