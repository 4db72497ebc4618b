"""
The arena layout: known walls, unknown objects and start poses.

All coordinates are in metres in one frame: x right and y up as seen from above (REP-103), with the
origin in the lower left corner.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import astuple
import math
from random import Random

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.occupancy import grid_of_walls
from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.values import value

LABELS = ('crate', 'barrel', 'ball', 'cone')
WIDTH_M = 10.0
HEIGHT_M = 8.0
WALL_M = 0.1
# Minimum distance between objects and from walls, so that robots can pass.
APART_M = 1.3
FROM_WALL_M = 0.7
# Minimum distance between the starts of robots, and of a start from a wall.
START_APART_M = 0.7
START_FROM_WALL_M = 0.5
# Radius in which a robot turns, plus a margin.
ROBOT_M = 0.2
# The length of a screen, and its distance from the centre of the object that it hides.
SCREEN_M = 0.7
SCREEN_AWAY_M = 0.4
TRIES_MAX = 10_000

OBJECTS_MAX = 12
ROBOTS_MAX = 20


@value
class Wall:
    """The rectangular footprint of a wall."""

    left_m: float
    bottom_m: float
    right_m: float
    top_m: float

    def contains(self, x_m: float, y_m: float) -> bool:
        """Return whether a point is inside the rectangle."""
        return self.left_m < x_m < self.right_m and self.bottom_m < y_m < self.top_m

    @property
    def centre(self) -> Point:
        """Return the centre of the rectangle."""
        return (self.left_m + self.right_m) / 2, (self.bottom_m + self.top_m) / 2

    @property
    def side_m(self) -> float:
        """Return the length of the longer side."""
        return max(self.right_m - self.left_m, self.top_m - self.bottom_m)


AREA = Wall(0.0, 0.0, WIDTH_M, HEIGHT_M)


@value
class Thing:
    """
    An object to find.

    :param label: one of LABELS.
    :param yaw: orientation, in rad.
    :param color: red, green, blue, 0..1; independent of the label.
    :param moves: whether `Physics.move` can move it.
    """

    label: str
    x_m: float
    y_m: float
    yaw: float
    color: tuple[float, float, float]
    moves: bool = False


@value
class Arena:
    """
    The initial state of a world.

    :param starts: x, y in m and yaw in rad of each robot, by its name.
    :param area: the rectangle in which robots can navigate.
    """

    walls: tuple[Wall, ...]
    things: tuple[Thing, ...]
    starts: dict[str, Pose]
    area: Wall = AREA

    def grid(self) -> tuple[NDArray[np.int8], float]:
        """Return the walls as the cells of an occupancy grid, and their size in m."""
        return grid_of_walls(map(astuple, self.walls), astuple(self.area))

    def wall_distance(self, points: NDArray[np.float64]) -> NDArray[np.float64]:
        """
        Return each point's distance to the nearest wall, in m; 0 inside a wall.

        :param points: shape (n, 2).
        """
        nearest = np.full(len(points), np.inf)
        for wall in self.walls:
            across = np.maximum(wall.left_m - points[:, 0], points[:, 0] - wall.right_m)
            along = np.maximum(wall.bottom_m - points[:, 1], points[:, 1] - wall.top_m)
            outside = np.hypot(np.maximum(across, 0.0), np.maximum(along, 0.0))
            nearest = np.minimum(nearest, outside)
        return nearest

    def walls_between(self, a: Point, b: Point) -> int:
        """Return how many walls the line between two positions crosses."""
        return sum(_crosses(a, b, wall) for wall in self.walls)


def rooms() -> tuple[Wall, ...]:
    """Return the outer walls and the walls between the four rooms, with doorways."""
    outer = (
        Wall(0, 0, WIDTH_M, WALL_M),
        Wall(0, HEIGHT_M - WALL_M, WIDTH_M, HEIGHT_M),
        Wall(0, 0, WALL_M, HEIGHT_M),
        Wall(WIDTH_M - WALL_M, 0, WIDTH_M, HEIGHT_M),
    )
    return (
        *outer,
        Wall(4.4, 0.0, 4.5, 2.2),
        Wall(5.6, 5.6, 5.7, 8.0),
        Wall(0.0, 4.6, 2.2, 4.7),
        Wall(7.6, 3.4, 10.0, 3.5),
        Wall(3.8, 4.6, 5.0, 4.7),
    )


def draw(
    seed: int,
    robots: tuple[str, ...],
    objects: int,
    starts: Sequence[tuple[float, float, float]] = (),
    *,
    in_reach: Callable[[Point, Point], bool] | None = None,
    moving: int = 0,
    hidden: int = 0,
) -> Arena:
    """
    Generate a random arena.

    :param starts: start pose of each robot, x, y in m and yaw in rad; () chooses them at random.
    :param in_reach: whether two positions are in radio range; each random start is in range of an
        earlier one. None allows any position.
    :param moving: number of movable objects.
    :param hidden: up to this many objects get a screen.
    :raises ValueError: the robots or objects do not fit, or a start pose is invalid.
    """
    if not 1 <= len(robots) <= ROBOTS_MAX:
        raise ValueError(f'the area takes 1 to {ROBOTS_MAX} robots, not {len(robots)}')
    if not 1 <= objects <= OBJECTS_MAX:
        raise ValueError(f'the area takes 1 to {OBJECTS_MAX} objects, not {objects}')
    if not 0 <= moving <= objects:
        raise ValueError(f'moving is {moving}, but there are {objects} objects')
    random = Random(f'{seed}/arena')
    empty = Arena(rooms(), (), {})
    places = checked_starts(empty, robots, starts)
    things = []
    for number in range(objects):
        places.append(_place(random, empty, places, APART_M, FROM_WALL_M))
        things.append(random_thing(random, number, places[-1], number < moving))
    empty = Arena((*empty.walls, *map(_screen, things[:hidden])), (), {})
    if starts:
        return Arena(empty.walls, tuple(things), dict(zip(robots, starts, strict=True)))
    drawn: dict[str, tuple[float, float, float]] = {}

    def with_the_others(place: Point) -> bool:
        if in_reach is None or not drawn:
            return True
        return any(in_reach((x_m, y_m), place) for x_m, y_m, _ in drawn.values())

    for robot in robots:
        x_m, y_m = _place(random, empty, places, START_APART_M, START_FROM_WALL_M, with_the_others)
        places.append((x_m, y_m))
        drawn[robot] = (x_m, y_m, random.uniform(-math.pi, math.pi))
    return Arena(empty.walls, tuple(things), drawn)


def _screen(thing: Thing) -> Wall:
    """Return a short wall on the side of an object that faces the middle of the arena."""
    x_m = thing.x_m
    y_m = thing.y_m
    across = WALL_M / 2
    along = SCREEN_M / 2
    right_m = WIDTH_M / 2 - x_m
    up_m = HEIGHT_M / 2 - y_m
    if abs(right_m) > abs(up_m):
        x_m += math.copysign(SCREEN_AWAY_M, right_m)
        return Wall(x_m - across, y_m - along, x_m + across, y_m + along)
    y_m += math.copysign(SCREEN_AWAY_M, up_m)
    return Wall(x_m - along, y_m - across, x_m + along, y_m + across)


def random_thing(random: Random, number: int, place: Point, moves: bool = False) -> Thing:
    """Return an object of random colour and orientation; the labels take turns."""
    color = (random.random(), random.random(), random.random())
    yaw = random.uniform(-math.pi, math.pi)
    return Thing(LABELS[number % len(LABELS)], *place, yaw, color, moves)


def checked_starts(arena: Arena, robots: tuple[str, ...], starts: Sequence[Pose]) -> list[Point]:
    """Validate the start poses and return their positions."""
    if not starts:
        return []
    if len(starts) != len(robots):
        raise ValueError(f'there are {len(robots)} robots, and {len(starts)} starts')
    places: list[Point] = []
    for robot, (x_m, y_m, _) in zip(robots, starts, strict=True):
        if not arena.area.contains(x_m, y_m):
            left, bottom, right, top = astuple(arena.area)
            raise ValueError(
                f'{robot} begins at {x_m:g}, {y_m:g}, outside the area of '
                f'{right - left:g} m x {top - bottom:g} m that begins at {left:g}, {bottom:g}'
            )
        if arena.wall_distance(np.asarray([(x_m, y_m)]))[0] < ROBOT_M:
            raise ValueError(f'{robot} begins at {x_m:g}, {y_m:g}, within {ROBOT_M:g} m of a wall')
        for other, place in zip(robots, places, strict=False):
            if math.dist(place, (x_m, y_m)) < 2 * ROBOT_M:
                raise ValueError(f'{robot} begins within {2 * ROBOT_M:g} m of {other}')
        places.append((x_m, y_m))
    return places


def _place(
    random: Random,
    arena: Arena,
    taken: list[Point],
    apart_m: float,
    from_wall_m: float,
    suits: Callable[[Point], bool] = lambda place: True,
) -> Point:
    for _ in range(TRIES_MAX):
        place = random.uniform(0.0, WIDTH_M), random.uniform(0.0, HEIGHT_M)
        if arena.wall_distance(np.asarray([place]))[0] < from_wall_m:
            continue
        if all(math.dist(place, other) >= apart_m for other in taken) and suits(place):
            return place
    raise ValueError(f'there is no room for {len(taken) + 1} robots and objects')


def _crosses(a: Point, b: Point, wall: Wall) -> bool:
    """Return whether a line segment intersects a rectangle (Liang and Barsky, 1984)."""
    # The part of the segment that is within the bounds so far, as shares of its length.
    first = 0.0
    last = 1.0
    for start, way, low, high in (
        (a[0], b[0] - a[0], wall.left_m, wall.right_m),
        (a[1], b[1] - a[1], wall.bottom_m, wall.top_m),
    ):
        if way == 0.0:
            if not low <= start <= high:
                return False
            continue
        enters, leaves = sorted(((low - start) / way, (high - start) / way))
        first = max(first, enters)
        last = min(last, leaves)
    return first <= last
