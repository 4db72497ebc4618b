"""No robot stands while it could work: free robots get the tasks, and routes are ready in time."""

import pytest
from swarm_testing.depot import Depot

from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind
from swarm_consensus.simulation.fleet.time_use import TimeUse

# robot_1 starts in the far west, and robot_2 beside east_1.
APART = '0.6, 7.0, 0, 12.5, 2.0, 0'


def holders(depot, task):
    return depot.state.tasks.record(task).holders


@pytest.mark.parametrize(('gain', 'carrier'), [(5, 'robot_2'), (60, 'robot_1'), (0, 'robot_1')])
def test_approach_moves_to_a_robot_that_becomes_free_much_nearer(gain, carrier):
    depot = Depot(2, starts=APART, consensus=f'tasks_handover_gain: {gain}')
    reports = []
    depot.on_report = lambda robot, report: reports.append((robot, report.task, report.kind))
    depot.add('look', 'east_1', work=1)
    assert depot.run(5, lambda: holders(depot, 'look') == ('robot_2',))
    depot.add('box', 'east_2', 'east_3')
    assert depot.run(3, lambda: holders(depot, 'box') == ('robot_1',))
    assert depot.run(50, lambda: depot.load('box') == 'ON_ROBOT')
    assert depot.state.tasks.loads == {carrier: 'box'}
    assert reports.count(('robot_1', 'box', ReportKind.STOPPED)) == (carrier == 'robot_2')
    assert not depot.state.roster.rows['robot_1'].setbacks and not depot.state.roster.failures


def test_route_to_the_dropoff_is_in_the_log_before_the_driver_gets_that_goal():
    depot = Depot(1, starts='1.5, 2.0, 0')
    robot = depot.fleet.robots['robot_1']
    depot.add('box', 'west_1', 'west_3', work=6)

    def leads_to_dropoff():
        route = depot.routes.routes['robot_1']
        return route.points[route.goal] == (2500, 6000)

    assert depot.run(20, lambda: depot.load('box') == 'PICKING_UP')
    assert not depot.run(4, leads_to_dropoff), 'floor is held during the whole work'
    assert depot.run(4, leads_to_dropoff)
    assert depot.load('box') == 'PICKING_UP' and not robot.routes.held.points
    route_id = depot.routes.routes['robot_1'].id
    assert depot.finishes('box')
    assert depot.routes.routes['robot_1'].id == route_id


def test_time_is_split_by_its_causes():
    depot = Depot(2, starts='1.5, 2.0, 0, 2.5, 4.0, 0')
    depot.add('first', 'west_1', work=20)
    depot.add('second', 'west_1', work=1)
    assert depot.finishes('first') and depot.finishes('second')
    seconds = depot.fleet.times.seconds
    assert sum(seconds.values()) == pytest.approx(2 * depot.swarm.now_s, abs=0.5)
    assert seconds[TimeUse.WORK] == pytest.approx(21, abs=1)
    assert seconds[TimeUse.ROBOTS_AT_LOCATION] > 1 and seconds[TimeUse.EMPTY] > 3
    assert not seconds[TimeUse.LOADED]
