"""
Lets a robot with a footprint drive through doors head-on.

The computed graph only has room for the robot's width, so it may cross a door at an angle. Each
waypoint between two walls without room to turn round gets an *approach* on each side: a waypoint
on the axis of its passage.
"""

from __future__ import annotations

import cmath
from dataclasses import replace
import math

import numpy as np

from swarm_consensus.core.base.geometry.types import Point, bearing
from swarm_consensus.features.fleet.site.graph.outline import WALL_GAP_M
from swarm_consensus.features.fleet.site.graph.roadmap import LATTICE_M, Roadmap
from swarm_consensus.features.fleet.site.graph.waypoints import PASSAGE, WaypointGraph

# The directions that are tried as the axis of a passage.
_AXES_RAD = np.radians(np.arange(0, 180, 3)).tolist()
# In a passage, both walls are at most this much farther than the robot needs to turn round.
_SIDES_M = 0.15
# An edge that is this near to the axis is head-on.
_HEAD_ON_RAD = 0.07
# An approach is searched in steps of this length.
_STEP_M = 0.1
# A bend before an approach is tried after each few steps, with these angles.
_BEND_STEPS = 3
_BENDS_RAD = (0.3, -0.3, 0.2, -0.2, 0.12, -0.12)
# An approach is linked to the waypoints within this many spacings.
_LINK_SPACINGS = 1.5


def with_approaches(roadmap: Roadmap) -> WaypointGraph:
    """Return the graph of a roadmap with the approaches, and without the edges they replace."""
    editor = _GraphEditor(roadmap)
    for door in editor.tight_waypoints():
        axis_rad = _axis_rad(roadmap, roadmap.point(door))
        if axis_rad is not None and editor.is_linked(door):
            has_approaches = [editor.straighten(door, axis_rad + turn) for turn in (0.0, math.pi)]
            if all(has_approaches):
                editor.unlink_rivals(door)
    return editor.graph()


class _GraphEditor:
    """A copy of a graph whose edges are all two-way."""

    def __init__(self, roadmap: Roadmap) -> None:
        self._roadmap = roadmap
        self._points = [roadmap.point(each) for each in range(len(roadmap.graph.points))]
        self._is_roomy = [roadmap.has_room_to_turn(point) for point in self._points]
        self._neighbours: list[set[int]] = [set() for _ in self._points]
        for start, end in roadmap.graph.edges.tolist():
            self._neighbours[start].add(end)

    def tight_waypoints(self) -> list[int]:
        """Return the waypoints without room to turn round; those of passages come before bends."""
        tight = [waypoint for waypoint, is_roomy in enumerate(self._is_roomy) if not is_roomy]
        clearance = self._roadmap.floor.clearance
        return sorted(tight, key=lambda each: -round(clearance(self._points[each]), 6))

    def is_linked(self, waypoint: int) -> bool:
        """Return whether a waypoint has an edge."""
        return bool(self._neighbours[waypoint])

    def unlink_rivals(self, door: int) -> None:
        """Drop the other tight waypoints in a door, unless they lead on to a further passage."""
        near = self._roadmap.waypoints_within(self._points[door], self._roadmap.radius)
        rivals = {each for each in near if not self._is_roomy[each]} - {door}
        for rival in sorted(rivals):
            if all(self._is_roomy[each] for each in self._neighbours[rival] - rivals - {door}):
                for each in sorted(self._neighbours[rival]):
                    self._unlink(rival, each)

    def straighten(self, door: int, yaw: float) -> bool:
        """Lead the edges on one side of a door over its approach; return whether it has one."""
        here = self._points[door]
        off_rad = {
            each: abs(math.remainder(bearing(here, self._points[each]) - yaw, math.tau))
            for each in sorted(self._neighbours[door])
        }
        approach = next((each for each in off_rad if off_rad[each] < _HEAD_ON_RAD), None)
        if approach is None:
            approach = self._add_approach(door, yaw)
        if approach is None or not self._is_roomy[approach]:
            return False
        on_this_side = [each for each in off_rad if off_rad[each] < math.pi / 2]
        for each in self._in_reach(approach, door, on_this_side):
            self._link(approach, each)
            self._unlink(door, each)
        return True

    def graph(self) -> WaypointGraph:
        """Return the result."""
        graph = self._roadmap.graph
        added = [graph.offset_of(point) for point in self._points[len(graph.points) :]]
        edges = sorted((start, end) for start, ends in enumerate(self._neighbours) for end in ends)
        return replace(
            graph,
            offsets=np.array([*graph.offsets.tolist(), *added], np.int64),
            edges=np.array(edges, np.int64).reshape(-1, 2),
            kinds=np.append(graph.kinds, np.full(len(added), PASSAGE)),
        )

    def _link(self, one: int, other: int) -> None:
        self._neighbours[one].add(other)
        self._neighbours[other].add(one)

    def _unlink(self, one: int, other: int) -> None:
        self._neighbours[one].discard(other)
        self._neighbours[other].discard(one)

    def _add_approach(self, door: int, yaw: float) -> int | None:
        last = None
        for point in _way_to_room(self._roadmap, self._points[door], yaw):
            self._points.append(point)
            self._is_roomy.append(self._roadmap.has_room_to_turn(point))
            self._neighbours.append(set())
            self._link(door if last is None else last, len(self._points) - 1)
            last = len(self._points) - 1
        return last

    def _in_reach(self, approach: int, door: int, also: list[int]) -> list[int]:
        """Return the roomy waypoints to which a line from an approach passes no such door."""
        roadmap = self._roadmap
        floor = roadmap.floor
        here = self._points[approach]
        reach_m = _LINK_SPACINGS * roadmap.graph.spacing
        added = range(len(roadmap.graph.points), len(self._points))
        near = [each for each in added if math.dist(here, self._points[each]) <= reach_m]
        near += roadmap.waypoints_within(here, reach_m)
        room_m = floor.clearance(self._points[door], roadmap.stand_radius) + WALL_GAP_M
        room_m = min(room_m, floor.clearance(here, room_m) - LATTICE_M)
        return [
            each
            for each in sorted({*near, *also})
            if self._is_roomy[each]
            and self._points[each] != here
            and floor.clearance_along(here, self._points[each], room_m) >= room_m
        ]


