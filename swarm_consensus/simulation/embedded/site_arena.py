"""The arena of a site: its map as boxes, robots on parking spots, and objects on free floor."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import astuple, replace
from functools import cached_property
import math
from random import Random
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray
from scipy.ndimage import distance_transform_edt

from swarm_consensus.core.base.geometry.occupancy import FREE, grid_of_walls
from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.site.summary import MORE_PARKING
from swarm_consensus.simulation.embedded import arena as plain
from swarm_consensus.simulation.embedded.arena import Arena, Thing, Wall

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
    from swarm_consensus.features.fleet.site.site import Site

# MuJoCo renders up to 10,000 shapes.
BOXES_MAX = 9000
# The limit of the cells of a map.
CELLS_MAX = 20_000_000
CELL_MAX_M = 0.05
# An object leaves a passage of about 1 m to the nearest wall.
FROM_WALL_M = 1.2


@value
class SiteArena(Arena, dict=True):  # type: ignore[call-arg]  # msgspec: for cached_property
    """
    An arena with too many walls to test each; distances come from a grid, exact to one cell.

    :param keepout: floor that the navigator avoids.
    """

    cell_m: float = CELL_MAX_M
    keepout: tuple[Wall, ...] = ()
    chargers: tuple[Point, ...] = ()

    def grid(self) -> tuple[NDArray[np.int8], float]:
        """Return the walls at the resolution of the map, or finer."""
        return grid_of_walls(map(astuple, self.walls), astuple(self.area), self.cell_m)

    @cached_property
    def _clearance(self) -> NDArray[np.float32]:
        cells = np.maximum(distance_transform_edt(self.grid()[0] == FREE) - 0.5, 0.0)
        return np.asarray(cells * self.cell_m, np.float32)

    def wall_distance(self, points: NDArray[np.float64]) -> NDArray[np.float64]:
        """Return each point's distance to the nearest wall, in m; 0 in a wall or outside."""
        cells = (points[:, ::-1] - (self.area.bottom_m, self.area.left_m)) // self.cell_m
        rows, columns = np.clip(cells, 0, np.subtract(self._clearance.shape, 1)).astype(int).T
        return np.asarray(self._clearance[rows, columns], np.float64)

    def walls_between(self, a: Point, b: Point) -> int:
        """Return how many walls a line crosses; boxes that touch are one wall."""
        count = math.ceil(2 * math.dist(a, b) / self.cell_m) + 1
        inside = self.wall_distance(np.linspace(a, b, count)) == 0.0
        return int((inside[1:] & ~inside[:-1]).sum())


def arena_of_site(
    site: Site,
    seed: int,
    robots: tuple[str, ...],
    objects: int,
    starts: Sequence[Pose],
    in_reach: Callable[[Arena, Point, Point], bool],
) -> SiteArena:
    """
    Return the world of a site.

    :param starts: start pose of each robot; () chooses parking spots at random.
    :param in_reach: whether two positions are in radio range; such starts are preferred.
    :raises ValueError: the map is too large, a start is invalid, or there is too little room.
    """
    if not 1 <= len(robots) <= plain.ROBOTS_MAX:
        raise ValueError(f'the world takes 1 to {plain.ROBOTS_MAX} robots, not {len(robots)}')
    arena = _empty_arena(site)
    random = Random(f'{seed}/arena')
    roadmap = site.roadmap
    named = [(each.x, each.y) for each in site.locations]
    plain.checked_starts(arena, robots, starts)
    if not starts:
        spots = site.parking.best(len(robots))
        if not spots and len(robots) == 1:
            # A single robot is in no other's way.
            spots = [*named] or list(map(roadmap.point, range(len(site.graph.points))))
        random.shuffle(spots)
        places = _start_places(arena, spots, len(robots), in_reach)
        starts = [(*place, random.uniform(-math.pi, math.pi)) for place in places]
    taken = [*named, *(start[:2] for start in starts)]
    # Waypoints are on floor that a robot can reach, unlike the inside of a shelf.
    points = site.graph.points[arena.wall_distance(site.graph.points) >= FROM_WALL_M].tolist()
    random.shuffle(points)
    things: list[Thing] = []
    for x_m, y_m in points:
        if len(things) == objects:
            break
        apart = all(math.dist((x_m, y_m), other) >= plain.APART_M for other in taken)
        if apart and math.isfinite(roadmap.distance((x_m, y_m), taken[len(named)])):
            taken.append((x_m, y_m))
            things.append(plain.random_thing(random, len(things), (x_m, y_m)))
    if len(things) < objects:
        raise ValueError(f'the site has room for {len(things)} objects, not {objects}')
    return replace(arena, things=tuple(things), starts=dict(zip(robots, starts, strict=True)))


