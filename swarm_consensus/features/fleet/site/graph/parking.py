"""Chooses the places on which robots can all stay at once without being in the way."""

from __future__ import annotations

import cmath
from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import IntEnum
from functools import cached_property
from itertools import permutations
import math

import numpy as np

from swarm_consensus.core.base.geometry.types import FloorRectangle, Point
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.site.graph.crevices import (
    is_easily_reached,
    with_straight_driveways,
)
from swarm_consensus.features.fleet.site.graph.grid import Mask
from swarm_consensus.features.fleet.site.graph.parking_lot import Hindrance, ParkingLot
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.graph.waypoints import (
    BY_WALL,
    CORRIDOR,
    PASSAGE,
    TIGHT,
    WaypointGraph,
)

# How much a parked robot may hinder the others: usually, at a dead end, and at most.
_USUAL = Hindrance(detour_edges=5)
_SLIGHT = Hindrance(detour_edges=2)
_MOST = Hindrance(detour_edges=16, lost_waypoints=3)
# A site gets spots in reserve until it has this many in all.
SPOTS_ENOUGH = 128
# Only spots in reserve are within this many spacings of a location.
_LOCATION_SPACINGS = 1.5
# A waypoint may be the mouth of a niche if the mean of the directions of its edges is this long.
_ONE_SIDED = 0.25
# A niche is searched in these directions from straight on, and at these shares of the spacing.
_NICHE_TURNS_RAD = (0.0, 0.3, -0.3, 0.6, -0.6, 0.9, -0.9)
_NICHE_DEPTHS = (0.2, 0.35, 0.5, 0.65, 0.8, 0.95)
# A spot in a niche keeps this gap from the walls, for the error of the localization.
_NICHE_GAP_M = 0.1


class SpotKind(IntEnum):
    """The kinds of parking spot, in the order in which they are chosen."""

    # A location with `parking: true`.
    NAMED = 0
    BY_WALL = 1
    # One of the lanes of a corridor.
    CORRIDOR = 2
    # A niche, a bay of a route graph, or the end of an aisle.
    DEAD_END = 3
    # On open floor, near a location, or where other robots must make a detour.
    RESERVE = 4

    @property
    def is_reserve(self) -> bool:
        """Whether robots use such a spot only if no other one is free."""
        return self is SpotKind.RESERVE


@value
class ParkingRules:
    """
    What the user has said about parking.

    :param keep_free: locations, which remain free and reachable. Spots are in the regions of the
        locations, or else in the largest region.
    :param named: the places that are tried first.
    """

    keep_free: tuple[Point, ...] = ()
    named: tuple[Point, ...] = ()
    forbidden: tuple[FloorRectangle, ...] = ()


@dataclass(frozen=True, eq=False)
class ParkingPlan:
    """
    The parking spots of a site, for robots of one size.

    :param roadmap: has the site's waypoints, and then further ones for spots and their driveways.
    :param spots: the kind of each waypoint of that roadmap that is a spot, in the order of kinds.
    :param may_park: which waypoints are not tight, in a crevice, or in an area without parking.
    :param refused: the named places that are no spots.
    """

    roadmap: Roadmap
    rules: ParkingRules
    spots: dict[int, SpotKind]
    may_park: Mask
    refused: tuple[Point, ...]

    @cached_property
    def clear_spots(self) -> list[int]:
        """The spots that leave doors and aisles clear; one in reserve may be in front of a door."""
        in_the_way = (SpotKind.CORRIDOR, SpotKind.RESERVE)
        return [spot for spot, kind in self.spots.items() if kind not in in_the_way]

    def points(self, worst: SpotKind = SpotKind.RESERVE) -> dict[int, Point]:
        """Return the position of each spot up to a kind."""
        spots = self.spots.items()
        return {spot: self.roadmap.point(spot) for spot, kind in spots if kind <= worst}

    def best(self, count: int) -> list[Point]:
        """Return the spots of as few kinds as hold some robots; all spots if they are too few."""
        kinds = list(self.spots.values())
        worst = kinds[count - 1] if 0 < count <= len(kinds) else SpotKind.RESERVE
        return list(self.points(worst).values())


def plan_parking(roadmap: Roadmap, rules: ParkingRules | None = None) -> ParkingPlan:
    """Return spots such that the rest of the graph stays connected if all are in use."""
    rules = rules or ParkingRules()
    return _SpotChooser(with_straight_driveways(roadmap, rules.keep_free), rules).plan()


