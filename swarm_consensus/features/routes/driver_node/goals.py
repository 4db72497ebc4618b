"""The goals of route_driver's clients: which one is active, and when the robot may park. No ROS."""

from __future__ import annotations

from collections.abc import Callable
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point3
from swarm_consensus.features.driving.protocol.calls import CallEnd
from swarm_consensus.features.driving.protocol.motion import RobotLocation
from swarm_consensus.features.driving.protocol.nav2_driver import WAITING
from swarm_consensus.features.routes.driving.driver import RouteDriver
from swarm_consensus.features.routes.messages import PATH_TIMEOUT_NS, HeldPath
from swarm_consensus.features.routes.protocol.agent import RoutePhase

_SILENT = HeldPath(reason='its consensus_node is silent')

# Receives the end of a goal, with the `error_code` and `error_msg` of its result.
GoalEnded = Callable[[CallEnd, int, str], object]


class ClientGoals:
    """
    Runs one goal at a time on a driver.

    :param stay_s: how long the robot stays after a goal that is not the worker's; 0 for no limit.
    :ivar work_s: the expected work while the worker keeps the robot in place, else negative.
    :ivar gate_held: whether a stop or the gate holds the robot.
    """

    def __init__(self, driver: RouteDriver, stay_s: float, has_worker: bool) -> None:
        # After a restart, the worker may be in the middle of its work.
        self.work_s = 0.0 if has_worker else -1.0
        self.gate_held = False
        self._driver = driver
        self._stay_ns = stay_s * SECOND or math.inf
        self._park_ns = -math.inf
        self._heard_ns = 0
        self._stays = False
        self._ended: GoalEnded | None = None
        self._located: RobotLocation | str = 'it is starting'

    def receive(self, now_ns: int, held: HeldPath) -> None:
        """Record the held path."""
        self._driver.held, self._heard_ns = held, now_ns

    def begin(self, now_ns: int, place: Point3, yaw: float, stays: bool, ended: GoalEnded) -> None:
        """Start a goal; `stays` keeps the robot from parking afterwards."""
        self.abort()
        self._ended, self._stays, self._goal = ended, stays, place[:2]
        self._driver.occupy(True, max(self.work_s, 0.0))
        self._driver.drive(now_ns, place, yaw, self._end)

    def abort(self) -> None:
        """End the active goal as Nav2 ends a replaced one: without a code or text."""
        ended, self._ended = self._ended, None
        if ended is not None:
            ended(CallEnd.ABORTED, 0, '')

    def park(self) -> bool:
        """End the stay; return False if a goal is active."""
        if self._ended is None:
            self._stays = False
        return self._ended is None

    def step(
        self, now_ns: int, located: RobotLocation | str, uncertainty_m: float, age_s: float
    ) -> None:
        """Advance the driver."""
        driver, self._located = self._driver, located
        if now_ns - self._heard_ns > PATH_TIMEOUT_NS:
            driver.held = _SILENT
        if self._ended is not None:
            self._park_ns = now_ns + self._stay_ns
        stays = self._stays and now_ns <= self._park_ns
        driver.stopped = self.gate_held or driver.held.phase is RoutePhase.MANUAL
        driver.occupy(stays or self.work_s >= 0, max(self.work_s, 0.0))
        driver.step(now_ns, located, uncertainty_m, age_s)

    def status(self, now_ns: int) -> tuple[str, str]:
        """Return why the robot does not drive, as a code and a text; both empty if it may."""
        driver = self._driver
        if isinstance(self._located, str):
            return 'not_localized', self._located
        if refusal := driver.refusal(now_ns, driver.has_goal):
            return refusal.code, refusal.text
        if driver.held.phase is RoutePhase.NO_POSE:
            return 'not_localized', driver.held.reason or 'its pose is stale or too uncertain'
        if self.gate_held or driver.held.stopped:
            return 'stop', 'it must not move: a stop or its gate holds it'
        if driver.has_goal and driver.waiting:
            return WAITING, driver.held.waiting or 'waits for a free path'
        return '', ''

    def remaining_m(self, at: RobotLocation) -> float:
        """Return the length of the route that is left; a straight line until there is one."""
        here, held = (at.x_m, at.y_m), self._driver.held
        passed_m = math.dist(held.floor[0], here) if held.floor else 0.0
        return max(held.remaining - passed_m, math.dist(here, self._goal))

    def _end(self, end: CallEnd, reason: str) -> None:
        ended, self._ended = self._ended, None
        if ended is not None:
            ended(end, self._driver.error_code, reason)
