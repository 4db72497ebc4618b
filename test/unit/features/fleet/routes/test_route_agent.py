"""The agent with the real table and planner, on a modelled log."""

from dataclasses import replace
from functools import cache, partial
import math
from random import Random

import numpy as np
import pytest
from swarm_testing import route_world
from swarm_testing.route_checker import gap
from swarm_testing.route_world import LogModel, RouteWorld

from swarm_consensus.core.base.geometry.types import point_to_mm
from swarm_consensus.features.fleet.routes.protocol import agent_state, clearance
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.agent import RouteAgent
from swarm_consensus.features.fleet.routes.protocol.agent_effects import Propose
from swarm_consensus.features.fleet.routes.protocol.agent_position import DockLine
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import PathTracker
from swarm_consensus.features.fleet.routes.protocol.agent_width import CRAMPED, FloorWidth
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner
from swarm_consensus.features.fleet.routes.protocol.plans import FoundRoute, RoomQuery
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.parking import ParkingRules, SpotKind, plan_parking

# Two rooms, joined by two doors; the right room has a dead end. A cell is 0.7 m wide.
PLAN = """
#################
#.....#.....#####
#...............#
#.....#.....#####
#.....#.....#####
#.....#.....#####
#...........#####
#.....#.....#####
#################
"""


def cell(column, row):
    return round(0.7 * column + 0.35, 3), round(0.7 * row + 0.35, 3)


WEST, EAST, DOOR, DEAD_END = cell(3, 2), cell(9, 2), cell(6, 2), cell(15, 2)


@cache
def roadmap():
    walls = np.array([[each == '#' for each in line] for line in PLAN.split()])
    return load_roadmap(FloorGrid(np.kron(walls, np.ones((14, 14), bool)), 0.05), 0.25)


def fleet(*starts, **options):
    spots = list(plan_parking(roadmap()).points(SpotKind.BY_WALL).values())
    starts = [spots[each] if isinstance(each, int) else each for each in starts]
    return RouteWorld(roadmap(), starts, **options)


def phase(world, index=0):
    return world.robots[index].agent.status.phase


def row(world, index=0):
    return world.table.view.routes[f'robot_{index}']


def run_until(world, condition, seconds=120):
    end = world.now + seconds
    while not condition():
        assert world.now < end, [each.agent.status for each in world.robots]
        world.run(world.now + 0.05)


CHARGER, DOCK = cell(4, 6), cell(4, 7)
LINE = tuple((round(x * 1000), round(y * 1000)) for x, y in (DOCK, CHARGER))


def docking_fleet(*starts):
    agent_class = partial(RouteAgent, docks=(DockLine(*LINE),))
    world = fleet(*starts, goals=[CHARGER], agent_class=agent_class)
    world.send(0, CHARGER, work=1000)
    return world


def holds_dock(world):
    held, agent = row(world), world.robots[0].agent
    return held.points[held.reached : held.held + 1][:2] == LINE and DOCK in agent.floor


@pytest.mark.parametrize('event', ['none', 'restart', 'restart without a goal', 'lost'])
def test_robot_holds_the_line_to_its_dock_until_it_has_left_it(event):
    world = docking_fleet(WEST, EAST)
    run_until(world, lambda: phase(world) == RoutePhase.ARRIVED)
    assert holds_dock(world) and not world.robots[0].agent.path
    world.carry(0, DOCK)
    # This goal is clear of the charger's location, but not of the dock.
    world.send(1, (DOCK[0] + 0.5, DOCK[1]))
    world.stall(0, 40)
    if event == 'restart without a goal':
        world.send(0, None)
    if event == 'lost':
        world.partition(0, 15)
    elif event != 'none':
        world.restart(0)
    world.run(world.now + 35)
    assert holds_dock(world) and not world.robots[1].done
    assert (phase(world) == RoutePhase.ARRIVED) == (event != 'restart without a goal')
    world.send(0, DEAD_END)
    run_until(world, lambda: world.robots[0].done and world.robots[1].done)


