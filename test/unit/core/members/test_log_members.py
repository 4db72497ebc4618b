"""Tests that guests admitted to the log at runtime participate like any other robot."""

from __future__ import annotations

from dataclasses import replace
from random import Random

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, names, policy

from swarm_consensus.cli.members import describe
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.core.members.messages import VoterChangeResponse
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.features.fleet.tasks.messages import TaskGo, TaskRequest, WorkerUpdate
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put

GUESTS = ('g1', 'g2', 'g3')


def open_swarm(**changes: object) -> VirtualSwarm:
    """Return a swarm of three robots with a leader, and three guests."""
    swarm = VirtualSwarm(3, open_membership=True, policies=[policy(3, quorum=3)], **changes)
    swarm.elect()
    for guest in GUESTS:
        swarm.world.add(replace(swarm.world.config('r1'), robot=guest))
    # Wait until all robots have announced their supported formats.
    swarm.run(8.0)
    return swarm


def change(
    swarm: VirtualSwarm, robot: str, voters: tuple[str, ...], learners: tuple[str, ...]
) -> VoterChangeResponse:
    key = swarm.change_members(robot, voters, learners)
    swarm.run(3.0)
    answer = swarm.response(key, VoterChangeResponse)
    assert answer is not None
    return answer


def let_in(swarm: VirtualSwarm) -> None:
    """Admit all guests to the log, as the operator hint recommends."""
    answer = change(swarm, 'r2', swarm.robots, GUESTS)
    assert answer.status is Status.DECIDED, answer.reason


def write(swarm: VirtualSwarm, robot: str, key: str) -> Status:
    asked = swarm.change(robot, Put(key, robot.encode()))
    swarm.run(2.0)
    answer = swarm.response(asked, KeyValueResponse)
    assert answer is not None
    return answer.status


@pytest.mark.slow
def test_admitted_guests_serve_keys_tasks_and_beliefs() -> None:
    """Admitted guests serve keys, tasks and beliefs; until then they refuse with a hint."""
    swarm = open_swarm()
    asked = swarm.change('g1', Put('a', b'1'))
    swarm.run(0.1)
    refused = swarm.response(asked, KeyValueResponse)
    assert refused is not None and refused.status is Status.REFUSED
    assert refused.reason.endswith('`swarm members --robot r1 --add g1`')
    status = swarm.status('r1').status
    assert status.peers[0].robot == 'g1' and status.peers[0].guest
    assert describe(status)[-1] == (
        'guests do not take part in committed decisions; to add them: swarm members --robot r1 '
        '--add g1 g2 g3'
    )

    let_in(swarm)
    everybody = (*swarm.robots, *GUESTS)
    assert [write(swarm, robot, robot) for robot in everybody] == [Status.DECIDED] * 6
    read = swarm.range('g3')
    swarm.run(1.0)
    found = swarm.response(read, RangeResponse)
    assert found is not None
    assert {each.key for each in found.items if '/' not in each.key} == set(everybody)
    for robot in everybody:
        status = swarm.status(robot).status
        assert not status.guest and not any(peer.guest for peer in status.peers), robot
        assert not status.admission

    # The nearest available worker is a former guest.
    for n, robot in enumerate(everybody):
        swarm.world.put(robot, WorkerUpdate(Worker(robot, 100.0 - n, 0.0)))
    swarm.world.put('r1', TaskRequest(0, AddTask(Task('t', 0.0, 0.0)), '', 2 * SECOND))
    swarm.run(3.0)
    assert [robot for _, robot, told in swarm.told if isinstance(told, TaskGo)] == ['g3']

    for robot in ('r1', 'g1', 'g2'):
        swarm.believe(robot, 0.9, 0.05, 0.05)
    swarm.run(2.0)
    assert {swarm.decisions(robot)[-1].choice for robot in everybody} == {'cat'}
    assert swarm.decisions('r2')[-1].voters == ('g1', 'g2', 'r1')


