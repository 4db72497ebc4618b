"""
One robot of a fleet: the production core of nav_worker between a runtime and a model of Nav2.

Only the ROS side of the worker is replaced: its action clients (`nav2_clients.py`), its service
clients (`store.py`), its docking server (`dock.py`), and its topics for orders and reports
(`orders.py`).
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
import math

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Input
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.routes.driving.controller import ARRIVED_M
from swarm_consensus.features.fleet.routes.driving.driver import RouteDriver
from swarm_consensus.features.fleet.routes.driving.scan import ObstacleFinder
from swarm_consensus.features.fleet.routes.protocol.agent_position import dock_lines
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.messages import TaskRenewal, TaskStop
from swarm_consensus.features.fleet.tasks.protocol.directive import Directive
from swarm_consensus.features.fleet.tasks.shift.protocol.log import ShiftLog
from swarm_consensus.features.fleet.tasks.worker.plans import new_core
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.features.stop.settings import VelocityGateSettings
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.dock import DockServer
from swarm_consensus.simulation.fleet.gate import FloorGate, RuleGate
from swarm_consensus.simulation.fleet.nav2_clients import ModelActionClient, ModelControllerClient
from swarm_consensus.simulation.fleet.navigation import RoadmapChassis
from swarm_consensus.simulation.fleet.orders import RuntimeOrders
from swarm_consensus.simulation.fleet.store import RuntimeStore
from swarm_consensus.simulation.in_process import START_S
from swarm_consensus.simulation.nav2.course import Velocity
from swarm_consensus.simulation.nav2.given_path import GivenPath
from swarm_consensus.simulation.nav2.model import GOAL_TOLERANCE_M, REST, Nav2Model

# The period of a robot's steps. As in nav_worker, a robot with nothing to do steps less often.
STEP_NS = SECOND // 10
IDLE_STEP_NS = SECOND // 2
# The period at which `tasks.serve` reports the robot's availability.
REPORT_NS = SECOND
# A recovery of Nav2 backs up only while this distance behind the robot is clear.
BACK_UP_CLEAR_M = 0.1


class FleetRobot:
    """
    A worker, its Nav2 and its body. Inject faults through `nav2`, `chassis`, `dock` and `body`.

    :param put: passes a request to the robot's runtime.
    :param stop_ns: the runtime's `tasks_stop_time`.
    :param controller: Nav2's controller.
    :param gate: these settings limit the robot by their rules, and to the floor that it holds.
    :param dock: the docking server; None if the robot charges where it stands.
    :ivar routes: the driver that uses `follow_path` if the site has right of way, or None.
    """

    def __init__(
        self,
        name: str,
        body: KinematicBody,
        *,
        put: Callable[[Input], None],
        now_ns: int,
        settings: NavWorkerSettings,
        site: SiteSettings,
        stop_ns: int,
        controller: type[GivenPath],
        gate: VelocityGateSettings | None,
        dock: DockServer | None = None,
    ) -> None:
        self.body = body
        self.dock = dock
        self.chassis = RoadmapChassis(body, settings.speed, controller)
        self.top_speed_mps = settings.speed
        self.store = RuntimeStore(put)
        self.nav2 = Nav2Model(
            self.chassis,
            # route_driver makes up for the stock tolerance, so both end equally near their goals.
            reached_m=GOAL_TOLERANCE_M if site.right_of_way else ARRIVED_M,
            speed_mps=settings.speed,
            controller=controller,
            newest_pose=lambda: body.localization.newest_pose(body.at),
        )
        self.gate = FloorGate(body, gate) if gate is not None and site.right_of_way else None
        self.rule_gate = RuleGate(gate, put) if gate is not None and gate.rules else None
        self.routes: RouteDriver | None = None
        self._client: ModelActionClient | ModelControllerClient
        if site.right_of_way:
            obstacles = ObstacleFinder(body.floor.walls, body.half_width_m, body.scan)
            self._client = ModelControllerClient(
                self.nav2,
                put,
                speed_mps=settings.speed,
                obstacles=obstacles,
                clear_costmap=self.chassis.ghosts.clear,
                roadmap=body.roadmap,
                docks=dock_lines(site.named(), site.dock_distance),
            )
            self.routes = self._client.driver
        else:
            self._client = ModelActionClient(self.nav2)
        self.name = name
        self._put = put
        # The simulated battery reports a fraction, whatever the real one does.
        charging = replace(settings.charging, battery_unit='fraction')
        self._settings = replace(settings, charging=charging)
        self._site = site
        self._stop_ns = stop_ns
        self._directive = Directive()
        self.start_worker(now_ns)

    def start_worker(self, now_ns: int) -> None:
        """Start the worker, or kill it and start it again. The other parts keep running."""
        name = self.name
        site = self._site.site
        driver = self._client.driver
        # Like route_driver, the driver keeps the robot in place until the worker has spoken.
        driver.occupy(True, 0.0)
        driver.cancel()
        self.worker = new_core(
            now_ns,
            name,
            self._settings,
            self._site,
            driver=driver,
            dock=self.dock,
            runtime=self.store,
            wall_s=self._wall_s,
        )
        self.worker.directed.direct(self._directive)
        self._orders = RuntimeOrders(
            name, self.worker, put=self._put, settings=self._settings, stop_ns=self._stop_ns
        )
        self._shift_log = None if site is None else ShiftLog(name, self.store, self._wall_s)
        # The times of the last step and of the last report; the first of each is due at once.
        self._stepped_ns = now_ns - IDLE_STEP_NS
        self._reported_ns = now_ns - REPORT_NS

    @property
    def on_duty(self) -> bool:
        """Whether the robot has last reported that it takes tasks."""
        return self._orders.on_duty

    @property
    def has_task(self) -> bool:
        """Whether the robot executes a task."""
        return self._orders.has_task

    @property
    def has_goal(self) -> bool:
        """Whether the robot is on its way to the place of a task."""
        return self.routes.has_goal if self.routes else self.nav2.goal is not None

    @property
    def goal(self) -> Point | None:
        """The place to which the robot is on its way."""
        if self.routes:
            return self.routes.goal
        x_m, y_m, _ = self.nav2.target
        return (x_m, y_m) if self.has_goal else None

    def direct(self, directive: Directive) -> None:
        """Pass a directive to the worker, and keep it as its latched topic does."""
        self._directive = directive
        self.worker.directed.direct(directive)

    def order(self, now_ns: int, order: TaskRenewal | TaskStop) -> None:
        """Queue an order for the next step, since the runtime is still in its own."""
        self._orders.queue(now_ns, order)

    def step(self, now_ns: int) -> None:
        """Advance by STEP_NS."""
        if now_ns - self._stepped_ns < IDLE_STEP_NS and self._is_idle():
            return
        self._stepped_ns = now_ns
        command = self._limit_by_rules(self._command(now_ns), now_ns)
        if self.gate and self.routes:
            command = self.gate.limit(command, self.routes, now_ns)
        self.body.move(command, STEP_NS / SECOND)
        self._client.poll(now_ns)
        located = self.locate(now_ns)
        self.worker.locate(now_ns, located)
        if self.routes:
            self.routes.step(now_ns, located, self.body.localization.deviation_m)
        self._orders.step(now_ns)
        if now_ns - self._reported_ns >= REPORT_NS:
            self._reported_ns = now_ns
            self.worker.duty.battery.read(now_ns, self.body.battery.reading())
            self._orders.report(now_ns)
            if self._shift_log is not None:
                self._shift_log.step(now_ns, self.worker.take_sample)

    def locate(self, now_ns: int) -> RobotLocation:
        """Return the pose that the robot's transforms give."""
        return RobotLocation(now_ns, *self.body.estimate, smooth=self.body.at)

    def _is_idle(self) -> bool:
        if self.worker.busy or self._orders.has_orders or any(self.body.velocity):
            return False
        if self.dock is not None and self.dock.has_goal:
            return False
        return self.nav2.goal is None and not (self.routes and self.routes.held.points)

    def _command(self, now_ns: int) -> Velocity:
        """Step Nav2, and return the velocity that reaches the base."""
        velocity = self.nav2.step(now_ns / SECOND)
        docking = None if self.dock is None else self.dock.step(now_ns / SECOND)
        if docking is not None and not self.worker.gate_hold:
            return docking
        # As behind a gate, the robot stands when Nav2 is silent or the worker holds it.
        if velocity is None or self.worker.gate_hold:
            return REST
        linear_mps, _ = velocity
        if linear_mps < 0.0 and not self.body.is_clear(self.body.yaw + math.pi, BACK_UP_CLEAR_M):
            return REST
        # With right of way, the monitor would hide the contacts that a run must find.
        if self.routes is None:
            velocity = self.body.kept_off_robots(velocity)
        return self.body.monitored(velocity)

    def _limit_by_rules(self, command: Velocity, now_ns: int) -> Velocity:
        """Return the part of a command that the rules pass, and report a hold like `stop_state`."""
        if self.rule_gate is None:
            return command
        passed = self.rule_gate.limit(command, self.body.estimate, now_ns)
        self.worker.hold(now_ns, self.rule_gate.hold or None)
        if self.routes:
            self.routes.stopped = bool(self.rule_gate.hold)
        return passed

    def _wall_s(self) -> float:
        return START_S + self._reported_ns / SECOND
