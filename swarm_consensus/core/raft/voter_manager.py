"""
Automatic maintenance of the voters by the leader (config.voters_max).

The leader makes one change at a time, most urgent first:

1. A robot that lost its log is demoted to learner so that it can recover. An eligible learner
   replaces it, if there is one.
2. Voters beyond voters_max are demoted, silent and low-priority ones first.
3. A voter that is silent for replace_ticks is swapped with the best learner.
4. With fewer than voters_max voters, learners are promoted, but only to an odd total: a second or
   fourth voter adds no fault tolerance and makes each commit wait for one more robot.

A change that would leave no live majority is skipped. A silent voter stays a voter if no learner
can replace it, because removing it would not improve fault tolerance.

To limit churn, a learner is eligible only after being continuously reachable for the replacement
timeout, and at most one change per timeout is made, except for log losses. A flapping robot is thus
demoted once and stays a learner while others are more stable.
"""

from __future__ import annotations

from collections.abc import Mapping

from swarm_consensus.core.base.values import value
from swarm_consensus.core.raft.entry import Membership
from swarm_consensus.core.raft.progress import Flow, FollowerProgress
from swarm_consensus.core.raft.quorum import majority
from swarm_consensus.core.raft.reconfiguration import Reconfigurer
from swarm_consensus.core.raft.replication import LogReplicator
from swarm_consensus.core.raft.state import RaftState
from swarm_consensus.core.raft.transfer import LeaderTransfer


@value
class Health:
    """
    The leader's view of a member's health.

    :param robot: name of the member.
    :param match: last log index that the member has.
    :param priority: the member's leader priority.
    :param live: whether it responded within an election timeout and has not lost its log.
    :param silent: whether it has been silent for replace_ticks.
    :param lost: whether it lost its log and has not been readmitted.
    :param fit: whether it can be promoted: continuously reachable for replace_ticks and caught up.
    """

    robot: str
    match: int = 0
    priority: int = 0
    live: bool = True
    silent: bool = False
    lost: bool = False
    fit: bool = False


def plan(
    membership: Membership,
    healths: Mapping[str, Health],
    leader: str,
    voters_max: int,
    lost_only: bool,
) -> tuple[tuple[str, ...], tuple[str, ...]] | None:
    """
    Return the voters and learners of the most urgent change, or None if none is needed.

    :param membership: the current membership, which must not be joint.
    :param healths: health of each member.
    :param lost_only: whether to consider only changes required by a lost log.
    """
    voters, learners = membership.voters, membership.learners
    fit = [healths[name] for name in learners if healths[name].fit]
    fit.sort(key=lambda health: (-health.match, -health.priority, health.robot))
    lost = [name for name in voters + learners if healths[name].lost]
    wanted: list[str] = list(voters)
    if lost:
        wanted = _without(voters, lost[0], fit if len(voters) <= voters_max else [])
    elif lost_only:
        return None
    elif len(voters) > voters_max:
        wanted = _best(voters, healths, leader)[:voters_max]
    else:
        silent = [name for name in voters if healths[name].silent]
        if silent and fit:
            wanted = _without(voters, silent[0], fit)
        elif len(voters) < voters_max:
            more = 1 if len(voters) % 2 == 0 else 2
            wanted += [health.robot for health in fit[:more]] if len(fit) >= more else []
    live = [name for name in wanted if healths[name].live]
    if len(live) < majority(len(wanted)) or (not lost and set(wanted) == set(voters)):
        return None
    rest = [name for name in voters + learners if name not in wanted]
    return tuple(wanted), tuple(rest)


def _without(voters: tuple[str, ...], gone: str, fit: list[Health]) -> list[str]:
    """Return the voters with `gone` replaced by the best eligible learner."""
    if gone not in voters:
        return list(voters)
    return [name for name in voters if name != gone] + [health.robot for health in fit[:1]]


def _best(voters: tuple[str, ...], healths: Mapping[str, Health], leader: str) -> list[str]:
    def order(name: str) -> tuple[bool, bool, int, int, str]:
        health = healths[name]
        return name != leader, not health.live, -health.priority, -health.match, name

    return sorted(voters, key=order)


class VoterManager:
    """
    The leader's schedule for automatic changes.

    :ivar _change_at: earliest tick for a change that is not required by a log loss.
    :ivar _old_commit: the commit index one to two election timeouts ago; a member that has it
        counts as caught up. `_next_commit` replaces it at `_sample_at`.
    """

    def __init__(
        self,
        state: RaftState,
        replicator: LogReplicator,
        transfer: LeaderTransfer,
        changes: Reconfigurer,
    ) -> None:
        self._state, self._config, self._log = state, state.config, state.log
        self._replicator = replicator
        self._transfer = transfer
        self._changes = changes
        self._change_at = self._old_commit = self._next_commit = self._sample_at = 0

    def on_elected(self) -> None:
        """Wait two election timeouts to learn which members respond."""
        self._change_at = self._state.now + 2 * self._config.election_ticks
        self._old_commit = self._next_commit = self._log.commit
        self._sample_at = self._state.now

    def check_voters(self) -> None:
        """Update the members' health and start a change if one is needed and possible."""
        state = self._state
        ticks = self._config.election_ticks
        for p in self._replicator.followers:
            if state.now - p.heard > self._replicator.patience(p):
                p.steady_since = state.now
        if state.now >= self._sample_at:
            self._old_commit, self._next_commit = self._next_commit, self._log.commit
            self._sample_at = state.now + ticks
        if self._changes.settling or state.membership.joint or self._transfer.active:
            return
        healths = {p.robot: self._health(p) for p in self._replicator.followers}
        healths[state.robot] = Health(state.robot, priority=self._config.priority)
        lost_only = state.now < self._change_at
        planned = plan(state.membership, healths, state.robot, self._config.voters_max, lost_only)
        if planned is not None:
            self._change_at = state.now + self._config.give_up_ticks
            self._changes.begin(*planned)

    def _health(self, p: FollowerProgress) -> Health:
        state, config = self._state, self._config
        live = self._replicator.is_live(p)
        steady = state.now - p.steady_since >= config.give_up_ticks
        level = p.flow is Flow.REPLICATE and p.match >= self._old_commit
        return Health(
            p.robot,
            p.match,
            p.priority,
            live=live,
            silent=state.now - p.heard >= config.give_up_ticks,
            lost=bool(p.lost) and p.lost not in state.membership.readmitted,
            fit=live and steady and level,
        )
