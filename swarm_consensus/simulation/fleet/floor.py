"""The floor that simulated robots share: its walls, its bodies, and the contacts between them."""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache
import math
from typing import Protocol

import numpy as np
from numpy.typing import NDArray
from scipy.ndimage import distance_transform_edt, map_coordinates, maximum_filter

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.outline import RobotOutline

# A contact has ended once the gap is this wide.
PARTED_M = 0.1
# Against a footprint, a disc is a polygon with this many corners.
DISC_CORNERS = 48
# A ray is sampled twice in each cell, but only in those pieces of this many cells near a wall.
PIECE_CELLS = 4


class FloorBody(Protocol):
    """
    A disc on the floor, or a polygon within one.

    :ivar outline: None for a disc.
    """

    at: Pose
    radius_m: float
    outline: RobotOutline | None


class Bystander:
    """A person or a cart; implements `FloorBody`."""

    def __init__(self, place: Point, radius_m: float) -> None:
        self.at: Pose = (*place, 0.0)
        self.radius_m = radius_m
        self.outline: RobotOutline | None = None

    def put(self, place: Point) -> None:
        """Move to a place."""
        self.at = (*place, 0.0)


def position_of(body: FloorBody) -> Point:
    """Return the centre of a body."""
    x_m, y_m, _ = body.at
    return x_m, y_m


def body_gap_m(body: FloorBody, pose: Pose, other: FloorBody) -> float:
    """Return the gap between a body at a pose and another one; negative if they overlap."""
    x_m, y_m, _ = pose
    gap_m = math.dist((x_m, y_m), position_of(other)) - body.radius_m - other.radius_m
    if gap_m > PARTED_M or (body.outline is None and other.outline is None):
        return gap_m
    one = _polygon(body, pose)
    two = _polygon(other, other.at)
    return max(_gap_beyond_sides_m(one, two), _gap_beyond_sides_m(two, one))


def _polygon(body: FloorBody, pose: Pose) -> NDArray[np.complex128]:
    """Return the corners of a body as x + y j, anticlockwise."""
    if body.outline is not None:
        return body.outline.corners(pose)
    x_m, y_m, _ = pose
    angles = np.linspace(0.0, math.tau, DISC_CORNERS, endpoint=False)
    return np.asarray(complex(x_m, y_m) + body.radius_m * np.exp(1.0j * angles))


def _gap_beyond_sides_m(one: NDArray[np.complex128], other: NDArray[np.complex128]) -> float:
    """Return how far a convex polygon lies beyond the side of another that separates them best."""
    sides = np.roll(one, -1) - one
    to_the_left_m = ((other[:, None] - one) * (sides / abs(sides)).conj()).imag
    return float(-to_the_left_m.max(axis=0).min())


