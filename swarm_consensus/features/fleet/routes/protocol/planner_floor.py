"""
The floor as one query sees it, apart from time: its start and goal, closures, and standing robots.

It gives the search its distances and the places to end, and explains why there is no route.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.segments import Mask, Segment, close_pairs, rows_of
from swarm_consensus.core.base.geometry.types import PointMm, point_to_metres, point_to_mm
from swarm_consensus.core.base.units import to_metres
from swarm_consensus.core.base.values import replace
from swarm_consensus.features.fleet.routes.protocol.closures import closed_by, contains_closed
from swarm_consensus.features.fleet.routes.protocol.obstacles import axis_gaps_mm
from swarm_consensus.features.fleet.routes.protocol.operations import (
    POINTS_MAX,
    STEP_MAX_MM,
    FloorClosure,
)
from swarm_consensus.features.fleet.routes.protocol.parking import (
    gaps_mm,
    outline,
    owners_near,
    wanted_steps,
)
from swarm_consensus.features.fleet.routes.protocol.planner_graph import (
    GraphLink,
    Part,
    PlannerGraph,
    Weights,
    link_between,
)
from swarm_consensus.features.fleet.routes.protocol.plans import (
    NoRoute,
    NoRouteReason,
    RoomQuery,
    RouteQuery,
)
from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView
from swarm_consensus.features.fleet.site.graph.exits import departures, way_out
from swarm_consensus.features.fleet.site.graph.parking import ParkingPlan
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.graph.waypoints import CORRIDOR, INFILL, PASSAGE, TIGHT

# A detour of this length is preferred to asking a robot to make way.
_IDLE_DETOUR_MM = 1e5
# A detour of this length is preferred to waiting for a lost robot.
_LOST_DETOUR_MM = 1e8
# A robot in a closed area counts the way through it this many times, so that it leaves soon.
_CLOSED_AREA_FACTOR = 10
# A robot that must not approach something may come this much nearer, so that it can drive along it.
_ALONG_MM = 30
# A link that passes close to a corner costs this much more, since the controller may stop there.
_GRAZING_SURCHARGE = 1.0


class QueryGraph:
    """
    The planner's graph, with one more node for a start or a goal that is not a waypoint.

    :ivar points: the position of each node. The waypoints come first.
    :ivar parts: the floor of each node.
    :ivar links: the links that leave each node.
    :ivar entries: the waypoints at which the start and the goal join the graph, by their node.
    :ivar extra_segments: the floor of the added nodes and links.
    """

    def __init__(self, base: PlannerGraph, roadmap: Roadmap) -> None:
        self._base = base
        self._roadmap = roadmap
        self.points = list(base.points)
        self.parts: list[Part] = list(range(len(base.points)))
        self.links = list(base.links)
        self.entries: dict[int, list[int]] = {}
        self.extra_segments: list[Segment] = []

    def join(self, point: PointMm, reach_mm: int = 0) -> int:
        """
        Return the node at a point, and link it to the graph if it is new.

        :param reach_mm: a point with no free line to a waypoint joins the nearest within this.
        """
        newest = len(self.points) - 1
        if newest in self.entries and self.points[newest] == point:
            # The goal is the start, which has joined already.
            return newest
        waypoint = self._base.numbers.get((point, point))
        if waypoint is None:
            return self._add_node(point, reach_mm)
        self.entries[waypoint] = [waypoint]
        return waypoint

    def join_start(self, point: PointMm, yaw: float, reach_mm: int) -> int:
        """Like `join`, for a robot that may be unable to turn round, or be in a keepout zone."""
        roadmap = self._roadmap
        here = point_to_metres(point)
        pose = *here, yaw
        can_turn_round = roadmap.can_turn_round(here)
        if can_turn_round and roadmap.reaches(here):
            return self.join(point)
        if not can_turn_round and (
            waypoints := self._within_a_step(point, departures(roadmap, pose))
        ):
            return self._add_start(point, waypoints, entries=waypoints)
        if (free_point := way_out(roadmap, pose)) is not None:
            exit_node = self.join(point_to_mm(free_point))
            return self._add_start(point, [exit_node], entries=self.entries[exit_node])
        if can_turn_round:
            return self.join(point, reach_mm)
        return self._add_start(point, [], entries=[])

    def is_joined(self) -> bool:
        """Return whether the start and the goal both have a link to the graph."""
        return all(self.entries.values())

    def remaining_mm(self, targets: list[int], weights: Weights) -> list[float]:
        """Return each node's cost to the nearest target. An added node has that of its entries."""
        by_waypoint = self._base.shortest_paths(targets, weights).remaining_mm
        added = range(len(by_waypoint), len(self.points))
        by_added = [min(by_waypoint[entry] for entry in self.entries[node]) for node in added]
        return by_waypoint + by_added

    def _add_node(self, point: PointMm, reach_mm: int) -> int:
        near = self._roadmap.entries(point_to_metres(point))
        if not near:
            around = self._roadmap.waypoints_within(point_to_metres(point), to_metres(reach_mm))
            near = sorted(around, key=lambda each: (math.dist(point, self.points[each]), each))[:1]
        entries = self._within_a_step(point, near)
        node = self._add_start(point, entries, entries=entries)
        for link in self.links[node]:
            # The list of a waypoint belongs to the planner's graph, so it is replaced, not changed.
            way_back = self._link(link.node, node, link.part)
            self.links[link.node] = [*self.links[link.node], way_back]
        return node

    def _add_start(self, point: PointMm, targets: list[int], *, entries: list[int]) -> int:
        """Add a node that has links to some others, but none from them."""
        node = len(self.points)
        self.entries[node] = entries
        self.points.append(point)
        self.parts.append(Segment.at(point))
        segments = [Segment.between(point, self.points[target]) for target in targets]
        self.extra_segments += [Segment.at(point), *segments]
        self.links.append([self._link(node, *each) for each in zip(targets, segments, strict=True)])
        return node

    def _link(self, source: int, target: int, part: Part) -> GraphLink:
        ends = self.points[source], self.points[target]
        lane = self._base.lane(*ends)
        if self._base.grazes_wall(*sorted(ends)):
            lane = replace(lane, surcharge=lane.surcharge + _GRAZING_SURCHARGE)
        return link_between(*ends, node=target, part=part, lane=lane)

    def _within_a_step(self, point: PointMm, waypoints: list[int]) -> list[int]:
        return [each for each in waypoints if math.dist(point, self.points[each]) <= STEP_MAX_MM]


