"""Runtime inputs and outputs of tasks."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds, Kinds, Uint32
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import (
    ID_CHARACTERS_MAX,
    Worker,
)
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    AddTaskWithTerms,
    ConfirmStep,
    TermsOperation,
)
from swarm_consensus.features.fleet.tasks.protocol.directive import Directive
from swarm_consensus.features.fleet.tasks.protocol.explanations import (
    UNKNOWN,
    TaskExplanation,
    WorkerSummary,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    Itinerary,
    ItineraryOperation,
    ResolveTransport,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    REASON_CHARACTERS_MAX,
    AddTask,
    AddTaskAtObject,
    AddTaskWithData,
    CancelTask,
    ReportKind,
    TaskResult,
)
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord

_OPERATIONS = Kinds(
    (
        (1, AddTask),
        (2, AddTaskWithData),
        (3, CancelTask),
        (4, AddTaskWithPlaces),
        (5, ResolveTransport),
    )
)


@value
class TaskAtObjectRequest(FeatureInput):
    """
    Local request to add a task at an object; answered by a TaskResponse.

    :param operation: the operation; its coordinates are ignored.
    """

    key: int
    operation: AddTaskAtObject
    request_id: str
    timeout_ns: int

    def validate(self) -> None:
        """Raise ValueError if no object is named."""
        if not self.operation.object:
            raise ValueError('the id of the object is empty')


@value
class TaskRequest(FeatureInput):
    """Local request to add, cancel or resolve a task."""

    key: int
    operation: Annotated[AddTask | AddTaskWithData | CancelTask | ItineraryOperation, _OPERATIONS]
    request_id: str
    timeout_ns: int


@value
class TermsRequest(FeatureInput):
    """Local request to add a task with terms, or to confirm a step; answered by a TaskResponse."""

    key: int
    operation: TermsOperation
    request_id: str
    timeout_ns: int


TaskWithDataRequest = TaskRequest | TaskAtObjectRequest
# One request with the same fields. The local channel and recordings store its three classes.
TaskChangeRequest = TaskRequest | TaskAtObjectRequest | TermsRequest
TaskChange = (
    AddTask | AddTaskWithData | AddTaskAtObject | CancelTask | ItineraryOperation | TermsOperation
)


def change_request(
    key: int, operation: TaskChange, request_id: str, timeout_ns: int
) -> TaskChangeRequest:
    """Return the request for any change of a task."""
    if isinstance(operation, AddTaskAtObject):
        return TaskAtObjectRequest(key, operation, request_id, timeout_ns)
    if isinstance(operation, AddTaskWithTerms | ConfirmStep):
        return TermsRequest(key, operation, request_id, timeout_ns)
    return TaskRequest(key, operation, request_id, timeout_ns)


@value
class TasksRequest(FeatureInput):
    """
    Local request to read the tasks from the locally applied state.

    :param name: name of one task, live or ended, which overrides the other filters; '' requests a
        page of tasks.
    :param ended: whether to include ended tasks.
    :param prefix: name prefix to match.
    :param after: last name of the previous page; only later names are returned.
    :param count_max: maximum number of tasks per page.
    """

    key: int
    name: str = ''
    ended: bool = False
    prefix: str = ''
    after: str = ''
    count_max: Uint32 = 1_000


@value
class ExplainRequest(FeatureInput):
    """Local request to explain live tasks and list the workers; filters as in `TasksRequest`."""

    key: int
    name: str = ''
    prefix: str = ''
    after: str = ''
    count_max: Uint32 = 1_000


@value
class WorkerConditionUpdate(FeatureInput):
    """
    Battery level of this robot's worker, and why it is paused or off duty.

    It expires after `silence_ns`. See msg/WorkerCondition.msg for the fields.
    """

    battery: float = UNKNOWN
    code: Annotated[str, Bounds(length_max=ID_CHARACTERS_MAX)] = ''
    reason: Annotated[str, Bounds(length_max=REASON_CHARACTERS_MAX)] = ''


@value
class WorkerUpdate(FeatureInput):
    """
    State of this robot as a worker; None takes it off duty.

    Must be resent whenever the robot moves, and at least once per `silence_ns`.
    """

    worker: Worker | None


@value
class WorkerPause(FeatureInput):
    """
    Report that this robot temporarily cannot work; repeated in place of `WorkerUpdate`.

    The robot hands back its tasks once it has stopped, but stays with a mission that holds it.
    """


@value
class TaskEnded(FeatureInput):
    """
    Report of a started task's outcome; the robot has stopped working on it.

    :param award: award number from the `TaskGo`.
    :param kind: DONE, FAILED or STOPPED.
    """

    task: str
    award: int
    kind: ReportKind
    reason: str = ''


@value
class DrainRequest(FeatureInput):
    """
    Request to stop and go off duty before shutdown; answered by `DrainResponse`.

    The robot's tasks reopen immediately instead of when its duty expires.

    :param heard: whether reports from the user's node can still arrive.
    """

    heard: bool = True


WorkerInput = WorkerUpdate | WorkerPause | WorkerConditionUpdate | TaskEnded
TaskInput = TaskRequest | TermsRequest | TasksRequest | ExplainRequest | WorkerInput | DrainRequest


@value
class TaskResponse(FeatureOutput):
    """
    Response to a TaskRequest; always sent.

    :param status: DECIDED if the operation succeeded.
    :param result: the task book's result, if the request reached it.
    """

    key: int
    status: Status
    reason: str
    result: TaskResult | None = None


@value
class TasksResponse(FeatureOutput):
    """
    Response to a TasksRequest; always sent.

    :param applied_index: log index at which the tasks were read.
    :param records: the tasks, sorted by name.
    :param more: whether more tasks follow the last record.
    """

    key: int
    applied_index: int
    records: tuple[TaskRecord, ...]
    more: bool = False


@value
class ExplainResponse(FeatureOutput):
    """Response to an ExplainRequest; always sent. See srv/ExplainWork.srv."""

    key: int
    applied_index: int
    tasks: tuple[TaskExplanation, ...]
    workers: tuple[WorkerSummary, ...]
    more: bool = False
    itineraries: tuple[Itinerary, ...] = ()


@value
class DrainResponse(FeatureOutput):
    """
    Response to a DrainRequest; always sent within `leave_ns`.

    :param done: whether the log shows this robot as off duty; if not, its tasks reopen when its
        duty expires.
    """

    done: bool


@value
class TaskChanged(FeatureOutput):
    """Notification of a task change, sent in log order."""

    record: TaskRecord


@value
class TaskGo(FeatureOutput):
    """Request to start a task now; must be answered with TaskEnded."""

    record: TaskRecord


@value
class TaskRenewal(FeatureOutput):
    """
    Permission to continue a started task; sent with the `TaskGo` and then periodically.

    :param valid_ns: how long the robot may continue without another renewal.
    :param clock_ms: current time on the task clock, which the record's times refer to.
    """

    record: TaskRecord
    valid_ns: int
    clock_ms: int


@value
class TaskStepRenewal(TaskRenewal):
    """The `TaskRenewal` of a task with an itinerary."""

    itinerary: Itinerary


@value
class TaskStop(FeatureOutput):
    """
    Request to stop a task immediately; must be answered with TaskEnded unless already sent.

    :param award: award number from the `TaskGo`.
    """

    task: str
    award: int
    reason: str


@value
class DirectiveChanged(FeatureOutput):
    """The worker's directive; sent after a boot, and with each change."""

    directive: Directive
