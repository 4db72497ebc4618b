"""The body and the sensors of a simulated robot, without physics."""

from __future__ import annotations

import math
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.features.routes.driving.scan import FloorScan
from swarm_consensus.simulation.embedded.battery import Battery
from swarm_consensus.simulation.fleet.floor import SharedFloor, cast_rays, position_of
from swarm_consensus.simulation.nav2.course import Velocity, advance
from swarm_consensus.simulation.nav2.localization import Localization
from swarm_consensus.simulation.nav2.model import REST


class AccelerationLimits(NamedTuple):
    """The limits of acceleration and braking, in the order of a `Velocity`."""

    linear_mps2: float
    angular_radps2: float


ACCELERATION = AccelerationLimits(linear_mps2=1.0, angular_radps2=3.2)
# The lidar sees other robots this far, as Nav2's obstacle layer does by default.
LIDAR_RANGE_M = 2.5
# Its scan is that of a small lidar.
SCAN_RAYS = 360
SCAN_RANGE_M = 3.5
# The gap that a robot keeps to walls.
WALL_GAP_M = 0.04
# The gap that a robot keeps to other robots.
ROBOT_GAP_M = 0.1
# Bodies with a wider gap cannot touch in one step, so the contact check skips them.
CONTACT_RANGE_M = 1.0


class KinematicBody:
    """
    A round differential drive. It cannot enter walls or other bodies, and records each contact.

    :ivar at: the true pose.
    :ivar lidar_works: set it to False to inject a dead lidar.
    """

    def __init__(
        self, floor: SharedFloor, start: Pose, battery: Battery, localization: Localization
    ) -> None:
        self.floor = floor
        self.at = start
        self.battery = battery
        self.velocity = REST
        self.driven_m = 0.0
        self.lidar_works = True
        self.localization = localization
        # The distance from the centre to the nearest wall; it is updated together with `at`.
        self._wall_m = floor.wall_m(self.position)

    @property
    def position(self) -> Point:
        """The true position."""
        x_m, y_m, _ = self.at
        return x_m, y_m

    @property
    def yaw(self) -> float:
        """The true heading, in rad."""
        _, _, yaw = self.at
        return yaw

    @property
    def speed_mps(self) -> float:
        """The linear velocity; it is negative while the robot backs up."""
        linear_mps, _ = self.velocity
        return linear_mps

    @property
    def estimate(self) -> Pose:
        """The pose according to the robot's localization."""
        return self.localization.pose(self.at)

    def move(self, command: Velocity, duration_s: float) -> None:
        """Follow a velocity command for a short time; against an obstacle, only turn."""
        wanted_linear, wanted_angular = REST if self.battery.empty else command
        linear, angular = self.velocity
        linear = _approach(linear, wanted_linear, ACCELERATION.linear_mps2 * duration_s)
        angular = _approach(angular, wanted_angular, ACCELERATION.angular_radps2 * duration_s)
        x_m, y_m, yaw = advance(self.at, (linear, angular), duration_s)
        if linear:
            wall_m = self.floor.wall_m((x_m, y_m))
            if self._hits((x_m, y_m), wall_m):
                x_m, y_m = self.position
                linear = 0.0
            else:
                self._wall_m = wall_m
                self.driven_m += abs(linear) * duration_s
        self.at = x_m, y_m, yaw
        self.velocity = linear, angular
        self.localization.advance(self.at, duration_s)

    def sees(self) -> list[Point]:
        """Return the positions of the robots in range and in sight of the lidar."""
        if not self.lidar_works:
            return []
        here = self.position
        in_range = map(position_of, self.floor.near(self, LIDAR_RANGE_M))
        return [other for other in in_range if self.floor.walls.in_sight(here, other)]

    def scan(self) -> FloorScan | None:
        """Return the lidar's scan, placed on the map by the estimated pose."""
        if not self.lidar_works:
            return None
        floor = self.floor
        ranges_m = cast_rays(
            floor.walls,
            self.position,
            _directions(self.yaw),
            SCAN_RANGE_M,
            discs=map(position_of, floor.near(self, SCAN_RANGE_M)),
            radius_m=floor.radius_m,
        )
        x_m, y_m, yaw = self.estimate
        return FloorScan((x_m, y_m), _directions(yaw), ranges_m, SCAN_RANGE_M)

    def is_clear(self, yaw: float, way_m: float) -> bool:
        """Return whether a short, straight drive keeps the gaps or does not narrow them."""
        x_m, y_m, _ = self.at
        radius_m = self.floor.radius_m
        cos = math.cos(yaw)
        sin = math.sin(yaw)
        apart_m = 2 * radius_m + ROBOT_GAP_M
        for other in self.floor.near(self, way_m + apart_m):
            other_x_m, other_y_m, _ = other.at
            dx_m = other_x_m - x_m
            dy_m = other_y_m - y_m
            # The drive comes closest to the other robot after this distance.
            along_m = min(way_m, dx_m * cos + dy_m * sin)
            if along_m > 0.0 and math.hypot(dx_m - along_m * cos, dy_m - along_m * sin) < apart_m:
                return False
        least_m = min(self._wall_m, radius_m + WALL_GAP_M)
        if self._wall_m - way_m > least_m:
            return True
        return all(
            self.floor.wall_m((x_m + ahead_m * cos, y_m + ahead_m * sin)) >= least_m
            for ahead_m in (way_m / 5, way_m * 3 / 5)
        )

    def _hits(self, place: Point, wall_m: float) -> bool:
        """Record the contacts at a place, and return whether moving there deepens one."""
        floor = self.floor
        radius_m = floor.radius_m
        hit = floor.touch(self, None, wall_m - radius_m) and wall_m < self._wall_m
        for other in floor.near(self, 2 * radius_m + CONTACT_RANGE_M):
            other_position = position_of(other)
            apart_m = math.dist(place, other_position)
            touches = floor.touch(self, other, apart_m - 2 * radius_m)
            if touches and apart_m < math.dist(self.position, other_position):
                hit = True
        return hit


def _directions(yaw: float) -> NDArray[np.float64]:
    """Return the unit vectors of the rays of a lidar."""
    angles = yaw + np.linspace(0.0, math.tau, SCAN_RAYS, endpoint=False)
    return np.stack((np.cos(angles), np.sin(angles)), axis=1)


def _approach(present: float, wanted: float, change_max: float) -> float:
    """Return the value nearest to `wanted` that is within `change_max` of `present`."""
    return present + max(-change_max, min(change_max, wanted - present))
