"""
Takes back the part of a path that a robot no longer needs when it gets a new goal.

The controller may still follow the long path, so the floor is given up in three steps:

1. The driver gets a path that ends where the robot can stop. The route keeps all of its floor.
2. The driver confirms that its controller has dropped the paths of all earlier goals.
3. If the robot can still stop in time, `offered` moves back, and the new route begins there.

Without a confirmation the driver gets the long path again, and the robot drives it out.
"""

from __future__ import annotations

import math

from swarm_consensus.core.base.geometry.types import PointMm
from swarm_consensus.core.base.units import MM_PER_M
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.routes.protocol.agent_position import RobotPosition
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import PathTracker

# The shorter path leaves the driver this long to confirm it, at full speed.
REACTION_S = 0.6
# The agent waits this long for the confirmation.
CONFIRM_S = 1.0
# The deceleration that is assumed of any robot.
BRAKING_MPS2 = 0.5
# A robot that stays within this distance stands. Any other is assumed to drive at full speed.
STANDS_MM = 30


@value
class _Attempt:
    """The path that is being shortened, the index of its new end, and the deadline."""

    tracker: PathTracker
    end: int
    deadline_s: float


class PathShortening:
    """Shortens the path at most once for each goal."""

    def __init__(self) -> None:
        # A driver that has never confirmed is not asked to.
        self._driver_confirms = False
        # Whether there has been no step since the newest goal, and whether it is confirmed.
        self._goal_is_new = False
        self._is_confirmed = False
        self._attempt: _Attempt | None = None
        self._position = RobotPosition(STANDS_MM)

    @property
    def end(self) -> int | None:
        """The last point that the driver gets while its confirmation is awaited, else None."""
        return None if self._attempt is None else self._attempt.end

    def on_goal(self) -> None:
        """Note a new goal."""
        self._goal_is_new = True
        self._is_confirmed = False
        self._attempt = None

    def on_confirmation(self) -> None:
        """Note that the driver has confirmed the newest goal."""
        self._driver_confirms = True
        self._is_confirmed = True

    def abandon(self) -> None:
        """Keep the whole path for this goal."""
        self._goal_is_new = False
        self._attempt = None

    def observe_rest(self, now_s: float, at: PointMm) -> bool:
        """Take a position, and return whether the robot stands."""
        self._position.point = at
        return self._position.observe_rest(now_s)

    def step(self, now_s: float, tracker: PathTracker, at: PointMm, speed_mps: float) -> None:
        """Begin, complete or abandon the shortening."""
        if self.observe_rest(now_s, at):
            speed_mps = 0.0
        braking_m = speed_mps**2 / (2 * BRAKING_MPS2)
        if self._goal_is_new:
            self._goal_is_new = False
            # Only a confirmation that answers the shorter path counts.
            self._is_confirmed = False
            end = _first_point_beyond(tracker, at, braking_m + REACTION_S * speed_mps)
            if self._driver_confirms and end < tracker.offered:
                self._attempt = _Attempt(tracker, end, now_s + CONFIRM_S)
        attempt = self._attempt
        if attempt is None:
            return
        can_stop = _first_point_beyond(tracker, at, braking_m) <= attempt.end
        if attempt.tracker is not tracker or not can_stop or now_s > attempt.deadline_s:
            self.abandon()
        elif self._is_confirmed:
            tracker.offered = attempt.end
            self._attempt = None


def _first_point_beyond(tracker: PathTracker, at: PointMm, way_m: float) -> int:
    """Return the first offered point that is a distance ahead of the robot, or else the last."""
    index = tracker.reached
    if not way_m and tracker.is_at(at, index):
        return index
    ahead_mm = -math.dist(at, tracker.points[index])
    while index < tracker.offered and ahead_mm < way_m * MM_PER_M:
        ahead_mm += math.dist(*tracker.points[index : index + 2])
        index += 1
    return index
