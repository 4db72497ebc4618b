"""The peer of the routes benchmark neither collides nor deadlocks."""

import importlib
from itertools import combinations
import math
from pathlib import Path
import sys

import numpy as np
import pytest

from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid

# Two rooms, one door and two dead ends.
PLAN = '#.#######', '#.#.#####', '....#....', '....#....', '.........', '....#....', '....#....'


@pytest.fixture
def pibt(monkeypatch):
    monkeypatch.syspath_prepend(Path(__file__).resolve().parents[3])
    yield importlib.import_module('bench.features.routes.pibt')
    for name in [name for name in sys.modules if name.partition('.')[0] == 'bench']:
        del sys.modules[name]


def workload(pibt, robots, seconds):
    walls = np.array([[cell == '#' for cell in line] for line in PLAN])
    load = pibt.Workload(load_roadmap(FloorGrid(walls, 0.7), 0.25), robots, seconds)
    load.starts = load.region[::4][:robots]
    return load


@pytest.mark.slow
@pytest.mark.parametrize('aside', [True, False])
def test_pibt_keeps_the_spacing_and_no_robot_gets_stuck(pibt, aside):
    class Checked(pibt.PibtFleet):
        def step(self, free):
            before = self.at
            super().step(free)
            for (a, b), (c, d) in combinations(zip(before, self.at, strict=True), 2):
                start, end, other, other_end = (np.array(load.points[x]) for x in (a, b, c, d))
                assert math.dist(end, other_end) >= 0.6
                # A follower cuts a corner.
                assert math.dist(start + end, other + other_end) / 2 >= (
                    0.49 if b == c or a == d else 0.6
                )

    load = workload(pibt, 8, 600)
    fleet = Checked(load, aside).run()
    assert min(fleet.last_done_s) > 450
    assert sum(pibt.UncoordinatedFleet(load).run().done) < sum(fleet.done)
    assert sum(fleet.done) < sum(pibt.GhostFleet(load).run().done)


def test_one_robot_drives_at_its_speed_on_edges_of_any_length(pibt, monkeypatch):
    monkeypatch.setattr(pibt, 'lost_s', lambda *_, has_stood: 0.0)
    load = workload(pibt, 1, 3000)
    load.stalls = lambda robot: ()
    fleet = pibt.PibtFleet(load).run()
    at, exact_s = load.starts[0], 0.0
    for _, goal in zip(range(fleet.done[0]), load.goals(0), strict=False):
        exact_s += pibt.WORK_S + fleet._towards(goal)[at] / pibt.SPEED_M_S
        at = goal
    assert fleet.last_done_s[0] == pytest.approx(exact_s, rel=0.003)


def test_turning_and_braking_cost_one_robot_the_same_on_both_sides(pibt):
    load = workload(pibt, 1, 900)
    load.stalls = lambda robot: ()
    ours = importlib.import_module('bench.features.routes.modelled').ModelledFleet(
        load, faults=False
    )
    assert ours.run() == pytest.approx(pibt.pibt_tasks(load), rel=0.04)
