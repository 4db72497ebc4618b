"""
nav_worker: offers its robot for the tasks of the swarm, and drives it to them with Nav2.

It reports the robot's position, sends it to each task with the action `navigate_to_pose`, runs the
work configured by the parameter `works` there, and reports the result. The robot accepts tasks only
while it is localized, has enough battery, and has a navigator that responds and gets sensor data.
With right of way, it calls `navigate_on_route` of route_driver instead. On a site with chargers, it
also charges.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
import functools
import sys
import time
from typing import Any

from geometry_msgs.msg import PoseStamped
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from sensor_msgs.msg import BatteryState
from std_msgs.msg import String

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.client.api.base_client import BaseClient
from swarm_consensus.core.client.attributes import methods_of
from swarm_consensus.core.ros.executor import node_main
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.node.departure import DepartureDeadline
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.same_fields import from_message
from swarm_consensus.core.ros.simulated_time import SimulatedClock
from swarm_consensus.core.ros.state_subscriptions import StateSubscriptions
from swarm_consensus.features.fleet.charging.protocol.dock import dock_areas
from swarm_consensus.features.fleet.charging.protocol.readings import BatteryReading
from swarm_consensus.features.fleet.driving.node.input_monitor import InputMonitor
from swarm_consensus.features.fleet.driving.node.localization import RobotLocator
from swarm_consensus.features.fleet.driving.node.navigator import (
    Navigator,
    RouteNavigator,
    stamped_pose,
)
from swarm_consensus.features.fleet.driving.node.scan_watch import ScanWatch
from swarm_consensus.features.fleet.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.client.duty import DutyReason
from swarm_consensus.features.fleet.tasks.client.methods import Tasks
from swarm_consensus.features.fleet.tasks.protocol.directive import Directive
from swarm_consensus.features.fleet.tasks.protocol.execution.gate_hold import IN_DOCK
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_core import (
    WorkerAvailability,
    WorkerCore,
)
from swarm_consensus.features.fleet.tasks.shift.protocol.log import ShiftLog
from swarm_consensus.features.fleet.tasks.worker.diagnostics import WorkerDiagnostics
from swarm_consensus.features.fleet.tasks.worker.docking import WorkDock
from swarm_consensus.features.fleet.tasks.worker.plans import new_core
from swarm_consensus.features.fleet.tasks.worker.runtime_clients import RuntimeClients
from swarm_consensus.features.fleet.tasks.worker.settings import (
    NAV_WORKER_PARAMETERS,
    NavWorkerSettings,
)
from swarm_consensus.features.fleet.tasks.worker.task_handler import NavTaskHandler
from swarm_consensus.features.fleet.tasks.worker.validation import validate_worker
from swarm_consensus.features.fleet.tasks.worker.work_clients import WorkClients
from swarm_consensus.msg import StopState, WorkerDirective

# Period of the core's steps while the robot is busy.
STEP_S = 0.1
# Period of the background checks, and of the core's steps while the robot is idle.
POLL_S = 0.5
# Time to discover a navigator before the robot is assumed to be stationary.
DISCOVERY_S = 3.0
# Maximum wait at shutdown for the robot to stop and hand back its tasks.
LEAVE_S = 5.0
STARTING = TaskRefusal('starting', 'it is starting')
# Best effort is compatible with any reliability that the driver uses.
BATTERY = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)
# Matches the publisher in consensus_node, so late subscribers receive the state.
STOP = QoSProfile(
    depth=1, reliability=ReliabilityPolicy.RELIABLE, durability=DurabilityPolicy.TRANSIENT_LOCAL
)


class NavWorker(ManagedNode):
    """
    The lifecycle node; docs/nav-worker.md describes it.

    :param arguments: arguments for rclpy's node.
    """

    def __init__(self, **arguments: Any) -> None:
        super().__init__('nav_worker', **arguments)
        self._navigator: Navigator | None = None
        self._settings = NodeParameters(self, frozen=lambda: self._navigator is not None)
        values = self._settings.declare(NAV_WORKER_PARAMETERS)
        self._settings.warn_of_unknown()
        self.autostart = bool(values['autostart'])
        # The functions that destroy what `configure` has created; they run in reverse order.
        self._entities: list[Callable[[], object]] = []
        self._handler: NavTaskHandler | None = None
        # The client and the future of `tasks.serve`; both are None unless the robot is served.
        self._client: BaseClient | None = None
        self._serving: Any = None
        # The availability that the swarm last received.
        self._availability = WorkerAvailability(pause=STARTING)
        # When the node was activated; None while it is inactive or leaving.
        self._activated_s: float | None = None
        # Whether the last message on `hold_motion` has closed the gate.
        self._holds_gate = False

    # -- lifecycle --------------------------------------------------------------------------------

    def configure(self) -> None:
        values: Mapping[str, Any] = self._settings.values
        try:
            works = validate_worker(values)
            site = SiteSettings.from_values(values).loaded(robot=self._robot)
        except ValueError as error:
            raise StartError(str(error)) from None
        settings = NavWorkerSettings.from_values(values)
        self._now_ns = self._steady_clock()
        group = MutuallyExclusiveCallbackGroup()
        work_clients = WorkClients(self, works, group)
        self._entities.append(work_clients.destroy)
        docks = dock_areas(site.named(), site.dock_distance)
        self._localization = RobotLocator(self, group, values, docks)
        self._entities.append(self._localization.destroy)
        # With right of way, route_driver checks the inputs.
        self._inputs: InputMonitor | None = None
        if not values['site_right_of_way']:
            self._inputs = InputMonitor(
                self,
                group,
                values,
                action=Navigator.action,
                now_ns=self._now_ns,
                locator=self._localization,
            )
            self._entities.append(self._inputs.destroy)
        navigator = RouteNavigator if values['site_right_of_way'] else Navigator
        self._navigator = navigator(self, group, self._now_ns, settings.map_frame)
        self._entities.append(self._navigator.destroy)

        self._core = self._create_core(self._navigator, settings, site, group)
        self._core.suspend(self._now_ns(), True)
        self._create_topics(group)
        self._create_timers(group)
        self._handler = NavTaskHandler(
            self,
            self._core,
            settings=settings,
            work_clients=work_clients,
            now_ns=self._now_ns,
            locate=self._locate,
            on_start=self._step_timer.reset,
        )

    @property
    def _robot(self) -> str:
        return str(self._settings.values['robot'] or self.get_namespace().rpartition('/')[2])

    def _create_core(
        self,
        navigator: Navigator,
        settings: NavWorkerSettings,
        site: SiteSettings,
        group: MutuallyExclusiveCallbackGroup,
    ) -> WorkerCore:
        values: Mapping[str, Any] = self._settings.values
        self._dock = WorkDock(self, group, values)
        self._entities.append(self._dock.destroy)
        self._shift_log: ShiftLog | None = None
        clients = None
        if site.site is not None:
            clients = RuntimeClients(self, group)
            self._entities.append(clients.destroy)
            self._shift_log = ShiftLog(self._robot, clients, time.time)
        return new_core(
            self._now_ns(),
            self._robot,
            settings,
            site,
            driver=navigator.driver,
            dock=None if settings.charging.docking == 'none' else self._dock,
            runtime=clients,
            wall_s=time.time,
        )

    def _create_topics(self, group: MutuallyExclusiveCallbackGroup) -> None:
        self._gate = self.create_publisher(String, 'hold_motion', 1)
        self._entities.append(lambda: self.destroy_publisher(self._gate))
        self._odometry_pose = self.create_publisher(PoseStamped, 'odometry_pose', 1)
        self._entities.append(lambda: self.destroy_publisher(self._odometry_pose))
        values: Mapping[str, Any] = self._settings.values
        timeout_ns = round(values['sensor_timeout'] * SECOND)
        self._scan = ScanWatch(self, group, self._now_ns, timeout_ns)
        self._entities.append(self._scan.destroy)
        battery = self.create_subscription(
            BatteryState, 'battery_state', self._on_battery, BATTERY, callback_group=group
        )
        self._entities.append(lambda: self.destroy_subscription(battery))
        latched_battery = StateSubscriptions(
            self, BatteryState, 'battery_state', self._on_battery, BATTERY, group
        )
        self._entities.append(latched_battery.destroy)
        stop = self.create_subscription(
            StopState, 'stop_state', self._on_stop, STOP, callback_group=group
        )
        self._entities.append(lambda: self.destroy_subscription(stop))
        directives = self.create_subscription(
            WorkerDirective, 'worker_directive', self._on_directive, STOP, callback_group=group
        )
        self._entities.append(lambda: self.destroy_subscription(directives))
        self._diagnostics = WorkerDiagnostics(self, self._core, self._inputs, self._scan.topic)
        self._entities.append(self._diagnostics.destroy)

    def _create_timers(self, group: MutuallyExclusiveCallbackGroup) -> None:
        # Use the steady clock so that the robot is monitored even while a simulation is paused.
        steady = Clock(clock_type=ClockType.STEADY_TIME)
        self._step_timer = self.create_timer(STEP_S, self._step, callback_group=group, clock=steady)
        self._entities.append(lambda: self.destroy_timer(self._step_timer))
        self._step_timer.cancel()
        poll_timer = self.create_timer(POLL_S, self._poll, callback_group=group, clock=steady)
        self._entities.append(lambda: self.destroy_timer(poll_timer))

    def activate(self) -> None:
        self._activated_s = time.monotonic()

    def leave(self) -> Callable[[], bool]:
        deadline = DepartureDeadline(LEAVE_S, self.get_clock().now)
        serving = self._stop_serving()
        return lambda: (
            serving is None or (serving.done() and not self._core.busy) or deadline.expired()
        )

    def deactivate(self) -> None:
        self._stop_serving()

    def release(self) -> None:
        if self._handler is not None:
            self._handler.abandon()
        if self._client is not None:
            self._client.close()
            self._client = None
        self._serving = None
        while self._entities:
            self._entities.pop()()
        self._handler = None
        self._navigator = None

    def _steady_clock(self) -> Callable[[], int]:
        """Return a monotonic clock, based on simulation time if that is enabled."""
        if self.get_parameter('use_sim_time').value:
            return SimulatedClock(self.get_clock()).now_ns
        return time.monotonic_ns

    # -- subscriptions and timers ------------------------------------------------------------------

    def _on_battery(self, message: BatteryState) -> None:
        self._core.duty.battery.read(self._now_ns(), from_message(BatteryReading, message))

    def _on_stop(self, message: StopState) -> None:
        self._core.hold(self._now_ns(), message.reason if message.held else None)

    def _on_directive(self, message: WorkerDirective) -> None:
        try:
            self._core.directed.direct(from_message(Directive, message))
        except ValueError as error:
            self.get_logger().warning(f'ignoring an invalid directive: {error}')
        self._step_timer.reset()

    def _poll(self) -> None:
        """Poll all state that can change without notification."""
        assert self._navigator is not None and self._handler is not None
        self._navigator.look()
        if self._inputs is not None:
            self._inputs.poll(navigator_available=self._navigator.driver.available)
        self._scan.poll(is_needed=self._core.position is None)
        self._core.lidar_off = self._scan.is_off
        if self._step_timer.is_canceled():
            self._step()
        self._share_pose()
        self._handler.poll()
        if self._core.gate_hold or self._holds_gate:
            self._publish_gate_hold()
        if self._activated_s is None:
            return
        if self._core.gate_hold == IN_DOCK and self._navigator.driver.taken_over:
            # The goal would wait behind the closed gate, and keep the robot from undocking.
            self._navigator.cancel_all()
        # A running navigator may still have a goal of an earlier worker, which must be cancelled
        # first.
        active_s = time.monotonic() - self._activated_s
        if self._serving is None and self._navigator.driver.idle(active_s > DISCOVERY_S):
            self._serve(self._handler)
        refusal = self._availability.refusal
        self._diagnostics.publish(self._now_ns(), self._handler.task_name, refusal)

    def _step(self) -> None:
        assert self._navigator is not None and self._handler is not None
        core = self._core
        self._diagnostics.record_wait(self._now_ns(), self._navigator.tick())
        self._locate()
        self._dock.step(core.located)
        result = core.step(self._now_ns())
        if self._shift_log is not None:
            self._shift_log.step(time.monotonic_ns(), core.take_sample)
        if not core.busy:
            self._step_timer.cancel()
        elif self._step_timer.is_canceled():
            self._step_timer.reset()
        if core.gate_hold and not self._holds_gate:
            self.get_logger().error(f'closing the gate: {core.gate_hold}')
            self._publish_gate_hold()
        if result is not None:
            self._handler.finish(result)

    def _locate(self) -> None:
        self._localization.odometry.presume(self._core.presumed_pose)
        self._core.locate(self._now_ns(), self._localization.find())
        if self._inputs is not None and self._navigator is not None:
            self._navigator.driver.input_refusal = self._inputs.refusal

    def _share_pose(self) -> None:
        """Give route_driver the pose at a dock, since it may have started without one."""
        at = self._core.located
        if self._localization.by_odometry and not isinstance(at, str):
            frame = str(self._settings.values['map_frame'])
            self._odometry_pose.publish(stamped_pose(frame, (at.x_m, at.y_m, 0.0), at.yaw))

    def _publish_gate_hold(self) -> None:
        """Close the gate, renew the hold, or release it."""
        self._holds_gate = bool(self._core.gate_hold)
        self._gate.publish(String(data=self._core.gate_hold))

    # -- offering the robot for tasks --------------------------------------------------------------

    def _serve(self, handler: NavTaskHandler) -> None:
        """Start accepting tasks; no goal of an earlier worker may be active."""
        values: Mapping[str, Any] = self._settings.values
        client = BaseClient(self)
        self._client = client
        self._core.suspend(self._now_ns(), False)
        self._serving = methods_of(client, Tasks).serve(
            handler.carry_out,
            position=lambda: self._core.position,
            paused=self._paused,
            off_duty=lambda: _duty_reason(self._availability.off_duty),
            battery=lambda: self._availability.battery,
            moved=handler.follow,
            transports=True,
            speed=values['speed'],
            rate=values['rate'],
            payload=values['payload'],
            capabilities=handler.capabilities,
            range=lambda: self._availability.range_m,
        )
        self._serving.add_done_callback(functools.partial(self._on_serving_ended, client))

    def _stop_serving(self) -> Any:
        """Hand back the robot's tasks; return the future, or None if it was not serving."""
        self._activated_s = None
        if self._serving is not None and not self._serving.done():
            self._core.suspend(self._now_ns(), True)
            self._serving.cancel()
        return self._serving

    def _on_serving_ended(self, client: BaseClient, serving: Any) -> None:
        client.close()
        if self._client is client:
            self._client = None
            self._serving = None
        if not serving.cancelled() and (error := serving.exception()) is not None:
            self.exit_with_error(f'the robot cannot take tasks: {error}')

    def _paused(self) -> DutyReason | None:
        """Update the availability, and return its pause; `serve` calls this callback first."""
        self._locate()
        before = self._availability.refusal
        self._availability = self._core.availability(self._now_ns())
        refusal = self._availability.refusal
        if _code_of(refusal) != _code_of(before):
            self.get_logger().info(
                f'the robot takes no tasks: {refusal.text}' if refusal else 'the robot takes tasks'
            )
        return _duty_reason(self._availability.pause)


def _duty_reason(refusal: TaskRefusal | None) -> DutyReason | None:
    return None if refusal is None else DutyReason(refusal.code, refusal.text)


def _code_of(refusal: TaskRefusal | None) -> str | None:
    return None if refusal is None else refusal.code


def main(arguments: Sequence[str] | None = None) -> int:
    """Run nav_worker and return the exit code."""
    return node_main(NavWorker, 'nav_worker', __doc__, NAV_WORKER_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
