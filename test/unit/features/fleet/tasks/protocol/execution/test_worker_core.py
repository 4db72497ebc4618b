"""Tests of nav_worker's logic in virtual time, with results that a real Nav2 gives."""

import numpy as np
import pytest
from swarm_testing.finding_codes import produces

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.settings import ChargingSettings
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.driving.protocol.nav2_driver import Nav2Driver
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.tasks.protocol.execution.duty import Duty
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import (
    ExecutionOutcome,
    ExecutionPlan,
)
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.fleet.tasks.worker.findings import worker_findings

DONE, FAILED, HANDED_BACK = ExecutionOutcome


class Robot:
    """A robot on a line; it is also the port of its driver."""

    def __init__(self, active=True, roadmap=None):
        self.now_ns, self.x_m, self.present, self.active = SECOND, 0.0, True, active
        self.goals, self.result = [], None
        self.driver = Nav2Driver(self)
        self.core = WorkerCore(
            self.now_ns, Duty(BatteryGauge(ChargingSettings())), self.driver, roadmap
        )
        self.run(1.0)

    def send(self, goal, place, yaw):
        self.goals.append(place[0])

    def cancel(self, goal):
        pass

    def cancel_all(self):
        self.driver.cleared()

    def run(self, seconds, speed=0.0):
        for _ in range(round(seconds * 10)):
            self.now_ns += SECOND // 10
            self.x_m += speed / 10
            pose = self.x_m, 0.0, 0.0
            self.driver.observe(self.now_ns, self.present, self.active)
            self.core.locate(self.now_ns, RobotLocation(self.now_ns, *pose, pose))
            self.result = self.core.step(self.now_ns) or self.result

    def begin(self, x_m=9.0):
        plan = ExecutionPlan(near_m=1.0)
        self.result = self.core.begin(self.now_ns, (x_m, 0.0, 0.0), plan, None)
        assert self.result is None
        self.run(0.1)
        self.feedback(0)

    def feedback(self, recoveries):
        self.driver.feedback(self.now_ns, len(self.goals), recoveries)

    def end(self, end, *error):
        self.driver.ended(self.now_ns, len(self.goals), end, *error)
        self.run(0.5)
        return self.result and self.result.outcome

    @property
    def code(self):
        refusal = self.core.refusal(self.now_ns)
        return refusal and refusal.code


@pytest.mark.parametrize(
    ('codes', 'text', 'outcome'),
    [
        ((0, 1, 101, 102, 107, 108, 203, 205, 9001, 9002), '', HANDED_BACK),
        ((207,), 'Behavior Tree action client timed out waiting.', HANDED_BACK),
        ((100, 105, 204, 206, 207, 208, 9000, 12345), '', FAILED),
        ((0,), 'no path', FAILED),
    ],
)
def test_abort_uses_an_attempt_unless_nav2_is_at_fault(codes, text, outcome):
    for code in codes:
        robot = Robot()
        robot.begin()
        assert robot.end(CallEnd.ABORTED, code, text) is outcome, code
        assert robot.code == 'failure'


def test_navigator_without_error_codes_fails_the_task_at_the_second_abort():
    robot = Robot(active=None)
    for outcome in (HANDED_BACK, FAILED):
        robot.begin()
        assert robot.end(CallEnd.ABORTED) is outcome
        robot.run(20.0)


def test_abort_before_any_feedback_never_uses_an_attempt():
    robot = Robot()
    for _ in range(3):
        robot.core.begin(robot.now_ns, (9.0, 0.0, 0.0), ExecutionPlan(), None)
        robot.run(0.1)
        assert robot.end(CallEnd.ABORTED) is HANDED_BACK
        robot.run(60.0)


@pytest.mark.parametrize(('code', 'noticed_first'), [(0, False), (0, True), (208, True)])
def test_each_pause_of_nav2_hands_the_task_back_and_work_resumes_at_once(code, noticed_first):
    robot = Robot()
    for _ in range(3):
        robot.begin()
        robot.active = not noticed_first
        assert robot.end(CallEnd.ABORTED, code) is HANDED_BACK
        robot.active = False
        robot.run(1.0)
        assert robot.code == 'nav2_inactive'
        robot.active = True
        robot.run(0.1)
        assert robot.code is None


