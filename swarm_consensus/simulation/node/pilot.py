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
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from scipy.ndimage import distance_transform_edt
from scipy.sparse import coo_matrix, csr_matrix
from scipy.sparse.csgraph import dijkstra

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.simulation.embedded.arena import Arena
from swarm_consensus.simulation.embedded.physics import LIDAR_RANGE_M, RAYS
from swarm_consensus.simulation.embedded.site_arena import SiteArena
from swarm_consensus.simulation.nav2.course import Velocity

# The side of a cell, and the least distance of a free cell from a wall.
CELL_M = 0.2
CLEAR_M = 0.32
# A site may have narrow doors, so it gets finer cells and less clearance.
SITE_CELL_M = 0.1
SITE_CLEAR_M = 0.26
# On a site with more area than a square of this side, planning on fine cells would be too slow.
SITE_SIDE_M = 35.0
# The number of goals whose shortest paths are cached.
PLANS_KEPT = 64
SPEED_MPS = 0.45
# The turn rate is proportional to the heading error, in rad/s per rad, up to a limit.
TURN_GAIN = 2.5
TURN_MAX_RADPS = 1.8
# The robot aims at the point of its path at this distance.
AHEAD_M = 0.8
# The lane that is checked for obstacles: its length, and half its width, which exceeds the robot's.
LANE_M = 0.6
HALF_WIDTH_M = 0.24
# The robot only turns if an obstacle is this near in front of it.
STOP_M = 0.34
# The radius of the circle on which robots meet.
MEETING_M = 1.0
# Cost factor for a path next to a lidar obstacle, which may block it.
CROWDED = 8.0
# The period of replanning.
PLAN_S = 1.0
# An obstacle that the lidar no longer sees is remembered for this long.
REMEMBERED_S = 30.0
# Assumed width of an obstacle seen from one side.
THING_M = 0.6
# A lidar point this close to a map wall belongs to the wall.
WALL_M = 0.1
_ANGLES = np.arange(RAYS) * (math.tau / RAYS)
# Directions to try, from straight ahead to sideways and backwards.
_TURNS = sorted((n * math.pi / 18 for n in range(-15, 16)), key=abs)


class GridPaths(NamedTuple):
    """The shortest paths from all cells to one goal, in the order of `dijkstra`'s result."""

    # For each cell, the cost of its path; inf if it has none.
    distances_m: NDArray[np.float64]
    # For each cell, the next one on its path; negative at the goal, and without a path.
    next_cells: NDArray[np.int32]


class Map:
    """Occupancy grid of the walls, shared by all robots."""

    def __init__(self, arena: Arena) -> None:
        self._arena = arena
        area = arena.area
        self.area = area
        self._origin = np.asarray([area.left_m, area.bottom_m])
        self._size = np.asarray([area.right_m, area.top_m]) - self._origin
        self._cell_m = CELL_M
        clear_m = CLEAR_M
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
        self._graph = self._neighbour_graph()
        # The paths to recent goals, by cell, the oldest first.
        self._cached_paths: dict[int, GridPaths] = {}

    def _neighbour_graph(self) -> csr_matrix:
        """Return the distances between free cells that share a side or a corner."""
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
        self, x_m: float, y_m: float, to_x_m: float, to_y_m: float, plan: GridPaths | None = None
    ) -> Point:
        """
        Return the next waypoint: AHEAD_M along the path, or the goal itself.

        :param plan: result of `around`; None uses the shortest path on the map.
        """
        goal = self.cell(to_x_m, to_y_m)
        here = self.cell(x_m, y_m)
        paths = self._paths_to(goal) if plan is None else plan
        if not math.isfinite(paths.distances_m[here]):
            return to_x_m, to_y_m
        ahead_m = 0.0
        while ahead_m < AHEAD_M and here != goal:
            after = int(paths.next_cells[here])
            ahead_m += math.dist(self._centres[here], self._centres[after])
            here = after
        if here == goal:
            return to_x_m, to_y_m
        x_m, y_m = self._centres[here]
        return float(x_m), float(y_m)

    def route(self, start: Point, goal: Point, plan: GridPaths) -> list[Point]:
        """Return the waypoints of a plan from `around`, or [] if the goal is unreachable."""
        cells = [self.cell(*start)]
        if not math.isfinite(plan.distances_m[cells[0]]):
            return []
        while plan.next_cells[cells[-1]] >= 0:
            cells.append(int(plan.next_cells[cells[-1]]))
        # Skipping cells hides the stairs of the grid, which the robot does not follow either.
        between = self._centres[cells[2:-1:2]].tolist()
        return [start, *((x_m, y_m) for x_m, y_m in between), goal]

    def way_m(self, x_m: float, y_m: float, to_x_m: float, to_y_m: float) -> float:
        """Return the path length to a position, or inf if it is unreachable."""
        paths = self._paths_to(self.cell(to_x_m, to_y_m))
        return float(paths.distances_m[self.cell(x_m, y_m)])

    def around(self, x_m: float, y_m: float, taken: NDArray[np.bool_]) -> GridPaths:
        """
        Return the paths to a position that avoid occupied cells.

        :param taken: mask of occupied cells, [cells].
        """
        if not taken.any():
            return self._paths_to(self.cell(x_m, y_m))
        crowded = self.near(taken, CLEAR_M)
        graph = self._graph.copy()
        starts = np.repeat(np.arange(len(crowded)), np.diff(graph.indptr))
        graph.data[crowded[starts] | crowded[graph.indices]] *= CROWDED
        return _shortest_paths(graph, self.cell(x_m, y_m))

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
        taken = np.zeros(len(self._centres), np.bool_)
        taken[rows * self.columns + columns] = True
        # A cell is visible if the ray in its direction ends beyond it.
        offsets = self._centres - (x_m, y_m)
        bearings = np.arctan2(offsets[:, 1], offsets[:, 0]) - yaw
        rays = np.rint(bearings / (math.tau / RAYS)).astype(np.int64) % RAYS
        visible = np.hypot(*offsets.T) < scan[rays] - CELL_M
        return taken, visible & ~self.near(taken, THING_M)

    def _paths_to(self, goal: int) -> GridPaths:
        """Return the shortest paths to a cell."""
        cache = self._cached_paths
        if goal not in cache:
            if len(cache) >= PLANS_KEPT:
                del cache[next(iter(cache))]
            cache[goal] = _shortest_paths(self._graph, goal)
        return cache[goal]

    def meeting_place(self, number: int, count: int) -> Point:
        """Return the position of robot `number` of `count` around the centre, where rooms meet."""
        angle = math.tau * number / count
        x_m, y_m = self._origin + self._size / 2
        cell = self.cell(x_m + MEETING_M * math.cos(angle), y_m + MEETING_M * math.sin(angle))
        x_m, y_m = self._centres[cell]
        return float(x_m), float(y_m)


