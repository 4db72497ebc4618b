"""The driver's core with the model of `follow_path`, and a route that is held step by step."""

from __future__ import annotations

from itertools import pairwise
import math

import numpy as np
import pytest
from swarm_testing.floor_scans import scan_of

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.routes.driving.driver import RouteDriver
from swarm_consensus.features.fleet.routes.driving.scan import ObstacleFinder
from swarm_consensus.features.fleet.routes.messages import (
    HeldPath,
    ObstacleReport,
    PathConfirmation,
    RouteGoal,
)
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import PathTracker, nearest
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.lanes import PLAIN_LANE, LaneRule
from swarm_consensus.features.stop.protocol.floor_limit import FloorLimit
from swarm_consensus.simulation.nav2.course import advance
from swarm_consensus.simulation.nav2.model import GoalEnd, Nav2Model
from swarm_consensus.simulation.nav2.mppi import Mppi
from swarm_consensus.simulation.nav2.pursuit import PurePursuit

LINE = [(0.9 * step, 0.0) for step in range(9)]
OPEN = FloorGrid(np.zeros((300, 300), bool), 0.1, (-10.0, -10.0, 0.0))
ENDS = {GoalEnd.SUCCEEDED: CallEnd.SUCCEEDED, GoalEnd.CANCELED: CallEnd.CANCELLED}


def mm(point):
    return round(point[0] * 1000), round(point[1] * 1000)


