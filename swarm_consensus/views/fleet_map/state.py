"""
Combines what is known about places into the collections of the map.

A position is drawn only if it is in the frame of the map, and a heading only if the localization
reports one. Times are seconds on the caller's monotonic clock.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
import math
import threading

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.zones import ZONE_FRAME
from swarm_consensus.views.fleet_map.floor import FloorPlan
from swarm_consensus.views.fleet_map.items import link_qualities, object_item, zone_item
from swarm_consensus.views.values import SwarmView
from swarm_consensus.views.zones.shown import shown_zones

DEFAULT_FRAME = 'map'
FRESH_S = 5.0
# AMCL publishes only after the robot has moved or turned. An old heading therefore holds while the
# robot's worker reports a position this close to it.
SAME_PLACE_M = 0.5
# Nav2 may plan only once. An old route holds while it ends this close to the robot's task.
SAME_GOAL_M = 1.0
ROUTE_STEP_M, ROUTE_POINTS_MAX = 0.25, 100
LINKS_MAX = 300
NOTES_MAX = 3


@value
class FleetMapOptions:
    """
    The options of the map; docs/dashboard.md explains the flags behind them.

    :param floor: a floor plan from a file, which replaces that of a topic.
    :param topic: topic of the floor plan; '' looks for one.
    :param frame: frame of the map; '' takes that of the objects, or else DEFAULT_FRAME.
    :param public: whether to show topics that are private on a station.
    """

    floor: FloorPlan | None = None
    topic: str = ''
    frame: str = ''
    public: bool = False


@value
class _Pose:
    place: Point
    yaw: float | None
    at_s: float


class FleetMap:
    """
    The floor plan, poses and routes of one swarm; thread-safe.

    :param frame: as in `FleetMapOptions`.
    :ivar floor: the floor plan, or None; any thread may replace it.
    """

    def __init__(self, frame: str = '', floor: FloorPlan | None = None) -> None:
        self.floor = floor
        self._frame = frame
        self._lock = threading.Lock()
        self._poses: dict[str, _Pose] = {}
        self._last_places: dict[str, Point] = {}
        self._routes: dict[str, tuple[list[Point], float]] = {}
        self._notes: Sequence[str] = ()

    def frame(self, view: SwarmView) -> str:
        """Return the frame of the map."""
        of_objects = view.objects[0].frame if view.objects else ''
        return (self._frame or of_objects or DEFAULT_FRAME).lstrip('/')

    def tell_pose(self, robot: str, place: Point, yaw: float | None, at_s: float) -> None:
        """Add a pose, unless it is not finite or not the newest; `at_s` is -inf if unknown."""
        with self._lock:
            old = self._poses.get(robot)
            if _is_finite(place) and (old is None or at_s >= old.at_s):
                self._poses[robot] = _Pose(place, yaw, at_s)
                self._last_places[robot] = place

    def forget_pose(self, robot: str) -> None:
        """Keep only the last known position of a robot, because its pose is no longer received."""
        with self._lock:
            self._poses.pop(robot, None)

    def tell_route(self, robot: str, points: Sequence[Point], at_s: float) -> None:
        """Replace the route of a robot; no points or invalid ones remove it."""
        with self._lock:
            if points and all(map(_is_finite, points)):
                self._routes[robot] = _thinned(points), at_s
            else:
                self._routes.pop(robot, None)

    def tell_notes(self, notes: Sequence[str]) -> None:
        """Set the messages that explain why the data of a topic is missing from the map."""
        self._notes = notes

    def collections(self, view: SwarmView, now_s: float) -> dict[str, dict[str, object]]:
        """Return `floor`, `poses`, `routes`, `objects`, `zones`, `links` and `map`."""
        poses: dict[str, object] = {}
        routes: dict[str, object] = {}
        with self._lock:
            for robot in (row.robot for row in view.robots if row.state != 'left'):
                current = self._current_pose(robot, view, now_s)
                if current is not None:
                    self._last_places[robot] = current.place
                    if points := self._route_ahead(robot, current.place, view, now_s):
                        routes[robot] = {'points': points}
                if robot in self._last_places:
                    x, y = _rounded(self._last_places[robot])
                    yaw = None if current is None or current.yaw is None else round(current.yaw, 2)
                    poses[robot] = {'x': x, 'y': y, 'yaw': yaw, 'stale': current is None}
        frame, floor = self.frame(view), self.floor
        objects = [each for each in view.objects if each.frame.lstrip('/') in ('', frame)]
        links = link_qualities(view, poses)
        notes = list(self._describe(view, len(objects), len(links)))
        zones = shown_zones(view)
        if zones and frame != ZONE_FRAME:
            notes.append(wrong_frame('The layer of zones', ZONE_FRAME, frame))
            zones = []
        return {
            'floor': {} if floor is None else {'': floor.item()},
            'poses': poses,
            'routes': routes,
            'objects': {each.id: object_item(each) for each in objects},
            'zones': {each.subject: zone_item(each) for each in zones},
            'links': {
                f'{first} {second}': {'ends': (first, second), 'quality': quality}
                for first, second, quality in links[:LINKS_MAX]
            },
            'map': {'': {'notes': notes}},
        }

    def _current_pose(self, robot: str, view: SwarmView, now_s: float) -> _Pose | None:
        pose = self._poses.get(robot)
        if pose is not None and now_s - pose.at_s <= FRESH_S:
            return pose
        place = view.places[robot][:2] if robot in view.places else _resting_place(view, robot)
        if place is None:
            return None
        if pose is not None and math.dist(pose.place, place) <= SAME_PLACE_M:
            return _Pose(place, pose.yaw, now_s)
        return _Pose(place, None, now_s)

    def _route_ahead(self, robot: str, place: Point, view: SwarmView, now_s: float) -> list[Point]:
        if robot not in self._routes:
            return []
        points, at_s = self._routes[robot]
        if now_s - at_s > FRESH_S and not any(
            task.status == 'STARTED'
            and robot in task.robots
            and math.dist(task.goal_m[:2], points[-1]) <= SAME_GOAL_M
            for task in view.work.tasks
        ):
            del self._routes[robot]
            return []
        nearest = min(range(len(points)), key=lambda index: math.dist(points[index], place))
        return points[min(nearest + 1, len(points) - 1) :]

    def _describe(self, view: SwarmView, objects: int, links: int) -> Iterator[str]:
        notes = self._notes
        yield from notes[:NOTES_MAX]
        if len(notes) > NOTES_MAX:
            yield f'{len(notes) - NOTES_MAX} more topics are not shown.'
        if objects < len(view.objects):
            yield wrong_frame('The map of objects', view.objects[0].frame, self.frame(view))
        if objects and not view.to_ask:
            yield 'No robot is heard: objects and tasks are as last reported.'
        if links > LINKS_MAX:
            yield f'{links - LINKS_MAX} of {links} links are not drawn; weak links come first.'


def _resting_place(view: SwarmView, robot: str) -> Point | None:
    """Return where a robot reports that it stands on its route; a paused worker gives no place."""
    listing = view.right_of_way
    for route in listing.routes if listing and not listing.problem else ():
        if route.robot == robot and route.state in ('idle', 'at_goal'):
            return route.x[0], route.y[0]
    return None


def wrong_frame(what: str, frame: str, wanted: str) -> str:
    """Return the note for data in another frame than that of the map."""
    return f"{what} is not shown: its frame is '{frame}', not '{wanted}' (--map-frame)."


def _is_finite(point: Point) -> bool:
    return math.isfinite(point[0]) and math.isfinite(point[1])


def _rounded(point: Point) -> Point:
    return round(point[0], 2), round(point[1], 2)


def _thinned(points: Sequence[Point]) -> list[Point]:
    """Return the ends of a route and a limited number of points between them."""
    step_m = max(ROUTE_STEP_M, sum(map(math.dist, points, points[1:])) / ROUTE_POINTS_MAX)
    kept = [points[0]]
    for point in points[1:-1]:
        if math.dist(point, kept[-1]) >= step_m:
            kept.append(point)
    return [_rounded(point) for point in (*kept, points[-1])]
