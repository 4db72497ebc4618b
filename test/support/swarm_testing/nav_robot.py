"""
A fake robot for nav_worker tests: a planar body, a faulty navigator and task orders.

Everything runs in the test process. Each goal gets the next fault in `faults`, and succeeds if none
is left.
"""

from __future__ import annotations

import math
import time
from typing import Any

from geometry_msgs.msg import TransformStamped
from nav2_msgs.action import NavigateToPose
from rclpy.action import GoalResponse
from rclpy.node import Node
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.base.geometry.types import Pose
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.fleet.driving.protocol.nav2_codes import Nav2Code
from swarm_consensus.msg import KeyValueItem, Task, TaskOrder, WorkerState
from swarm_consensus.simulation.nav2.course import advance
from swarm_consensus.simulation.nav2.model import REST, GoalEnd, Nav2Model, Nav2State
from swarm_consensus.simulation.node.nav2_server import FEEDBACK_HZ, Nav2Server
from swarm_consensus.srv import Range, ReportTask
from swarm_testing.polyline import Polyline

PERIOD_S = 0.03
SPEED_MPS = 4.0
# A late step catches up on at most this many periods. Steps of over 0.25 m before and after a
# reversal would look like two publishers of one transform.
LATE_MAX = 2
GO_PERIOD_S = 0.3
# `follow_path` drives for this long in each step, which is faster than real time.
FOLLOW_STEP_S = 0.1


class Body:
    """
    A robot that drives straight to its target and publishes its position.

    :param period_s: time between steps. The speed is unchanged on a busy machine, where steps are
        late.
    :ivar push_m: how far each step moves it along x, whatever its target.
    """

    def __init__(self, node: Node, robot: str, period_s: float = PERIOD_S) -> None:
        self.period_s = period_s
        self._stepped_s = time.monotonic()
        self.x_m = self.y_m = self.yaw = self.push_m = 0.0
        self.aim: tuple[float, float] | None = None
        self.located = True
        self._node = node
        self._robot = robot
        self._publisher = node.create_publisher(TFMessage, '/tf', 100)
        node.create_timer(period_s, self._tick)

    @property
    def there(self) -> bool:
        return self.aim is None or math.dist(self.aim, (self.x_m, self.y_m)) < 1e-6

    def _tick(self) -> None:
        now_s = time.monotonic()
        passed_s, self._stepped_s = min(now_s - self._stepped_s, LATE_MAX * self.period_s), now_s
        self.x_m += self.push_m
        if self.aim is not None:
            dx, dy = self.aim[0] - self.x_m, self.aim[1] - self.y_m
            share = min(1.0, SPEED_MPS * passed_s / max(math.hypot(dx, dy), 1e-9))
            self.x_m, self.y_m = self.x_m + share * dx, self.y_m + share * dy
        if self.located:
            odom, base = f'{self._robot}/odom', f'{self._robot}/base_link'
            step = self._step(odom, base)
            step.transform.translation.x, step.transform.translation.y = self.x_m, self.y_m
            step.transform.rotation.z = math.sin(self.yaw / 2)
            step.transform.rotation.w = math.cos(self.yaw / 2)
            self._publisher.publish(TFMessage(transforms=[self._step('map', odom), step]))

    def _step(self, parent: str, child: str) -> TransformStamped:
        step = TransformStamped(child_frame_id=child)
        step.header.frame_id = parent
        step.header.stamp = self._node.get_clock().now().to_msg()
        step.transform.rotation.w = 1.0
        return step