@pytest.mark.slow
def test_returning_robot_follows_previously_unknown_leader() -> None:
    """A returning robot follows a leader that was only a guest when the robot left."""
    swarm = open_swarm(replace_ns=3600 * SECOND)
    swarm.world.crash('r3')
    let_in(swarm)
    assert change(swarm, 'r1', GUESTS, ('r1', 'r2', 'r3')).status is Status.DECIDED
    swarm.run(2.0)
    assert swarm.leader in GUESTS
    swarm.world.start('r3')
    swarm.run(4.0)
    assert write(swarm, 'r3', 'b') is Status.DECIDED
    # Restart all robots with their original swarm.yaml.
    for robot in (*swarm.robots, *GUESTS):
        swarm.world.crash(robot)
    for robot in (*swarm.robots, *GUESTS):
        swarm.world.start(robot)
    swarm.run(5.0)
    assert write(swarm, 'g1', 'c') is Status.DECIDED
    assert swarm.status('r1').status.voters == GUESTS


@pytest.mark.slow
@pytest.mark.parametrize('older', [False, True], ids=['new disk', 'older copy'])
def test_data_loss_of_admitted_guest_voter_is_detected(older: bool) -> None:
    """An admitted guest that lost disk state must not vote against its earlier votes."""
    swarm = open_swarm(name_probe_ns=SECOND)
    let_in(swarm)
    assert change(swarm, 'r1', ('r1', 'r2', 'g1'), ('r3', 'g2', 'g3')).status is Status.DECIDED
    copy = swarm.world.disk('g1').copy()
    assert write(swarm, 'g1', 'a') is Status.DECIDED
    swarm.world.crash('g1')
    if older:
        swarm.world.put_back('g1', copy)
    else:
        swarm.world.replace_disk('g1')
    swarm.world.start('g1')
    swarm.run(4.0)
    told = [each.text for each in swarm.outputs(swarm.leader, Notice) if each.error]
    assert len(told) == 1 and told[0].startswith('g1 restarted without data'), told
    swarm.run(5.0)
    assert not swarm.status('g1').status.lost
    assert write(swarm, 'g1', 'b') is Status.DECIDED


@pytest.mark.slow
def test_guests_with_keys_are_admitted_to_signed_swarm() -> None:
    keys = deal('zoo', (*names(3), *GUESTS), 0, Random(1).randbytes)
    swarm = open_swarm(keys=keys)
    let_in(swarm)
    assert [write(swarm, robot, robot) for robot in GUESTS] == [Status.DECIDED] * 3


@pytest.mark.slow
def test_unlisted_member_becomes_guest_again_after_removal() -> None:
    swarm = open_swarm()
    let_in(swarm)
    assert change(swarm, 'g1', swarm.robots, ('g1', 'g2')).status is Status.DECIDED
    swarm.run(1.0)
    assert swarm.status('g3').status.guest
    assert write(swarm, 'g3', 'a') is Status.REFUSED
    assert write(swarm, 'g2', 'a') is Status.DECIDED


def test_admission_is_refused_for_absent_robot_or_closed_swarm() -> None:
    swarm = open_swarm()
    answer = change(swarm, 'r1', swarm.robots, ('g9',))
    assert answer.status is Status.REFUSED
    assert "'g9' is not running" in answer.reason and '--guests g9' in answer.reason
    closed = VirtualSwarm(3)
    closed.elect()
    answer = change(closed, 'r1', closed.robots, GUESTS)
    assert 'in swarm.yaml of every robot first' in answer.reason


@pytest.mark.slow
def test_robots_with_newer_swarm_file_are_admitted_by_existing_members() -> None:
    """Newcomers are admitted even if they form the majority in their own swarm.yaml."""
    swarm = VirtualSwarm(3, open_membership=True, replace_ns=3600 * SECOND)
    swarm.elect()
    swarm.run(6.0)
    newer = (*GUESTS, 'g4', *swarm.robots)
    for guest in (*GUESTS, 'g4'):
        swarm.world.add(replace(swarm.world.config('r1'), robot=guest, robots=newer))
    swarm.run(8.0)
    status = swarm.status('g1').status
    assert status.last_index == 0 and '--add g1' in status.admission
    answer = change(swarm, 'r1', swarm.robots, (*GUESTS, 'g4'))
    assert answer.status is Status.DECIDED, answer.reason
    assert write(swarm, 'g4', 'a') is Status.DECIDED
