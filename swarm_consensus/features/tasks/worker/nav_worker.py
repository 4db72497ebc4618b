"""
nav_worker: offers its robot for the tasks of the swarm, and drives it to them with Nav2.

It reports the robot's position, sends it to each task with the action `navigate_to_pose`, runs the
work configured by the parameter `works` there, and reports the result. The robot accepts tasks only
while it is localized, has enough battery and has a responsive navigator.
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

from swarm_consensus.core.client.attributes import methods_of
from swarm_consensus.core.client.base_client import BaseClient
from swarm_consensus.core.client.polling_future import PollingFuture
from swarm_consensus.core.ros.executor import program
from swarm_consensus.core.ros.managed import ManagedNode, StartError
from swarm_consensus.core.ros.parameters import NodeParameters
from swarm_consensus.core.ros.silent_topics import findings_value, missing_transform
from swarm_consensus.core.ros.simulated_time import SimulatedClock
from swarm_consensus.core.ros.state_subscriptions import StateSubscriptions
from swarm_consensus.features.tasks.client.methods import Tasks
from swarm_consensus.features.tasks.client.worker import AssignedTask, TaskEnd
from swarm_consensus.features.tasks.node.departure import DepartureDeadline
from swarm_consensus.features.tasks.protocol.allocation.values import NUMBER_MAX
from swarm_consensus.features.tasks.protocol.execution.duty import Duty, DutySettings
from swarm_consensus.features.tasks.protocol.execution.execution import (
    DRIVE,
    CallEnd,
    ExecutionInput,
    ExecutionOutcome,
    ExecutionPlan,
    StartCall,
    TaskExecution,
)
from swarm_consensus.features.tasks.protocol.execution.motion import MotionHistory
from swarm_consensus.features.tasks.protocol.operations import ReportKind
from swarm_consensus.features.tasks.worker.calls import WorkCall
from swarm_consensus.features.tasks.worker.localization import RobotLocation, RobotLocator
from swarm_consensus.features.tasks.worker.navigator import Navigator
from swarm_consensus.features.tasks.worker.settings import NAV_WORKER_PARAMETERS
from swarm_consensus.features.tasks.worker.validation import validate_worker
from swarm_consensus.features.tasks.worker.work_clients import WorkClients
from swarm_consensus.features.tasks.worker.works import ARGUMENTS, CallKind, Work
from swarm_consensus.msg import StopState

SECOND = 1_000_000_000
# Timer periods for task execution and for background checks.
STEP_S, LOOK_S = 0.05, 0.5
# Time to discover a navigator before the robot is assumed to be stationary.
DISCOVERY_S = 3.0
# Maximum wait at shutdown for the robot to stop and hand back its tasks.
LEAVE_S = 5.0
DIAGNOSTICS_DEPTH = 10
# Period of the log message about a robot that does not stop.
REPEAT_S = 10.0
TAKEN_OVER = 'another client has sent the robot a navigation goal'
# Best effort is compatible with any reliability that the driver uses.
BATTERY = QoSProfile(depth=1, reliability=ReliabilityPolicy.BEST_EFFORT)
# Matches the publisher in consensus_node, so late subscribers receive the state.
STOP = QoSProfile(
    depth=1, reliability=ReliabilityPolicy.RELIABLE, durability=DurabilityPolicy.TRANSIENT_LOCAL
)

_KINDS = {
    ExecutionOutcome.DONE: ReportKind.DONE,
    ExecutionOutcome.FAILED: ReportKind.FAILED,
    ExecutionOutcome.HANDED_BACK: ReportKind.STOPPED,
}


class ActiveTask:
    """
    A task in progress.

    :ivar works: the works for the task's capabilities, in order.
    :ivar calls: the calls, by number.
    :ivar over: future that completes when the execution has a result.
    :ivar goals: positions to which the robot was sent.
    """

    def __init__(
        self, task: AssignedTask, works: Sequence[Work], execution: TaskExecution, over: Any
    ) -> None:
        self.task = task
        self.works = works
        self.execution = execution
        self.over = over
        self.calls: dict[int, WorkCall] = {}
        self.newest = DRIVE
        self.goals: list[tuple[float, float]] = []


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
        self._located: RobotLocation | str = ''
        self._refusal: str | None = None
        self._active_s = math.inf
        # Reason why the robot must not move; '' if it may.
        self._held = ''

    # -- lifecycle --------------------------------------------------------------------------------

    def configure(self) -> None:
        values: Mapping[str, Any] = self._settings.values
        try:
            works = validate_worker(values)
        except ValueError as error:
            raise StartError(str(error)) from None
        self._now_ns = self._steady_clock()
        self._works = {work.capability: work for work in works}
        self._duty = Duty(
            DutySettings(
                reserve=values['battery_reserve'],
                charged=values['battery_charged'],
                range_m=values['battery_range'],
                pause_ns=round(values['failure_pause'] * SECOND),
                unit=values['battery_unit'],
            )
        )
        self._motion = MotionHistory(self._now_ns())
        group = MutuallyExclusiveCallbackGroup()
        self._work_clients = WorkClients(self, works, group)
        self._entities.append(self._work_clients.destroy)
        self._localization = RobotLocator(
            self,
            group,
            values['robot'] or self.get_namespace().rpartition('/')[2],
            values['map_frame'],
            values['base_frame'],
            round(values['localization_timeout'] * SECOND),
        )
        self._entities.append(self._localization.destroy)
        self._navigator = Navigator(self, group, self._now_ns)
        self._entities.append(self._navigator.destroy)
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

    def activate(self) -> None:
        self._active_s = time.monotonic()

    def leave(self) -> Callable[[], bool]:
        deadline = DepartureDeadline(LEAVE_S, self.get_clock().now)
        serving = self._stop_serving()
        return lambda: serving is None or serving.done() or deadline.expired()

    def deactivate(self) -> None:
        self._stop_serving()

    def release(self) -> None:
        if self._run is not None:
            for call in self._run.calls.values():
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
        self._duty.battery(self._now_ns(), message.percentage, message.charge, message.capacity)

    def _on_stop(self, message: StopState) -> None:
        self._held = f'it must not move: {message.reason}' if message.held else ''
        if self._held and self._run is not None:
            # Stop now, without waiting for the swarm to learn that the robot takes no tasks.
            self._run.execution.stop(self._now_ns())

    def _look(self) -> None:
        """Poll all state that can change without notification."""
        assert self._navigator is not None
        self._navigator.look()
        if self._run is not None:
            for call in self._run.calls.values():
                call.look()
        if self._active_s == math.inf:
            return
        # A running navigator may still have a goal of an earlier worker, which must be cancelled
        # first.
        waited_s = time.monotonic() - self._active_s
        if self._serving is None and self._navigator.idle(waited_s > DISCOVERY_S):
            self._serve()
        self._report()

    def _serve(self) -> None:
        """Start accepting tasks; no goal of an earlier worker may be active."""
        values: Mapping[str, Any] = self._settings.values
        client = self._client = BaseClient(self)
        self._serving = methods_of(client, Tasks).serve(
            self._carry_out,
            position=self._position,
            paused=self._paused,
            moved=self._follow,
            speed=values['speed'],
            rate=values['rate'],
            payload=values['payload'],
            capabilities=list(dict.fromkeys([*values['capabilities'], *self._works])),
            range=lambda: self._duty.range_m(NUMBER_MAX),
        )
        self._serving.add_done_callback(functools.partial(self._served, client))

    def _stop_serving(self) -> Any:
        """Hand back the robot's tasks; return the future, or None if it was not serving."""
        self._active_s = math.inf
        if self._serving is not None and not self._serving.done():
            self._serving.cancel()
        return self._serving

    def _served(self, client: BaseClient, serving: Any) -> None:
        client.close()
        if self._client is client:
            self._client = self._serving = None
        if not serving.cancelled() and (error := serving.exception()) is not None:
            self.give_up(f'the robot cannot take tasks: {error}')

    def _paused(self) -> bool:
        """Update the refusal, and return whether it is temporary."""
        refusal = self._find_refusal()
        if refusal != self._refusal:
            if bool(refusal) != bool(self._refusal) or self._refusal is None:
                self.get_logger().info(
                    f'the robot takes no tasks: {refusal}' if refusal else 'the robot takes tasks'
                )
            self._refusal = refusal
        # Only an empty battery takes the robot off duty, and only once it has stopped.
        return bool(refusal) and (self._run is not None or not self._duty.needs_charge)

    def _position(self) -> tuple[float, float] | None:
        """Return the robot's position while it accepts tasks; `serve` calls it after `_paused`."""
        if self._refusal or isinstance(self._located, str):
            return None
        return self._located.x_m, self._located.y_m

    def _find_refusal(self) -> str:
        """Return why the robot currently refuses tasks, or '' if it accepts them."""
        assert self._navigator is not None
        self._locate()
        if self._held:
            return self._held
        if isinstance(self._located, str):
            return self._located
        busy = self._run is not None
        return self._navigator.refusal(busy) or self._duty.refusal(self._now_ns())

    def _locate(self) -> None:
        self._located = located = self._localization.find()
        if not isinstance(located, str) and located.stamp_ns is not None:
            self._motion.see(self._now_ns(), located.stamp_ns, *located.smooth)

    def _report(self) -> None:
        refusal = 'it is starting' if self._refusal is None else self._refusal
        task = '' if self._run is None else self._run.task.task
        level, text = DiagnosticStatus.OK, 'takes tasks'
        if self._run is not None and self._run.execution.overdue:
            level, text = DiagnosticStatus.ERROR, f'keeps its task: {self._run.execution.overdue}'
            self.get_logger().error(f"{text}; task '{task}'", throttle_duration_sec=REPEAT_S)
        elif refusal:
            level, text = DiagnosticStatus.WARN, f'takes no tasks: {refusal}'
        values = [KeyValue(key='task', value=task)]
        if (battery := self._duty.level(self._now_ns())) is not None:
            values.append(KeyValue(key='battery', value=f'{battery:.2f}'))
        if level == DiagnosticStatus.WARN and refusal == self._located:
            values.append(findings_value([missing_transform(text)]))
        message = DiagnosticArray(
            status=[
                DiagnosticStatus(
                    level=level,
                    name=f'{self.get_fully_qualified_name()}: worker',
                    message=text,
                    values=values,
                )
            ]
        )
        message.header.stamp = self.get_clock().now().to_msg()
        self._diagnostics.publish(message)

    # -- task execution ----------------------------------------------------------------------------

    async def _carry_out(self, task: AssignedTask) -> TaskEnd:
        """Execute a task; this is the handler for `serve`."""
        if refusal := self._find_refusal():
            # The swarm may still assign tasks for up to a second, until it learns of the refusal.
            return TaskEnd(ReportKind.STOPPED, refusal)
        assert self._navigator is not None
        if self._navigator.taken_over:
            # A mission may have just sent a goal; refuse tasks while it controls the robot.
            self._duty.went_wrong(self._now_ns(), TAKEN_OVER)
            return TaskEnd(ReportKind.STOPPED, TAKEN_OVER)
        works = [self._works[name] for name in task.capabilities if name in self._works]
        execution = TaskExecution(self._plan(task, works), self._now_ns())
        run = self._run = ActiveTask(task, works, execution, PollingFuture(self))
        self._steps.reset()
        stopped = False
        while execution.result is None:
            try:
                await run.over
            except asyncio.CancelledError:
                stopped = True
                execution.stop(self._now_ns())
        self._run = None
        result = execution.result
        if result.outcome is ExecutionOutcome.DONE:
            self._duty.went_well()
        elif self._held:
            return TaskEnd(ReportKind.STOPPED, self._held)
        elif not stopped:
            self._duty.went_wrong(self._now_ns(), result.reason)
            self.get_logger().warning(f"task '{task.task}': {result.reason}")
        # If the swarm stopped the robot, it already has a better reason.
        reason = '' if stopped else result.reason
        if result.outcome is not ExecutionOutcome.DONE and isinstance(self._located, str):
            reason = f'{result.reason}; the robot was not seen to stop: {self._located}'
        return TaskEnd(_KINDS[result.outcome], reason)

    def _follow(self, task: AssignedTask) -> None:
        """Follow a task whose object has moved far enough to justify a new goal."""
        run = self._run
        if run is None or run.task.award != task.award:
            return
        run.task = task
        if run.goals and math.dist(run.goals[-1], (task.x, task.y)) > self._near_m / 2:
            run.execution.follow()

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
        )

    def _step(self) -> None:
        run = self._run
        if run is None:
            self._steps.cancel()
            return
        assert self._navigator is not None
        self._locate()
        way_m = None
        if not isinstance(self._located, str):
            here = self._located.x_m, self._located.y_m
            way_m = math.dist(here, (run.task.x, run.task.y))
        now_ns = self._now_ns()
        call = run.calls.get(run.newest)
        sight = ExecutionInput(
            way_m=way_m,
            resting=self._motion.resting(now_ns),
            moved_ns=self._motion.moved_ns,
            served=call is None or call.served,
            turned_ns=self._motion.turned_ns,
            recovered_ns=self._navigator.recovered_ns,
            taken_over=self._navigator.taken_over,
        )
        for effect in run.execution.step(now_ns, sight):
            if isinstance(effect, StartCall):
                self._begin(run, effect.call)
            elif effect.call in run.calls:
                run.calls[effect.call].cancel()
        if run.execution.result is not None and not run.over.done():
            run.over.set_result(None)

    def _begin(self, run: ActiveTask, number: int) -> None:
        """Start the navigation goal or a work call."""
        assert self._navigator is not None
        run.newest = number

        task, goals = run.task, len(run.goals) + 1

        def told(end: CallEnd, reason: str) -> None:
            # Ignore the result of a goal that has been replaced.
            if number != DRIVE or len(run.goals) == goals:
                run.execution.ended(number, end, reason)

        if number == DRIVE:
            run.goals.append((task.x, task.y))
            yaw = 0.0
            if not isinstance(self._located, str):
                dx, dy = task.x - self._located.x_m, task.y - self._located.y_m
                # Face the direction of travel; a robot that is already there keeps its heading.
                near = math.hypot(dx, dy) < self._near_m
                yaw = self._located.yaw if near else math.atan2(dy, dx)
            frame = str(self._settings.values['map_frame'])
            stamp = self.get_clock().now().to_msg()
            place = task.x, task.y, task.z
            run.calls[number] = self._navigator.drive(frame, stamp, place, yaw, told)
            return
        arguments = {name: getattr(task, name) for name in ARGUMENTS}
        arguments['data'] = task.data.decode(errors='replace')
        work = run.works[number - 1]
        call = self._work_clients.begin(work.capability, arguments, told)
        if call is not None:
            run.calls[number] = call

    @property
    def _near_m(self) -> float:
        near_m = self._settings.values['place_tolerance']
        assert isinstance(near_m, float)
        return near_m


def main(arguments: Sequence[str] | None = None) -> int:
    """Run nav_worker and return the exit code."""
    return program(NavWorker, 'nav_worker', __doc__, NAV_WORKER_PARAMETERS, arguments)


if __name__ == '__main__':
    sys.exit(main())
