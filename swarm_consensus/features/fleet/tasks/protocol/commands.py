"""The log commands of the task book; they are stored, so their fields never change."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Kinds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.state.replicated_type import OperationCommand
from swarm_consensus.features.fleet.tasks.protocol.operations import (
    AddTask,
    AddTaskAtObject,
    AddTaskWithData,
    Award,
    CancelTask,
    LimitTasks,
    MoveTasks,
    Renew,
    Report,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import Operation as TaskOperation


@value
class TaskCommand(OperationCommand):
    """
    Log command for one operation on the task book.

    :raises ValueError: the command does not have exactly one operation.
    """

    acked: int = 0
    base_index: int = 0
    add: AddTask | None = None
    cancel: CancelTask | None = None
    renew: Renew | None = None
    award: Award | None = None
    report: Report | None = None

    def __post_init__(self) -> None:
        if sum(each is not None for each in self._operations) != 1:
            raise ValueError('a task command has exactly one operation')

    @property
    def _operations(self) -> tuple[TaskOperation | None, ...]:
        return self.add, self.cancel, self.renew, self.award, self.report

    @property
    def operation(self) -> TaskOperation:
        """Return the operation that is set."""
        operation = self.add or self.cancel or self.renew or self.award or self.report
        assert operation is not None
        return operation


@value
class TaskWithDataCommand(OperationCommand):
    """Log command that adds a task with its data."""

    operation: AddTaskWithData


@value
class ObjectTaskCommand(OperationCommand):
    """Log command for an operation on tasks at map objects."""

    operation: Annotated[AddTaskAtObject | MoveTasks, Kinds(((1, AddTaskAtObject), (2, MoveTasks)))]


@value
class LimitCommand(OperationCommand):
    """Carries `LimitTasks` within another entry; the log never has it."""

    operation: LimitTasks


def task_command(
    request_id: str, operation: TaskOperation, acked: int, base_index: int
) -> TaskCommand:
    """Wrap a task operation in a command."""
    field = _TASK_FIELDS[type(operation)]
    return TaskCommand(request_id, acked, base_index, **{field: operation})  # type: ignore[arg-type]


_TASK_FIELDS: dict[type, str] = {
    AddTask: 'add',
    CancelTask: 'cancel',
    Renew: 'renew',
    Award: 'award',
    Report: 'report',
}