def _axis_rad(roadmap: Roadmap, point: Point) -> float | None:
    """Return the direction of the passage at a point; None if it has a wall on one side only."""
    floor = roadmap.floor
    reach_m = roadmap.radius
    cells = floor.blocked_around(point, 2 * reach_m)
    _, _, floor_yaw = floor.origin
    rotated = cells * np.exp(-1.0j * (np.array(_AXES_RAD) - floor_yaw))[:, None]
    # Only the walls beside the robot count, not those ahead of it.
    beside_m = np.where(abs(rotated.real) <= reach_m, abs(rotated.imag), reach_m)
    rooms_m = beside_m.min(axis=1).round(6)
    best = np.flatnonzero(rooms_m == rooms_m.max())
    axis = best[len(best) // 2]
    sides_m = rotated[axis].imag[abs(rotated[axis]) <= roadmap.stand_radius + _SIDES_M]
    is_between_walls = (sides_m > 0).any() and (sides_m < 0).any()
    return float(_AXES_RAD[axis]) if is_between_walls else None


def _way_to_room(roadmap: Roadmap, door: Point, yaw: float) -> list[Point]:
    """Return the approach, after a bend if the axis runs along a wall; [] if there is no room."""
    if (approach := _roomy_point(roadmap, door, yaw)) is not None:
        return [approach]
    outline = roadmap.outline
    assert outline is not None
    for bend in _ahead(roadmap, door, yaw)[_BEND_STEPS::_BEND_STEPS]:
        for turn_rad in _BENDS_RAD:
            # The robot takes the bend in both directions.
            gaps_m = (
                outline.turn_gap_m(roadmap.floor, bend, facing, facing + turn_rad)
                for facing in (yaw, yaw + math.pi)
            )
            if min(gaps_m) >= WALL_GAP_M and (room := _roomy_point(roadmap, bend, yaw + turn_rad)):
                return [bend, room]
    return []


def _roomy_point(roadmap: Roadmap, start: Point, yaw: float) -> Point | None:
    """Return the farthest of the roomiest points straight ahead, if the robot can turn there."""
    lane_m = roadmap.graph.spacing / 2
    points = [each for each in _ahead(roadmap, start, yaw) if roadmap.has_room_to_turn(each)]
    return max(
        reversed(points), key=lambda at: round(roadmap.floor.clearance(at, lane_m), 6), default=None
    )


def _ahead(roadmap: Roadmap, start: Point, yaw: float) -> list[Point]:
    """Return the points up to a spacing straight ahead that the robot can drive to."""
    points = []
    for step in range(1, int(roadmap.graph.spacing / _STEP_M) + 1):
        end = complex(*start) + cmath.rect(step * _STEP_M, yaw)
        point = round(end.real, 3), round(end.imag, 3)
        if not roadmap.has_room_along(point, point):
            break
        points.append(point)
    return points
