"""The tasks of the swarm, as `SwarmClient.tasks`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
import math
from typing import Any

from rcl_interfaces.srv import GetParameters

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.client.attempts import Resend
from swarm_consensus.core.client.follow import follow_states
from swarm_consensus.core.client.given import as_bytes, checked_text, octets
from swarm_consensus.core.client.limits import (
    NAME_CHARACTERS_MAX,
    Measure,
    measure_request_id,
    measure_text,
)
from swarm_consensus.core.client.loops import Loop
from swarm_consensus.core.client.methods import ClientMethods
from swarm_consensus.core.client.twins import Twin, awaited, coroutine_twin, iterated
from swarm_consensus.core.client.watches import WatchIterator
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.answers import Outcome
from swarm_consensus.core.ros.message_fields import fit
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.core.ros.same_fields import from_message, to_message
from swarm_consensus.core.settings.size_limits import VALUE
from swarm_consensus.features.fleet.site.client import with_locations
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.tasks.client.duty import DutyReason, condition_message
from swarm_consensus.features.fleet.tasks.client.explanations import WorkExplanation
from swarm_consensus.features.fleet.tasks.client.places import PlaceOrName, is_object_id, task_place
from swarm_consensus.features.fleet.tasks.client.state import TaskList, TaskState
from swarm_consensus.features.fleet.tasks.client.waiting import TaskRun, wait_for_task
from swarm_consensus.features.fleet.tasks.client.worker_calls import (
    Handler,
    ReportAnswer,
    WorkerCalls,
)
from swarm_consensus.features.fleet.tasks.messages import (
    ExplainRequest,
    ExplainResponse,
    TaskAtObjectRequest,
    TaskRequest,
    TasksRequest,
    TasksResponse,
)
from swarm_consensus.features.fleet.tasks.node.convert import pause_to_message, worker_from_message
from swarm_consensus.features.fleet.tasks.protocol import operations
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import ID_CHARACTERS_MAX
from swarm_consensus.features.fleet.tasks.protocol.execution.assignment import AssignedTask
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    TRANSPORT,
    LoadResolution,
    TaskPlace,
    check_priority,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces as AddWithPlaces,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import ResolveTransport as Resolve
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    REASON_CHARACTERS_MAX,
    REASONS,
    REASONS_WITH_DATA,
    REASONS_WITH_PLACES,
    REASONS_WITH_TERMS,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.protocol.record import data_key
from swarm_consensus.features.keyvalue.client.methods import KeyValueMethods
from swarm_consensus.features.keyvalue.client.values import KeyRange
from swarm_consensus.msg import Task as TaskMessage
from swarm_consensus.msg import TaskOrder, TaskStep, WorkerCondition, WorkerState
from swarm_consensus.msg import TaskPlace as TaskPlaceMessage
from swarm_consensus.msg import TaskState as TaskStateMessage
from swarm_consensus.srv import (
    AddTask,
    AddTaskWithData,
    AddTaskWithPlaces,
    AddTaskWithTerms,
    CancelTask,
    ConfirmStep,
    ExplainWork,
    ListTasks,
    ReportTask,
    ResolveTransport,
)

# Matches the number of orders that consensus_node keeps.
ORDERS_DEPTH = 20
REPORT_TIMEOUT_S = 2.0

# x and y, or x, y and z, in m.
Position = Sequence[float]


@value
class TaskOutcome(Outcome):
    """
    The result of a request to add or cancel a task.

    :param status: DECIDED if the request was applied.
    :param index: log index of the entry that applied it; 0 if there is none.
    :param result: the log's result, such as EXISTS; None if the log was not reached or did not
        respond.
    """

    _asked = 'the tasks'

    status: Status
    reason: str
    index: int = 0
    result: TaskResultStatus | None = None


@value
class _Addition:
    """
    The arguments that all services for adding a task have in common.

    :param fields: the fields of msg/Task.msg.
    """

    fields: dict[str, Any]
    data: bytes | str
    attempts_max: int
    request_id: str

    def operation(self) -> operations.AddTask:
        """Return the operation that adds the task, without its data."""
        return operations.AddTask(operations.new_task(**self.fields), self.attempts_max)

    def request(self, kind: Any, places: Sequence[TaskPlace], priority: int, **terms: Any) -> Any:
        """Return the request of a service that takes places."""
        return kind.Request(
            task=TaskMessage(**self.fields),
            places=[to_message(TaskPlaceMessage(), each) for each in places],
            data=octets(self.data),
            priority=priority,
            attempts_max=self.attempts_max,
            request_id=self.request_id,
            **terms,
        )


class Tasks(ClientMethods):
    """
    `SwarmClient` methods to add, cancel, list and explain tasks (docs/tasks.md).

    An acknowledged task is in the swarm's log, so it ends with a recorded reason even if robots die
    or are cut off. A robot's orders are published on its `task_order` topic.
    """

    def add(
        self,
        task: str,
        x: float | None = None,
        y: float | None = None,
        z: float = 0.0,
        *,
        at: PlaceOrName = '',
        to: PlaceOrName = '',
        work: float = 0.0,
        worth: float = 1.0,
        payload: float = 0.0,
        capabilities: Sequence[str] = (),
        robots: int = 1,
        opens_in: float = 0.0,
        closes_in: float = 0.0,
        deadline_in: float = 0.0,
        group: str = '',
        order: int = 0,
        priority: int = 0,
        robot: str = '',
        confirm_pickup: bool = False,
        confirm_dropoff: bool = False,
        confirm_timeout: float = 0.0,
        data: bytes | str = b'',
        attempts_max: int = 3,
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[TaskOutcome]:
        """
        Add a task; the other parameters are the fields of msg/Task.msg.

        :param at: instead of x, y and z: a location such as `shelf_b4`, coordinates, or the id of a
            map object such as `object_17`, which the task then follows.
        :param to: a location or coordinates. The task is then a transport, which picks a load up at
            its place and carries it there; `work` is done at each end.
        :param priority: 0 to 9; higher goes first. A task at an object cannot have one.
        :param robot: the only robot that may do it; not with a group, a team or an object.
        :param confirm_pickup: the robot of a transport waits at the pickup until `confirm`.
        :param confirm_dropoff: the same at the drop-off.
        :param confirm_timeout: seconds after which such a wait is a finding; 0 for no limit.
        :param data: additional data for the robot, such as an order number; a string is stored as
            UTF-8.
        :param attempts_max: number of failures after which the task is FAILED.
        :param timeout: seconds until the status becomes UNKNOWN.
        :param request_id: the task is added once per id, however often it is sent; empty generates
            a new id.
        :returns: the `TaskOutcome`; REFUSED with the nearest name if a location is unknown.
        :raises ValueError: a name contains a NUL character, a number is out of range for its type,
            the priority is invalid, or not exactly one place is given.
        """
        check_priority(priority)
        _check_one_place(x, y, at)
        at_object = _object_id(at, to, priority)
        fields: dict[str, Any] = {
            'task': checked_text(task),
            'x': float(x or 0.0),
            'y': float(y or 0.0),
            'z': float(z),
            'work': float(work),
            'worth': float(worth),
            'payload': float(payload),
            'capabilities': [checked_text(name) for name in capabilities],
            'robots': robots,
            'opens_in': float(opens_in),
            'closes_in': float(closes_in),
            'deadline_in': float(deadline_in),
            'group': checked_text(group),
            'order': order,
        }
        addition = _Addition(fields, data, attempts_max, self._connection.request_id(request_id))
        terms = {
            'robot': checked_text(robot),
            'confirm_pickup': bool(confirm_pickup),
            'confirm_dropoff': bool(confirm_dropoff),
            'confirm_timeout': float(confirm_timeout),
        }
        has_terms = any(terms.values())
        if at_object and has_terms:
            raise ValueError('a task at an object cannot have a robot or a confirmation')
        if at_object or not (len(at) or len(to) or priority or has_terms):
            return self._add(addition, at_object, timeout)
        places = [at if len(at) else (fields['x'], fields['y'], z)]
        if len(to):
            places.append(to)

        def send(locations: Sequence[Location]) -> PollingFuture[TaskOutcome]:
            resolved = tuple(task_place(each, locations) for each in places)
            if has_terms:
                request = partial(addition.request, AddTaskWithTerms, resolved, priority, **terms)
                return self._change(AddTaskWithTerms, 'add_task_with_terms', request, None, timeout)
            return self._add_at_places(addition, resolved, priority, timeout)

        return with_locations(self._connection, places, send, TaskOutcome, timeout)

    def _add_at_places(
        self, addition: _Addition, places: tuple[TaskPlace, ...], priority: int, timeout: float
    ) -> PollingFuture[TaskOutcome]:
        """Add a task at the first of its places, with an itinerary if it needs one."""
        first = places[0]
        fields = addition.fields | {'x': first.x, 'y': first.y, 'z': first.z}
        addition = replace(addition, fields=fields)
        if len(places) == 1 and not (first.location or priority):
            return self._add(addition, '', timeout)

        def value(timeout_ns: int) -> TaskRequest:
            add = addition.operation()
            operation = AddWithPlaces(add, places, as_bytes(addition.data), priority)
            return TaskRequest(0, operation, addition.request_id, timeout_ns)

        message = partial(addition.request, AddTaskWithPlaces, places, priority)
        return self._change(AddTaskWithPlaces, 'add_task_with_places', message, value, timeout)

    def _add(
        self, addition: _Addition, object_id: str, timeout: float
    ) -> PollingFuture[TaskOutcome]:
        """Add a task at coordinates or at an object, without an itinerary."""
        data = addition.data
        request_id = addition.request_id
        has_data = bool(data or object_id)
        kind = AddTaskWithData if has_data else AddTask

        def value(timeout_ns: int) -> TaskRequest | TaskAtObjectRequest:
            add = addition.operation()
            if object_id:
                at_object = operations.AddTaskAtObject(add, object_id, as_bytes(data))
                return TaskAtObjectRequest(0, at_object, request_id, timeout_ns)
            operation = operations.AddTaskWithData(add, as_bytes(data)) if data else add
            return TaskRequest(0, operation, request_id, timeout_ns)

        def message() -> Any:
            more = {'data': octets(data), 'object': checked_text(object_id)} if has_data else {}
            return kind.Request(
                task=TaskMessage(**addition.fields),
                attempts_max=addition.attempts_max,
                request_id=request_id,
                **more,
            )

        service = 'add_task_with_data' if has_data else 'add_task'
        return self._change(kind, service, message, value, timeout)

    def data(
        self, task: str, *, linearizable: bool = True, timeout: float = 2.0
    ) -> PollingFuture[KeyRange]:
        """
        Read the data of a task that has not ended.

        :param linearizable: True includes every task added before the call; False returns this
            robot's local state.
        :returns: the `KeyRange`; its `value` is None if the task has no data or has ended.
        """
        keys = KeyValueMethods(self._connection)
        return keys.get(data_key(checked_text(task)), linearizable=linearizable, timeout=timeout)

    def wait(self, task: str, *, timeout: float = math.inf) -> PollingFuture[TaskRun]:
        """
        Wait for the end of a task, also through restarts and failovers.

        Neither a timeout nor cancelling the call cancels the task.

        :param timeout: seconds to wait. A last read, which needs a quorum, follows them.
        :returns: the `TaskRun`; its `done` is true if the task has ended DONE.
        :raises ValueError: the name is empty, or the timeout is negative.
        """
        if not task or not timeout >= 0:
            raise ValueError('give the name of a task, and a timeout of at least 0 s')
        return self._run_coroutine(wait_for_task, checked_text(task), timeout)

    def cancel(
        self, task: str, why: str = '', *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[TaskOutcome]:
        """
        Cancel a task; it ends once its robots have stopped, and its load, if any, is resolved.

        :param why: recorded as the reason.
        """
        cancel = operations.CancelTask(checked_text(task), checked_text(why))
        request_id = self._connection.request_id(request_id)
        return self._change(
            CancelTask,
            'cancel_task',
            lambda: CancelTask.Request(task=task, why=why, request_id=request_id),
            lambda timeout_ns: TaskRequest(0, cancel, request_id, timeout_ns),
            timeout,
        )

    def confirm(
        self, task: str, step: str = '', *, timeout: float = 2.0, request_id: str = ''
    ) -> PollingFuture[TaskOutcome]:
        """
        Confirm the step at which a transport waits; REFUSED if it does not wait.

        :param step: `pickup` or `dropoff`, so that a late call cannot confirm the next step.
        """
        request = ConfirmStep.Request(
            task=checked_text(task),
            step=checked_text(step),
            request_id=self._connection.request_id(request_id),
        )
        return self._change(ConfirmStep, 'confirm_step', lambda: request, None, timeout)

    def resolve(
        self,
        task: str,
        load: LoadResolution,
        at: PlaceOrName = '',
        *,
        why: str = '',
        timeout: float = 2.0,
        request_id: str = '',
    ) -> PollingFuture[TaskOutcome]:
        """
        Report where the load of a transport is, after its robot was lost or could not deliver it.

        :param load: AT_PICKUP or AT_PLACE lets any robot fetch it, ON_ROBOT lets its robot
            continue, and DELIVERED or GIVE_UP ends the task.
        :param at: for AT_PLACE, the location or the coordinates of the load.
        :param why: recorded as the reason.
        :raises ValueError: `at` is missing with AT_PLACE, or is given without it.
        """
        load = LoadResolution(load)
        task = checked_text(task)
        why = checked_text(why)
        if bool(len(at)) != (load is LoadResolution.AT_PLACE):
            raise ValueError('give a place with AT_PLACE, and only with it')
        request_id = self._connection.request_id(request_id)
        # The request always has a place, which only AT_PLACE uses.
        where = at if len(at) else (0.0, 0.0)

        def send(locations: Sequence[Location]) -> PollingFuture[TaskOutcome]:
            place = task_place(where, locations)
            return self._change(
                ResolveTransport,
                'resolve_transport',
                lambda: ResolveTransport.Request(
                    task=task,
                    resolution=int(load),
                    place=to_message(TaskPlaceMessage(), place),
                    why=why,
                    request_id=request_id,
                ),
                lambda ns: TaskRequest(0, Resolve(task, load, place, why), request_id, ns),
                timeout,
            )

        return with_locations(self._connection, [where], send, TaskOutcome, timeout)

    def _change(
        self,
        kind: type,
        service: str,
        message: Callable[[], Any],
        value: Callable[[int], TaskRequest | TaskAtObjectRequest] | None,
        timeout: float,
    ) -> PollingFuture[TaskOutcome]:
        return self._connection.ask(
            kind,
            service,
            message,
            value=value,
            result=lambda x: _outcome(x.status, x.reason, x.result.index if x.result else 0),
            measure=_MEASURES[kind],
            convert=lambda x: _outcome(Status(x.status), x.reason, x.index),
            otherwise=lambda why: TaskOutcome(Status.UNKNOWN, f'{why}; it may yet be done'),
            timeout=timeout,
            retry=Resend.ANY_ROBOT,
        )

    def list(
        self,
        task: str = '',
        *,
        prefix: str = '',
        after: str = '',
        ended: bool = False,
        count_max: int = 1000,
        timeout: float = 2.0,
    ) -> PollingFuture[TaskList]:
        """
        Read a page of tasks, sorted by name, from the robot's local state.

        :param task: return only this task, even if it has ended; '' returns all that match the
            other filters.
        :param prefix: prefix of the task names.
        :param after: exclusive lower bound, normally the last name of the previous page.
        :param ended: include tasks that have ended.
        :param count_max: maximum number of tasks per page, up to 1000.
        :returns: the `TaskList`.
        :raises ValueError: a name contains a NUL character, or a number is out of the range of its
            type.
        """
        request = TasksRequest(
            key=0,
            name=checked_text(task),
            ended=ended,
            prefix=checked_text(prefix),
            after=checked_text(after),
            count_max=count_max,
        )
        return self._connection.ask(
            ListTasks,
            'list_tasks',
            lambda: to_message(ListTasks.Request(), request, task=task),
            value=lambda _: request,
            result=_list_of,
            convert=partial(from_message, TaskList),
            otherwise=lambda why: TaskList(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
        )

    def explain(
        self,
        task: str = '',
        *,
        prefix: str = '',
        after: str = '',
        count_max: int = 1000,
        timeout: float = 2.0,
    ) -> PollingFuture[WorkExplanation]:
        """
        Read why each open task waits, why the others went to their robots, and the workers' states.

        The filters are those of `list`; `count_max=0` reads only the workers.

        :returns: the `WorkExplanation`.
        :raises ValueError: as for `list`.
        """
        request = ExplainRequest(
            key=0,
            name=checked_text(task),
            prefix=checked_text(prefix),
            after=checked_text(after),
            count_max=count_max,
        )
        return self._connection.ask(
            ExplainWork,
            'explain_work',
            lambda: to_message(ExplainWork.Request(), request, task=task),
            value=lambda _: request,
            result=_explanation_of,
            convert=partial(from_message, WorkExplanation),
            otherwise=lambda why: WorkExplanation(Status.UNKNOWN, why),
            timeout=timeout,
            retry=Resend.READ,
        )

    def changes(self, prefix: str = '', *, past: bool = False) -> WatchIterator[TaskState]:
        """
        Iterate over the states of all tasks that have not ended, and then over each change.

        If changes were missed because of a robot restart or a failover, you get the latest state of
        each task.

        :param prefix: prefix of the task names; '' for all tasks.
        :param past: also include tasks that have already ended.
        :raises OverrunError: during iteration, if the program is too slow; list the tasks to catch
            up.
        """

        async def read(after: str) -> tuple[Sequence[TaskState], bool] | None:
            page = await self.list(prefix=prefix, after=after, ended=True)
            return (page.tasks, page.more) if page.status is Status.DECIDED else None

        return follow_states(
            self._connection,
            TaskStateMessage,
            'task_events',
            partial(from_message, TaskState),
            read,
            lambda state: state.task.startswith(prefix),
            name=lambda state: state.task,
            ended=lambda state: state.status.ended,
            follows=lambda new, old: (new.index, new.revision) > (old.index, old.revision),
            past=past,
        )

    # -- executing tasks ---------------------------------------------------------------------------

    def serve(
        self,
        handler: Handler,
        *,
        position: Position | Callable[[], Position | None],
        moved: Callable[[AssignedTask], object] | None = None,
        speed: float = 1.0,
        rate: float = 1.0,
        payload: float = 0.0,
        capabilities: Sequence[str] = (),
        range: float | Callable[[], float] = 1e9,
        paused: Callable[[], bool | str | DutyReason | None] | None = None,
        off_duty: Callable[[], bool | str | DutyReason | None] | None = None,
        battery: float | Callable[[], float | None] | None = None,
        transports: bool = False,
    ) -> PollingFuture[None]:
        """
        Execute the tasks that the swarm assigns to this robot, until the call is cancelled.

        The robot has one task at a time. Cancelling the call stops the robot, hands its task back,
        and takes the robot off duty.

        :param handler: coroutine function called with each `AssignedTask`. The task is done if it
            returns and fails if it raises, unless it returns a `TaskEnd`. When the robot must stop,
            it gets `asyncio.CancelledError` and has `tasks_stop_time` (swarm.yaml) to do so; after
            that, another robot may take the task.
        :param position: (x, y) or (x, y, z) in m, or a function that returns them, called about
            once per second. None takes the robot off duty: it hands back its task, and a mission
            that holds the robot loses it.
        :param moved: called with the task whenever its position changes, e.g. when its object
            moves.
        :param speed: speed of the robot, m/s.
        :param rate: work done per second.
        :param payload: load that the robot can carry, kg.
        :param capabilities: names of the robot's capabilities.
        :param range: remaining driving range in m, or a function that returns it.
        :param paused: function called before `position`; True means that the robot is temporarily
            unable to work. It hands back its task, and a mission that holds the robot waits for it.
            A non-empty string or a `DutyReason` means the same, and says why.
        :param off_duty: like `paused`, and called after it, but takes the robot off duty.
        :param battery: charge from 0 to 1, or a function that returns it; None or NaN if unknown.
            It is only reported: use `off_duty` and `range` to act on it.
        :param transports: whether the robot takes transports. The handler is then called for each
            `step` of one: `approach`, `pickup` and `dropoff`.
        :raises ValueError: when awaited, if a value is out of its range.
        """

        def state() -> tuple[WorkerState, WorkerCondition]:
            why: object = None
            if paused is not None and (why := paused()):
                message = pause_to_message()
            elif off_duty is not None and (why := off_duty()):
                message = WorkerState(on_duty=False)
            else:
                message = located()
            return message, condition_message(battery() if callable(battery) else battery, why)

        def located() -> WorkerState:
            at = position() if callable(position) else position
            if at is None:
                return WorkerState(on_duty=False)
            x, y, *rest = at
            names = [checked_text(name) for name in capabilities]
            if transports:
                names.append(TRANSPORT)
            message = WorkerState(
                on_duty=True,
                x=x,
                y=y,
                z=rest[0] if rest else 0.0,
                speed=speed,
                rate=rate,
                payload=payload,
                capabilities=names,
                range=range() if callable(range) else range,
            )
            fit(message)
            worker_from_message('this robot', message)
            return message

        return self._run_coroutine(_serve, handler, state, moved)

    def _orders(self) -> WatchIterator[TaskOrder]:
        """Iterate over the robot's task orders."""
        return self._connection.open_stream(
            lambda push, group: self._connection.subscribe(
                TaskOrder, 'task_order', push, group, depth=ORDERS_DEPTH, latched=False
            )
        )

    def _steps(self) -> WatchIterator[TaskStep]:
        """Iterate over the robot's orders for tasks with an itinerary."""
        return self._connection.open_stream(
            lambda push, group: self._connection.subscribe(
                TaskStep, 'task_step', push, group, depth=ORDERS_DEPTH, latched=False
            )
        )

    def _tell(self, state: WorkerState) -> PollingFuture[None]:
        """Publish the robot's availability and position."""
        return self._connection.publish('worker', state)

    def _tell_condition(self, condition: WorkerCondition) -> PollingFuture[None]:
        """Publish the robot's battery level and its reason for a pause."""
        return self._connection.publish('worker_condition', condition)

    def _stop_time(self) -> PollingFuture[float | None]:
        """Query how many seconds the robot may take to stop; None if unknown."""
        return self._connection.ask(
            GetParameters,
            'consensus_node/get_parameters',
            GetParameters.Request(names=['tasks_stop_time']),
            convert=_stop_time_of,
            otherwise=lambda _: None,
            timeout=REPORT_TIMEOUT_S,
            retry=Resend.READ,
        )

    def _report(self, task: str, award: int, kind: int, reason: str) -> PollingFuture[ReportAnswer]:
        """Report the outcome of a task that the robot was ordered to start."""
        return self._connection.ask(
            ReportTask,
            'report_task',
            ReportTask.Request(task=task, award=award, kind=kind, reason=reason),
            convert=lambda x: ReportAnswer(x.taken, x.reason),
            otherwise=lambda why: ReportAnswer(False, why),
            timeout=REPORT_TIMEOUT_S,
            retry=Resend.SAME_ROBOT,
        )


