"""Tests of the search demo: navigation, and finding and classifying objects as a swarm."""

from __future__ import annotations

from dataclasses import replace
import itertools
import math
from pathlib import Path
from random import Random

import numpy as np
import pytest

from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.examples.demo.search import report
from swarm_consensus.examples.demo.search.mission import (
    FoundObject,
    Search,
    SearchOptions,
    SearchOutcome,
    SearchScore,
)
from swarm_consensus.examples.demo.search.movers import Movers
from swarm_consensus.features.fleet.site.graph.grid import read_floor
from swarm_consensus.simulation.embedded import physics as physics_module
from swarm_consensus.simulation.embedded.arena import Arena, Wall, draw, rooms
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M, RAYS, Physics
from swarm_consensus.simulation.node.pilot import AHEAD_M, HALF_WIDTH_M, STOP_M, Map, steer
from swarm_consensus.simulation.node.search_site import with_search

TWO_ROBOTS = {'robots': 2, 'objects': 3, 'seed': 3, 'loss': 0.1, 'limit_s': 50.0}
needs_mujoco = pytest.mark.skipif(
    bool(physics_module.missing()), reason=physics_module.missing() or 'MuJoCo is there'
)
ROOMS = Arena(rooms(), (), {})


# -- navigation ------------------------------------------------------------------------------------


def test_planned_path_avoids_walls_and_reaches_the_goal() -> None:
    """The path leads from one side of a wall to the other without touching any wall."""
    ways = Map(ROOMS)
    place, goal = (3.6, 1.0), (5.3, 1.0)
    assert ROOMS.walls_between(place, goal) == 1
    for _ in range(40):
        aim = ways.aim(*place, *goal)
        assert math.dist(place, aim) < AHEAD_M + 0.6
        assert ROOMS.wall_distance(np.asarray([aim]))[0] > 0.3
        place = aim
        if place == goal:
            return
    raise AssertionError(f'not there, but at {place}')


def test_screens_hide_objects_and_one_robot_gets_the_same_world() -> None:
    plain, arena = draw(1, ('a',), 8), draw(1, ('a', 'b'), 8, hidden=4)
    for thing in arena.things[:4]:
        line = (thing.x_m, thing.y_m), arena.area.centre
        assert arena.walls_between(*line) > plain.walls_between(*line)
    assert draw(1, ('a',), 8, hidden=4) == replace(arena, starts={'a': arena.starts['a']})


def test_site_of_an_arena_has_its_walls_and_no_floor_outside(tmp_path: Path) -> None:
    arena = Arena(rooms(), (), {'robot_1': (1.0, 1.0, 0.0)}, Wall(-2.0, -1.0, 11.0, 9.0))
    swarm = with_search(parse_swarm('swarm: s\nrobots: 1', 's.yaml'), arena, tmp_path)
    floor = read_floor(Path(swarm.site['map']), None)
    points = np.array([(4.45, 1.0), (-1.0, 1.0), (4.45, 7.0), (9.8, 7.8)])
    assert floor.walls_at(points).tolist() == [True, True, False, False]
    assert swarm.robots[0].consensus['second_look']


def test_search_keeps_the_site_and_the_settings_of_a_file(tmp_path: Path) -> None:
    text = 'swarm: s\nrobots: 1\nsite: {map: own.yaml}\nconsensus: {second_look: false}'
    swarm = parse_swarm(text, 's.yaml')
    assert with_search(swarm, ROOMS, tmp_path) == swarm


def scan_of(*obstacles: tuple[float, float]) -> np.ndarray:
    """Return a scan with small obstacles, each at (bearing in degrees, distance in m)."""
    scan = np.full(RAYS, LIDAR_RANGE_M)
    for bearing, distance in obstacles:
        for ray in range(int(bearing) - 8, int(bearing) + 9):
            scan[ray % RAYS] = distance
    return scan


def test_steering_goes_straight_when_clear_and_avoids_obstacles() -> None:
    here = (5.0, 4.0, 0.0)
    speed, turn = steer(here, (7.0, 4.0), scan_of())
    assert speed > 0.3 and turn == 0.0
    speed, turn = steer(here, (7.0, 4.0), scan_of((0, 0.5)))
    assert abs(turn) > 0.5
    # An obstacle on the right is passed on the left, which is shorter.
    _, turn = steer(here, (7.0, 4.0), scan_of((340, 0.5)))
    assert turn > 0.3
    speed, _ = steer(here, (7.0, 4.0), scan_of((0, STOP_M - 0.05)))
    assert speed == 0.0
    # A robot that is surrounded turns on the spot.
    assert steer(here, (7.0, 4.0), np.full(RAYS, HALF_WIDTH_M)) == (0.0, 1.0)


