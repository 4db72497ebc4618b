"""The ROS-free parts of route_driver, how nav_worker uses it, and its section of swarm.yaml."""

from __future__ import annotations

from unittest.mock import Mock

import numpy as np
import pytest
from swarm_testing.finding_codes import produces

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.settings import ChargingSettings
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.driving.protocol.nav2_driver import (
    DriveStatus,
    RouteActionDriver,
)
from swarm_consensus.features.fleet.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.fleet.routes.checks import SCHEMA
from swarm_consensus.features.fleet.routes.driver_node.goals import ClientGoals
from swarm_consensus.features.fleet.routes.driving.driver import RouteDriver
from swarm_consensus.features.fleet.routes.driving.scan import ObstacleFinder
from swarm_consensus.features.fleet.routes.messages import HeldPath, PlaceDemand, RouteGoal
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.tasks.protocol.execution.duty import Duty
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import (
    ExecutionOutcome,
    ExecutionPlan,
)
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_core import WorkerCore

HERE, THERE = (1.0, 1.0), (3.0, 1.0)
LINE = HERE, THERE
OPEN = FloorGrid(np.zeros((4, 4), bool), 1.0)
SITE = 'swarm: team\nsite: {map: map.yaml, right_of_way: true}\n'


class Robot:
    """`ClientGoals` on a robot that stays at HERE."""

    def __init__(self, stay_s=0.0, has_worker=False):
        self.now_ns, self.ends, self.port = 100 * SECOND, [], Mock()
        self.goal = RouteGoal(1, None, 0.0, 0.5)
        driver = RouteDriver(self.put, self.port, 0.5, ObstacleFinder(OPEN, 0.2, lambda: None))
        self.goals = ClientGoals(driver, stay_s, has_worker)

    def put(self, request):
        if isinstance(request, RouteGoal):
            self.goal = request

    def begin(self, point, stays=True):
        self.goals.begin(self.now_ns, (*point, 0.0), 0.0, stays, lambda *x: self.ends.append(x))

    def run(self, seconds, phase=None, points=(), **fields):
        """Run while the runtime reports a phase; None if it is silent."""
        for _ in range(round(seconds * 10)):
            self.now_ns += SECOND // 10
            if phase is not None:
                held = HeldPath(self.goal.number, points, phase, floor=points or (HERE,), **fields)
                self.goals.receive(self.now_ns, held)
            self.goals.step(self.now_ns, RobotLocation(self.now_ns, *HERE, 0.0, (*HERE, 0)), 0, 0)
        return self.goals.status(self.now_ns)


def test_robot_stays_at_the_goal_of_a_script_until_it_may_park():
    robot = Robot()
    for count in (1, 2):
        robot.begin(HERE)
        assert not robot.goals.park()
        robot.run(600, RoutePhase.ARRIVED)
        assert robot.ends == [(CallEnd.SUCCEEDED, 0, '')] * count and robot.goal.point == HERE
        assert robot.goals.park()
        robot.run(3, RoutePhase.ARRIVED)
        assert robot.goal.point is None


def test_stay_counts_from_the_end_of_the_goal():
    robot = Robot(stay_s=30.0)
    robot.begin(HERE)
    robot.run(60, RoutePhase.WAITING)
    robot.run(29, RoutePhase.ARRIVED)
    assert robot.goal.point == HERE
    robot.run(5, RoutePhase.ARRIVED)
    assert robot.goal.point is None


def test_working_robot_does_not_park_even_after_a_restart_of_the_driver():
    robot = Robot(has_worker=True)
    robot.run(60, RoutePhase.PARKING, LINE)
    assert not robot.port.follow.called
    robot.begin(HERE, stays=False)
    robot.run(60, RoutePhase.ARRIVED)
    assert robot.goal.point == HERE
    robot.goals.work_s = None
    robot.run(3, RoutePhase.ARRIVED)
    assert robot.goal.point is None


@pytest.mark.parametrize('cause', ['silence', 'stop', 'gate'])
def test_robot_stops_keeps_its_goal_and_continues(cause):
    robot = Robot()
    robot.begin(THERE)
    goal = robot.goal
    for count in (1, 2):
        assert robot.run(1, RoutePhase.DRIVING, LINE) == ('', '')
        assert robot.port.follow.call_count == 1
        robot.goals.gate_held = cause == 'gate'
        phase = None if cause == 'silence' else RoutePhase.DRIVING
        # Until the silence is noticed, the goal of a robot that stands is sent again.
        robot.run(2 if cause == 'silence' else 0, phase, LINE)
        robot.port.follow.reset_mock()
        code, _ = robot.run(100, phase, LINE, stopped=cause == 'stop')
        assert code == ('no_right_of_way' if cause == 'silence' else 'stop')
        assert robot.port.cancel.call_count == count and robot.goal == goal and not robot.ends
        assert not robot.port.follow.called
        robot.goals.gate_held = False


def test_status_names_the_robot_and_the_place_of_a_wait():
    robot = Robot()
    robot.begin(THERE)
    status = robot.run(1, RoutePhase.WAITING, waits_for=('robot_3',), waits_at='door_1')
    assert status == ('waiting', 'waits for robot_3 at door_1')
    assert robot.run(1, RoutePhase.NO_POSE)[0] == 'not_localized'