class Robot:
    """
    The runtime, the chassis and the controller's port of one driver, on an open floor.

    :ivar box: the centre of a disc as wide as the robot.
    :ivar ghost: such a disc that is only in the controller's costmap, until that is cleared.
    :ivar limit_floor: if set, the robot drives behind this limit of a gate.
    """

    def __init__(self, route=LINE, yaw=0.0, heading=0.0, speed=0.5, any_yaw=False, **nav2):
        self.route, self.limit, self.ahead = route, len(route) - 1, 3
        self.tracker = PathTracker([mm(each) for each in route], 250, 0, 0)
        self.at, self.velocity, self.now_ns = (*route[0], yaw), (0.0, 0.0), SECOND
        self.box, self.wheels, self.controller_id = None, True, ''
        self.goal, self.blocked, self.off_m, self.ended, self.codes = None, 0, 0.0, [], []
        self.has_lidar, self.obstacles, self.reason, self.backwards = False, [], '', False
        self.sightings = []
        self.limit_floor, self.braked_s, self.ghost = None, 0.0, None
        self.confirmed = None
        self.nav2 = Nav2Model(self, speed_mps=speed, **nav2)
        self.driver = RouteDriver(self.put, self, speed, ObstacleFinder(OPEN, 0.2, self.scan))
        self.driver.drive(self.now_ns, (*route[-1], 0.0), heading, self.on_end, any_yaw=any_yaw)

    def scan(self):
        return (
            scan_of(self.at[:2], OPEN, [self.box] if self.box else []) if self.has_lidar else None
        )

    def gated(self, command):
        limit, now_ms = self.limit_floor, self.now_ns // 10**6
        limit.set_floor(self.driver.held.floor, 0.25, now_ms)
        limit.set_pose(*self.at, now_ms, 0.1)
        passed = limit.apply((command[0], 0.0, command[1]), now_ms)[::2]
        self.braked_s += 0.1 * (passed != command)
        return passed

    def on_end(self, end, reason):
        self.ended.append(end)
        self.reason = reason

    def put(self, request):
        if isinstance(request, RouteGoal):
            self.goal = request
        elif isinstance(request, ObstacleReport):
            (self.sightings if request.name else self.obstacles).append(request)
        elif isinstance(request, PathConfirmation):
            self.confirmed = request.goal
        else:
            self.blocked += request.blocked

    def pose(self, now_s):
        return self.at

    def has_scan(self, now_s):
        return True

    def is_free(self, place, now_s):
        return all(math.dist(place, each) > 0.4 for each in (self.box, self.ghost) if each)

    def clear_costmap(self):
        self.ghost = None

    def follow(self, goal, poses):
        assert all(math.dist(a[:2], b[:2]) <= 0.0501 for a, b in pairwise(poses))
        assert math.dist(poses[0][:2], self.at[:2]) < 0.2
        if not self.nav2.follow(goal, poses, self.now_ns / SECOND, self.controller_id):
            self.driver.controller.ended(self.now_ns, goal, CallEnd.REJECTED)

    def cancel(self, goal):
        self.nav2.cancel(goal)

    def limit_speed(self, limit):
        self.nav2.limit_speed(limit.speed_limit, percentage=limit.percentage)

    def held(self):
        tracker = self.tracker
        assert tracker.follow(mm(self.at))
        tracker.extend(min(self.limit, tracker.reached + self.ahead))
        floor = tuple(self.route[tracker.reached : tracker.offered + 1])
        phase = RoutePhase.DRIVING if len(floor) > 1 else RoutePhase.WAITING
        phase = RoutePhase.ARRIVED if tracker.reached == len(self.route) - 1 else phase
        return HeldPath(self.goal.number, floor * (len(floor) > 1), phase, floor=floor)

    def run(self, seconds, until=lambda: False, located=True):
        for _ in range(seconds * 10):
            if until():
                return
            self.now_ns += SECOND // 10
            command = self.nav2.step(self.now_ns / SECOND)
            if self.limit_floor:
                command = self.gated(command or (0.0, 0.0))
            wanted = zip(self.velocity, self.wheels and command or (0, 0), (0.1, 0.32), strict=True)
            self.velocity = tuple(v + max(-most, min(most, to - v)) for v, to, most in wanted)
            self.at = advance(self.at, self.velocity, 0.1)
            self.backwards |= self.velocity[0] < 0
            here = mm(self.at)
            self.off_m = max(self.off_m, math.dist(here, nearest(here, self.tracker.points)) / 1000)
            for each in self.nav2.take_results():
                self.codes += [each.code] * bool(each.code)
                end = ENDS.get(each.status, CallEnd.ABORTED)
                self.driver.controller.ended(self.now_ns, each.goal, end, each.code, each.text)
            self.driver.held = self.held()
            at = RobotLocation(self.now_ns, *self.at, self.at)
            self.driver.step(self.now_ns, at if located else 'no pose')

    def under_way(self):
        self.run(30, lambda: self.at[0] > 2.0)
        assert self.velocity[0] == 0.5
        return self

    def arrive(self, within_m=0.05):
        self.run(90, lambda: self.ended)
        assert self.ended == [CallEnd.SUCCEEDED]
        self.run(1)
        assert math.dist(self.at[:2], self.route[-1]) < within_m


ROUTES = {
    'right angles': [(0, 0), (0.9, 0), (1.8, 0), (1.8, 0.9), (1.8, 1.8), (2.7, 1.8)],
    'gentle bends': [(0, 0), (0.9, 0), (1.8, 0.9), (2.7, 0.9), (3.6, 0)],
    'U': [(0, 0), (1.6, 0), (1.6, 0.6), (0, 0.6)],
    'out and back': [(0, 0), (0.9, 0), (1.8, 0), (0.9, 0), (0, 0)],
    'loop': [(1.2 * math.sin(n * 0.77), 1.2 - 1.2 * math.cos(n * 0.77)) for n in range(9)],
    'short last step aside': [(0, 0), (0.9, 0), (1.8, 0), (1.8, 0.15)],
    'tiny last step back': [(0, 0), (0.9, 0), (1.8, 0), (1.72, 0.03)],
    'within the tolerance': [(0, 0), (0.1, 0.15)],
    'only a turn': [(0, 0)],
}


