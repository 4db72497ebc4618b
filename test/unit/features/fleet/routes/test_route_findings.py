"""Each finding about routes is read alone from a swarm on virtual time, with the listing."""

import math

import numpy as np
from PIL import Image
import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.cli.main import main
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.routes import messages
from swarm_consensus.features.fleet.routes.areas import closure_of
from swarm_consensus.features.fleet.routes.cli import route_row
from swarm_consensus.features.fleet.routes.fitness import map_finding
from swarm_consensus.features.fleet.routes.listing import RouteListRequest, RouteListResponse
from swarm_consensus.features.fleet.routes.protocol.operations import (
    ClearRobot,
    CloseFloor,
    ReopenFloor,
)
from swarm_consensus.features.fleet.routes.searches import search
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.parking import ParkingRules, plan_parking
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.views.findings import swarm_findings

EAST = (7.0, 2.0)


@pytest.fixture
def settings(tmp_path, monkeypatch):
    """Two rooms of 4 x 4 m with a door at (4, 2)."""
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))
    free = np.zeros((80, 160), bool)
    free[2:-2, 2:-2] = True
    free[:, 79:81] = False
    free[31:49, 79:81] = True
    Image.fromarray(free.astype(np.uint8) * 254).save(tmp_path / 'map.png')
    (tmp_path / 'map.yaml').write_text(
        'image: map.png\nresolution: 0.05\norigin: [0, 0, 0]\nnegate: 0\n'
        'occupied_thresh: 0.65\nfree_thresh: 0.2\n'
    )
    path, door = str(tmp_path / 'map.yaml'), ('door 4 2',)
    return SiteSettings(map=path, robot_radius=0.25, locations=door, right_of_way=True).loaded()


class Fleet:
    """The robots in `poses` report them, and drive 0.1 m along their held path in each step."""

    def __init__(self, settings, poses, **changes):
        self.swarm = VirtualSwarm(3, site=settings, **changes)
        self.site = settings.site
        self.poses = poses
        self.seen = set()
        self._inbox = self.swarm.inbox(messages.RouteSearch, messages.HeldPath)
        self._paths = {}
        self.swarm.run(7)

    def work(self, seconds):
        self.swarm.run_in_steps(seconds, 0.2, self._drive, self._note_findings)

    def _drive(self):
        for _, robot, output in self._inbox.take():
            if isinstance(output, messages.RouteSearch):
                self.swarm.world.put(robot, search(self.site, output))
            else:
                self._paths[robot] = list(output.points[1:])
        for robot, at in self.poses.items():
            if path := self._paths.get(robot):
                share = 0.1 / max(0.1, math.dist(at, path[0]))
                at = tuple(a + (b - a) * share for a, b in zip(at, path[0], strict=True))
                self.poses[robot] = path.pop(0) if share == 1 else at
            self.swarm.world.put(robot, messages.RoutePose(self.poses[robot]))

    def _note_findings(self):
        self.seen |= {each.code for each in self.findings()}

    def findings(self):
        statuses = {robot: self.swarm.status(robot).status for robot in self.swarm.robots}
        return swarm_findings(statuses, {x: y.findings for x, y in statuses.items()}, {}, ())

    def only(self, code):
        [found] = self.findings()
        assert (found.code, self.seen) == (code, {code})
        return found

    def go(self, robot, point):
        self.swarm.world.put(robot, messages.RouteGoal(1, point, 0.0, 0.5))

    def operate(self, operation, request_id=''):
        key = self.swarm.request('r3', messages.RouteRequest, operation, request_id, 2 * SECOND)
        self.work(1)
        return self.swarm.response(key, messages.RouteResponse)

    def listing(self):
        key = self.swarm.request('r3', RouteListRequest)
        self.swarm.run(0.01)
        return self.swarm.response(key, RouteListResponse)


