"""
Navigation of one robot to a goal, around map walls and lidar obstacles. No ROS.

The path is the shortest on a grid of the map (Dijkstra, 1959, from scipy). Lidar obstacles other
than walls add cost, so the robot detours around blockages. At each step it takes the free direction
closest to the path, like the vector field histogram (Borenstein and Koren, 1991), but on the raw
lidar points.
"""

from __future__ import annotations

from dataclasses import replace
import math

import numpy as np
from numpy.typing import NDArray
from scipy.ndimage import distance_transform_edt
from scipy.sparse import coo_matrix, csr_matrix
from scipy.sparse.csgraph import dijkstra

from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M, RAYS
from swarm_consensus.simulation.embedded.site_arena import SiteArena

CELL_M, CLEAR_M = 0.2, 0.32
# A site may have narrow doors. It gets finer cells unless planning on them would be too slow.
SITE_CELL_M, SITE_CLEAR_M, SITE_SIDE_M = 0.1, 0.26, 35.0
PLANS_KEPT = 64
SPEED_MPS = 0.45
# Look-ahead distances for aiming and for obstacle checks; the checked lane is wider than the robot.
AHEAD_M, LOOK_M, HALF_WIDTH_M = 0.8, 0.6, 0.24
STOP_M = 0.34
MEETING_M = 1.0
# Cost factor for a path next to a lidar obstacle, which may block it.
CROWDED = 8.0
# Replanning period, and how long an obstacle is remembered once out of sight.
PLAN_S, REMEMBERED_S = 1.0, 30.0
# Assumed width of an obstacle seen from one side.
THING_M = 0.6
# A lidar point this close to a map wall belongs to the wall.
WALL_M = 0.1
_ANGLES = np.arange(RAYS) * (math.tau / RAYS)
# Directions to try, from straight ahead to sideways and backwards.
_TURNS = sorted((n * math.pi / 18 for n in range(-15, 16)), key=abs)

# For each cell: the distance to the goal and the next cell on the path.
Plan = tuple[NDArray[np.float64], NDArray[np.int32]]


