"""The requests of a driver to its robot's runtime: the goal, the pose, and path confirmations."""

from __future__ import annotations

from collections.abc import Callable
import math

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.routes.driving.controller import PathController
from swarm_consensus.features.fleet.routes.messages import (
    HeldPath,
    PathConfirmation,
    RouteGoal,
    RoutePose,
)
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase

# A goal that the runtime has not confirmed is repeated at this interval.
REPEAT_NS = SECOND
# A pose that has changed by more than this is sent at once.
POSE_CHANGE_M = 0.01


class GoalSender:
    """
    Numbers the goals, and repeats the newest until the runtime confirms it.

    :ivar goal: the newest goal. Without a point, it lets the robot park.
    """

    def __init__(self, put: Callable[[RouteGoal], None], speed_mps: float, number: int) -> None:
        self.goal = RouteGoal(number, None, 0.0, speed_mps)
        self._put = put
        self._repeated_ns = 0

    def send(self, point: Point | None, work_s: float) -> None:
        """Replace the goal; `work_s` is the expected time that the robot stays there."""
        self.goal = RouteGoal(self.goal.number + 1, point, work_s, self.goal.speed)
        self._put(self.goal)

    def repeat(self, now_ns: int, confirmed: int) -> None:
        """Send the goal again if the runtime has another: it was lost, or the runtime restarted."""
        if confirmed != self.goal.number and now_ns - self._repeated_ns >= REPEAT_NS:
            self._repeated_ns = now_ns
            self._put(self.goal)


class PoseSender:
    """Sends a pose if it has changed, reports a blocked path, or is due after `interval_ns`."""

    def __init__(self, put: Callable[[RoutePose], None], interval_ns: int) -> None:
        self._put = put
        self._interval_ns = interval_ns
        self._sent: Point | None = None
        self._sent_ns = 0

    def update(self, now_ns: int, pose: RoutePose) -> None:
        """Take the newest pose, and send it if necessary."""
        due = now_ns - self._sent_ns >= self._interval_ns
        moved = self._sent is None or math.dist(pose.point, self._sent) > POSE_CHANGE_M
        if pose.blocked or due or moved:
            self._sent = pose.point
            self._sent_ns = now_ns
            self._put(pose)


class ConfirmationSender:
    """Tells the runtime that the controller follows no path of an earlier goal."""

    def __init__(self, put: Callable[[PathConfirmation], None], controller: PathController) -> None:
        self._put = put
        self._controller = controller
        # The goal and the phase at the last confirmation.
        self._confirmed: tuple[int, RoutePhase | None] = 0, None

    def confirm_path(self, held: HeldPath) -> None:
        """
        Confirm the goal once in each phase, when the controller has dropped all other paths.

        A runtime that is starting ignores a confirmation, and it shortens no path until it has one.
        """
        state = held.goal, held.phase
        if state != self._confirmed and self._controller.stays_on(held.floor):
            self._confirmed = state
            self._put(PathConfirmation(held.goal))