class SharedFloor:
    """
    The true state of a site.

    :ivar walls: the floor without its keepout mask, which no robot can touch or see.
    :ivar bodies: the bodies that block each other.
    :ivar people_contacts: those of a moving robot with a person or a cart, whoever caused them.
    """

    def __init__(self, grid: FloorGrid) -> None:
        self.walls = grid.without_keepout
        self.bodies: list[FloorBody] = []
        self.wall_contacts = 0
        self.robot_contacts = 0
        self.people_contacts = 0
        # The distance in cells from each cell to the nearest wall, with a border of one wall cell.
        # The exact query is too slow here.
        self._distances = distance_transform_edt(np.pad(~grid.walls, 1)).astype(np.float32)
        # The pairs whose contact has been counted and has not ended; None stands for the walls.
        self._touching: set[frozenset[FloorBody | None]] = set()

    def wall_m(self, place: Point) -> float:
        """Return the distance to the nearest wall; near a corner it is exact to 0.2 cells."""
        if not self.walls.contains(place):
            return 0.0
        # Interpolate bilinearly between the centres of the four surrounding cells.
        x, y = self.walls.local(place)
        column, right = divmod(x + 0.5, 1.0)
        row, up = divmod(y + 0.5, 1.0)
        corners = self._distances[int(row) : int(row) + 2, int(column) : int(column) + 2]
        (lower_left, lower_right), (upper_left, upper_right) = corners.tolist()
        lower = lower_left + (lower_right - lower_left) * right
        upper = upper_left + (upper_right - upper_left) * right
        cells = lower * (1.0 - up) + upper * up
        # A wall begins half a cell before the centre of its cell.
        return float(cells - 0.5) * self.walls.resolution

    def walls_m(self, places: NDArray[np.float64]) -> NDArray[np.float64]:
        """Return `wall_m` for each row of an array."""
        rows, columns = self.walls.rows_and_columns(places)
        cells = map_coordinates(self._distances, (rows + 0.5, columns + 0.5), np.float64, order=1)
        return np.asarray((cells - 0.5) * self.walls.resolution)

    def near(self, body: FloorBody, range_m: float) -> list[FloorBody]:
        """Return the other bodies whose centre is within a range of a body's."""
        x_m, y_m, _ = body.at
        found = []
        for other in self.bodies:
            other_x_m, other_y_m, _ = other.at
            if math.hypot(other_x_m - x_m, other_y_m - y_m) < range_m and other is not body:
                found.append(other)
        return found

    def beside(self, body: FloorBody, gap_m: float) -> list[FloorBody]:
        """Return the other bodies whose circle is within a gap of that of a body."""
        x_m, y_m, _ = body.at
        range_m = body.radius_m + gap_m
        found = []
        for other in self.bodies:
            other_x_m, other_y_m, _ = other.at
            apart_m = math.hypot(other_x_m - x_m, other_y_m - y_m)
            if apart_m < range_m + other.radius_m and other is not body:
                found.append(other)
        return found

    def wall_gap_m(self, body: FloorBody, pose: Pose) -> float:
        """Return the gap between a body at a pose and the walls; negative if they overlap."""
        x_m, y_m, yaw = pose
        gap_m = self.wall_m((x_m, y_m)) - body.radius_m
        if body.outline is None or gap_m > PARTED_M:
            return gap_m
        return body.outline.gap_m(self.walls, (x_m, y_m), [yaw])

    def touch(self, body: FloorBody, other: FloorBody | None, gap_m: float) -> bool:
        """Return whether a body touches another one or a wall (None); count each contact once."""
        pair = frozenset((body, other))
        if gap_m > PARTED_M:
            self._touching.discard(pair)
        elif gap_m < 0.0 and pair not in self._touching:
            self._touching.add(pair)
            if other is None:
                self.wall_contacts += 1
            elif isinstance(other, Bystander):
                self.people_contacts += 1
            else:
                self.robot_contacts += 1
        return gap_m < 0.0


def cast_rays(
    walls: FloorGrid,
    origin: Point,
    directions: NDArray[np.float64],
    range_m: float,
    *,
    discs: Iterable[tuple[Point, float]],
) -> NDArray[np.float64]:
    """Return how far each ray runs to a wall or a disc (centre, radius); inf beyond a range."""
    ranges_m = _wall_ranges_m(walls, origin, directions, range_m)
    for centre, radius_m in discs:
        offset = np.subtract(centre, origin)
        along_m = directions @ offset
        half_chords_squared = radius_m**2 - (offset @ offset - along_m**2)
        hit = (along_m > 0) & (along_m < range_m) & (half_chords_squared > 0)
        to_disc_m = along_m[hit] - np.sqrt(half_chords_squared[hit])
        ranges_m[hit] = np.minimum(ranges_m[hit], to_disc_m)
    return ranges_m


def _wall_ranges_m(
    walls: FloorGrid, origin: Point, directions: NDArray[np.float64], range_m: float
) -> NDArray[np.float64]:
    piece_m = PIECE_CELLS * walls.resolution
    starts_m = np.arange(0.0, range_m, piece_m)
    middles = origin + directions[:, None] * (starts_m + piece_m / 2)[:, None]
    is_wall = walls.walls_at(middles)
    is_hidden = is_wall.cumsum(axis=1) > is_wall
    rays, pieces = np.nonzero(_thickened(walls).walls_at(middles) & ~is_hidden)
    ways_m = starts_m[pieces, None] + np.arange(2 * PIECE_CELLS) * walls.resolution / 2
    in_wall = walls.walls_at(origin + directions[rays, None] * ways_m[..., None])
    hits_m = np.where(in_wall & (ways_m < range_m), ways_m, np.inf).min(axis=1)
    ranges_m = np.full(len(directions), np.inf)
    np.minimum.at(ranges_m, rays, hits_m)
    return ranges_m


@lru_cache(8)
def _thickened(walls: FloorGrid) -> FloorGrid:
    """Return a grid whose walls contain the middle of each piece that touches one of `walls`."""
    thick = maximum_filter(walls.walls, PIECE_CELLS + 3, mode='constant', cval=True)
    return FloorGrid(thick, walls.resolution, walls.origin)
