"""The worker, the gate and the Nav2 model together stop a robot whose bt_navigator is killed."""

import pytest
from swarm_testing.polyline import Polyline

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.settings import ChargingSettings
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.driving.protocol.nav2_driver import Nav2Driver
from swarm_consensus.features.fleet.tasks.protocol.execution.duty import Duty
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import (
    ExecutionOutcome,
    ExecutionPlan,
)
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.stop.protocol.gate import GateOrder, VelocityGate
from swarm_consensus.simulation.nav2.course import advance
from swarm_consensus.simulation.nav2.model import REST, Nav2Model, Nav2State


class Robot:
    """A base that keeps its last velocity. It is the chassis of Nav2 and the port of the driver."""

    def __init__(self):
        self.now_ms, self.at, self.velocity = 1000, (0.0, 0.0, 0.0), REST
        self.present, self.result = True, None
        self.nav2, self.gate = Nav2Model(self), VelocityGate(0, 0.01, 0.01)
        self.gate.obey(GateOrder(False, 1, 0), self.now_ms)
        self.start_worker()
        self.run(1)

    def start_worker(self):
        self.worker_runs, self.driver = True, Nav2Driver(self)
        self.core = WorkerCore(self.now_ns, Duty(BatteryGauge(ChargingSettings())), self.driver)

    @property
    def now_ns(self):
        return self.now_ms * SECOND // 1000

    def pose(self, now_s):
        return self.at

    def has_scan(self, now_s):
        return True

    def on_map(self, place):
        return True

    def plan(self, start, goal, now_s):
        return Polyline([start[:2], goal[:2]])

    def send(self, goal, place, yaw):
        self.nav2.send(goal, (*place[:2], yaw), self.now_ms / 1000)

    def cancel(self, goal):
        self.nav2.cancel(goal)

    def cancel_all(self):
        self.driver.cleared()

    def begin(self, x_m):
        self.result = self.core.begin(self.now_ns, (x_m, 0.0, 0.0), ExecutionPlan(), None)
        assert self.result is None

    def run(self, seconds):
        for _ in range(round(seconds * 10)):
            self.now_ms += 100
            if (command := self.nav2.step(self.now_ms / 1000)) is not None:
                self.gate.command(*command, self.now_ms)
                self.velocity = command
            if self.gate.input_ended(self.now_ms) or not self.gate.is_open(self.now_ms):
                self.velocity = REST
            self.at = advance(self.at, self.velocity, 0.1)
            if self.worker_runs:
                self._step_worker()

    def _step_worker(self):
        for end in self.nav2.take_results():
            self.driver.ended(self.now_ns, end.goal, CallEnd[end.status.name])
        self.driver.observe(self.now_ns, self.present, self.nav2.state is not Nav2State.INACTIVE)
        # consensus_node answers a fault of the gate with a hold.
        self.core.hold(self.now_ns, self.gate.fault(self.now_ms) or None)
        self.core.locate(self.now_ns, RobotLocation(self.now_ns, *self.at, self.at))
        self.result = self.core.step(self.now_ns) or self.result
        self.gate.hold(self.core.gate_hold, self.now_ms)


@pytest.mark.parametrize('cause', ['task cancelled', 'navigator silent'])
@pytest.mark.parametrize('worker_dies', [False, True])
def test_robot_stops_at_the_gate_and_works_again_after_a_restart_of_nav2(cause, worker_dies):
    robot = Robot()
    for _ in range(2):
        robot.begin(robot.at[0] + 50.0)
        robot.run(3)
        robot.nav2.kill('bt_navigator', robot.now_ms / 1000)
        killed_m = robot.at[0]
        if cause == 'task cancelled':
            robot.core.stop(robot.now_ns)
        else:
            robot.present = False
        robot.run(2.3)
        stopped_m = robot.at[0]
        assert 0.9 < stopped_m - killed_m < 1.2 and robot.result is None
        robot.present, robot.worker_runs = False, not worker_dies
        robot.run(7)
        # The controller still asks for motion.
        assert not robot.gate.is_open(robot.now_ms)
        assert worker_dies or robot.result.outcome is ExecutionOutcome.HANDED_BACK
        robot.run(30)
        assert robot.gate.is_open(robot.now_ms) and robot.at[0] == stopped_m
        robot.nav2.start(robot.now_ms / 1000)
        robot.present = True
        if worker_dies:
            robot.start_worker()
        robot.run(4)
        robot.begin(stopped_m + 2.0)
        robot.run(6)
        assert robot.result.outcome is ExecutionOutcome.DONE
