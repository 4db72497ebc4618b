"""The graph of a footprint, and sites with robots of several sizes."""

from itertools import pairwise
import math

import numpy as np
import pytest
from swarm_testing.drawn_sites import drawn, site_of, write_map, write_swarm
from swarm_testing.sized_fleets import MIR100

from swarm_consensus.cli.main import main
from swarm_consensus.core.base.geometry.types import bearing
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.exits import departures
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.outline import RobotOutline
from swarm_consensus.features.fleet.site.shape import footprint_from
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.execution.arrival import trapped_text
from swarm_consensus.features.fleet.tasks.protocol.site_distances import SiteDistances

MIR = footprint_from(MIR100)
ROOMS = (0.5, 0.5, 4, 4.5), (7, 0.5, 10.5, 4.5)
MIXED = f'[{{name: mir, site: {{footprint: "{MIR100}"}}}}, tiny]'


def roadmap_of(shades):
    return load_roadmap(FloorGrid(shades == 0, 0.05), MIR.radius_m, margin=0.5, corners=MIR.corners)


def touches(floor, point, yaw):
    """The test's oracle: whether any of many points on the outline is in a wall."""
    corners = [complex(*each) for each in (*MIR.corners, MIR.corners[0])]
    rim = np.concatenate([np.linspace(a, b, 90) for a, b in pairwise(corners)])
    on_map = complex(*point) + rim * np.exp(1j * yaw)
    return floor.walls_at(np.stack([on_map.real, on_map.imag], axis=1)).any()


def test_gap_is_negative_exactly_if_the_outline_is_in_a_wall():
    floor = FloorGrid(drawn(11, 5, *ROOMS, (4, 2, 7, 2.9)) == 0, 0.05)
    outline = RobotOutline(MIR)
    signs = set()
    for x, y, yaw in np.random.default_rng(1).uniform([3, 2, -1], [5, 2.9, 1], (400, 3)):
        gap_m = outline.gap_m(floor, (x, y), [yaw])
        signs.add(gap_m < 0)
        assert abs(gap_m) < 0.01 or (gap_m < 0) == touches(floor, (x, y), yaw)
    assert signs == {False, True}


@pytest.mark.parametrize('seed', range(4))
def test_outline_touches_no_wall_on_any_edge_or_in_any_turn(seed):
    random = np.random.default_rng(seed)
    shades = drawn(12, 9, (0.2, 0.2, 11.8, 8.8))
    for row, column, height, width in random.integers(1, [180, 240, 30, 30], (16, 4)):
        shades[row : row + height, column : column + width] = 0
    roadmap = roadmap_of(shades)
    graph = roadmap.graph
    assert graph.headings
    for start, end in graph.edges.tolist():
        a, b = roadmap.point(start), roadmap.point(end)
        yaw = bearing(a, b)
        assert not any(touches(roadmap.floor, at, yaw) for at in np.linspace(a, b, 12))
        turn_rad = math.tau
        if start in graph.headings:
            turn_rad = math.remainder(graph.headings[start] - yaw, math.tau)
        assert not any(touches(roadmap.floor, a, yaw + x) for x in np.linspace(0, turn_rad, 24))


@pytest.mark.parametrize(
    ('passage', 'is_open'),
    [
        ([(4, 2, 7, 2.9)], True),
        ([(4, 0.5, 7, 1.4)], True),
        ([(4, 2, 7, 2.6)], False),
        ([(4, 1, 5.9, 1.8), (5.1, 1, 5.9, 4), (5.1, 3.2, 7, 4)], False),
    ],
    ids=['straight', 'along a wall', 'too narrow', 'with corners'],
)
def test_passage_needs_the_width_and_room_for_its_turns(passage, is_open):
    roadmap = roadmap_of(drawn(11, 5, *ROOMS, *passage))
    ways_m = roadmap.distance((2, 3), (9, 3)), roadmap.distance((9, 3), (2, 3))
    assert [each < 15 for each in ways_m] == [is_open] * 2


@pytest.mark.parametrize(('yaw', 'side'), [(0.0, 1), (math.pi, -1)])
def test_robot_in_a_passage_can_only_drive_on(yaw, side):
    roadmap = roadmap_of(drawn(11, 5, *ROOMS, (4, 2, 7, 2.9)))
    ahead_m = [side * (roadmap.point(x)[0] - 5.5) for x in departures(roadmap, (5.5, 2.45, yaw))]
    assert ahead_m and min(ahead_m) > 0


def test_robot_that_faces_the_end_of_a_narrow_aisle_is_trapped():
    roadmap = roadmap_of(drawn(11, 5, ROOMS[0], (4, 2, 8, 2.9)))
    assert 'no room to turn or to drive on' in trapped_text(roadmap, (6.5, 2.45, 0.0))
    assert not trapped_text(roadmap, (6.5, 2.45, math.pi))


def test_each_size_has_its_own_paths_and_places(tmp_path, capsys):
    write_map(tmp_path / 'map.yaml', drawn(11, 5, *ROOMS, (4, 2, 7, 2.6)))
    locations = 'locations: {west: [2, 2], by_wall: [0.9, 3], east: [9, 2]}'
    file = write_swarm(tmp_path, f'robot_radius: 0.2, {locations}', MIXED)
    assert main(['site', str(file), '--robot', 'mir']) == 0
    text = capsys.readouterr().out
    assert 'by_wall at (0.90, 3.00) is 0.40 m from a wall' in text and 'east at' in text
    site = site_of(file)
    assert site.for_robot('mir').digest == site.digest
    for judge in ('mir', 'tiny'):
        distances = SiteDistances.of_site(site.for_robot(judge))
        for location in site.locations:
            task = Task('t', *location.point)
            able = [x for x in ('mir', 'tiny') if distances.in_range(Worker(x, 3.0, 3.0), task)]
            assert able == (['mir', 'tiny'] if location.name == 'west' else ['tiny'])
            assert not distances.obstacle(task)


def test_location_that_no_size_can_use_is_an_error(tmp_path):
    write_map(tmp_path / 'map.yaml', drawn(11, 5, *ROOMS))
    with pytest.raises(ValueError, match=r'is 0\.10 m from a wall'):
        site_of(write_swarm(tmp_path, 'locations: {a: [0.6, 2]}', MIXED))


def test_sizes_need_the_method_in_which_each_robot_bids_for_itself(tmp_path):
    with pytest.raises(SwarmFileError, match='need `cbba`'):
        site_of(write_swarm(tmp_path, '', MIXED, 'consensus: {tasks_method: greedy}'))
