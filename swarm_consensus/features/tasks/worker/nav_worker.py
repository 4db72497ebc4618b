"""
nav_worker: offers its robot for the tasks of the swarm, and drives it to them with Nav2.

It reports the robot's position, sends it to each task with the action `navigate_to_pose`, runs the
work configured by the parameter `works` there, and reports the result. The robot accepts tasks only
while it is localized, has enough battery and has a responsive navigator. With right of way, it
calls `navigate_on_route` of route_driver instead. On a site with chargers, it also charges.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
import functools
import math
import sys
import time
from typing import Any

from diagnostic_msgs.msg import DiagnosticArray, DiagnosticStatus, KeyValue
from rclpy.callback_groups import MutuallyExclusiveCallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.qos import DurabilityPolicy, QoSProfile, ReliabilityPolicy
from sensor_msgs.msg import BatteryState
from std_msgs.msg import String

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.client.attributes import methods_of
from swarm_consensus.core.client.base_client import BaseClient
from swarm_consensus.core.client.polling_future import PollingFuture
from swarm_consensus.core.ros.executor import program
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.silent_topics import findings_value, missing_transform
from swarm_consensus.core.ros.simulated_time import SimulatedClock
from swarm_consensus.core.ros.state_subscriptions import StateSubscriptions
from swarm_consensus.features.driving.node.calls import WorkCall
from swarm_consensus.features.driving.node.localization import RobotLocator
from swarm_consensus.features.driving.node.navigator import Navigator, RouteNavigator
from swarm_consensus.features.driving.protocol.calls import EndCallback
from swarm_consensus.features.driving.protocol.refusal import TaskRefusal
from swarm_consensus.features.site.settings import SiteSettings
from swarm_consensus.features.site.site import Site
from swarm_consensus.features.tasks.client.duty import DutyReason
from swarm_consensus.features.tasks.client.methods import Tasks
from swarm_consensus.features.tasks.client.worker import AssignedTask, TaskEnd
from swarm_consensus.features.tasks.node.departure import DepartureDeadline
from swarm_consensus.features.tasks.protocol.allocation.values import NUMBER_MAX
from swarm_consensus.features.tasks.protocol.execution.charging import Charging
from swarm_consensus.features.tasks.protocol.execution.duty import Duty, DutySettings
from swarm_consensus.features.tasks.protocol.execution.execution import (
    ExecutionPlan,
    ExecutionResult,
)
from swarm_consensus.features.tasks.protocol.execution.shift_log import ShiftLog
from swarm_consensus.features.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.tasks.worker.charger_keys import ChargerKeys
from swarm_consensus.features.tasks.worker.docking import WorkDock
from swarm_consensus.features.tasks.worker.findings import worker_findings
from swarm_consensus.features.tasks.worker.settings import NAV_WORKER_PARAMETERS
from swarm_consensus.features.tasks.worker.validation import validate_worker
from swarm_consensus.features.tasks.worker.work_clients import WorkClients
from swarm_consensus.features.tasks.worker.works import ARGUMENTS, CallKind, Work
from swarm_consensus.msg import StopState

# Timer periods for task execution and for background checks.
STEP_S, LOOK_S = 0.1, 0.5
# Time to discover a navigator before the robot is assumed to be stationary.
DISCOVERY_S = 3.0
# Maximum wait at shutdown for the robot to stop and hand back its tasks.
LEAVE_S = 5.0
DIAGNOSTICS_DEPTH = 10
# Period of the log message about a robot that does not stop.
REPEAT_S = 10.0
STARTING = TaskRefusal('starting', 'it is starting')
# Refusals that are no problem.
CHARGING_CODES = ('charger_queue', 'to_charger', 'charging')
# Best effort is compatible with any reliability that the driver uses.
BATTERY = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)
# Matches the publisher in consensus_node, so late subscribers receive the state.
STOP = QoSProfile(
    depth=1, reliability=ReliabilityPolicy.RELIABLE, durability=DurabilityPolicy.TRANSIENT_LOCAL
)


class ActiveTask:
    """
    A task in progress.

    :ivar calls: the calls to work servers.
    :ivar over: future that completes when there is a result.
    """

    def __init__(self, task: AssignedTask, over: PollingFuture[None]) -> None:
        self.task = task
        self.over = over
        self.result: ExecutionResult | None = None
        self.calls: list[WorkCall] = []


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
        self._entities: list[Callable[[], object]] = []
        self._client: BaseClient | None = None
        self._serving: Any = None
        self._run: ActiveTask | None = None
        self._refusal: TaskRefusal | None = STARTING
        self._active_s = math.inf
        self._holding = False
        self._waits, self._unhindered_ns = '', 0

    # -- lifecycle --------------------------------------------------------------------------------

    def configure(self) -> None:
        values: Mapping[str, Any] = self._settings.values
        try:
            works = validate_worker(values)
            site = SiteSettings.from_values(values).load()
        except ValueError as error:
            raise StartError(str(error)) from None
        self._now_ns = self._steady_clock()
        self._works = {work.capability: work for work in works}
        duty = Duty(
            DutySettings(
                reserve=values['battery_reserve'],
                charged=values['battery_charged'],
                range_m=values['battery_range'],
                pause_ns=round(values['failure_pause'] * SECOND),
                unit=values['battery_unit'],
            )
        )
        group = MutuallyExclusiveCallbackGroup()
        self._work_clients = WorkClients(self, works, group)
        self._entities.append(self._work_clients.destroy)
        self._localization = RobotLocator(self, group, values)
        self._entities.append(self._localization.destroy)
        navigator = RouteNavigator if values['site_right_of_way'] else Navigator
        self._navigator = navigator(self, group, self._now_ns, values['map_frame'])
        self._entities.append(self._navigator.destroy)
        roadmap = None if site is None else site.roadmap
        charging = self._set_up_charging(site, duty, group)
        driver = self._navigator.driver
        self._core = WorkerCore(self._now_ns(), duty, driver, roadmap, charging)
        self._core.suspend(self._now_ns(), True)
        self._gate = self.create_publisher(String, 'hold_motion', 1)
        self._entities.append(lambda: self.destroy_publisher(self._gate))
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
        self._diagnostics = self.create_lifecycle_publisher(
            DiagnosticArray, '/diagnostics', DIAGNOSTICS_DEPTH
        )
        self._entities.append(lambda: self.destroy_lifecycle_publisher(self._diagnostics))
        # Use the steady clock so that the robot is monitored even while a simulation is paused.
        steady = Clock(clock_type=ClockType.STEADY_TIME)
        self._steps = self.create_timer(STEP_S, self._step, callback_group=group, clock=steady)
        self._entities.append(lambda: self.destroy_timer(self._steps))
        self._steps.cancel()
        looks = self.create_timer(LOOK_S, self._look, callback_group=group, clock=steady)
        self._entities.append(lambda: self.destroy_timer(looks))

    def _set_up_charging(
        self, site: Site | None, duty: Duty, group: MutuallyExclusiveCallbackGroup
    ) -> Charging | None:
        values: Mapping[str, Any] = self._settings.values
        robot = values['robot'] or self.get_namespace().rpartition('/')[2]
        self._keys, self._dock = ChargerKeys(self, group, robot), WorkDock(self, group, values)
        self._entities += self._keys.destroy, self._dock.destroy
        self._shift = site and ShiftLog(robot, self._keys, time.time)
        dock = None if values['docking'] == 'none' else self._dock
        parks, timeout_s = values['site_right_of_way'], values['charge_timeout']
        return Charging.of(robot, site, duty, self._keys, dock, parks=parks, timeout_s=timeout_s)

    def activate(self) -> None:
        self._active_s = time.monotonic()

    def leave(self) -> Callable[[], bool]:
        deadline = DepartureDeadline(LEAVE_S, self.get_clock().now)
        serving = self._stop_serving()
        return lambda: (
            serving is None or (serving.done() and not self._core.busy) or deadline.expired()
        )

    def deactivate(self) -> None:
        self._stop_serving()

    def release(self) -> None:
        if self._run is not None:
            for call in self._run.calls:
                call.cancel()
        if self._client is not None:
            self._client.close()
            self._client = None
        self._serving = self._run = None
        while self._entities:
            self._entities.pop()()
        self._navigator = None

    def _steady_clock(self) -> Callable[[], int]:
        """Return a monotonic clock, based on simulation time if that is enabled."""
        if self.get_parameter('use_sim_time').value:
            return SimulatedClock(self.get_clock()).now_ns
        return time.monotonic_ns

    # -- task admission ----------------------------------------------------------------------------

    def _on_battery(self, message: BatteryState) -> None:
        fields = message.percentage, message.charge, message.capacity
        self._core.duty.battery(self._now_ns(), *fields)

    def _on_stop(self, message: StopState) -> None:
        self._core.hold(self._now_ns(), message.reason if message.held else None)

    def _look(self) -> None:
        """Poll all state that can change without notification."""
        assert self._navigator is not None
        self._navigator.look()
        if self._steps.is_canceled():
            self._step()
        for call in () if self._run is None else self._run.calls:
            call.look()
        if self._core.gate_hold or self._holding:
            self._hold_gate()
        if self._active_s == math.inf:
            return
        # A running navigator may still have a goal of an earlier worker, which must be cancelled
        # first.
        waited_s = time.monotonic() - self._active_s
        if self._serving is None and self._navigator.driver.idle(waited_s > DISCOVERY_S):
            self._serve()
        self._report()

    def _serve(self) -> None:
        """Start accepting tasks; no goal of an earlier worker may be active."""
        values: Mapping[str, Any] = self._settings.values
        client = self._client = BaseClient(self)
        self._core.suspend(self._now_ns(), False)
        self._serving = methods_of(client, Tasks).serve(
            self._carry_out,
            position=self._position,
            paused=self._paused,
            off_duty=self._off_duty,
            battery=lambda: self._core.duty.level(self._now_ns()),
            moved=self._follow,
            transports=True,
            speed=values['speed'],
            rate=values['rate'],
            payload=values['payload'],
            capabilities=list(dict.fromkeys([*values['capabilities'], *self._works])),
            range=lambda: self._core.range_m(NUMBER_MAX),
        )
        self._serving.add_done_callback(functools.partial(self._served, client))

    def _stop_serving(self) -> Any:
        """Hand back the robot's tasks; return the future, or None if it was not serving."""
        self._active_s = math.inf
        if self._serving is not None and not self._serving.done():
            self._core.suspend(self._now_ns(), True)
            self._serving.cancel()
        return self._serving

    def _served(self, client: BaseClient, serving: Any) -> None:
        client.close()
        if self._client is client:
            self._client = self._serving = None
        if not serving.cancelled() and (error := serving.exception()) is not None:
            self.give_up(f'the robot cannot take tasks: {error}')

    def _paused(self) -> DutyReason | None:
        """Update the refusal, and return it if it is temporary."""
        self._core.locate(self._now_ns(), self._localization.find())
        before, refusal = self._refusal, self._core.refusal(self._now_ns())
        self._refusal = refusal
        if (refusal and refusal.code) != (before and before.code):
            self.get_logger().info(
                f'the robot takes no tasks: {refusal.text}' if refusal else 'the robot takes tasks'
            )
        return None if self._core.off_duty else self._off_duty()

    def _off_duty(self) -> DutyReason | None:
        """Return the refusal; `serve` calls this and `_position` after `_paused`."""
        refusal = self._refusal
        return None if refusal is None else DutyReason(refusal.code, refusal.text)

    def _position(self) -> tuple[float, float] | None:
        located = self._core.located
        return None if isinstance(located, str) else (located.x_m, located.y_m)

    def _report(self) -> None:
        core, refusal, name = self._core, self._refusal, self.get_fully_qualified_name()
        task = '' if self._run is None else self._run.task.task
        level, text = DiagnosticStatus.OK, 'takes tasks'
        values = [KeyValue(key='task', value=task)]
        code, charges = (core.charging and core.charging.status) or ('', '')
        if core.overdue:
            level, text = DiagnosticStatus.ERROR, f'keeps its task: {core.overdue}'
            self.get_logger().error(f"{text}; task '{task}'", throttle_duration_sec=REPEAT_S)
        elif refusal and refusal.code not in CHARGING_CODES:
            level, text = DiagnosticStatus.WARN, f'takes no tasks: {refusal.text}'
        elif code in CHARGING_CODES and not task:
            text = charges
            values.append(KeyValue(key='charging', value=code))
        elif refusal:
            text = refusal.text
        if self._waits:
            text = self._waits if level == DiagnosticStatus.OK else text
            values.append(KeyValue(key='waits', value=self._waits))
        if (battery := core.duty.level(self._now_ns())) is not None:
            values.append(KeyValue(key='battery', value=f'{battery:.2f}'))
        if level == DiagnosticStatus.WARN and refusal and refusal.code == 'not_localized':
            values.append(findings_value([missing_transform(text)]))
        # Views read a warning of the worker as a refusal, so these findings have their own status.
        waited_s = (self._now_ns() - self._unhindered_ns) // SECOND
        found = worker_findings(core, self._now_ns(), self._waits, waited_s)
        message = DiagnosticArray(
            status=[
                DiagnosticStatus(level=level, name=f'{name}: worker', message=text, values=values),
                DiagnosticStatus(
                    level=DiagnosticStatus.WARN if found else DiagnosticStatus.OK,
                    name=f'{name}: navigation',
                    message=found[0].text if found else 'not stuck',
                    values=[findings_value(found)] if found else [],
                ),
            ]
        )
        message.header.stamp = self.get_clock().now().to_msg()
        self._diagnostics.publish(message)

    # -- task execution ----------------------------------------------------------------------------

    async def _carry_out(self, task: AssignedTask) -> TaskEnd:
        """Execute a task; this is the handler for `serve`."""
        core, run = self._core, ActiveTask(task, PollingFuture(self))
        works = [self._works[name] for name in task.capabilities if name in self._works]
        core.locate(self._now_ns(), self._localization.find())
        start = functools.partial(self._start_work, run, works)
        place = task.x, task.y, task.z
        run.result = core.begin(self._now_ns(), place, self._plan(task, works), start)
        if run.result is None:
            self._run = run
            self._steps.reset()
        while run.result is None:
            try:
                await run.over
            except asyncio.CancelledError:
                core.stop(self._now_ns())
        return TaskEnd(run.result.kind, run.result.reason)

    def _follow(self, task: AssignedTask) -> None:
        if self._run is not None and self._run.task.award == task.award:
            self._run.task = task
            self._core.move(self._now_ns(), (task.x, task.y, task.z))

    def _plan(self, task: AssignedTask, works: Sequence[Work]) -> ExecutionPlan:
        values: Mapping[str, Any] = self._settings.values
        # Actions and services report completion; topics do not.
        known = any(work.way is not CallKind.TOPIC for work in works)
        return ExecutionPlan(
            works=tuple(work.title for work in works),
            stay_ns=0 if known else round(task.work / values['rate'] * SECOND),
            opens_ns=round(task.opens_in * SECOND),
            closes_ns=round(task.closes_in * SECOND),
            near_m=values['place_tolerance'],
            stuck_ns=round(values['stuck_timeout'] * SECOND),
            work_ns=round(values['work_timeout'] * SECOND),
            step=task.step,
            heading=task.heading,
        )

    def _step(self) -> None:
        assert self._navigator is not None
        if not self._waits:
            self._unhindered_ns = self._now_ns()
        self._waits = self._navigator.tick()
        self._core.locate(self._now_ns(), self._localization.find())
        self._dock.step(self._core.located)
        if self._core.charging is not None:
            self._core.charging.lent = self._keys.lent
        result = self._core.step(self._now_ns())
        if self._shift:
            self._shift.step(time.monotonic_ns(), self._core, self._keys.lent)
        if not self._core.busy:
            self._steps.cancel()
        elif self._steps.is_canceled():
            self._steps.reset()
        if self._core.gate_hold and not self._holding:
            self.get_logger().error(f'closing the gate: {self._core.gate_hold}')
            self._hold_gate()
        if result is None or (run := self._run) is None:
            return
        self._run, run.result = None, result
        if result.reason:
            self.get_logger().warning(f"task '{run.task.task}': {result.reason}")
        if not run.over.done():
            run.over.set_result(None)

    def _hold_gate(self) -> None:
        """Close the gate, renew the hold, or release it."""
        self._holding = bool(self._core.gate_hold)
        self._gate.publish(String(data=self._core.gate_hold))

    def _start_work(
        self, run: ActiveTask, works: Sequence[Work], index: int, told: EndCallback
    ) -> Callable[[], object]:
        arguments = {name: getattr(run.task, name) for name in ARGUMENTS}
        arguments['heading'] = run.task.heading or 0.0
        arguments['data'] = run.task.data.decode(errors='replace')
        call = self._work_clients.begin(works[index].capability, arguments, told)
        if call is None:
            return lambda: None
        run.calls.append(call)
        return call.cancel


def main(arguments: Sequence[str] | None = None) -> int:
    """Run nav_worker and return the exit code."""
    return program(NavWorker, 'nav_worker', __doc__, NAV_WORKER_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
