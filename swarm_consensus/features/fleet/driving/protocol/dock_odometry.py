"""
Keeps the pose of a robot whose lidar is off in its dock, as that of a TurtleBot 4 is.

AMCL sends no transform without a scan. The last pose stays true while the odometry shows rest,
and the odometry is exact enough for the short drive out of the dock, but for no more. A robot that
has started in its dock has no last pose, and begins with one that its worker presumes.
"""

from __future__ import annotations

import cmath
from collections.abc import Sequence
from dataclasses import dataclass
import math

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.driving.protocol.motion import REST_M, REST_RAD, RobotLocation

# This allows for docking, undocking and one retry of both.
DRIVEN_MAX_M = 3.0
# Smaller changes of the odometry are noise, and do not add up.
STEP_MIN_M = 0.05
# A larger change between two samples is a reset of the odometry.
STEP_MAX_M = 0.5
# The assumed standard deviation of the odometry, for each metre.
DRIFT_PER_M = 0.02


@value
class DockArea:
    """The circle in which a robot docks at one charger, and undocks."""

    centre: Point
    radius_m: float


@dataclass(slots=True)
class _Track:
    """The last pose of the localization, and the odometry since then."""

    start: RobotLocation
    newest: Pose
    # The position of the odometry up to which `driven_m` is counted.
    counted: Point
    driven_m: float = 0.0
    has_gap: bool = False


class DockOdometry:
    """Continues the last pose by odometry, within the area of a dock."""

    def __init__(self, areas: Sequence[DockArea] = ()) -> None:
        self._areas = areas
        # None if the pose cannot be continued.
        self._track: _Track | None = None
        self._localized_ns: int | None = None
        # The presumed pose until the odometry begins with it, and whether it has done so.
        self._presumed: Pose | None = None
        self._is_spent = False

    @property
    def at_dock(self) -> bool:
        """Whether the robot is known to be in the area of a dock."""
        return self._track is not None

    @property
    def is_presumed(self) -> bool:
        """Whether `advance` continues a presumed pose."""
        return self._presumed is not None if self._track is None else self._track.start.presumed

    @property
    def drift_m(self) -> float:
        """What the odometry has added to the standard deviation of the position."""
        return 0.0 if self._track is None else DRIFT_PER_M * self._track.driven_m

    def localized(self, at: RobotLocation) -> None:
        """Record a pose of the localization; a repeated one is ignored."""
        if at.stamp_ns == self._localized_ns:
            return
        self._localized_ns = at.stamp_ns
        self._presumed = None
        is_inside = self._is_inside((at.x_m, at.y_m))
        self._track = _Track(at, newest=at.smooth, counted=at.smooth[:2]) if is_inside else None

    def presume(self, pose: Pose | None) -> None:
        """Offer a pose for a robot that has none; None withdraws it. An offer is used only once."""
        if pose is None and self.is_presumed:
            self._track = None
        has_pose = self._track is not None and not self._track.has_gap
        self._is_spent = pose is not None and (self._is_spent or has_pose)
        self._presumed = None if self._is_spent else pose

    def interrupt(self) -> None:
        """Record that the odometry is silent. The pose is kept only if it returns unchanged."""
        if self._track is not None:
            self._track.has_gap = True

    def advance(self, stamp_ns: int, odometry: Pose) -> RobotLocation | None:
        """Return the pose for the newest odometry; None until the localization resumes."""
        if self._track is None and self._presumed is not None:
            start = RobotLocation(stamp_ns, *self._presumed, smooth=odometry, presumed=True)
            self._track = _Track(start, newest=odometry, counted=odometry[:2])
            self._presumed = None
            self._is_spent = True
        track = self._track
        if track is None:
            return None
        if (step_m := math.dist(track.counted, odometry[:2])) >= STEP_MIN_M:
            track.counted = odometry[:2]
            track.driven_m += step_m
        x_m, y_m, yaw = continued_pose(track.start, odometry)
        is_near = track.driven_m <= DRIVEN_MAX_M and self._is_inside((x_m, y_m))
        if not (is_near and _is_continuous(track, odometry)):
            self._track = None
            return None
        track.newest = odometry
        track.has_gap = False
        return RobotLocation(stamp_ns, x_m, y_m, yaw, odometry, track.start.presumed)

    def _is_inside(self, point: Point) -> bool:
        return any(math.dist(point, area.centre) <= area.radius_m for area in self._areas)


def _is_continuous(track: _Track, odometry: Pose) -> bool:
    step_m = math.dist(track.newest[:2], odometry[:2])
    if not track.has_gap:
        return step_m <= STEP_MAX_M
    turn_rad = abs(math.remainder(odometry[2] - track.newest[2], math.tau))
    return step_m <= REST_M and turn_rad <= REST_RAD


def continued_pose(start: RobotLocation, odometry: Pose) -> Pose:
    """Return the pose on the map after the motion from `start.smooth` to `odometry`."""
    start_x_m, start_y_m, start_yaw = start.smooth
    x_m, y_m, yaw = odometry
    rotation = start.yaw - start_yaw
    motion = complex(x_m - start_x_m, y_m - start_y_m) * cmath.rect(1.0, rotation)
    heading = math.remainder(yaw + rotation, math.tau)
    return start.x_m + motion.real, start.y_m + motion.imag, heading
