"""Tests that leadership moves to a better-connected robot and stays there."""

from __future__ import annotations

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.features.keyvalue.messages import KeyValueResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.simulation.network import Faults

WAYS = {'there': (True, False), 'back': (False, True), 'both': (True, True)}


def cut(swarm: VirtualSwarm, one: str, other: str, ways: str = 'both') -> None:
    """Cut the link between two robots in one or both directions."""
    there, back = WAYS[ways]
    if there:
        swarm.world.network.cut_one_way(one, other)
    if back:
        swarm.world.network.cut_one_way(other, one)


def moves(swarm: VirtualSwarm) -> list[str]:
    """Return the notices about leadership transfers for better connectivity."""
    said = [notice.text for robot in swarm.robots for notice in swarm.outputs(robot, Notice)]
    return [text for text in said if 'transferring leadership to ' in text]


def write(swarm: VirtualSwarm, robot: str, seconds: float) -> float:
    """Retry a write until it succeeds, as a client does; return the elapsed seconds."""
    for tenth in range(int(seconds * 10)):
        if not tenth % 10:
            key = swarm.change(robot, Put('k', b'1'), request_id='the only one', timeout=1.0)
        swarm.run(0.1)
        answer = swarm.response(key, KeyValueResponse)
        if answer is not None and answer.status is Status.DECIDED:
            return tenth / 10
    raise AssertionError(f'{robot} wrote nothing in {seconds} s')


@pytest.mark.slow
@pytest.mark.parametrize('ways', WAYS)
@pytest.mark.parametrize('robots', [3, 5])
def test_robot_cut_off_from_leader_can_write_and_read(robots: int, ways: str) -> None:
    swarm = VirtualSwarm(robots)
    leader = swarm.elect()
    other = next(robot for robot in swarm.robots if robot != leader)
    cut(swarm, leader, other, ways)
    assert write(swarm, other, 5.0) < 3.0
    key = swarm.read(other)
    swarm.run(2.0)
    read = swarm.response(key, DecisionReadResponse)
    assert read is not None and read.status is Status.DECIDED
    assert len(set(swarm.digests().values())) == 1, 'every robot has the log'
    assert len(moves(swarm)) == 1


@pytest.mark.slow
@pytest.mark.parametrize('ways', WAYS)
def test_robot_cut_off_from_leader_can_write_despite_packet_loss(ways: str) -> None:
    for seed in range(3):
        swarm = VirtualSwarm(3, seed=seed, faults=Faults(loss=0.3))
        leader = swarm.elect()
        other = next(robot for robot in swarm.robots if robot != leader)
        cut(swarm, leader, other, ways)
        write(swarm, other, 20.0)


@pytest.mark.slow
def test_packet_loss_alone_does_not_move_leadership() -> None:
    swarm = VirtualSwarm(5, faults=Faults(loss=0.3))
    swarm.elect()
    swarm.run(40.0)
    assert not moves(swarm)


@pytest.mark.slow
def test_leader_stays_if_no_robot_is_better_connected() -> None:
    """The leader stays in a ring of four, where no robot reaches the opposite one."""
    swarm = VirtualSwarm(4)
    leader = swarm.elect()
    cut(swarm, 'r1', 'r3')
    cut(swarm, 'r2', 'r4')
    swarm.run(10.0)
    assert swarm.leader == leader
    assert not moves(swarm)


@pytest.mark.slow
def test_high_priority_robot_leads_only_after_its_link_is_restored() -> None:
    """The highest-priority robot leads again only after its link is restored."""
    swarm = VirtualSwarm(3, own={'r1': {'priority': 5}})
    swarm.run(10.0)
    assert swarm.leader == 'r1'
    cut(swarm, 'r1', 'r2')
    swarm.run(15.0)
    assert len(moves(swarm)) == 1
    assert swarm.leader == 'r3'
    swarm.world.network.mend()
    swarm.run(10.0)
    assert swarm.leader == 'r1'


def test_hub_of_star_topology_becomes_leader() -> None:
    """In a star topology the hub becomes leader, because no other robot could commit."""
    swarm = VirtualSwarm(5)
    leader = swarm.elect()
    hub, *others = [robot for robot in swarm.robots if robot != leader]
    swarm.world.network.split([[robot] for robot in (leader, *others)])
    write(swarm, others[0], 5.0)
    assert swarm.leader == hub