async def _serve(
    calls: WorkerCalls,
    loop: Loop,
    handler: Handler,
    state: Callable[[], tuple[WorkerState, WorkerCondition]],
    moved: Callable[[AssignedTask], object] | None,
) -> None:
    # Most clients serve no tasks, and need not load the order protocol.
    from swarm_consensus.features.fleet.tasks.client.worker import TaskWorker

    await TaskWorker(calls, loop, handler, state, moved).run()


class AsyncioTasks(Twin):
    """`Tasks` for asyncio programs."""

    add = awaited(Tasks.add)
    data = awaited(Tasks.data)
    wait = coroutine_twin(Tasks.wait)
    cancel = awaited(Tasks.cancel)
    confirm = awaited(Tasks.confirm)
    resolve = awaited(Tasks.resolve)
    list = awaited(Tasks.list)
    explain = awaited(Tasks.explain)
    changes = iterated(Tasks.changes)
    serve = coroutine_twin(Tasks.serve)
    _orders = iterated(Tasks._orders)
    _steps = iterated(Tasks._steps)
    _tell = awaited(Tasks._tell)
    _tell_condition = awaited(Tasks._tell_condition)
    _stop_time = awaited(Tasks._stop_time)
    _report = awaited(Tasks._report)


def _check_one_place(x: float | None, y: float | None, at: PlaceOrName) -> None:
    """Raise ValueError unless a task has either both coordinates or `at`."""
    if len(at):
        valid = x is None and y is None
    else:
        valid = x is not None and y is not None
    if not valid:
        raise ValueError('give x and y, or a location, or the id of an object')