class _SpotChooser:
    """Tries the candidates of each kind."""

    def __init__(self, roadmap: Roadmap, rules: ParkingRules) -> None:
        self._roadmap = roadmap
        self._graph = roadmap.graph
        self._rules = rules
        self._lot = ParkingLot(roadmap.graph)
        self._spots: dict[int, SpotKind] = {}
        self._may_park = _may_park(roadmap, rules)
        self._dead_ends = _dead_ends(roadmap.graph)
        # The line by which each location joins the graph.
        self._location_lines: list[tuple[Point, Point]] = []
        # The waypoints that stay open in any case, and those around the locations.
        self._needed: set[int] = set()
        self._around_locations: set[int] = set()
        self._keep_locations_free()

    def plan(self) -> ParkingPlan:
        """Choose the spots; call this once."""
        lot = self._lot
        kinds = self._graph.kinds
        lot.kept = self._needed
        refused = tuple(point for point in self._rules.named if not self._add_named(point))

        in_passages = np.flatnonzero(kinds >= PASSAGE).tolist()
        lot.kept = {*self._needed, *self._around_locations, *in_passages}
        for waypoint in self._candidates(kinds == BY_WALL):
            self._add(waypoint, SpotKind.BY_WALL, _USUAL)
        for waypoint in self._candidates(kinds == CORRIDOR):
            self._add(waypoint, SpotKind.CORRIDOR, _USUAL)

        lot.kept = self._needed | self._around_locations
        for waypoint in self._fewest_neighbours_first():
            if waypoint in self._dead_ends:
                self._add_with_niche(waypoint, SpotKind.DEAD_END, _SLIGHT)

        lot.kept = self._needed
        for waypoint in self._fewest_neighbours_first():
            if len(self._spots) < SPOTS_ENOUGH:
                self._add_with_niche(waypoint, SpotKind.RESERVE, _MOST)

        roadmap = self._extended_roadmap()
        may_park = np.append(self._may_park, np.ones(len(lot.points_um) - len(kinds), bool))
        return ParkingPlan(roadmap, self._rules, self._spots, may_park, refused)

    def _keep_locations_free(self) -> None:
        roadmap = self._roadmap
        regions = roadmap.regions
        # The addition includes the waypoints at exactly that distance, despite rounding.
        around_m = _LOCATION_SPACINGS * self._graph.spacing + 1e-7
        used_regions = []
        for point in self._rules.keep_free:
            self._around_locations.update(roadmap.waypoints_within(point, around_m))
            for entry in roadmap.entries(point)[:1]:
                self._needed.add(entry)
                self._location_lines.append((point, roadmap.point(entry)))
                used_regions.append(regions[entry])
        if not used_regions:
            used_regions.append(np.bincount(regions).argmax())
        self._needed.update(np.flatnonzero(~np.isin(regions, used_regions)).tolist())

    def _candidates(self, among: Mask) -> list[int]:
        return list(np.flatnonzero(among & self._may_park).tolist())

    def _fewest_neighbours_first(self) -> list[int]:
        """Return the open waypoints, beginning with those that are most out of the way."""
        counts = [len(self._lot.neighbours(each)) for each in range(len(self._may_park))]
        return sorted(self._candidates(np.array(counts) > 0), key=counts.__getitem__)

    def _add(self, waypoint: int, kind: SpotKind, allowed: Hindrance) -> bool:
        is_free = not self._blocks_a_location(self._roadmap.point(waypoint))
        if is_free and self._lot.add(waypoint, allowed):
            self._spots[waypoint] = kind
        return waypoint in self._spots

    def _add_named(self, point: Point) -> bool:
        roadmap = self._roadmap
        entries = roadmap.entries(point)
        if not (entries and roadmap.fits(point) and self._is_allowed(point)):
            return False
        if math.dist(point, roadmap.point(entries[0])) < 0.01:
            return self._add(entries[0], SpotKind.NAMED, _MOST)
        return self._add_point(point, entries, SpotKind.NAMED, _MOST)

    def _add_with_niche(self, waypoint: int, kind: SpotKind, allowed: Hindrance) -> None:
        """Add a waypoint, or else a point in the niche behind it."""
        if self._add(waypoint, kind, allowed) or self._graph.is_route_graph:
            return
        for point in self._points_in_niche(waypoint):
            if self._add_point(point, [waypoint], kind, allowed):
                return

    def _add_point(
        self, point: Point, entries: list[int], kind: SpotKind, allowed: Hindrance
    ) -> bool:
        if self._blocks_a_location(point):
            return False
        bypass = self._bypass(entries[0])
        spot = self._lot.add_point(self._graph.offset_of(point), entries, bypass, allowed)
        if spot is not None:
            self._spots[spot] = kind
        return spot is not None

    def _bypass(self, waypoint: int) -> list[tuple[int, int]]:
        """Return the free lines between the neighbours of a waypoint."""
        if self._graph.is_route_graph:
            return []
        roadmap = self._roadmap
        roomy = [each for each in self._neighbours(waypoint) if self._graph.kinds[each] != TIGHT]
        return [
            (start, end)
            for start, end in permutations(roomy, 2)
            if roadmap.has_room_along(roadmap.point(start), roadmap.point(end))
        ]

    def _neighbours(self, waypoint: int) -> list[int]:
        """Return the neighbours in the site's graph over edges that are still open."""
        return sorted(each for each in self._lot.neighbours(waypoint) if each < len(self._may_park))

    def _points_in_niche(self, waypoint: int) -> Iterator[Point]:
        """Yield the points behind a waypoint on which a robot fits, the nearest first."""
        if (inwards_rad := self._dead_ends.get(waypoint)) is None:
            return
        roadmap = self._roadmap
        start = roadmap.point(waypoint)
        room_m = roadmap.radius + _NICHE_GAP_M
        for depth in _NICHE_DEPTHS:
            steps = (
                cmath.rect(depth * self._graph.spacing, inwards_rad + turn_rad)
                for turn_rad in _NICHE_TURNS_RAD
            )
            ends = [complex(*start) + step for step in steps]
            points = [(round(each.real, 3), round(each.imag, 3)) for each in ends]
            rooms_m = [roadmap.floor.clearance(each, 2 * room_m) for each in points]
            if max(rooms_m) < room_m:
                return
            point = points[rooms_m.index(max(rooms_m))]
            if self._is_allowed(point) and roadmap.has_room_along(start, point):
                yield point

    def _is_allowed(self, point: Point) -> bool:
        radius_m = self._roadmap.radius
        return all(area.distance_m(point) >= radius_m for area in self._rules.forbidden)

    def _blocks_a_location(self, point: Point) -> bool:
        spacing_m = self._graph.spacing
        return any(_distance_m(point, *line) < spacing_m for line in self._location_lines)

    def _extended_roadmap(self) -> Roadmap:
        graph = self._graph
        lot = self._lot
        if not lot.added_edges:
            return self._roadmap
        added = len(lot.points_um) - len(graph.kinds)
        extended = replace(
            graph,
            offsets=np.array(lot.points_um, np.int64),
            edges=np.unique(np.concatenate((graph.edges, lot.added_edges)), axis=0),
            kinds=np.append(graph.kinds, np.full(added, BY_WALL)),
        )
        return self._roadmap.with_graph(extended)


