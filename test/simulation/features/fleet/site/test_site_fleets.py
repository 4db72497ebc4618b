"""Fleets on maps and with bodies as users have them, in the fast world."""

import math
from random import Random

import pytest
from swarm_testing.drawn_sites import (
    SLOW_TIMERS,
    both_ways,
    drawn,
    write_graph,
    write_map,
    write_swarm,
)
from swarm_testing.finding_codes import produces
from swarm_testing.seeds import rest_in_soak
from swarm_testing.sized_fleets import ACROSS_THE_DOOR, MIR100, WORLDS, deliveries, sized_shift

from swarm_consensus.cli.main import main
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.routes.messages import RouteRequest
from swarm_consensus.features.fleet.routes.protocol.operations import (
    CloseFloor,
    FloorClosure,
    ReopenFloor,
)
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.tasks.client.places import task_place
from swarm_consensus.features.fleet.tasks.messages import TaskRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.itinerary import AddTaskWithPlaces
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.shift import fleet_of
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import settings_of

HALL = drawn(12, 8, (0.1, 0.1, 11.9, 7.9))
PASSAGE = drawn(14, 5, (0.5, 0.5, 4, 4.5), (4, 2, 10, 2.9), (10, 0.5, 13.5, 4.5))
# A direct lane from node 0 to node 1, and a detour over the other two.
RING = [(1, 1), (11, 1), (11, 4), (1, 4)]
DETOUR = both_ways((1, 2), (2, 3), (3, 0))


@pytest.fixture(autouse=True)
def own_directories(tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path / 'cache'))
    monkeypatch.chdir(tmp_path)


class BlindBody(KinematicBody):
    """A body without a collision monitor, so that only its routes keep it off the walls."""

    def monitored(self, command):
        return command


