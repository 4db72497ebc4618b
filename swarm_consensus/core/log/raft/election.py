"""
Elections: pre-vote (thesis 3.4, 9.6) and voting (3.6.1).

A robot that loses contact with its leader first holds a pre-vote, which changes no term. Only with
a majority does it increment the term and request votes. A robot that is in contact with a leader
ignores both requests (6.2), so a partitioned robot cannot disrupt the others.

Between candidates with equal logs, the one with higher priority wins by denying the other its vote.
Liveness follows NuRaft and SOFAJRaft: the priority that a voter requires decays with each failed
round and is restored once a leader is known.

The caller may *suspect* the leader before the timeout. The robot then holds an early pre-vote, in
which it keeps its role and its leader, and it answers other candidates. Only a majority of
suspecting voters can thus start an election. They all ask at once, so each yields to the candidate
with the best log, priority and name. Like a timeout, a wrong suspicion cannot harm the log. It
would break the promise behind a lease (reads.py), so with leases the leader must have left.
"""

from __future__ import annotations

from random import Random

from swarm_consensus.core.log.raft.config import NUMBER_MAX, RANK_DECAY_ROUNDS
from swarm_consensus.core.log.raft.effects import Send
from swarm_consensus.core.log.raft.identity import LogIdentity
from swarm_consensus.core.log.raft.messages import VoteReply, VoteRequest
from swarm_consensus.core.log.raft.outsiders import Outsiders
from swarm_consensus.core.log.raft.quorum import Tally, tally, voter_groups
from swarm_consensus.core.log.raft.state import RaftState
from swarm_consensus.core.log.raft.status import Drop, Role

# Two partitions that continue from the same log pick the same term with a probability of 1 in this
# number.
TERMS_APART = 1000
# A suspicion, and the pause for a better candidate, last this long; both are renewed on every tick.
SUSPICION_TICKS = 2


