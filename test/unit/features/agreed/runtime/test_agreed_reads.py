"""Tests that linearizable reads at level `agreed` are never stale and local reads never wait."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.agreed_subjects import in_force, published, settled_epoch, start_agreed
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.decide.beliefs.messages import (
    DecisionMade,
    DecisionReadResponse,
    ProposeResponse,
)
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.simulation.network import Faults


def acknowledged(swarm: VirtualSwarm) -> int:
    """Return the newest revision of 'goal' that any robot has reported."""
    newest = 0
    for _, _, output in swarm.told:
        if isinstance(output, (DecisionMade, ProposeResponse)):
            if output.decision.subject == 'goal' and output.decision.status.answered:
                newest = max(newest, output.decision.revision)
        elif isinstance(output, DecisionReadResponse) and output.decisions:
            newest = max(newest, output.decisions[0].revision)
    return newest


@pytest.mark.slow
@pytest.mark.parametrize('seed', rest_in_soak(range(1, 6)))
@pytest.mark.parametrize(('robots', 'lies', 'bears'), [(4, True, 1), (5, False, 2)])
def test_linearizable_read_is_never_stale_under_faults(
    seed: int, robots: int, lies: bool, bears: int
) -> None:
    """Reads are never stale despite 30 % frame loss, crashes and partitions."""
    swarm = start_agreed(robots, seed, Faults(loss=0.3, duplication=0.1), lies=lies, bears=bears)
    random = Random(f'{seed}/reads')
    begun: dict[int, int] = {}
    for _ in range(120):
        up = [robot for robot in swarm.robots if swarm.world.up(robot)]
        what = random.random()
        if what < 0.5:
            key = swarm.read(random.choice(up), 'goal', timeout=8)
            begun[key] = acknowledged(swarm)
        elif what < 0.85:
            swarm.propose(random.choice(up), f'place {len(swarm.told)}', 'goal', timeout=8)
        elif what < 0.9:
            robot = random.choice(swarm.robots)
            if swarm.world.up(robot) and len(up) > robots - bears:
                swarm.world.crash(robot)
            elif not swarm.world.up(robot):
                swarm.world.start(robot)
        elif what < 0.95:
            away = random.choice(swarm.robots)
            swarm.world.network.split([(away,), set(swarm.robots) - {away}])
        else:
            swarm.world.network.heal()
        swarm.run(random.random() * 0.1)
    swarm.world.network.heal()
    for robot in swarm.robots:
        if not swarm.world.up(robot):
            swarm.world.start(robot)
    swarm.run(10)
    confirmed = 0
    for key, before in begun.items():
        answer = swarm.response(key, DecisionReadResponse)
        if answer is not None and answer.status is Status.DECIDED:
            confirmed += 1
            seen = answer.decisions[0].revision if answer.decisions else 0
            assert seen >= before, f'seed {seed}: read {key} saw {seen}, {before} was told before'
    assert confirmed > 15


@pytest.mark.slow
def test_concurrent_reads_share_confirming_epochs() -> None:
    swarm = start_agreed(4)
    done = swarm.propose('r1', 'charger', 'goal')
    swarm.run(0.2)
    assert swarm.decision_for(done) is not None
    keys = [swarm.read('r3', 'goal') for _ in range(20)]
    swarm.run(0.2)
    for key in keys:
        answer = swarm.response(key, DecisionReadResponse)
        assert answer is not None
        assert [d.choice for d in answer.decisions] == ['charger']
    # The reads use one full window of epochs, plus one epoch for the remaining reads.
    assert settled_epoch(swarm, 'r1') <= 1 + 4 + 1
    assert [d.revision for d in published(swarm, 'r1')] == [1]


def test_read_of_undecided_subject_returns_no_decisions() -> None:
    swarm = start_agreed(4)
    key = swarm.read('r1', 'goal/nothing')
    swarm.run(0.3)
    answer = swarm.response(key, DecisionReadResponse)
    assert answer is not None
    assert (answer.status, answer.decisions) == (Status.DECIDED, ())


def test_linearizable_read_fails_without_quorum() -> None:
    swarm = start_agreed(4)
    swarm.propose('r1', 'charger', 'goal')
    swarm.run(0.2)
    for robot in ('r3', 'r4'):
        swarm.world.crash(robot)
    swarm.run(2.5)
    local = swarm.read('r1', 'goal', linearizable=False)
    found = swarm.response(local, DecisionReadResponse)
    assert found is not None
    assert [d.choice for d in found.decisions] == ['charger']
    key = swarm.read('r1', 'goal', timeout=1)
    swarm.run(1.5)
    answer = swarm.response(key, DecisionReadResponse)
    assert answer is not None
    assert (answer.status, answer.decisions) == (Status.NO_QUORUM, ())
    assert answer.reason.startswith('2 of 4 robots are heard')


def test_unconfirmed_read_times_out_as_unknown() -> None:
    swarm = start_agreed(4)
    for robot in ('r3', 'r4'):
        swarm.world.crash(robot)
    key = swarm.read('r1', 'goal', timeout=0.5)
    swarm.run(1)
    answer = swarm.response(key, DecisionReadResponse)
    assert answer is not None
    assert answer.status is Status.UNKNOWN


@pytest.mark.slow
@pytest.mark.parametrize('seed', range(1, 9))
def test_read_is_not_confirmed_by_an_older_ballot(seed: int) -> None:
    """
    Proposals from r1 and then r2 are decided while r1 receives nothing.

    When r1 catches up, the epoch with its own, older ballot finishes first.
    """
    swarm = start_agreed(4, seed)
    swarm.propose('r1', 'charger', 'goal')
    for robot in swarm.robots[1:]:
        swarm.world.network.clog(robot, 'r1', swarm.world.now_ns + 100 * MILLISECOND)
    swarm.run(0.02)
    assert in_force(swarm, 'r1') == (0, '')
    second = swarm.propose('r2', 'exit', 'goal')
    swarm.run(0.03)
    told = swarm.decision_for(second)
    assert told is not None and told.revision == 2
    key = swarm.read('r1', 'goal')
    swarm.run(1)
    answer = swarm.response(key, DecisionReadResponse)
    assert answer is not None
    assert [decision.choice for decision in answer.decisions] == ['exit']
