"""Tests of log bootstrap and warnings when swarm.yaml and the log list different robots."""

from __future__ import annotations

from dataclasses import replace

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, names

from swarm_consensus.cli.members import describe
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Notice
from swarm_consensus.core.members.admission import Admission
from swarm_consensus.core.members.messages import VoterChangeResponse
from swarm_consensus.features.keyvalue.messages import KeyValueResponse, RangeResponse
from swarm_consensus.features.keyvalue.protocol.operations import Put


def with_another_file(*robots: str, before: int = 3) -> VirtualSwarm:
    """Return a swarm that committed a value and then restarted with another swarm.yaml."""
    swarm = VirtualSwarm(before, replace_ns=3600 * SECOND)
    swarm.elect()
    key = swarm.change('r1', Put('a', b'1'))
    swarm.run(1.0)
    answer = swarm.response(key, KeyValueResponse)
    assert answer is not None and answer.status is Status.DECIDED
    for robot in swarm.robots:
        swarm.world.crash(robot)
    for robot in robots:
        if robot in swarm.robots:
            swarm.reconfigure(robot, robots=robots)
            swarm.world.start(robot)
        else:
            swarm.world.add(replace(swarm.world.config('r1'), robot=robot, robots=robots))
    swarm.robots = robots
    swarm.run(5.0)
    return swarm


def warnings(swarm: VirtualSwarm, robot: str) -> list[str]:
    """Return the warnings that a robot has logged."""
    return [notice.text for notice in swarm.outputs(robot, Notice) if notice.warning]


def type_in(swarm: VirtualSwarm, text: str) -> None:
    """Apply the `swarm members` command quoted in `text`."""
    words = text.split('`')[1].split()
    assert words[:3] == ['swarm', 'members', '--robot']
    asked, option, *robots = words[3:]
    status = swarm.status(asked).status
    voters, learners = list(status.voters), list(status.learners)
    if option == '--add':
        learners += robots
    else:
        assert option == '--remove'
        voters = [robot for robot in voters if robot not in robots]
    key = swarm.change_members(asked, voters, learners)
    swarm.run(3.0)
    answer = swarm.response(key, VoterChangeResponse)
    assert answer is not None and answer.status is Status.DECIDED, answer


def value_at(swarm: VirtualSwarm, robot: str) -> bytes | str:
    """Return the value written earlier, or the reason why it cannot be read."""
    key = swarm.range(robot, 'a')
    swarm.run(3.0)
    answer = swarm.response(key, RangeResponse)
    assert answer is not None
    return answer.items[0].value if answer.items else answer.reason


@pytest.mark.slow
def test_robot_added_to_swarm_file_is_admitted_by_suggested_command() -> None:
    """A new robot reports the fix once in its log and in every response; the leader lists all."""
    swarm = with_another_file(*names(5))
    for robot in ('r4', 'r5'):
        (said,) = (text for text in warnings(swarm, robot) if 'swarm.yaml' in text)
        assert value_at(swarm, robot) == said
        assert swarm.status(robot).status.admission == said
    together = warnings(swarm, swarm.leader)[-1]
    assert 'r4, r5 are in swarm.yaml and not in the log' in together
    type_in(swarm, said)
    assert value_at(swarm, 'r5') == b'1'
    # Only r5 has been added, so the leader's latest warning is about r4.
    type_in(swarm, warnings(swarm, swarm.leader)[-1])
    assert value_at(swarm, 'r4') == b'1'
    assert not any(swarm.status(robot).status.admission for robot in swarm.robots)


def test_robot_serves_requests_immediately_after_admission() -> None:
    """An admitted robot serves requests immediately, before its next status report."""
    swarm = with_another_file(*names(4))
    swarm.change_members(swarm.leader, ['r1', 'r2', 'r3'], ['r4'])
    runtime = swarm.world.runtime('r4')
    assert runtime is not None and runtime._parts.subjects._admission.exclusion_reason
    while not runtime.state.index:
        swarm.run(0.001)
    key = swarm.change('r4', Put('a', b'2'))
    swarm.run(1.0)
    answer = swarm.response(key, KeyValueResponse)
    assert answer is not None and answer.status is Status.DECIDED, answer