@pytest.mark.parametrize('obstacle', ['robot', 'closure'])
def test_robot_does_not_arrive_until_the_line_to_its_dock_is_free(obstacle):
    beside = DOCK[0] + 0.5, DOCK[1]
    world = docking_fleet(WEST, beside if obstacle == 'robot' else EAST)
    world.stall(1, 40)
    if obstacle == 'closure':
        world.submit(ops.CloseFloor(ops.FloorClosure('spill', LINE[0], LINE[0], True), 40_000))
    world.run(35)
    assert math.dist(world.robots[0].at, CHARGER) < 0.1
    assert phase(world) == RoutePhase.WAITING and not holds_dock(world)
    assert not row(world).conflicts
    world.submit(ops.ReopenFloor('spill'))
    world.send(1, DEAD_END)
    run_until(world, lambda: phase(world) == RoutePhase.ARRIVED)
    assert holds_dock(world)


def test_robot_that_starts_at_a_charger_drives_away():
    world = docking_fleet(CHARGER)
    world.send(0, EAST)
    run_until(world, lambda: world.robots[0].done)


def test_robot_that_queues_beside_the_dock_makes_way():
    world = docking_fleet(cell(4, 5), (DOCK[0] + 0.5, DOCK[1]))
    world.stall(1, 10)
    run_until(world, lambda: math.dist(world.robots[0].at, CHARGER) < 0.1)
    world.send(1, CHARGER)
    run_until(world, lambda: phase(world) == RoutePhase.ARRIVED)


def test_progress_does_not_skip_a_path_that_doubles_back():
    tracker = PathTracker([(0, 0), (700, 0), (1400, 0), (700, 0), (0, 0)], 100, 0, 0)
    seen = []
    for x in (0, 640, 660, 1000, 1390, 1000, 700, 0):
        tracker.extend(4)
        assert tracker.follow((x, 20))
        seen.append(tracker.reached)
    assert seen == [0, 0, 1, 1, 2, 2, 3, 4]


def test_path_ends_before_it_closes_a_loop():
    tracker = PathTracker([(0, 0), (700, 0), (700, 700), (0, 700), (0, 0)], 100, 0, 0)
    tracker.extend(4)
    assert tracker.offered == 3
    assert not tracker.follow((350, 350))


@pytest.mark.parametrize('event', ['restart', 'carry', 'clear'])
def test_robot_claims_its_floor_before_it_moves_again(event):
    world = fleet(WEST)
    world.send(0, DEAD_END)
    robot = world.run(3.5).robots[0]
    assert robot.agent.path
    if event == 'clear':
        world.submit(ops.LoseRobot(robot.name))
        world.submit(ops.ClearRobot(robot.name))
        world.run(world.now + 0.2)
    world.failover(10)
    if event == 'restart':
        world.restart(0)
    elif event == 'carry':
        world.carry(0, cell(3, 5))
    at = robot.position(world.now)
    world.run(world.now + 9)
    assert phase(world) == RoutePhase.CLAIMING
    assert math.dist(robot.position(world.now), at) <= 0.1
    assert world.run(60).done == 1


@pytest.mark.parametrize('pose', [None, (math.nan, 0.0), (1e12, 0.0)])
def test_robot_without_a_valid_pose_gets_no_path(pose):
    world = fleet(WEST)
    world.send(0, DEAD_END)
    agent = world.run(3).robots[0].agent
    agent.set_pose(pose)
    assert agent.step(world.now, world.table.view) == []
    assert (agent.path, phase(world)) == ((), RoutePhase.NO_POSE)


def test_path_does_not_grow_while_a_proposal_may_yet_be_committed():
    world = fleet(WEST)
    world.send(0, DEAD_END)
    robot = world.run(2).robots[0]
    withheld = []

    def time_out(robot, effect: Propose):
        withheld.append(effect.operation)
        world.at(world.now + 0.5, robot.agent.on_result, effect.ticket, None)

    world._propose = time_out
    world.send(0, cell(3, 6))
    world.run(2.3)
    end = robot.agent.path[-1]
    world.run(12)
    assert row(world).held > row(world).reached
    assert robot.position(world.now) == end
    del world._propose
    assert world.submit(withheld[0]).status == ops.RouteStatus.DONE
    assert world.run(40).done == 1
    assert world.entries['ClaimFloor'] == 1