def _dead_ends(graph: WaypointGraph) -> dict[int, float]:
    """Return the confined waypoints whose edges lead to one side, with the opposite direction."""
    points = graph.points @ (1.0, 1.0j)
    ends, starts = np.unique(np.concatenate((graph.edges, graph.edges[:, ::-1])), axis=0).T
    steps = points[ends] - points[starts]
    sums = np.zeros(len(points), complex)
    np.add.at(sums, ends, steps / abs(steps))
    is_one_sided = abs(sums) > _ONE_SIDED * np.bincount(ends, minlength=len(points))
    is_confined = (graph.kinds == PASSAGE) | graph.is_route_graph
    return {x: cmath.phase(sums[x]) for x in np.flatnonzero(is_one_sided & is_confined).tolist()}


def _may_park(roadmap: Roadmap, rules: ParkingRules) -> Mask:
    may_park = is_easily_reached(roadmap, rules.keep_free) & (roadmap.graph.kinds != TIGHT)
    points = roadmap.graph.points.tolist()
    for area in rules.forbidden:
        may_park &= [area.distance_m(point) >= roadmap.radius for point in points]
    return np.asarray(may_park)


def _distance_m(point: Point, start: Point, end: Point) -> float:
    """Return the distance from a point to a segment."""
    offset = complex(*point) - complex(*start)
    line = complex(*end) - complex(*start)
    share = min(1.0, max(0.0, (offset / line).real)) if line else 0.0
    return abs(offset - share * line)
