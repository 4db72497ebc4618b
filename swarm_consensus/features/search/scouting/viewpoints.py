"""The choice of the viewpoint, and of the robot, for a second look."""

from __future__ import annotations

import math

import numpy as np

from swarm_consensus.features.search.protocol.rows import SAME_M, LookResult, QuestionRow, Viewpoint
from swarm_consensus.features.search.scouting import sight
from swarm_consensus.features.site.graph.grid import FloorGrid

# The map counts a smaller change of angle as the same viewpoint (objects/perception/evidence.py).
NEW_RAD, BEST_RAD = math.radians(45), math.radians(90)
# An object needs more distance than a point to fit into the image.
WHOLE_M = 0.3
# The worth of a robot's look, and how long it leaves a question to better robots, in ms.
NEW_MODEL, NEW_ROBOT, SAME_ROBOT = (1.5, 0), (1.0, 1500), (0.5, 4000)


def preference(row: QuestionRow, lookout: sight.Lookout) -> tuple[float, int]:
    """Return NEW_MODEL, NEW_ROBOT or SAME_ROBOT."""
    if any(each.robot == lookout.robot for each in row.views):
        return SAME_ROBOT
    return NEW_ROBOT if any(each.model == lookout.model for each in row.views) else NEW_MODEL


def best_viewpoint(
    row: QuestionRow, choices: sight.Choices, floor: FloorGrid
) -> tuple[float, Viewpoint] | None:
    """Return the expected gain per second and the best viewpoint; None if no new one is free."""
    lookout, about = choices.lookout, row.about
    target = np.array([about.x, about.y])
    near, far = lookout.reach(about.z)
    away, bearing = sight.polar(target, choices.points)
    usable = np.isfinite(choices.seconds) & (away >= near + WHOLE_M) & (away <= far)
    points, away, bearing = choices.points[usable], away[usable], bearing[usable]
    novelty = np.full(len(points), BEST_RAD)
    for each in row.views:
        if each.model == lookout.model or each.result < LookResult.EMPTY:
            before = math.atan2(each.place.y - about.y, each.place.x - about.x)
            novelty = np.minimum(novelty, sight.turned(bearing - before))
    others = choices.discs[sight.polar(target, choices.discs[:, :2])[0] > SAME_M]
    free = sight.in_sight(
        sight.shadowed(np.full(sight.RAYS, np.inf), target, others), away, bearing
    )
    free &= (novelty >= NEW_RAD) & ~floor.hides(points, target)
    if not free.any():
        return None
    # A detector does better up close, and an open question has more to gain than a nearly sure one.
    gains = novelty / BEST_RAD * (1.0 - 0.5 * away / far) * preference(row, lookout)[0]
    gains *= max(4.0 * about.probability * (1.0 - about.probability), 0.5)
    rates = free * gains / choices.seconds[usable]
    best = rates.argmax()
    return float(rates[best]), lookout.viewpoint(points[best], float(bearing[best]) + math.pi)