class FaultyNavigator(Nav2Server):
    """
    The simulation's Nav2 (`nav2`) on a `Body`, with a fault for each goal.

    - `rejects`: rejects the goal. `aborts` and `dead`: aborts or dies halfway.
    - `hangs`: the robot stands still and the goal never finishes.
    - `deaf`: ignores cancellation, keeps driving and sends no result.
    - `lies`: reports success without moving. `walled`: finds no path.
    - `blocked`: it reports a recovery, and aborts with START_OCCUPIED once `give_up` is set.

    `follow_path` has none of these faults, and steers the body; it ends before `obstacle_x_m`.

    :param tolerance: the goal tolerance in m and rad; `follow_path` needs that of Nav2, 0.25 each.
    """

    def __init__(
        self, node: Node, body: Body, tolerance: tuple[float, float] = (1e-6, math.pi)
    ) -> None:
        self.faults: list[str] = []
        self.goals: list[tuple[float, float]] = []
        self.give_up = False
        self.obstacle_x_m = math.inf
        self._body = body
        self._fault = ''
        self._begun = (0.0, 0.0)
        self._followed_s = 0.0
        self.nav2 = Nav2Model(self, *tolerance)
        super().__init__(node, '', self.nav2)
        node.create_timer(body.period_s, self._tick)
        self._timer = node.create_timer(1 / FEEDBACK_HZ, self._on_feedback)

    def serve(self) -> None:
        """Restart Nav2 after `die`."""
        if self.nav2.state is Nav2State.DOWN:
            self._fault = ''
            self.nav2.start(time.monotonic(), 0.0)
            self.nav2.resume()
            self.sync()

    def die(self) -> None:
        """Destroy the server without a result; the base stops because it gets no commands."""
        self._body.aim = None
        self.destroy()

    def pose(self, now_s: float) -> Pose:
        return self._body.x_m, self._body.y_m, self._body.yaw

    def has_scan(self, now_s: float) -> bool:
        return self._fault != 'blocked'

    def on_map(self, place: tuple[float, float]) -> bool:
        return True

    def is_free(self, place: tuple[float, float], now_s: float) -> bool:
        return place[0] < self.obstacle_x_m

    def plan(self, start: Pose, goal: Pose, now_s: float) -> Polyline | None:
        end = start if self._fault == 'lies' else goal
        return None if self._fault == 'walled' else Polyline([start[:2], end[:2]])

    def _on_feedback(self) -> None:
        self.publish_feedback(self.pose(0.0))
        if self.nav2.goal is None:
            self._timer.cancel()

    def _admit(self, request: NavigateToPose.Goal) -> GoalResponse:
        self._fault = self.faults.pop(0) if self.faults else ''
        self._begun = self._body.x_m, self._body.y_m
        self.goals.append((request.pose.pose.position.x, request.pose.pose.position.y))
        return GoalResponse.REJECT if self._fault == 'rejects' else super()._admit(request)

    def _tick(self) -> None:
        nav2, fault, body = self.nav2, self._fault, self._body
        if nav2.following:
            # The controller's time is that of its steps, so a stall is no lack of progress.
            self._followed_s += FOLLOW_STEP_S
            velocity = self.step(self._followed_s) or REST
            body.aim = None
            body.x_m, body.y_m, body.yaw = advance(self.pose(0.0), velocity, FOLLOW_STEP_S)
            return
        if nav2.goal is not None:
            if self._timer.is_canceled():
                self._timer.reset()
            way_m = math.dist(self._begun, (self._body.x_m, self._body.y_m))
            half = way_m >= 0.5 * math.dist(self._begun, self.goals[-1])
            if fault in ('hangs', 'deaf'):
                self._body.aim = self.goals[-1] if fault == 'deaf' else None
                return
            if fault == 'dead' and half:
                self.die()
            elif fault == 'aborts' and half:
                nav2.end(GoalEnd.ABORTED, Nav2Code.NAVIGATE_UNKNOWN, 'no path was found')
            elif fault == 'blocked':
                nav2.recoveries = max(1, nav2.recoveries)
                if self.give_up:
                    nav2.end(GoalEnd.ABORTED, 205)
        # The body needs no steering: it moves straight to the end of the path.
        self._followed_s = time.monotonic()
        driving = self.step(self._followed_s) not in (None, REST)
        self._body.aim = nav2.course.end if driving and nav2.course else None


class Orders:
    """
    Fake of the consensus_node interfaces that the worker uses.

    :ivar reports: (task, kind, reason) of each report.
    :ivar states: the `WorkerState` messages received from the worker.
    """

    def __init__(self, node: Node, body: Body) -> None:
        self.reports: list[tuple[str, int, str]] = []
        self.states: list[WorkerState] = []
        # Position of the robot each time a task was reported as ended.
        self.ended_at: list[tuple[float, float]] = []
        self._body = body
        self._award = 0
        self._task: Task | None = None
        self._order = TaskOrder.GO, ''
        self._publisher = node.create_publisher(TaskOrder, 'task_order', 20)
        node.create_subscription(WorkerState, 'worker', self.states.append, 10)
        node.create_service(ReportTask, 'report_task', self._report)
        node.create_service(Range, 'range', self._read)
        node.create_timer(GO_PERIOD_S, self._go)

    @property
    def on_duty(self) -> bool:
        return bool(self.states) and self.states[-1].on_duty

    @property
    def free(self) -> bool:
        """Whether the robot has no task."""
        return self._task is None

    def give(self, name: str, x_m: float, **fields: Any) -> None:
        """Award a task to the robot."""
        self._award += 1
        self._task = Task(task=name, x=x_m, **fields)
        self._order = TaskOrder.GO, ''
        self._go()

    def move(self, x_m: float) -> None:
        """Move the current task to a new position."""
        assert self._task is not None
        self._task.x = x_m
        self._go()

    def stop(self, reason: str = 'it was cancelled') -> None:
        """Tell the robot to stop, until it reports. A repeated GO would take that back."""
        self._order = TaskOrder.STOP, reason
        self._go()

    def _read(self, request: Range.Request, response: Range.Response) -> Range.Response:
        """Respond with the task's name as its data."""
        name = request.key.rpartition('/')[2].encode()
        response.status = int(Status.DECIDED)
        response.items = [KeyValueItem(key=request.key, value=list(name))]
        return response

    def _go(self) -> None:
        if self._task is not None:
            self._say(*self._order)

    def _say(self, order: int, reason: str) -> None:
        assert self._task is not None
        self._publisher.publish(
            TaskOrder(order=order, award=self._award, task=self._task, valid=30.0, reason=reason)
        )

    def _report(
        self, request: ReportTask.Request, response: ReportTask.Response
    ) -> ReportTask.Response:
        if self._task is not None and request.award == self._award:
            self.reports.append((request.task, request.kind, request.reason))
            self.ended_at.append((self._body.x_m, self._body.y_m))
            self._task = None
        response.taken = True
        return response
