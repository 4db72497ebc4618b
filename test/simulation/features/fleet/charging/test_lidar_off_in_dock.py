"""Robots that switch their lidar off in the dock, as a TurtleBot 4 does, in the fast world."""

import math

import pytest
from swarm_testing.dock_trial import DockTrial
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.features.fleet.driving.inputs.report import InputState

FAST = {'start': 0.19, 'charge_s': 100.0, 'range_m': 300.0}


@pytest.fixture(autouse=True)
def _own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))


@pytest.mark.slow
@pytest.mark.parametrize(('robots', 'seed'), rest_in_soak([(1, 1), (3, 2), (3, 3)]))
def test_robots_undock_wait_for_their_scan_and_then_work(robots, seed):
    trial = DockTrial('counter', robots=robots, seed=seed, lidar_start_s=15, **FAST)
    assert trial.run(1500, lambda: trial.done >= 2 * robots)
    assert (trial.turns, trial.contacts, trial.failed, trial.unexpected) == (0, 0, 0, {})
    for saver in trial.savers.values():
        assert saver.states == {InputState.CHECKING, InputState.LIVE, InputState.OFF_AT_DOCK}


def test_robot_whose_lidar_stays_off_hands_its_task_back_and_is_reported():
    trial = DockTrial('counter', robots=1, misses=0.0, lidar_start_s=math.inf, **FAST)
    robot = trial.fleet.robots['robot_1']
    saver = trial.savers['robot_1']
    assert trial.run(400, lambda: saver.states > {InputState.OFF_AT_DOCK} and robot.has_task)
    assert trial.run(100, lambda: 'worker-paused' in trial.unexpected)
    assert 'local_costmap reads /scan' in trial.unexpected['worker-paused']
    assert not (robot.has_task or robot.on_duty or robot.body.battery.charging)
    saver.start_s = 0
    assert trial.run(300, lambda: trial.done)
    assert trial.failed == 0


@pytest.mark.parametrize('part', rest_in_soak(['robot', 'worker']))
def test_robot_that_starts_in_its_dock_undocks_and_works(part):
    trial = DockTrial('counter', robots=1, misses=0.0, lidar_start_s=15, **FAST)
    assert trial.run(200, lambda: trial.fleet.robots['robot_1'].body.battery.charging)
    trial.restart('robot_1', part)
    assert trial.run(300, lambda: trial.done)
    assert (trial.turns, trial.contacts, trial.failed, trial.unexpected) == (0, 0, 0, {})


@pytest.mark.parametrize('seed', rest_in_soak([1, 2, 3], kept=0))
def test_fleet_works_through_restarts_in_its_docks(seed):
    parts = ['robot', 'docking server', 'worker', 'consensus_node', 'robot']
    trial = DockTrial(
        'counter', robots=3, seed=seed, restarts=parts, restart_every_s=30, lidar_start_s=2, **FAST
    )
    assert trial.run(1500, lambda: trial.restarted == parts and trial.done >= 4)
    assert trial.run(300, lambda: all(each.worker.position for each in trial.fleet.robots.values()))
    assert (trial.turns, trial.contacts, trial.failed) == (0, 0, 0)
