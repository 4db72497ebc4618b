"""Command kinds of the task book."""

from __future__ import annotations

from swarm_consensus.core.runtime.proposals import OperationKind
from swarm_consensus.core.state.commands import ObjectTaskCommand, TaskWithDataCommand, task_command
from swarm_consensus.features.tasks.messages import TaskResponse
from swarm_consensus.features.tasks.protocol.itinerary import (
    ItineraryCommand,
    ItineraryOperation,
    ItineraryOutcome,
)
from swarm_consensus.features.tasks.protocol.operations import (
    REASONS,
    REASONS_WITH_DATA,
    REASONS_WITH_PLACES,
    AddTaskAtObject,
    AddTaskWithData,
    MoveTasks,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.tasks.protocol.roster_values import (
    RosterCommand,
    RosterOperation,
    RosterOutcome,
)

TASKS = OperationKind(task_command, TaskResponse, TaskResult, TaskResultStatus.DONE, REASONS)


def _with_data(
    request_id: str, operation: AddTaskWithData, acked: int, base_index: int
) -> TaskWithDataCommand:
    return TaskWithDataCommand(request_id, acked, base_index, operation)


def _at_object(
    request_id: str, operation: AddTaskAtObject | MoveTasks, acked: int, base_index: int
) -> ObjectTaskCommand:
    return ObjectTaskCommand(request_id, acked, base_index, operation)


def _roster(
    request_id: str, operation: RosterOperation, acked: int, base_index: int
) -> RosterCommand:
    return RosterCommand(request_id, acked, base_index, operation)


def _with_places(
    request_id: str, operation: ItineraryOperation, acked: int, base_index: int
) -> ItineraryCommand:
    return ItineraryCommand(request_id, acked, base_index, operation)


TASKS_WITH_PLACES = OperationKind(
    _with_places,
    lambda key, status, why, outcome: TaskResponse(key, status, why, outcome and outcome.result),
    ItineraryOutcome,
    TaskResultStatus.DONE,
    REASONS_WITH_PLACES,
)

# Only the runtime proposes these commands, so they have no responses.
ROSTER = OperationKind(_roster, TaskResponse, RosterOutcome, TaskResultStatus.DONE, {})

TASKS_WITH_DATA = OperationKind(
    _with_data, TaskResponse, TaskResult, TaskResultStatus.DONE, REASONS_WITH_DATA
)

TASKS_AT_OBJECTS = OperationKind(
    _at_object, TaskResponse, TaskResult, TaskResultStatus.DONE, REASONS_WITH_DATA
)
