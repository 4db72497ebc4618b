"""The graph of a site, on generated floors."""

from itertools import pairwise
import json
import math
import os

import numpy as np
from PIL import Image
import pytest
from scipy import ndimage
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import connected_components
from scipy.spatial import KDTree
import yaml

from swarm_consensus.features.fleet.site.graph import cache
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.clearance import ClearanceField
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid, read_floor
from swarm_consensus.features.fleet.site.graph.parking import ParkingRules, SpotKind, plan_parking
from swarm_consensus.features.fleet.site.graph.route_graph import blocked_edges, read_route_graph
from swarm_consensus.features.fleet.site.graph.survey import narrow_passages, unreachable_floor

RADIUS = 0.25


def rooms(door=18, origin=(0.0, 0.0, 0.0)):
    """Two rooms of 5 x 6 m; the door is `door` cells wide around (5.05, 4.5)."""
    walls = np.zeros((120, 202), bool)
    walls[:, 100:102] = True
    walls[90 - door // 2 : 90 + door // 2, 100:102] = False
    return FloorGrid(walls, 0.05, origin)


def aisle(run, width):
    """Two halls, and an aisle from (3, 1) with a slope of 1 / run."""
    y, x = np.mgrid[:140, :220] * 2 + 1
    inside = (run * (y - 40) - (x - 120)) ** 2 <= width**2 * (run**2 + 1)
    return FloorGrid(~(inside | (x < 120) | (x > 320)), 0.05)


def clutter(seed):
    random, walls = np.random.default_rng(seed), np.zeros((110, 130), bool)
    for row, column, height, width in random.integers(1, [110, 130, 25, 25], (16, 4)):
        walls[row : row + height, column : column + width] = True
    return FloorGrid(walls | (random.random(walls.shape) < 0.001), 0.05)


def regions(count, edges):
    matrix = csr_matrix((np.ones(len(edges)), edges.T), (count, count))
    return connected_components(matrix, connection='strong')[1]


def test_the_graph_is_the_same_on_every_processor():
    # A change of the algorithm needs a new version, or robots would use their old cached graphs.
    assert (cache.VERSION, load_roadmap(aisle(2, 18), RADIUS).graph.digest) == (
        2,
        'c8f9e29c72f6cfe6ef36aecb50d93414',
    )


@pytest.mark.parametrize('door', [10, 12, 18, 22])
def test_the_path_leads_through_the_middle_of_the_door(door):
    roadmap = load_roadmap(rooms(door), RADIUS)
    path = roadmap.path((4.5, 1.0), (5.6, 1.0))
    assert [y for x, y in path if 5.0 <= x <= 5.1] == [pytest.approx(4.5)]
    length = sum(math.dist(a, b) for a, b in pairwise(path))
    assert 6.5 < roadmap.distance((4.5, 1.0), (5.6, 1.0)) == pytest.approx(length)


@pytest.mark.parametrize('run', [1, 2, 3])
def test_a_narrow_diagonal_aisle_has_a_centre_line_and_a_wide_one_has_two_lanes(run):
    def offsets(width):
        roadmap = load_roadmap(aisle(run, width), RADIUS)
        assert roadmap.distance((1, 1), (10, 1)) < 20
        x, y = roadmap.graph.points.T
        return ((run * (y - 1) - (x - 3)) / math.hypot(run, 1))[(x > 4) & (x < 7)]

    assert len(offsets(14)) >= 4 and abs(offsets(14)).max() < 0.04
    assert (offsets(28) > 0.29).sum() >= 4 <= (offsets(28) < -0.29).sum()


@pytest.mark.parametrize(('seed', 'radius'), [(0, 0.25), (1, 0.18), (2, 0.33), (3, 0.25)])
def test_edges_are_drivable_and_connect_exactly_the_floor_that_is_connected(seed, radius):
    floor = clutter(seed)
    graph = load_roadmap(floor, radius).graph
    for a, b in graph.points[graph.edges[graph.edges[:, 0] < graph.edges[:, 1]]]:
        assert floor.clearance_along(a, b, 1.0) > radius - 0.002
    field = ClearanceField(floor, radius, 0.1)
    fits = field.values.reshape(-1, field.width) >= field.radius
    labels = ndimage.label(fits, np.ones((3, 3)))[0].ravel()[field.nodes(graph.points / 0.05)]
    found = regions(len(labels), graph.edges)
    assert len(set(zip(labels, found, strict=True))) == len(set(labels)) == len(set(found))
    gaps = KDTree(graph.points).query(field.metres(np.flatnonzero(fits)))[0]
    assert gaps.max() < graph.spacing + 0.03


def test_cells_that_hold_one_robot_get_one_waypoint_each():
    walls = np.random.default_rng(0).random((12, 12)) < 0.25
    floor = FloorGrid(walls, 0.7)
    centres = [floor.point(*cell) for cell in np.argwhere(~walls)]
    assert load_roadmap(floor, RADIUS).graph.points == pytest.approx(np.array(centres), abs=1e-5)


def test_points_near_walls_stay_on_their_side_and_others_are_unreachable():
    roadmap = load_roadmap(rooms(), RADIUS)
    assert roadmap.distance((4.98, 1), (5.12, 1)) > 6
    assert roadmap.distance((5.01, 1), (4, 1)) < 1.5
    assert not roadmap.floor.in_sight((4.98, 1), (5.12, 1))
    assert roadmap.floor.in_sight((4.9, 4.5), (5.2, 4.5))
    for point in ((-1, 1), (math.nan, 1), (math.inf, 1)):
        assert roadmap.distance((1, 1), point) == math.inf and roadmap.path(point, (1, 1)) is None


def test_a_rotated_map_has_the_same_distances():
    turned = load_roadmap(rooms(origin=(10.0, 20.0, math.pi / 2)), RADIUS)
    expected = load_roadmap(rooms(), RADIUS).distance((1, 1), (9, 2))
    assert turned.distance((9, 21), (8, 29)) == pytest.approx(expected)


def test_a_narrow_door_is_found_with_the_floor_behind_it():
    roadmap = load_roadmap(rooms(8), RADIUS)
    assert roadmap.distance((1, 1), (9, 1)) == math.inf
    (passage,) = narrow_passages(roadmap, (1, 1))
    assert math.dist(passage.at, (5.05, 4.5)) < 0.1 and passage.width_m == pytest.approx(0.4)
    lost = unreachable_floor(roadmap, (1, 1))
    assert lost[:, 106:].all() and not lost[:, :100].any()
    assert all(x > 5 for x, _ in plan_parking(roadmap, ParkingRules(((9, 1),))).points().values())
    roadmap = load_roadmap(rooms(), RADIUS)
    assert not narrow_passages(roadmap) and not unreachable_floor(roadmap).any()


@pytest.mark.parametrize('corridors', [False, True])
@pytest.mark.parametrize('floor', [rooms(), aisle(2, 28)])
def test_all_parking_spots_can_be_used_at_once(floor, corridors):
    roadmap = load_roadmap(floor, RADIUS)
    graph = roadmap.graph
    worst = SpotKind.CORRIDOR if corridors else SpotKind.BY_WALL
    spots = list(plan_parking(roadmap, ParkingRules(((0.4, 3.0),))).points(worst))
    parked = KDTree(graph.points[spots])
    assert len(spots) >= 15 and not parked.query_pairs(0.599)
    assert parked.query((0.4, 3.0))[0] > 0.9
    assert (
        corridors or parked.query((5.05, 4.5) if len(floor.walls) == 120 else (5.5, 2.25))[0] > 1.2
    )
    samples = np.linspace(*graph.points[graph.edges.T], 20)
    gaps = parked.query(samples, 2)[0].min(axis=0)
    free = parked.query(graph.points)[0] > 0.599
    assert len(set(regions(len(free), graph.edges[gaps[:, 0] > 0.599])[free])) == 1
    exits = graph.edges[(gaps[:, 1] > 0.599) & free[graph.edges[:, 1]], 0]
    assert set(spots) <= set(exits)


def write_map(path, walls, resolution=0.05, origin=(0, 0, 0)):
    Image.fromarray(np.where(walls[::-1], 0, 254).astype(np.uint8)).save(path.with_suffix('.pgm'))
    limits = {'negate': 0, 'occupied_thresh': 0.65, 'free_thresh': 0.2}
    place = {'image': f'{path.stem}.pgm', 'resolution': resolution, 'origin': list(origin)}
    path.write_text(yaml.safe_dump(limits | place))
    return path


def test_a_keepout_mask_with_its_own_grid_closes_the_door_but_not_the_view(tmp_path):
    plan = write_map(tmp_path / 'map.yaml', rooms().walls)
    mask = write_map(tmp_path / 'mask.yaml', np.ones((100, 1), bool), 0.01, (5.0, 4.0, 0))
    assert read_floor(plan).digest == rooms().digest != read_floor(plan, mask).digest
    floor = read_floor(plan, mask)
    assert np.argwhere(floor.keepout).tolist() == [[row, 100] for row in range(80, 100)]
    assert floor.in_sight((4, 4.5), (6, 4.5))
    assert load_roadmap(floor, RADIUS).distance((4, 4.5), (6, 4.5)) == math.inf


def test_huge_and_useless_maps_are_refused(tmp_path):
    plan = write_map(tmp_path / 'map.yaml', rooms().walls, resolution=50)
    with pytest.raises(ValueError, match='10100 x 6000 m is too large'):
        load_roadmap(read_floor(plan), RADIUS)
    (tmp_path / 'map.pgm').write_bytes(b'P5\n10000 10000\n255\n')
    with pytest.raises(ValueError, match='10000 x 10000 cells'):
        read_floor(plan)
    for radius in (4, 25):
        with pytest.raises(ValueError, match='fits nowhere'):
            load_roadmap(rooms(), radius)
    with pytest.raises(ValueError, match='no free floor'):
        load_roadmap(FloorGrid(np.ones((9, 9), bool), 0.05), RADIUS)


@pytest.mark.slow
def test_the_cache_is_used_and_repaired_and_may_be_unwritable(tmp_path, monkeypatch):
    builds, build = [], cache.build_graph
    monkeypatch.setattr(cache, 'build_graph', lambda *given: builds.append(1) or build(*given))
    digest = load_roadmap(rooms(), RADIUS, cache=tmp_path).digest
    (file,) = tmp_path.iterdir()
    for content, count in ((file.read_bytes(), 1), (file.read_bytes()[:-16], 2), (b'', 3)):
        file.write_bytes(content)
        for _ in range(2):
            assert load_roadmap(rooms(), RADIUS, cache=tmp_path).digest == digest
        assert len(builds) == count
    assert load_roadmap(rooms(), RADIUS, cache=file / 'below').digest == digest
    for floor, radius, margin in (
        (rooms(12), RADIUS, 0.1),
        (rooms(), 0.2, 0.1),
        (rooms(), RADIUS, 0.2),
    ):
        assert load_roadmap(floor, radius, margin=margin, cache=tmp_path).digest != digest


def test_the_cache_keeps_only_the_newest_graphs(tmp_path):
    old = [tmp_path / f'{number:032x}' for number in range(cache.FILES_MAX + 1)]
    for number, file in enumerate((tmp_path / 'notes.txt', *old)):
        file.touch()
        os.utime(file, (number, number))
    load_roadmap(rooms(), RADIUS, cache=tmp_path)
    assert [file for file in old if not file.exists()] == old[:2]
    assert len(list(tmp_path.iterdir())) == cache.FILES_MAX + 1


def route_graph(path, points, edges):
    features = [
        {'properties': {'id': number}, 'geometry': {'type': 'Point', 'coordinates': point}}
        for number, point in enumerate(points)
    ] + [
        {
            'properties': {'id': 99, 'startid': a, 'endid': b},
            'geometry': {'type': 'MultiLineString'},
        }
        for a, b in edges
    ]
    path.write_text(json.dumps({'features': features}))
    return path


def test_a_route_graph_keeps_its_one_way_edges_and_loses_those_through_walls(tmp_path):
    points, edges = (
        [(1, 1), (4, 1), (4, 5), (1, 5), (8, 1)],
        [(0, 1), (1, 2), (2, 3), (3, 0), (1, 4)],
    )
    file = route_graph(tmp_path / 'graph.geojson', points, edges)
    for _ in range(2):
        roadmap = load_roadmap(rooms(), RADIUS, route_graph=file, cache=tmp_path / 'cache')
        assert roadmap.distance((1, 1), (4, 1)) == pytest.approx(3)
        assert roadmap.distance((4, 1), (1, 1)) == pytest.approx(11)
        assert roadmap.distance((4, 1), (8, 1)) == math.inf
        assert not plan_parking(roadmap).spots
    (blocked,) = blocked_edges(read_route_graph(file.read_text(), rooms()).edges, rooms(), RADIUS)
    assert (blocked.start, blocked.end) == ((4, 1), (8, 1))


@pytest.mark.parametrize(
    ('points', 'reason'),
    [
        ([(1, 1)], '`endid` of edge 99 is 1'),
        ([(1, 1), (50, 1)], r'node 1 at \(50.00, 1.00\) is outside'),
        ([(1, 1), ('a', 1)], 'invalid GeoJSON'),
        ([(1, 1), (9, 1)], 'no edge with room'),
    ],
)
def test_an_invalid_route_graph_names_the_cause(tmp_path, points, reason):
    file = route_graph(tmp_path / 'graph.geojson', points, [(0, 1)])
    with pytest.raises(ValueError, match=f'graph.geojson: .*{reason}'):
        load_roadmap(rooms(), RADIUS, route_graph=file)
