"""
Finds out which robots must be started for a quorum, or which links are missing.

A robot that was switched off early does not know to whom the votes went afterwards. So robots
without a quorum tell each other their voters, and believe the most up-to-date log. This only serves
the finding; Raft does not use it.

Membership gossip passes through other robots, but the log does not. A voter without a quorum asks
all voters for their votes, so one that is alive and stays silent is out of range, or follows a
leader that is. Silence means nothing to a learner, which asks no voter.
"""

from __future__ import annotations

from typing import Any

from swarm_consensus.core.base.scale import Scale
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.robot.robot_findings import DIRECT_LINK_FIX, describe_unheard
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import Feature
from swarm_consensus.core.loop.values.events import Notice, Output
from swarm_consensus.core.members.messages import KnownVoters
from swarm_consensus.core.radio.guard import Receipt

# The period of the messages. The first one waits as long, since an election is over by then.
PERIOD_NS = 5 * SECOND
# A peer's voters count for this long.
VALID_NS = 6 * PERIOD_NS


class QuorumAdvice(Feature):
    """Supplies `newest_voters`, `unheard_voters` and `last_leader` of `RobotStatus`."""

    messages = (KnownVoters,)

    def __init__(self, core: Core) -> None:
        self._core = core
        self._due_ns = core.boot.time_ns + PERIOD_NS
        # The message of the peer with the newest log, and when it last came.
        self._heard: KnownVoters | None = None
        self._heard_ns = 0
        # All robots lose the quorum together. Among many, the first to send silences the others.
        is_large = len(core.config.robots) >= Scale.LARGE
        self._turn_ns = core.boot.nonce % PERIOD_NS if is_large else 0
        config = core.config
        # By then the requests of a campaign were answered, and a crashed voter is a suspect.
        self._patience_ns = config.peer_timeout_ns + 2 * config.election_ticks * config.tick_ns
        self._quorum_ns = core.boot.time_ns
        self._last_leader = ''
        self._unheard: tuple[str, ...] = ()
        self._has_warned = False

    def receive(
        self, receipt: Receipt[object], message: KnownVoters, now_ns: int, outputs: list[Output]
    ) -> None:
        """Keep a peer's voters, unless its log is older than the newest known."""
        if message.voters and message.log_end >= self._newest_voters().log_end:
            self._heard = message
            self._heard_ns = now_ns
            # One sender is enough for all in its range.
            self._due_ns = now_ns + 2 * PERIOD_NS

    def on_tick(self, now_ns: int, outputs: list[Output]) -> None:
        """Send this robot's voters, and look for missing links, while it has no quorum."""
        raft = self._core.raft
        has_quorum = raft.has_quorum
        if has_quorum or now_ns - self._heard_ns > VALID_NS:
            self._heard = None
        if has_quorum or self._core.sender.overlay.is_cut_off(now_ns):
            self._due_ns = now_ns + PERIOD_NS
        elif raft.last_index and now_ns >= self._due_ns + self._turn_ns:
            self._due_ns = now_ns + PERIOD_NS
            self._core.sender.offer(self._own_voters(), ())
        self._watch_links(has_quorum, now_ns, outputs)

    def _watch_links(self, has_quorum: bool, now_ns: int, outputs: list[Output]) -> None:
        """Update the unheard voters, and warn once for each loss of the quorum."""
        self._last_leader = self._core.raft.leader or self._last_leader
        if has_quorum:
            self._quorum_ns = now_ns
            self._has_warned = False
        has_lasted = now_ns - self._quorum_ns > self._patience_ns
        self._unheard = self._unheard_voters(now_ns) if has_lasted else ()
        if self._unheard and not self._has_warned:
            self._has_warned = True
            text = describe_unheard(self._unheard, self._last_leader)
            outputs.append(Notice(f'{text}: {DIRECT_LINK_FIX}', warning=True))

    def _unheard_voters(self, now_ns: int) -> tuple[str, ...]:
        core = self._core
        voters = core.raft.membership.voters
        if core.config.robot not in voters or core.raft.lost_log_token or core.raft.excluded_by:
            return ()
        members = core.members
        # A distant voter is often a suspect, until its refutation has come through the others.
        suspects = members.suspects.intersection(self._unheard, voters)
        return tuple(sorted(suspects.union(members.heard_through_others(voters, now_ns))))

    def status(self) -> dict[str, Any]:
        """Return the groups of voters, each of which needs a majority, and the missing links."""
        newest = self._newest_voters()
        return {
            'newest_voters': tuple(filter(None, (newest.voters, newest.outgoing))),
            'unheard_voters': self._unheard,
            'last_leader': self._last_leader if self._unheard else '',
        }

    def _own_voters(self) -> KnownVoters:
        raft = self._core.raft
        membership = raft.membership
        return KnownVoters(raft.last_term, raft.last_index, membership.voters, membership.outgoing)

    def _newest_voters(self) -> KnownVoters:
        own = self._own_voters()
        return self._heard if self._heard and self._heard.log_end > own.log_end else own
