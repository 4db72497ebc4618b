"""The Nav2 model ends goals with the codes, times and recoveries measured on Nav2 1.4.2."""

import math

import pytest
from swarm_testing.polyline import Polyline

from swarm_consensus.simulation.nav2.course import advance
from swarm_consensus.simulation.nav2.model import GoalEnd, Nav2Model, Nav2State


class Robot:
    """A robot on a free floor, whose base keeps its last velocity."""

    def __init__(self, fault=''):
        self.fault, self.at, self.now_s, self.velocity = fault, (0.0, 0.0, 0.0), 0.0, (0.0, 0.0)
        self.nav2 = Nav2Model(self)
        self.nav2.send('first', (6.0, 0.0, 0.0), 0.0)

    def pose(self, now_s):
        return None if self.fault == 'lost' else self.at

    def has_scan(self, now_s):
        return self.fault != 'lidar'

    def on_map(self, place):
        return place[0] < {'goal outside': 5, 'outside': -1}.get(self.fault, math.inf)

    def plan(self, start, goal, now_s):
        return None if self.fault == 'wall' else Polyline([start[:2], goal[:2]])

    def run(self, duration_s=300.0):
        for _ in range(round(duration_s / 0.05)):
            self.velocity = self.nav2.step(self.now_s) or self.velocity
            if results := self.nav2.take_results():
                return results[0].goal, results[0].status, results[0].code
            self.now_s += 0.05
            if self.fault != 'wheels':
                self.at = advance(self.at, self.velocity, 0.05)


@pytest.mark.parametrize(
    ('fault', 'code', 'after_s', 'recoveries'),
    [
        ('', 0, 11.5, 0),
        ('outside', 203, 0, 0),
        ('goal outside', 204, 0, 0),
        ('wall', 208, 19, 15),
        ('lost', 102, 1.2, 0),
        ('wheels', 105, 206, 21),
        ('lidar', 105, 206, 21),
    ],
)
def test_goal_ends_as_in_nav2(fault, code, after_s, recoveries):
    robot = Robot(fault)
    assert robot.run() == ('first', GoalEnd.ABORTED if code else GoalEnd.SUCCEEDED, code)
    assert (robot.now_s, robot.nav2.recoveries) == (pytest.approx(after_s, abs=1), recoveries)


@pytest.mark.parametrize(('after_s', 'end_m'), [(11.4, 5.75), (9.1, 7.75)])
def test_new_goal_succeeds_at_the_old_one_if_that_is_near(after_s, end_m):
    robot = Robot()
    robot.run(after_s)
    robot.nav2.send('second', (8.0, 0.0, 0.0), robot.now_s)
    assert [robot.run(), robot.run()] == [('first', 6, 0), ('second', 4, 0)]
    assert robot.at[0] == pytest.approx(end_m, abs=0.05)


def test_cancelled_goal_has_a_stale_code_and_a_paused_one_has_none():
    robot = Robot('wheels')
    robot.run(11)
    robot.nav2.cancel('first')
    assert robot.run() == ('first', GoalEnd.CANCELED, 105)
    robot.nav2.send('second', (6.0, 0.0, 0.0), robot.now_s)
    robot.nav2.pause()
    assert robot.run() == ('second', GoalEnd.ABORTED, 0)


@pytest.mark.parametrize(
    ('server', 'code', 'speed'),
    [('controller_server', 107, 0.5), ('planner_server', 207, 0), ('bt_navigator', 0, 0)],
)
def test_killed_server_and_restart(server, code, speed):
    robot = Robot()
    robot.run(1)
    robot.nav2.kill(server, robot.now_s)
    assert robot.run(21) == (('first', GoalEnd.ABORTED, code) if code else None)
    assert code or robot.at[0] > 5.7
    robot.run(5)
    assert (robot.nav2.state, robot.velocity[0]) == (Nav2State.DOWN, speed)
    robot.nav2.start(robot.now_s)
    assert not robot.nav2.send('early', robot.at, robot.now_s)
    robot.run(3.1)
    assert robot.nav2.send('second', (0.0, 1.0, 2.0), robot.now_s)
    assert robot.run() == ('second', GoalEnd.SUCCEEDED, 0)
