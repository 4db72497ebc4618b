"""A path of Nav2's planner, followed by one of the controllers of `follow_path`. No ROS."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import pairwise
import math

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.simulation.nav2.course import Velocity
from swarm_consensus.simulation.nav2.given_path import TOLERATED_S, GivenPath


class ControlledPath:
    """
    Implements `PlannedPath`. It is replaced once a second, so only its beginning is dense.

    :param controller: has that beginning.
    :param rest: the points after it.
    """

    def __init__(self, controller: GivenPath, rest: Sequence[Point], now_s: float) -> None:
        self.controller = controller
        self._rest = controller.end, *rest
        self._rest_m = sum(math.dist(*step) for step in pairwise(self._rest))
        self.end = self._rest[-1]
        self.left_m = controller.left_m + self._rest_m
        # When the controller last had a free way.
        self._free_s = now_s

    @property
    def waypoints(self) -> tuple[Point, ...]:
        """The points that are not passed yet."""
        return *self.controller.waypoints, *self._rest[1:]

    def steer(self, pose: Pose, now_s: float) -> Velocity | None:
        x_m, y_m, _ = pose
        self.controller.locate((x_m, y_m))
        self.left_m = self.controller.left_m + self._rest_m
        velocity = self.controller.steer(pose, now_s)
        if velocity is None:
            return None if now_s - self._free_s > TOLERATED_S else (0.0, 0.0)
        self._free_s = now_s
        return velocity
