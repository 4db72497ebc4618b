"""Tests that robots stay consistent and catch up after crashes and disk loss."""

from __future__ import annotations

from random import Random

import pytest
from swarm_testing.agreed_subjects import agreement_frames, in_force, settled_epoch, start_agreed
from swarm_testing.seeds import rest_in_soak
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.interface.agreed_level import AgreedLevel
from swarm_consensus.core.loop.values.events import Misbehaved, Notice
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.core.radio.wire.compression import Decompressor
from swarm_consensus.features.agreed.protocol.messages import Piece, Statement
from swarm_consensus.simulation.fuse import CrashPoint, Fuse
from swarm_consensus.simulation.network import Faults

SURE_OF_CAT = (0.9, 0.05, 0.05)
EXPANDER = Decompressor()


def converged(swarm: VirtualSwarm, subject: str = 'goal') -> bool:
    """Return whether all robots have the same decision on a subject."""
    return len({in_force(swarm, robot, subject) for robot in swarm.robots}) == 1


@pytest.mark.slow
@pytest.mark.parametrize('point', list(CrashPoint))
@pytest.mark.parametrize('keyed', rest_in_soak([True, False]))
def test_power_failure_at_any_point_causes_no_equivocation(point: CrashPoint, keyed: bool) -> None:
    """The harness checks each vote against earlier ones; with keys, peers would prove a lie."""
    swarm = start_agreed(4, 7, Faults(loss=0.1), keyed=keyed)
    # A crash in the middle of sending needs a value that spans several frames.
    value = bytes(25_000) if point is CrashPoint.AMID_SEND else b''
    crashes = 0
    for count in range(1, 13 if keyed else 25):
        swarm.world.arm('r2', Fuse(point, 1 if value else count))
        swarm.propose('r1', f'place {count}', 'goal')
        if swarm.world.up('r2'):
            swarm.propose('r2', f'other {count}', 'goal', value=value)
        swarm.run(0.1)
        if not swarm.world.up('r2'):
            crashes += 1
            assert swarm.world.start('r2')
        swarm.world.arm('r2', None)
        swarm.run(0.1)
    swarm.run(5)
    assert crashes > 3
    assert converged(swarm)
    assert in_force(swarm, 'r2')[0] >= 12
    for robot in swarm.robots:
        assert not swarm.outputs(robot, Misbehaved)
        assert swarm.runtime(robot).feature(AgreedLevel).agreement.dropped['CONTRADICTION'] == 0


@pytest.mark.slow
def test_swarm_resumes_after_simultaneous_power_failure() -> None:
    for seed in range(1, 8):
        swarm = start_agreed(4, seed)
        key = swarm.propose('r1', 'charger', 'goal')
        swarm.run(0.001 * seed)
        answered = swarm.decision_for(key) is not None
        for robot in swarm.robots:
            swarm.world.crash(robot)
        for robot in swarm.robots:
            swarm.world.start(robot)
        swarm.run(4)
        assert converged(swarm)
        if answered:
            assert in_force(swarm, 'r3') == (1, 'charger')
        again = swarm.propose('r2', 'exit', 'goal')
        swarm.run(1)
        decision = swarm.decision_for(again)
        assert decision is not None and decision.status is Status.DECIDED


@pytest.mark.slow
@pytest.mark.parametrize('loss', rest_in_soak([0.3, 0.0]))
def test_a_robot_that_was_away_for_a_hundred_epochs_catches_up(loss: float) -> None:
    swarm = start_agreed(4, 2)
    swarm.world.crash('r4')
    for count in range(100):
        swarm.propose('r1', f'place {count}', 'goal')
        swarm.run(0.02)
    swarm.run(1)
    assert settled_epoch(swarm, 'r1') == 100
    swarm.world.network.faults = Faults(loss=loss)
    swarm.world.start('r4')
    swarm.run(3)
    assert converged(swarm)
    assert settled_epoch(swarm, 'r4') == settled_epoch(swarm, 'r1')
    swarm.propose('r4', 'home', 'goal')
    swarm.run(2)
    assert {in_force(swarm, robot)[1] for robot in swarm.robots} == {'home'}


def words(swarm: VirtualSwarm, robot: str) -> set[tuple[str, int]]:
    """Return the (subject, epoch) of each statement and piece of a robot in the recorded frames."""
    said = set()
    for _, sender, frame in agreement_frames(swarm):
        if sender == robot:
            for item in MESSAGES.inspect_batch(EXPANDER.decompress(frame.batch)):
                if isinstance(item.message, (Statement, Piece)):
                    said.add((item.message.subject, item.message.epoch))
    return said


def halt_mid_epoch(swarm: VirtualSwarm) -> None:
    """Start an epoch of 'goal' that cannot finish and in which r4 has voted."""
    swarm.propose('r1', 'charger', 'goal')
    swarm.run(0.3)
    swarm.world.network.split([('r1', 'r4'), ('r2',), ('r3',)])
    swarm.record_frames()
    swarm.propose('r1', 'exit', 'goal', timeout=30)
    swarm.run(0.3)
    assert ('goal', 2) in words(swarm, 'r4')
    swarm.frames.clear()