def test_robot_stays_at_its_goal_until_released_and_then_parks():
    world = fleet(0)
    world.send(0, DOOR, work=1000)
    robot = world.run(60).robots[0]
    assert (phase(world), robot.at) == (RoutePhase.ARRIVED, DOOR)
    world.send(0, None)
    world.run(90)
    assert phase(world) == RoutePhase.PARKED
    assert world.planner.is_parking_spot(row(world).points[-1])
    assert world.entries['ProposeRoute'] == 1


@pytest.mark.parametrize('others_taken', [False, True])
def test_idle_robot_leaves_a_corridor_if_another_spot_is_free(others_taken):
    walls = np.ones((100, 240), bool)
    walls[2:98, 2:100] = walls[30:68, 100:238] = False
    site = load_roadmap(FloorGrid(walls, 0.05), 0.25)
    spots = plan_parking(site).spots
    in_room = [x for x, kind in spots.items() if kind is SpotKind.BY_WALL]
    in_lanes = [x for x, kind in spots.items() if kind is SpotKind.CORRIDOR]
    in_corridor = max(in_lanes, key=lambda x: site.graph.points[x][0])
    starts = [site.point(x) for x in (in_corridor, *in_room * others_taken)]
    world = RouteWorld(site, starts).run(15)
    assert world.planner.is_poor_spot(row(world).points[-1])
    world.run(60)
    assert phase(world) == RoutePhase.PARKED
    assert world.planner.is_poor_spot(row(world).points[-1]) == others_taken
    assert world.entries['ProposeRoute'] == (not others_taken)


def test_route_after_long_work_keeps_clear_of_the_other_locations():
    walls = np.ones((60, 200), bool)
    walls[2:-2, 2:-2] = False
    site = load_roadmap(FloorGrid(walls, 0.05), 0.25)
    first, second = (0.7, 0.7), (2.5, 0.7)
    parking = plan_parking(site, ParkingRules((first, second)))
    # The straight way to the only parking spots leads over the second location.
    beyond = [spot for spot, (x, y) in parking.points(SpotKind.CORRIDOR).items() if x - 9 * y > -2]
    planner = RoutePlanner(replace(parking, spots={x: parking.spots[x] for x in beyond}))
    world = RouteWorld(site, [(0.7, 2.2), (5.0, 2.2)], planner=planner)
    world.send(0, first, work=600)
    world.run(10).send(1, second, work=600)
    world.run(40)
    assert phase(world, 0) == phase(world, 1) == RoutePhase.ARRIVED


@pytest.mark.slow
def test_robots_of_different_speeds_queue_for_a_goal_in_a_dead_end():
    world = fleet(*range(5), speeds=[0.3, 0.5, 0.7, 1.0, 1.5], noise=0.02)
    for index in range(5):
        world.send(index, DEAD_END, work=3)
    assert [each.done for each in world.run(240).robots] == [1] * 5
    assert world.entries['ClaimFloor'] == 5


def test_parked_robot_makes_way_for_a_goal_on_its_spot():
    world = fleet(0, 3).run(5)
    world.send(1, world.robots[0].at)
    assert world.run(60).done == 1


def test_robots_that_boot_head_on_in_a_dead_end_swap():
    world = fleet(DEAD_END, cell(13, 2))
    world.send(0, WEST)
    world.send(1, DEAD_END)
    assert world.run(90).done == 2


def test_waiting_robot_takes_the_other_door_if_a_robot_stays_too_long():
    world = fleet(cell(5, 2), cell(1, 2))
    world.send(0, DOOR, work=1)
    world.robots[0].work = 1000
    world.run(1.8).send(1, EAST)
    assert world.run(60).robots[1].done == 1


def test_blocked_edge_is_closed_for_a_while():
    world = fleet(WEST)
    world.send(0, EAST)
    run_until(
        world, lambda: world.robots[0].leg and world.robots[0].leg[0][0] > cell(5, 2)[0] - 0.1
    )
    world.block(*world.robots[0].agent.path[1:3], 1000)
    run_until(world, lambda: world.table.view.closures)
    run_until(world, lambda: world.done, 25)
    run_until(world, lambda: not world.table.view.closures)


