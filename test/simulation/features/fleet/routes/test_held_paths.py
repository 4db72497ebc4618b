"""What the runtime tells a driver, in virtual time. The example's `step` moves the robots."""

from dataclasses import replace
import math
from pathlib import Path

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.examples.path_follower import step
from swarm_consensus.features.fleet.routes import messages
from swarm_consensus.features.fleet.routes.cli import route_row
from swarm_consensus.features.fleet.routes.listing import RouteListRequest, RouteListResponse
from swarm_consensus.features.fleet.routes.protocol.operations import ClearRobot, SetManual
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase as Phase
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.routes.searches import search
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.stop.messages import ReleaseRequest, StopRequest

MAP = Path(__file__).parents[5] / 'worlds/two_rooms/map.yaml'
WEST, DOOR, EAST = (3.0, 4.0), (7.0, 4.0), (11.0, 4.0)


class Floor:
    """Robots in `blind` send no pose, and those in `stuck` do not move. r3 has no body."""

    def __init__(self, site=(), **at):
        site = {'robot_radius': 0.2, 'margin': 0.3, 'locations': ('door_1 7 4',), **dict(site)}
        settings = SiteSettings(map=str(MAP), right_of_way=True, **site).loaded()
        self.swarm = VirtualSwarm(3, site=settings, snapshot_entries=10, trailing_entries=2)
        self.site = settings.site
        self.at = at
        self.blind = set()
        self.stuck = set()
        self.deviations = {}
        self.held = dict.fromkeys(self.swarm.robots, messages.HeldPath())
        self.goals = {}
        self._inbox = self.swarm.inbox(messages.RouteSearch, messages.HeldPath)
        self.swarm.run(7)
        self.work(30, lambda: all(self.held[each].phase is Phase.PARKED for each in at))

    @property
    def view(self):
        return self.swarm.world.runtime('r3').state.of(RouteTable).view

    def work(self, seconds, until=None):
        for _ in range(round(seconds * 10)):
            for robot in filter(self.swarm.world.up, self.at.keys() - self.blind):
                if robot not in self.stuck:
                    self.at[robot] = step(self.at[robot], self.held[robot].points)
                pose = messages.RoutePose(self.at[robot], uncertainty=self.deviations.get(robot, 0))
                self.swarm.world.put(robot, pose)
                if (goal := self.goals.get(robot)) and goal.number != self.held[robot].goal:
                    self.swarm.world.put(robot, goal)
            self.swarm.run(0.1)
            for _, robot, output in self._inbox.take():
                if isinstance(output, messages.RouteSearch):
                    self.swarm.world.put(robot, search(self.site, output))
                else:
                    self.held[robot] = output
            if until and until():
                return
        assert not until, self.held

    def go(self, robot, point):
        self.goals[robot] = messages.RouteGoal(self.held[robot].goal + 1, point, 0.0, 0.5)
        self.work(0.2)

    def reach(self, robot, phase, seconds=60):
        self.work(seconds, lambda: self.held[robot].phase is phase)

    def push(self, robot, to):
        """Move a robot as a person would."""
        while self.at[robot] != to:
            self.at[robot] = step(self.at[robot], (None, to))
            self.at[robot] = to if math.dist(self.at[robot], to) < 0.01 else self.at[robot]
            self.work(0.1)
            yield

    def operate(self, operation):
        key = self.swarm.request('r3', messages.RouteRequest, operation, '', SECOND)
        self.work(1.2)
        return self.swarm.response(key, messages.RouteResponse)

    def listing(self):
        key = self.swarm.request('r3', RouteListRequest)
        self.swarm.run(0.01)
        return self.swarm.response(key, RouteListResponse)

    def restart(self, *robots):
        for robot in robots:
            self.swarm.world.crash(robot)
            self.held[robot] = messages.HeldPath()
            self.swarm.world.start(robot)