def _object_id(at: PlaceOrName, to: PlaceOrName, priority: int) -> str:
    """
    Return `at` if it is sent as the id of a map object, and otherwise ''.

    :raises ValueError: a task at an object is a transport, or has a priority.
    """
    if not isinstance(at, str):
        return ''
    if not is_object_id(at):
        # No location has an overlong name, so skip the lookup; the size limit refuses it at once.
        return at if len(at) > NAME_CHARACTERS_MAX else ''
    if len(to):
        raise ValueError(f'a transport starts at a location or at x and y, not at {at}')
    if priority:
        raise ValueError(f'a task at {at} cannot have a priority; give its x and y')
    return at


def _list_of(response: TasksResponse) -> TaskList:
    tasks = [from_message(TaskState, each, **each.state_fields()) for each in response.records]
    return TaskList(Status.DECIDED, '', response.applied_index, tuple(tasks), response.more)


def _explanation_of(response: ExplainResponse) -> WorkExplanation:
    return WorkExplanation(
        status=Status.DECIDED,
        reason='',
        index=response.applied_index,
        tasks=response.tasks,
        workers=response.workers,
        more=response.more,
        itineraries=response.itineraries,
    )


def _stop_time_of(response: GetParameters.Response) -> float | None:
    """Return the value of the parameter; None if it is missing, which reads as 0."""
    if not response.values:
        return None
    return float(response.values[0].double_value) or None


