"""
Automatic maintenance of the voters by the leader (config.voters_max).

The leader makes one change at a time, most urgent first:

1. A robot that lost its log is demoted to learner so that it can recover. An eligible learner
   replaces it, if there is one.
2. Voters that shut down or are out of service are swapped with learners that are up to date.
3. Voters beyond voters_max are demoted, silent and low-priority ones first.
4. A voter that is silent for replace_ticks is swapped with the best learner.
5. With fewer than voters_max voters, learners are promoted, but only to an odd total: a second or
   fourth voter adds no fault tolerance and makes each commit wait for one more robot.
6. Usual voters that have been stable for two replacement timeouts get their votes back.

A learner that is out of service only replaces a voter that is lost, and only if no other one can.

A change that would leave no live majority is skipped. A silent voter stays a voter if no learner
can replace it, because removing it would not improve fault tolerance.

To limit churn, a learner is eligible only after being continuously reachable for the replacement
timeout, and at most one change per timeout is made, except for the first two cases. A flapping
robot is thus demoted once and stays a learner while others are more stable.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.raft.progress import Flow, FollowerProgress
from swarm_consensus.core.log.raft.quorum import majority
from swarm_consensus.core.log.raft.reconfiguration import Reconfigurer
from swarm_consensus.core.log.raft.state import RaftHost, RaftState
from swarm_consensus.core.log.raft.tracker import ProgressTracker
from swarm_consensus.core.log.raft.transfer import LeaderTransfer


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
    :param current: whether it is live and caught up, however briefly.
    :param stable: whether it is fit, and has been reachable for twice as long.
    :param leaving: whether it shuts down.
    :param out_of_service: whether a person may switch it off soon.
    """

    robot: str
    match: int = 0
    priority: int = 0
    live: bool = True
    silent: bool = False
    lost: bool = False
    fit: bool = False
    current: bool = False
    stable: bool = False
    leaving: bool = False
    out_of_service: bool = False


def plan_voter_change(
    membership: Membership,
    healths: Mapping[str, Health],
    leader: str,
    voters_max: int,
    urgent_only: bool,
    usual: Collection[str] = (),
) -> tuple[tuple[str, ...], tuple[str, ...]] | None:
    """
    Return the voters and learners of the most urgent change, or None if none is needed.

    :param membership: the current membership, which must not be joint.
    :param healths: health of each member.
    :param urgent_only: whether to consider only the first two cases.
    :param usual: the robots that should vote while they are stable.
    """
    voters = membership.voters
    learners = membership.learners
    fit = [healths[name] for name in learners if healths[name].fit]
    fit.sort(
        key=lambda health: (health.out_of_service, -health.match, -health.priority, health.robot)
    )
    lost = [name for name in voters + learners if healths[name].lost]
    wanted: list[str] = list(voters)
    if lost:
        wanted = _replace_voter(voters, lost[0], fit if len(voters) <= voters_max else [])
    elif (handed_over := _after_departures(membership, healths, usual)) != wanted:
        wanted = handed_over
    elif urgent_only:
        return None
    elif len(voters) > voters_max:
        wanted = _rank_voters(voters, healths, leader)[:voters_max]
    else:
        silent = [name for name in voters if healths[name].silent]
        if silent and fit:
            wanted = _replace_voter(voters, silent[0], fit)
        elif len(voters) < voters_max:
            more = 1 if len(voters) % 2 == 0 else 2
            in_service = [health.robot for health in fit if not health.out_of_service]
            wanted += in_service[:more] if len(in_service) >= more else []
        if wanted == list(voters):
            wanted = _after_returns(membership, healths, usual, leader)
    live = [name for name in wanted if healths[name].live]
    if len(live) < majority(len(wanted)) or (not lost and set(wanted) == set(voters)):
        return None
    rest = [name for name in voters + learners if name not in wanted]
    return tuple(wanted), tuple(rest)


def _after_departures(
    membership: Membership, healths: Mapping[str, Health], usual: Collection[str]
) -> list[str]:
    """Return the voters, with a learner for each one that shuts down or is out of service."""
    leaving = [name for name in membership.voters if healths[name].leaving]
    successors = [healths[name] for name in membership.learners if healths[name].current]
    successors.sort(
        key=lambda health: (
            health.out_of_service,
            not health.fit,
            health.robot not in usual,
            -health.priority,
            -health.match,
            health.robot,
        )
    )
    voters = _swap_voters(membership.voters, leaving, [health.robot for health in successors])
    idle = [name for name in voters if healths[name].out_of_service]
    spare = [health.robot for health in successors[len(leaving) :] if not health.out_of_service]
    return _swap_voters(tuple(voters), idle, spare)


