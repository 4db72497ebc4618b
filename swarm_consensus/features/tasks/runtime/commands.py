"""Command kinds of the task book, with the failure reasons shown to users."""

from __future__ import annotations

from swarm_consensus.core.runtime.proposals import OperationKind
from swarm_consensus.core.state.commands import ObjectTaskCommand, TaskWithDataCommand, task_command
from swarm_consensus.core.state.replicated import EXPIRED
from swarm_consensus.features.tasks.messages import TaskResponse
from swarm_consensus.features.tasks.protocol.operations import (
    AddTaskAtObject,
    AddTaskWithData,
    MoveTasks,
    TaskResult,
    TaskResultStatus,
)

TASKS = OperationKind(
    task_command,
    TaskResponse,
    TaskResult,
    TaskResultStatus.DONE,
    {
        TaskResultStatus.CONFLICT: 'the task does not stand as expected',
        TaskResultStatus.NOT_FOUND: 'there is no such task, or it is forgotten',
        TaskResultStatus.EXISTS: 'there is a task of this name already',
        TaskResultStatus.FULL: 'there are too many tasks',
        TaskResultStatus.INVALID: 'the number of robots is not what the task takes',
        TaskResultStatus.NOT_ON_DUTY: 'a robot is not on duty',
        TaskResultStatus.BLOCKED: 'tasks of a lower order in its group have not ended',
        TaskResultStatus.ENDED: 'the task has ended already',
        TaskResultStatus.SESSION_EXPIRED: EXPIRED,
    },
)


def _with_data(
    request_id: str, operation: AddTaskWithData, acked: int, base_index: int
) -> TaskWithDataCommand:
    return TaskWithDataCommand(request_id, acked, base_index, operation)


def _at_object(
    request_id: str, operation: AddTaskAtObject | MoveTasks, acked: int, base_index: int
) -> ObjectTaskCommand:
    return ObjectTaskCommand(request_id, acked, base_index, operation)


TASKS_WITH_DATA = OperationKind(
    _with_data,
    TaskResponse,
    TaskResult,
    TaskResultStatus.DONE,
    {
        **TASKS.reasons,
        TaskResultStatus.FULL: 'there are too many tasks, or the key-value store is full',
    },
)

TASKS_AT_OBJECTS = OperationKind(
    _at_object, TaskResponse, TaskResult, TaskResultStatus.DONE, TASKS_WITH_DATA.reasons
)