@pytest.mark.parametrize('reached_m', [0.05, 0.25])
@pytest.mark.parametrize('yaw', [0.0, 0.7, 3.0])
@pytest.mark.parametrize('name', ROUTES)
def test_it_keeps_to_the_line_and_ends_on_the_goal_with_its_heading(name, yaw, reached_m):
    robot = Robot(ROUTES[name], yaw, -2.0, reached_m=reached_m)
    robot.ahead = 20
    robot.arrive(0.06)
    assert robot.off_m < 0.12 and not robot.codes and not robot.blocked
    assert abs(math.remainder(robot.at[2] + 2.0, math.tau)) <= 0.25


@pytest.mark.parametrize('yaw', [0.0, 0.7, 3.0])
@pytest.mark.parametrize('name', ROUTES)
def test_mppi_keeps_to_the_line_and_never_drives_backwards(name, yaw):
    robot = Robot(ROUTES[name], yaw, -2.0, controller=Mppi)
    robot.arrive(0.1)
    assert robot.off_m < 0.15 and not (robot.codes or robot.blocked or robot.backwards)


@pytest.mark.parametrize('speed', [0.2, 0.5, 1.0])
def test_poses_are_dense_enough_for_mppi_at_each_speed(speed):
    robot = Robot(ROUTES['gentle bends'], speed=speed, controller=Mppi)
    robot.ahead = 20
    robot.arrive(0.15)
    assert robot.off_m < 0.15


def test_mppi_is_turned_back_at_once_when_the_gate_brakes_it():
    robot = Robot(controller=Mppi)
    robot.limit_floor = FloorLimit(1.0, 0.2)
    robot.run(30, lambda: robot.at[0] > 2.0)
    robot.at, robot.velocity = (robot.at[0], 0.125, 0.6), (0.0, 0.0)
    robot.arrive(0.1)
    assert 0.5 < robot.braked_s < 2.0 and not robot.blocked


def test_a_controller_that_stands_before_the_end_without_a_result_costs_a_second_or_two():
    def duration_s(behind_m):
        def newest_pose():
            """Lag while the robot drives to the first corner; the next update ends that."""
            x, y, yaw = robot.at
            return x - behind_m * (abs(yaw) < 0.3 and y < 0.5), y, yaw

        robot = Robot(ROUTES['right angles'], newest_pose=newest_pose)
        robot.arrive()
        assert not (robot.codes or robot.blocked)
        return robot.now_ns / SECOND

    assert 0.0 < duration_s(0.08) - duration_s(0.0) < 2.5


def test_a_controller_that_ignores_headings_still_arrives():
    Robot(ROUTES['right angles'], 3.0, -2.0, reached_rad=3.2).arrive()


def test_a_growing_path_is_driven_without_slowing_down():
    robot = Robot().under_way()
    robot.run(30, lambda: robot.velocity[0] < 0.5)
    assert robot.at[0] > 6.5 and not robot.codes


def test_it_waits_on_the_end_of_what_it_holds():
    robot = Robot()
    for robot.limit in (2, 4):
        robot.run(60)
        assert math.dist(robot.at[:2], LINE[robot.limit]) < 0.06
        assert robot.tracker.reached == robot.limit and robot.driver.waited_ns == robot.now_ns
    assert not (robot.ended or robot.blocked or robot.codes)


def test_it_does_not_overshoot_after_the_goal_tolerance_was_reduced():
    robot = Robot()
    robot.limit = 2
    robot.run(20)
    robot.limit, robot.nav2 = 4, Nav2Model(robot, reached_m=0.02)
    robot.run(20, lambda: robot.at[0] > LINE[4][0] + 0.12)
    assert abs(robot.at[0] - LINE[4][0]) < 0.1


def test_it_stops_before_it_turns_to_an_end_that_is_behind_it():
    robot = Robot().under_way()
    robot.held = lambda: HeldPath(robot.goal.number, (*LINE[1:3],), RoutePhase.DRIVING)
    robot.run(15)
    assert math.dist(robot.at[:2], LINE[2]) < 0.05 and robot.off_m < 0.08


