"""
Tasks in consensus_node: services to add, cancel, list and report them, and their topics.

The user's node publishes the robot's availability on `worker` and receives its assignments on
`task_order`. `task_events` carries every task change.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
import threading
from typing import Any, ClassVar, get_args

from swarm_consensus.core.base.calls import duration_ns
from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.driver import Driver
from swarm_consensus.core.ros.convert import refuse
from swarm_consensus.core.ros.node.audit import audit_change
from swarm_consensus.core.ros.node.departure import DepartureDeadline
from swarm_consensus.core.ros.node.node_part import NodePart, PartContext
from swarm_consensus.core.ros.same_fields import to_message
from swarm_consensus.features.fleet.tasks.messages import (
    DirectiveChanged,
    DrainRequest,
    DrainResponse,
    ExplainRequest,
    TaskAtObjectRequest,
    TaskChanged,
    TaskGo,
    TaskRenewal,
    TaskResponse,
    TasksRequest,
    TaskStepRenewal,
    TaskStop,
    TaskWithDataRequest,
    WorkerPause,
    WorkerUpdate,
    change_request,
)
from swarm_consensus.features.fleet.tasks.node import convert as task_convert
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    AddTaskWithTerms,
    ConfirmStep,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTaskAtObject
from swarm_consensus.features.fleet.tasks.settings import TaskSettings
from swarm_consensus.msg import TaskExplanation, WorkerCondition, WorkerState, WorkerSummary
from swarm_consensus.srv import ExplainWork, ListTasks, ReportTask

# Margin added to the runtime's timeout for handing back tasks, which it meets unless its disk
# hangs.
LEAVE_MARGIN_S = 1.0
NO_MAP = (
    'this robot has no map of objects; `objects: true` under `consensus` in swarm.yaml gives it one'
)

TaskOutput = (
    TaskChanged
    | TaskGo
    | TaskRenewal
    | TaskStepRenewal
    | TaskStop
    | DirectiveChanged
    | DrainResponse
)


class TaskServices(NodePart):
    """Node part for tasks; `TaskInterface` creates its publishers."""

    outputs: ClassVar[tuple[type, ...]] = get_args(TaskOutput)

    def __init__(
        self, context: PartContext, events: Any, orders: Any, steps: Any, directives: Any
    ) -> None:
        super().__init__(context)
        self._robot = context.config.robot
        self._has_objects = context.config.objects
        self._leave_s = context.config.of(TaskSettings).leave_ns * 1e-9 + LEAVE_MARGIN_S
        # Whether this robot's tasks have been handed back, and the deadline for that.
        self._handed_back = threading.Event()
        self._deadline: DepartureDeadline | None = None
        # Why the last message on `worker` was dropped; the same warning is not repeated.
        self._worker_refused = ''
        self._positions = context.positions
        self._events = events
        self._orders = orders
        self._steps = steps
        self._directives = directives
        self._context = context

    def begin(self, driver: Driver) -> None:
        """Start accepting task reports and worker states."""
        super().begin(driver)
        self._handed_back.clear()
        self._deadline = None

    def leave(self, *, callbacks_run: bool) -> Callable[[], bool]:
        """Hand back this robot's tasks, so that peers need not wait for it to time out."""
        if self._driver is not None and not self._handed_back.is_set():
            self._driver.put(DrainRequest(callbacks_run))
            if self._deadline is None:
                self._deadline = DepartureDeadline(self._leave_s, self._node.get_clock().now)
        deadline = self._deadline
        return lambda: self._handed_back.is_set() or deadline is None or deadline.expired()

    def deliver(self, output: TaskOutput) -> None:
        """Publish task states and this robot's orders."""
        if isinstance(output, TaskChanged):
            self._events.publish(task_convert.state_to_message(output.record))
        elif isinstance(output, TaskStepRenewal):
            step = task_convert.step_to_message(output)
            self._steps.publish(step)
            if not step.step:
                # A worker that reads only `task_order` can do this task, without its heading.
                step.order.reason = task_convert.SEE_STEP
                self._orders.publish(step.order)
        elif isinstance(output, TaskRenewal):
            order = task_convert.go_to_message(output, output.valid_ns * 1e-9)
            self._orders.publish(order)
        elif isinstance(output, TaskStop):
            self._orders.publish(task_convert.stop_to_message(output))
        elif isinstance(output, DirectiveChanged):
            self._directives.publish(task_convert.directive_to_message(output.directive))
        elif isinstance(output, DrainResponse):
            self._handed_back.set()

    # -- input -------------------------------------------------------------------------------------

    def on_worker(self, message: WorkerState) -> None:
        """Pass the worker's state to the runtime."""
        driver = self._driver
        if driver is None:
            return
        try:
            worker = task_convert.worker_from_message(self._robot, message)
        except ValueError as error:
            if str(error) != self._worker_refused:
                self._node.get_logger().warning(f'a message on `worker` is dropped: {error}')
            self._worker_refused = str(error)
            return
        self._worker_refused = ''
        driver.put(WorkerPause() if task_convert.is_pause(message) else WorkerUpdate(worker))
        for record in self._positions:
            record(None if worker is None else (message.x, message.y, message.z))

    def on_condition(self, message: WorkerCondition) -> None:
        """Pass the worker's battery level and reason to the runtime."""
        if self._driver is not None:
            self._driver.put(task_convert.condition_from_message(message))

    def submit(self, request: TaskWithDataRequest, respond: Callable[[TaskResponse], None]) -> None:
        """Serve `add_task_with_data` on the local channel."""
        if isinstance(request, TaskAtObjectRequest) and not self._has_objects:
            respond(TaskResponse(0, Status.REFUSED, NO_MAP))
        else:
            self._requests.submit(request, respond)

    async def on_change(self, request: task_convert.ChangeRequest, response: Any) -> Any:
        """Serve the services that add, cancel, resolve and confirm tasks."""
        try:
            operation = task_convert.operation_from_request(request)
        except ValueError as error:
            return _fill(response, TaskResponse(0, Status.REFUSED, str(error)))
        if isinstance(operation, AddTaskAtObject) and not self._has_objects:
            return _fill(response, TaskResponse(0, Status.REFUSED, NO_MAP))
        timeout_ns = duration_ns(request.timeout)
        answer = await self._requests.change(
            lambda key: change_request(key, operation, request.request_id, timeout_ns),
            partial(TaskResponse, 0),
        )
        if isinstance(operation, ConfirmStep):
            audit_change(self._context, 'confirm_step', {'task': operation.task}, answer.status)
        elif isinstance(operation, AddTaskWithTerms):
            arguments = {'task': request.task.task, 'robot': operation.terms.robot}
            audit_change(self._context, 'add_task_with_terms', arguments, answer.status)
        return _fill(response, answer)

    async def on_list(
        self, request: ListTasks.Request, response: ListTasks.Response
    ) -> ListTasks.Response:
        """Serve `list_tasks`."""
        answer = await self._ask(
            lambda key: TasksRequest(
                key=key,
                name=request.task,
                ended=request.ended,
                prefix=request.prefix,
                after=request.after,
                count_max=request.count_max,
            )
        )
        if answer is None:
            return refuse(response, INACTIVE)
        response.status = int(Status.DECIDED)
        response.index = answer.applied_index
        response.tasks = [task_convert.state_to_message(each) for each in answer.records]
        response.more = answer.more
        return response

    async def on_explain(
        self, request: ExplainWork.Request, response: ExplainWork.Response
    ) -> ExplainWork.Response:
        """Serve `explain_work`."""
        answer = await self._ask(
            lambda key: ExplainRequest(
                key=key,
                name=request.task,
                prefix=request.prefix,
                after=request.after,
                count_max=request.count_max,
            )
        )
        if answer is None:
            return refuse(response, INACTIVE)
        response.status = int(Status.DECIDED)
        response.index = answer.applied_index
        response.more = answer.more
        response.tasks = [to_message(TaskExplanation(), each) for each in answer.tasks]
        response.workers = [to_message(WorkerSummary(), each) for each in answer.workers]
        response.itineraries = [task_convert.itinerary_to_message(x) for x in answer.itineraries]
        return response

    async def on_report(
        self, request: ReportTask.Request, response: ReportTask.Response
    ) -> ReportTask.Response:
        """Serve `report_task`."""
        driver = self._driver
        if driver is None:
            response.reason = INACTIVE
            return response
        try:
            update = task_convert.report_from_request(request)
        except ValueError as error:
            response.reason = str(error)
            return response
        driver.put(update)
        response.taken = True
        return response


def _fill(response: Any, answer: TaskResponse) -> Any:
    response.status = int(answer.status)
    response.reason = answer.reason
    response.index = 0 if answer.result is None else answer.result.index
    return response
