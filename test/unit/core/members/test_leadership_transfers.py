"""Tests that any robot can request a leadership transfer and always gets a response."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.members.messages import TransferResponse
from swarm_consensus.simulation.network import Faults


@pytest.mark.slow
@pytest.mark.parametrize('loss', [0.0, 0.3])
def test_any_robot_can_request_leadership_transfer(loss: float) -> None:
    """The request is forwarded to the leader and retried until it is answered."""
    swarm = VirtualSwarm(3, seed=1, faults=Faults(loss=loss))
    leader = swarm.elect()
    target, third = [robot for robot in swarm.robots if robot != leader]
    key = swarm.transfer(third, target, timeout=10.0)
    swarm.run(10.0)
    answer = swarm.response(key, TransferResponse)
    assert answer is not None
    assert answer.status is Status.DECIDED, answer
    assert answer.leader == target
    if not loss:
        assert swarm.leader == target


@pytest.mark.slow
@pytest.mark.parametrize('named', rest_in_soak([True, False]))
def test_transfer_response_names_actual_new_leader(named: bool) -> None:
    decided = 0
    for seed in range(40):
        swarm = VirtualSwarm(3, seed=seed, faults=Faults(loss=0.3))
        leader = swarm.elect()
        target, third = [robot for robot in swarm.robots if robot != leader]
        key = swarm.transfer(third, target if named else '', timeout=10.0)
        for _ in range(110):
            swarm.run(0.1)
            answer = swarm.response(key, TransferResponse)
            if answer is not None:
                break
        assert answer is not None and answer.status in (Status.DECIDED, Status.REFUSED), seed
        if answer.status is Status.DECIDED:
            decided += 1
            assert answer.leader == target if named else answer.leader not in ('', leader), seed
    assert decided > 20


def test_transfer_without_target_picks_a_successor() -> None:
    """If no target is named, the leader chooses its successor."""
    swarm = VirtualSwarm(5)
    leader = swarm.elect()
    key = swarm.transfer(leader)
    swarm.run(1.0)
    answer = swarm.response(key, TransferResponse)
    assert answer is not None
    assert answer.status is Status.DECIDED
    assert swarm.leader not in ('', leader)


def test_transfer_to_down_or_unknown_target_is_refused_with_reason() -> None:
    """After a refused transfer, the leader stays in office and proposals succeed."""
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    down, third = [robot for robot in swarm.robots if robot != leader]
    swarm.world.crash(down)
    stranger, gone = swarm.transfer(third, 'nobody'), swarm.transfer(third, down)
    swarm.run(2.0)
    unknown, timeout = (
        swarm.response(stranger, TransferResponse),
        swarm.response(gone, TransferResponse),
    )
    assert unknown is not None and timeout is not None
    assert (unknown.status, timeout.status) == (Status.REFUSED, Status.REFUSED)
    assert "'nobody' is not a reachable voter" in unknown.reason
    assert f"'{down}' did not take over in time" in timeout.reason
    key = swarm.propose(third, 'go on')
    swarm.run(0.5)
    assert swarm.decision_for(key).status is Status.DECIDED


def test_transfer_without_quorum_ends_with_no_quorum() -> None:
    """An isolated robot cannot transfer leadership and reports NO_QUORUM."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.world.network.split([['r1'], ['r2', 'r3']])
    swarm.run(3.0)
    key = swarm.transfer('r1', 'r2', timeout=0.5)
    refused = swarm.transfer('r1', 'r2', timeout=0.0)
    swarm.run(1.0)
    assert swarm.response(key, TransferResponse).status is Status.NO_QUORUM
    assert (
        swarm.response(refused, TransferResponse).reason == 'the timeout must be greater than 0 s'
    )


@pytest.mark.slow
def test_highest_priority_robot_becomes_leader() -> None:
    """The first leader hands over to the highest-priority robot once that has caught up."""
    swarm = VirtualSwarm(3)
    best = swarm.robots[2]
    swarm.world.crash(best)
    swarm.world.configure(best, lambda config: replace(config, priority=5))
    swarm.elect()
    swarm.world.start(best)
    swarm.run(12.0)
    assert swarm.leader == best