@pytest.mark.slow
def test_the_path_is_repeated_without_poses_and_names_the_floor_at_rest():
    floor = Floor(r1=WEST)
    held = floor.held['r1']
    assert held.floor and not held.points and held.leeway == 0.15
    assert math.dist(held.floor[0], floor.at['r1']) < held.leeway
    floor.blind.add('r1')
    start = floor.swarm.world.now_ns
    floor.work(10)
    for robot in ('r1', 'r3'):
        times = [
            t for t, r, x in floor.swarm.told if r == robot and isinstance(x, messages.HeldPath)
        ]
        assert len([each for each in times if each > start]) >= 17
        assert (floor.held[robot].phase, floor.held[robot].floor) == (Phase.NO_POSE, ())


@pytest.mark.parametrize('fault', [{'uncertainty': 1.6}, {'age': 4.0}])
def test_an_uncertain_or_old_pose_is_no_pose(fault):
    floor = Floor(r1=WEST)
    floor.blind.add('r1')
    floor.swarm.world.put('r1', replace(messages.RoutePose(floor.at['r1']), **fault))
    floor.reach('r1', Phase.NO_POSE, 0.2)


@pytest.mark.slow
def test_an_uncertain_robot_drives_on_wider_floor_and_only_a_lost_one_stands():
    floor = Floor(r1=WEST)
    floor.go('r1', EAST)
    floor.work(2)
    floor.deviations['r1'] = 0.4
    floor.work(5, lambda: floor.held['r1'].points and floor.held['r1'].leeway > 0.5)
    assert floor.listing().routes[0].clearance == pytest.approx(1.5, abs=0.01)
    floor.deviations['r1'] = 2.0
    floor.work(6)
    assert 'is lost' in floor.held['r1'].reason and not floor.held['r1'].floor
    assert route_row(floor.listing().routes[0]).split()[1] == 'lost'
    floor.deviations['r1'] = 0.4
    floor.reach('r1', Phase.ARRIVED)


@pytest.mark.slow
@pytest.mark.parametrize(
    ('margin_min', 'deviation', 'leeway'), [(0.0, 0.01, 0.25), (0.3, 0.01, 0.15), (0.3, 0.0, 0.25)]
)
def test_a_robot_holds_less_only_if_its_file_and_a_covariance_allow_it(
    margin_min, deviation, leeway
):
    floor = Floor({'margin': 0.5, 'margin_min': margin_min}, r1=WEST)
    floor.deviations['r1'] = deviation
    floor.work(2)
    floor.go('r1', (5.0, 4.0))
    floor.reach('r1', Phase.ARRIVED)
    assert floor.held['r1'].leeway == pytest.approx(leeway)
    assert floor.listing().routes[0].clearance == pytest.approx(0.4 + 2 * leeway, abs=0.01)


@pytest.mark.slow
@produces('floor-too-narrow')
def test_a_robot_without_a_way_to_more_room_is_a_finding_until_the_other_moves():
    floor = Floor(r1=WEST, r2=EAST)
    floor.stuck.add('r2')
    floor.at.update(r1=(0.4, 0.4), r2=(1.0, 1.0))
    floor.deviations['r1'] = 0.5
    floor.work(40)
    assert floor.at['r1'] == (0.4, 0.4) and floor.held['r1'].waits_for == ('r2',)
    assert 'floor-too-narrow' in {x.code for x in floor.swarm.status('r1').status.findings}
    floor.stuck.clear()
    floor.reach('r1', Phase.PARKED)
    floor.work(5, lambda: not floor.swarm.status('r1').status.findings)
    assert floor.view.routes['r1'].clearance > 1400


@pytest.mark.slow
def test_a_wait_names_the_robot_and_the_place():
    floor = Floor(r1=WEST, r2=EAST)
    floor.go('r2', DOOR)
    floor.reach('r2', Phase.ARRIVED)
    floor.go('r1', EAST)
    # After 20 s, r2 gives up the rest of its route, and r1 plans for a moment.
    floor.work(18)
    assert floor.held['r1'].waiting == 'waits for r2 at door_1'
    route = floor.listing().routes[0]
    assert route_row(route).endswith('waits for r2 at door_1') and route.waited >= 4
    floor.go('r2', None)
    floor.work(30, lambda: floor.held['r1'].points and 0 < floor.held['r1'].remaining < 4)
    floor.reach('r1', Phase.ARRIVED)
    assert floor.listing().routes[0].waited >= route.waited and not floor.held['r1'].remaining


