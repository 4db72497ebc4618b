"""The model of AMCL reports and errs as the real one of Nav2 1.4.2 was measured to."""

import math
from random import Random

import numpy as np
import pytest
from swarm_testing.followed_paths import Robot, dense

from swarm_consensus.simulation.nav2.localization import AmclModel
from swarm_consensus.simulation.nav2.model import Nav2Model

START = 0.0, 0.0, 0.0


def drive(median_m, seed, length_m=40):
    """Return the deviation and the error at each update of a straight drive."""
    amcl = AmclModel(START, median_m, Random(seed))
    updates = []
    for step in range(1, length_m * 4):
        true = 0.26 * step, 0.0, 0.0
        amcl.advance(true, 0.5)
        updates.append((amcl.deviation_m, math.dist(amcl.newest_pose(true)[:2], true[:2])))
    return np.array(updates)


@pytest.mark.parametrize(
    ('median_m', 'largest_m', 'error_m', 'largest_error_m'),
    [(0.25, 0.37, 0.06, 0.15), (0.4, 0.7, 0.08, 0.32), (0.08, 0.11, 0.05, 0.1)],
)
def test_a_drive_has_the_measured_figures(median_m, largest_m, error_m, largest_error_m):
    drives = np.array([drive(median_m, seed) for seed in range(20)])
    figures = *np.median(drives, axis=(0, 1)), *np.median(drives.max(axis=1), axis=0)
    ratios = np.array(figures) / (median_m, error_m, largest_m, largest_error_m)
    # Each measurement is a single drive. The model may be less kind, but hardly kinder.
    assert ratios.min() > 0.8 and ratios.max() < 1.5


def test_the_deviation_grows_at_once_from_an_exact_start():
    assert drive(0.25, 0)[:2, 0] == pytest.approx((0.125, 0.17), abs=0.03)


def test_it_updates_only_after_motion_and_a_lookup_gets_that_a_second_late():
    amcl = AmclModel(START, 0.4, Random(0))
    amcl.advance((0.24, 0.24, 0.19), 1000.0)
    assert (amcl.updates, amcl.deviation_m) == (1, 0.0)
    turned = 0.24, 0.24, 0.21
    amcl.advance(turned, 0.1)
    amcl.advance(turned, 0.9)
    assert amcl.updates == 2 and amcl.newest_pose(turned) != amcl.pose(turned) == turned
    amcl.advance(turned, 0.2)
    assert amcl.pose(turned) == amcl.newest_pose(turned)


def test_pure_pursuit_stands_without_a_result_if_the_goal_checker_disagrees():
    robot = Robot()
    robot.nav2 = Nav2Model(robot, newest_pose=lambda: (robot.at[0] - 0.05, *robot.at[1:]))
    robot.follow(dense([(0, 0), (2, 0)])).run(9)
    assert robot.at[0] == pytest.approx(1.77, abs=0.03) and not robot.results
