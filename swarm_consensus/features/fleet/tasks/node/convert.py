"""Conversions between ROS task messages and protocol values."""

from __future__ import annotations

from typing import TypeAlias

from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.ros.same_fields import fields_of, from_message, to_message
from swarm_consensus.features.fleet.tasks.messages import (
    TaskChange,
    TaskEnded,
    TaskRenewal,
    TaskStepRenewal,
    TaskStop,
    WorkerConditionUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol import control_values, itinerary, operations
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    ID_CHARACTERS_MAX,
    Worker,
)
from swarm_consensus.features.fleet.tasks.protocol.directive import Directive
from swarm_consensus.features.fleet.tasks.protocol.explanations import UNKNOWN
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    ATTEMPTS_MAX,
    AddTask,
    ReportKind,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.msg import Task as TaskMessage
from swarm_consensus.msg import (
    TaskItinerary,
    TaskOrder,
    TaskPlace,
    TaskState,
    TaskStep,
    WorkerCondition,
    WorkerDirective,
    WorkerState,
)
from swarm_consensus.srv import AddTask as AddTaskService
from swarm_consensus.srv import (
    AddTaskWithData,
    AddTaskWithPlaces,
    AddTaskWithTerms,
    CancelTask,
    ConfirmStep,
    ReportTask,
    ResolveTransport,
)

AddRequest: TypeAlias = (
    AddTaskService.Request
    | AddTaskWithData.Request
    | AddTaskWithPlaces.Request
    | AddTaskWithTerms.Request
)
ChangeRequest: TypeAlias = (
    AddRequest | CancelTask.Request | ResolveTransport.Request | ConfirmStep.Request
)

_KINDS = {
    ReportTask.Request.DONE: ReportKind.DONE,
    ReportTask.Request.FAILED: ReportKind.FAILED,
    ReportTask.Request.STOPPED: ReportKind.STOPPED,
    TaskStep.STOPPED_UNTOUCHED: ReportKind.STOPPED_UNTOUCHED,
    TaskStep.FAILED_UNTOUCHED: ReportKind.FAILED_UNTOUCHED,
}

# Marks a pause in WorkerState.capabilities.
PAUSED = 'swarm_consensus/paused'
# The `reason` of a GO on `task_order` that is also published, with more detail, on `task_step`.
SEE_STEP = 'see task_step'


def operation_from_request(request: ChangeRequest) -> TaskChange:
    """
    Convert a request that adds, cancels, resolves or confirms a task to its operation.

    :raises ValueError: the request is invalid; the message explains the fix.
    """
    if isinstance(request, CancelTask.Request | ResolveTransport.Request):
        if (length := len(request.why)) > operations.REASON_CHARACTERS_MAX:
            raise ValueError(
                f'why has {length} characters, at most {operations.REASON_CHARACTERS_MAX}'
            )
        if isinstance(request, CancelTask.Request):
            return operations.CancelTask(request.task, request.why)
        return from_message(itinerary.ResolveTransport, request, reason=request.why)
    if isinstance(request, ConfirmStep.Request):
        if request.step not in ('', itinerary.PICKUP, itinerary.DROPOFF):
            raise ValueError('the step must be pickup or dropoff')
        return from_message(control_values.ConfirmStep, request)
    if isinstance(request, AddTaskWithTerms.Request):
        timeout_ms = operations.milliseconds('confirm_timeout', request.confirm_timeout)
        terms = from_message(control_values.TaskTerms, request, confirm_timeout_ms=timeout_ms)
        return control_values.AddTaskWithTerms(_with_places(request), terms)
    if isinstance(request, AddTaskWithPlaces.Request):
        return _with_places(request)
    add = add_from_request(request)
    if not isinstance(request, AddTaskWithData.Request):
        return add
    if request.object:
        return operations.AddTaskAtObject(add, request.object, bytes(request.data))
    return operations.AddTaskWithData(add, bytes(request.data))


def _with_places(request: AddRequest) -> itinerary.AddTaskWithPlaces:
    add = add_from_request(request)
    places = tuple([from_message(itinerary.TaskPlace, each) for each in request.places])
    return itinerary.AddTaskWithPlaces(add, places, bytes(request.data), request.priority)


def directive_to_message(directive: Directive) -> WorkerDirective:
    """Convert a directive."""
    return to_message(WorkerDirective(), directive, place=to_message(TaskPlace(), directive.place))


def add_from_request(request: AddRequest) -> AddTask:
    """
    Convert a service request to an `AddTask` operation.

    :raises ValueError: the task is invalid; the message explains the fix.
    """
    if not 1 <= request.attempts_max <= ATTEMPTS_MAX:
        raise ValueError(f'attempts_max is {request.attempts_max}, give 1..{ATTEMPTS_MAX}')
    return AddTask(operations.new_task(**fields_of(request.task)), request.attempts_max)


def worker_from_message(robot: str, message: WorkerState) -> Worker | None:
    """
    Convert a `WorkerState` to a worker, or None if the robot is off duty.

    :raises ValueError: the worker state is invalid; the message explains the fix.
    """
    if not message.on_duty:
        return None
    return Worker(
        robot=robot,
        x_m=message.x,
        y_m=message.y,
        z_m=message.z,
        speed_mps=message.speed,
        rate=message.rate,
        payload_kg=message.payload,
        capabilities=tuple(message.capabilities),
        range_m=message.range,
    )


def condition_from_message(message: WorkerCondition) -> WorkerConditionUpdate:
    """Convert a `WorkerCondition`; long texts are cut, and a level outside 0..1 is unknown."""
    return WorkerConditionUpdate(
        message.battery if 0 <= message.battery <= 1 else UNKNOWN,
        message.code[:ID_CHARACTERS_MAX],
        message.reason[: operations.REASON_CHARACTERS_MAX],
    )


def pause_to_message() -> WorkerState:
    """Return the message of a paused robot."""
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
    return to_message(TaskState(), record, **record.state_fields())


def go_to_message(go: TaskRenewal, valid_s: float) -> TaskOrder:
    """Return the order to start or continue a task."""
    task = go.record.task

    def from_now(time_ms: int) -> float:
        # A time in the past must not become 0, which means no limit.
        return max(0.001, (time_ms - go.clock_ms) / MS_PER_S) if time_ms else 0.0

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
        opens_in=max(0.0, (task.opens_ms - go.clock_ms) / MS_PER_S),
        closes_in=from_now(task.closes_ms),
        deadline_in=from_now(task.deadline_ms),
        group=task.group,
        order=task.order,
    )
    return TaskOrder(order=TaskOrder.GO, award=go.record.award, task=message, valid=valid_s)


def step_to_message(go: TaskStepRenewal) -> TaskStep:
    """Return the order to start or continue a step of an itinerary."""
    order = go_to_message(go, go.valid_ns * 1e-9)
    trip = go.itinerary
    if trip.step == itinerary.APPROACH:
        order.task.work = 0.0
    return TaskStep(order=order, step=trip.step, place=to_message(TaskPlace(), trip.place))


def itinerary_to_message(trip: itinerary.Itinerary) -> TaskItinerary:
    """Convert an itinerary."""
    places = [to_message(TaskPlace(), each) for each in trip.places]
    return to_message(TaskItinerary(), trip, places=places)


def stop_to_message(stop: TaskStop) -> TaskOrder:
    """Return the order to stop a task."""
    return TaskOrder(
        order=TaskOrder.STOP, award=stop.award, task=TaskMessage(task=stop.task), reason=stop.reason
    )
