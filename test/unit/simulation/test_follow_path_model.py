"""The model's `follow_path` drives and ends goals as measured on Nav2 1.4.2."""

import math

import pytest
from swarm_testing.followed_paths import DONE, Robot, dense

from swarm_consensus.simulation.nav2.model import GoalEnd

ROUTE = [(0, 0), (3.2, 0), (3.2, 2.4), (5.6, 2.4)]
REPLACED = GoalEnd.ABORTED, 0


@pytest.mark.parametrize('apart_m', [0.05, 0.2])
def test_speeds_and_duration(apart_m):
    robot = Robot().follow(dense(ROUTE, apart_m))
    assert robot.finish() == DONE
    assert robot.now_s == pytest.approx(16.9, abs=0.7)
    speeds = [speed for _, _, speed in robot.track[20:-40]]
    assert (min(speeds), max(speeds)) == pytest.approx((0.28, 0.5), abs=0.05)


def test_growing_path_does_not_slow_the_robot():
    whole, poses, end = Robot().follow(dense(ROUTE)), dense(ROUTE), 49
    robot = Robot().follow(poses[:end])
    while end < len(poses):
        robot.step()
        if robot.nav2.left_m < 2.1:
            at, end = end - len(robot.nav2.course.waypoints), end + 16
            robot.follow(poses[at - at % 16 : end])
    assert robot.finish() == whole.finish() == DONE
    assert robot.now_s == pytest.approx(whole.now_s, abs=0.2)
    assert [(r.status, r.code, r.text) for r in robot.results[:-1]] == [(*REPLACED, '')] * 7


@pytest.mark.parametrize(
    ('corners', 'degrees', 'deviation_m'),
    [
        ([(0, 0), (3, 0)], 0, 0.0),
        (ROUTE, 0, 0.14),
        ([(0, 0), (3, 0), (3, 0.6), (0, 0.6)], 0, 0.27),
        ([(0, 0), (3, 0)], 180, 0.09),
        ([(0, 0), (3, 0)], 90, 0.10),
        ([(0, 0), (3, 0)], 40, 0.14),
    ],
)
def test_distance_from_the_line(corners, degrees, deviation_m):
    robot = Robot(math.radians(degrees)).follow(dense(corners))
    assert robot.finish() == DONE
    assert robot.deviation(corners) == pytest.approx(deviation_m, abs=0.03)


@pytest.mark.parametrize(('tolerance_m', 'short_m'), [(0.25, 0.22), (0.05, 0.05)])
def test_robot_rests_before_the_end_and_turns_to_the_last_pose(tolerance_m, short_m):
    robot = Robot(reached_m=tolerance_m).follow([*dense([(0, 0), (2, 0)]), (2, 0, 2.0)])
    assert robot.finish() == DONE
    robot.run(1.1)
    assert robot.at[0] == pytest.approx(2 - short_m, abs=0.02)
    assert robot.at[2] == pytest.approx(2.0, abs=0.25)
    assert robot.nav2.step(robot.now_s) is None


@pytest.mark.parametrize(('end_m', 'rest_m'), [(4.0, 3.78), (0.8, 1.02)])
def test_replacement_near_the_end_holds_at_once(end_m, rest_m):
    robot = Robot().follow(dense([(0, 0), (2, 0)]))
    while robot.at[0] < 1.73:
        robot.step()
    assert robot.follow(dense([(0.6, 0), (end_m, 0)])).finish() == DONE
    assert robot.at[0] == pytest.approx(rest_m, abs=0.05)


def test_cancel_stops_the_robot():
    robot = Robot().follow(dense(ROUTE))
    robot.run(2)
    before_m = robot.at[0]
    robot.nav2.cancel(0)
    assert robot.finish() == (GoalEnd.CANCELED, 0)
    robot.run(2)
    assert 0.0 < robot.at[0] - before_m <= 0.09


def test_bare_waypoints_get_the_robot_stuck():
    robot = Robot().follow(dense(ROUTE, 0.8))
    assert robot.finish() == (GoalEnd.ABORTED, 105)
    assert (robot.at[0], robot.now_s) == (pytest.approx(0.5, abs=0.2), pytest.approx(11, abs=0.5))


