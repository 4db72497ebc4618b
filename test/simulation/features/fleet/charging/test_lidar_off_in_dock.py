"""Robots that switch their lidar off in the dock, as a TurtleBot 4 does, in the fast world."""

import math

import pytest
from swarm_testing.dock_trial import DockTrial
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.charging.protocol.dock import dock_areas
from swarm_consensus.features.fleet.driving.inputs import topics
from swarm_consensus.features.fleet.driving.inputs.check import InputCheck, ObservedNode
from swarm_consensus.features.fleet.driving.inputs.report import InputState
from swarm_consensus.features.fleet.driving.protocol.dock_odometry import DockOdometry

FAST = {'start': 0.19, 'charge_s': 100.0, 'range_m': 300.0}
SCAN = topics.NodeInput(topics.LOCAL_COSTMAP, '/scan', topics.SCAN)
NODES = {topics.LOCAL_COSTMAP: ObservedNode([SCAN], {})}


class PowerSaver:
    """Switches one robot's lidar, and checks at each step that Nav2 has no goal without it."""

    def __init__(self, robot, start_s):
        self.start_s = start_s
        self.states = set()
        self._robot = robot
        self._locate = robot.locate
        self._check = InputCheck('/', 2 * SECOND, ())
        self._odometry = DockOdometry(dock_areas(robot._site.named(), 0.7))
        self._docked_ns = None
        robot.locate = self.locate

    def locate(self, now_ns):
        robot = self._robot
        if robot.body.battery.charging:
            self._docked_ns = now_ns
        is_on = self._docked_ns is None or now_ns - self._docked_ns > self.start_s * SECOND
        robot.body.lidar_works = is_on
        at = self._locate(now_ns)
        if is_on:
            self._odometry.localized(at)
        else:
            assert robot.nav2.goal is None
            at = self._odometry.advance(now_ns, at.smooth)
            assert math.dist((at.x_m, at.y_m), robot.body.position) < 0.2
        received = ['/scan'] if is_on else []
        report = self._check.poll(
            now_ns,
            NODES,
            received,
            navigator=topics.NavigatorKind.NAV2,
            at_dock=self._odometry.at_dock,
        )
        self.states.add(report.state)
        robot.routes.input_refusal = report.refusal(by_odometry=False)
        return at


@pytest.fixture(autouse=True)
def _own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))


@pytest.mark.slow
@pytest.mark.parametrize(('robots', 'seed'), rest_in_soak([(1, 1), (3, 2), (3, 3)]))
def test_robots_undock_wait_for_their_scan_and_then_work(robots, seed):
    trial = DockTrial('counter', robots=robots, seed=seed, **FAST)
    savers = [PowerSaver(robot, start_s=15) for robot in trial.fleet.robots.values()]
    assert trial.run(1500, lambda: trial.done >= 2 * robots)
    assert (trial.turns, trial.contacts, trial.failed, trial.unexpected) == (0, 0, 0, {})
    for saver in savers:
        assert saver.states == {InputState.CHECKING, InputState.LIVE, InputState.OFF_AT_DOCK}


def test_robot_whose_lidar_stays_off_hands_its_task_back_and_is_reported():
    trial = DockTrial('counter', robots=1, misses=0.0, **FAST)
    robot = trial.fleet.robots['robot_1']
    saver = PowerSaver(robot, start_s=math.inf)
    assert trial.run(400, lambda: saver.states > {InputState.OFF_AT_DOCK} and robot.has_task)
    assert trial.run(100, lambda: 'worker-paused' in trial.unexpected)
    assert 'local_costmap reads /scan' in trial.unexpected['worker-paused']
    assert not (robot.has_task or robot.on_duty or robot.body.battery.charging)
    saver.start_s = 0
    assert trial.run(300, lambda: trial.done)
    assert trial.failed == 0