@pytest.mark.slow
@needs_mujoco
def test_moving_objects_avoid_walls_and_each_other() -> None:
    arena = draw(2, ('r',), 5, moving=2)
    with Physics(arena) as physics:
        movers = Movers(physics, Map(arena), Random(1))
        begun = [physics.thing(number) for number in range(5)]
        ways = [0.0, 0.0]
        for step in range(600):
            before = [physics.thing(number) for number in range(2)]
            movers.step(0.1, 0.1 * step)
            now = [physics.thing(number) for number in range(5)]
            ways = [ways[mover] + math.dist(before[mover], now[mover]) for mover in range(2)]
            assert arena.wall_distance(np.asarray(now[:2])).min() > 0.2
            assert min(math.dist(*pair) for pair in itertools.combinations(now, 2)) > 0.6
        assert min(ways) > 0.5
        assert now[2:] == begun[2:]


# -- end-to-end runs -------------------------------------------------------------------------------


def run(**options) -> SearchOutcome:
    with Search(SearchOptions(**options)) as search:
        return search.run()


@pytest.mark.slow
@needs_mujoco
def test_search_finds_objects() -> None:
    first = run(**TWO_ROBOTS)
    assert first.swarm.found >= 1 and first.swarm.right >= 1
    assert not first.contradictions
    assert all(each.truth for each in first.things), 'something stands where nothing does'
    assert sum(first.done.values()) >= 3 and first.share > 0.2


@needs_mujoco
@pytest.mark.slow
@pytest.mark.soak
def test_search_is_deterministic() -> None:
    first, second = run(**TWO_ROBOTS), run(**TWO_ROBOTS)
    assert first.things == second.things and first.trails == second.trails
    other = run(**(TWO_ROBOTS | {'seed': 4, 'limit_s': 5.0}))
    assert other.trails != first.trails


@pytest.mark.slow
@needs_mujoco
@pytest.mark.soak
def test_search_robots_avoid_walls_and_each_other() -> None:
    outcome = run(robots=4, objects=4, seed=5, limit_s=20.0)
    for trail in outcome.trails.values():
        assert ROOMS.wall_distance(np.asarray(trail)).min() > 0.1
    for one, other in itertools.combinations(outcome.trails.values(), 2):
        apart = [math.dist(a, b) for a, b in zip(one, other, strict=True)]
        assert min(apart) > 0.2


@pytest.mark.slow
@needs_mujoco
def test_search_sim_prints_a_report_and_writes_an_image(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    arguments = ['--robots', '1', '--objects', '1', '--seconds', '4', '--headless']
    # Four seconds are not enough, and the report says so.
    assert main(['sim', *arguments, '--output', str(tmp_path)]) == 1
    said = capsys.readouterr().out
    assert 'robot_1 leads' in said and 'did not finish within the time limit' in said
    assert (tmp_path / 'search.png').stat().st_size > 10_000


def test_report_compares_the_swarm_with_central_fusion_and_single_robots() -> None:
    def found(name: str, truth: str, choice: str) -> FoundObject:
        return FoundObject(name, 1.0, 1.0, truth, choice, 0.9, ('a',))

    outcome = SearchOutcome(
        options=SearchOptions(robots=2, objects=4, loss=0.1, split=True),
        arena=draw(1, ('a', 'b'), 4),
        things=(
            found('object_1', 'ball', 'ball'),
            found('object_2', 'cone', 'ball'),
            found('object_3', '', 'ball'),
            found('object_4', 'crate', ''),
        ),
        central=SearchScore(4, 3),
        alone={'a': SearchScore(3, 2), 'b': SearchScore(2, 0)},
        agreeing=1,
        done={'a': 3, 'b': 2},
        share=0.9,
        questions=(),
        second_looks=0,
        seconds=60.0,
        real_s=10.0,
        complete=True,
        reach=0.5,
        parts_max=2,
        contradictions=('object/object_2',),
        trails={'a': [(1.0, 1.0)], 'b': [(2.0, 2.0)]},
        top=np.zeros((640, 800, 3), np.uint8),
        links=(),
    )
    assert outcome.swarm == SearchScore(3, 1)
    rows = [list(column.cells) for column in report.table(outcome).columns[1:]]
    assert rows == [['3', '4', '3', '2.5'], ['1', '3', '2', '1.0']]
    said = '\n'.join(report.lines(outcome))
    assert 'false objects on the map: object_3' in said
    assert '90% of the floor seen; looks: a 3, b 2' in said
    assert '1 of 2 robots have the same map' in said
    assert 'FAULT: robots reported different answers on object/object_2' in said
    assert report.conditions(outcome) == '10% of the frames lost, cut in two from 20 to 60 s'


@pytest.mark.parametrize(
    ('arguments', 'message'),
    [
        (['--robots', '0'], '1 to 20 robots'),
        (['--objects', '99'], '1 to 12 objects'),
        (['--objects', '2', '--moving', '3'], 'moving is 3, but there are 2 objects'),
        (['--loss', '-1'], 'loss is -1'),
    ],
)
@needs_mujoco
def test_search_sim_rejects_invalid_arguments(
    arguments: list[str], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(['sim', *arguments]) == 2
    assert message in capsys.readouterr().err
