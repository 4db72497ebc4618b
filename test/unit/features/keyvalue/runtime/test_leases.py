"""Tests of lease reads: immediate if clock drift is bounded, and never stale."""

from __future__ import annotations

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse
from swarm_consensus.core.decide.values.types import Status


def choices(swarm: VirtualSwarm, key: int) -> list[str]:
    """Return the choices in a read response."""
    answer = swarm.response(key, DecisionReadResponse)
    assert answer is not None
    return [decision.choice for decision in answer.decisions]


def test_lease_read_is_local_on_leader_and_one_round_trip_on_followers() -> None:
    """The leader serves a read without sending a message."""
    swarm = VirtualSwarm(3, clock_drift_percent=10)
    leader = swarm.elect()
    key = swarm.propose(leader, 'north')
    swarm.run(0.5)
    assert swarm.decision_for(key).status is Status.DECIDED
    read = swarm.read(leader, 'target')
    assert choices(swarm, read) == ['north'], 'it was answered in the very step'
    other = next(robot for robot in swarm.robots if robot != leader)
    read = swarm.read(other, 'target')
    assert swarm.response(read, DecisionReadResponse) is None
    swarm.run(0.1)
    assert choices(swarm, read) == ['north']


@pytest.mark.parametrize('stall', ['cut off', 'full disk'])
def test_deposed_leader_serves_no_stale_lease_read(stall: str) -> None:
    """A leader that was replaced while isolated or out of disk space serves no stale read."""
    swarm = VirtualSwarm(3, seed=5, clock_drift_percent=10)
    leader = swarm.elect()
    rest = [robot for robot in swarm.robots if robot != leader]
    swarm.propose(leader, 'old')
    swarm.run(0.5)
    if stall == 'cut off':
        swarm.world.network.split([[leader], rest])
    else:
        swarm.world.disk(leader).full = True
    held = swarm.propose(leader, 'lost')
    swarm.run(3.0)
    key = swarm.propose(rest[0], 'new')
    swarm.run(1.0)
    assert swarm.decision_for(key).status is Status.DECIDED
    read = swarm.read(leader, 'target', timeout=3.0)
    if stall == 'full disk':
        swarm.world.disk(leader).full = False
    swarm.run(4.0)
    answer = swarm.response(read, DecisionReadResponse)
    assert answer is not None
    assert answer.status is not Status.DECIDED or choices(swarm, read)[-1:] == ['new']
    assert swarm.decision_for(held) is not None