def test_rejections_by_a_navigator_without_lifecycle_do_not_back_off():
    robot = Robot(active=None)
    for _ in range(5):
        robot.begin()
        assert robot.end(CallEnd.REJECTED) is HANDED_BACK and robot.code == 'nav2_inactive'
        robot.run(1.0)


def test_cancelled_goal_does_not_report_a_stale_error():
    robot = Robot()
    robot.begin()
    robot.end(CallEnd.CANCELLED, 208, 'no path')
    assert robot.result.reason == 'the navigator was cancelled by another client'


def test_success_at_the_previous_goal_sends_the_goal_again():
    robot = Robot()
    robot.begin(2.0)
    for x_m in (5.0, 8.0, 11.0, 14.0):
        robot.core.move(robot.now_ns, (x_m, 0.0, 0.0))
        robot.run(3.0, 1.0)
        assert robot.end(CallEnd.SUCCEEDED) is None
        assert robot.goals[-2:] == [x_m, x_m]
    robot.run(2.0, 1.0)
    assert robot.end(CallEnd.SUCCEEDED) is DONE


def test_task_is_not_done_while_its_object_may_have_left():
    robot = Robot()
    robot.begin(0.8)
    for second in range(2, 8):
        robot.core.move(robot.now_ns, (0.8 * second, 0.0, 0.0))
        robot.run(0.5, 1.6)
        # The robot is 0.8 m from a place that is 0.5 s old, and the object moves at 0.8 m/s.
        assert robot.end(CallEnd.SUCCEEDED) is None
    robot.run(2.0)
    assert robot.result.outcome is DONE


@pytest.mark.parametrize('lost', [False, True])
def test_gate_is_closed_while_the_robot_drives_on_without_a_goal(lost):
    robot = Robot()
    for _ in range(2):
        robot.begin(90.0)
        robot.run(5.0, 0.5)
        assert not robot.core.gate_hold
        robot.present = not lost
        robot.core.stop(robot.now_ns)
        robot.run(2.5, 0.5)
        assert robot.core.gate_hold and robot.result is None and robot.code == 'nav2_runaway'
        robot.present = False
        robot.run(4.5)
        assert not robot.core.gate_hold and robot.result.outcome is HANDED_BACK
        robot.present = True
        robot.run(0.1)


def test_gate_stays_open_for_the_goal_of_an_operator():
    robot = Robot()
    robot.begin()
    robot.driver.taken_over = True
    robot.core.stop(robot.now_ns)
    robot.run(5.0, 0.5)
    assert not robot.core.gate_hold


@produces('robot-stuck')
def test_robot_that_only_recovers_is_reported_until_it_moves():
    robot = Robot()
    robot.begin(90.0)
    robot.run(60.0, 0.5)
    for recoveries in range(1, 6):
        robot.feedback(recoveries)
        robot.run(9.0)
        codes = [each.code for each in worker_findings(robot.core, robot.now_ns)]
        assert codes == ['robot-stuck'] * (recoveries > 3)
    robot.run(1.0, 0.5)
    assert not worker_findings(robot.core, robot.now_ns)


@produces('long-wait')
def test_wait_on_a_route_is_reported_after_five_minutes():
    robot = Robot()
    waits = 'waits for robot_3 at door_1'
    assert not worker_findings(robot.core, robot.now_ns, waits, waited_s=299)
    (finding,) = worker_findings(robot.core, robot.now_ns, waits, waited_s=300)
    assert finding.code == 'long-wait' and waits in finding.text


@pytest.mark.parametrize(('x_m', 'outcome'), [(0.85, FAILED), (0.55, FAILED), (0.35, DONE)])
def test_done_needs_the_robot_on_the_side_of_the_task(x_m, outcome):
    walls = np.zeros((40, 40), bool)
    walls[:30, 23:26] = True  # x from 0.3 to 0.6
    robot = Robot(roadmap=load_roadmap(FloorGrid(walls, 0.1, (-2.0, -2.0, 0.0)), 0.2))
    robot.begin(x_m)
    assert not 0.11 < robot.goals[0] < 0.79
    for _ in range(3):
        robot.end(CallEnd.SUCCEEDED)
    robot.run(3.0)
    assert robot.result.outcome is outcome
    assert ('behind a wall' in robot.result.reason) == (outcome is FAILED)
