"""The planner, judged by the real route table."""

from itertools import pairwise
import math
import random

import numpy as np
import pytest
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.features.fleet.routes.driving.legs import leg_end
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol import planner_search
from swarm_consensus.features.fleet.routes.protocol.parking import in_the_way
from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner
from swarm_consensus.features.fleet.routes.protocol.plans import (
    FoundRoute,
    NoRouteReason,
    RouteQuery,
)
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.curves import CHORD_RAD
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.parking import ParkingRules, plan_parking
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.graph.waypoints import WaypointGraph

# Two rooms with a door at (7, 3), and a dead end from (13, 3) to (17, 3).
ROOMS = ['.' * 7 + '#' + '.' * 6 + '####'] * 3
ROOMS = [*ROOMS, '.' * 18, *ROOMS]
DOOR, DEAD_END = (7, 3), (17, 3)


def metres(cell):
    return (cell[0] + 0.5) * 0.7, (cell[1] + 0.5) * 0.7


def mm(cell):
    return tuple(round(each * 1000) for each in metres(cell))


def roadmap_of(rows):
    return load_roadmap(FloorGrid(np.array([[c == '#' for c in row] for row in rows]), 0.7), 0.25)


def steps_of(plan):
    return np.diff(plan.points[: plan.operation.goal + 1], axis=0) @ (1, 1j)


def turns_of(plan):
    steps = steps_of(plan)
    return abs(np.angle(steps[1:] / steps[:-1]))


class Floor:
    def __init__(self, roadmap=None, **cells):
        self.planner = RoutePlanner(plan_parking(roadmap or roadmap_of(ROOMS)))
        self.table = RouteTable()
        for name, cell in cells.items():
            self.do(ops.ClaimFloor(name, self.view.version, 0, mm(cell), 597))

    @property
    def view(self):
        return self.table.view

    def do(self, operation):
        assert self.table.execute(operation, 0).status == ops.RouteStatus.DONE

    def plan(self, robot, cell=None, **options):
        query = RouteQuery(robot, cell and metres(cell), **{'speed': 1.0, **options})
        return self.planner.plan(self.view, query)

    def go(self, robot, cell=None, **options):
        plan = self.plan(robot, cell, **options)
        assert isinstance(plan, FoundRoute), plan
        self.do(plan.operation)
        return plan

    def advance(self, robot):
        route = self.view.routes[robot]
        report = ops.RouteProgress(
            robot, route.id, min(route.reached + 1, route.held), route.reached == route.goal
        )
        self.table.execute(ops.ReportProgress((report,)), 0)

    def finish(self):
        for _ in range(900):
            for name in self.view.routes:
                self.advance(name)
            if all(r.reached == len(r.points) - 1 for r in self.view.routes.values()):
                return
        pytest.fail('the routes do not finish')


def test_route_leads_to_the_exact_goal_and_on_to_a_parking_spot():
    floor = Floor(a=(1.2, 3.3))
    plan = floor.go('a', (11.3, 2.6), work_s=10)
    route = floor.view.routes['a']
    assert (route.points[0], route.points[route.goal]) == (mm((1.2, 3.3)), mm((11.3, 2.6)))
    assert floor.planner.is_parking_spot(route.points[-1])
    assert 7 < plan.arrival_s < 8.5
    assert route.times[route.goal + 1] - route.times[route.goal] > 10_000
    floor.finish()
    assert floor.plan('a').reason == NoRouteReason.STAY


def test_route_in_the_open_has_one_bend():
    plan = Floor(roadmap_of(['.' * 24] * 14), a=(2, 2)).go('a', (20, 10))
    turns = turns_of(plan)
    assert turns[turns > 0.01].sum() == pytest.approx(np.pi / 4, abs=0.02)


def test_new_route_begins_with_what_is_held_and_does_not_turn_back():
    floor = Floor(roadmap_of(['.' * 24] * 14), a=(8, 6))
    floor.go('a', (20, 6))
    old = floor.view.routes['a']
    plan = floor.go('a', (2, 6))
    assert old.held > 1 and plan.points[: old.held + 1] == old.points[: old.held + 1]
    # Between two waypoints, a turn on the spot can be the faster way.
    plan = floor.go('a', (2, 6), keep=old.points.index(mm((12, 6))))
    # An arc may begin at a right angle, and its first chord then adds to that.
    assert turns_of(plan).max() < np.pi / 2 + CHORD_RAD / 2


