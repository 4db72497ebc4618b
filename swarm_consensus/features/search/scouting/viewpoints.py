"""The choice of the viewpoint, and of the robot, for a second look."""

from __future__ import annotations

import math

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.geometry.rigid import Floats
from swarm_consensus.features.search.protocol.rows import SAME_M, QuestionRow, Viewpoint
from swarm_consensus.features.search.scouting import visibility
from swarm_consensus.features.search.scouting.visibility import RobotCamera, ViewpointChoices
from swarm_consensus.features.site.graph.grid import FloorGrid

# The map counts a smaller change of angle as the same viewpoint (objects/perception/evidence.py).
NEW_RAD = math.radians(45)
# A larger change of angle gains nothing more.
BEST_RAD = math.radians(90)
# An object needs this much more distance than a point to fit into the image.
WHOLE_OBJECT_M = 0.3
# A detector does better up close. A look from the end of its range loses this share of its gain.
FAR_LOSS = 0.5
# Even a look at a nearly certain object keeps this share of its gain.
UNCERTAINTY_MIN = 0.5


@value
class LookPreference:
    """
    How suitable a robot is for the next look at a question.

    :param weight: the factor for the gain of its look.
    :param delay_ms: how long it leaves the question to more suitable robots.
    """

    weight: float
    delay_ms: int


# The errors of another model or camera are less likely to repeat those of the earlier views.
NEW_MODEL = LookPreference(weight=1.5, delay_ms=0)
NEW_ROBOT = LookPreference(weight=1.0, delay_ms=1500)
SAME_ROBOT = LookPreference(weight=0.5, delay_ms=4000)


@value
class RatedViewpoint:
    """A viewpoint, with its expected gain for each second that the look takes."""

    viewpoint: Viewpoint
    gain_per_s: float


def preference(question: QuestionRow, camera: RobotCamera) -> LookPreference:
    """Return how suitable a robot is, given the views that a question already has."""
    if any(view.robot == camera.robot for view in question.views):
        return SAME_ROBOT
    if any(view.model == camera.model for view in question.views):
        return NEW_ROBOT
    return NEW_MODEL


def best_viewpoint(
    question: QuestionRow, choices: ViewpointChoices, floor: FloorGrid
) -> RatedViewpoint | None:
    """Return the best viewpoint for a question; None if no new one is free."""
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

    novelty_rad = _novelty_rad(question, camera, bearing)
    usable = visibility.are_visible(_depths_from(target, choices.discs), distance_m, bearing)
    usable &= (novelty_rad >= NEW_RAD) & ~floor.hides(points, target)
    if not usable.any():
        return None

    closeness = 1.0 - FAR_LOSS * distance_m / far_m
    # This is 1 at a probability of one half, where a look has most to gain.
    uncertainty = 4.0 * about.probability * (1.0 - about.probability)
    gains = novelty_rad / BEST_RAD * closeness * preference(question, camera).weight
    gains *= max(uncertainty, UNCERTAINTY_MIN)
    gains_per_s = np.where(usable, gains / choices.durations_s[candidates], 0.0)
    best = gains_per_s.argmax()
    towards_target = float(bearing[best]) + math.pi
    return RatedViewpoint(camera.viewpoint(points[best], towards_target), float(gains_per_s[best]))


def _novelty_rad(question: QuestionRow, camera: RobotCamera, bearing: Floats) -> Floats:
    """Return the angle from each bearing to the nearest earlier view, at most BEST_RAD."""
    about = question.about
    novelty_rad = np.full(len(bearing), BEST_RAD)
    for view in question.views:
        # Another model may repeat a view, unless the place was hidden or unreachable from there.
        if view.model == camera.model or not view.result.saw_place:
            earlier = math.atan2(view.place.y - about.y, view.place.x - about.x)
            novelty_rad = np.minimum(novelty_rad, visibility.absolute_angle(bearing - earlier))
    return novelty_rad


def _depths_from(target: Floats, discs: Floats) -> Floats:
    """Return the depths of the view from an object, which its own disc does not block."""
    distance_m, _ = visibility.polar(target, discs[:, :2])
    unlimited = np.full(visibility.RAYS, np.inf)
    return visibility.shadowed(unlimited, target, discs[distance_m > SAME_M])
