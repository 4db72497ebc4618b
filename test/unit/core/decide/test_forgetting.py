"""Tests of `keep` at the level committed."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.deciding_swarm import DecidingSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values import ledger
from swarm_consensus.core.log.state.commands import ForgetCommand, ForgetStep
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.features.fleet.fleet_state.state import FleetState


def test_instances_are_forgotten_in_one_batch_and_the_subject_stays() -> None:
    swarm = DecidingSwarm('keep: 4')
    for subject in ('sign', *(f'sign/{number}' for number in range(20))):
        swarm.see(subject)
    swarm.run(0.5)
    index = swarm.state().index
    swarm.run(3.4)
    assert (len(swarm.subjects()), swarm.state().index) == (21, index)
    swarm.run(11)
    assert [swarm.subjects(robot) for robot in swarm.robots] == [{'sign'}] * 3
    assert swarm.state().index == index + 2
    swarm.see('sign/7')
    swarm.run(0.5)
    assert swarm.state().ledger.revision('sign/7') == 1


@pytest.mark.parametrize(('on_leader', 'keep_s'), [(True, 3), (False, 3), (False, 1)])
def test_evidence_of_one_robot_keeps_a_final_decision(on_leader: bool, keep_s: int) -> None:
    swarm = DecidingSwarm(f'keep: {keep_s}')
    decision = swarm.propose('sign/1')
    for _ in range(32):
        swarm.see('sign/1', swarm.first_leader if on_leader else swarm.followers[0])
        swarm.run(0.25)
    assert swarm.subjects() == {'sign/1'}
    assert not on_leader or swarm.state().index == decision.index
    swarm.run(keep_s + 9)
    assert not swarm.subjects()


def test_evidence_that_arrives_while_an_instance_is_being_forgotten_is_decided() -> None:
    swarm = DecidingSwarm('keep: 4')
    swarm.see('sign/1')
    swarm.run(0.5)
    raft = swarm.world.runtime(swarm.first_leader)._core.raft
    # The leader appends two entries: a notice, and then the command to forget the instance.
    forgetting_index = raft.last_index + 2
    while raft.last_index < forgetting_index:
        swarm.run(0.0005)
    assert swarm.subjects() == {'sign/1'}
    swarm.see('sign/1')
    swarm.run(1)
    assert swarm.state().ledger.revision('sign/1') == 1


def test_use_by_any_feature_of_a_follower_keeps_an_instance() -> None:
    swarm = DecidingSwarm('keep: 2')
    needed = ('sign/mapped', 'sign/searched')
    for subject in needed:
        swarm.world.runtime(swarm.followers[0])._core.coordinator.use.users.append(subject.__eq__)
        swarm.propose(subject)
    swarm.propose('sign/gone')
    swarm.run(8)
    assert swarm.subjects() == set(needed)


def test_restarts_of_all_robots_neither_hasten_nor_starve_forgetting() -> None:
    swarm = DecidingSwarm('keep: 16')
    swarm.propose('sign/idle')
    swarm.propose('sign/seen')
    swarm.run(7)
    swarm.restart()
    swarm.run(8)
    assert swarm.subjects() == {'sign/idle', 'sign/seen'}
    swarm.see('sign/seen', next(robot for robot in swarm.robots if robot != swarm.leader))
    swarm.run(0.2)
    swarm.restart()
    swarm.run(12)
    assert swarm.subjects() == {'sign/seen'}
    swarm.restart()
    swarm.run(15)
    assert not swarm.subjects()
    assert not [key for key in swarm.world.disk('robot_1').record_keys if 'keep/page' in key]


def test_new_leader_goes_on_and_a_lagging_robot_forgets_with_the_snapshot() -> None:
    swarm = DecidingSwarm('keep: 6', 'snapshot_entries: 10, trailing_entries: 1')
    swarm.see('sign/1')
    swarm.run(4)
    swarm.radio.split([[swarm.first_leader], swarm.followers])
    swarm.run(6.5)
    assert (swarm.subjects(), swarm.subjects(swarm.followers[0])) == ({'sign/1'}, set())
    for number in range(2, 22):
        swarm.see(f'sign/{number}', *swarm.followers)
    swarm.run(0.5)
    swarm.radio.heal()
    swarm.run(3)
    assert encode_state(swarm.state()) == encode_state(swarm.state(swarm.followers[0]))
    assert len(swarm.subjects()) == 20
    swarm.see('sign/1', swarm.first_leader, swarm.followers[0])
    swarm.run(1)
    assert 'sign/1' in swarm.subjects()


@pytest.mark.parametrize('keep_s', [0, 10])
def test_leader_with_a_shorter_keep_than_the_majority_does_not_erase(keep_s: int) -> None:
    swarm = DecidingSwarm('keep: 1')
    for robot in swarm.followers:
        swarm.world.configure(
            robot,
            lambda config: replace(
                config, policies=(replace(config.policies[0], keep_ns=keep_s * SECOND),)
            ),
        )
        swarm.restart(robot)
        swarm.run(2)
    swarm.propose('sign/1')
    swarm.run(9.9)
    assert (swarm.leader, swarm.subjects()) == (swarm.first_leader, {'sign/1'})
    swarm.run(9)
    assert bool(swarm.subjects()) == (keep_s == 0)


@pytest.mark.parametrize('history_max', [1, 100])
def test_command_spares_a_revised_decision_and_survives_a_snapshot(
    history_max: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ledger, 'HISTORY_MAX', history_max)
    swarm = DecidingSwarm(robots=1)
    swarm.propose('sign/1')
    rows = tuple((name, swarm.propose(name).index, 0) for name in ('sign/1', 'sign/2'))
    swarm.propose('sign/2', 'stop')
    state = swarm.state()
    for term, forgotten in ((state.term - 1, []), (state.term, ['sign/1'])):
        command = ForgetCommand('id', term, ForgetStep.FORGET, rows)
        assert state.apply(state.index + 1, state.term, b'', command).forgotten == forgotten
    copy = FleetState()
    restore_state(copy, encode_state(state))
    assert set(copy.ledger.in_force) == {'sign/2'}
    assert copy.ledger.history_page(0, 9, 9) == state.ledger.history_page(0, 9, 9)
    assert copy.ledger.used_fraction == state.ledger.used_fraction
    assert encode_state(copy) == encode_state(state)
