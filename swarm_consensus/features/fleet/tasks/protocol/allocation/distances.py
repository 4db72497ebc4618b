"""Distances between robots and tasks; without a site they are straight lines."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.types import Point3
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.site.blockages import Blockage, BlockedFloor, titles_of
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    NUMBER_MAX,
    Task,
    Worker,
    destination_of,
)

# Returns the distances in m between one position and many.
DistanceRow = Callable[[Point3], NDArray[np.float64]]
# The distance where there is no path. It exceeds every range, and unlike inf it causes no NaN.
NO_PATH_M = 1e12


class DistancesPending(Exception):
    """The work limit is reached. The results so far are cached, so a retry makes progress."""


@value
class Obstruction:
    """The blockages that may keep a robot from one place of a task."""

    causes: tuple[Blockage, ...]
    place: Point3

    @property
    def text(self) -> str:
        """The obstruction as a reason."""
        return f'{titles_of(self.causes)} blocks the way to {shown(self.place)}'

    @property
    def standing_robots(self) -> list[str]:
        """The causes that are robots which stand for long."""
        return [each.name for each in self.causes if each.is_standing_robot]


class TaskDistances:
    """
    Straight-line distances.

    :ivar digest: identifies the map; '' if there is none.
    """

    digest = ''

    def limited(self, factor: int = 1) -> AbstractContextManager[None]:
        """Return a context in which methods raise `DistancesPending` after too much work."""
        return nullcontext()

    def of_robot(self, robot: str) -> TaskDistances:
        """Return the distances for a robot, which may have another size than this one."""
        return self

    @property
    def unblocked(self) -> TaskDistances:
        """The distances that ignore all blockages."""
        return self

    def block(self, blocked: BlockedFloor | None) -> bool:
        """Lead all paths around some floor; return whether that is a change."""
        return False

    def unblocked_copy(self) -> TaskDistances:
        """Return distances for which other floor can be blocked."""
        return self

    def is_blocked(self, worker: Worker, task: Task) -> bool:
        """Return whether blocked floor keeps a robot from a task that it could reach."""
        return False

    def obstruction(self, worker: Worker, task: Task) -> Obstruction | None:
        """Return the causes if `is_blocked`, which may cost a search."""
        return None

    def between(self, start: Point3, goal: Point3) -> float:
        """Return the distance in m, or NO_PATH_M."""
        return math.dist(start, goal)

    def connected(self, start: Point3, goal: Point3) -> bool:
        """Return whether there is a path."""
        return True

    def rows(self, positions: NDArray[np.float64], inbound: bool) -> DistanceRow:
        """Return the distances from a position to `positions`, or from them if `inbound`."""
        return lambda position: np.sqrt(np.square(positions - position).sum(axis=1))

    def trim(self, tasks: int) -> None:
        """Limit the caches to what this many tasks need; they fill up with past robot positions."""

    def obstacle(self, task: Task) -> str:
        """Return why a task is unreachable wherever the robots are, or ''."""
        return ''

    def way_m(self, worker: Worker, task: Task) -> float:
        """Return the distance from a robot to the place where a task starts, or an estimate."""
        own = self.of_robot(worker.robot)
        start = position(worker)
        goal = position(task)
        # A robot may hold a task to which its own map has no path.
        return own.between(start, goal) if own.connected(start, goal) else math.dist(start, goal)

    def trip_m(self, task: Task) -> float:
        """Return the distance from the start of a task to its end."""
        start = position(task)
        end = end_position(task)
        return 0.0 if start == end else self.between(start, end)

    def total_m(self, worker: Worker, task: Task) -> float:
        """Return the distance that a robot drives for a task."""
        return self.way_m(worker, task) + self.of_robot(worker.robot).trip_m(task)

    def has_path(self, worker: Worker, task: Task) -> bool:
        """Return whether a robot can get to the start of a task, and from there to its end."""
        own = self.of_robot(worker.robot)
        start = position(task)
        return own.connected(position(worker), start) and own.connected(start, end_position(task))

    def in_range(self, worker: Worker, task: Task) -> bool:
        """Return whether a robot has a path to a task, and enough range."""
        if not self.has_path(worker, task):
            return False
        if self.digest and worker.range_m >= NUMBER_MAX:
            # The range is unlimited, so the costly search for the path is not needed.
            return True
        return self.total_m(worker, task) <= worker.range_m

    def in_time(self, worker: Worker, task: Task, now_ms: int) -> bool:
        """Return whether a robot that sets off now meets a task's closing time and deadline."""
        if not (task.closes_ms or task.deadline_ms):
            return True
        begin_ms = now_ms + MS_PER_S * self.way_m(worker, task) / worker.speed_mps
        trip_m = self.of_robot(worker.robot).trip_m(task)
        duration_s = task.work / worker.rate + trip_m / worker.speed_mps
        return task.allows(begin_ms, begin_ms + MS_PER_S * duration_s)


STRAIGHT = TaskDistances()


def position(of: Task | Worker) -> Point3:
    """Return where a robot is, or where a task starts."""
    return of.x_m, of.y_m, of.z_m


def end_position(task: Task) -> Point3:
    """Return where a task leaves its robot."""
    return destination_of(task) or position(task)


def shown(point: Point3) -> str:
    """Return a position as text."""
    x_m, y_m, _ = point
    return f'({x_m:.2f}, {y_m:.2f})'
