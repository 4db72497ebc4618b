"""An orderly change of the leader is no problem, and a loss of the leader or the quorum is one."""

from __future__ import annotations

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.robot.robot_findings import quorum_finding
from swarm_consensus.core.loop.values.events import Notice, StatusReport


def settled(robots: int, seed: int = 1, **changes: object) -> tuple[VirtualSwarm, str, list[str]]:
    """Return a swarm at work, its leader and the other robots."""
    swarm = VirtualSwarm(robots, seed, **changes)
    swarm.elect()
    swarm.run(3.0)
    swarm.told[:] = [(0, robot, swarm.status(robot)) for robot in swarm.robots]
    return swarm, swarm.leader, [robot for robot in swarm.robots if robot != swarm.leader]


def complaints(swarm: VirtualSwarm, *robots: str) -> list[str]:
    """Return the warnings, and the codes of the findings about the quorum."""
    found = []
    for robot in robots:
        found += [each.text for each in swarm.outputs(robot, Notice) if each.warning or each.error]
        findings = (quorum_finding(each.status) for each in swarm.outputs(robot, StatusReport))
        found += [each.code for each in findings if each]
    return found


def lost_quorum(swarm: VirtualSwarm, robot: str) -> bool:
    found = complaints(swarm, robot)
    return 'no-quorum' in found and any(each.startswith('no quorum') for each in found)


@pytest.mark.slow
@seeds(3)
@pytest.mark.parametrize('robots', [2, 3, 7])
def test_leadership_transfer_causes_no_warning(robots, seed):
    swarm, _, others = settled(robots, seed)
    swarm.transfer(others[-1], others[0])
    swarm.run(8.0)
    assert swarm.leader == others[0]
    assert not complaints(swarm, *swarm.robots)
    between = [x.status for x in swarm.outputs(others[0], StatusReport) if x.status.handover]
    assert between and not any(status.has_quorum for status in between)


@pytest.mark.slow
def test_a_handover_by_priority_causes_no_warning():
    swarm, leader, others = settled(3, own={'r2': {'priority': 5}})
    swarm.transfer(leader, others[0])
    swarm.run(10.0)
    assert swarm.leader == leader == 'r2'
    assert others[0] in {each.status.leader for each in swarm.outputs(leader, StatusReport)}
    assert not complaints(swarm, *swarm.robots)


@pytest.mark.slow
@seeds(3)
def test_a_leader_that_shuts_down_is_replaced_without_an_election_timeout(seed):
    swarm, leader, others = settled(3, seed)
    swarm.world.leave(leader)
    swarm.run(0.2)
    assert swarm.leader in others
    swarm.run(8.0)
    assert not complaints(swarm, *others)


@pytest.mark.slow
def test_a_leader_that_leaves_without_a_transfer_causes_no_warning(monkeypatch):
    swarm, leader, others = settled(3)
    # As if the request to campaign were lost.
    monkeypatch.setattr(
        'swarm_consensus.core.log.runtime.raft_driver.RaftDriver.hand_over_leadership',
        lambda self: None,
    )
    swarm.world.leave(leader)
    swarm.run(8.0)
    assert swarm.leader in others
    assert not complaints(swarm, *others)


@seeds(3)
def test_a_crash_of_the_leader_is_reported_if_the_timeout_passes(seed):
    swarm, leader, others = settled(3, seed, failover='fixed')
    swarm.world.crash(leader)
    swarm.run(5.0)
    assert all(lost_quorum(swarm, robot) for robot in others)


def test_a_crash_with_an_early_election_is_reported_as_a_death_only():
    swarm, leader, others = settled(3)
    swarm.world.crash(leader)
    swarm.run(8.0)
    for robot in others:
        assert f'{leader} is presumed dead' in complaints(swarm, robot)
        assert 'no-quorum' not in complaints(swarm, robot)


def test_quorum_loss_after_leader_leaves_is_reported_after_election_timeout():
    swarm, leader, (other,) = settled(2)
    swarm.world.leave(leader)
    swarm.run(0.4)
    assert not complaints(swarm, other)
    swarm.run(0.8)
    assert lost_quorum(swarm, other)


def test_handover_without_new_leader_is_reported_as_quorum_loss():
    # The dead voter counts as alive for longer than a handover may take.
    swarm, leader, (first, second) = settled(3, peer_timeout_ns=60 * SECOND)
    swarm.world.crash(second)
    swarm.world.leave(leader)
    swarm.run(1.5)
    assert not complaints(swarm, first)
    swarm.run(2.5)
    assert lost_quorum(swarm, first)
