"""Tests of recovery from snapshots after a reboot, a long absence or a lost disk."""

from __future__ import annotations

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.simulation.network import Faults

SMALL = {'snapshot_entries': 20, 'trailing_entries': 5}


def fill(swarm: VirtualSwarm, robot: str, count: int, prefix: str = 'p') -> None:
    """Commit `count` values in sequence."""
    for number in range(count):
        key = swarm.propose(robot, f'{prefix}{number}', subject=f'{prefix}/{number % 7}')
        swarm.run(0.1)
        decision = swarm.decision_for(key)
        assert decision is not None and decision.status is Status.DECIDED


@pytest.mark.slow
def test_reboot_after_log_compaction_restores_state() -> None:
    """Entries covered by a snapshot are removed from the log, and no state is lost."""
    swarm = VirtualSwarm(3, **SMALL)
    leader = swarm.elect()
    fill(swarm, leader, 70)
    swarm.run(1.5)
    before = swarm.digests()
    assert len(set(before.values())) == 1
    for robot in swarm.robots:
        assert swarm.status(robot).status.first_index > 40
        swarm.world.crash(robot)
    for robot in swarm.robots:
        swarm.world.start(robot)
    swarm.elect()
    swarm.run(2.0)
    after = swarm.digests()
    assert len(set(after.values())) == 1
    key = swarm.read('r2', 'p/3')
    swarm.run(0.5)
    (decision,) = swarm.response(key, DecisionReadResponse).decisions
    assert decision.choice == 'p66'


@pytest.mark.slow
@pytest.mark.parametrize('loss', [0.0, 0.3])
def test_lagging_robot_catches_up_from_snapshot(loss: float) -> None:
    """A returning robot publishes each missed decision once, then follows the log."""
    swarm = VirtualSwarm(3, seed=3, **SMALL)
    leader = swarm.elect()
    away = next(robot for robot in swarm.robots if robot != leader)
    fill(swarm, leader, 3, 'early')
    swarm.run(2.0)
    swarm.world.crash(away)
    fill(swarm, leader, 60, 'late')
    swarm.run(3.0)
    told = len(swarm.decisions(away))
    swarm.world.network.faults = Faults(loss=loss)
    swarm.world.start(away)
    swarm.run(10.0)
    swarm.world.network.faults = Faults()
    swarm.run(2.0)
    assert len(set(swarm.digests().values())) == 1
    news = swarm.decisions(away)[told:]
    assert {d.subject for d in news} >= {f'late/{n}' for n in range(7)}
    assert len({(d.subject, d.revision) for d in news}) == len(news)
    key = swarm.propose(away, 'back')
    swarm.run(3.0)
    assert swarm.decision_for(key).status is Status.DECIDED


@pytest.mark.slow
def test_large_snapshot_is_transferred_in_chunks() -> None:
    """A snapshot spanning many frames is transferred while the swarm keeps deciding."""
    swarm = VirtualSwarm(3, **SMALL)
    leader = swarm.elect()
    away = next(robot for robot in swarm.robots if robot != leader)
    swarm.world.crash(away)
    for number in range(40):
        key = swarm.propose(leader, 'big', subject=f'big/{number}', value=bytes([number]) * 30_000)
        swarm.run(0.1)
        assert swarm.decision_for(key).status is Status.DECIDED
    swarm.world.start(away)
    for number in range(10):
        key = swarm.propose(leader, f'meanwhile {number}')
        swarm.run(0.2)
        assert swarm.decision_for(key).status is Status.DECIDED
    swarm.run(3.0)
    assert len(set(swarm.digests().values())) == 1


@pytest.mark.slow
def test_robot_with_lost_disk_votes_only_after_rejoining() -> None:
    """A robot that lost its disk does not vote until a majority of the others has agreed."""
    swarm = VirtualSwarm(3, **SMALL)
    leader = swarm.elect()
    fill(swarm, leader, 30)
    victim, third = (robot for robot in swarm.robots if robot != leader)
    for robot in (victim, third):
        swarm.world.crash(robot)
    swarm.world.replace_disk(victim)
    swarm.reconfigure(victim, rejoin=True)
    swarm.world.start(victim)
    swarm.run(3.0)
    assert swarm.status(victim).status.lost
    assert not swarm.status(leader).status.has_quorum, 'the one without its log is no majority'
    swarm.world.start(third)
    swarm.run(10.0)
    assert not swarm.status(victim).status.lost
    assert len(set(swarm.digests().values())) == 1


def test_a_retry_after_a_snapshot_is_still_applied_once() -> None:
    """Snapshots include sessions, so a robot that installed one detects a duplicate request."""
    swarm = VirtualSwarm(3, **SMALL)
    leader = swarm.elect()
    away = next(robot for robot in swarm.robots if robot != leader)
    swarm.world.crash(away)
    key = swarm.propose(leader, 'once', request_id='client-1#1')
    swarm.run(0.5)
    first = swarm.decision_for(key)
    fill(swarm, leader, 50)
    swarm.world.start(away)
    swarm.run(5.0)
    assert swarm.status(away).status.first_index > 30
    again = swarm.propose(away, 'once', request_id='client-1#1')
    swarm.run(1.0)
    repeated = swarm.decision_for(again)
    assert (repeated.index, repeated.revision) == (first.index, first.revision)