@pytest.mark.parametrize(
    ('start', 'code'), [((-0.8, 0), 0), ((0.8, 0), 0), ((0.6, 0.6), 0), ((2.3, 0), 103)]
)
def test_path_may_begin_near_the_robot(start, code):
    assert Robot().follow(dense([start, (4, start[1])])).finish()[1] == code


@pytest.mark.parametrize(('driven_m', 'code'), [(2.5, 0), (3.5, 103)])
def test_path_must_not_keep_the_part_already_driven(driven_m, code):
    robot = Robot().follow(dense([(0, 0), (6, 0)]))
    while robot.at[0] < driven_m:
        robot.step()
    assert robot.follow(dense([(0, 0), (7, 0)])).finish()[1] == code


def test_loop_succeeds_without_a_move():
    robot = Robot().follow(dense([(0, 0), (2, 0), (2, 2), (-1, 2), (-1, 0), (-0.1, 0)]))
    assert (robot.finish(), robot.at) == (DONE, (0, 0, 0))


def test_robot_turns_back_before_the_turning_point():
    robot = Robot().follow(dense([(0, 0), (3, 0), (-1, 0)]))
    assert robot.finish() == DONE
    assert max(robot.track)[0] == pytest.approx(2.4, abs=0.1)


def test_replacement_does_not_reset_the_progress_check():
    robot = Robot()
    robot.held = True
    for _ in range(3):
        robot.follow(dense(ROUTE)).run(3)
    assert robot.follow(dense(ROUTE)).finish() == (GoalEnd.ABORTED, 105)
    assert robot.now_s == pytest.approx(10, abs=0.2)
    robot.held = False
    assert robot.follow(dense(ROUTE)).finish() == DONE


def test_obstacle_ends_each_goal_until_it_is_gone():
    robot = Robot()
    robot.box = 2.0
    assert robot.follow(dense([(0, 0), (4, 0)])).finish() == (GoalEnd.ABORTED, 104)
    assert robot.box - 0.2 - robot.at[0] == pytest.approx(0.4, abs=0.06)
    before_s, rest = robot.now_s, dense([(1, 0), (4, 0)])
    assert robot.follow(rest).finish() == (GoalEnd.ABORTED, 104)
    assert robot.now_s - before_s == pytest.approx(0.3, abs=0.11)
    robot.box = math.inf
    assert robot.follow(rest).finish() == DONE


@pytest.mark.parametrize(
    ('field', 'stock', 'code'),
    [
        ('controller_id', 'FollowPath', 101),
        ('goal_checker_id', 'general_goal_checker', 100),
        ('progress_checker_id', 'progress_checker', 100),
    ],
)
def test_only_the_stock_plugins_are_known(field, stock, code):
    assert Robot().follow(dense(ROUTE), **{field: 'other'}).finish() == (GoalEnd.ABORTED, code)
    assert Robot().follow(dense(ROUTE), **{field: stock}).finish() == DONE


def test_empty_path_and_missing_pose():
    robot = Robot().follow([])
    assert (robot.finish()[1], robot.results[0].text) == (103, 'Path is empty.')
    robot.located = False
    assert robot.follow(dense(ROUTE)).finish() == (GoalEnd.ABORTED, 102)


def test_last_caller_wins():
    robot = Robot()
    robot.nav2.send('tree', (-5.0, 0.0, 0.0), 0.0)
    robot.run(0.5)
    robot.follow(dense(ROUTE)).run(4)
    assert robot.at[0] > 1.0
    robot.nav2.send('again', (0.0, -2.0, 0.0), robot.now_s)
    assert robot.finish() == DONE
    assert [(r.goal, r.status, r.code) for r in robot.results[:2]] == [
        ('tree', *REPLACED),
        (0, *REPLACED),
    ]
    assert math.dist(robot.at[:2], (0, -2)) < 0.25


@pytest.mark.parametrize(
    ('server', 'ends'),
    [
        ('controller_server', []),
        ('all', []),
        ('planner_server', [REPLACED]),
        ('bt_navigator', [DONE]),
    ],
)
def test_killed_server(server, ends):
    robot = Robot().follow(dense(ROUTE))
    robot.run(1)
    robot.nav2.kill(server, robot.now_s)
    robot.run(30)
    assert [(each.status, each.code) for each in robot.results] == ends