@pytest.mark.slow
@pytest.mark.parametrize('how', ['new disk', 'rotten record'])
def test_robot_with_lost_votes_skips_epochs_it_may_have_voted_in(how: str) -> None:
    """A robot that lost its votes stays silent in those epochs, even after another reboot."""
    swarm = start_agreed(4)
    halt_mid_epoch(swarm)
    swarm.world.crash('r4')
    if how == 'new disk':
        swarm.world.replace_disk('r4')
        swarm.reconfigure('r4', rejoin=True)
    else:
        disk = swarm.world.disk('r4')
        disk.corrupt_record(next(key for key in disk.record_keys if key.startswith('said/')))
    assert swarm.world.start('r4')
    swarm.run(0.5)
    assert not words(swarm, 'r4')
    swarm.world.crash('r4')
    assert swarm.world.start('r4')
    swarm.run(0.5)
    assert not words(swarm, 'r4')
    swarm.world.network.heal()
    swarm.run(5)
    # The other three robots finished the epoch without r4.
    assert ('goal', 2) not in words(swarm, 'r4')
    assert {in_force(swarm, robot) for robot in swarm.robots} == {(2, 'exit')}
    swarm.world.crash('r3')
    key = swarm.propose('r1', 'home', 'goal')
    swarm.run(2)
    decision = swarm.decision_for(key)
    assert decision is not None and decision.status is Status.DECIDED
    assert ('goal', 3) in words(swarm, 'r4')


def test_restart_after_completed_disk_recovery_needs_no_recovery() -> None:
    swarm = start_agreed(4)
    halt_mid_epoch(swarm)
    swarm.world.crash('r4')
    swarm.world.replace_disk('r4')
    swarm.reconfigure('r4', rejoin=True)
    swarm.world.start('r4')
    swarm.world.network.heal()
    swarm.run(5)
    assert not swarm.runtime('r4').feature(AgreedLevel).agreement.is_recovering
    key = swarm.propose('r1', 'home', 'goal')
    swarm.run(0.3)
    assert swarm.decision_for(key) is not None
    swarm.world.crash('r4')
    swarm.world.start('r4')
    assert not swarm.runtime('r4').feature(AgreedLevel).agreement.is_recovering


@pytest.mark.slow
def test_full_disk_pauses_agreement_until_space_is_freed() -> None:
    swarm = start_agreed(4)
    swarm.world.disk('r4').full = True
    swarm.record_frames()
    keys = [swarm.propose('r1', f'place {count}', 'goal') for count in range(3)]
    swarm.run(1)
    assert all(swarm.decision_for(key) is not None for key in keys)
    assert in_force(swarm, 'r1')[0] == 3
    assert in_force(swarm, 'r4') == (0, '')
    assert not words(swarm, 'r4')
    warned = [each.text for each in swarm.outputs('r4', Notice) if each.warning]
    assert sum('the level agreed has stopped' in text for text in warned) == 1
    refused = swarm.propose('r4', 'exit', 'goal', timeout=1)
    swarm.run(1.5)
    decision = swarm.decision_for(refused)
    assert decision is not None
    assert decision.status is Status.REFUSED
    assert decision.reason == 'the disk of this robot is full'
    swarm.world.disk('r4').full = False
    swarm.run(3)
    assert converged(swarm)
    assert any('the level agreed resumes' in each.text for each in swarm.outputs('r4', Notice))
    key = swarm.propose('r4', 'home', 'goal')
    swarm.run(0.5)
    decision = swarm.decision_for(key)
    assert decision is not None and decision.status is Status.DECIDED


@pytest.mark.slow
def test_swarm_converges_after_all_disks_were_full() -> None:
    swarm = start_agreed(4, 3, Faults(loss=0.1))
    random = Random(9)
    for count in range(40):
        robot = random.choice(swarm.robots)
        swarm.world.disk(robot).full = not swarm.world.disk(robot).full
        swarm.propose(random.choice(swarm.robots), f'place {count}', 'goal')
        swarm.run(0.1)
    # A robot that waits for disk space does not busy-loop.
    assert swarm.world.steps < 20_000
    for robot in swarm.robots:
        swarm.world.disk(robot).full = False
    swarm.run(5)
    assert converged(swarm)
    assert in_force(swarm, 'r1')[0] > 5


@pytest.mark.slow
@pytest.mark.parametrize('seed', rest_in_soak(range(1, 5)))
def test_history_stays_consistent_with_more_than_f_random_crashes(seed: int) -> None:
    swarm = start_agreed(5, seed, Faults(loss=0.2, duplication=0.2), lies=False, bears=2)
    random = Random(seed)
    for count in range(60):
        robot = random.choice(swarm.robots)
        if not swarm.world.up(robot):
            swarm.world.start(robot)
        elif random.random() < 0.3:
            swarm.world.arm(robot, Fuse(random.choice(list(CrashPoint)), random.randint(1, 9)))
        else:
            swarm.propose(robot, f'place {count}', 'goal', in_force(swarm, robot)[0])
            swarm.believe(robot, *SURE_OF_CAT)
        swarm.run(random.random() * 0.1)
    for robot in swarm.robots:
        swarm.world.arm(robot, None)
        if not swarm.world.up(robot):
            swarm.world.start(robot)
    swarm.run(8)
    assert converged(swarm)
    assert converged(swarm, 'animal')
    assert in_force(swarm, 'r1')[0] > 3
    assert in_force(swarm, 'r1', 'animal') == (1, 'cat')