@pytest.mark.parametrize('cause', ['stop', 'no pose', 'paused', 'missing'])
def test_a_long_hold_keeps_the_drive_and_closes_no_edge(cause):
    robot = Robot().under_way()
    robot.driver.stopped, robot.driver.controller.available = cause == 'stop', cause != 'missing'
    if cause == 'paused':
        robot.nav2.pause()
    robot.run(60, located=cause != 'no pose')
    assert robot.at[0] < 2.3 and not (robot.ended or robot.blocked or robot.codes)
    refusal = robot.driver.refusal(robot.now_ns, True)
    codes = {'paused': 'nav2_inactive', 'missing': 'nav2_missing'}
    assert (refusal and refusal.code) == codes.get(cause)
    robot.driver.stopped, robot.driver.controller.available = False, True
    robot.nav2.resume()
    robot.arrive()
    assert not robot.blocked


def test_an_idle_robot_takes_tasks_again_after_a_rejection():
    robot = Robot()
    robot.nav2.pause()
    robot.run(3)
    robot.driver.cancel()
    robot.run(1)
    assert robot.driver.refusal(robot.now_ns, False) is None


def test_a_controller_that_restarts_unnoticed_gets_the_path_again():
    robot = Robot().under_way()
    robot.nav2 = Nav2Model(robot)
    robot.arrive()
    assert not robot.blocked


def test_it_gives_way_to_another_caller():
    robot = Robot().under_way()
    robot.nav2.follow('other', [robot.at], robot.now_ns / SECOND)
    robot.driver.controller.taken_over = True
    robot.run(20)
    assert robot.ended == [CallEnd.ABORTED] and robot.at[0] < 2.3 and not robot.blocked


def test_an_obstacle_is_waited_for_and_then_reported():
    robot = Robot()
    for robot.box, seconds, reports in (((2.5, 0.0), 4, 0), ((5.0, 0.0), 40, 4)):
        robot.codes.clear()
        robot.run(30, lambda: robot.codes)
        robot.run(seconds)
        assert robot.blocked == reports == robot.driver.recoveries and not robot.ended
        assert robot.now_ns - robot.driver.waited_ns <= 2 * SECOND
    robot.box = None
    robot.arrive()


@pytest.mark.parametrize('controller', [PurePursuit, Mppi])
def test_an_obstacle_in_the_scan_is_reported_with_its_floor_and_is_no_fault(controller):
    robot = Robot(controller=controller)
    robot.box, robot.has_lidar = (2.5, 0.0), True
    robot.run(60)
    assert robot.sightings[0].corners == pytest.approx((2.3, -0.2, 2.65, 0.2), abs=0.15)
    assert len(robot.obstacles) >= 5 and not (robot.ended or robot.blocked)
    assert robot.obstacles[0].corners == pytest.approx((2.3, -0.2, 2.65, 0.2), abs=0.07)
    robot.box = None
    robot.arrive(0.1)


@pytest.mark.parametrize('controller', [PurePursuit, Mppi])
def test_a_stale_costmap_is_cleared_unless_the_scan_shows_an_obstacle(controller):
    robot = Robot(controller=controller)
    robot.has_lidar, robot.box, robot.ghost = True, (2.5, 0.0), (5.0, 0.0)
    robot.run(10)
    assert robot.at[0] < 2.1 and robot.ghost
    robot.box = None
    robot.arrive(0.1)
    assert not (robot.ghost or robot.blocked or robot.obstacles)


@pytest.mark.parametrize('has_lidar', [False, True])
def test_only_a_free_scan_rules_an_obstacle_out(has_lidar):
    robot = Robot(controller=Mppi)
    robot.has_lidar = has_lidar
    robot.wheels, robot.box = (False, None) if has_lidar else (True, (2.5, 0.0))
    robot.run(60, lambda: robot.ended)
    assert robot.ended == [CallEnd.ROBOT_FAULT] and ('obstacle' in robot.reason) != has_lidar


def test_a_goal_beside_an_obstacle_is_reached_as_closely_as_the_controller_allows():
    robot = Robot()
    robot.box = LINE[-1][0] + 0.4, 0.0
    robot.arrive(0.3)


