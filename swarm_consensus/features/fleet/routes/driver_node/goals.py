"""The goals of route_driver's clients: which one is active, and when the robot may park. No ROS."""

from __future__ import annotations

from collections.abc import Callable
import math

from swarm_consensus.core.base.geometry.types import Point, Point3
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.driving.protocol.nav2_driver import WAITING, DriveStatus
from swarm_consensus.features.fleet.driving.protocol.refusal import BLIND
from swarm_consensus.features.fleet.routes.driving.driver import RouteDriver
from swarm_consensus.features.fleet.routes.finding_kinds import ROBOT_IN_THE_WAY
from swarm_consensus.features.fleet.routes.messages import PATH_TIMEOUT_NS, HeldPath, PlaceDemand
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase

_SILENT = HeldPath(reason='its consensus_node is silent')

# A robot that stays is reported after others have waited for it this long.
IN_THE_WAY_NS = 30 * SECOND

# Receives the end of a goal, with the `error_code` and `error_msg` of its result.
GoalEnded = Callable[[CallEnd, int, str], object]


class ClientGoals:
    """
    Runs one goal at a time on a driver.

    :param stay_s: how long the robot stays after a goal that is not the worker's; 0 for no limit.
    :ivar work_s: the expected work while the worker keeps the robot in place, else None.
    :ivar demand: the newest from the runtime; set by the caller.
    :ivar gate_held: whether a stop or the gate holds the robot.
    """

    def __init__(self, driver: RouteDriver, stay_s: float, has_worker: bool) -> None:
        # After a restart, the worker may be in the middle of its work.
        self.work_s: float | None = 0.0 if has_worker else None
        self.gate_held = False
        self.demand = PlaceDemand()
        self._driver = driver
        self._has_worker = has_worker
        # When the last held path arrived.
        self._received_ns = 0
        self._located: RobotLocation | str = 'it is starting'
        # The callback of the active goal; None if there is no such goal.
        self._on_end: GoalEnded | None = None
        # The place of the newest goal.
        self._goal: Point | None = None
        # Whether the robot stays at that goal, for how long, and until when.
        self._stays = False
        self._stay_ns = stay_s * SECOND if stay_s else math.inf
        self._stay_until_ns = -math.inf
        # The mission that used the robot during that goal, or ''.
        self._mission = ''
        # Since when the stay has kept other robots waiting; None if it does not.
        self._in_the_way_ns: int | None = None

    def receive(self, now_ns: int, held: HeldPath) -> None:
        """Record the held path."""
        self._driver.held = held
        self._received_ns = now_ns

    def begin(
        self,
        now_ns: int,
        place: Point3,
        yaw: float,
        stays: bool,
        on_end: GoalEnded,
        *,
        any_yaw: bool = False,
    ) -> None:
        """Start a goal; `stays` keeps the robot from parking afterwards."""
        self.abort()
        x_m, y_m, _ = place
        self._goal = x_m, y_m
        self._on_end = on_end
        self._stays = stays
        self._mission = self.demand.mission
        self._stay_until_ns = now_ns + self._stay_ns
        self._occupy(busy=True)
        self._driver.drive(now_ns, place, yaw, self._on_drive_end, any_yaw=any_yaw)

    def abort(self) -> None:
        """End the active goal as Nav2 ends a replaced one: without a code or text."""
        self._end(CallEnd.ABORTED, 0, '')

    def park(self) -> bool:
        """End the stay; return False if a goal is active."""
        if self._on_end is not None:
            return False
        self._stays = False
        return True

    def step(
        self, now_ns: int, located: RobotLocation | str, uncertainty_m: float, age_s: float
    ) -> None:
        """Advance the driver."""
        driver = self._driver
        self._located = located
        if now_ns - self._received_ns > PATH_TIMEOUT_NS:
            driver.held = _SILENT
        self._update_stay(now_ns)
        driver.stopped = self.gate_held or driver.held.phase is RoutePhase.MANUAL
        self._occupy(busy=self._stays or self.work_s is not None)
        driver.step(now_ns, located, uncertainty_m, age_s)

    def _update_stay(self, now_ns: int) -> None:
        if self.demand.has_order and self._stays:
            self._stays = False
            self._end(CallEnd.ABORTED, 0, 'the robot follows an order of an operator')
            self._driver.cancel()
        has_goal = self._on_end is not None
        if has_goal:
            # The stay counts from the end of the goal.
            self._stay_until_ns = now_ns + self._stay_ns
            # The goal of a mission may arrive before the demand that names it.
            self._mission = self.demand.mission or self._mission
        else:
            is_released = self._has_worker and self._mission not in ('', self.demand.mission)
            if is_released or now_ns > self._stay_until_ns:
                self._stays = False
        if has_goal or not (self._stays and self.demand.waiting):
            self._in_the_way_ns = None
        elif self._in_the_way_ns is None:
            self._in_the_way_ns = now_ns

    def findings(self, now_ns: int, park_service: str) -> list[Finding]:
        """Return the finding about a robot that stays in the way of others."""
        if self._in_the_way_ns is None or now_ns - self._in_the_way_ns < IN_THE_WAY_NS:
            return []
        if self._mission and self._mission == self.demand.mission:
            # The robot is at work there.
            return []
        text = f'the robot stays at its last goal, and blocks {", ".join(self.demand.waiting)}'
        fix = f'to let it park, run `ros2 service call {park_service} std_srvs/srv/Trigger`'
        return [ROBOT_IN_THE_WAY.finding(text, fix)]

    def status(self, now_ns: int) -> DriveStatus:
        """Return why the robot does not drive."""
        driver = self._driver
        held = driver.held
        for_inputs = driver.input_refusal
        if for_inputs is not None and for_inputs.code == BLIND:
            # A dead scan also stops the localization, so this is the cause.
            return DriveStatus(for_inputs.code, for_inputs.text)
        if isinstance(self._located, str):
            return DriveStatus('not_localized', self._located)
        refusal = driver.refusal(now_ns, driver.has_goal)
        if refusal is not None and refusal != for_inputs:
            return DriveStatus(refusal.code, refusal.text)
        if held.phase is RoutePhase.NO_POSE:
            return DriveStatus('not_localized', held.reason or 'its pose is stale or too uncertain')
        if self.gate_held or held.stopped:
            return DriveStatus('stop', 'it must not move: a stop or its gate holds it')
        if for_inputs is not None:
            # The worker may undock with its sensors off, so this must hide no other reason.
            return DriveStatus(for_inputs.code, for_inputs.text)
        if driver.has_goal and driver.waiting:
            return DriveStatus(WAITING, held.waiting or 'waits for a free path')
        return DriveStatus()

    def remaining_m(self, at: RobotLocation) -> float:
        """Return the length of the goal's route that is left; a straight line until it has one."""
        assert self._goal is not None
        here = at.x_m, at.y_m
        held = self._driver.held
        passed_m = math.dist(held.floor[0], here) if held.floor else 0.0
        return max(held.remaining - passed_m, math.dist(here, self._goal))

    def _occupy(self, busy: bool) -> None:
        self._driver.occupy(busy, 0.0 if self.work_s is None else self.work_s)

    def _on_drive_end(self, end: CallEnd, reason: str) -> None:
        self._end(end, self._driver.drives.error_code, reason)

    def _end(self, end: CallEnd, code: int, text: str) -> None:
        on_end = self._on_end
        if on_end is not None:
            self._on_end = None
            on_end(end, code, text)