@pytest.mark.slow
@pytest.mark.soak
def test_a_blocked_edge_reopens_by_itself_each_time():
    floor = Floor(r1=WEST)
    for goal in (EAST, WEST):
        floor.go('r1', goal)
        floor.work(30, lambda: abs(floor.at['r1'][0] - 7) < 0.1)
        floor.swarm.world.put('r1', messages.RoutePose(floor.at['r1'], blocked=True))
        floor.work(2, lambda: floor.view.closures)
        floor.work(27)
        assert floor.view.closures
        floor.work(6, lambda: not floor.view.closures)
        floor.reach('r1', Phase.ARRIVED)


@pytest.mark.slow
def test_a_fleet_stop_keeps_all_routes():
    floor = Floor(r1=WEST, r2=EAST)
    floor.go('r1', (11.0, 2.0))
    floor.go('r2', (3.0, 2.0))
    floor.work(2)
    floor.swarm.world.put('r3', StopRequest(1, True, 0))
    floor.work(1)
    at, goals = dict(floor.at), {x.robot: x.points[x.goal] for x in floor.view.routes.values()}
    for _ in range(20):
        floor.swarm.world.put('r1', messages.RoutePose(at['r1'], blocked=True))
        floor.work(1)
    assert floor.at == at and floor.held['r1'].stopped and len(floor.held['r1'].floor) > 1
    assert goals == {x.robot: x.points[x.goal] for x in floor.view.routes.values() if not x.lost}
    floor.swarm.world.put('r3', ReleaseRequest(2, (), '', SECOND))
    floor.work(5, lambda: not floor.held['r1'].stopped)
    floor.swarm.world.put('r1', messages.RoutePose(at['r1'], blocked=True))
    floor.work(1)
    assert not floor.view.closures
    floor.reach('r1', Phase.ARRIVED)
    floor.reach('r2', Phase.ARRIVED)


@pytest.mark.slow
@pytest.mark.parametrize('fault', ['partition', 'stall', 'unheard'])
def test_a_robot_that_was_cleared_meanwhile_never_gets_its_old_path(fault):
    floor = Floor(r1=WEST, r2=EAST)
    robot = next(each for each in floor.at if each != floor.swarm.status('r3').status.leader)
    others = [each for each in floor.swarm.robots if each != robot]
    floor.stuck.add(robot)
    floor.go(robot, DOOR)
    floor.reach(robot, Phase.DRIVING)
    if fault == 'stall':
        floor.swarm.world.stall(robot)
    else:
        floor.swarm.world.network.split([[robot], others])
    if fault == 'unheard':
        # It hears the leader again, but cannot ask for the entries that it has missed.
        floor.work(7)
        floor.swarm.world.network.heal()
        for other in others:
            floor.swarm.world.network.cut_one_way(robot, other)
    floor.work(12)
    if fault != 'stall':
        held = floor.held[robot]
        assert (held.phase, held.floor, held.points) == (Phase.CUT_OFF, (), ()) and held.age >= 5
    assert floor.operate(ClearRobot(robot)).status is Status.DECIDED
    first = len(floor.swarm.told)
    floor.swarm.world.resume(robot) if fault == 'stall' else floor.swarm.world.network.heal()
    floor.work(10, lambda: robot in floor.view.routes)
    paths = [
        x for _, r, x in floor.swarm.told[first:] if r == robot and isinstance(x, messages.HeldPath)
    ]
    assert paths and not paths[0].floor and not any(each.points for each in paths)
    floor.stuck.clear()
    floor.reach(robot, Phase.ARRIVED)


@pytest.mark.slow
def test_the_robot_continues_after_each_restart_of_its_runtime():
    floor = Floor(r1=WEST)
    floor.go('r1', EAST)
    for x in (5, 8):
        floor.work(30, lambda x=x: floor.at['r1'][0] > x)
        floor.restart('r1')
    floor.reach('r1', Phase.ARRIVED)
    assert floor.held['r1'].goal == 1 and math.dist(floor.at['r1'], EAST) < 0.1


