"""Tests that each proposal at level `agreed` completes once and reports its result."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest
from swarm_testing.agreed_subjects import (
    agreement_frames,
    in_force,
    is_quiet,
    published,
    settled_epoch,
    start_agreed,
)
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.decide.beliefs.messages import DecisionReadResponse
from swarm_consensus.core.decide.values.types import Decision, Status
from swarm_consensus.features.agreed.runtime import requests
from swarm_consensus.simulation.network import Faults


def ended(swarm: VirtualSwarm, key: int) -> Decision:
    decision = swarm.decision_for(key)
    assert decision is not None, f'request {key} has no answer'
    return decision


def test_compare_and_set_applies_only_at_expected_revision() -> None:
    swarm = start_agreed(4)
    first = swarm.propose('r2', 'charger', 'goal', expected=0)
    swarm.run(0.2)
    assert (ended(swarm, first).status, ended(swarm, first).revision) == (Status.DECIDED, 1)
    assert ended(swarm, first).proposer == 'r2'
    second = swarm.propose('r3', 'exit', 'goal', expected=0)
    swarm.run(0.2)
    refused = ended(swarm, second)
    assert (refused.status, refused.revision, refused.choice) == (Status.REFUSED, 1, 'charger')
    assert refused.reason == 'the subject stands at revision 1, the proposal expected 0'
    third = swarm.propose('r3', 'exit', 'goal', expected=1, value=b'\0\1')
    swarm.run(0.2)
    assert ended(swarm, third).status is Status.DECIDED
    assert {in_force(swarm, robot) for robot in swarm.robots} == {(2, 'exit')}
    assert [d.value for d in published(swarm, 'r1')] == [b'', b'\0\1']


def test_one_of_two_concurrent_conflicting_proposals_is_decided() -> None:
    swarm = start_agreed(4)
    keys = [swarm.propose(robot, robot, 'goal', expected=0) for robot in ('r1', 'r3')]
    swarm.run(0.5)
    ends = [ended(swarm, key) for key in keys]
    assert sorted(end.status.name for end in ends) == ['DECIDED', 'REFUSED']
    (winner,) = [end for end in ends if end.status is Status.DECIDED]
    assert {in_force(swarm, robot) for robot in swarm.robots} == {(1, winner.choice)}


def test_proposals_of_one_robot_are_pipelined_in_order() -> None:
    """With a window of four concurrent epochs, ten proposals take three rounds."""
    swarm = start_agreed(4)
    keys = [swarm.propose('r1', f'place {n}', 'goal', expected=n) for n in range(10)]
    swarm.run(0.15)
    assert [ended(swarm, key).revision for key in keys] == list(range(1, 11))
    assert all(ended(swarm, key).status is Status.DECIDED for key in keys)
    assert len(published(swarm, 'r4')) == 10


def test_duplicate_of_pending_request_is_deduplicated() -> None:
    swarm = start_agreed(4)
    keys = [swarm.propose('r1', 'charger', 'goal', request_id='once') for _ in range(3)]
    swarm.run(0.3)
    assert {ended(swarm, key).revision for key in keys} == {1}
    assert settled_epoch(swarm, 'r1') == 1


def test_duplicate_of_completed_request_gets_same_response() -> None:
    swarm = start_agreed(4)
    first = swarm.propose('r1', 'charger', 'goal', request_id='once')
    swarm.run(0.3)
    swarm.propose('r2', 'exit', 'goal')
    swarm.run(0.3)
    again = swarm.propose('r1', 'charger', 'goal', request_id='once')
    swarm.run(0.3)
    assert replace(ended(swarm, again), latency_s=0.0) == replace(
        ended(swarm, first), latency_s=0.0
    )
    assert in_force(swarm, 'r4') == (2, 'exit')


def test_a_duplicate_is_refused_once_its_response_is_evicted(monkeypatch) -> None:
    monkeypatch.setattr(requests, 'ANSWERS_MAX', 1)
    swarm = start_agreed(4)
    for choice in ('open', 'closed', 'open'):
        key = swarm.propose('r1', choice, 'goal', request_id=choice)
        swarm.run(0.3)
    assert (ended(swarm, key).status, ended(swarm, key).reason) == (Status.REFUSED, EXPIRED)
    assert in_force(swarm, 'r4') == (2, 'closed')


def test_request_id_reused_for_another_subject_is_refused() -> None:
    swarm = start_agreed(4)
    swarm.propose('r1', 'charger', 'goal', request_id='once')
    pending = swarm.propose('r1', 'charger', 'goal/7', request_id='once')
    swarm.run(0.3)
    late = swarm.propose('r1', 'charger', 'goal/7', request_id='once')
    swarm.run(0.3)
    for key in (pending, late):
        assert ended(swarm, key).status is Status.REFUSED
        assert 'was used for another subject' in ended(swarm, key).reason
    assert in_force(swarm, 'r1', 'goal/7') == (0, '')


@pytest.mark.parametrize(
    ('request_', 'reason'),
    [
        ({'choice': ''}, 'the proposal has neither a choice nor a value'),
        ({'choice': 'x', 'timeout': 0.0}, 'the timeout must be greater than 0 s'),
        ({'choice': 'x', 'value': bytes(32_769)}, 'the value has 32769 bytes'),
        ({'choice': 'x', 'request_id': 'é' * 51}, 'the request id has more than 100 bytes'),
        ({'choice': 'x' * 5000}, 'at most 256 are allowed'),
    ],
)
def test_invalid_proposal_is_refused_immediately(request_: dict[str, object], reason: str) -> None:
    swarm = start_agreed(4)
    key = swarm.propose('r1', subject='goal', **request_)  # type: ignore[arg-type]
    assert ended(swarm, key).status is Status.REFUSED
    assert reason in ended(swarm, key).reason
    swarm.run(0.3)
    assert is_quiet(swarm, 'r1')


def test_proposal_with_unknown_label_is_refused() -> None:
    swarm = start_agreed(4)
    key = swarm.propose('r1', 'wolf', 'animal')
    assert ended(swarm, key).status is Status.REFUSED


@pytest.mark.slow
def test_maximum_size_value_reaches_all_robots_despite_loss() -> None:
    swarm = start_agreed(4, 2, Faults(loss=0.2))
    value = Random(1).randbytes(32_768)
    key = swarm.propose('r1', 'map', 'goal', value=value, timeout=20)
    swarm.run(10)
    assert ended(swarm, key).status is Status.DECIDED
    assert [d.value for d in published(swarm, 'r4')] == [value]


@pytest.mark.slow
@pytest.mark.parametrize('apart', [0.004, 0.3])
def test_f_plus_1_matching_proposals_are_decided(apart: float) -> None:
    """Since one robot may lie, two must propose the same, though not at the same time."""
    swarm = start_agreed(4)
    first = swarm.propose('r1', 'north', 'pact')
    swarm.run(apart)
    second = swarm.propose('r2', 'north', 'pact')
    swarm.run(0.5)
    for key in (first, second):
        assert ended(swarm, key).status is Status.DECIDED
        assert ended(swarm, key).voters == ('r1', 'r2')
    assert {in_force(swarm, robot, 'pact') for robot in swarm.robots} == {(1, 'north')}
    assert all(is_quiet(swarm, robot) for robot in swarm.robots)


@pytest.mark.slow
def test_proposal_without_support_is_undecided_at_deadline() -> None:
    swarm = start_agreed(4)
    key = swarm.propose('r1', 'north', 'pact', timeout=1.0)
    swarm.run(1.2)
    end = ended(swarm, key)
    assert end.status in (Status.UNDECIDED, Status.UNKNOWN)
    if end.status is Status.UNDECIDED:
        assert end.reason == '1 robot stands behind the same proposal, 2 must'
    swarm.run(1)
    assert in_force(swarm, 'r1', 'pact') == (0, '')
    assert all(is_quiet(swarm, robot) for robot in swarm.robots)
    # Retries are limited to one epoch every 0.2 s (belief_resend).
    assert settled_epoch(swarm, 'r1', 'pact') <= 6


def cut_off(swarm: VirtualSwarm) -> None:
    """Take two of four robots down, and wait until that is noticed."""
    swarm.world.crash('r3')
    swarm.world.crash('r4')
    swarm.run(2.5)


@pytest.mark.slow
def test_sent_ballot_without_a_quorum_is_unknown_and_decided_when_robots_return() -> None:
    swarm = start_agreed(4)
    cut_off(swarm)
    key = swarm.propose('r1', 'charger', 'goal', request_id='once')
    swarm.run(2.5)
    assert ended(swarm, key).status is Status.UNKNOWN
    assert ended(swarm, key).reason.startswith('2 of 4 robots are heard, 3 must be')
    assert ended(swarm, key).reason.endswith('it may yet be decided')
    swarm.world.start('r3')
    swarm.run(5)
    assert in_force(swarm, 'r1') == (1, 'charger')
    again = swarm.propose('r1', 'charger', 'goal', request_id='once')
    swarm.run(0.3)
    assert ended(swarm, again).status is Status.DECIDED
    assert in_force(swarm, 'r1') == (1, 'charger')


@pytest.mark.slow
def test_epoch_started_without_quorum_completes_when_robots_return() -> None:
    # With some seeds, a reordered frame turns on the fast repair, whose frames would count too.
    swarm = start_agreed(4, loss_repair=False)
    swarm.world.crash('r3')
    swarm.world.crash('r4')
    key = swarm.propose('r1', 'charger', 'goal', request_id='once', timeout=3)
    swarm.run(4)
    end = ended(swarm, key)
    assert end.status is Status.UNKNOWN
    assert end.reason.startswith('2 of 4 robots are heard, 3 must be')
    assert end.reason.endswith('it may yet be decided')
    swarm.record_frames()
    swarm.run(20)
    # Each of the two robots resends at most every 3.2 s (32 times agreed_resend).
    assert len(agreement_frames(swarm)) <= 2 * 2 * 20 / 3.2 + 2
    waits = swarm.propose('r1', 'charger', 'goal', request_id='once', timeout=30)
    swarm.world.start('r3')
    swarm.run(4)
    assert {in_force(swarm, robot) for robot in ('r1', 'r2', 'r3')} == {(1, 'charger')}
    assert ended(swarm, waits).status is Status.DECIDED
    after = swarm.propose('r1', 'charger', 'goal', request_id='once')
    assert ended(swarm, after).revision == 1
    swarm.run(3)
    assert all(is_quiet(swarm, robot) for robot in ('r1', 'r2', 'r3'))


@pytest.mark.slow
def test_a_proposal_in_a_partition_is_decided_on_the_larger_side_only() -> None:
    swarm = start_agreed(4)
    swarm.world.network.split([('r1', 'r2', 'r3'), ('r4',)])
    swarm.run(2.5)
    there = swarm.propose('r1', 'charger', 'goal')
    here = swarm.propose('r4', 'exit', 'goal', timeout=1)
    swarm.run(1.5)
    assert ended(swarm, there).status is Status.DECIDED
    assert ended(swarm, here).status is Status.UNKNOWN
    assert in_force(swarm, 'r4') == (0, '')
    swarm.world.network.heal()
    swarm.run(1)
    assert {in_force(swarm, robot) for robot in swarm.robots} == {(1, 'charger')}


@pytest.mark.slow
def test_even_partition_decides_nothing_until_healed() -> None:
    swarm = start_agreed(4)
    swarm.world.network.split([('r1', 'r2'), ('r3', 'r4')])
    keys = [swarm.propose(robot, robot, 'goal', expected=0, timeout=6) for robot in swarm.robots]
    swarm.run(3)
    assert {in_force(swarm, robot) for robot in swarm.robots} == {(0, '')}
    swarm.world.network.heal()
    swarm.run(3)
    found = {in_force(swarm, robot) for robot in swarm.robots}
    assert len(found) == 1 and found != {(0, '')}
    assert sorted(ended(swarm, key).status.name for key in keys).count('DECIDED') == 1


@pytest.mark.slow
def test_robot_catches_up_after_short_partition() -> None:
    """A robot catches up even after a partition shorter than peer_timeout."""
    swarm = start_agreed(4)
    swarm.world.network.split([('r1', 'r2', 'r3'), ('r4',)])
    key = swarm.propose('r1', 'charger', 'goal')
    swarm.run(0.5)
    assert ended(swarm, key).status is Status.DECIDED
    swarm.world.network.heal()
    swarm.run(3)
    assert in_force(swarm, 'r4') == (1, 'charger')


@pytest.mark.slow
@pytest.mark.parametrize('keyed', rest_in_soak([False, True]))
def test_concurrent_proposals_converge_despite_loss(keyed: bool) -> None:
    swarm = start_agreed(4, 11, Faults(loss=0.3, duplication=0.1), keyed=keyed)
    random = Random(5)
    keys = []
    for _ in range(20):
        robot = random.choice(swarm.robots)
        expected = random.choice([-1, in_force(swarm, robot)[0]])
        keys.append(swarm.propose(robot, f'place {len(keys)}', 'goal', expected, timeout=20))
        swarm.run(random.random() * 0.2)
    swarm.run(20)
    ends = [ended(swarm, key) for key in keys]
    # A robot that skipped an epoch while catching up cannot know its ballot's result.
    assert {end.status for end in ends} <= {Status.DECIDED, Status.REFUSED, Status.UNKNOWN}
    assert sum(end.status is Status.UNKNOWN for end in ends) <= 3
    done = [end.revision for end in ends if end.status is Status.DECIDED]
    assert len(done) == len(set(done)) > 5
    assert len({in_force(swarm, robot) for robot in swarm.robots}) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ('robots', 'lies', 'bears'),
    [(1, False, 0), (2, False, 0), (3, False, 1), (5, False, 2), (4, True, 1), (7, True, 2)],
)
def test_swarms_of_any_size_propose_and_read_with_f_robots_down(
    robots: int, lies: bool, bears: int
) -> None:
    swarm = start_agreed(robots, lies=lies, bears=bears)
    down = swarm.robots[robots - bears :]
    for robot in down:
        swarm.world.crash(robot)
    keys = [swarm.propose('r1', f'place {n}', 'goal', expected=n) for n in range(3)]
    read = swarm.read('r1', 'goal')
    swarm.run(1.5)
    assert [ended(swarm, key).revision for key in keys] == [1, 2, 3]
    answer = swarm.response(read, DecisionReadResponse)
    assert answer is not None and answer.status is Status.DECIDED
    for robot in swarm.robots:
        if robot not in down:
            swarm.world.crash(robot)
    for robot in swarm.robots:
        swarm.world.start(robot)
    swarm.run(3)
    assert {in_force(swarm, robot) for robot in swarm.robots} == {(3, 'place 2')}
    assert all(is_quiet(swarm, robot) for robot in swarm.robots)