def _after_returns(
    membership: Membership, healths: Mapping[str, Health], usual: Collection[str], leader: str
) -> list[str]:
    """Return the voters, with the stable usual ones in place of their substitutes."""
    worst_first = reversed(_rank_voters(membership.voters, healths, leader))
    substitutes = [name for name in worst_first if name not in usual]
    returned = [name for name in membership.learners if name in usual and healths[name].stable]
    in_service = [name for name in returned if not healths[name].out_of_service]
    return _swap_voters(membership.voters, substitutes, in_service)


def _swap_voters(voters: tuple[str, ...], old: list[str], new: list[str]) -> list[str]:
    successors = dict(zip(old, new, strict=False))
    return [successors.get(name, name) for name in voters]


def _replace_voter(voters: tuple[str, ...], gone: str, fit: list[Health]) -> list[str]:
    """Return the voters with `gone` replaced by the best eligible learner."""
    if gone not in voters:
        return list(voters)
    return [name for name in voters if name != gone] + [health.robot for health in fit[:1]]


def _rank_voters(voters: tuple[str, ...], healths: Mapping[str, Health], leader: str) -> list[str]:
    def order(name: str) -> tuple[bool, bool, int, int, str]:
        health = healths[name]
        is_unreliable = not health.live or health.out_of_service
        return name != leader, is_unreliable, -health.priority, -health.match, name

    return sorted(voters, key=order)


class VoterManager:
    """
    The leader's schedule for automatic changes.

    :ivar _change_at: earliest tick for a change that is not urgent.
    :ivar _old_commit: the commit index one to two election timeouts ago; a member that has it
        counts as caught up. `_next_commit` replaces it at `_sample_at`.
    """

    def __init__(
        self,
        state: RaftState,
        tracker: ProgressTracker,
        transfer: LeaderTransfer,
        changes: Reconfigurer,
        host: RaftHost,
    ) -> None:
        self._host = host
        self._state = state
        self._config = state.config
        self._log = state.log
        self._tracker = tracker
        self._transfer = transfer
        self._changes = changes
        self._change_at = 0
        self._old_commit = 0
        self._next_commit = 0
        self._sample_at = 0

    def on_elected(self) -> None:
        """Wait two election timeouts to learn which members respond."""
        self._change_at = self._state.now + 2 * self._config.election_ticks
        self._old_commit = self._log.commit
        self._next_commit = self._log.commit
        self._sample_at = self._state.now

    def check_voters(self) -> None:
        """Update the members' health and start a change if one is needed and possible."""
        state = self._state
        ticks = self._config.election_ticks
        for peer in self._tracker.followers:
            if state.now - peer.heard_at > self._tracker.timeout_ticks(peer):
                peer.steady_since = state.now
        if state.now >= self._sample_at:
            self._old_commit = self._next_commit
            self._next_commit = self._log.commit
            self._sample_at = state.now + ticks
        if self._changes.pending_index or state.membership.joint or self._transfer.active:
            return
        if not self._may_need_change():
            return
        healths = {peer.robot: self._member_health(peer) for peer in self._tracker.followers}
        healths[state.robot] = Health(
            state.robot,
            priority=self._config.priority,
            leaving=state.robot in self._host.leaving,
            out_of_service=state.robot in self._host.out_of_service,
        )
        urgent_only = state.now < self._change_at
        planned = plan_voter_change(
            membership=state.membership,
            healths=healths,
            leader=state.robot,
            voters_max=self._config.voters_max,
            urgent_only=urgent_only,
            usual=self._host.usual_voters,
        )
        if planned is not None:
            self._change_at = state.now + self._config.replace_after_ticks
            self._changes.append_change(*planned)

    def _may_need_change(self) -> bool:
        """Return False for the usual small swarm, in which all robots vote and have their logs."""
        membership = self._state.membership
        if membership.learners or len(membership.voters) > self._config.voters_max:
            return True
        return any(peer.lost for peer in self._tracker.followers)

    def _member_health(self, peer: FollowerProgress) -> Health:
        state = self._state
        config = self._config
        live = self._tracker.is_live(peer)
        steady_ticks = state.now - peer.steady_since
        leaving = peer.robot in self._host.leaving
        level = peer.flow is Flow.REPLICATE and peer.match >= self._old_commit
        current = live and level and not leaving
        return Health(
            peer.robot,
            peer.match,
            peer.priority,
            live=live,
            silent=state.now - peer.heard_at >= config.replace_after_ticks,
            lost=bool(peer.lost) and peer.lost not in state.membership.readmitted,
            fit=current and steady_ticks >= config.replace_after_ticks,
            current=current,
            stable=current and steady_ticks >= 2 * config.replace_after_ticks,
            leaving=leaving,
            out_of_service=peer.robot in self._host.out_of_service,
        )