class OneRobot:
    """A robot with right of way; `trail` has its true position and speed."""

    def __init__(self, directory, site, start, right_of_way=True, idle_s=10):
        more = f'{SLOW_TIMERS}simulation: {{starts: {list(start)}}}'
        site = f'right_of_way: {right_of_way}, {site}'
        file = load_swarm(write_swarm(directory, site, 1, more))
        self.site = site_settings(file).load()
        self.swarm = InProcessSwarm(settings_of(file), 1, slot_ns=SECOND // 5)
        self.fleet = fleet_of(self.swarm, file, self.site, Random(1), body_class=BlindBody)
        self.robot = self.fleet.robots['robot_1']
        self.body = self.robot.body
        self.trail = []
        self.run(idle_s)

    def run(self, seconds, until=lambda: False):
        for _ in range(2 * seconds):
            self.swarm.run(0.5)
            self.trail.append((*self.body.position, self.body.speed_mps))
            if until():
                return True
        return False

    def add(self, place, name='visit'):
        places = (task_place(place, self.site.locations),)
        add = AddTaskWithPlaces(AddTask(Task(name, *places[0].position)), places)
        self.swarm.put('robot_1', TaskRequest(1, add, '', 10 * SECOND))

    def change_floor(self, operation):
        self.swarm.put('robot_1', RouteRequest(2, operation, '', 10 * SECOND))

    def is_done(self):
        records = self.swarm.world.runtime('robot_1').state.tasks.records()
        return [each.status for each in records] == [TaskStatus.DONE]

    def findings(self):
        return {each.code: each.text for each in self.fleet.findings()}


def on_ring(directory, direct):
    write_map(directory / 'map.yaml', HALL)
    write_graph(directory / 'g.json', RING, [(0, 1, direct), (1, 0), *DETOUR])
    world = OneRobot(directory, 'graph: g.json, locations: {Room 101: [11, 1]}', (1, 1, 0))
    world.add('Room 101')
    assert world.run(90, world.is_done)
    return world


@pytest.mark.parametrize('limit', [{'speed_limit': 70}, {'abs_speed_limit': 0.35}])
def test_speed_limit_is_obeyed_on_its_edge_only(tmp_path, limit):
    world = on_ring(tmp_path, {'metadata': limit})
    assert max(speed for _, _, speed in world.trail) == pytest.approx(0.35, abs=0.01)
    world.add((1, 1), 'return')
    assert world.run(30, lambda: world.body.speed_mps > 0.49)


@pytest.mark.parametrize(
    ('direct', 'takes_detour'),
    [
        ({'metadata': {'speed_limit': 20}}, True),
        ({'cost': 50, 'overridable': False}, True),
        ({'cost': 50, 'overridable': True}, False),
    ],
)
def test_slow_or_costly_edge_is_avoided(tmp_path, direct, takes_detour):
    world = on_ring(tmp_path, direct)
    assert (max(y for _, y, _ in world.trail) > 3.5) == takes_detour
    assert world.site.roadmap.distance((1, 1), (11, 1)) == pytest.approx(16 if takes_detour else 10)


def with_zone(directory):
    write_map(directory / 'map.yaml', HALL)
    write_map(directory / 'mask.yaml', drawn(12, 8, (3, 0, 9, 5), background=254, shade=0))
    return 'keepout: mask.yaml, locations: {a: [1, 7]}'


def test_robot_leaves_a_keepout_zone_by_a_short_way_and_works(tmp_path):
    world = OneRobot(tmp_path, with_zone(tmp_path), (6, 4.2, 0))
    world.add('a')
    assert world.run(60, world.is_done)
    assert all(abs(x - 6) < 0.6 for x, y, _ in world.trail if y < 5 and x > 3)


@pytest.mark.parametrize(('y_m', 'right_of_way'), [(2.0, True), (4.7, False)])
@produces('worker-paused')
def test_robot_that_cannot_leave_a_keepout_zone_says_so(tmp_path, y_m, right_of_way):
    world = OneRobot(tmp_path, with_zone(tmp_path), (6, y_m, 0), right_of_way)
    world.add('a')
    assert world.run(80, lambda: 'keepout zone' in world.findings().get('worker-paused', ''))
    assert not world.robot.on_duty and math.dist(world.body.position, (6, y_m)) < 0.01


def test_idle_robot_parks_on_the_named_spot_outside_the_forbidden_area(tmp_path):
    write_map(tmp_path / 'map.yaml', HALL)
    site = 'no_parking: {ward: [0, 0, 8, 8]}, locations: {p: {at: [10.3, 6.2], parking: true}}'
    world = OneRobot(tmp_path, site, (0.5, 0.5, 0))
    assert world.run(60, lambda: math.dist(world.body.position, (10.3, 6.2)) < 0.2)


def test_footprint_waits_in_a_passage_that_is_closed_ahead_and_does_not_turn(tmp_path):
    write_map(tmp_path / 'map.yaml', PASSAGE)
    world = OneRobot(tmp_path, f'footprint: {MIR100}, locations: {{east: [12, 2.5]}}', (2, 2.45, 0))
    world.add('east')
    assert world.run(40, lambda: world.body.position[0] > 4.5)
    world.change_floor(CloseFloor(FloorClosure('spill', (9600, 2000), (9900, 2900), area=True)))
    world.run(40)
    assert (
        4.5 < world.body.position[0] < 9.5 and abs(math.remainder(world.body.yaw, math.tau)) < 0.3
    )
    world.change_floor(ReopenFloor('spill'))
    assert world.run(60, world.is_done) and not world.fleet.floor.wall_contacts


def test_driver_does_not_turn_a_footprint_against_a_wall(tmp_path):
    write_map(tmp_path / 'map.yaml', PASSAGE)
    world = OneRobot(tmp_path, f'footprint: {MIR100}', (2, 2.45, 0))
    driver = world.robot.routes
    line = [(7.0, 2.45), (5.0, 2.45)]
    driver.controller.stop(0)
    goal = world.robot.nav2.goal
    driver.controller.steer(10**12, (7.0, 2.45, 0.0), line, None)
    assert world.robot.nav2.goal in (goal, None)
    driver.controller.steer(10**12, (12.0, 2.45, 0.0), [(12.0, 2.45), (5.0, 2.45)], None)
    assert world.robot.nav2.goal not in (goal, None)


def test_contacts_are_those_of_the_true_outline(tmp_path):
    write_map(tmp_path / 'map.yaml', PASSAGE)
    world = OneRobot(tmp_path, f'footprint: {MIR100}', (7, 2.45, 0), right_of_way=False)
    body = world.body
    for command, contacts in (((0.3, 0.0), 0), ((0.0, 1.0), 1)):
        for _ in range(20):
            body.move(command, 0.1)
        assert world.fleet.floor.wall_contacts == contacts
    assert body.yaw < 0.5
    other = BlindBody(body.floor, body.roadmap, (2.0, 2.0, 0.0), body.battery, body.localization)
    body.floor.bodies.append(other)
    body.at = 2.0, 2.65, 0.0
    for command, contacts in (((0.05, 0.0), 0), ((0.0, 1.0), 1)):
        body.velocity = 0.0, 0.0
        for _ in range(10):
            body.move(command, 0.1)
        assert world.fleet.floor.robot_contacts == contacts


@pytest.mark.slow
def test_robots_of_two_sizes_deliver_through_a_door_that_is_narrower_than_a_circle():
    shift = sized_shift(WORLDS / 'two_rooms/map.yaml', ACROSS_THE_DOOR, large=2, small=1)
    while min(deliveries(shift).values(), default=0) == 0:
        assert shift.swarm.now_s < 400
        shift.swarm.run(10)
    floor = shift.fleet.floor
    assert (shift.failed, floor.robot_contacts, floor.wall_contacts) == (0, 0, 0)


@pytest.mark.slow
@pytest.mark.parametrize(
    ('floor', 'warning'),
    rest_in_soak(
        [
            ([(0.5, 1, 6, 2)], 'only 1 of 3 robots drive'),
            ([(0.5, 1, 15.5, 2.2), *((x, 2.2, x + 1, 3.2) for x in (3, 6, 9, 12))], ''),
        ]
    ),
    ids=['bare corridor', 'corridor with niches'],
)
def test_tutorial_delivers_a_load_in_single_lanes(tmp_path, capsys, floor, warning):
    write_map(tmp_path / 'map.yaml', drawn(16, 4, *floor, background=205), free_thresh=0.25)
    assert main(['init', '--name', 'depot', '--robots', '3', '--map', 'map.yaml']) == 0
    capsys.readouterr()
    assert main(['sim', 'swarm.yaml', '--seconds', '150']) == 0
    text = capsys.readouterr().out
    assert warning in text and ('warning' in text) == bool(warning)


@pytest.mark.slow
def test_robots_whose_graphs_differ_during_an_update_share_a_door(tmp_path):
    shades = drawn(12, 8, (0.5, 0.5, 5.9, 7.5), (5.9, 3.5, 6.1, 4.5), (6.1, 0.5, 11.5, 7.5))
    shades[120:150, 10:60] = 205
    write_map(tmp_path / 'map.yaml', shades, free_thresh=0.25)
    site = 'right_of_way: true, locations: {a: [2, 2], b: [10, 2]}, grey_is_floor: '
    old, new = (
        load_swarm(write_swarm(tmp_path, site + x, 3, SLOW_TIMERS)) for x in ('true', 'false')
    )
    robots = [settings_of(old)[0], *settings_of(new)[1:]]
    swarm = InProcessSwarm(robots, 1, slot_ns=SECOND // 5)
    fleet = fleet_of(swarm, new, site_settings(new).load(), Random(1))
    swarm.run(20)
    for key in range(6):
        task = Task(f't{key}', 10.0 if key % 2 else 2.0, 2.0)
        swarm.put('robot_1', TaskRequest(key, AddTask(task), '', 10 * SECOND))
    swarm.run(150)
    records = swarm.world.runtime('robot_1').state.tasks.records()
    assert [each.status for each in records] == [TaskStatus.DONE] * 6
    assert not fleet.floor.robot_contacts
    (finding,) = fleet.findings()
    assert finding.code == 'settings-differ' and 'site.graph' in finding.text


@pytest.mark.parametrize('phase', [RoutePhase.CLAIMING, RoutePhase.PARKING])
def test_task_just_after_the_start_is_not_reached_by_way_of_the_parking_spot(tmp_path, phase):
    write_map(tmp_path / 'map.yaml', HALL)
    world = OneRobot(tmp_path, 'locations: {a: [7.5, 3]}', (6, 3, 0), idle_s=0)
    assert world.run(20, lambda: world.robot.routes.held.phase is phase)
    world.add('a')
    assert world.run(40, world.is_done)
    # The parking spot is at the wall, at y = 0.6.
    assert min(y for _, y, _ in world.trail) > 2.5
