"""What goes into a robot's runtime and comes out of it for tasks."""

from __future__ import annotations

from swarm_consensus.decision.types import Status
from swarm_consensus.protocols.allocation import Worker
from swarm_consensus.protocols.tasks import (
    AddTask,
    AddTaskWithData,
    CancelTask,
    ReportKind,
    TaskRecord,
    TaskResult,
)
from swarm_consensus.protocols.values import value
from swarm_consensus.runtime.feature_values import FeatureInput, FeatureOutput


@value
class TaskRequest(FeatureInput):
    """Somebody at this robot wants a task added or cancelled."""

    key: int
    operation: AddTask | AddTaskWithData | CancelTask
    request_id: str
    timeout_ns: int


@value
class TasksRequest(FeatureInput):
    """
    Somebody at this robot reads the tasks as far as its log is applied.

    :param name: of one task, ended or not, and the rest is not looked at; '': a page of all.
    :param ended: those that have ended, too.
    :param prefix: of the names.
    :param after: names above this one, the last of the page before.
    :param count_max: most tasks of the page.
    """

    key: int
    name: str = ''
    ended: bool = False
    prefix: str = ''
    after: str = ''
    count_max: int = 1_000


@value
class WorkerUpdate(FeatureInput):
    """
    This robot can take tasks, and is here; None: it goes off duty.

    To be told again whenever it has moved, and at least as often as `silence_ns` asks for.
    """

    worker: Worker | None


@value
class WorkerPause(FeatureInput):
    """
    This robot cannot work now, but expects to again; repeated in place of `WorkerUpdate`.

    It hands back its tasks once it has stopped, and stays with a mission that holds it.
    """


@value
class TaskEnded(FeatureInput):
    """
    What has become of a task that this robot was told to begin; it has stopped.

    :param award: of the `TaskGo`.
    :param kind: DONE, FAILED or STOPPED.
    """

    task: str
    award: int
    kind: ReportKind
    reason: str = ''


@value
class DrainRequest(FeatureInput):
    """
    This robot is to shut down: it stops, goes off duty for good, and `DrainResponse` follows.

    Its tasks are open again at once, and not when its duty has run out.

    :param heard: whether reports of the user's node can still come.
    """

    heard: bool = True


TaskInput = TaskRequest | TasksRequest | WorkerUpdate | WorkerPause | TaskEnded | DrainRequest


@value
class TaskResponse(FeatureOutput):
    """
    The outcome of a TaskRequest; always follows.

    :param status: DECIDED where it was done.
    :param result: what the book answered, where it was asked.
    """

    key: int
    status: Status
    reason: str
    result: TaskResult | None = None


@value
class TasksResponse(FeatureOutput):
    """
    The outcome of a TasksRequest; always follows.

    :param applied_index: log index at which the tasks stood so.
    :param records: in order of their names.
    :param more: there are more behind the last of them.
    """

    key: int
    applied_index: int
    records: tuple[TaskRecord, ...]
    more: bool = False


@value
class DrainResponse(FeatureOutput):
    """
    What came of a DrainRequest; always follows, `leave_ns` later at the latest.

    :param done: this robot is off duty in the log, or was not on duty; else its tasks are open
        again when its duty has run out.
    """

    done: bool


@value
class TaskChanged(FeatureOutput):
    """A task has changed, in the order of the log."""

    record: TaskRecord


@value
class TaskGo(FeatureOutput):
    """This robot is to carry a task out, from now; a TaskEnded is to follow."""

    record: TaskRecord


@value
class TaskRenewal(FeatureOutput):
    """
    This robot has a task, which it was told to begin: told with the `TaskGo`, and often after it.

    :param valid_ns: for so long it may go on, if no other one follows.
    :param clock_ms: of the task clock, in which the record has its times.
    """

    record: TaskRecord
    valid_ns: int
    clock_ms: int


@value
class TaskStop(FeatureOutput):
    """
    This robot is to stop at once what it does for a task; a TaskEnded is to follow, where none did.

    :param award: of the `TaskGo`.
    """

    task: str
    award: int
    reason: str
