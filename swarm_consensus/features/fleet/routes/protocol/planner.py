"""
Plans one robot's route around the routes in the table (token passing, Ma et al. 2017).

A route has three legs: the held steps that it keeps of the present route, the way to the goal, and
the way on to a place where the robot can stay. `planner_floor` says where the robot may drive,
`planner_times` says when, `planner_search` finds the legs, and `planner_shape` rounds them.
"""

from __future__ import annotations

import cmath
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from itertools import pairwise
import math

import numpy as np
from numpy.typing import NDArray
from scipy.spatial import KDTree

from swarm_consensus.core.base.geometry.segments import Segment
from swarm_consensus.core.base.geometry.types import PointMm, bearing, point_to_mm
from swarm_consensus.core.base.units import HOUR_MS, MS_PER_S, to_mm
from swarm_consensus.features.fleet.routes.protocol.agent_state import LARGE_FLEET
from swarm_consensus.features.fleet.routes.protocol.barriers import lookouts
from swarm_consensus.features.fleet.routes.protocol.operations import POINTS_MAX, RouteStatus
from swarm_consensus.features.fleet.routes.protocol.ordering import propose_route
from swarm_consensus.features.fleet.routes.protocol.planner_floor import QueryFloor
from swarm_consensus.features.fleet.routes.protocol.planner_graph import (
    GraphLink,
    Part,
    PlannerGraph,
)
from swarm_consensus.features.fleet.routes.protocol.planner_search import IntervalSearch, Visit
from swarm_consensus.features.fleet.routes.protocol.planner_shape import LegShaper, TimedPoint
from swarm_consensus.features.fleet.routes.protocol.planner_times import (
    FOREVER_MS,
    LaneOf,
    RouteEstimates,
    Timetable,
    drive_time_ms,
)
from swarm_consensus.features.fleet.routes.protocol.plans import (
    FoundRoute,
    LookoutQuery,
    NearestSpotQuery,
    NoRoute,
    NoRouteReason,
    RoomQuery,
    RouteQuery,
)
from swarm_consensus.features.fleet.routes.protocol.rules import execute
from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView
from swarm_consensus.features.fleet.site.graph.infill import with_infill
from swarm_consensus.features.fleet.site.graph.lanes import PLAIN_LANE
from swarm_consensus.features.fleet.site.graph.parking import ParkingPlan, SpotKind
from swarm_consensus.features.fleet.site.graph.waypoints import CORRIDOR

# A robot that has a route searches often for a faster one, so each such search is short.
_STATES_FOR_GAIN = 600
# A route passes others only to gain this much, and may delay no third robot by more.
_PASS_GAIN_MS = 2000
# The order is chosen as if the robots that are passed came this much later.
_PASSED_DELAY_MS = HOUR_MS
# After work of this length, a route goes around the other locations. A robot that wants to stay
# on one of them would otherwise wait until that work has ended.
_LONG_WORK_MS = 60_000
# The search moves by whole edges, but the robots behind follow by shorter steps. They are assumed
# to stay this much further back, or the search would find no time to get out of their way.
_SLACK_CLEARANCES = 2
# Each retry of a robot that is boxed in follows its present route this many times as far.
_FOLLOWED_FACTOR = 4
# A robot takes the nearest free spot of the first of these groups that has one.
_SPOT_PREFERENCE = (
    (SpotKind.NAMED,),
    (SpotKind.BY_WALL, SpotKind.CORRIDOR, SpotKind.DEAD_END),
    (SpotKind.RESERVE,),
)


