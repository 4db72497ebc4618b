"""The body and the sensors of a simulated robot, without physics."""

from __future__ import annotations

import math
from random import Random

from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.simulation.embedded.battery import Battery
from swarm_consensus.simulation.fleet.floor import SharedFloor
from swarm_consensus.simulation.nav2.course import Velocity, advance

# Limits of acceleration and braking, in m/s² and rad/s².
ACCELERATION = 1.0, 3.2
# The localization error is renewed over this driven distance.
NOISE_LENGTH_M = 2.0
# The lidar sees other robots this far, as Nav2's obstacle layer does by default.
SIGHT_M = 2.5
# The gaps that a robot keeps to walls and to other robots.
WALL_GAP_M, ROBOT_GAP_M = 0.04, 0.1


class KinematicBody:
    """
    A round differential drive. It cannot enter walls or other bodies, and records each contact.

    :param noise_m: standard deviation of the localization error on each axis.
    :ivar at: the true pose.
    :ivar lidar_works: set it to False to inject a dead lidar.
    """

    def __init__(
        self, floor: SharedFloor, start: Pose, battery: Battery, noise_m: float, random: Random
    ) -> None:
        self.floor, self.at, self.battery = floor, start, battery
        self.velocity: Velocity = (0.0, 0.0)
        self.driven_m = 0.0
        self.lidar_works = True
        self._noise_m, self._random = noise_m, random
        self._error = random.gauss(0.0, noise_m), random.gauss(0.0, noise_m)
        self._wall_m = floor.wall_m(start[:2])

    @property
    def estimate(self) -> Pose:
        """The pose according to the robot's localization."""
        return self.at[0] + self._error[0], self.at[1] + self._error[1], self.at[2]

    def move(self, command: Velocity, duration_s: float) -> None:
        """Follow a velocity command for a short time; against an obstacle, only turn."""
        linear, angular = (
            now + max(-limit * duration_s, min(limit * duration_s, wanted - now))
            for now, wanted, limit in zip(
                self.velocity,
                (0.0, 0.0) if self.battery.empty else command,
                ACCELERATION,
                strict=True,
            )
        )
        x_m, y_m, yaw = advance(self.at, (linear, angular), duration_s)
        if linear:
            wall_m = self.floor.wall_m((x_m, y_m))
            if self._hits((x_m, y_m), wall_m):
                x_m, y_m, linear = *self.at[:2], 0.0
            else:
                self._wall_m = wall_m
                self._drift(abs(linear) * duration_s)
        self.at, self.velocity = (x_m, y_m, yaw), (linear, angular)

    def sees(self) -> list[Point]:
        """Return the positions of the robots in range and in sight of the lidar."""
        here = self.at[:2]
        near = self.floor.near(self, SIGHT_M) if self.lidar_works else ()
        return [each.at[:2] for each in near if self.floor.walls.in_sight(here, each.at[:2])]

    def is_clear(self, yaw: float, way_m: float) -> bool:
        """Return whether a short, straight drive keeps the gaps or does not narrow them."""
        (x_m, y_m), radius_m = self.at[:2], self.floor.radius_m
        cos, sin, apart_m = math.cos(yaw), math.sin(yaw), 2 * radius_m + ROBOT_GAP_M
        for other in self.floor.near(self, way_m + apart_m):
            dx, dy = other.at[0] - x_m, other.at[1] - y_m
            along_m = min(way_m, dx * cos + dy * sin)
            if along_m > 0.0 and math.hypot(dx - along_m * cos, dy - along_m * sin) < apart_m:
                return False
        least_m = min(self._wall_m, radius_m + WALL_GAP_M)
        return self._wall_m - way_m > least_m or all(
            self.floor.wall_m((x_m + ahead_m * cos, y_m + ahead_m * sin)) >= least_m
            for ahead_m in (way_m / 5, way_m * 3 / 5)
        )

    def _hits(self, place: Point, wall_m: float) -> bool:
        floor, radius_m = self.floor, self.floor.radius_m
        hit = floor.touch(self, None, wall_m - radius_m) and wall_m < self._wall_m
        for other in floor.near(self, 2 * radius_m + 1.0):
            apart_m = math.dist(place, other.at[:2])
            if floor.touch(self, other, apart_m - 2 * radius_m):
                hit |= apart_m < math.dist(self.at[:2], other.at[:2])
        return hit

    def _drift(self, way_m: float) -> None:
        """Change the localization error, which is constant at rest as with AMCL."""
        self.driven_m += way_m
        kept = math.exp(-way_m / NOISE_LENGTH_M)
        x_m, y_m = (
            self._random.gauss(kept * each, self._noise_m * math.sqrt(1.0 - kept**2))
            for each in self._error
        )
        self._error = x_m, y_m
