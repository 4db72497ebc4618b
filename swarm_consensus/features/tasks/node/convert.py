"""Conversions between ROS task messages and protocol values."""

from __future__ import annotations

import math

from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.tasks.messages import TaskEnded, TaskRenewal, TaskStop
from swarm_consensus.features.tasks.protocol import operations
from swarm_consensus.features.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.tasks.protocol.operations import ATTEMPTS_MAX, AddTask, ReportKind
from swarm_consensus.features.tasks.protocol.record import TaskRecord
from swarm_consensus.msg import Task as TaskMessage
from swarm_consensus.msg import TaskOrder, TaskState, WorkerState
from swarm_consensus.srv import AddTask as AddTaskService
from swarm_consensus.srv import AddTaskWithData, CancelTask, ReportTask

TaskChange = (
    AddTask | operations.AddTaskWithData | operations.AddTaskAtObject | operations.CancelTask
)

_KINDS = {
    ReportTask.Request.DONE: ReportKind.DONE,
    ReportTask.Request.FAILED: ReportKind.FAILED,
    ReportTask.Request.STOPPED: ReportKind.STOPPED,
}

# Marks a pause in WorkerState.capabilities, since a new field would change the released type.
PAUSED = 'swarm_consensus/paused'


def operation_from_request(
    request: AddTaskService.Request | AddTaskWithData.Request | CancelTask.Request,
) -> TaskChange:
    """
    Convert a request that adds or cancels a task to its operation.

    :raises ValueError: the request is invalid; the message explains the fix.
    """
    if isinstance(request, CancelTask.Request):
        if (length := len(request.why)) > operations.REASON_CHARACTERS_MAX:
            raise ValueError(
                f'why has {length} characters, at most {operations.REASON_CHARACTERS_MAX}'
            )
        return operations.CancelTask(request.task, request.why)
    add = add_from_request(request)
    if not isinstance(request, AddTaskWithData.Request):
        return add
    if request.object:
        return operations.AddTaskAtObject(add, request.object, bytes(request.data))
    return operations.AddTaskWithData(add, bytes(request.data))


def add_from_request(request: AddTaskService.Request | AddTaskWithData.Request) -> AddTask:
    """
    Convert a service request to an `AddTask` operation.

    :raises ValueError: the task is invalid; the message explains the fix.
    """
    if not 1 <= request.attempts_max <= ATTEMPTS_MAX:
        raise ValueError(f'attempts_max is {request.attempts_max}, give 1..{ATTEMPTS_MAX}')
    message = request.task
    task = Task(
        message.task,
        message.x,
        message.y,
        message.z,
        message.work,
        message.worth,
        message.payload,
        tuple(message.capabilities),
        message.robots,
        _milliseconds('opens_in', message.opens_in),
        _milliseconds('closes_in', message.closes_in),
        _milliseconds('deadline_in', message.deadline_in),
        message.group,
        message.order,
    )
    return AddTask(task, request.attempts_max)


def _milliseconds(name: str, seconds: float) -> int:
    if not (math.isfinite(seconds) and 0 <= seconds <= 1e9):
        raise AllocationError(f'{name} is {seconds:g} s, give 0..1e+09')
    # Round up so that a positive duration never becomes 0.
    return math.ceil(seconds * 1e3)


def worker_from_message(robot: str, message: WorkerState) -> Worker | None:
    """
    Convert a `WorkerState` to a worker, or None if the robot is off duty.

    :raises ValueError: the worker state is invalid; the message explains the fix.
    """
    if not message.on_duty:
        return None
    return Worker(
        robot,
        message.x,
        message.y,
        message.z,
        message.speed,
        message.rate,
        message.payload,
        tuple(message.capabilities),
        message.range,
    )


def pause_to_message() -> WorkerState:
    """Return the message of a paused robot; releases up to 0.2.0 read it as off duty."""
    return WorkerState(on_duty=False, capabilities=[PAUSED])


def is_pause(message: WorkerState) -> bool:
    """Return whether an off-duty robot is only paused."""
    return not message.on_duty and PAUSED in message.capabilities


def report_from_request(request: ReportTask.Request) -> TaskEnded:
    """
    Convert a `ReportTask` request to a task report.

    :raises ValueError: the kind is invalid.
    """
    kind = _KINDS.get(request.kind)
    if kind is None:
        raise ValueError(f'kind is {request.kind}, give DONE, FAILED or STOPPED')
    return TaskEnded(request.task, request.award, kind, request.reason)


def state_to_message(record: TaskRecord) -> TaskState:
    """Convert a task record to a `TaskState` message."""
    return to_message(
        TaskState(),
        record,
        task=record.name,
        index=record.changed_index,
        robots=[robot for robot, _ in record.robots],
        x=record.task.x_m,
        y=record.task.y_m,
        z=record.task.z_m,
    )


def go_to_message(go: TaskRenewal, valid_s: float) -> TaskOrder:
    """Return the order to start or continue a task."""
    task = go.record.task

    def from_now(time_ms: int) -> float:
        # A time in the past must not become 0, which means no limit.
        return max(0.001, (time_ms - go.clock_ms) / 1000) if time_ms else 0.0

    message = TaskMessage(
        task=task.task,
        x=task.x_m,
        y=task.y_m,
        z=task.z_m,
        work=task.work,
        worth=task.worth,
        payload=task.payload_kg,
        capabilities=list(task.capabilities),
        robots=task.robots,
        opens_in=max(0.0, (task.opens_ms - go.clock_ms) / 1000),
        closes_in=from_now(task.closes_ms),
        deadline_in=from_now(task.deadline_ms),
        group=task.group,
        order=task.order,
    )
    return TaskOrder(order=TaskOrder.GO, award=go.record.award, task=message, valid=valid_s)


def stop_to_message(stop: TaskStop) -> TaskOrder:
    """Return the order to stop a task."""
    return TaskOrder(
        order=TaskOrder.STOP, award=stop.award, task=TaskMessage(task=stop.task), reason=stop.reason
    )