class RoutePlanner:
    """
    The planner of a site. It keeps only caches, so equal queries get equal answers.

    :param pause: is called often during a search, so that other threads can run.
    """

    def __init__(self, parking: ParkingPlan, pause: Callable[[], None] = lambda: None) -> None:
        self.parking = parking
        self.roadmap = parking.roadmap
        self.graph = PlannerGraph(parking.roadmap)
        self.pause = pause
        self.locations_mm = [point_to_mm(point) for point in parking.rules.keep_free]
        self._spot_kinds = {self.graph.points[spot]: kind for spot, kind in parking.spots.items()}
        self._clear_spots = {self.graph.points[spot] for spot in parking.clear_spots}
        self._spot_groups = [
            np.array([spot for spot, kind in parking.spots.items() if kind in kinds], np.int64)
            for kinds in _SPOT_PREFERENCE
        ]
        # The distance from each waypoint to the nearest floor that other robots cannot avoid.
        points = np.array(self.graph.points)
        in_aisles = points[self.roadmap.graph.kinds >= CORRIDOR]
        needed = np.concatenate((in_aisles, np.reshape(self.locations_mm, (-1, 2))))
        self._rooms_mm, _ = KDTree(needed).query(points)
        filled = with_infill(parking)
        self._with_infill = None if filled is None else RoutePlanner(filled, pause)

    def spot_groups(self, clearance_mm: int) -> list[NDArray[np.int64]]:
        """Return the parking spots in groups, from the best to the worst."""
        named, usual, reserve = self._spot_groups
        if clearance_mm <= self.graph.site_clearance:
            return [named, usual, reserve]
        # On these, a robot with wide floor blocks no location and no aisle.
        roomy = [each[self._rooms_mm[each] >= clearance_mm] for each in (named, usual)]
        return [*roomy, named, usual, reserve]

    def is_parking_spot(self, point: PointMm) -> bool:
        """Return whether a point is a parking spot."""
        return point in self._spot_kinds

    def is_clear_spot(self, point: PointMm) -> bool:
        """Return whether a point is a parking spot that leaves doors and aisles clear."""
        return point in self._clear_spots

    def is_poor_spot(self, point: PointMm) -> bool:
        """Return whether a robot that parks on a point takes a lane, or a spot in reserve."""
        return self._spot_kinds.get(point) in (SpotKind.CORRIDOR, SpotKind.RESERVE)

    def plan(self, view: RouteView, query: RouteQuery, yaw: float = 0.0) -> FoundRoute | NoRoute:
        """
        Return a route that by the estimates delays only `query.passes`, or why there is none.

        :param yaw: the robot's heading, which counts if the robot keeps no step.
        """
        if query.goal and not (np.isfinite(query.goal).all() and self.roadmap.reaches(query.goal)):
            return NoRoute(NoRouteReason.UNREACHABLE)
        if query.goal and not self.roadmap.can_turn_round(query.goal):
            return NoRoute(NoRouteReason.NO_ROOM)
        # With infill, a robot would try the edges just beside one on which it has got stuck.
        if query.goal and self._with_infill and all(x.area for x in view.closures.values()):
            found = self._with_infill.plan(view, query, yaw)
            if isinstance(found, FoundRoute) or query.gain_s:
                return found
        plain = self._plan_or_follow(view, replace(query, passes=()), yaw)
        has_robots_to_pass = any(robot in view.routes for robot in query.passes)
        if query.goal and has_robots_to_pass and not query.last:
            passing = self._plan_passing(view, query, yaw, plain)
            if passing is not None:
                return passing
        return plain

    def estimates(
        self, view: RouteView, now_ms: int, slack_ms: Mapping[str, int] | None = None
    ) -> RouteEstimates:
        """Return the times of all routes, from a committed time on."""
        return RouteEstimates(
            replace(view, time_ms=now_ms), self.pause, self.graph.lane, slack_ms or {}
        )

    def _plan_or_follow(
        self, view: RouteView, query: RouteQuery, yaw: float
    ) -> FoundRoute | NoRoute:
        """
        Plan from the held floor, or else from further along the present route.

        In a queue, only that route's own line may be free, and the graph does not contain it.
        """
        old = view.routes[query.robot]
        found = self._plan_once(view, query, yaw)
        followed = 0
        while query.goal and _is_boxed_in(found) and old.reached + followed < len(old.points) - 1:
            followed = _FOLLOWED_FACTOR * max(1, followed)
            retried = self._plan_once(view, query, yaw, followed)
            if isinstance(retried, FoundRoute):
                return retried
        return found

    def _plan_once(
        self, view: RouteView, query: RouteQuery, yaw: float, followed: int = 0
    ) -> FoundRoute | NoRoute:
        """Rule out what fails at any time, which is cheap, and then search in time."""
        old = view.routes[query.robot]
        kept = _KeptLeg(old, query, followed)
        graph = self.graph.for_clearance(old.clearance).at_speed(query.speed)
        if len(kept.points) > 1:
            yaw = bearing(*kept.points[-2:])
        floor = QueryFloor(graph, self.parking, view, query, start=kept.points[-1], yaw=yaw)
        if not floor.graph.is_joined():
            return NoRoute(NoRouteReason.UNREACHABLE)
        if floor.goal is None:
            return _Plan(self, view, query, kept=kept, floor=floor).park()
        goal_entries = floor.graph.entries[floor.goal]
        to_goal_mm = floor.remaining_mm(goal_entries)
        if to_goal_mm[floor.start] == math.inf or floor.is_goal_closed():
            return floor.explain_failure(goal_entries)
        return _Plan(self, view, query, kept=kept, floor=floor).visit(floor.goal, to_goal_mm)

    def _plan_passing(
        self, view: RouteView, query: RouteQuery, yaw: float, plain: FoundRoute | NoRoute
    ) -> FoundRoute | None:
        """Plan ahead of less urgent robots; None unless that route is valid and faster."""
        found = self._plan_once(view, query, yaw)
        if isinstance(found, NoRoute):
            return None
        now_ms = _now_ms(view, query)
        changed, outcome = execute(view, found.operation, now_ms)
        if outcome.status is not RouteStatus.DONE:
            return None
        before_ms = self.estimates(view, now_ms).arrivals_ms
        after_ms = self.estimates(changed, now_ms).arrivals_ms

        # A robot that is passed delays those behind it, which may be as urgent as this one.
        for robot, route in view.routes.items():
            if robot == query.robot or robot in query.passes:
                continue
            if after_ms[robot][route.goal] > before_ms[robot][route.goal] + _PASS_GAIN_MS:
                return None

        to_beat_ms = math.inf
        if isinstance(plain, FoundRoute):
            to_beat_ms = plain.arrival_s * MS_PER_S
        elif query.gain_s:
            to_beat_ms = before_ms[query.robot][view.routes[query.robot].goal]
        arrival_ms = after_ms[query.robot][found.operation.goal]
        if arrival_ms > to_beat_ms - _PASS_GAIN_MS:
            return None
        return replace(found, arrival_s=arrival_ms / MS_PER_S)


