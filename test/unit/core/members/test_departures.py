"""Votes through an evening and a morning."""

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.robot.robot_findings import quorum_finding
from swarm_consensus.core.members.messages import DepartureRequest, DepartureResponse
from swarm_consensus.core.members.runtime.usual_voters import UsualVoters

pytestmark = pytest.mark.slow
USUAL = {'r1', 'r2', 'r3'}
REPLACE_S = 5


def started(robots=6, **settings):
    defaults = {'voters_max': 3, 'replace_ns': REPLACE_S * SECOND}
    swarm = VirtualSwarm(robots, **defaults | settings)
    swarm.elect()
    swarm.run_until(lambda: swarm.runtime('r1').state.format >= 24)
    swarm.run(1)
    return swarm


def voters(swarm):
    status = swarm.status(swarm.elect()).status
    return set(status.voters)


def shut_down(swarm, *robots):
    """Let each robot leave as soon as it may, and return how long that took."""
    before = {robot: len(swarm.outputs(robot, DepartureResponse)) for robot in robots}
    for robot in robots:
        swarm.world.put(robot, DepartureRequest())

    def have_left():
        for robot in robots:
            if len(swarm.outputs(robot, DepartureResponse)) > before[robot]:
                swarm.world.leave(robot)
        return not any(map(swarm.world.up, robots))

    return swarm.run_until(have_left, 5)


def test_all_voters_hand_over_at_once_and_get_their_votes_back_on_two_days():
    swarm = started()
    for _ in range(2):
        assert shut_down(swarm, *sorted(USUAL)) < 2
        assert voters(swarm) == {'r4', 'r5', 'r6'}
        for robot in sorted(USUAL):
            swarm.world.start(robot)
        swarm.run(REPLACE_S)
        assert not voters(swarm) & USUAL
        swarm.run(3 * REPLACE_S)
        assert voters(swarm) == USUAL


def test_swarm_that_shuts_down_together_keeps_its_voters_and_does_not_wait():
    swarm = started()
    assert shut_down(swarm, *swarm.robots) < 0.3
    swarm.world.start('r1')
    swarm.world.start('r2')
    assert voters(swarm) == USUAL


def test_restarting_voter_keeps_its_vote():
    swarm = started()
    for robot in sorted(USUAL):
        swarm.world.leave(robot)
        swarm.run(2)
        assert voters(swarm) == USUAL
        swarm.world.start(robot)
        swarm.run(2)


def test_voters_that_leave_unannounced_are_replaced_once_two_have_left():
    swarm = started(7, voters_max=5, replace_ns=60 * SECOND)
    for robot in ('r1', 'r2', 'r3'):
        swarm.world.leave(robot)
        swarm.run(3)
    assert voters(swarm) == {'r3', 'r4', 'r5', 'r6', 'r7'}


def test_votes_return_to_the_robots_that_a_person_chose():
    swarm = started(5)
    swarm.change_members('r4', ['r3', 'r4', 'r5'], ['r1', 'r2'])
    swarm.run(4 * REPLACE_S)
    shut_down(swarm, 'r5')
    assert 'r5' not in voters(swarm)
    swarm.world.start('r5')
    swarm.run(4 * REPLACE_S)
    assert voters(swarm) == {'r3', 'r4', 'r5'}


def test_log_without_a_stored_choice_keeps_its_voters(monkeypatch):
    monkeypatch.setattr(UsualVoters, 'on_tick', lambda *_: None)
    swarm = started(4)
    swarm.world.crash('r1')
    swarm.run(3 * REPLACE_S)
    monkeypatch.undo()
    for robot in swarm.robots:
        swarm.world.leave(robot)
        swarm.world.start(robot)
        swarm.run(2)
    swarm.run(5 * REPLACE_S)
    assert voters(swarm) == {'r2', 'r3', 'r4'}


def test_robots_without_a_quorum_name_the_voters_of_the_newest_log():
    swarm = started()
    for robot in swarm.robots:
        shut_down(swarm, robot)
        swarm.run(2)
    early = ('r1', 'r2', 'r3', 'r4')
    for robot in early:
        swarm.world.start(robot)
    swarm.run(15)
    for robot in early:
        assert '1 of the voters r5, r6;' in quorum_finding(swarm.status(robot).status).fix
    swarm.world.start('r6')
    swarm.run_until(lambda: all(swarm.status(each).status.has_quorum for each in early))


def test_voter_that_starts_late_in_a_new_swarm_gets_its_vote():
    swarm = VirtualSwarm(4, voters_max=3, replace_ns=REPLACE_S * SECOND)
    swarm.world.crash('r1')
    swarm.run(4 * REPLACE_S)
    assert voters(swarm) == {'r2', 'r3', 'r4'}
    swarm.world.start('r1')
    swarm.run(5 * REPLACE_S)
    assert voters(swarm) == USUAL