@pytest.mark.parametrize(
    ('status', 'code', 'outcome'),
    [
        ('waiting', None, None),
        ('', None, ExecutionOutcome.FAILED),
        ('waiting', 208, ExecutionOutcome.FAILED),
        ('waiting', 105, ExecutionOutcome.HANDED_BACK),
    ],
)
def test_worker_uses_no_attempt_for_a_wait_or_a_fault_of_its_robot(status, code, outcome):
    driver = RouteActionDriver(Mock())
    driver.observe(0, True, True)
    driver.cleared()
    core, results = (
        WorkerCore(0, Duty(BatteryGauge(ChargingSettings(battery_reserve=0.0))), driver),
        [],
    )
    core.locate(0, RobotLocation(0, *HERE, 0.0, (*HERE, 0.0)))
    driver.status = DriveStatus('no_right_of_way', 'it is driven by hand')
    assert core.refusal(0).code == 'no_right_of_way'
    driver.status = DriveStatus(status, '')
    assert core.begin(0, (*THERE, 0.0), ExecutionPlan(), Mock()) is None
    for now_ns in range(0, 300 * SECOND, SECOND // 10):
        if code and now_ns == 200 * SECOND:
            driver.ended(now_ns, 1, CallEnd.ABORTED, code, 'why')
        driver.tick(now_ns)
        core.locate(now_ns, RobotLocation(now_ns, *HERE, 0.0, (*HERE, 0.0)))
        results += filter(None, [core.step(now_ns)])
    assert [each.outcome for each in results] == [outcome] * bool(outcome)
    assert (driver.keep_s is None) == bool(outcome)
    assert not status or not core.stalled_s(now_ns)


def drivers(text):
    specs = compose(parse_swarm(text, '/somewhere/swarm.yaml'))
    return {each.robot: each for each in specs if each.executable == 'route_driver'}


def test_right_of_way_adds_a_driver_with_the_frames_of_the_worker():
    assert not drivers('swarm: team\nrobots: 2\nworker: nav2\nsite: {map: map.yaml}\n')
    found = drivers(
        SITE + 'worker: {type: nav2, base_frame: body, speed: 0.3}\ntopics: {follow_path: go}\n'
        'robots:\n  - {name: a, route_driver: {speed: 0.4}}\n  - {name: b, worker: none}\n'
        '  - {name: c, route_driver: {enabled: false}}\n'
    )
    a, b = (each.parameters for each in found.values())
    assert (a['robot'], a['base_frame'], a['speed'], a['has_worker']) == ('a', 'body', 0.4, True)
    assert b['site_right_of_way'] and not b['has_worker'] and list(found) == ['a', 'b']
    assert ('follow_path/_action/send_goal', 'go/_action/send_goal') in found['a'].remappings


@pytest.mark.parametrize(('action', 'count'), [('navigate_to_pose', 1), ('navigate_on_route', 0)])
def test_check_warns_of_an_activity_that_ignores_routes(action, count):
    activity = f'drive=action:{action}:nav2_msgs/action/NavigateToPose'
    swarm = parse_swarm(
        f"{SITE}robots: 1\nconsensus: {{activities: ['{activity}']}}\n", '/swarm.yaml'
    )
    assert len(list(SCHEMA.warnings(swarm))) == count


@pytest.mark.parametrize('has_worker', [True, False])
@pytest.mark.parametrize('next_mission', ['', 'other'])
def test_robot_of_a_worker_parks_when_its_mission_has_ended(has_worker, next_mission):
    robot = Robot(has_worker=has_worker)
    robot.goals.work_s = None
    robot.begin(HERE)
    robot.goals.demand = PlaceDemand('visit', ('robot_2',))
    robot.run(60, RoutePhase.ARRIVED)
    assert robot.goal.point == HERE and not robot.goals.findings(robot.now_ns, '/a/park')
    robot.goals.demand = PlaceDemand(next_mission)
    robot.run(3, RoutePhase.ARRIVED)
    assert robot.goal.point == (None if has_worker else HERE)


@produces('robot-in-the-way')
def test_robot_that_a_script_keeps_in_the_way_reports_the_command_that_frees_it():
    robot = Robot(has_worker=True)
    robot.goals.work_s = None
    robot.begin(HERE)
    robot.run(60, RoutePhase.ARRIVED)
    robot.goals.demand = PlaceDemand(waiting=('robot_2',))
    robot.run(29, RoutePhase.ARRIVED)
    assert not robot.goals.findings(robot.now_ns, '/a/park')
    robot.run(2, RoutePhase.ARRIVED)
    (finding,) = robot.goals.findings(robot.now_ns, '/a/park')
    assert finding.code == 'robot-in-the-way'
    assert 'blocks robot_2' in finding.text and 'ros2 service call /a/park ' in finding.fix
    assert robot.goals.park()
    robot.run(1, RoutePhase.ARRIVED)
    assert not robot.goals.findings(robot.now_ns, '/a/park')


@pytest.mark.parametrize('of_script', [True, False])
def test_order_of_an_operator_ends_the_goal_of_a_script_but_not_of_the_worker(of_script):
    robot = Robot()
    robot.begin(THERE, stays=of_script)
    robot.run(1, RoutePhase.WAITING)
    robot.goals.demand = PlaceDemand(has_order=True)
    robot.run(5, RoutePhase.WAITING)
    assert [end for end, *_ in robot.ends] == ([CallEnd.ABORTED] if of_script else [])
    assert robot.goal.point == (None if of_script else THERE)


@pytest.mark.parametrize(
    ('code', 'without_pose'), [('nav2_blind', 'nav2_blind'), ('sensors_off', 'not_localized')]
)
def test_robot_that_cannot_see_follows_no_path_not_even_to_park(code, without_pose):
    robot = Robot()
    robot.goals._driver.input_refusal = TaskRefusal(code, 'no scan')
    assert robot.run(5, RoutePhase.DRIVING, LINE) == (code, 'no scan')
    assert robot.run(1, RoutePhase.NO_POSE).code == without_pose
    assert not robot.port.follow.called
    robot.goals._driver.input_refusal = None
    assert robot.run(1, RoutePhase.DRIVING, LINE) == DriveStatus()
    assert robot.port.follow.called