class _KeptLeg:
    """
    The held steps with which the new route begins, because the robot may be driving on them.

    :param followed: how many further steps of the present route belong to the leg.
    """

    def __init__(self, old: RobotRoute, query: RouteQuery, followed: int) -> None:
        # The index of the first point in the present route.
        self.start = old.reached if query.start is None else query.start
        last = old.held if query.keep is None else self.start + query.keep
        self.held_steps = len(old.points[self.start + 1 : last + 1])
        self.points = old.points[self.start : self.start + self.held_steps + followed + 1]
        self.is_held = len(self.points) == self.held_steps + 1

    def arrivals_ms(self, speed_mm_per_s: int, lane_of: LaneOf) -> list[int]:
        """Return the arrival at each point."""
        arrivals_ms = [0]
        for start, end in pairwise(self.points):
            drive_ms = drive_time_ms(math.dist(start, end), speed_mm_per_s, lane_of(start, end))
            arrivals_ms.append(arrivals_ms[-1] + drive_ms)
        return arrivals_ms


class _Plan:
    """The search in time for one query. Call `park` or `visit`, once."""

    def __init__(
        self,
        planner: RoutePlanner,
        view: RouteView,
        query: RouteQuery,
        *,
        kept: _KeptLeg,
        floor: QueryFloor,
    ) -> None:
        self._planner = planner
        self._view = view
        self._query = query
        self._kept = kept
        self._floor = floor
        self._speed_mm_per_s = max(1, to_mm(query.speed))
        self._work_ms = round(query.work_s * MS_PER_S)
        # If this is not 0, the robot has a route, and wants only one that is so much faster.
        self._gain_ms = round(query.gain_s * MS_PER_S)
        self._kept_arrivals_ms = kept.arrivals_ms(self._speed_mm_per_s, floor.base.lane)
        spots = planner.spot_groups(floor.base.clearance)
        if isinstance(query, NearestSpotQuery):
            spots = [np.array(planner.parking.clear_spots, np.int64), *spots]
        elif isinstance(query, LookoutQuery):
            spots = [*lookouts(planner, view, query), *spots]
        self._end_choices = floor.end_choices(spots, stays_long=query.stays_long)

        slack_ms = _SLACK_CLEARANCES * floor.base.clearance * MS_PER_S // self._speed_mm_per_s
        self._estimates = planner.estimates(view, _now_ms(view, query), {query.robot: slack_ms})
        if not kept.is_held:
            arrivals_ms = self._estimates.arrivals_ms[query.robot][kept.start :]
            self._kept_arrivals_ms = arrivals_ms[: len(kept.points)]
        self._timetable = Timetable(
            floor.base, self._estimates, query.robot, planner.pause, passed=query.passes
        )
        self._at_locations = floor.nodes_at(planner.locations_mm)
        self._start = self._start_visit()
        self._search = self._new_search(floor.closed)
        if self._gain_ms:
            self._search.states_left = _STATES_FOR_GAIN

    def park(self) -> FoundRoute | NoRoute:
        """Return a route to the best kind of end that the robot can reach."""
        for ends in self._end_choices:
            to_end_mm = self._floor.remaining_mm(ends)
            if to_end_mm[self._floor.start] == math.inf:
                continue
            end = self._search.park(self._start, ends, to_end_mm)
            if end is not None:
                return self._found(to_goal=[], onward=end.trail())
        return self._failure(self._end_choices[0] if self._end_choices else None)

    def visit(self, goal: int, to_goal_mm: list[float]) -> FoundRoute | NoRoute:
        """Return a route through the goal, and on to the best kind of end that can be reached."""
        onward_searches = [self._search]
        if self._work_ms >= _LONG_WORK_MS:
            onward_searches.insert(0, self._search_around_locations(goal))
        for ends in self._end_choices:
            to_end_mm = self._floor.remaining_mm(ends)
            if to_end_mm[goal] == math.inf:
                continue
            reaches_goal = False
            # If the robot cannot leave the goal in one gap, it tries the later ones.
            for arrival in self._arrivals(goal, to_goal_mm):
                reaches_goal = True
                after_work = self._after_work(arrival)
                for search in onward_searches:
                    end = search.park(after_work, ends, to_end_mm)
                    if end is not None:
                        return self._found(to_goal=arrival.trail(), onward=end.trail())
            if not reaches_goal:
                # Another kind of end would not help.
                break
        return self._failure(self._floor.graph.entries[goal])

    def _after_work(self, arrival: Visit) -> Visit:
        """Return the departure. Its heading leads the route on, away from the robots behind."""
        part = self._floor.graph.parts[arrival.node]
        heading = None if arrival.link is None else replace(arrival.link, part=part)
        return Visit(arrival.node, arrival.time_ms + self._work_ms, arrival.until_ms, link=heading)

    def _start_visit(self) -> Visit:
        """Return the arrival at the end of the kept leg."""
        node = self._floor.start
        part = self._floor.graph.parts[node]
        yaw = self._floor.yaw
        heading = None
        # A robot at rest parks on the nearest spot, whichever way it faces.
        if self._query.goal or len(self._kept.points) > 1:
            heading = GraphLink(node, part, 0.0, math.cos(yaw), math.sin(yaw), PLAIN_LANE)
        # On held floor the robot is first, whatever the estimates say.
        from_ms = 0 if self._kept.is_held else self._kept_arrivals_ms[-1]
        until_ms = next(
            (end_ms for _, end_ms in self._timetable.gaps(part) if end_ms >= from_ms), 0
        )
        return Visit(node, self._kept_arrivals_ms[-1], until_ms, link=heading)

    def _new_search(self, closed: Mapping[Part, bool]) -> IntervalSearch:
        return IntervalSearch(
            graph=self._floor.graph,
            timetable=self._timetable,
            closed=closed,
            at_locations=self._at_locations,
            speed_mm_per_s=self._speed_mm_per_s,
            pause=self._planner.pause,
        )

    def _search_around_locations(self, goal: int) -> IntervalSearch:
        """Return a search that may leave the floor of the other locations, but not enter it."""
        goal_point = self._floor.graph.points[goal]
        others = [Segment.at(point) for point in self._planner.locations_mm if point != goal_point]
        closed: dict[Part, bool] = dict.fromkeys(self._floor.base.parts_under(others), True)
        closed.update(self._floor.closed)
        return self._new_search(closed)

    def _arrivals(self, goal: int, to_goal_mm: list[float]) -> Iterator[Visit]:
        """Yield arrivals at the goal, each in a later gap than the one before."""
        latest_ms = FOREVER_MS
        if self._gain_ms:
            old = self._view.routes[self._query.robot]
            latest_ms = self._estimates.arrivals_ms[old.robot][old.goal] - self._gain_ms
        after_ms = 0
        while True:
            arrival = self._search.reach(
                self._start,
                goal,
                to_goal_mm,
                work_ms=self._work_ms,
                after_ms=after_ms,
                latest_ms=latest_ms,
            )
            if arrival is None:
                return
            yield arrival
            after_ms = arrival.until_ms

    def _failure(self, targets: list[int] | None) -> NoRoute:
        """Return why the search did not reach the targets; None means that there were none."""
        if self._gain_ms:
            return NoRoute(NoRouteReason.STAY)
        if isinstance(self._query, RoomQuery):
            return self._floor.explain_no_room()
        if self._search.states_left <= 0:
            return NoRoute(NoRouteReason.GAVE_UP)
        if targets is None:
            return NoRoute(NoRouteReason.STAY)
        return self._floor.explain_failure(targets)

    def _found(self, *, to_goal: list[Visit], onward: list[Visit]) -> FoundRoute | NoRoute:
        """Join the three legs into a proposal, unless it changes nothing or is too long."""
        kept = self._kept
        old = self._view.routes[self._query.robot]
        has_goal = self._floor.goal is not None
        if not (has_goal or onward or old.paused) and kept.points == old.points[kept.start :]:
            return NoRoute(NoRouteReason.STAY)
        if len(kept.points) + len(to_goal) + len(onward) > POINTS_MAX:
            return NoRoute(NoRouteReason.TOO_LONG)
        first = [self._timed(visit) for visit in to_goal]
        second = [self._timed(visit) for visit in onward]
        return self._shaped(first, second) or self._proposal(first, second)

    def _timed(self, visit: Visit) -> TimedPoint:
        return TimedPoint(self._floor.graph.points[visit.node], visit.time_ms)

    def _shaped(self, to_goal: list[TimedPoint], onward: list[TimedPoint]) -> FoundRoute | None:
        """Return the route with its legs shaped, if the table would accept that."""
        view = self._view
        if isinstance(self._query, RoomQuery):
            # This route moves away from other robots, and a shortcut could approach them again.
            return None
        shaper = LegShaper(
            self._planner.roadmap,
            self._timetable,
            view.closures.values(),
            clearance_mm=self._floor.base.clearance,
            speed_mm_per_s=self._speed_mm_per_s,
            is_large_fleet=len(view.routes) > LARGE_FLEET,
        )
        start = self._timed(self._start)
        heading = cmath.rect(1.0, self._floor.yaw) if len(self._kept.points) > 1 else 0j
        if to_goal:
            onward = shaper.shaped(to_goal[-1], onward)
            to_goal = shaper.shaped(start, to_goal, heading)
        else:
            onward = shaper.shaped(start, onward, heading)
        if len(self._kept.points) + len(to_goal) + len(onward) > POINTS_MAX:
            return None
        found = self._proposal(to_goal, onward)
        _, outcome = execute(view, found.operation, _now_ms(view, self._query))
        # BUSY means that another robot may propose first, so the geometry was not checked.
        return found if outcome.status in (RouteStatus.DONE, RouteStatus.BUSY) else None

    def _proposal(self, to_goal: list[TimedPoint], onward: list[TimedPoint]) -> FoundRoute:
        query = self._query
        kept = self._kept
        has_goal = self._floor.goal is not None
        added = to_goal + onward
        points = (*kept.points, *(each.point for each in added))
        arrivals_ms = self._kept_arrivals_ms + [each.time_ms for each in added]
        goal_index = len(kept.points) - 1 + len(to_goal)
        operation = propose_route(
            self._view,
            query.robot,
            points,
            times_ms=arrivals_ms,
            estimates_ms=self._estimates_for_order(),
            start=kept.start,
            keep=kept.held_steps,
            tag=query.tag,
            goal=goal_index if has_goal else 0,
            work_ms=self._work_ms if has_goal else 0,
            speed=self._speed_mm_per_s,
            pause=has_goal,
            last=query.last,
        )
        arrival_ms = arrivals_ms[goal_index] if has_goal else arrivals_ms[-1]
        return FoundRoute(operation, points, arrival_ms / MS_PER_S)

    def _estimates_for_order(self) -> dict[str, list[int]]:
        """Return the arrivals of all robots, with the passed ones so late that they go behind."""
        estimates_ms = dict(self._estimates.arrivals_ms)
        for robot, arrivals_ms in self._estimates.arrivals_ms.items():
            if robot in self._query.passes:
                estimates_ms[robot] = [arrival_ms + _PASSED_DELAY_MS for arrival_ms in arrivals_ms]
        return estimates_ms


def _is_boxed_in(found: FoundRoute | NoRoute) -> bool:
    """Return whether a search has failed only because of robots that are going to move."""
    return (
        isinstance(found, NoRoute) and found.reason is NoRouteReason.BLOCKED and not found.blockers
    )


def _now_ms(view: RouteView, query: RouteQuery) -> int:
    """Return the present in committed time, which stands still while the table does not change."""
    return view.time_ms + round(query.age_s * MS_PER_S)
