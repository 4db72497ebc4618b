"""Parking spots in niches, in bays and on open floor, and what users say about them."""

from itertools import combinations
import math

import numpy as np
import pytest
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import connected_components
from swarm_testing.drawn_sites import both_ways, drawn, site_of, write_graph, write_map, write_swarm

from swarm_consensus.cli.main import main
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.parking import ParkingRules, SpotKind, plan_parking

HALL = drawn(10, 8, (0.1, 0.1, 9.9, 7.9))
CORRIDOR = (0.5, 1, 15.5, 2.5)
ENDS = 'locations: {west: [1.2, 1.75], east: [14.8, 1.75]}'


def said(capsys, file):
    assert main(['site', str(file)]) == 0
    return capsys.readouterr().out


def assert_all_spots_can_be_used_at_once(plan):
    """Check by sampling that each spot and location reaches the others past the parked robots."""
    roadmap = plan.roadmap
    graph = roadmap.graph
    spots = plan.points()
    apart_m = graph.spacing - 0.002
    assert all(math.dist(a, b) > apart_m for a, b in combinations(spots.values(), 2))
    assert all(roadmap.has_room_along(*step) for step in graph.steps())
    samples = np.linspace(*graph.points[graph.edges.T], 30)
    closes = {
        x: np.linalg.norm(samples - at, axis=2).min(axis=0) < apart_m for x, at in spots.items()
    }
    entries = [roadmap.entries(each)[0] for each in plan.rules.keep_free]
    for spot in spots:
        is_closed = np.any([closes[x] & (x != spot) for x in spots], axis=0)
        edges = graph.edges[~is_closed]
        matrix = csr_matrix((np.ones(len(edges)), edges.T), (len(graph.points),) * 2)
        _, regions = connected_components(matrix, connection='strong')
        assert len(set(regions[[spot, *entries]])) == 1


@pytest.mark.parametrize('left_m', [3.0, 3.25, 3.5, 3.75])
@pytest.mark.parametrize(('width_m', 'depth_m'), [(1.0, 1.0), (0.8, 0.9), (1.3, 0.8)])
def test_each_niche_of_a_corridor_holds_a_robot(tmp_path, left_m, width_m, depth_m):
    lefts = [left_m + 3 * n for n in range(3)]
    niches = [(x, 2.5, x + width_m, 2.5 + depth_m) for x in lefts]
    write_map(tmp_path / 'map.yaml', drawn(16, 5, CORRIDOR, *niches))
    plan = site_of(write_swarm(tmp_path, ENDS)).parking
    assert all(any(x < at < x + width_m for at, _ in plan.points().values()) for x in lefts)
    assert_all_spots_can_be_used_at_once(plan)


def test_bays_of_a_route_graph_are_spots(tmp_path):
    write_map(tmp_path / 'map.yaml', HALL)
    lane = [(1, 2), (4, 2), (6, 2), (9, 2)]
    edges = both_ways((0, 1), (1, 2), (2, 3), (1, 4), (2, 5))
    write_graph(tmp_path / 'g.json', [*lane, (4, 5), (6, 5)], edges)
    plan = site_of(
        write_swarm(tmp_path, 'graph: g.json, locations: {a: [1, 2], b: [9, 2]}')
    ).parking
    assert sorted(plan.points(SpotKind.DEAD_END).values()) == [(4, 5), (6, 5)]
    assert_all_spots_can_be_used_at_once(plan)


@pytest.mark.parametrize('seed', range(6))
def test_cluttered_floor_has_spots_that_block_nothing(seed):
    random = np.random.default_rng(seed)
    walls = np.zeros((140, 160), bool)
    for row, column, height, width in random.integers(1, [140, 160, 20, 20], (14, 4)):
        walls[row : row + height, column : column + width] = True
    roadmap = load_roadmap(FloorGrid(walls, 0.05), 0.25, margin=0.5)
    region = np.flatnonzero(roadmap.regions == np.bincount(roadmap.regions).argmax())
    locations = tuple(map(roadmap.point, random.choice(region, 2, replace=False)))
    plan = plan_parking(roadmap, ParkingRules(locations))
    assert len(plan.spots) >= 3
    assert_all_spots_can_be_used_at_once(plan)


def test_no_spot_lies_behind_a_gap_in_which_the_robot_only_just_fits(tmp_path):
    write_map(tmp_path / 'map.yaml', drawn(8, 5, (1, 1, 5, 4), (5, 2, 6, 2.55), (6, 1.5, 7.5, 3)))
    site = site_of(write_swarm(tmp_path, ''))
    assert site.roadmap.distance((2, 2), (6.75, 2.25)) < 8
    assert max(x for x, _ in site.parking.points().values()) < 5


def test_named_spots_come_first_and_forbidden_areas_have_none(tmp_path):
    write_map(tmp_path / 'map.yaml', HALL)
    locations = 'locations: {a: [2, 2], bay: {at: [6.3, 4.1], parking: true}}'
    site = f'{locations}, no_parking: {{b: [0, 8, 5, 5]}}'
    plan = site_of(write_swarm(tmp_path, site)).parking
    assert plan.best(1) == [(6.3, 4.1)]
    assert not any(x < 5.25 and y > 4.75 for x, y in plan.points().values())
    assert_all_spots_can_be_used_at_once(plan)


def test_named_spot_in_the_only_lane_is_reported_and_not_used(tmp_path, capsys):
    write_map(tmp_path / 'map.yaml', drawn(16, 5, CORRIDOR))
    file = write_swarm(tmp_path, ENDS.replace('}', ', p: {at: [8, 1.75], parking: true}}'))
    assert 'site.locations.p at (8.00, 1.75) is not used for parking' in said(capsys, file)
    assert not site_of(file).parking.spots


def test_too_few_spots_are_a_warning_with_a_remedy_but_one_robot_needs_none(tmp_path, capsys):
    write_map(tmp_path / 'map.yaml', drawn(16, 5, CORRIDOR))
    assert '`parking: true`' in said(capsys, write_swarm(tmp_path, ENDS, robots=2))
    assert 'warning' not in said(capsys, write_swarm(tmp_path, ENDS, robots=1))