@pytest.mark.parametrize('goal', [DEAD_END, DOOR, (0, 0)])
def test_robots_with_one_goal_queue(goal):
    floor = Floor(a=(3, 1), b=(3, 3), c=(3, 5), d=(10, 1))
    arrivals = sorted(floor.go(name, goal, work_s=20).arrival_s for name in 'abcd')
    assert all(20 < b - a < 35 for a, b in pairwise(arrivals))
    floor.finish()


def test_fast_robot_uses_the_gap_before_a_slow_one_and_does_not_delay_it():
    floor = Floor(slow=(0, 0), fast=(10, 3))
    floor.go('slow', (11, 1), speed=0.2)
    before = floor.planner.estimates(floor.view, floor.view.time_ms)
    assert floor.go('fast', (6, 6)).arrival_s < 8
    times = floor.planner.estimates(floor.view, floor.view.time_ms)
    assert times.arrivals_ms['slow'] == before.arrivals_ms['slow']


def test_robot_waits_for_held_floor():
    floor = Floor(slow=(4, 3), fast=(10, 3))
    floor.go('slow', (11, 1), speed=0.2)
    assert floor.go('fast', (1, 6)).arrival_s > 15
    floor.finish()


def test_idle_robot_in_a_dead_end_is_named_and_makes_way():
    floor = Floor(a=(1, 1), idle=(15, 3), aside=(12, 0))
    failure = floor.plan('a', DEAD_END)
    assert (failure.reason, failure.blockers) == (NoRouteReason.BLOCKED, ('idle',))
    floor.do(ops.WantFloor('a', floor.view.version, failure.wanted))
    assert (in_the_way(floor.view, 'idle'), in_the_way(floor.view, 'aside')) == (('a',), ())
    floor.go('idle')
    assert not in_the_way(floor.view, 'idle')
    floor.go('a', DEAD_END)
    floor.finish()


def test_robot_that_cannot_make_way_names_the_next_one():
    floor = Floor(a=(1, 1), inner=DEAD_END, outer=(15, 3))
    floor.do(ops.WantFloor('a', floor.view.version, floor.plan('a', DEAD_END).wanted))
    assert floor.plan('inner').blockers == ('outer',)


def test_lost_robot_blocks_all_that_it_holds():
    floor = Floor(lost=(5, 3), a=(1, 1))
    floor.go('lost', (12, 3))
    floor.do(ops.LoseRobot('lost'))
    assert floor.plan('a', (12, 6)).blockers == ('lost',)
    floor.go('a', (3, 6))


def test_closed_area_is_avoided_and_can_be_left():
    floor = Floor(a=(1, 3), inside=(10, 3))
    floor.do(ops.CloseFloor(ops.FloorClosure('spill', mm((9, 2)), mm((11, 4)), True)))
    assert floor.plan('a', (11, 2)).reason == NoRouteReason.CLOSED
    floor.go('inside', (13, 6))
    floor.finish()
    floor.go('a', DEAD_END)
    floor.finish()
    floor.do(ops.CloseFloor(ops.FloorClosure('door', mm(DOOR), mm((8, 3)), False)))
    assert floor.plan('a', (1, 1)).reason == NoRouteReason.CLOSED


def test_robot_in_a_closed_area_does_not_cross_it():
    floor = Floor(a=(5, 3))
    floor.do(ops.CloseFloor(ops.FloorClosure('door', mm((4, 1)), mm((10, 5)), True)))
    assert floor.plan('a', (13, 6)).reason == NoRouteReason.CLOSED
    floor.go('a', (1, 1))


def test_robot_leaves_a_closed_area_without_using_a_closed_edge():
    floor = Floor(a=(10, 3))
    floor.do(ops.CloseFloor(ops.FloorClosure('spill', mm((9, 2)), mm((11, 4)), True)))
    first = floor.plan('a', DEAD_END).points[:2]
    floor.do(ops.CloseFloor(ops.FloorClosure('box', *first, False)))
    assert floor.go('a', DEAD_END).points[:2] != first


@pytest.mark.parametrize('goal', [(7, 0), (40, 3), (1e15, 0), (math.nan, 0), (math.inf, 0)])
def test_goal_in_a_wall_or_outside_is_unreachable(goal):
    assert Floor(a=(1, 1)).plan('a', goal).reason == NoRouteReason.UNREACHABLE


