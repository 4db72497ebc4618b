"""The body and the sensors of a simulated robot, without physics."""

from __future__ import annotations

import math
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.features.fleet.routes.driving.scan import FloorScan
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.simulation.embedded.battery import Battery
from swarm_consensus.simulation.fleet.floor import (
    FloorBody,
    SharedFloor,
    body_gap_m,
    cast_rays,
    position_of,
)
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
# Nav2's collision monitor tests a footprint along a command for this long, in this many steps.
MONITOR_S = 1.2
MONITOR_STEPS = 12
# That footprint is padded by this much.
MONITOR_GAP_M = 0.01
# Bodies with a wider gap cannot touch in one step, so the contact check skips them.
CONTACT_RANGE_M = 1.0


class KinematicBody:
    """
    A differential drive. It cannot enter walls or other bodies, and records each contact.

    :param roadmap: that of the robot's size.
    :ivar at: the true pose.
    :ivar lidar_works: set it to False to inject a dead lidar.
    """

    def __init__(
        self,
        floor: SharedFloor,
        roadmap: Roadmap,
        start: Pose,
        battery: Battery,
        localization: Localization,
    ) -> None:
        self.floor = floor
        self.roadmap = roadmap
        self.radius_m = roadmap.radius
        self.half_width_m = roadmap.shape.half_width_m
        self.outline = roadmap.outline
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
        """Follow a velocity command for a short time; against an obstacle, a disc only turns."""
        wanted_linear, wanted_angular = REST if self.battery.empty else command
        linear, angular = self.velocity
        linear = _approach(linear, wanted_linear, ACCELERATION.linear_mps2 * duration_s)
        angular = _approach(angular, wanted_angular, ACCELERATION.angular_radps2 * duration_s)
        pose = advance(self.at, (linear, angular), duration_s)
        # A disc that turns on the spot touches nothing new.
        if linear or (angular and self.outline):
            if self._hits(pose):
                linear = 0.0
                angular = 0.0 if self.outline else angular
                pose = advance(self.at, (linear, angular), duration_s)
            x_m, y_m, _ = pose
            self._wall_m = self.floor.wall_m((x_m, y_m))
            self.driven_m += abs(linear) * duration_s
        self.at = pose
        self.velocity = linear, angular
        self.localization.advance(self.at, duration_s)

    def sees(self) -> list[FloorBody]:
        """Return the bodies in range and in sight of the lidar."""
        if not self.lidar_works:
            return []
        here = self.position
        in_range = self.floor.near(self, LIDAR_RANGE_M)
        return [other for other in in_range if self.floor.walls.in_sight(here, position_of(other))]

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
            discs=[(position_of(each), each.radius_m) for each in floor.near(self, SCAN_RANGE_M)],
        )
        x_m, y_m, yaw = self.estimate
        return FloorScan((x_m, y_m), _directions(yaw), ranges_m, SCAN_RANGE_M)

    def is_clear(self, yaw: float, way_m: float) -> bool:
        """Return whether a short, straight drive keeps the gaps or does not narrow them."""
        x_m, y_m, _ = self.at
        cos = math.cos(yaw)
        sin = math.sin(yaw)
        for other in self.floor.beside(self, way_m + ROBOT_GAP_M):
            apart_m = self.radius_m + other.radius_m + ROBOT_GAP_M
            other_x_m, other_y_m, _ = other.at
            dx_m = other_x_m - x_m
            dy_m = other_y_m - y_m
            # The drive comes closest to the other robot after this distance.
            along_m = min(way_m, dx_m * cos + dy_m * sin)
            if along_m > 0.0 and math.hypot(dx_m - along_m * cos, dy_m - along_m * sin) < apart_m:
                return False
        least_m = min(self._wall_m, self.half_width_m + WALL_GAP_M)
        if self._wall_m - way_m > least_m:
            return True
        return all(
            self.floor.wall_m((x_m + ahead_m * cos, y_m + ahead_m * sin)) >= least_m
            for ahead_m in (way_m / 5, way_m * 3 / 5)
        )

    def monitored(self, command: Velocity) -> Velocity:
        """Slow a footprint down on its approach to a wall, as Nav2's collision monitor does."""
        linear_mps, angular_radps = command
        if self.outline is None or command == REST:
            return command
        if self._wall_m > self.radius_m + MONITOR_GAP_M + MONITOR_S * abs(linear_mps):
            return command
        least_m = min(MONITOR_GAP_M, self.floor.wall_gap_m(self, self.at))
        pose = self.at
        for step in range(MONITOR_STEPS):
            pose = advance(pose, command, MONITOR_S / MONITOR_STEPS)
            if self.floor.wall_gap_m(self, pose) < least_m:
                return linear_mps * step / MONITOR_STEPS, angular_radps * step / MONITOR_STEPS
        return command

    def kept_off_robots(self, command: Velocity) -> Velocity:
        """Slow down on the approach to a robot in the scan, as Nav2's collision monitor does."""
        linear_mps, angular_radps = command
        near = self.floor.beside(self, MONITOR_S * abs(linear_mps) + WALL_GAP_M)
        least_m = [min(WALL_GAP_M, body_gap_m(self, self.at, other)) for other in near]
        pose = self.at
        for step in range(MONITOR_STEPS if near else 0):
            pose = advance(pose, command, MONITOR_S / MONITOR_STEPS)
            if any(
                body_gap_m(self, pose, x) < gap_m for x, gap_m in zip(near, least_m, strict=True)
            ):
                return linear_mps * step / MONITOR_STEPS, angular_radps
        return command

    def _hits(self, pose: Pose) -> bool:
        """Record the contacts at a pose, and return whether moving there deepens one."""
        floor = self.floor
        gap_m = floor.wall_gap_m(self, pose)
        hit = floor.touch(self, None, gap_m) and gap_m < floor.wall_gap_m(self, self.at)
        for other in floor.beside(self, CONTACT_RANGE_M):
            gap_m = body_gap_m(self, pose, other)
            if floor.touch(self, other, gap_m) and gap_m < body_gap_m(self, self.at, other):
                hit = True
        return hit


def _directions(yaw: float) -> NDArray[np.float64]:
    """Return the unit vectors of the rays of a lidar."""
    angles = yaw + np.linspace(0.0, math.tau, SCAN_RAYS, endpoint=False)
    return np.stack((np.cos(angles), np.sin(angles)), axis=1)


def _approach(present: float, wanted: float, change_max: float) -> float:
    """Return the value nearest to `wanted` that is within `change_max` of `present`."""
    return present + max(-change_max, min(change_max, wanted - present))