@pytest.mark.slow
@produces('robot-lost')
def test_lost_robot_names_its_passage_and_queue_until_it_is_cleared(settings):
    fleet = Fleet(settings, {'r1': (3.0, 2.0), 'r2': (0.6, 0.6)})
    fleet.go('r1', (4.0, 2.0))
    fleet.work(12)
    assert fleet.listing().routes[0].state == 'at_goal'
    assert 'still reports' in fleet.operate(ClearRobot('r1')).reason
    assert not fleet.seen
    del fleet.poses['r1']
    fleet.go('r2', EAST)
    fleet.work(30)
    found = fleet.only('robot-lost')
    assert found.text.startswith('r1 ') and 'near door (4.0, 2.0); waiting: r2' in found.text
    lost, waiting = fleet.listing().routes
    assert (lost.state, waiting.state, waiting.waits_for) == ('lost', 'waiting', ('r1',))
    assert 10 < lost.seconds < 30 and waiting.seconds > 0
    assert 'near door' in route_row(waiting) and 'waits for r1' in route_row(waiting)

    assert fleet.operate(ClearRobot('r1'), 'once').status is Status.DECIDED
    # A person puts r1 on the spot that r2 has left.
    fleet.poses['r1'] = (0.6, 0.6)
    fleet.work(30)
    assert math.dist(fleet.poses['r2'], EAST) < 0.15 and not fleet.findings()
    assert fleet.operate(ClearRobot('r1'), 'once').status is Status.DECIDED
    assert [each.robot for each in fleet.listing().routes] == ['r1', 'r2']


@pytest.mark.slow
@produces('floor-conflict')
def test_overlapping_claims_are_a_finding_and_cannot_be_cleared(settings):
    fleet = Fleet(settings, {'r1': (2.0, 2.0), 'r2': (2.2, 2.0)})
    fleet.work(12)
    assert 'r1 and r2 hold the same floor near door' in fleet.only('floor-conflict').text
    assert 'still reports' in fleet.operate(ClearRobot('r1')).reason
    fleet.poses['r2'] = (0.6, 0.6)
    fleet.work(8)
    assert not fleet.findings()


@pytest.mark.slow
@produces('goal-closed-off')
def test_goal_behind_a_closed_area_is_a_finding_until_it_is_reopened(settings):
    fleet = Fleet(settings, {'r1': (0.6, 0.6)})
    spill = CloseFloor(closure_of(settings.site, 'spill', 'door', 0.5, 'oil'))
    moved = CloseFloor(closure_of(settings.site, 'spill', (1, 1, 2, 2), 1.0, ''))
    assert [fleet.operate(x).status.name for x in (spill, spill, moved)][1:] == [
        'DECIDED',
        'REFUSED',
    ]
    assert fleet.listing().areas[0].corners == (3.5, 1.5, 4.5, 2.5)
    fleet.go('r1', EAST)
    fleet.work(20)
    assert fleet.only('goal-closed-off').robots == ('r1',)
    assert fleet.listing().routes[0].state == 'waiting'
    assert fleet.operate(ReopenFloor('spill')).status is Status.DECIDED
    fleet.work(30)
    assert math.dist(fleet.poses['r1'], EAST) < 0.15 and not fleet.findings()


@pytest.mark.slow
def test_listing_without_a_quorum_says_that_it_may_be_stale(settings):
    fleet = Fleet(settings, {'r1': (0.6, 0.6)})
    fleet.work(4)
    fleet.swarm.world.crash('r1')
    fleet.swarm.world.crash('r2')
    fleet.swarm.run(10)
    assert (fleet.listing().status, len(fleet.listing().routes)) == (Status.NO_QUORUM, 1)


@pytest.mark.parametrize(
    ('name', 'place', 'radius', 'problem'),
    [
        ('', 'door', 1.0, 'name'),
        ('a', 'dor', 1.0, 'did you mean "door"'),
        ('a', 'door', math.nan, 'radius'),
        ('a', 'door', math.inf, 'coordinate'),
        ('a', (0, 0, 0, 0), 1.0, 'empty'),
        ('a', (100, 100, 200, 200), 1.0, 'outside the map'),
    ],
)
def test_invalid_area_is_refused(settings, name, place, radius, problem):
    with pytest.raises(ValueError, match=problem):
        closure_of(settings.site, name, place, radius, '')


@pytest.mark.slow
@pytest.mark.parametrize('verb', ['check', 'site'])
def test_capacity_is_that_of_the_planner(settings, tmp_path, monkeypatch, capsys, verb):
    monkeypatch.chdir(tmp_path)
    capacity = len(plan_parking(settings.site.roadmap, ParkingRules(((4.0, 2.0),))).spots)
    for robots in (capacity, capacity + 1):
        (tmp_path / 'swarm.yaml').write_text(
            f'swarm: zoo\nrobots: {robots}\n'
            'site: {map: map.yaml, robot_radius: 0.25, locations: {door: [4, 2]}}\n'
        )
        assert main([verb, 'swarm.yaml']) == 0
        out = capsys.readouterr().out
        assert f'can hold {capacity} robots' in out
        assert ('too large for the site' in out) == (robots > capacity)


