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
from rclpy.action import ActionServer, CancelResponse, GoalResponse
from rclpy.node import Node
from tf2_msgs.msg import TFMessage

from swarm_consensus.core.decisions.types import Status
from swarm_consensus.msg import KeyValueItem, Task, TaskOrder, WorkerState
from swarm_consensus.srv import Range, ReportTask

PERIOD_S = 0.03
SPEED_MPS = 4.0
# A late step catches up on at most this many periods.
LATE_MAX = 3
GO_PERIOD_S = 0.3


class Body:
    """
    A robot that drives straight to its target and publishes its position.

    :param period_s: time between steps. The speed is unchanged on a busy machine, where steps are
        late.
    """

    def __init__(self, node: Node, robot: str, period_s: float = PERIOD_S) -> None:
        self.period_s = period_s
        self._stepped_s = time.monotonic()
        self.x_m = self.y_m = 0.0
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
        if self.aim is not None:
            dx, dy = self.aim[0] - self.x_m, self.aim[1] - self.y_m
            share = min(1.0, SPEED_MPS * passed_s / max(math.hypot(dx, dy), 1e-9))
            self.x_m, self.y_m = self.x_m + share * dx, self.y_m + share * dy
        if self.located:
            odom, base = f'{self._robot}/odom', f'{self._robot}/base_link'
            step = self._step(odom, base)
            step.transform.translation.x, step.transform.translation.y = self.x_m, self.y_m
            self._publisher.publish(TFMessage(transforms=[self._step('map', odom), step]))

    def _step(self, parent: str, child: str) -> TransformStamped:
        step = TransformStamped(child_frame_id=child)
        step.header.frame_id = parent
        step.header.stamp = self._node.get_clock().now().to_msg()
        step.transform.rotation.w = 1.0
        return step


class FaultyNavigator:
    """
    A `navigate_to_pose` action server with injectable faults.

    - `rejects`: rejects the goal. `aborts` and `dead`: aborts or dies halfway.
    - `hangs`: the robot stands still and the goal never finishes.
    - `deaf`: ignores cancellation, keeps driving and sends no result.
    - `lies`: reports success without moving.
    - `blocked`: it reports a recovery, and aborts with START_OCCUPIED once `give_up` is set.
    """

    def __init__(self, node: Node, body: Body) -> None:
        self.faults: list[str] = []
        self.goals: list[tuple[float, float]] = []
        self._node = node
        self._body = body
        self.give_up = False
        self._fault = ''
        self._handle: Any = None
        self._begun = (0.0, 0.0)
        self._server: ActionServer | None = None
        self.serve()
        node.create_timer(body.period_s, self._tick)

    def serve(self) -> None:
        """Start the action server, or restart it after `die`."""
        if self._server is None:
            self._server = ActionServer(
                self._node,
                NavigateToPose,
                'navigate_to_pose',
                lambda handle: NavigateToPose.Result(),
                goal_callback=self._take,
                handle_accepted_callback=self._accepted,
                cancel_callback=lambda handle: CancelResponse.ACCEPT,
            )

    def die(self) -> None:
        """Destroy the server and its state; the base stops because it gets no more commands."""
        if self._server is not None:
            self._server.destroy()
            self._server = self._handle = self._body.aim = None

    def _take(self, goal: NavigateToPose.Goal) -> GoalResponse:
        self._fault = self.faults.pop(0) if self.faults else ''
        self.goals.append((goal.pose.pose.position.x, goal.pose.pose.position.y))
        return GoalResponse.REJECT if self._fault == 'rejects' else GoalResponse.ACCEPT

    def _accepted(self, handle: Any) -> None:
        if self._handle is not None and self._fault != 'deaf':
            # As in Nav2, a new goal preempts the previous one, which aborts without a message.
            self._end('abort', '')
        # The goal is executed only when it ends, so no callback has to block.
        self._handle = handle
        self._begun = self._body.x_m, self._body.y_m
        if self._fault not in ('hangs', 'lies', 'blocked'):
            self._body.aim = self.goals[-1]

    def _tick(self) -> None:
        handle = self._handle
        if handle is None or self._fault == 'hangs':
            return
        here = self._body.x_m, self._body.y_m
        half = math.dist(self._begun, here) >= 0.5 * math.dist(self._begun, self.goals[-1])
        if self._fault == 'dead' and half:
            self.die()
        elif self._fault == 'aborts' and half:
            # 9000 is UNKNOWN, for which Jazzy has no constant.
            self._end('abort', 'no path was found', 9000)
        elif self._fault == 'blocked':
            handle.publish_feedback(NavigateToPose.Feedback(number_of_recoveries=1))
            if self.give_up:
                self._end('abort', '', 205)
        elif handle.is_cancel_requested and self._fault != 'deaf':
            self._end('canceled', '')
        elif self._fault == 'lies' or (self._body.there and self._fault != 'deaf'):
            self._end('succeed', '')

    def _end(self, how: str, message: str, code: int = 0) -> None:
        handle, self._handle, self._body.aim = self._handle, None, None

        def finish(goal: Any) -> NavigateToPose.Result:
            getattr(goal, how)()
            return NavigateToPose.Result(error_code=code, error_msg=message)

        handle.execute(finish)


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
        self._go()

    def move(self, x_m: float) -> None:
        """Move the current task to a new position."""
        assert self._task is not None
        self._task.x = x_m
        self._go()

    def stop(self, reason: str = 'it was cancelled') -> None:
        """Tell the robot to stop."""
        self._say(TaskOrder.STOP, reason)

    def _read(self, request: Range.Request, response: Range.Response) -> Range.Response:
        """Respond with the task's name as its data."""
        name = request.key.rpartition('/')[2].encode()
        response.status = int(Status.DECIDED)
        response.items = [KeyValueItem(key=request.key, value=list(name))]
        return response

    def _go(self) -> None:
        if self._task is not None:
            self._say(TaskOrder.GO, '')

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
