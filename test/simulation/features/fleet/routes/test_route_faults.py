"""Right of way through faults, judged by a checker that is independent of the protocol."""

from __future__ import annotations

import re

import numpy as np
import pytest
from swarm_testing.route_checker import RouteChecker
from swarm_testing.route_faults import FAULTS, run_seeds
from swarm_testing.route_runtimes import RuntimeRouteRobots

from swarm_consensus.features.fleet.routes.protocol import holding
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.agent_leader import ProgressBatcher
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import PathTracker
from swarm_consensus.features.fleet.routes.protocol.agent_width import FloorWidth
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable


@pytest.mark.slow
@pytest.mark.soak
def test_promise_holds_with_a_modelled_log():
    assert run_seeds(range(8)).keys() >= {*FAULTS, 'lost', 'cleared', 'arrival'}


@pytest.mark.slow
def test_promise_holds_on_real_runtimes():
    assert run_seeds(range(1), RuntimeRouteRobots)['arrival']


@pytest.mark.slow
def test_promise_holds_while_clearances_change():
    assert run_seeds(range(8), blurs=True).keys() >= {'clearance 0.5', 'clearance 0.9', 'escape'}


@pytest.mark.soak
def test_two_hundred_seeds_in_which_clearances_change():
    assert run_seeds(range(200), blurs=True).keys() >= {'lost', 'cleared', 'conflict', 'escape'}


@pytest.mark.soak
@pytest.mark.parametrize('first', range(0, 500, 125))
def test_five_hundred_seeds(first):
    assert run_seeds(range(first, first + 125)).keys() >= {'lost', 'cleared', 'conflict'}


@pytest.mark.soak
@pytest.mark.parametrize('first', (0, 25))
def test_fifty_seeds_on_real_runtimes(first):
    assert run_seeds(range(first, first + 25), RuntimeRouteRobots).keys() >= {'lost', 'cleared'}


def is_found(monkeypatch, pattern, blurs=False):
    """Return whether one of many seeds fails with a message; none waits for its goals."""
    monkeypatch.setattr('swarm_testing.route_faults.PATIENCE_S', 0)
    for seed in range(100):
        try:
            run_seeds([seed], blurs=blurs)
        except AssertionError as error:
            if re.search(pattern, str(error)):
                print(f'seed {seed}: {error}')
                return True
    return False


@pytest.mark.slow
def test_checker_finds_a_timeout_that_frees_floor(monkeypatch):
    def execute(table, operation, time_ms, original=RouteTable.execute):
        if isinstance(operation, ops.LoseRobot):
            original(table, operation, time_ms)
            operation = ops.ClearRobot(operation.robot)
        return original(table, operation, time_ms)

    monkeypatch.setattr(RouteTable, 'execute', execute)
    # The missing row is obvious, so require a consequence for the bodies.
    monkeypatch.setattr(RouteChecker, 'check_table', lambda *_: None)
    assert is_found(monkeypatch, 'floor under|overlaps|touch')


def test_checker_finds_routes_that_wait_in_a_circle(monkeypatch):
    def order(pairs, behind, *rest, original=holding.StepPairs.order):
        # Each robot lets the other go first on floor that neither holds or stays on.
        free = ~(pairs.i_hold | pairs.they_hold | pairs.i_stay | pairs.they_stay)
        return np.hstack((original(pairs, behind, *rest), original(pairs, ~behind, free)))

    monkeypatch.setattr(holding.StepPairs, 'order', order)
    monkeypatch.setattr(holding, 'is_circular', lambda steps, order: False)
    assert is_found(monkeypatch, 'in a circle')


def test_checker_finds_a_robot_that_drives_one_step_too_far(monkeypatch):
    def extend(tracker, limit, original=PathTracker.extend):
        original(tracker, min(limit + 1, len(tracker.points) - 1))

    monkeypatch.setattr(PathTracker, 'extend', extend)
    assert is_found(monkeypatch, 'outside what it holds|overlaps|floor under')


@pytest.mark.slow
def test_checker_finds_a_lost_robot_that_never_continues(monkeypatch):
    def step(batcher, now, view, original=ProgressBatcher.step):
        batcher._reports = {
            name: report
            for name, report in batcher._reports.items()
            if name in view.routes and not view.routes[name].lost
        }
        return original(batcher, now, view)

    monkeypatch.setattr(ProgressBatcher, 'step', step)
    with pytest.raises(AssertionError, match='goals are not reached'):
        run_seeds(range(40))


def test_checker_finds_a_robot_that_outgrows_its_floor_and_drives_on(monkeypatch):
    monkeypatch.setattr(FloorWidth, 'must_stop', lambda *_: False)
    assert is_found(monkeypatch, 'to its goal on too narrow floor', blurs=True)


def test_checker_finds_a_cramped_robot_that_approaches_another():
    checker, narrow = RouteChecker(0.2, 0.5), {'a': (1.0, False)}
    for x in (0.0, -0.1, 0.1):
        checker.check_narrow({'a': (x, 0.0), 'b': (0.8, 0.0)}, narrow)
    with pytest.raises(AssertionError, match='a approaches b'):
        checker.check_narrow({'a': (0.2, 0.0), 'b': (0.8, 0.0)}, narrow)
