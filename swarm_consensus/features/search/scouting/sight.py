"""What a camera can see on the floor plan. Obstacles count as infinitely high."""

from __future__ import annotations

from dataclasses import dataclass
import math

import numpy as np

from swarm_consensus.core.geometry.rigid import Floats
from swarm_consensus.features.objects.perception.detections import FieldOfView, Flags
from swarm_consensus.features.search.protocol.rows import Viewpoint
from swarm_consensus.features.site.graph.grid import FloorGrid
from swarm_consensus.features.tasks.protocol.itinerary import TaskPlace

RAYS = 360
_ANGLES = np.arange(RAYS) * math.tau / RAYS
_DIRECTIONS = np.column_stack((np.cos(_ANGLES), np.sin(_ANGLES)))
# Farther away, a thin obstacle could be between two rays.
RANGE_MAX_M = 15.0
# A plan counts on this part of the field of view, since a robot does not stop exactly at its goal.
PLANNED_SHARE = 0.85
# Floor counts as seen after this many images, which a tracker needs to report an object.
IMAGES_MIN = 3


def turned(angles: Floats | float) -> Floats:
    """Return the magnitudes of angles, from 0 to pi."""
    return np.asarray(np.abs((angles + math.pi) % math.tau - math.pi))


def polar(origin: Floats, points: Floats) -> tuple[Floats, Floats]:
    """Return the distances and bearings of points [n, 2]."""
    x, y = (points - origin).T
    return np.hypot(x, y), np.arctan2(y, x)


def wall_depths(
    floor: FloorGrid,
    origin: Floats,
    range_m: float,
    direction: float = 0.0,
    angle: float = math.tau,
) -> Floats:
    """Return how far each ray gets before a wall or `range_m`; 0 outside the given sector."""
    depths, rays = np.zeros(RAYS), turned(_ANGLES - direction) <= angle / 2 + math.tau / RAYS
    step = 0.7 * floor.resolution
    along = np.arange(0.0, min(range_m, RANGE_MAX_M) + step, step)
    hits = floor.walls_at(origin + _DIRECTIONS[rays, None] * along[:, None])
    hits[:, -1] = True
    depths[rays] = along[hits.argmax(axis=1)]
    return depths


def shadowed(depths: Floats, origin: Floats, discs: Floats) -> Floats:
    """Shorten the rays that meet discs, given as x, y and radius [n, 3]."""
    away, bearing = polar(origin, discs[:, :2])
    near = away - discs[:, 2] < depths.max()
    away, bearing, radius = away[near], bearing[near], discs[near, 2]
    half = np.arcsin(radius / np.maximum(away, radius)) + math.pi / RAYS
    rays, shadows = depths > 0.0, np.zeros(RAYS)
    meets = _DIRECTIONS[rays] @ np.array([np.cos(bearing), np.sin(bearing)]) >= np.cos(half)
    shadows[rays] = np.where(meets, away, np.inf).min(axis=1, initial=np.inf)
    return np.minimum(depths, shadows)


def in_sight(depths: Floats, away: Floats, bearing: Floats) -> Flags:
    """Return which points the rays on both sides of them reach."""
    ray = np.floor(bearing * RAYS / math.tau).astype(np.intp)
    return np.asarray(away < np.minimum(depths[ray % RAYS], depths[(ray + 1) % RAYS]))


@dataclass(frozen=True, slots=True)
class Lookout:
    """
    A robot with its camera, at the time of an image.

    :param model: a checksum of its models.
    """

    robot: str
    model: int
    position: Floats
    heading: float
    view: FieldOfView

    @property
    def direction(self) -> float:
        """The heading of the camera."""
        return math.atan2(self.view.rotation[1, 0], self.view.rotation[0, 0])

    @property
    def angle(self) -> float:
        """The horizontal angle that plans count on."""
        return PLANNED_SHARE * self.view.horizontal

    def reach(self, height: float = 0.0) -> tuple[float, float]:
        """Return the distances between which the camera sees this height; 0, 0 if it never does."""
        along = np.linspace(0.0, min(self.view.range_m, RANGE_MAX_M), 50)
        ahead = np.array([math.cos(self.direction), math.sin(self.direction), 0.0])
        seen = along[self.view.covers(np.append(self.position, height) + along[:, None] * ahead)]
        if not len(seen):
            return 0.0, 0.0
        margin = min(0.25, (seen[-1] - seen[0]) / 4)
        return float(seen[0] + margin), float(seen[-1] - margin)

    def viewpoint(self, position: Floats, direction: float) -> Viewpoint:
        """Return the viewpoint at which the camera has this direction."""
        heading = math.remainder(direction - self.direction + self.heading, math.tau)
        place = TaskPlace(float(position[0]), float(position[1]), has_heading=True, heading=heading)
        return Viewpoint(self.robot, self.model, place, direction, self.angle, *self.reach())


@dataclass(frozen=True, slots=True)
class Choices:
    """
    The waypoints from which a robot could look.

    :param seconds: the time for a look from each; infinite if it is unreachable or occupied.
    :param discs: the objects and other robots, as for `shadowed`.
    """

    lookout: Lookout
    points: Floats
    seconds: Floats
    discs: Floats