@pytest.mark.slow
@pytest.mark.parametrize(
    'robots',
    [
        ('r7', 'r8', 'r1'),
        ('r4', 'r5', 'r6', 'r1', 'r2', 'r3'),
        ('r4', 'r5', 'r6', 'r7', 'r8', 'r1', 'r2', 'r3'),
    ],
)
def test_majority_of_new_robots_does_not_bootstrap_second_log(robots: tuple[str, ...]) -> None:
    """The existing log is kept, and stays available if it has a quorum."""
    swarm = with_another_file(*robots)
    assert swarm.status('r1').status.last_index >= 2
    assert all(
        swarm.status(robot).status.last_index == 0
        for robot in robots
        if robot not in ('r1', 'r2', 'r3')
    )
    if 'r2' in robots:
        assert value_at(swarm, 'r1') == b'1'


def test_removed_robot_is_reported_as_absent_and_unlisted() -> None:
    """With two of three robots gone, the last one shows them as absent and suggests a fix."""
    swarm = with_another_file('r1')
    status = swarm.status('r1').status
    assert status.alive == ('r1',)
    assert [(peer.robot, peer.alive, peer.guest) for peer in status.peers] == [
        ('r2', False, True),
        ('r3', False, True),
    ]
    lines = describe(status)
    assert [line for line in lines if 'alive' in line] == ['  r1               voter, alive']
    assert '  r3               voter, not in swarm.yaml' in lines
    said = warnings(swarm, 'r1')[-1]
    assert 'no quorum without them' in said
    # Follow the warning: restart all robots with a file that lists all three.
    for robot in ('r1', 'r2', 'r3'):
        if swarm.world.up(robot):
            swarm.world.crash(robot)
        swarm.reconfigure(robot, robots=names(3))
        swarm.world.start(robot)
    swarm.robots = names(3)
    swarm.run(3.0)
    type_in(swarm, said)
    assert swarm.status('r1').status.voters == ('r1',)


@pytest.mark.slow
def test_unlisted_robot_can_be_removed_while_another_remains() -> None:
    """One of two robots that no swarm.yaml lists can be removed while the other remains."""
    swarm = with_another_file(*names(3), before=5)
    key = swarm.change_members('r2', ['r1', 'r2', 'r3', 'r5'], [])
    swarm.run(3.0)
    answer = swarm.response(key, VoterChangeResponse)
    assert answer is not None and answer.status is Status.DECIDED, answer
    type_in(swarm, warnings(swarm, swarm.leader)[-1])
    assert swarm.status('r1').status.voters == names(3)


@pytest.mark.slow
def test_robot_unlisted_by_peers_reports_problem_and_fix() -> None:
    """A robot that its peers do not list reports the problem and a fix that works."""
    swarm = VirtualSwarm(3, own={'r1': {'robots': names(2)}, 'r2': {'robots': names(2)}})
    swarm.run(13.0)
    for robot in names(2):
        (said,) = warnings(swarm, robot)
        assert said.startswith("'r3' is sending to this swarm") and said.endswith('(here: r1, r2)')
        assert not swarm.status(robot).status.admission
    said = (
        'r3 is not in the swarm.yaml of r1, r2, so they do not hear it: '
        'start all robots with the same file (here: r1, r2, r3)'
    )
    assert warnings(swarm, 'r3')[-1] == swarm.status('r3').status.admission == said
    assert value_at(swarm, 'r3') == said
    assert describe(swarm.status('r3').status, admission=said)[-1] == said
    for robot in names(2):
        swarm.world.crash(robot)
        swarm.reconfigure(robot, robots=names(3))
        swarm.world.start(robot)
    swarm.run(5.0)
    # From here on, r3 is like any robot that was newly added to the file.
    type_in(swarm, swarm.status('r3').status.admission)
    swarm.run(1.0)
    assert not swarm.status('r3').status.admission
    assert value_at(swarm, 'r3') == ''


def test_robot_infers_it_is_unlisted_when_peers_do_not_respond(monkeypatch) -> None:
    """A robot infers that it is unlisted if the notifications of its peers are lost."""
    monkeypatch.setattr(Admission, 'due_notification', lambda *_: None)
    swarm = VirtualSwarm(3, own={'r1': {'robots': names(2)}, 'r2': {'robots': names(2)}})
    swarm.run(13.0)
    (said,) = warnings(swarm, 'r3')
    assert said == (
        'r1, r2 can be heard, but no robot answers this one: does each swarm.yaml list r3?'
    )


def test_bootstrap_does_not_wait_if_all_robots_respond() -> None:
    """Bootstrapping the log takes only one extra round trip if all robots respond."""
    swarm = VirtualSwarm(7)
    began = swarm.world.now_ns
    while not any(swarm.outputs(robot, Notice) and swarm.leader for robot in swarm.robots):
        swarm.run(0.05)
    # The shortest election timeout is 0.6 s, the longest 1.2.
    assert swarm.world.now_ns - began < 1.3 * SECOND