def _outcome(status: Status, reason: str, index: int) -> TaskOutcome:
    # The service carries the result only as a reason string.
    result = _RESULTS.get(reason)
    if status is Status.DECIDED:
        result = TaskResultStatus.DONE
    return TaskOutcome(status, reason, index, result)


_RESULTS = {
    reason: status
    for each in (REASONS, REASONS_WITH_DATA, REASONS_WITH_PLACES, REASONS_WITH_TERMS)
    for status, reason in each.items()
}


def _measure_task(request: Any) -> Iterator[Measure]:
    yield measure_text('the name of the task', request.task.task, ID_CHARACTERS_MAX)
    yield measure_text('the group', request.task.group, ID_CHARACTERS_MAX)
    for capability in request.task.capabilities:
        yield measure_text('a capability', capability, ID_CHARACTERS_MAX)
    yield measure_request_id(request)


def _measure_task_with_data(request: Any) -> Iterator[Measure]:
    yield from _measure_task(request)
    yield 'the data', len(request.data), VALUE


def _measure_task_at_object(request: AddTaskWithData.Request) -> Iterator[Measure]:
    yield from _measure_task_with_data(request)
    yield measure_text('the id of the object', request.object, NAME_CHARACTERS_MAX)


def _measure_cancellation(request: CancelTask.Request) -> Iterator[Measure]:
    yield measure_text('the name of the task', request.task, ID_CHARACTERS_MAX)
    yield measure_text('the reason', request.why, REASON_CHARACTERS_MAX)
    yield measure_request_id(request)


def _measure_confirmation(request: ConfirmStep.Request) -> Iterator[Measure]:
    yield measure_text('the name of the task', request.task, ID_CHARACTERS_MAX)
    yield measure_request_id(request)


_MEASURES: dict[type, Callable[[Any], Iterator[Measure]]] = {
    AddTask: _measure_task,
    AddTaskWithData: _measure_task_at_object,
    AddTaskWithPlaces: _measure_task_with_data,
    AddTaskWithTerms: _measure_task_with_data,
    ConfirmStep: _measure_confirmation,
    ResolveTransport: _measure_cancellation,
    CancelTask: _measure_cancellation,
}
