"""
Layer that handles robots outside the log's membership.

A new robot starts with its configured membership. An existing swarm's log may list other robots,
for example if two of three were renamed or three new ones joined. The new robots would form a
majority of their own membership, start a second log and overwrite the first.

A candidate with an empty log therefore queries all configured robots and waits up to founding_ticks
for their responses. A robot whose log excludes the candidate responds even while it has a leader.
It uses an append rejection, the only response that carries a log position; older releases drop it.
The candidate then neither starts a log nor votes for a robot that would, until a leader sends it
the log. Non-voters without a log query a few peers.
"""

from __future__ import annotations

from random import Random

from swarm_consensus.core.raft.config import RaftConfig
from swarm_consensus.core.raft.effects import Send
from swarm_consensus.core.raft.entry import Restored
from swarm_consensus.core.raft.messages import AppendReply, VoteRequest
from swarm_consensus.core.raft.status import Role
from swarm_consensus.core.raft.voter_manager import VoterManager

# Number of peers that a non-voter queries per attempt; most of a large swarm are non-voters.
ASKED_MAX = 3
# Election timeouts of silence before another robot is reported as the log holder.
HOLDER_TIMEOUTS = 5


class Outsiders(VoterManager):
    """
    Layer for robots that are not members of the existing log.

    :ivar _holder: robot that reported a log excluding this robot; '' if there is none. Irrelevant
        once this robot has a log.
    :ivar _held_at: tick of the holder's last report.
    :ivar _asked_at: tick at which this robot last sent a query with an empty log.
    :ivar _founding: whether the pre-vote is won but responses are still awaited.
    :ivar _waited: whether the wait has expired once. It is not repeated, because on a lossy radio
        no election would succeed if each started with it.
    """

    def __init__(self, config: RaftConfig, restored: Restored, random: Random) -> None:
        self._holder = ''
        self._held_at = 0
        self._asked_at = -config.election_ticks
        self._founding = False
        self._waited = False
        super().__init__(config, restored, random)
        others = config.robots if config.founding_ticks else ()
        self._others = tuple(robot for robot in others if robot != config.robot)

    @property
    def outside(self) -> str:
        """Return a robot that holds a log excluding this robot, or '' if there is none."""
        log = self._log
        if not log.last_index:
            return self._holder
        if self._robot in self._membership.voters:
            return ''
        if any(self._robot in m.robots for m in self._memberships.last_two(log.commit)):
            return ''
        return self._leader or self._membership.voters[0]

    # -- queries -----------------------------------------------------------------------------------

    def _tick_election(self) -> None:
        if self._founding:
            if self._now - self._timer >= self._config.founding_ticks:
                self._waited = True
                self._won()
            return
        super()._tick_election()
        late = self._now - self._timer >= self._timeout
        if late and not self._log.last_index and not self._may_campaign and self._others:
            self._become_follower(self._term, '')
            count = min(ASKED_MAX, len(self._others))
            asked = self._random.sample(self._others, count)
            self._ask(tuple(dict.fromkeys([*asked, self._holder or asked[0]])))

    def _campaign(self, pre: bool, transfer: bool = False) -> None:
        super()._campaign(pre, transfer)
        if pre and not self._log.last_index:
            # The voters have already been asked.
            voters = self._membership.voters
            self._ask(tuple(robot for robot in self._others if robot not in voters))

    def _ask(self, robots: tuple[str, ...]) -> None:
        self._asked_at = self._now
        if robots:
            request = VoteRequest(
                self._term + 1, self._robot, 0, 0, True, priority=self._config.priority
            )
            self._send_now.append(Send(robots, request))

    def _on_new_term(self) -> None:
        self._founding = False
        super()._on_new_term()

    def _won(self) -> None:
        if self._role is Role.PRE_CANDIDATE and not self._log.last_index:
            self._founding = not self._waited and any(
                robot not in self._votes for robot in self._others
            )
            if self._founding:
                return
        super()._won()

    # -- responses ---------------------------------------------------------------------------------

    def _on_vote_request(self, message: VoteRequest) -> None:
        log = self._log
        if (
            message.last_index
            or not log.last_index
            or message.candidate not in self._known
            or any(message.candidate in m.robots for m in self._memberships.last_two(log.commit))
        ):
            super()._on_vote_request(message)
            return
        reply = AppendReply(
            self._term, self._robot, True, 0, hint_index=log.last_index, hint_term=log.last_term
        )
        self._send_now.append(Send((message.candidate,), reply))
        self._dirty = True

    def _would_vote(self, message: VoteRequest) -> bool:
        if self._holder and not self._log.last_index and not message.last_index:
            return False
        return super()._would_vote(message)

    def _on_append_reply(self, message: AppendReply) -> None:
        if (
            message.rejected
            and message.hint_index > 0
            and self._now - self._asked_at <= self._config.election_ticks
            and not self._log.last_index
            and self._role is not Role.LEADER
            and self._is_peer(message.follower)
        ):
            # Keep the same holder while it responds, because its name is shown to users.
            if self._now - self._held_at > HOLDER_TIMEOUTS * self._config.election_ticks:
                self._holder = ''
            self._holder = self._holder or message.follower
            if self._holder == message.follower:
                self._held_at = self._now
            self._become_follower(self._term, '')
            return
        super()._on_append_reply(message)