def test_lost_robot_keeps_its_floor_and_is_named_until_it_is_cleared():
    world = fleet(0, 3)
    world.send(0, DEAD_END, work=1000)
    run_until(world, lambda: phase(world) == RoutePhase.ARRIVED)
    world.kill(0)
    world.send(1, DEAD_END)
    world.run(world.now + 90)
    status = world.robots[1].agent.status
    assert row(world).lost
    assert (status.phase, status.waits_for) == (RoutePhase.WAITING, ('robot_0',))
    assert world.planner.is_parking_spot(row(world, 1).points[row(world, 1).reached])
    world.submit(ops.ClearRobot('robot_0'))
    run_until(world, lambda: world.done)


def test_robot_that_was_cut_off_continues():
    world = fleet(WEST)
    world.send(0, DEAD_END)
    world.run(2).partition(0, 20)
    world.run(20)
    assert row(world).lost and row(world).cut
    assert world.run(50).done == 1


def test_conflict_on_floor_ahead_ends_when_the_robot_gives_it_up():
    world = fleet(WEST, cell(9, 6))
    world.send(0, DEAD_END)
    world.run(2).stall(0, 10)
    world.carry(1, world.robots[0].agent.path[-1])
    run_until(world, lambda: row(world).conflicts)
    assert world.run(60).done == 1


def test_goal_outside_the_map_fails_and_the_next_goal_works():
    world = fleet(WEST)
    world.send(0, (50.0, 50.0))
    assert phase(world.run(20)) == RoutePhase.UNREACHABLE
    world.send(0, EAST)
    assert world.run(50).done == 1


@pytest.mark.slow
@pytest.mark.soak
def test_busy_fleet_needs_few_entries_and_no_robot_starves():
    points = [tuple(each) for each in roadmap().graph.points.tolist()]
    world = fleet(
        *range(6), log=LogModel(loss=0.05), next_task=lambda _, random: (random.choice(points), 2)
    )
    world.run(150)
    assert min(each.last_done for each in world.robots) > 75
    assert world.entries['ReportProgress'] <= 4 * 150
    assert world.entries['ProposeRoute'] + world.entries['WantFloor'] <= 3 * world.done


@pytest.mark.parametrize(('off', 'claimed'), [(0.04, 0.0), (0.08, 0.08)])
def test_claim_is_within_half_the_margin_of_the_body(off, claimed):
    x, y = roadmap().graph.points[roadmap().entries(WEST)[0]].tolist()
    world = fleet((x + off, y))
    claims = []
    world.on_apply.append(lambda operation, _: claims.append(operation))
    world.run(2)
    assert claims[0].at == (round((x + claimed) * 1000), round(y * 1000))


def test_waiting_robot_keeps_its_route_if_no_other_is_faster():
    world = fleet(cell(14, 2), EAST)
    world.send(0, DEAD_END, work=30)
    world.run(3).send(1, DEAD_END)
    before = world.run(12).entries['ProposeRoute']
    world.run(30)
    assert world.robots[1].agent.status.waits_for == ('robot_0',)
    assert world.plans['STAY'] > 5
    assert world.entries['ProposeRoute'] == before


@pytest.mark.slow
def test_waiting_robot_searches_less_often_in_a_large_fleet(monkeypatch):
    def searches():
        world = fleet(cell(14, 2), EAST)
        world.send(0, DEAD_END, work=60)
        world.run(3).send(1, DEAD_END)
        return world.run(50).plans['STAY']

    small = searches()
    monkeypatch.setattr(agent_state, 'LARGE_FLEET', 0.8)
    assert 2 < searches() < small / 3


def test_goal_fails_if_its_route_has_too_many_points(monkeypatch):
    monkeypatch.setattr('swarm_consensus.features.fleet.routes.protocol.planner.POINTS_MAX', 10)
    world = fleet(WEST)
    world.send(0, DEAD_END)
    assert phase(world.run(20)) == RoutePhase.UNREACHABLE
    assert 'more than 1024 waypoints' in world.robots[0].agent.status.reason
    world.send(0, cell(4, 4))
    assert world.run(50).done == 1


