"""
What a camera can see on the floor plan. Obstacles count as infinitely high.

The view from a point is an array of *depths*: how far each of `RAYS` evenly spaced rays gets, in m.
"""

from __future__ import annotations

from dataclasses import dataclass
import math
from typing import NamedTuple

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats, matrix_yaw
from swarm_consensus.features.fleet.search.protocol.rows import Viewpoint
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TaskPlace
from swarm_consensus.features.mapping.objects.perception.detections import FieldOfView, Flags

RAYS = 360
_ANGLES = np.arange(RAYS) * math.tau / RAYS
_DIRECTIONS = np.column_stack((np.cos(_ANGLES), np.sin(_ANGLES)))
# A ray advances by this many cells at a time, so that it cannot skip a diagonal wall.
_STEP_CELLS = 0.7
# Farther away, a thin obstacle could be between two rays.
RANGE_MAX_M = 15.0
# A plan counts on this part of the field of view, since a robot does not stop exactly at its goal.
PLANNED_SHARE = 0.85
# For the same reason, a plan stays this far inside both ends of the camera's range.
RANGE_MARGIN_M = 0.25
# The camera's range is probed at this many distances.
_RANGE_SAMPLES = 50
# Floor counts as seen after this many images, which a tracker needs to report an object.
IMAGES_MIN = 3


def absolute_angle(angles: Floats | float) -> Floats:
    """Return the magnitudes of angles, from 0 to pi."""
    return np.asarray(np.abs((angles + math.pi) % math.tau - math.pi))


def polar(origin: Floats, points: Floats) -> tuple[Floats, Floats]:
    """Return the distances and bearings of points [n, 2]."""
    x_m, y_m = (points - origin).T
    return np.hypot(x_m, y_m), np.arctan2(y_m, x_m)


def wall_depths(
    floor: FloorGrid,
    origin: Floats,
    range_m: float,
    *,
    direction: float = 0.0,
    angle: float = math.tau,
) -> Floats:
    """Return how far each ray gets before a wall or `range_m`; 0 outside the given sector."""
    in_sector = absolute_angle(_ANGLES - direction) <= angle / 2 + math.tau / RAYS
    step_m = _STEP_CELLS * floor.resolution
    along_m = np.arange(0.0, min(range_m, RANGE_MAX_M) + step_m, step_m)
    hits = floor.walls_at(origin + _DIRECTIONS[in_sector, None] * along_m[:, None])
    # A ray that meets no wall ends at its last step.
    hits[:, -1] = True
    depths = np.zeros(RAYS)
    depths[in_sector] = along_m[hits.argmax(axis=1)]
    return depths


def shadowed(depths: Floats, origin: Floats, discs: Floats) -> Floats:
    """Shorten the rays that meet discs, given as x, y and radius [n, 3]."""
    distance_m, bearing = polar(origin, discs[:, :2])
    radius_m = discs[:, 2]
    in_range = distance_m - radius_m < depths.max()
    distance_m = distance_m[in_range]
    bearing = bearing[in_range]
    radius_m = radius_m[in_range]
    # Half the spacing of the rays is added, so that even the thinnest disc meets one.
    half_angle = np.arcsin(radius_m / np.maximum(distance_m, radius_m)) + math.pi / RAYS
    in_sector = depths > 0.0
    cosines = _DIRECTIONS[in_sector] @ np.array([np.cos(bearing), np.sin(bearing)])
    meets = cosines >= np.cos(half_angle)
    shadows = np.zeros(RAYS)
    shadows[in_sector] = np.where(meets, distance_m, np.inf).min(axis=1, initial=np.inf)
    return np.minimum(depths, shadows)


def are_visible(depths: Floats, distance_m: Floats, bearing: Floats) -> Flags:
    """Return which points the rays on both sides of them reach."""
    ray = np.floor(bearing * RAYS / math.tau).astype(np.intp)
    return np.asarray(distance_m < np.minimum(depths[ray % RAYS], depths[(ray + 1) % RAYS]))


class CameraRange(NamedTuple):
    """The distances from a robot between which its camera sees a point."""

    near_m: float
    far_m: float


@dataclass(frozen=True, slots=True)
class RobotCamera:
    """
    A robot with its camera, at the time of an image.

    :param model: a checksum of the robot's models.
    :param position: x and y of the robot.
    :param heading: the heading of the robot; the camera may point elsewhere.
    """

    robot: str
    model: int
    position: Floats
    heading: float
    view: FieldOfView

    @property
    def direction(self) -> float:
        """The heading of the camera."""
        return matrix_yaw(self.view.rotation)

    @property
    def planned_angle(self) -> float:
        """The horizontal angle that plans count on."""
        return PLANNED_SHARE * self.view.horizontal

    def planned_range(self, height_m: float = 0.0) -> CameraRange:
        """Return the range that plans count on; it is 0 to 0 if the height is never in view."""
        along_m = np.linspace(0.0, min(self.view.range_m, RANGE_MAX_M), _RANGE_SAMPLES)
        ahead = np.array([math.cos(self.direction), math.sin(self.direction), 0.0])
        samples = np.append(self.position, height_m) + along_m[:, None] * ahead
        seen_m = along_m[self.view.covers(samples)]
        if not len(seen_m):
            return CameraRange(0.0, 0.0)
        # The margins leave at least half of a short range.
        margin_m = min(RANGE_MARGIN_M, (seen_m[-1] - seen_m[0]) / 4)
        return CameraRange(float(seen_m[0] + margin_m), float(seen_m[-1] - margin_m))

    def viewpoint(self, position: Floats, direction: float) -> Viewpoint:
        """Return the viewpoint at which the camera has this direction."""
        x_m, y_m = map(float, position)
        heading = math.remainder(direction - self.direction + self.heading, math.tau)
        near_m, far_m = self.planned_range()
        return Viewpoint(
            robot=self.robot,
            model=self.model,
            place=TaskPlace(x_m, y_m, has_heading=True, heading=heading),
            direction=direction,
            angle=self.planned_angle,
            near=near_m,
            far=far_m,
        )


@dataclass(frozen=True, slots=True)
class ViewpointChoices:
    """
    The waypoints from which a robot could look.

    :param points: the positions of all waypoints of the site, [n, 2].
    :param durations_s: the time for a look from each; infinite if it is unreachable or occupied.
    :param discs: the objects and other robots, as for `shadowed`.
    """

    camera: RobotCamera
    points: Floats
    durations_s: Floats
    discs: Floats