def _start_places(
    arena: Arena, spots: list[Point], count: int, in_reach: Callable[[Arena, Point, Point], bool]
) -> list[Point]:
    spots = [at for at in spots if arena.wall_distance(np.asarray([at]))[0] >= plain.ROBOT_M]
    found: list[Point] = []
    while len(found) < count:
        if not spots:
            raise ValueError(
                f'the site has parking spots for {len(found)} robots, not {count}: '
                f'{MORE_PARKING}, or set simulation.starts'
            )
        linked = (at for at in spots if any(in_reach(arena, at, other) for other in found))
        found.append(next(linked, spots[0]))
        spots = [at for at in spots if math.dist(at, found[-1]) >= 2 * plain.ROBOT_M]
    return found


def _empty_arena(site: Site) -> SiteArena:
    floor = site.floor
    walls, corner = _with_border(floor, floor.walls, outside=True)
    size_m = floor.resolution
    area = Wall(*corner, corner[0] + walls.shape[1] * size_m, corner[1] + walls.shape[0] * size_m)
    parts = math.ceil(size_m / CELL_MAX_M - 1e-6)
    boxes = _boxes(walls, corner, size_m)
    if len(boxes) > BOXES_MAX or walls.size * parts**2 > CELLS_MAX:
        raise ValueError(
            f'the map is too large to simulate: it needs {len(boxes)} boxes (at most {BOXES_MAX}) '
            f'and {walls.size * parts**2} cells (at most {CELLS_MAX}); crop it or remove its noise'
        )
    keepout = () if floor.keepout is None else _boxes(*_with_border(floor, floor.keepout), size_m)
    chargers = tuple((each.x, each.y) for each in site.locations if each.charger)
    return SiteArena(boxes, (), {}, area, size_m / parts, keepout, chargers)


def _with_border(
    floor: FloorGrid, mask: NDArray[np.bool_], outside: bool = False
) -> tuple[NDArray[np.bool_], Point]:
    """Return a mask with a border of one cell, and its lower left corner."""
    x_m, y_m, _ = floor.origin
    padded = np.pad(mask, 1, constant_values=outside)
    return padded, (x_m - floor.resolution, y_m - floor.resolution)


def _boxes(mask: NDArray[np.bool_], corner: Point, cell_m: float) -> tuple[Wall, ...]:
    x_m, y_m = corner
    return tuple(
        Wall(x_m + left * cell_m, y_m + bottom * cell_m, x_m + right * cell_m, y_m + top * cell_m)
        for left, bottom, right, top in _cover(mask)
    )


def _cover(mask: NDArray[np.bool_]) -> Iterator[tuple[int, int, int, int]]:
    """Yield rectangles that cover exactly the set cells; they may overlap, which needs fewer."""
    left_over = mask.copy()
    for row, cells in enumerate(left_over):
        while cells.any():
            column = int(cells.argmax())
            width = _run(mask[row, column:])
            height = _run(mask[row:, column])
            wide = _run(mask[row:, column : column + width].all(axis=1)), width
            tall = height, _run(mask[row : row + height, column:].all(axis=0))
            height, width = max(wide, tall, key=math.prod)
            left_over[row : row + height, column : column + width] = False
            yield column, row, column + width, row + height


def _run(cells: NDArray[np.bool_] | np.bool_) -> int:
    """Return the number of set cells at the start."""
    return cells.size if cells.all() else int(cells.argmin())
