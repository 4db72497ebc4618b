"""The simulated world of a site."""

import itertools
import math
from pathlib import Path
import subprocess
import sys

import numpy as np
from PIL import Image
import pytest

from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.site.graph.grid import read_floor
from swarm_consensus.simulation.embedded import site_arena
from swarm_consensus.simulation.embedded.physics import Physics, missing
from swarm_consensus.simulation.nav2.model import Nav2Model
from swarm_consensus.simulation.node.pilot import Map
from swarm_consensus.simulation.node.settings import arena_from, read_arena, write_arena
from swarm_consensus.simulation.node.simulated import simulated
from swarm_consensus.simulation.node.trip import ArenaChassis

ROOT = Path(__file__).resolve().parents[4]
ROOMS = ROOT / 'worlds' / 'two_rooms'


def arena_of(text, file='swarm.yaml'):
    return arena_from(simulated(parse_swarm(text, str(file)))[0].parameters)


def world(map_file=ROOMS / 'map.yaml', robots='[a]', site='', simulation=''):
    site = f'site: {{map: {map_file}, robot_radius: 0.2, {site}}}'
    return arena_of(f'swarm: s\nrobots: {robots}\n{site}\nsimulation: {{{simulation}}}\n')


def variant(directory, origin='0.0, 0.0, 0.0', black=None):
    """Write the map of the two rooms with another origin, or a black rectangle in pixels."""
    image = Image.open(ROOMS / 'map.png')
    if black:
        image.paste(0, black)
    image.save(directory / 'map.png')
    text = (ROOMS / 'map.yaml').read_text().replace('0.0, 0.0, 0.0', origin)
    (directory / 'map.yaml').write_text(text)
    return directory / 'map.yaml'


@pytest.mark.slow
@pytest.mark.parametrize(('name', 'chargers'), [('two_rooms', 1), ('warehouse', 3)])
def test_example_is_current_and_has_room_for_its_robots(name, chargers, tmp_path):
    subprocess.check_call([sys.executable, ROOT / 'tools' / 'example_sites.py', tmp_path])
    made, kept = tmp_path / name, ROOT / 'worlds' / name
    assert Image.open(made / 'map.png').tobytes() == Image.open(kept / 'map.png').tobytes()
    text = (kept / 'swarm.yaml').read_text()
    assert (made / 'swarm.yaml').read_text() == text
    arena = arena_of(text, kept / 'swarm.yaml')
    assert (len(arena.starts), len(arena.chargers), arena.things) == (10, chargers, ())
    assert len(arena.walls) <= 16
    pairs = itertools.combinations(arena.starts.values(), 2)
    assert min(math.dist(a[:2], b[:2]) for a, b in pairs) >= 0.4
    write_arena(arena, tmp_path / 'arena.json')
    assert read_arena(tmp_path / 'arena.json') == arena


@pytest.mark.slow
@pytest.mark.parametrize('yaw', [0.0, -0.6])
def test_walls_follow_the_origin_of_the_map(tmp_path, yaw):
    file = variant(tmp_path, f'-40.02, 25.0, {yaw}')
    floor, arena = read_floor(file), world(file, '[a, b]', simulation='objects: 3')
    cells = itertools.product(*(range(0, side, 3) for side in floor.walls.shape))
    for point in itertools.starmap(floor.point, cells):
        found_m = min(0.5, arena.wall_distance(np.asarray([point]))[0])
        assert found_m == pytest.approx(min(0.5, floor.clearance(point)), abs=0.08)
    assert all(floor.clearance(start[:2]) >= 0.2 for start in arena.starts.values())
    assert [floor.clearance((each.x_m, each.y_m)) > 1.1 for each in arena.things] == [True] * 3
    assert arena.walls_between(floor.point(20, 100), floor.point(40, 200)) == 1
    assert arena.walls_between(floor.point(80, 100), floor.point(80, 200)) == 0


def test_nothing_is_placed_in_a_closed_room(tmp_path):
    file = variant(tmp_path, black=(139, 0, 141, 160))
    arena = world(file, 6, 'locations: {dock: [12, 4]}', 'objects: 2')
    assert min(start[0] for start in arena.starts.values()) > 7.0
    assert min(each.x_m for each in arena.things) > 7.0


@pytest.mark.slow
def test_navigator_avoids_the_keepout_mask_which_is_no_wall(tmp_path):
    arena = world(site=f'keepout: {variant(tmp_path, black=(60, 40, 70, 160))}')
    assert arena.wall_distance(np.asarray([(3.25, 2.0)]))[0] > 1.0
    assert Map(arena).way_m(2.0, 2.0, 4.5, 2.0) > 8.0 > 3.0 > Map(world()).way_m(2.0, 2.0, 4.5, 2.0)


def test_invalid_worlds_are_explained(monkeypatch):
    with pytest.raises(ValueError, match=r'a begins at 7, 2, within 0\.2 m of a wall'):
        world(simulation='starts: [7, 2, 0]')
    with pytest.raises(ValueError, match='objects must be at least 1 without a site'):
        arena_of('swarm: s\nrobots: 1\nsimulation: {objects: 0}\n')
    monkeypatch.setattr(site_arena, 'BOXES_MAX', 3)
    with pytest.raises(ValueError, match='the map is too large to simulate'):
        world()


@pytest.mark.slow
@pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')
@pytest.mark.parametrize('black', [None, (139, 0, 141, 75)], ids=['0.9 m', '0.7 m'])
def test_robot_drives_through_the_door(tmp_path, black):
    arena = world(variant(tmp_path, black=black), simulation='starts: [11.5, 1, 0]')
    with Physics(arena) as physics:
        assert physics.scan('a')[180] == pytest.approx(11.5 - 7.05, abs=0.01)
        chassis = ArenaChassis(Map(arena), 'a')
        chassis.bodies, nav2 = physics, Nav2Model(chassis)
        nav2.send('goal', (5.5, 1.0, 0.0), 0.0)
        while nav2.goal is not None:
            physics.drive('a', *nav2.step(physics.time_s))
            physics.run(0.1)
        assert nav2.take_results()[0].code == 0 and not nav2.recoveries
        assert math.dist(physics.pose('a')[:2], (5.5, 1.0)) < 0.3


@pytest.mark.skipif(bool(missing()), reason=missing() or 'MuJoCo is there')
@pytest.mark.parametrize(('y_m', 'code'), [(4.0, 0), (4.35, 104)], ids=['door', 'door frame'])
def test_follow_path_ends_before_what_the_lidar_sees(y_m, code):
    arena = world(simulation=f'starts: [8.5, {y_m}, 3.1]')
    with Physics(arena) as physics:
        chassis = ArenaChassis(Map(arena), 'a')
        chassis.bodies, nav2 = physics, Nav2Model(chassis)
        nav2.follow('goal', [(8.5 - 0.1 * step, y_m, math.pi) for step in range(26)], 0.0)
        while nav2.goal is not None:
            physics.drive('a', *nav2.step(physics.time_s))
            physics.run(0.1)
        assert nav2.take_results()[0].code == code
        assert physics.pose('a')[0] == pytest.approx(7.7 if code else 6.25, abs=0.1)


def test_route_driver_gets_a_navigator_and_a_map_frame_without_a_worker():
    text = 'swarm: team\nrobots: 1\nsite: {map: map.yaml, right_of_way: true}\n'
    parameters = simulated(parse_swarm(text, str(ROOMS / 'swarm.yaml')))[0].parameters
    assert (parameters['map_frame'], parameters['navigator']) == ('map', 'cmd_vel_in')
