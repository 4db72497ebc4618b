"""Command kinds of the task book."""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.core.runtime.proposals import OperationKind
from swarm_consensus.core.state.commands import (
    AnyCommand,
    ObjectTaskCommand,
    TaskWithDataCommand,
    task_command,
)
from swarm_consensus.features.tasks.messages import TaskResponse
from swarm_consensus.features.tasks.protocol.itinerary_table import (
    ItineraryCommand,
    ItineraryOutcome,
)
from swarm_consensus.features.tasks.protocol.operations import (
    REASONS,
    REASONS_WITH_DATA,
    REASONS_WITH_PLACES,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.tasks.protocol.roster_values import RosterCommand, RosterOutcome

TASKS = OperationKind(task_command, TaskResponse, TaskResult, TaskResultStatus.DONE, REASONS)


def _command(kind: Callable[..., AnyCommand]) -> Callable[[str, object, int, int], AnyCommand]:
    """Return a factory for a command whose last field is its operation."""
    return lambda request_id, operation, acked, base: kind(request_id, acked, base, operation)


TASKS_WITH_PLACES = OperationKind(
    _command(ItineraryCommand),
    lambda key, status, why, outcome: TaskResponse(key, status, why, outcome and outcome.result),
    ItineraryOutcome,
    TaskResultStatus.DONE,
    REASONS_WITH_PLACES,
)

# Only the runtime proposes these commands, so they have no responses.
ROSTER = OperationKind(
    _command(RosterCommand), TaskResponse, RosterOutcome, TaskResultStatus.DONE, {}
)

TASKS_WITH_DATA = OperationKind(
    _command(TaskWithDataCommand),
    TaskResponse,
    TaskResult,
    TaskResultStatus.DONE,
    REASONS_WITH_DATA,
)

TASKS_AT_OBJECTS = OperationKind(
    _command(ObjectTaskCommand), TaskResponse, TaskResult, TaskResultStatus.DONE, REASONS_WITH_DATA
)
