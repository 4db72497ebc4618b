"""Serves the requests of users: to change the tasks, and to list them."""

from __future__ import annotations

from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.settings.problems import did_you_mean
from swarm_consensus.features.tasks.messages import (
    TaskRequest,
    TasksRequest,
    TasksResponse,
    TermsRequest,
)
from swarm_consensus.features.tasks.protocol.allocation.values import ID_CHARACTERS_MAX
from swarm_consensus.features.tasks.protocol.control_values import CONTROL_FORMAT, AddTaskWithTerms
from swarm_consensus.features.tasks.protocol.itinerary import (
    ITINERARY_FORMAT,
    PRIORITY_FORMAT,
    AddTaskWithPlaces,
    ItineraryOperation,
)
from swarm_consensus.features.tasks.protocol.operations import AddTaskWithData
from swarm_consensus.features.tasks.protocol.state import with_tasks
from swarm_consensus.features.tasks.runtime.commands import (
    CONTROLS,
    TASKS,
    TASKS_WITH_DATA,
    TASKS_WITH_PLACES,
)
from swarm_consensus.features.tasks.runtime.explain import with_warning

# Maximum number of tasks per page.
RECORDS_MAX = 1_000
NEEDS_UPDATE = (
    '{} need format {}: update the robots of older releases, or wait until all robots have started'
)


def propose_change(core: Core, request: TaskRequest, now_ns: int, outputs: list[Output]) -> None:
    """Propose to add, cancel or resolve a task, or refuse the request."""
    operation = request.operation
    kind = TASKS
    refusal_reason = ''
    if isinstance(operation, AddTaskWithData | AddTaskWithPlaces):
        kind = TASKS_WITH_DATA
        refusal_reason = size_refusal(core, operation.data)
    if isinstance(operation, ItineraryOperation):
        kind = TASKS_WITH_PLACES
        refusal_reason = _format_refusal(core, operation) or refusal_reason
    core.proposals.request(with_warning(core, kind), request, now_ns, outputs, refusal_reason)


def propose_terms(core: Core, request: TermsRequest, now_ns: int, outputs: list[Output]) -> None:
    """Propose to add a task with terms or to confirm a step, or refuse the request."""
    operation = request.operation
    reason = ''
    if core.state.format < CONTROL_FORMAT:
        reason = NEEDS_UPDATE.format('confirmations and tasks for one robot', CONTROL_FORMAT)
    elif isinstance(operation, AddTaskWithTerms):
        reason = size_refusal(core, operation.add.data)
        if operation.terms.robot:
            reason = reason or robot_refusal(core, operation.terms.robot)
    core.proposals.request(with_warning(core, CONTROLS), request, now_ns, outputs, reason)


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


def _format_refusal(core: Core, operation: ItineraryOperation) -> str:
    """Return why the swarm's format is too old for an operation, or ''."""
    if isinstance(operation, AddTaskWithPlaces) and operation.priority:
        features = 'priorities'
        needed_format = PRIORITY_FORMAT
    else:
        features = 'transports, location names and headings'
        needed_format = ITINERARY_FORMAT
    return NEEDS_UPDATE.format(features, needed_format) if core.state.format < needed_format else ''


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