def test_one_way_edges_are_respected():
    ring = [(1, 1), (3, 1), (5, 1), (5, 3), (3, 3), (1, 3)]
    edges = np.array([(i, (i + 1) % 6) for i in range(6)])
    offsets = np.array([mm(cell) for cell in ring]) * 1000
    graph = WaypointGraph(offsets, edges, np.zeros(6, int), (0, 0, 0), 0.6, is_route_graph=True)
    floor = Floor(Roadmap(FloorGrid(np.zeros((5, 7), bool), 0.7), graph, 0.25), a=ring[1])
    assert floor.go('a', ring[0]).points[:6] == tuple(map(mm, [*ring[1:], ring[0]]))


def test_search_gives_up_at_its_limit(monkeypatch):
    monkeypatch.setattr(planner_search, '_STATES_MAX', 5)
    assert Floor(a=(1, 1)).plan('a', DEAD_END).reason == NoRouteReason.GAVE_UP


@pytest.mark.slow
def test_corridors_hold_as_many_robots_as_the_capacity_says():
    roadmap = roadmap_of(['.' * 12] * 2 + ['#' * 10 + '..'] + ['.' * 12] * 2)
    goals = [(0, 0), (0, 4)]
    parking = plan_parking(roadmap, ParkingRules(tuple(map(metres, goals))))
    assert len(parking.spots) > 4
    cells = np.array(list(parking.points().values())) / 0.7 - 0.5
    floor = Floor(roadmap, **{f'r{i}': cell.tolist() for i, cell in enumerate(cells)})
    floor.planner = RoutePlanner(parking)
    for name in list(floor.view.routes):
        for goal in goals:
            assert floor.planner.is_parking_spot(floor.go(name, goal).points[-1])
    floor.finish()


