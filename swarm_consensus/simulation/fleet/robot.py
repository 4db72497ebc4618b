"""
One robot of a fleet: the production core of nav_worker between a runtime and a model of Nav2.

This module replaces only the ROS side of the worker: its action client and `tasks.serve`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
import math
from typing import NoReturn

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point3, Pose
from swarm_consensus.core.runtime_types.events import Input
from swarm_consensus.features.driving.protocol.calls import CallEnd
from swarm_consensus.features.driving.protocol.motion import RobotLocation
from swarm_consensus.features.driving.protocol.nav2_driver import Nav2Driver
from swarm_consensus.features.routes.driving.driver import RouteDriver
from swarm_consensus.features.site.settings import SiteSettings
from swarm_consensus.features.tasks.messages import (
    TaskEnded,
    TaskRenewal,
    TaskStepRenewal,
    TaskStop,
    WorkerConditionUpdate,
    WorkerPause,
    WorkerUpdate,
)
from swarm_consensus.features.tasks.protocol.allocation.values import NUMBER_MAX, Worker
from swarm_consensus.features.tasks.protocol.execution.charging import Charging
from swarm_consensus.features.tasks.protocol.execution.duty import Duty, DutySettings
from swarm_consensus.features.tasks.protocol.execution.execution import (
    ExecutionOutcome,
    ExecutionPlan,
    ExecutionResult,
)
from swarm_consensus.features.tasks.protocol.execution.shift_log import ShiftLog
from swarm_consensus.features.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.tasks.protocol.itinerary import (
    APPROACH,
    PICKUP,
    REPEATED_PICKUP,
    TRANSPORT,
)
from swarm_consensus.features.tasks.protocol.operations import ReportKind
from swarm_consensus.features.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.navigation import RoadmapChassis
from swarm_consensus.simulation.fleet.store import RuntimeStore
from swarm_consensus.simulation.in_process import START_S
from swarm_consensus.simulation.nav2.model import GoalEnd, Nav2Model, Nav2State

# As in nav_worker, a robot with nothing to do steps less often.
STEP_NS, IDLE_STEP_NS = SECOND // 10, SECOND // 2
# The defaults of `tasks.serve`: the report period and the time to stop.
REPORT_NS = STOP_NS = SECOND
_ENDS = {
    GoalEnd.SUCCEEDED: CallEnd.SUCCEEDED,
    GoalEnd.CANCELED: CallEnd.CANCELLED,
    GoalEnd.ABORTED: CallEnd.ABORTED,
}


class _ActionClient:
    """Connects a `Nav2Driver` to the model; implements `NavigatorPort`."""

    def __init__(self, nav2: Nav2Model) -> None:
        self.driver = Nav2Driver(self)
        self._nav2 = nav2
        self._now_ns = 0

    def send(self, goal: int, place: Point3, yaw: float) -> None:
        if not self._nav2.send(goal, (*place[:2], yaw), self._now_ns / SECOND):
            self.driver.ended(self._now_ns, goal, CallEnd.REJECTED)

    def cancel(self, goal: int) -> None:
        self._nav2.cancel(goal)

    def cancel_all(self) -> None:
        self._nav2.cancel(self._nav2.goal)
        self.driver.cleared()

    def poll(self, now_ns: int) -> None:
        self._now_ns, nav2 = now_ns, self._nav2
        if isinstance(nav2.goal, int):
            self.driver.feedback(now_ns, nav2.goal, nav2.recoveries)
        for end in nav2.take_results():
            assert isinstance(end.goal, int)
            self.driver.ended(now_ns, end.goal, _ENDS[end.status], end.code, end.text)
        active = nav2.state is Nav2State.ACTIVE
        self.driver.observe(now_ns, active or nav2.state is Nav2State.INACTIVE, active)


class _ControllerClient:
    """Connects a `RouteDriver` to the model; implements `ControllerPort`."""

    def __init__(self, nav2: Nav2Model, put: Callable[[Input], None], speed: float) -> None:
        self.driver = RouteDriver(put, self, speed, pose_ns=SECOND)
        self._nav2 = nav2
        self._now_ns = 0

    def follow(self, goal: int, poses: Sequence[Pose]) -> None:
        if not self._nav2.follow(goal, poses, self._now_ns / SECOND):
            self.driver.controller.ended(self._now_ns, goal, CallEnd.REJECTED)

    def cancel(self, goal: int) -> None:
        self._nav2.cancel(goal)

    def poll(self, now_ns: int) -> None:
        self._now_ns, nav2, controller = now_ns, self._nav2, self.driver.controller
        for end in nav2.take_results():
            if isinstance(end.goal, int):
                controller.ended(now_ns, end.goal, _ENDS[end.status], end.code, end.text)
        controller.available = nav2.state is not Nav2State.DOWN
        controller.taken_over = not isinstance(nav2.goal, int | None)


class FleetRobot:
    """
    A worker, its Nav2 and its body. Inject faults through `nav2` and `body`.

    :param put: passes a request to the robot's runtime.
    :ivar routes: the driver that uses `follow_path` if the site has right of way, or None.
    :ivar clock_error_s: how far the wall clock of the worker is ahead.
    """

    def __init__(
        self,
        name: str,
        body: KinematicBody,
        put: Callable[[Input], None],
        now_ns: int,
        settings: NavWorkerSettings,
        site: SiteSettings,
    ) -> None:
        self.body, self.store, right_of_way = body, RuntimeStore(put), site.right_of_way
        self.nav2 = nav2 = Nav2Model(RoadmapChassis(body, settings.speed), speed_mps=settings.speed)
        self._client = (
            _ControllerClient(nav2, put, settings.speed) if right_of_way else _ActionClient(nav2)
        )
        self._settings, pause_ns = settings, round(settings.failure_pause * SECOND)
        levels = settings.battery_reserve, settings.battery_charged, settings.battery_range
        duty = Duty(DutySettings(*levels, pause_ns, 'fraction'))
        driver = self._client.driver
        self.routes = driver if isinstance(driver, RouteDriver) else None
        timeout_s = settings.charge_timeout
        charging = Charging.of(name, site.site, duty, self.store, None, right_of_way, timeout_s)
        self.worker = WorkerCore(now_ns, duty, driver, body.floor.roadmap, charging)
        self._name, self._put, self._now_ns, self.clock_error_s = name, put, now_ns, 0.0
        self._shift = site.site and ShiftLog(name, self.store, self._wall_s)
        self._orders: list[tuple[int, TaskRenewal | TaskStop]] = []
        self._running: TaskRenewal | None = None
        self._approached = ''
        self._ended: dict[int, TaskEnded] = {}
        self._stop_reason, self.on_duty = '', False
        self._valid_until_ns = self._report_ns = now_ns
        self._stepped_ns = now_ns - IDLE_STEP_NS

    def order(self, now_ns: int, order: TaskRenewal | TaskStop) -> None:
        """Queue an order for the next step, since the runtime is still in its own."""
        self._orders.append((now_ns, order))

    def step(self, now_ns: int) -> None:
        """Advance by STEP_NS."""
        body, routes = self.body, self.routes
        resting = not (self.worker.busy or self._orders or any(body.velocity))
        resting &= self.nav2.goal is None and not (routes and routes.held.points)
        if resting and now_ns - self._stepped_ns < IDLE_STEP_NS:
            return
        self._stepped_ns = now_ns
        # As behind a gate, the robot stands when Nav2 is silent or the worker holds it.
        velocity = self.nav2.step(now_ns / SECOND)
        # Nav2's recovery does not back up into an obstacle.
        behind = velocity and velocity[0] < 0.0 and not body.is_clear(body.at[2] + math.pi, 0.1)
        held = behind or self.worker.gate_hold
        body.move((0.0, 0.0) if velocity is None or held else velocity, STEP_NS / SECOND)
        self._client.poll(now_ns)
        self.worker.locate(now_ns, at := RobotLocation(now_ns, *body.estimate, body.at))
        if routes:
            routes.step(now_ns, at)
        orders, self._orders = self._orders, []
        for sent_ns, order in orders:
            if isinstance(order, TaskStop):
                self._on_stop(now_ns, order)
            else:
                self._on_go(sent_ns, order)
        if self._running is not None and now_ns >= self._valid_until_ns:
            self._stop(now_ns, 'the robot no longer renews the task')
        self._finish(self.worker.step(now_ns))
        if now_ns >= self._report_ns:
            self._report_ns = now_ns + REPORT_NS
            self._report(now_ns)
            self._now_ns = now_ns
            if self._shift:
                self._shift.step(now_ns, self.worker)

    @property
    def has_task(self) -> bool:
        """Whether the robot executes a task."""
        return self._running is not None

    @property
    def has_goal(self) -> bool:
        """Whether the robot is on its way to the place of a task."""
        return self.routes.has_goal if self.routes else self.nav2.goal is not None

    def _wall_s(self) -> float:
        return START_S + self._now_ns / SECOND + self.clock_error_s

    def _on_go(self, now_ns: int, go: TaskRenewal) -> None:
        task, running = go.record.task, self._running
        # A later award waits for its next renewal while the robot stops.
        if go.record.award in self._ended or (running and running.record.award != go.record.award):
            return
        self._running, self._valid_until_ns = go, now_ns + go.valid_ns - STOP_NS
        place = task.x_m, task.y_m, task.z_m
        if running is not None:
            self.worker.move(now_ns, place)
            return
        opens_ns, closes_ns = (
            max(1, time_ms - go.clock_ms) * SECOND // 1000 if time_ms else 0
            for time_ms in (task.opens_ms, task.closes_ms)
        )
        plan = ExecutionPlan(
            (),
            round(task.work / self._settings.rate * SECOND),
            opens_ns,
            closes_ns,
            self._settings.place_tolerance,
        )
        if isinstance(go, TaskStepRenewal):
            step, at = go.itinerary.step, go.itinerary.place
            plan = replace(plan, step=step, heading=at.heading if at.has_heading else None)
            if step == PICKUP and task.task != self._approached:
                self._finish(ExecutionResult(ExecutionOutcome.HANDED_BACK, REPEATED_PICKUP))
                return
            self._approached = task.task if step == APPROACH else ''
        self._finish(self.worker.begin(now_ns, place, plan, _no_work))

    def _on_stop(self, now_ns: int, stop: TaskStop) -> None:
        if self._running is not None and self._running.record.award == stop.award:
            self._stop(now_ns, stop.reason)
        else:
            stopped = TaskEnded(stop.task, stop.award, ReportKind.STOPPED, stop.reason)
            self._put(self._ended.setdefault(stop.award, stopped))

    def _stop(self, now_ns: int, reason: str) -> None:
        self._stop_reason = self._stop_reason or reason
        self.worker.stop(now_ns)

    def _finish(self, result: ExecutionResult | None) -> None:
        if result is not None and self._running is not None:
            record, reason = self._running.record, result.reason or self._stop_reason
            ended = TaskEnded(record.name, record.award, result.kind, reason)
            self._ended[record.award], self._running, self._stop_reason = ended, None, ''
            self._put(ended)

    def _report(self, now_ns: int) -> None:
        level, duty, given = self.body.battery.level, self.worker.duty, self._settings
        duty.battery(now_ns, level, math.nan, math.nan)
        refusal = self.worker.refusal(now_ns)
        self.on_duty = refusal is None
        if refusal:
            self._put(WorkerConditionUpdate(level, refusal.code, refusal.text))
            self._put(WorkerUpdate(None) if self.worker.off_duty else WorkerPause())
        else:
            self._put(WorkerConditionUpdate(level))
            skills = tuple(sorted({*given.capabilities, TRANSPORT}))
            range_m = self.worker.range_m(NUMBER_MAX)
            abilities = given.speed, given.rate, given.payload, skills, range_m
            x_m, y_m, _ = self.body.estimate
            self._put(WorkerUpdate(Worker(self._name, x_m, y_m, 0.0, *abilities)))


def _no_work(*_: object) -> NoReturn:
    raise AssertionError('the plan of a simulated robot has no works')
