"""The choice of the viewpoint, and of the robot, for a second look."""

from __future__ import annotations

import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.search.protocol.rows import SAME_M, QuestionRow, Viewpoint
from swarm_consensus.features.fleet.search.scouting import visibility
from swarm_consensus.features.fleet.search.scouting.visibility import RobotCamera, ViewpointChoices
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.mapping.objects.perception.detections import Flags

# The map counts a smaller change of angle as the same viewpoint (objects/perception/evidence.py).
NEW_RAD = math.radians(45)
# An object needs this much more distance than a point to fit into the image.
WHOLE_OBJECT_M = 0.3
# The errors of another model or camera are less likely to repeat those of the earlier views, so a
# robot leaves a question to others for this long if its model, or it itself, has already looked.
SAME_MODEL_DELAY_MS = 1500
SAME_ROBOT_DELAY_MS = 4000


@value
class TimedViewpoint:
    """A viewpoint, with the time for the drive there and the look."""

    viewpoint: Viewpoint
    duration_s: float


def repeat_delay_ms(question: QuestionRow, camera: RobotCamera) -> int:
    """Return how long a robot leaves a question to more suitable robots."""
    if any(view.robot == camera.robot for view in question.views):
        return SAME_ROBOT_DELAY_MS
    if any(view.model == camera.model for view in question.views):
        return SAME_MODEL_DELAY_MS
    return 0


def nearest_viewpoint(
    question: QuestionRow, choices: ViewpointChoices, floor: FloorGrid
) -> TimedViewpoint | None:
    """Return the nearest viewpoint with a new angle on an object; None if none is free."""
    camera = choices.camera
    about = question.about
    target = np.array([about.x, about.y])
    near_m, far_m = camera.planned_range(about.z)
    distance_m, bearing = visibility.polar(target, choices.points)
    in_range = (distance_m >= near_m + WHOLE_OBJECT_M) & (distance_m <= far_m)
    candidates = in_range & np.isfinite(choices.durations_s)
    points = choices.points[candidates]
    distance_m = distance_m[candidates]
    bearing = bearing[candidates]

    usable = visibility.are_visible(_depths_from(target, choices.discs), distance_m, bearing)
    usable &= _are_new(question, camera, bearing) & ~floor.hides(points, target)
    if not usable.any():
        return None

    durations_s = np.where(usable, choices.durations_s[candidates], np.inf)
    best = durations_s.argmin()
    towards_target = float(bearing[best]) + math.pi
    return TimedViewpoint(camera.viewpoint(points[best], towards_target), float(durations_s[best]))


def _are_new(question: QuestionRow, camera: RobotCamera, bearing: Floats) -> Flags:
    """Return which bearings differ enough from those of all earlier views."""
    about = question.about
    are_new = np.ones(len(bearing), np.bool_)
    for view in question.views:
        # Another model may repeat a view, unless the place was hidden or unreachable from there.
        if view.model == camera.model or not view.result.saw_place:
            earlier = math.atan2(view.place.y - about.y, view.place.x - about.x)
            are_new &= visibility.absolute_angle(bearing - earlier) >= NEW_RAD
    return are_new


def _depths_from(target: Floats, discs: Floats) -> Floats:
    """Return the depths of the view from an object, which its own disc does not block."""
    distance_m, _ = visibility.polar(target, discs[:, :2])
    unlimited = np.full(visibility.RAYS, np.inf)
    return visibility.shadowed(unlimited, target, discs[distance_m > SAME_M])