@pytest.mark.parametrize(('on', 'margin'), [(False, 0.1), (True, 0.1), (True, 0.2)])
def test_check_says_what_right_of_way_does_not_cover(settings, tmp_path, capsys, on, margin):
    site = f'{{map: map.yaml, margin: {margin}, right_of_way: {on}}}'
    (tmp_path / 'swarm.yaml').write_text(f'swarm: zoo\nrobots: 3\nsite: {site}\n')
    assert main(['check', str(tmp_path / 'swarm.yaml')]) == 0
    out = capsys.readouterr().out
    assert ('can touch' in out) == (on and margin < 0.2)


@pytest.mark.parametrize(('work', 'speed'), [(math.nan, 1), (-1, 1), (0, 0), (0, math.inf)])
def test_invalid_goal_is_refused(work, speed):
    with pytest.raises(ValueError, match='invalid work'):
        messages.RouteGoal(1, EAST, work, speed)


@pytest.mark.slow
def test_goal_with_very_long_work_is_reached(settings):
    fleet = Fleet(settings, {'r1': (3.0, 2.0)})
    fleet.swarm.world.put('r1', messages.RouteGoal(1, (4.0, 2.0), 1e9, 0.5))
    fleet.work(8)
    assert fleet.listing().routes[0].state == 'at_goal'


@pytest.mark.slow
@produces('localization-poor')
def test_uncertain_pose_is_a_finding(settings):
    pose = messages.RoutePose((2.0, 2.0), uncertainty=1.6)
    check_bad_pose(settings, pose, 'localization-poor', 'lost: its pose is uncertain by 1.60 m')


@pytest.mark.slow
@pytest.mark.parametrize(
    ('point', 'text'),
    [((4.0, 0.5), 'in a wall of site.map, at (4.0, 0.5)'), ((-3.0, 2.0), 'outside site.map')],
)
@produces('robot-off-map')
def test_pose_that_does_not_fit_the_site_is_a_finding(settings, point, text):
    check_bad_pose(settings, messages.RoutePose(point, uncertainty=0.0), 'robot-off-map', text)


def check_bad_pose(settings, bad, code, text):
    fleet = Fleet(settings, {})

    def report(pose, seconds):
        for _ in range(seconds):
            fleet.swarm.world.put('r1', pose)
            fleet.work(1)

    good = messages.RoutePose((2.0, 2.0), uncertainty=0.7)
    for pose, seconds in ((good, 8), (bad, 2), (good, 6)):
        report(pose, seconds)
    assert not fleet.seen
    report(bad, 8)
    found = {each.code: each for each in fleet.findings()}
    # A robot that is too uncertain stops reporting, so the others see it as lost.
    assert found.keys() == fleet.seen == ({code, 'robot-lost'} if bad.uncertainty else {code})
    assert text in found[code].text and found[code].robots == ('r1',)
    report(good, 4)
    assert not fleet.findings()


@produces('map-differs')
def test_maps_differ_by_their_walls_and_not_by_resolution_or_padding(settings):
    floor = settings.site.floor
    walls, padded = floor.walls, np.pad(floor.walls, 10, constant_values=True)
    shut = walls.copy()
    shut[:, 79:81] = True
    for same in (
        floor,
        FloorGrid(padded, 0.05, (-0.5, -0.5, 0.0)),
        FloorGrid(walls.repeat(5, 0).repeat(5, 1), 0.01),
        FloorGrid(walls.reshape(40, 2, 80, 2).any((1, 3)), 0.1),
        FloorGrid(np.rot90(walls), 0.05, (8.0, 0.0, math.pi / 2)),
    ):
        assert map_finding(floor, same) is None
    for other in (FloorGrid(walls, 0.05, (0.2, 0.0, 0.0)), FloorGrid(walls & False, 0.05)):
        assert map_finding(floor, other).code == 'map-differs'
    assert 'at (4.0, 2.0)' in map_finding(floor, FloorGrid(shut, 0.05)).text