def _shortest_paths(graph: csr_matrix, goal: int) -> GridPaths:
    return GridPaths(*dijkstra(graph, directed=False, indices=goal, return_predecessors=True))


class Pilot:
    """
    Controller that drives one robot by the map and avoids recently seen obstacles.

    An obstacle adds cost but never blocks a path: it may have moved, or leave a gap.
    """

    def __init__(self, ways: Map) -> None:
        self._map = ways
        # Time of the last lidar hit in each cell.
        self._seen_s = np.full(len(ways.free), -math.inf)
        # The newest goal, the paths to it, and when they were planned.
        self._place: Point | None = None
        self._plan: GridPaths | None = None
        self._planned_s = -math.inf

    def drive(self, pose: Pose, place: Point, scan: NDArray[np.float64], now_s: float) -> Velocity:
        """Return the linear (m/s) and angular (rad/s) velocity towards a goal."""
        if place != self._place or now_s - self._planned_s >= PLAN_S:
            self._place = place
            self._planned_s = now_s
            hit, free = self._map.seen(pose, scan)
            self._seen_s[free] = -math.inf
            self._seen_s[hit] = now_s
            self._plan = self._map.around(*place, taken=now_s - self._seen_s < REMEMBERED_S)
        x_m, y_m, _ = pose
        return steer(pose, self._map.aim(x_m, y_m, *place, plan=self._plan), scan)

    def route(self, start: Point) -> list[Point]:
        """Return the waypoints from a position to the newest goal; [] if there are none."""
        if self._place is None or self._plan is None:
            return []
        return self._map.route(start, self._place, self._plan)


def steer(pose: Pose, aim: Point, scan: NDArray[np.float64]) -> Velocity:
    """
    Return the linear (m/s) and angular (rad/s) velocity to reach `aim` without collision.

    :param scan: lidar ranges, shape (RAYS,), in m.
    """
    x_m, y_m, yaw = pose
    aim_x_m, aim_y_m = aim
    bearing = math.remainder(math.atan2(aim_y_m - y_m, aim_x_m - x_m) - yaw, math.tau)
    way_m = math.dist(aim, (x_m, y_m))
    # The near lidar points in the robot's frame.
    near = scan < min(LIDAR_RANGE_M, LANE_M + HALF_WIDTH_M)
    xs = scan[near] * np.cos(_ANGLES[near])
    ys = scan[near] * np.sin(_ANGLES[near])
    lane_m = min(LANE_M, max(way_m, STOP_M))
    for turn in _TURNS:
        if _is_lane_free(xs, ys, bearing + turn, lane_m):
            heading = math.remainder(bearing + turn, math.tau)
            break
    else:
        # No direction is free, so the robot turns on the spot.
        return 0.0, 1.0
    turn_radps = max(-TURN_MAX_RADPS, min(TURN_MAX_RADPS, TURN_GAIN * heading))
    if not _is_lane_free(xs, ys, 0.0, STOP_M):
        return 0.0, turn_radps
    # The robot slows down while it faces off its heading, and near its aim.
    alignment = max(0.0, math.cos(heading)) ** 2
    return SPEED_MPS * alignment * min(1.0, 0.3 + way_m), turn_radps


def _is_lane_free(
    xs: NDArray[np.float64], ys: NDArray[np.float64], direction: float, length_m: float
) -> bool:
    """Return whether the lane in a direction is free of points."""
    along_m = xs * math.cos(direction) + ys * math.sin(direction)
    across_m = -xs * math.sin(direction) + ys * math.cos(direction)
    in_lane = (along_m > 0.0) & (along_m < length_m) & (np.abs(across_m) < HALF_WIDTH_M)
    return not in_lane.any()
