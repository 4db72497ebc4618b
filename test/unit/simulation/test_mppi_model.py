"""The model of MPPI drives as the real controller of Nav2 1.4.2 was measured to."""

import math

import pytest
from swarm_testing.followed_paths import DONE, Robot, dense

from swarm_consensus.simulation.nav2.model import GoalEnd
from swarm_consensus.simulation.nav2.mppi import Mppi

BENDS = [(0, 0), (2.7, 0), (4.5, 1.8), (7.2, 1.8), (8.7, 0.3)]
RIGHT_ANGLES = [(0, 0), (2, 0), (2, 2), (4, 2)]
LINE = [(0, 0), (4, 0)]


def mppi(yaw=0.0, **options):
    return Robot(yaw, controller=Mppi, **options)


@pytest.mark.parametrize(
    ('corners', 'apart_m', 'deviation_m', 'duration_s'),
    [
        (BENDS, 0.1, 0.26, 20.6),
        (BENDS, 0.05, 0.09, 21.8),
        (RIGHT_ANGLES, 0.1, 0.37, 11.6),
        (RIGHT_ANGLES, 0.05, 0.19, 24.0),
    ],
)
def test_it_follows_only_a_dense_path(corners, apart_m, deviation_m, duration_s):
    robot = mppi().follow(dense(corners, apart_m))
    assert robot.finish() == DONE
    # The model may be less kind than the real controller, but not kinder.
    assert 0.9 < robot.deviation(corners) / deviation_m < 1.5
    assert robot.now_s == pytest.approx(duration_s, rel=0.25)


def test_a_slower_robot_needs_denser_poses():
    robots = [mppi(speed_mps=0.3).follow(dense(BENDS, apart_m)) for apart_m in (0.05, 0.03)]
    assert [each.finish() for each in robots] == [DONE, DONE]
    assert robots[0].deviation(BENDS) > 0.2 > robots[1].deviation(BENDS)


@pytest.mark.parametrize(('length_m', 'duration_s'), [(1.0, 2.4), (1.65, 3.7), (3.0, 6.4)])
def test_it_starts_and_ends_slowly(length_m, duration_s):
    robot = mppi().follow(dense([(0, 0), (length_m, 0)]))
    assert robot.finish() == DONE
    assert robot.now_s == pytest.approx(duration_s, abs=0.4)
    assert robot.track[-2][2] == pytest.approx(0.3, abs=0.05)


@pytest.mark.parametrize(('cancelled', 'speed_mps'), [(False, 0.5), (True, 0.2)])
def test_a_result_resets_its_speed_and_a_replacement_does_not(cancelled, speed_mps):
    robot = mppi().follow(dense([(0, 0), (6, 0)]))
    robot.run(3)
    if cancelled:
        robot.nav2.cancel(0)
    robot.follow(dense([(1, 0), (6, 0)])).run(0.3)
    assert robot.velocity[0] == pytest.approx(speed_mps, abs=0.03)


@pytest.mark.parametrize(('degrees', 'duration_s'), [(45, 1.75), (90, 2.75), (172, 4.05)])
def test_it_turns_slowly(degrees, duration_s):
    robot = mppi().follow([(0.0, 0.0, math.radians(degrees))])
    assert robot.finish() == DONE
    assert robot.now_s == pytest.approx(duration_s, abs=0.3)


def test_it_starts_backwards_if_it_faces_away():
    robot = mppi(3.0).follow(dense(LINE))
    assert robot.finish() == DONE
    assert min(speed for _, _, speed in robot.track) == pytest.approx(-0.2, abs=0.03)
    assert robot.deviation(LINE) == pytest.approx(0.2, abs=0.06) and robot.now_s < 13


def test_only_the_progress_check_ends_a_goal_before_an_obstacle():
    robot = mppi()
    robot.box = 2.0
    robot.follow(dense(LINE)).run(4)
    yaws = [robot.step() or robot.at[2] for _ in range(100)]
    assert max(yaws) - min(yaws) == pytest.approx(0.7, abs=0.15)
    assert robot.box - 0.2 - robot.at[0] == pytest.approx(0.5, abs=0.1)
    assert robot.finish() == (GoalEnd.ABORTED, 105)


def test_it_does_not_notice_that_it_is_braked():
    robot = mppi(0.5).follow(dense(LINE))
    robot.held = True
    robot.run(5)
    speed_mps, turn_radps = robot.velocity
    assert 0.11 < speed_mps < 0.18 and abs(turn_radps) < 0.1
