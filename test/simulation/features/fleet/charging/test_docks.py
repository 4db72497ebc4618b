"""Robots with each kind of battery use docks that miss, in the fast world with a gate."""

from __future__ import annotations

from functools import partial

import pytest
from swarm_testing.dock_trial import DOCKS, PARTS, DockTrial
from swarm_testing.seeds import rest_in_soak

FAST = {'robots': 1, 'start': 0.19, 'charge_s': 100.0, 'range_m': 300.0}


@pytest.fixture(autouse=True)
def _own_cache(tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))


def assert_nothing_went_wrong(trial):
    assert (trial.turns, trial.contacts, trial.failed, trial.unexpected) == (0, 0, 0, {})
    assert trial.lowest > 0.05


def depth_m(trial):
    body = trial.fleet.robots['robot_1'].body
    return 0.7 - min(each.distance_m(body) for each in trial.fleet.docks.values())


@pytest.mark.slow
@pytest.mark.parametrize('battery', DOCKS)
def test_robot_charges_although_docking_misses_and_then_works(battery):
    trial = DockTrial(battery, misses=0.5, **FAST)
    assert trial.run(1500, lambda: trial.done)
    assert trial.fleet.robots['robot_1'].body.battery.level > 0.35
    assert_nothing_went_wrong(trial)


@pytest.mark.slow
@pytest.mark.parametrize('battery', rest_in_soak(['counter', 'lead_acid']))
@pytest.mark.parametrize('moment', rest_in_soak(['charging', 'docking', 'undocking']))
@pytest.mark.parametrize('part', PARTS)
def test_robot_never_turns_in_its_dock_after_a_restart(part, moment, battery):
    trial = DockTrial(battery, misses=0.0, **FAST)
    body = trial.fleet.robots['robot_1'].body
    assert trial.run(200, lambda: depth_m(trial) > 0.45)
    if moment != 'docking':
        assert trial.run(200, lambda: body.battery.level > 0.3)
    if moment == 'undocking':
        assert trial.run(200, lambda: body.speed_mps < 0.0)
    trial.restart('robot_1', part)
    assert trial.run(400, lambda: trial.done)
    assert body.battery.level > 0.35
    assert_nothing_went_wrong(trial)


def test_docking_begins_only_when_the_robot_holds_the_line_to_the_dock():
    trial = DockTrial('voltage', misses=0.0, **FAST)
    robot = trial.fleet.robots['robot_1']
    while not robot.dock.has_goal:
        assert trial.swarm.now_s < 200
        trial.swarm.run(0.1)
    dock = trial.fleet.docks[robot.worker.charging.queue.charger]
    assert robot.routes.held.floor[0] == pytest.approx(dock.point, abs=0.01)


def test_a_turn_in_the_dock_is_counted():
    trial = DockTrial('voltage', misses=0.0, **FAST)
    robot = trial.fleet.robots['robot_1']
    assert trial.run(200, lambda: robot.body.battery.level > 0.3)
    robot.worker.charging.dock.charger = None
    assert trial.run(200, lambda: trial.turns)


@pytest.mark.slow
def test_restarted_robot_holds_the_line_to_its_dock_until_it_has_undocked(monkeypatch):
    trial = DockTrial('voltage', misses=0.0, **FAST)
    body = trial.fleet.robots['robot_1'].body
    assert trial.run(200, lambda: body.battery.charging)
    trial.restart('robot_1', 'robot')
    assert trial.run(300, lambda: body.speed_mps < 0.0)
    trial.restart('robot_1', 'docking server')
    # The robot must dock again to undock. That goal misses, and backs out between its tries.
    server = trial.fleet.robots['robot_1'].dock
    monkeypatch.setattr(server, '_misses', 1.0)
    monkeypatch.setattr(server._random, 'random', partial(next, iter([0.5]), 1.0))
    assert trial.run(100, lambda: depth_m(trial) < 0.1)
    assert trial.run(60, lambda: depth_m(trial) > 0.5)
    assert trial.run(400, lambda: trial.done)
    assert_nothing_went_wrong(trial)


@pytest.mark.slow
def test_robot_that_has_backed_out_does_not_dock_again_after_a_restart_of_the_server():
    trial = DockTrial('voltage', misses=0.0, **FAST)
    body = trial.fleet.robots['robot_1'].body
    assert trial.run(400, lambda: trial.charges and body.speed_mps < 0.0)
    while depth_m(trial) > 0.1:
        trial.swarm.run(0.1)
    trial.restart('robot_1', 'docking server')
    trial.run(200, lambda: trial.done or depth_m(trial) > 0.4)
    assert trial.done
    assert_nothing_went_wrong(trial)