class Elector:
    """
    This robot's campaigns and votes.

    :ivar timeout: ticks without leader contact until the next campaign.
    :ivar last_leader: the newest leader known in this boot, even of an earlier term; or ''.
    :ivar _votes: responses to this robot's campaign, including its own vote.
    :ivar _randomizes_term: whether the next campaign uses a random term that others are unlikely to
        reach.
    :ivar _promised_at: for leases, the tick of the last contact with an earlier term's leader, or
        of the boot, since there may have been contact just before it.
    :ivar _leaderless_since: tick since which no leader is known; valid only while there is none.
    :ivar _suspected_until: tick at which the suspicion of the leader ends.
    :ivar _early_votes: the votes of the early pre-vote; empty if there is none.
    :ivar _yield_until: tick before which this robot holds no early pre-vote.
    """

    def __init__(
        self, state: RaftState, outsiders: Outsiders, identity: LogIdentity, random: Random
    ) -> None:
        self._state = state
        self._config = state.config
        self._log = state.log
        self._outsiders = outsiders
        self._identity = identity
        self._random = random
        self.timeout = self._draw_timeout()
        self._votes: dict[str, bool] = {}
        self._randomizes_term = False
        # A robot still in term 0 has never had contact with a leader.
        self._promised_at = 0 if state.term else -state.config.election_ticks
        self._leaderless_since = 0
        self.last_leader = ''
        self._suspected_until = 0
        self._early_votes: dict[str, bool] = {}
        self._yield_until = 0

    def on_role_ending(self) -> None:
        """Record the last contact with the leader, and draw a new timeout."""
        if self._state.leader:
            self._leaderless_since = self._state.now
            self._promised_at = self._state.timer_reset_at
        self.timeout = self._draw_timeout()
        self._early_votes = {}

    def on_leader_known(self) -> None:
        """Return to consecutive terms, and end a suspicion of the previous leader."""
        self._randomizes_term = False
        self.last_leader = self._state.leader
        self._suspected_until = 0

    def randomize_next_term(self) -> None:
        """Use a random term for the next campaign, if there is a log that could diverge."""
        # Unreachable robots that continued from this log are unlikely to reach that term.
        self._randomizes_term = self._log.last_index > 0

    def _draw_timeout(self) -> int:
        """Return a random timeout, so that robots do not campaign simultaneously."""
        ticks = self._config.election_ticks
        grace = self._config.grace_ticks
        return ticks + grace + self._random.randrange(ticks - grace)

    # -- campaigning --------------------------------------------------------------------------

    @property
    def _may_campaign(self) -> bool:
        """
        Whether this robot is or may still be a voter, and has not lost its log.

        Its log may be the only one containing the change that demotes it. The others then cannot be
        elected, so it leads until the change is committed, without counting its own vote (thesis
        4.2.2).
        """
        state = self._state
        if state.lost or state.is_halted or not self._identity.may_lead:
            return False
        return any(
            state.robot in membership.voters or state.robot in membership.outgoing
            for membership in state.memberships.last_two(self._log.commit)
        )

    def tick(self) -> None:
        """Campaign when the leader has been silent for too long."""
        if self._outsiders.waiting:
            if self._outsiders.check_wait_timeout():
                self._on_campaign_won()
            else:
                self._outsiders.query_silent_voters(self._votes)
        elif self._state.now - self._state.timer_reset_at >= self.timeout:
            if self._may_campaign:
                self._campaign(pre=True)
                self._outsiders.query_non_voters()
            else:
                self._outsiders.query_random_peers()

    def on_timeout_now(self) -> None:
        """Campaign at the leader's request."""
        if self._may_campaign:
            # Skip the pre-vote: the leader has verified that this robot can win.
            self._campaign(pre=False, transfer=True)
        else:
            self._state.count_drop(Drop.UNASKED)

    def suspect_leader(self, has_left: bool) -> None:
        """
        Suspect `last_leader`, and ask the voters whether they do too; repeat this on every tick.

        :param has_left: whether it has certainly stopped, and so serves no reads from its lease.
        """
        state = self._state
        may_hold_lease = self._config.clock_drift_percent >= 0 and not has_left
        if self.last_leader in ('', state.robot) or may_hold_lease:
            return
        if not self._suspects_leader:
            self._early_votes = {}
        self._suspected_until = state.now + SUSPICION_TICKS
        # A candidate without a log must first wait for the robots that may hold one (outsiders.py).
        may_ask = self._may_campaign and self._log.last_index and state.now >= self._yield_until
        if may_ask and state.role is not Role.PRE_CANDIDATE:
            self._early_votes[state.robot] = True
            self._request_votes(pre=True)

    @property
    def _suspects_leader(self) -> bool:
        return self._state.now < self._suspected_until

    def _yield_for(self, ticks: int) -> None:
        """Leave the early pre-vote to an election that is under way."""
        self._early_votes = {}
        self._yield_until = max(self._yield_until, self._state.now + ticks)

    def _campaign(self, pre: bool, transfer: bool = False) -> None:
        """Request pre-votes or, without `pre`, start a new term and request votes."""
        state = self._state
        if pre:
            state.enter_role(state.term, Role.PRE_CANDIDATE)
        else:
            ahead = 1 + self._random.randrange(TERMS_APART) if self._may_fork else 1
            state.enter_role(state.term + ahead, Role.CANDIDATE)
            state.vote_for(state.robot)
            self._yield_for(self._config.heartbeat_ticks)
        self._votes = {state.robot: True}
        if tally(state.membership, self._votes) is Tally.WON:
            self._on_campaign_won()
        else:
            self._request_votes(pre, transfer)

    @property
    def _may_fork(self) -> bool:
        """Whether other robots may have continued from this log without this robot."""
        state = self._state
        # A voter that this log takes for new may have had a disk before (identity.py).
        has_new_voter = not set(state.membership.unstarted).isdisjoint(state.membership.voters)
        return self._randomizes_term or (has_new_voter and state.is_founded)

    def _request_votes(self, pre: bool, transfer: bool = False) -> None:
        state = self._state
        voters = dict.fromkeys(voter for half in voter_groups(state.membership) for voter in half)
        request = VoteRequest(
            term=state.term + 1 if pre else state.term,
            candidate=state.robot,
            last_index=self._log.last_index,
            last_term=self._log.last_term,
            pre=pre,
            transfer=transfer,
            priority=self._config.priority,
            log_id=state.log_id,
            is_founded=state.is_founded,
        )
        # Persist the self-vote first, or this robot could vote twice in a term after a crash.
        queue = state.effects.send_now if pre else state.effects.send_after
        if others := tuple(voter for voter in voters if voter != state.robot):
            queue.append(Send(others, request))
        state.dirty = True

    def _on_campaign_won(self) -> None:
        state = self._state
        if state.role is not Role.PRE_CANDIDATE:
            state.enter_role(state.term, Role.LEADER, state.robot)
        elif not self._outsiders.must_await_responses(self._votes):
            self._campaign(pre=False)

    def on_vote_reply(self, message: VoteReply) -> None:
        """Count a vote."""
        state = self._state
        term = message.term
        # A voter still in term 0 can refuse because of its priority or a lost log.
        first = term == 0 and not message.granted
        if not state.is_peer(message.voter) or not (first or state.is_valid_term(term)):
            return
        if message.pre and message.granted:
            if self._early_votes and self._suspects_leader and term == state.term + 1:
                self._count_early_vote(message.voter)
                return
            asked = state.role is Role.PRE_CANDIDATE and term == state.term + 1
        elif term > state.term and not message.granted:
            state.become_follower(term)
            return
        else:
            role = Role.PRE_CANDIDATE if message.pre else Role.CANDIDATE
            asked = state.role is role and term == state.term
        if not asked:
            state.count_drop(Drop.STALE if term <= state.term else Drop.UNASKED)
            return
        self._votes.setdefault(message.voter, message.granted)
        result = tally(state.membership, self._votes)
        if result is Tally.WON:
            self._on_campaign_won()
        elif result is Tally.LOST:
            state.become_follower(state.term)

    def _count_early_vote(self, voter: str) -> None:
        self._early_votes[voter] = True
        if tally(self._state.membership, self._early_votes) is Tally.WON:
            self._campaign(pre=False)

    # -- voting -------------------------------------------------------------------------------

    def on_vote_request(self, message: VoteRequest) -> None:
        """Grant, deny or ignore a request for a vote."""
        state = self._state
        term = message.term
        candidate = message.candidate
        if not state.is_peer(candidate) or not state.is_valid_term(term):
            return
        if (
            not 0 <= message.last_term <= term
            or not 0 <= message.last_index <= NUMBER_MAX
            or not 0 <= message.priority <= NUMBER_MAX
        ):
            state.count_drop(Drop.OUT_OF_RANGE)
            return
        promised = term >= state.term and self._is_bound_by_lease
        trusts_leader = state.has_leader_contact and not self._suspects_leader
        if (promised or (term > state.term and trusts_leader)) and not message.transfer:
            state.count_drop(Drop.LEADER_HEARD)
            return
        if term > state.term and not message.pre:
            state.become_follower(term)
        if term >= state.term and self._would_vote(message):
            if not message.pre:
                state.vote_for(candidate)
                state.timer_reset_at = state.now
            self._yield_for(SUSPICION_TICKS if message.pre else self._config.heartbeat_ticks)
            # Reply with the request's term: ours may be lower and would look stale.
            reply = VoteReply(term, state.robot, granted=True, pre=message.pre)
        else:
            # Reply with our term, so that a lagging candidate can catch up.
            reply = VoteReply(state.term, state.robot, granted=False, pre=message.pre)
        state.effects.send_after.append(Send((candidate,), reply))
        state.dirty = True

    def _would_vote(self, message: VoteRequest) -> bool:
        """Return whether the vote is still available and the candidate is eligible."""
        state = self._state
        log = self._log
        if state.lost:
            # Before losing its log, this robot may have voted in this term or acknowledged entries.
            return False
        if self._outsiders.forbids_vote(message):
            return False
        if not log.is_up_to_date(message.last_index, message.last_term):
            return False
        if message.term == state.term:
            if state.vote == message.candidate:
                return True
            if state.vote or state.leader:
                return False
        # Learners also vote on request: the candidate may know of a promotion that the learner has
        # not seen yet.
        if message.transfer:
            # The leader chose this candidate, so priority does not apply.
            return True
        longer = (message.last_term, message.last_index) > (log.last_term, log.last_index)
        if longer:
            return True
        if message.pre and self._suspects_leader and self._may_campaign:
            # Among equal logs, the higher priority wins, and then the earlier name.
            return (message.priority, state.robot) > (self._config.priority, message.candidate)
        return message.priority >= self._required_priority

    @property
    def _required_priority(self) -> int:
        """Minimum priority required of a candidate whose log equals this robot's."""
        rank = self._config.priority
        if not rank or not self._may_campaign:
            # A robot that cannot lead has no reason to wait for a better candidate.
            return 0
        if self._state.leader:
            return rank
        rounds = (self._state.now - self._leaderless_since) // (2 * self._config.election_ticks)
        return rank * max(0, RANK_DECAY_ROUNDS - rounds) // RANK_DECAY_ROUNDS

    @property
    def _is_bound_by_lease(self) -> bool:
        """
        Whether an earlier term's leader may hold a lease that this robot acknowledged.

        `has_leader_contact` covers the current term's leader, but a robot forgets that leader on
        seeing a higher term, which does not end the lease.
        """
        recent = self._state.now - self._promised_at < self._config.election_ticks
        return recent and self._config.clock_drift_percent >= 0 and not self._suspects_leader
