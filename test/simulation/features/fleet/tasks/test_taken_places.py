"""A robot that stands for long costs only the work that needs its place, whatever the cause."""

import math

import pytest
from swarm_testing.depot import Depot
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.features.fleet.routes.messages import RouteRequest
from swarm_consensus.features.fleet.routes.protocol.operations import SetManual
from swarm_consensus.features.fleet.tasks.messages import ExplainRequest

pytestmark = pytest.mark.slow
STARTS = '2.35,0.55,0, 0.55,7.45,0'


def is_at(depot, robot, location):
    return math.dist(depot.body(robot).position, depot.site.location(location).point) < 0.5


def await_confirmation(depot, location='west_1'):
    assert depot.add('tray', location, 'west_3', confirm_pickup=True, robot='robot_1')
    return lambda: depot.confirm('tray')


def follow_order(depot):
    assert depot.order('robot_1', 'GO_TO', 'west_1')
    return lambda: depot.order('robot_1', 'IN_SERVICE')


def work_for_long(depot):
    assert depot.add('long', 'west_1', work=170.0, robot='robot_1')
    return lambda: True


def stay_by_hand(depot):
    assert depot.add('visit', 'west_1', robot='robot_1') and depot.finishes('visit')
    assert depot.change(RouteRequest, SetManual('robot_1', True))
    return lambda: depot.change(RouteRequest, SetManual('robot_1', False))


def reasons(depot, task):
    """Return the explanation of a task by each robot."""
    pages = [depot.ask(ExplainRequest, task, '', '', 10, robot=each) for each in depot.running]
    return {f'{page.tasks[0].code}: {page.tasks[0].text}' for page in pages}


@pytest.mark.parametrize(
    ('take_place', 'code', 'root'),
    rest_in_soak(
        [
            (await_confirmation, 'closed_off', "is busy (it waits for a confirmation of 'tray')"),
            (follow_order, 'closed_off', 'is paused (it is out of service)'),
            (work_for_long, 'busy', "has the task 'long'"),
            (
                stay_by_hand,
                'closed_off',
                'is paused (it has no right of way: it is driven by hand)',
            ),
        ]
    ),
)
def test_empty_robot_leaves_a_taken_place_for_other_work_and_returns(take_place, code, root):
    depot = Depot(2, starts=STARTS)
    leave = take_place(depot)
    assert depot.run(30, lambda: is_at(depot, 'robot_1', 'west_1'))
    assert depot.add('behind', 'west_1', 'west_2', robot='robot_2')
    assert depot.run(10, lambda: depot.status('behind') == 'STARTED')
    assert depot.add('other', 'west_3', robot='robot_2') and depot.finishes('other', 70)
    (reason,) = reasons(depot, 'behind')
    assert reason.startswith(f'{code}: the floor that robot_1 holds blocks the way to (2.50, 2')
    assert f'; robot_1 {root}' in reason
    assert leave() and depot.finishes('behind', 200)
    assert depot.state.tasks.record('behind').failures == 0
    assert not depot.state.roster.rows['robot_2'].setbacks


def test_robots_queue_for_short_work():
    depot = Depot(2, starts=STARTS)
    assert depot.add('first', 'west_1', work=45.0, robot='robot_1')
    assert depot.run(30, lambda: is_at(depot, 'robot_1', 'west_1'))
    assert depot.add('second', 'west_1', robot='robot_2')
    assert depot.run(10, lambda: depot.status('second') == 'STARTED')
    award = depot.state.tasks.record('second').award
    assert depot.run(30, lambda: depot.doing('robot_2').activity == 'waits_for_robot')
    assert depot.doing('robot_2').reason == 'it waits for robot_1 (robot_1: working on first)'
    assert depot.finishes('second') and depot.state.tasks.record('second').award == award


@pytest.mark.soak
def test_loaded_robot_does_not_queue_in_the_door_and_names_the_root():
    starts = '8.4,0.55,0, 0.55,7.45,0, 0.55,0.55,0'
    depot = Depot(3, starts=starts, locations='hatch: [8.8, 4.0]')
    assert depot.add('crate', 'west_2', 'hatch', robot='robot_2')
    assert depot.run(60, lambda: is_at(depot, 'robot_2', 'west_2'))
    confirm = await_confirmation(depot, 'hatch')
    assert depot.run(30, lambda: is_at(depot, 'robot_1', 'hatch'))
    assert depot.run(30, lambda: depot.doing('robot_2').activity == 'waits_for_robot')
    assert depot.add('across', 'east_3', robot='robot_3') and depot.finishes('across', 120)
    waiting = depot.doing('robot_2')
    assert depot.status('crate') == 'STARTED' and waiting.activity == 'waits_for_robot'
    assert waiting.reason == 'it waits for robot_1 (robot_1: waits for a confirmation of tray)'
    assert confirm() and depot.finishes('crate') and depot.finishes('tray')
    assert not depot.fleet.floor.robot_contacts


def test_robot_that_does_not_move_is_blocked_and_not_working():
    depot = Depot(1, starts='2.35,0.55,0')
    assert depot.add('far', 'west_1', 'east_1')
    assert depot.run(60, lambda: depot.load('far') == 'ON_ROBOT')
    depot.close('spill', 'east_1')
    assert depot.run(60, lambda: depot.doing('robot_1').activity == 'blocked')
    assert depot.doing('robot_1').reason.startswith("the closed area 'spill' blocks the way")
    depot.reopen('spill')
    assert depot.run(20, lambda: depot.doing('robot_1').activity == 'loaded')
    depot.body('robot_1').move = lambda command, step_s: None
    assert depot.run(25, lambda: depot.doing('robot_1').activity == 'blocked')