class QueryFloor:
    """
    Where one robot may drive and end its route.

    :param base: the graph with the robot's clearance.
    :param start: the last point that the new route keeps of the present one.
    :param yaw: the robot's heading there.
    :ivar start: the node of that point; `goal` is that of the query's goal, if it has one.
    :ivar closed: the closed parts, and for each whether the robot may leave an area over it.
    """

    def __init__(
        self,
        base: PlannerGraph,
        parking: ParkingPlan,
        view: RouteView,
        query: RouteQuery,
        *,
        start: PointMm,
        yaw: float,
    ) -> None:
        self.base = base
        self.yaw = yaw
        self._kinds = parking.roadmap.graph.kinds
        self._may_park = parking.may_park
        self.graph = QueryGraph(base, parking.roadmap)
        # An uncertain position may lie in a wall, and improves only if the robot drives.
        is_uncertain = base.clearance > base.site_clearance
        self.start = self.graph.join_start(
            start, yaw, reach_mm=base.clearance if is_uncertain else 0
        )
        self.goal = None if query.goal is None else self.graph.join(point_to_mm(query.goal))

        self._others = [route for name, route in view.routes.items() if name != query.robot]
        # The parts that each other robot may exclude for ever.
        self._final_parts = {
            route.robot: base.parts_under(_final_floor(route), route.clearance)
            for route in self._others
        }
        self.closed: dict[Part, bool] = {}
        # The lengths of the parts, with the closures applied.
        self._weights = base.lengths_mm.copy()
        if view.closures:
            self._close(view.closures.values())
            self._close_ways_deeper_into_areas()
        # The distance that the end of the route must keep from other robots; 0 if it is the usual.
        self._room_mm = query.room_mm if isinstance(query, RoomQuery) else 0
        self._gaps_mm = gaps_mm(view, query.robot, [start]) if self._room_mm else {}
        self._close_ways_towards_robots()
        # The same, and without the floor of the robots that are not going to move.
        self._passable_weights = self._weights.copy()
        for route in self._others:
            if route.lost or route.conflicts or route.reached == len(route.points) - 1:
                self._passable_weights[self._final_parts[route.robot]] = math.inf

    def remaining_mm(self, targets: list[int]) -> list[float]:
        """Return each node's distance to the nearest target, around closures and idle robots."""
        return self.graph.remaining_mm(targets, self._passable_weights)

    def nodes_at(self, locations: Sequence[PointMm]) -> set[int]:
        """Return the nodes on which the robot excludes a location, or another robot's goal."""
        underway = [each for each in self._others if each.paused and each.reached < each.goal]
        places = [*locations, *(route.points[route.goal] for route in underway)]
        count = len(self.base.points)
        parts = self.base.parts_under([Segment.at(place) for place in places])
        added = [
            node
            for node, point in enumerate(self.graph.points[count:], count)
            if any(math.dist(point, place) < self.base.clearance for place in places)
        ]
        return {*(part for part in parts if part < count), *added}

    def is_goal_closed(self) -> bool:
        """Return whether the query has a goal on closed floor."""
        return self.goal is not None and self.graph.parts[self.goal] in self.closed

    def end_choices(self, spots: list[NDArray[np.int64]], *, stays_long: bool) -> list[list[int]]:
        """
        Return groups of waypoints on which the route may end, from the best to the worst.

        :param spots: groups of parking spots in that order.
        """
        kinds = self._kinds
        is_free = self._free_parts()
        is_unwanted = is_free.copy()
        is_unwanted[self._wanted_parts()] = False
        # The waypoints are the first parts.
        is_free = is_free[: len(kinds)] & (kinds != TIGHT) & (kinds != INFILL)
        is_unwanted = is_unwanted[: len(kinds)] & self._may_park

        if self._room_mm:
            return self._roomy_ends(is_free, is_unwanted)
        choices = []
        for group in spots:
            good_spots = group[is_unwanted[group]]
            if stays_long:
                choices.append(good_spots[kinds[good_spots] != CORRIDOR])
            choices.append(good_spots)
        choices.append(np.flatnonzero(is_unwanted & (kinds != PASSAGE)))
        # Reaching a goal is worth ending in another robot's way, but parking is not.
        choices.append(np.flatnonzero(is_unwanted if self.goal is None else is_free))
        return [waypoints.tolist() for waypoints in choices if len(waypoints)]

    def explain_failure(self, targets: list[int]) -> NoRoute:
        """Return why no target is reached, with the path that disturbs the fewest robots."""
        graph = self.graph
        goal_nodes = [] if self.goal is None else [self.goal]
        if goal_nodes:
            on_empty_floor_mm = graph.remaining_mm(targets, self.base.lengths_mm)
            if on_empty_floor_mm[self.start] == math.inf:
                return NoRoute(NoRouteReason.UNREACHABLE)
        waypoints = self._path_through_robots(targets)
        if waypoints is None or self.is_goal_closed():
            wanted = tuple(graph.points[node] for node in goal_nodes)
            return NoRoute(NoRouteReason.CLOSED, wanted=wanted)
        # The start and the goal may be waypoints themselves, and must not appear twice.
        nodes = dict.fromkeys([self.start, *waypoints, *goal_nodes])
        path = tuple(graph.points[node] for node in nodes)[-POINTS_MAX:]
        final_steps = [(route, step) for route in self._others for step in _final_floor(route)]
        blockers = owners_near(final_steps, wanted_steps(path), self.base.clearance)
        return NoRoute(NoRouteReason.BLOCKED, blockers, path)

    def explain_no_room(self) -> NoRoute:
        """Return the robots that are too near, and floor around the start that they must leave."""
        near = sorted(robot for robot, gap_mm in self._gaps_mm.items() if gap_mm < self._room_mm)
        width_mm = self._room_mm - min(self.base.clearance, self.base.site_clearance)
        around = outline([self.graph.points[self.start]], width_mm)
        return NoRoute(NoRouteReason.BLOCKED, tuple(near), around)

    def _roomy_ends(self, is_free: Mask, is_unwanted: Mask) -> list[list[int]]:
        """Return the choices of `end_choices` for a robot that needs room."""
        floor = [
            step
            for route in self._others
            for step in (*wanted_steps(route.held_points), *_final_floor(route))
        ]
        has_room = np.ones(len(self._weights), bool)
        has_room[self.base.parts_under(floor, self._room_mm)] = False
        has_room = has_room[: len(is_free)]
        choices = np.flatnonzero(has_room & is_unwanted), np.flatnonzero(has_room & is_free)
        return [waypoints.tolist() for waypoints in choices if len(waypoints)]

    def _close_ways_towards_robots(self) -> None:
        """Close the floor on which a robot that needs room would have less than it has."""
        for route in self._others:
            if route.robot in self._gaps_mm:
                keep_mm = min(self._room_mm, self._gaps_mm[route.robot] - _ALONG_MM)
                held = wanted_steps(route.held_points)
                for step in held:
                    self._forbid(self.base.touching(step, keep_mm))
                extra = self.graph.extra_segments
                near, _ = close_pairs(rows_of(extra), rows_of(held), keep_mm)
                self._forbid([extra[index] for index in near])

    def _forbid(self, parts: Iterable[Part]) -> None:
        for part in parts:
            self.closed[part] = False
            if isinstance(part, int):
                self._weights[part] = math.inf

    def _path_through_robots(self, targets: list[int]) -> list[int] | None:
        """Return the waypoints to a target if other robots made way; None if the way is closed."""
        weights = self._weights.copy()
        for route in self._others:
            detour_mm = _LOST_DETOUR_MM if route.lost else _IDLE_DETOUR_MM
            weights[self._final_parts[route.robot]] += detour_mm
        remaining_mm, successors = self.base.shortest_paths(targets, weights)
        entry = min(self.graph.entries[self.start], key=remaining_mm.__getitem__)
        if remaining_mm[entry] == math.inf:
            return None
        waypoints = [entry]
        while successors[waypoints[-1]] >= 0:
            waypoints.append(int(successors[waypoints[-1]]))
        return waypoints

    def _free_parts(self) -> Mask:
        """Return which parts are neither closed nor excluded for ever by another robot."""
        is_free = np.ones(len(self._weights), bool)
        is_free[[part for part in self.closed if isinstance(part, int)]] = False
        is_free[[part for parts in self._final_parts.values() for part in parts]] = False
        return is_free

    def _wanted_parts(self) -> list[int]:
        """Return the parts on which a parked robot would be in another's way."""
        parts = [
            part
            for route in self._others
            for part in self.base.parts_under(wanted_steps(route.wanted), route.clearance)
        ]
        if self.goal is not None:
            # The next robot may have the same goal.
            parts += self.base.parts_under([Segment.at(self.graph.points[self.goal])])
        return parts

    def _close(self, closures: Collection[FloorClosure]) -> None:
        """Close the parts in each closure. The robot may leave the areas that it starts in."""
        base = self.base
        numbered = len(base.segments)
        start = self.graph.points[self.start]
        at_start = np.array([Segment.at(start)])
        segments = np.vstack([base.segments, *self.graph.extra_segments])
        parts: list[Part] = [*range(numbered), *self.graph.extra_segments]
        for closure in closures:
            starts_inside = bool(closed_by([closure], at_start, base.clearance).any())
            is_closed = contains_closed(closure, segments, base.clearance)
            factor = _CLOSED_AREA_FACTOR if starts_inside else math.inf
            self._weights[is_closed[:numbered]] *= factor
            for index in np.flatnonzero(is_closed):
                part = parts[index]
                # The robot may use a part only if every closure of that part allows it.
                if starts_inside:
                    self.closed.setdefault(part, True)
                else:
                    self.closed[part] = False
            # A robot that stands beside an area leaves without coming nearer, or crossing it.
            gap_mm = max(axis_gaps_mm(closure, start)) - _ALONG_MM
            if starts_inside and gap_mm > 0:
                nearer = closed_by([closure], segments, 2 * gap_mm)
                self._forbid([parts[index] for index in np.flatnonzero(nearer)])

    def _close_ways_deeper_into_areas(self) -> None:
        """Let a robot leave an area only towards its border, so it does not cross a closed door."""
        outside = [node for node in range(len(self.base.points)) if node not in self.closed]
        starts_inside = any(self.closed.values())
        if not (outside and starts_inside and self.graph.is_joined()):
            return
        depths_mm = self.graph.remaining_mm(outside, self._weights)
        for node, links in enumerate(self.base.links):
            if depths_mm[node] > depths_mm[self.start]:
                self._forbid(link.part for link in links)


def _final_floor(route: RobotRoute) -> list[Segment]:
    """Return the floor that a robot may never leave."""
    if route.lost or route.conflicts:
        return wanted_steps(route.points[route.reached :])
    return wanted_steps(route.points[-1:])
