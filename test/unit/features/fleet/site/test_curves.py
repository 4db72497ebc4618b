"""Smoothed lines on seeded paths."""

from itertools import pairwise
import math
from pathlib import Path
from random import Random

import pytest

from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.curves import smoothed, wall_room_m
from swarm_consensus.features.fleet.site.graph.grid import read_floor


@pytest.fixture(scope='module')
def roadmap():
    floor = read_floor(Path(__file__).parents[5] / 'worlds/warehouse/map.yaml')
    return load_roadmap(floor, 0.2, margin=0.5)


def walk(roadmap, seed):
    """Return a random walk on the graph, which has all kinds of turns."""
    random = Random(seed)
    edges = roadmap.graph.edges
    nodes = [random.choice(edges[:, 0].tolist())]
    for _ in range(random.randrange(12)):
        nodes.append(random.choice(edges[edges[:, 0] == nodes[-1], 1].tolist()))
    return [roadmap.point(each) for each in nodes]


def length_m(points):
    return sum(map(math.dist, points, points[1:]))


def test_line_keeps_its_ends_its_order_and_its_room(roadmap):
    def room_m(points):
        steps = pairwise([points[0], *points])
        return min(roadmap.floor.clearance_along(*step, wall_room_m(roadmap)) for step in steps)

    arcs = 0
    for seed in range(200):
        path = walk(roadmap, seed)
        line = smoothed(roadmap, path)
        points = [each.point for each in line]
        assert (points[0], points[-1]) == (path[0], path[-1]), seed
        assert all(a.along < b.along and abs(b.at - a.at) > 0.05 for a, b in pairwise(line)), seed
        assert length_m(points) <= length_m(path) + 1e-9, seed
        assert room_m(points) >= room_m(path) - 1e-9, seed
        arcs += any(each.along % 1 for each in line)
    assert arcs > 20


def test_path_stays_if_no_other_step_is_allowed(roadmap):
    for seed in range(20):
        path = walk(roadmap, seed)
        assert [x.point for x in smoothed(roadmap, path, lambda start, end: False)] == path, seed