def test_robot_that_outgrows_its_floor_stops_once_and_goes_on_wider():
    world = fleet(WEST)
    world.send(0, DEAD_END)
    world.run(3).blur(0, 0.2)
    agent = world.robots[0].agent
    assert agent.floor and not agent.path
    for deviation in (0.22, 0.1, 0.21):
        world.run(world.now + 2).blur(0, deviation)
    assert world.run(40).done == 1 and world.entries['ClaimFloor'] == 2
    assert agent.leeway_m >= world.rule.tracking_m + 0.27


def test_floor_gets_narrow_again_once_the_localization_has_been_good_for_a_while(monkeypatch):
    monkeypatch.setattr(clearance, 'MEMORY_MM', 2000)
    world = fleet(WEST)
    world.blur(0, 0.3)
    assert row(world.run(2)).clearance > 1200
    world.blur(0, 0.005)
    world.send(0, DEAD_END)
    run_until(world, lambda: world.done)
    assert row(world.run(world.now + 5)).clearance == world.clearance


@pytest.mark.parametrize('uncertain', [(0,), (0, 1)])
@pytest.mark.parametrize('at_boot', [False, True])
def test_neighbours_whose_floor_must_grow_part_without_coming_nearer(uncertain, at_boot):
    world = fleet(cell(2, 3), cell(3, 3))
    for index in range(2):
        world.stall(index, 3)
    world.run(0 if at_boot else 2)
    for index in uncertain:
        world.blur(index, 0.3)
    gaps = []
    while world.now < 30:
        world.run(world.now + 0.1)
        gaps.append(math.dist(*(each.position(world.now) for each in world.robots)))
    assert min(gaps) > 0.66 and gaps[-1] > 1.2
    assert phase(world, 0) == phase(world, 1) == RoutePhase.PARKED
    assert all(row(world, index).clearance > 1200 for index in uncertain)


def test_cramped_robot_in_a_dead_end_asks_the_other_to_move_off():
    world = fleet(DEAD_END, cell(14, 2))
    world.stall(1, 15)
    world.blur(0, 0.3)
    world.send(0, WEST)
    status = world.run(14).robots[0].agent.status
    assert (status.waits_for, status.reason) == (('robot_1',), CRAMPED) and row(world).wanted
    run_until(world, lambda: world.done)


def test_uncertain_position_in_a_wall_still_gets_a_route():
    world = fleet((cell(1, 3)[0] - 0.55, cell(1, 3)[1]))
    world.send(0, EAST)
    assert phase(world.run(5)) == RoutePhase.UNREACHABLE
    world.blur(0, 0.4)
    world.send(0, EAST)
    run_until(world, lambda: world.done)


def test_robot_beside_a_small_closed_area_leaves_around_it():
    world = fleet((2.0, 2.6))
    world.submit(ops.CloseFloor(ops.FloorClosure('box', (2300, 2550), (2400, 2650), True)))
    passed = []
    world.on_move.append(lambda robot, start, end, *_: passed.append((start, end)))
    world.send(0, (3.15, 2.6))
    run_until(world, lambda: world.done)
    assert min(gap(step, ((2.3, 2.6), (2.4, 2.6))) for step in passed) > 0.25


def test_route_to_room_comes_no_nearer_to_any_robot_within_the_clearance():
    random, planner, found = Random(1), RoutePlanner(plan_parking(roadmap())), 0
    room = [each for each in planner.graph.points if each[0] < 4200]
    for _ in range(60):
        table = RouteTable()
        for index, at in enumerate(random.sample(room, 4)):
            claim = ops.ClaimFloor(f'r{index}', table.view.version, 0, at, planner.graph.clearance)
            table.execute(claim, 0)
        plan = planner.plan(table.view, RoomQuery('r0', room_mm=1500))
        if isinstance(plan, FoundRoute):
            found += 1
            for other in ('r1', 'r2', 'r3'):
                (at,) = table.view.routes[other].points
                assert math.dist(plan.points[-1], at) >= 1500
                assert gap(plan.points, (at,)) > min(1500, math.dist(plan.points[0], at)) - 35
    assert found > 20


