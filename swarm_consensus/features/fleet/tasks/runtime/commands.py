"""Command kinds of the task book."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.log.state.commands import AnyCommand
from swarm_consensus.features.fleet.tasks.messages import TaskResponse
from swarm_consensus.features.fleet.tasks.protocol.commands import (
    ObjectTaskCommand,
    TaskWithDataCommand,
    task_command,
)
from swarm_consensus.features.fleet.tasks.protocol.control_values import (
    ControlCommand,
    ControlResult,
)
from swarm_consensus.features.fleet.tasks.protocol.itinerary_table import (
    ItineraryCommand,
    ItineraryOutcome,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    REASONS,
    REASONS_WITH_DATA,
    REASONS_WITH_PLACES,
    REASONS_WITH_TERMS,
    TaskResult,
    TaskResultStatus,
)
from swarm_consensus.features.fleet.tasks.protocol.roster_values import RosterCommand, RosterOutcome


def _command(kind: Callable[..., AnyCommand]) -> Callable[[str, object, int, int], AnyCommand]:
    """Return a factory for a command whose last field is its operation."""
    return lambda request_id, operation, acked, base: kind(request_id, acked, base, operation)


def _itinerary_response(
    key: int, status: Status, reason: str, outcome: ItineraryOutcome | None
) -> TaskResponse:
    return TaskResponse(key, status, reason, None if outcome is None else outcome.result)


TASKS = OperationKind(
    command=task_command,
    response=TaskResponse,
    outcome=TaskResult,
    done=TaskResultStatus.DONE,
    reasons=REASONS,
)

TASKS_WITH_DATA = replace(TASKS, command=_command(TaskWithDataCommand), reasons=REASONS_WITH_DATA)

TASKS_AT_OBJECTS = replace(TASKS_WITH_DATA, command=_command(ObjectTaskCommand))

TASKS_WITH_PLACES = OperationKind(
    command=_command(ItineraryCommand),
    response=_itinerary_response,
    outcome=ItineraryOutcome,
    done=TaskResultStatus.DONE,
    reasons=REASONS_WITH_PLACES,
)

# Only the runtime proposes these commands, so they have no responses.
ROSTER = OperationKind(
    command=_command(RosterCommand),
    response=TaskResponse,
    outcome=RosterOutcome,
    done=TaskResultStatus.DONE,
    reasons={},
)


def _control_response(
    key: int, status: Status, reason: str, outcome: ControlResult | None
) -> TaskResponse:
    result = None if outcome is None else TaskResult(outcome.status, outcome.index)
    return TaskResponse(key, status, reason, result)


CONTROLS = OperationKind(
    command=_command(ControlCommand),
    response=_control_response,
    outcome=ControlResult,
    done=TaskResultStatus.DONE,
    reasons=REASONS_WITH_TERMS,
)