class Map:
    """Occupancy grid of the walls, shared by all robots."""

    def __init__(self, arena: Arena) -> None:
        self._arena = arena
        self.area = area = arena.area
        self._origin = np.asarray([area.left_m, area.bottom_m])
        self._size = np.asarray([area.right_m, area.top_m]) - self._origin
        self._cell_m, clear_m = CELL_M, CLEAR_M
        if isinstance(arena, SiteArena):
            clear_m = SITE_CLEAR_M
            self._cell_m = SITE_CELL_M if math.prod(self._size) <= SITE_SIDE_M**2 else CELL_M
            if arena.keepout:
                arena = replace(arena, walls=arena.walls + arena.keepout)
        self.columns, self.rows = (round(side / self._cell_m) for side in self._size)
        x, y = np.meshgrid(np.arange(self.columns), np.arange(self.rows))
        centres = (np.stack([x.reshape(-1), y.reshape(-1)], axis=1) + 0.5) * self._cell_m
        self._centres: NDArray[np.float64] = centres + self._origin
        self.free: NDArray[np.bool_] = np.asarray(arena.wall_distance(self._centres) > clear_m)
        self._graph = self._linked()
        self._ways: dict[int, Plan] = {}

    def _linked(self) -> csr_matrix:
        index = np.arange(self.columns * self.rows).reshape(self.rows, self.columns)
        pairs = []
        for down, right in ((0, 1), (1, 0), (1, 1), (1, -1)):
            one = index[: self.rows - down, max(0, -right) : self.columns - max(0, right)]
            other = index[down:, max(0, right) : self.columns + min(0, right)]
            pairs.append(np.stack([one.reshape(-1), other.reshape(-1)], axis=1))
        links = np.concatenate(pairs)
        links = links[self.free[links].all(axis=1)]
        lengths = np.linalg.norm(self._centres[links[:, 0]] - self._centres[links[:, 1]], axis=1)
        size = self.columns * self.rows
        return coo_matrix((lengths, (links[:, 0], links[:, 1])), shape=(size, size)).tocsr()

    def cell(self, x_m: float, y_m: float) -> int:
        """Return the free cell nearest to a position."""
        if isinstance(self._arena, SiteArena):
            # The search below is slow on a large map.
            column, row = ((x_m, y_m) - self._origin) // self._cell_m
            inside = 0 <= column < self.columns and 0 <= row < self.rows
            if inside and self.free[cell := int(row * self.columns + column)]:
                return cell
        apart = np.hypot(self._centres[:, 0] - x_m, self._centres[:, 1] - y_m)
        apart[~self.free] = np.inf
        return int(apart.argmin())

    def to_free_m(self, x_m: float, y_m: float) -> float:
        """Return the distance from a position to the nearest free cell."""
        return math.dist(self._centres[self.cell(x_m, y_m)], (x_m, y_m))

    def aim(
        self, x_m: float, y_m: float, to_x_m: float, to_y_m: float, plan: Plan | None = None
    ) -> tuple[float, float]:
        """
        Return the next waypoint: AHEAD_M along the path, or the goal itself.

        :param plan: result of `around`; None uses the shortest path on the map.
        """
        goal, here = self.cell(to_x_m, to_y_m), self.cell(x_m, y_m)
        distances, previous = self._to(goal) if plan is None else plan
        if not math.isfinite(distances[here]):
            return to_x_m, to_y_m
        ahead_m = 0.0
        while ahead_m < AHEAD_M and here != goal:
            after = int(previous[here])
            ahead_m += math.dist(self._centres[here], self._centres[after])
            here = after
        if here == goal:
            return to_x_m, to_y_m
        x_m, y_m = self._centres[here]
        return float(x_m), float(y_m)

    def route(self, start: Point, goal: Point, plan: Plan) -> list[Point]:
        """Return the waypoints of a plan from `around`, or [] if the goal is unreachable."""
        distances, previous = plan
        cells = [self.cell(*start)]
        if not math.isfinite(distances[cells[0]]):
            return []
        while previous[cells[-1]] >= 0:
            cells.append(int(previous[cells[-1]]))
        # Skipping cells hides the stairs of the grid, which the robot does not follow either.
        return [start, *((x_m, y_m) for x_m, y_m in self._centres[cells[2:-1:2]].tolist()), goal]

    def way_m(self, x_m: float, y_m: float, to_x_m: float, to_y_m: float) -> float:
        """Return the path length to a position, or inf if it is unreachable."""
        distances, _ = self._to(self.cell(to_x_m, to_y_m))
        return float(distances[self.cell(x_m, y_m)])

    def around(self, x_m: float, y_m: float, taken: NDArray[np.bool_]) -> Plan:
        """
        Return the paths to a position that avoid occupied cells.

        :param taken: mask of occupied cells, [cells].
        """
        if not taken.any():
            return self._to(self.cell(x_m, y_m))
        crowded = self.near(taken, CLEAR_M)
        graph = self._graph.copy()
        starts = np.repeat(np.arange(len(crowded)), np.diff(graph.indptr))
        graph.data[crowded[starts] | crowded[graph.indices]] *= CROWDED
        found: Plan = dijkstra(
            graph, directed=False, indices=self.cell(x_m, y_m), return_predecessors=True
        )
        return found

    def near(self, taken: NDArray[np.bool_], reach_m: float) -> NDArray[np.bool_]:
        """Return a mask of the cells within `reach_m` of an occupied cell."""
        if not taken.any():
            return taken
        apart_m = distance_transform_edt(~taken.reshape(self.rows, self.columns), self._cell_m)
        return np.asarray(apart_m.reshape(-1) < reach_m)

    def seen(
        self, pose: Pose, scan: NDArray[np.float64]
    ) -> tuple[NDArray[np.bool_], NDArray[np.bool_]]:
        """
        Return masks of the cells where the lidar sees non-wall obstacles and free space.

        Cells next to an obstacle do not count as free: its hidden part may occupy them.

        :param scan: shape (RAYS,), in m.
        """
        x_m, y_m, yaw = pose
        hit = scan < LIDAR_RANGE_M
        angles = yaw + _ANGLES[hit]
        points = np.stack((np.cos(angles), np.sin(angles)), axis=1) * scan[hit, None] + (x_m, y_m)
        points = points[self._arena.wall_distance(points) > WALL_M]
        cells = ((points - self._origin) / self._cell_m).astype(np.int64)
        columns, rows = np.clip(cells, 0, (self.columns - 1, self.rows - 1)).T
        ways = self._centres - (x_m, y_m)
        turned = np.arctan2(ways[:, 1], ways[:, 0]) - yaw
        rays = np.rint(turned / (math.tau / RAYS)).astype(np.int64) % RAYS
        taken = np.zeros(len(self._centres), np.bool_)
        taken[rows * self.columns + columns] = True
        overlooked = np.hypot(*ways.T) < scan[rays] - CELL_M
        return taken, overlooked & ~self.near(taken, THING_M)

    def _to(self, goal: int) -> Plan:
        """Return the shortest paths to a cell."""
        if goal not in self._ways:
            if len(self._ways) >= PLANS_KEPT:
                del self._ways[next(iter(self._ways))]
            self._ways[goal] = dijkstra(
                self._graph, directed=False, indices=goal, return_predecessors=True
            )
        return self._ways[goal]

    def meeting_place(self, number: int, count: int) -> tuple[float, float]:
        """Return the position of robot `number` of `count` around the centre, where rooms meet."""
        angle = math.tau * number / count
        x_m, y_m = self._origin + self._size / 2
        x_m, y_m = x_m + MEETING_M * math.cos(angle), y_m + MEETING_M * math.sin(angle)
        centre = self._centres[self.cell(x_m, y_m)]
        return float(centre[0]), float(centre[1])