@pytest.mark.parametrize(('fault', 'code', 'reports'), [('wheels', 105, 2), ('id', 101, 0)])
def test_a_robot_that_cannot_drive_ends_its_drive(fault, code, reports):
    robot = Robot()
    robot.wheels, robot.controller_id = fault != 'wheels', 'other' * (fault == 'id')
    robot.run(60, lambda: robot.ended)
    assert robot.ended == [CallEnd.ROBOT_FAULT] and robot.goal.point is None
    assert (robot.driver.drives.error_code, robot.blocked) == (code, reports)


def test_a_robot_that_gave_up_reports_an_obstacle_on_its_way_to_park():
    robot = Robot()
    robot.wheels = False
    robot.run(60, lambda: robot.ended)
    robot.wheels, robot.box, robot.blocked = True, (2.5, 0.0), 0
    robot.run(30)
    assert robot.blocked


def test_a_cancel_stops_the_robot_and_a_new_goal_replaces_the_old_one():
    robot = Robot().under_way()
    robot.driver.cancel()
    robot.run(1)
    assert robot.ended == [CallEnd.CANCELLED] and robot.velocity == (0, 0) and not robot.goal.point
    robot.ended.clear()
    robot.driver.drive(robot.now_ns, (1.0, 1.0, 0.0), 0.0, lambda *_: pytest.fail('replaced'))
    robot.driver.drive(robot.now_ns, (*LINE[-1], 0.0), 0.0, robot.on_end)
    robot.arrive()


@pytest.mark.parametrize('controller', [PurePursuit, Mppi])
def test_it_drives_through_the_tightest_arc_without_a_stop(controller):
    angles = [step * math.pi / 8 for step in range(5)]
    arc = [(2 + 0.55 * math.sin(each), 0.55 - 0.55 * math.cos(each)) for each in angles]
    robot = Robot(
        [(0, 0), (1, 0), *arc, (2.55, 1.5), (2.55, 3)], any_yaw=True, controller=controller
    )
    robot.ahead = 9
    robot.run(30, lambda: robot.at[0] > 1)
    robot.run(30, lambda: robot.velocity[0] < 0.05 or robot.at[1] > 2)
    assert robot.at[1] > 2 and robot.off_m < 0.12
    robot.run(30, lambda: robot.ended)
    assert robot.ended == [CallEnd.SUCCEEDED]
    assert robot.at[2] == pytest.approx(math.pi / 2, abs=0.1), 'it has turned at the goal'


def test_shorter_path_is_confirmed_only_after_the_controller_has_ended_the_long_one():
    robot = Robot()
    robot.under_way()
    robot.nav2.take_results = list
    robot.driver.drive(robot.now_ns, (0.0, 5.0, 0.0), 0.0, robot.on_end)
    robot.limit = robot.tracker.offered = robot.tracker.offered - 1
    robot.run(1)
    assert robot.confirmed == robot.goal.number - 1
    del robot.nav2.take_results
    robot.run(1)
    assert robot.confirmed == robot.goal.number


@pytest.mark.parametrize('onward', [[], [(2.0, 4.0)]])
def test_wall_behind_a_corner_or_a_waiting_point_closes_no_edge(onward):
    robot = Robot([(0.0, 0.0), (0.0, 2.0), (2.0, 2.0), *onward, (0.0, 4.0)])
    robot.limit = 2 + len(onward)
    robot.is_free = lambda place, now_s: place[0] < 2.12
    robot.run(40)
    assert robot.codes and not robot.blocked
    assert robot.tracker.reached == robot.limit


@pytest.mark.parametrize('lane', [LaneRule(speed_share=0.5), LaneRule(0.9, speed_mps=0.13)])
def test_speed_limit_holds_for_a_robot_that_is_slower_than_its_controller(lane):
    robot = Robot(speed=0.26)
    for rule, speed_mps in ((lane, 0.13), (PLAIN_LANE, 0.26)):
        robot.driver.controller.obey(rule)
        robot.run(8)
        assert robot.velocity[0] == pytest.approx(speed_mps)