@pytest.mark.slow
@pytest.mark.parametrize('seed', rest_in_soak(range(3)))
def test_table_accepts_every_plan_in_dense_traffic(seed):
    rng = random.Random(seed)
    floor = Floor(**{f'r{i}': (i % 4 * 3 + 2, i // 4 * 4 + 1) for i in range(8)})
    # No agent makes way here, so no robot may park in the dead end.
    rules = ParkingRules(keep_free=(metres(DEAD_END),))
    floor.planner = RoutePlanner(plan_parking(floor.planner.roadmap, rules))
    names = list(floor.view.routes)
    for name in names:
        floor.go(name, (3, 3), speed=0.4 + names.index(name) / 10)
    goals = [DOOR, DEAD_END, (3.3, 3.2), (10.4, 3), (15.5, 3)]
    for _ in range(40):
        robot = rng.choice(names)
        floor.go(robot, rng.choice(goals), work_s=5, speed=0.4 + names.index(robot) / 10)
        for _ in range(20):
            floor.advance(rng.choice(names))
    floor.finish()


def test_robot_that_is_overdue_is_expected_to_stay_for_a_while():
    floor = Floor(stalled=(6, 3), a=(10, 3))
    floor.go('stalled', (11, 1))
    on_time, late = (floor.plan('a', (1, 6), age_s=age).arrival_s for age in (0, 3))
    assert late > on_time + 4


def short_horizons(roadmap=None, **cells):
    floor = Floor(roadmap)
    for name, cell in cells.items():
        floor.do(ops.ClaimFloor(name, floor.view.version, 0, mm(cell), 597, 1400))
    return floor


def test_urgent_robot_goes_through_a_door_before_a_planned_route():
    floor = short_horizons(slow=(1, 3), urgent=(13, 1))
    floor.go('slow', (11, 5), speed=0.5)
    plain, held = floor.plan('urgent', (2, 6)), floor.view.routes['slow'].held
    assert floor.go('urgent', (2, 6), passes=('slow',)).arrival_s < plain.arrival_s - 2
    assert floor.view.routes['slow'].held == held
    floor.finish()


def test_urgent_robot_waits_for_held_floor():
    floor = short_horizons(slow=(5, 3), urgent=(10, 3))
    floor.go('slow', (11, 1), speed=0.2)
    assert floor.plan('urgent', (1, 6), passes=('slow',)) == floor.plan('urgent', (1, 6))


@pytest.mark.slow
@pytest.mark.soak
def test_urgent_routes_arrive_earlier_and_delay_only_the_robots_that_give_way():
    roadmap, gains = roadmap_of(ROOMS), []
    cells = [(x, y) for x in (0, 2, 4, 10, 12) for y in (0, 2, 4, 6)]
    for seed in range(40):
        chosen = random.Random(seed).sample(cells, 8)
        floor = short_horizons(roadmap, **dict(zip('abcu', chosen, strict=False)))
        for name, goal in zip('abc', chosen[4:], strict=False):
            if isinstance(plan := floor.plan(name, goal, work_s=5), FoundRoute):
                floor.do(plan.operation)
        if isinstance(plain := floor.plan('u', chosen[7]), FoundRoute):
            before = floor.planner.estimates(floor.view, floor.view.time_ms).arrivals_ms
            gains.append(plain.arrival_s - floor.go('u', chosen[7], passes=('a', 'b')).arrival_s)
            after = floor.planner.estimates(floor.view, floor.view.time_ms).arrivals_ms
            goal = floor.view.routes['c'].goal
            assert after['c'][goal] <= before['c'][goal] + 2000
            floor.finish()
    assert min(gains) >= 0 and max(gains) > 2


# Two corridors of 1.4 m at a right angle.
BEND = ['.' * 10] * 2 + ['#' * 8 + '..'] * 8


def test_corner_is_rounded_in_short_steps_with_a_gap_to_the_wall():
    site = load_roadmap(
        FloorGrid(np.array([[c == '#' for c in x] for x in BEND]), 0.7), 0.2, margin=0.5
    )
    floor = Floor(site, a=(1, 0.5))
    plan = floor.go('a', (8.5, 8))
    line = (np.array(plan.points[: plan.operation.goal + 1]) / 1000).tolist()
    assert floor.view.routes['a'].points == plan.points
    assert turns_of(plan).sum() > 1.4 and turns_of(plan).max() < 0.6
    assert leg_end(line) == len(line) - 1, 'the driver would stop'
    assert abs(steps_of(plan)).max() < 500
    assert min(site.floor.clearance_along(*step, 1.0) for step in pairwise(line)) > 0.38


def test_closed_part_of_an_edge_closes_the_edge():
    floor = Floor(a=(3, 3))
    points = floor.plan('a', (11, 3)).points
    part = points[points.index(mm(DOOR)) :][:2]
    assert part not in floor.planner.graph.numbers
    floor.do(ops.CloseFloor(ops.FloorClosure('blocked', *part, area=False)))
    assert floor.plan('a', (11, 3)).reason == NoRouteReason.CLOSED


def small_room(*locations, **cells):
    floor = Floor(roadmap_of(['.' * 9] * 5), **cells)
    rules = ParkingRules(tuple(map(metres, locations)))
    floor.planner = RoutePlanner(plan_parking(floor.planner.roadmap, rules))
    return floor


@pytest.mark.parametrize(('start', 'direction'), [((0, 2), 1), ((8, 2), -1)])
def test_route_leads_on_from_its_goal_and_not_back_towards_the_next_robot(start, direction):
    plan = small_room((4, 2), a=start).go('a', (4, 2))
    (goal_x, _), *_, (end_x, _) = plan.points[plan.operation.goal :]
    assert direction * (end_x - goal_x) > 0


@pytest.mark.parametrize('direction', [1, -1])
def test_robot_passes_another_on_the_side_that_it_faces(direction):
    floor = small_room((2, 2), (6, 2), a=(2, 2), b=(4, 2))
    query = RouteQuery('a', metres((6, 2)))
    plan = floor.planner.plan(floor.view, query, yaw=direction * math.pi / 2)
    (_, start_y), (_, next_y) = plan.points[:2]
    assert direction * (next_y - start_y) > 0


def test_robot_leaves_its_location_before_it_waits_for_the_next():
    floor = small_room((3, 2), (4.5, 2), a=(3, 2), b=(4.5, 2))
    floor.go('b', (4.5, 2), work_s=30)
    floor.go('a', (4.5, 2))
    for _ in range(50):
        floor.advance('a')
    route = floor.view.routes['a']
    assert floor.view.waiting_for('a') == ('b',)
    assert math.dist(route.points[route.reached], mm((3, 2))) >= route.clearance


def test_small_room_has_shorter_ways_around_a_robot_unless_an_edge_is_closed():
    floor = small_room((2, 1.5), (6, 1.5), a=(2, 1.5), b=(4, 1.5))
    direct = floor.plan('a', (6, 1.5))
    floor.do(ops.CloseFloor(ops.FloorClosure('stuck', mm((8, 4)), mm((8, 3)), area=False)))
    on_site_graph = floor.plan('a', (6, 1.5))
    assert abs(steps_of(direct)).sum() < abs(steps_of(on_site_graph)).sum()
    assert floor.planner.is_parking_spot(direct.points[-1])