class Pilot:
    """
    Controller that drives one robot by the map and avoids recently seen obstacles.

    An obstacle adds cost but never blocks a path: it may have moved, or leave a gap.
    """

    def __init__(self, ways: Map) -> None:
        self._map = ways
        # Time of the last lidar hit in each cell.
        self._seen_s = np.full(len(ways.free), -math.inf)
        self._place = (math.nan, math.nan)
        self._planned_s = -math.inf
        self._plan: Plan | None = None

    def drive(
        self, pose: Pose, place: tuple[float, float], scan: NDArray[np.float64], now_s: float
    ) -> tuple[float, float]:
        """Return the linear (m/s) and angular (rad/s) velocity towards a goal."""
        if place != self._place or now_s - self._planned_s >= PLAN_S:
            self._place, self._planned_s = place, now_s
            hit, free = self._map.seen(pose, scan)
            self._seen_s[free] = -math.inf
            self._seen_s[hit] = now_s
            self._plan = self._map.around(*place, now_s - self._seen_s < REMEMBERED_S)
        return steer(pose, self._map.aim(*pose[:2], *place, self._plan), scan)

    def route(self, start: Point) -> list[Point]:
        """Return the waypoints from a position to the newest goal; [] if there are none."""
        return [] if self._plan is None else self._map.route(start, self._place, self._plan)


def steer(pose: Pose, aim: tuple[float, float], scan: NDArray[np.float64]) -> tuple[float, float]:
    """
    Return the linear (m/s) and angular (rad/s) velocity to reach `aim` without collision.

    :param scan: lidar ranges, shape (RAYS,), in m.
    """
    bearing = math.remainder(math.atan2(aim[1] - pose[1], aim[0] - pose[0]) - pose[2], math.tau)
    near = scan < min(LIDAR_RANGE_M, LOOK_M + HALF_WIDTH_M)
    x, y = scan[near] * np.cos(_ANGLES[near]), scan[near] * np.sin(_ANGLES[near])
    way_m = math.dist(aim, pose[:2])
    for turn in _TURNS:
        if _free(x, y, bearing + turn, min(LOOK_M, max(way_m, STOP_M))):
            heading = math.remainder(bearing + turn, math.tau)
            break
    else:
        return 0.0, 1.0
    ahead = max(0.0, math.cos(heading)) ** 2
    if not _free(x, y, 0.0, STOP_M):
        ahead = 0.0
    return SPEED_MPS * ahead * min(1.0, 0.3 + way_m), max(-1.8, min(1.8, 2.5 * heading))


def _free(x: NDArray[np.float64], y: NDArray[np.float64], way: float, to_m: float) -> bool:
    """Return whether the lane in a direction is free of points."""
    along = x * math.cos(way) + y * math.sin(way)
    across = -x * math.sin(way) + y * math.cos(way)
    return not bool(((along > 0.0) & (along < to_m) & (np.abs(across) < HALF_WIDTH_M)).any())
