"""Serves the requests of users: to change the tasks, and to list them."""

from __future__ import annotations

from swarm_consensus.core.base.names import name_refusal
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.messages import (
    TaskChange,
    TaskChangeRequest,
    TaskRequest,
    TasksRequest,
    TasksResponse,
)
from swarm_consensus.features.fleet.tasks.protocol.addition import AddOperation, addition_of
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import ID_CHARACTERS_MAX
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    AddTaskWithTerms,
    ConfirmStep,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    AddTaskWithPlaces,
    LoadResolution,
    ResolveTransport,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    DEFAULT_CANCEL_REASON,
    REASON_CHARACTERS_MAX,
    AddTaskAtObject,
    AddTaskWithData,
)
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.commands import (
    CONTROLS,
    TASKS,
    TASKS_AT_OBJECTS,
    TASKS_WITH_DATA,
    TASKS_WITH_PLACES,
)
from swarm_consensus.features.fleet.tasks.runtime.explain import confirmation_refusal, with_warning

# Maximum number of tasks per page.
RECORDS_MAX = 1_000
# The kind of command for each operation; `TASKS` for the others.
_KINDS: dict[type, OperationKind] = {
    AddTaskWithData: TASKS_WITH_DATA,
    AddTaskAtObject: TASKS_AT_OBJECTS,
    AddTaskWithPlaces: TASKS_WITH_PLACES,
    ResolveTransport: TASKS_WITH_PLACES,
    AddTaskWithTerms: CONTROLS,
    ConfirmStep: CONTROLS,
}


def propose_change(
    core: Core, request: TaskChangeRequest, now_ns: int, outputs: list[Output], refusal: str = ''
) -> None:
    """
    Propose to add, cancel, resolve or confirm a task, or refuse the request.

    :param refusal: the caller's own reason to refuse it, if any.
    """
    operation = request.operation
    kind = with_warning(core, _KINDS.get(type(operation), TASKS))
    reason = _content_refusal(core, operation) or refusal
    # A retry gets the result of its first attempt.
    if isinstance(operation, ConfirmStep) and not core.state.is_duplicate(request.request_id):
        reason = reason or confirmation_refusal(core, operation.task)
    if isinstance(request, TaskRequest) and isinstance(operation, ResolveTransport):
        request = replace(request, operation=_with_cancellation(core, operation))
    core.proposals.request(kind, request, now_ns, outputs, reason)


def _with_cancellation(core: Core, resolve: ResolveTransport) -> ResolveTransport:
    """Keep the reason of a cancellation, which the reason of the resolution would replace."""
    book = with_tasks(core.state).tasks
    record = book.live.get(resolve.task)
    trip = book.itineraries.get(resolve.task)
    if record is None or trip is None or not trip.cancelled:
        return resolve
    if resolve.resolution is LoadResolution.ON_ROBOT or record.reason == DEFAULT_CANCEL_REASON:
        return resolve
    cancelled = f'; it was cancelled: {record.reason}'
    room = max(REASON_CHARACTERS_MAX - len(cancelled), REASON_CHARACTERS_MAX // 2)
    reason = resolve.reason_for(trip)[:room] + cancelled
    return replace(resolve, reason=reason[:REASON_CHARACTERS_MAX])


def _content_refusal(core: Core, operation: TaskChange) -> str:
    """Return why the name, data or robot of a new task, or a load's place, is invalid; or ''."""
    if isinstance(operation, AddTaskWithTerms):
        robot = operation.terms.robot
        return _content_refusal(core, operation.add) or (robot and robot_refusal(core, robot))
    if isinstance(operation, AddOperation):
        new = addition_of(operation)
        return name_refusal(new.add.task.task) or size_refusal(core, new.data or b'')
    if isinstance(operation, ResolveTransport) and operation.resolution is LoadResolution.AT_PLACE:
        return off_map_text(core, operation.place)
    return ''


def off_map_text(core: Core, place: TaskPlace) -> str:
    """Return that a place is outside the map of the site, or ''."""
    site = core.config.of(SiteSettings).site
    if site is None or site.floor.contains((place.x, place.y)):
        return ''
    return f'{place.title} is outside the map of the site'


def robot_refusal(core: Core, robot: str) -> str:
    """Return why a name is not that of a robot which holds the log, or ''."""
    known = core.log_members.robots
    if robot in known:
        return ''
    shown = robot[:ID_CHARACTERS_MAX]
    return f"there is no robot '{shown}'{did_you_mean(shown, known)}"


def size_refusal(core: Core, data: bytes) -> str:
    """Return why the data of a task is too large, or ''."""
    size_max = core.config.value_bytes_max
    if len(data) > size_max:
        return f'the data has {len(data)} bytes, value_bytes_max allows {size_max}'
    return ''


def read_tasks(core: Core, request: TasksRequest) -> TasksResponse:
    """Return one task, or a page of tasks, from the applied log."""
    book = with_tasks(core.state).tasks
    index = core.state.index
    if request.name:
        record = book.record(request.name)
        return TasksResponse(request.key, index, () if record is None else (record,))
    count_max = min(request.count_max, RECORDS_MAX)
    records, more = book.page(
        request.prefix, request.after, ended=request.ended, count_max=count_max
    )
    return TasksResponse(request.key, index, records, more)