@pytest.mark.parametrize(('confirm_s', 'is_cut'), [(0.2, True), (0.99, False), (100, False)])
def test_new_goal_cuts_the_path_short_only_after_a_timely_confirmation(
    confirm_s, is_cut, monkeypatch
):
    world = fleet(WEST)
    world.send(0, DEAD_END)
    robot = world.run(2).robots[0]
    end = robot.agent.path[-1]
    passed = []
    world.on_move.append(lambda robot, before, after, *times: passed.append(after))
    monkeypatch.setattr(route_world, 'CONFIRM_S', confirm_s)
    world.send(0, cell(3, 6))
    world.run(2.1)
    assert end not in robot.agent.path
    assert point_to_mm(end) in row(world).held_points
    assert world.run(40).done == 1
    assert (end not in passed) == is_cut
    assert world.entries['ClaimFloor'] == 1


def prepared_world():
    world = fleet(WEST)
    world.send(0, DOOR, work=1000)
    robot = world.run(30).robots[0]
    robot.agent.expect(DEAD_END)
    world.run(33)
    assert row(world).points[row(world).goal] == point_to_mm(DEAD_END) and row(world).held
    assert (phase(world), robot.agent.floor, robot.at) == (RoutePhase.ARRIVED, (DOOR,), DOOR)
    return world


def test_prepared_leg_is_driven_at_once_without_the_log():
    world = prepared_world()
    world.partition(0, 2)
    world.send(0, DEAD_END)
    assert world.run(33.01).robots[0].agent.path
    assert world.run(60).done == 1


def test_withdrawn_leg_frees_its_floor():
    world = prepared_world()
    world.robots[0].agent.expect(None)
    world.run(36)
    assert row(world).held_points == (point_to_mm(DOOR),)
    assert phase(world) == RoutePhase.ARRIVED


@pytest.mark.parametrize('goal', [None, cell(3, 6)])
def test_prepared_leg_is_not_driven_for_another_goal(goal):
    world = prepared_world()
    passed = []
    world.on_move.append(lambda robot, before, after, *times: passed.append(after))
    world.send(0, goal)
    world.run(80)
    assert phase(world) == RoutePhase.PARKED and DEAD_END not in passed
    assert world.done == (goal is not None)


def test_robot_that_cannot_widen_its_floor_gives_up_a_prepared_leg(monkeypatch):
    world = prepared_world()
    narrow_mm = row(world).clearance
    # This is the answer when a neighbour stands too near.
    monkeypatch.setattr(FloorWidth, 'fitting_mm', lambda *arguments: narrow_mm)
    world.blur(0, 0.4)
    world.run(36)
    assert row(world).points == (point_to_mm(DOOR),)
    assert phase(world) == RoutePhase.ARRIVED


@pytest.mark.parametrize('delay_s', [0.0, 0.2])
def test_goal_replaces_a_parking_route_that_is_being_committed(delay_s):
    world = fleet(WEST, log=LogModel(latency=0.5, jitter=0.0))
    robot = world.robots[0]
    run_until(world, lambda: phase(world) == RoutePhase.PARKED)
    world.run(world.now + delay_s)
    world.send(0, EAST)
    run_until(world, lambda: phase(world) == RoutePhase.DRIVING)
    assert robot.at == pytest.approx(WEST, abs=0.1)
    assert robot.agent.remaining_m < math.dist(WEST, EAST) + 0.3


def test_robot_that_has_stood_since_its_claim_needs_no_braking_distance():
    world = fleet(WEST)
    agent = world.robots[0].agent
    agent.confirm_path()
    world.stall(0, 10)
    run_until(world, lambda: agent.path)
    world.send(0, EAST)
    run_until(world, lambda: phase(world) == RoutePhase.DRIVING)
    assert agent.remaining_m < math.dist(WEST, EAST) + 0.3
