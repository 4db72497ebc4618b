"""A leader that has failed or left is replaced early, and one that only roams is not."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.log.runtime.raft_driver import RaftDriver
from swarm_consensus.core.members.leader.failure_detector import MEMORY_NS
from swarm_consensus.core.members.protocol.messages import Claim, MemberGossip, MemberState
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.robot_settings import settings_of

# The earliest election by the timeout, less the age of the last heartbeat.
TIMEOUT_S = 0.5


def settled(robots, seed=1, **changes):
    swarm = VirtualSwarm(robots, seed, **changes)
    swarm.elect()
    swarm.run(3 + Random(seed).uniform(0, 0.1))
    return swarm


def of_file(text):
    swarm = VirtualSwarm.of_settings(settings_of(parse_swarm(text, 'swarm.yaml')), slot_ns=0)
    swarm.run(6)
    return swarm


def term(swarm):
    return max(swarm.status(robot).status.term for robot in swarm.running)


def pause_s(swarm, end):
    """End the leader, and return the time until a write on the last other robot is committed."""
    leader = swarm.leader
    end(leader)
    key = swarm.propose([robot for robot in swarm.running if robot != leader][-1], 'x', timeout=5)
    took_s = swarm.run_until(lambda: swarm.decision_for(key), step_s=0.002)
    assert swarm.decision_for(key).status.answered
    return took_s


def roam(swarm, robot, gap_ms):
    now_ns = swarm.world.now_ns
    swarm.world.network.roam(robot, now_ns, now_ns + gap_ms * MILLISECOND)


@seeds(3)
@pytest.mark.parametrize('robots', [3, 5, 8])
def test_killed_leader_is_replaced_in_one_election_within_250_ms(robots, seed):
    swarm = settled(robots, seed)
    before = term(swarm)
    assert pause_s(swarm, swarm.world.crash) < 0.25
    assert term(swarm) == before + 1


@seeds(3)
@pytest.mark.parametrize('changes', [{}, {'clock_drift_percent': 5}, {'election_ticks': 100}])
def test_leader_that_shuts_down_during_a_write_hands_over_at_once(changes, seed):
    swarm = settled(3, seed, **changes)
    swarm.propose(swarm.leader, 'under way')
    swarm.run(0.0001)
    assert pause_s(swarm, swarm.world.leave) < 0.05


@seeds(3)
def test_voters_elect_when_a_leader_has_left_without_a_successor(seed, monkeypatch):
    monkeypatch.setattr(RaftDriver, 'hand_over_leadership', lambda self: None)
    swarm = settled(5, seed, election_ticks=100)
    assert pause_s(swarm, swarm.world.leave) < 0.06


def test_rumour_that_the_leader_has_left_causes_no_election():
    swarm = settled(3, clock_drift_percent=5)
    leader = swarm.leader
    before = term(swarm)
    others = [robot for robot in swarm.robots if robot != leader]
    swarm.world.network.split([[leader], others])
    rumour = Claim(leader, swarm.status(leader).status.incarnation, 0, MemberState.LEFT)
    for robot in others:
        swarm.runtime(robot)._core.sender.offer(MemberGossip((rumour,)))
    swarm.run(0.4)
    assert all(leader not in swarm.status(robot).status.alive for robot in others)
    assert term(swarm) == before


def test_early_election_respects_priorities():
    swarm = settled(5, own={'r3': {'priority': 9}, 'r5': {'priority': 5}})
    swarm.run_until(lambda: swarm.leader == 'r3')
    assert pause_s(swarm, swarm.world.crash) < 0.25
    assert swarm.leader == 'r5'


@pytest.mark.parametrize(
    ('consensus', 'is_early'),
    [
        ('', True),
        ('failover: fixed', False),
        ('election_ticks: 30', False),
        ('election_ticks: 60, failover: adaptive', True),
        ('clock_drift: 5', False),
        ('loss_repair: false', False),
    ],
)
def test_settings_choose_the_failover(consensus, is_early):
    swarm = of_file(f'swarm: team\nrobots: 3\nconsensus: {{{consensus}}}\n')
    took_s = pause_s(swarm, swarm.world.crash)
    assert took_s < 0.25 if is_early else took_s > TIMEOUT_S


def test_voters_keep_their_promise_while_only_the_leader_has_leases():
    swarm = of_file(
        'swarm: team\n'
        'robots: [{name: first, consensus: {clock_drift: 5, priority: 1}}, second, third]\n'
    )
    swarm.run_until(lambda: swarm.leader == 'first')
    assert pause_s(swarm, swarm.world.crash) > TIMEOUT_S


@pytest.mark.parametrize(('fixed', 'is_early'), [(1, True), (2, False)])
def test_early_election_needs_a_majority_of_voters_that_take_part(fixed, is_early):
    own = {f'r{number + 2}': {'failover': 'fixed'} for number in range(fixed)}
    swarm = settled(5, own=own | {'r1': {'priority': 1}})
    swarm.run_until(lambda: swarm.leader == 'r1')
    took_s = pause_s(swarm, swarm.world.crash)
    assert took_s < 0.25 if is_early else took_s > TIMEOUT_S


def test_follower_that_is_cut_off_briefly_keeps_its_quorum_and_causes_no_election():
    swarm = settled(3)
    before = term(swarm)
    follower = next(robot for robot in swarm.robots if robot != swarm.leader)
    swarm.world.network.cut_one_way(swarm.leader, follower)
    swarm.run(0.45)
    assert swarm.status(follower).status.has_quorum
    swarm.world.network.heal()
    swarm.run(1)
    assert term(swarm) == before


@pytest.mark.slow
@seeds(3)
def test_leaders_that_keep_roaming_cause_at_most_one_election(seed):
    swarm = settled(5, seed)
    before = term(swarm)
    random = Random(seed)
    for _ in range(20):
        roam(swarm, swarm.leader, 300)
        swarm.run(random.uniform(1, 1.1))
    assert term(swarm) <= before + 1


@pytest.mark.slow
def test_failover_is_fast_again_once_the_roams_are_forgotten(monkeypatch):
    monkeypatch.setattr(
        'swarm_consensus.core.members.leader.failure_detector.MEMORY_NS', MEMORY_NS // 100
    )
    took_s = []
    for wait_s in (2, 13):
        swarm = settled(3)
        roam(swarm, swarm.leader, 300)
        swarm.run(wait_s)
        took_s.append(pause_s(swarm, swarm.world.crash))
    assert took_s[0] > 0.3 and took_s[1] < 0.25


def test_idle_swarm_sends_no_more_than_with_fixed_timers():
    packets = []
    for failover in ('adaptive', 'fixed'):
        swarm = settled(5, failover=failover)
        swarm.run(5)
        packets.append(swarm.world.network.packets)
    assert packets[0] <= packets[1]
