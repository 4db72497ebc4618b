"""
Handling of robots outside the log's membership.

A new robot starts with its configured membership. An existing swarm's log may list other robots,
for example if two of three were renamed or three new ones joined. The new robots would form a
majority of their own membership, start a second log and overwrite the first.

A candidate with an empty log therefore queries all configured robots and waits up to founding_ticks
for their responses. A robot whose log excludes the candidate responds even while it has a leader.
It uses an append rejection, the only response that carries a log position.
The candidate then neither starts a log nor votes for a robot that would, until a leader sends it
the log. Non-voters without a log query a few peers.
"""

from __future__ import annotations

from collections.abc import Container
from random import Random

from swarm_consensus.core.log.raft.effects import Send
from swarm_consensus.core.log.raft.messages import AppendReply, VoteRequest
from swarm_consensus.core.log.raft.state import RaftState
from swarm_consensus.core.log.raft.status import Role

# Number of peers that a non-voter queries per attempt; most of a large swarm are non-voters.
ASKED_MAX = 3
# Election timeouts of silence before another robot is reported as the log holder.
HOLDER_TIMEOUTS = 5


class Outsiders:
    """
    Queries for a log that excludes this robot, and responses to such queries.

    :ivar waiting: whether the pre-vote is won but responses are still awaited.
    :ivar _waited: whether the wait has expired once. It is not repeated, because on a lossy radio
        no election would succeed if each started with it.
    :ivar _holder: robot that reported a log excluding this robot; '' if there is none. Irrelevant
        once this robot has a log.
    :ivar _holder_heard_at: tick of the holder's last report.
    :ivar _queried_at: tick at which this robot last sent a query with an empty log.
    """

    def __init__(self, state: RaftState, random: Random) -> None:
        config = state.config
        self._state = state
        self._random = random
        self.waiting = False
        self._waited = False
        self._holder = ''
        self._holder_heard_at = 0
        self._queried_at = -config.election_ticks
        others = config.robots if config.founding_ticks else ()
        self._others = tuple(robot for robot in others if robot != config.robot)

    def on_role_ending(self) -> None:
        """Stop waiting for responses."""
        self.waiting = False

    @property
    def excluded_by(self) -> str:
        """A robot that holds a log excluding this robot, or '' if there is none."""
        state = self._state
        if not state.log.last_index:
            return self._holder
        if state.robot in state.membership.voters or self._is_member(state.robot):
            return ''
        return state.leader or state.membership.voters[0]

    def _is_member(self, robot: str) -> bool:
        state = self._state
        return any(robot in m.robots for m in state.memberships.last_two(state.log.commit))

    def forbids_vote(self, message: VoteRequest) -> bool:
        """Return whether the candidate would start a second log."""
        return bool(self._holder) and not self._state.log.last_index and not message.last_index

    # -- queries -----------------------------------------------------------------------------------

    def query_non_voters(self) -> None:
        """Query the robots that a pre-vote does not reach, if the log is empty."""
        if not self._state.log.last_index:
            voters = self._state.membership.voters
            self._send_query(tuple(robot for robot in self._others if robot not in voters))

    def query_silent_voters(self, responded: Container[str]) -> None:
        """Query the voters again, so that one lost packet does not hide a log."""
        voters = self._state.membership.voters
        self._send_query(tuple(robot for robot in voters if robot not in responded))
        self._state.dirty = True

    def query_random_peers(self) -> None:
        """Query a few peers instead of campaigning, if the log is empty."""
        state = self._state
        if not state.log.last_index and self._others:
            state.become_follower(state.term)
            asked = self._random.sample(self._others, min(ASKED_MAX, len(self._others)))
            self._send_query(tuple(dict.fromkeys([*asked, self._holder or asked[0]])))

    def _send_query(self, robots: tuple[str, ...]) -> None:
        state = self._state
        self._queried_at = state.now
        if robots:
            priority = state.config.priority
            request = VoteRequest(state.term + 1, state.robot, 0, 0, True, priority=priority)
            state.effects.send_now.append(Send(robots, request))

    def must_await_responses(self, responded: Container[str]) -> bool:
        """Return whether a robot that won the pre-vote must wait for further responses."""
        founding = not self._state.log.last_index and not self._waited
        self.waiting = founding and any(robot not in responded for robot in self._others)
        return self.waiting

    def check_wait_timeout(self) -> bool:
        """Return whether the wait for responses has timed out."""
        state = self._state
        self._waited = state.now - state.timer_reset_at >= state.config.founding_ticks
        return self._waited

    # -- responses ---------------------------------------------------------------------------------

    def on_vote_request(self, message: VoteRequest) -> bool:
        """Reject a candidate that has no log and is not a member; return whether it was one."""
        state = self._state
        log = self._state.log
        candidate = message.candidate
        if message.last_index or not log.last_index:
            return False
        if candidate not in state.known_robots or self._is_member(candidate):
            return False
        reply = AppendReply(
            term=state.term,
            follower=state.robot,
            rejected=True,
            index=0,
            hint_index=log.last_index,
            hint_term=log.last_term,
        )
        state.effects.send_now.append(Send((candidate,), reply))
        state.dirty = True
        return True

    def on_rejection(self, message: AppendReply) -> bool:
        """Record the response to a query; return whether the rejection was one."""
        state = self._state
        ticks = self._state.config.election_ticks
        if (
            message.hint_index <= 0
            or state.now - self._queried_at > ticks
            or state.log.last_index
            or state.role is Role.LEADER
            or not state.is_peer(message.follower)
        ):
            return False
        # Keep the same holder while it responds, because its name is shown to users.
        if not self._holder or state.now - self._holder_heard_at > HOLDER_TIMEOUTS * ticks:
            self._holder = message.follower
        if self._holder == message.follower:
            self._holder_heard_at = state.now
        state.become_follower(state.term)
        return True