@pytest.mark.slow
def test_others_keep_clear_of_a_robot_that_is_driven_by_hand():
    floor = Floor(r1=WEST, r2=EAST)
    assert 'no such robot' in floor.operate(SetManual('r9', True)).reason
    assert floor.operate(SetManual('r2', True)).status is Status.DECIDED
    list(floor.push('r2', (10.0, 4.0)))
    floor.go('r1', (12.0, 2.0))
    for _ in floor.push('r2', DOOR):
        row = floor.view.routes['r2']
        assert not row.lost and math.dist([mm / 1000 for mm in row.points[0]], floor.at['r2']) < 0.4
        assert not floor.held['r1'].points or math.dist(*floor.at.values()) > 1.2
    floor.restart(*floor.swarm.robots)
    floor.work(20)
    assert (floor.held['r2'].phase, floor.held['r2'].floor) == (Phase.MANUAL, ())
    assert floor.held['r1'].waiting == 'waits for r2 at door_1'
    assert [each.state for each in floor.listing().routes] == ['waiting', 'manual']
    list(floor.push('r2', (9.0, 4.0)))
    list(floor.push('r2', (11.0, 6.0)))
    floor.reach('r1', Phase.ARRIVED)
    assert floor.operate(SetManual('r2', False)).status is Status.DECIDED
    floor.reach('r2', Phase.PARKED)
    assert len({each.clearance for each in floor.view.routes.values()}) == 1


@pytest.mark.slow
@pytest.mark.parametrize(('robot', 'cleared'), [('r2', False), ('r2', True), ('r3', True)])
def test_all_wait_while_the_position_of_a_manual_robot_is_unknown(robot, cleared):
    floor = Floor(r1=WEST, r2=(12.0, 7.0))
    floor.go('r1', (11.0, 2.0))
    floor.operate(SetManual(robot, True))
    floor.blind.add(robot)
    floor.work(4.5, lambda: floor.held['r1'].waits_for == (robot,))
    at = floor.at['r1']
    assert 'position is unknown' in floor.operate(SetManual(robot, False)).reason
    floor.work(10)
    assert floor.at['r1'] == at and floor.held[robot].phase is Phase.MANUAL
    assert floor.listing().manual == floor.listing().routes[0].waits_for == (robot,)
    assert any('driven by hand' in str(each) for each in floor.swarm.status('r1').status.findings)
    if cleared:
        assert floor.operate(ClearRobot(robot)).status is Status.DECIDED and not floor.view.manual
    else:
        floor.blind.clear()
    floor.reach('r1', Phase.ARRIVED)


@pytest.mark.slow
def test_a_restarted_robot_does_not_trust_a_stored_manual_mode():
    floor = Floor(r1=WEST, r2=EAST)
    floor.operate(SetManual('r2', True))
    # The claims fill the log, so the mode gets into a snapshot.
    list(floor.push('r2', (8.0, 4.0)))
    floor.swarm.world.network.split([['r2'], ['r1', 'r3']])
    floor.work(12)
    assert floor.operate(ClearRobot('r2')).status is Status.DECIDED and not floor.view.manual
    floor.restart('r2')
    for _ in range(60):
        floor.work(0.1)
        assert floor.held['r2'].phase is not Phase.MANUAL
    floor.swarm.world.network.heal()
    floor.reach('r2', Phase.PARKED)


@pytest.mark.slow
def test_a_robot_that_is_cut_off_can_be_pushed_back_while_all_wait():
    floor = Floor(r1=WEST, r2=EAST)
    floor.swarm.world.network.split([['r2'], ['r1', 'r3']])
    floor.work(12)
    assert floor.operate(SetManual('r2', True)).status is Status.DECIDED
    floor.go('r1', (3.0, 2.0))
    for _ in floor.push('r2', (11.0, 6.0)):
        assert floor.held['r1'].waits_for == ('r2',) and floor.held['r2'].phase is Phase.CUT_OFF
    floor.swarm.world.network.heal()
    floor.reach('r2', Phase.MANUAL)
    floor.reach('r1', Phase.ARRIVED)
