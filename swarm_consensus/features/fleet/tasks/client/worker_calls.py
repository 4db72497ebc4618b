"""The interface between the task methods of a client and its `TaskWorker`."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, Protocol

from swarm_consensus.core.base.values import value
from swarm_consensus.core.client.watches import WatchIterator
from swarm_consensus.features.fleet.tasks.protocol.execution.assignment import AssignedTask
from swarm_consensus.features.keyvalue.client.values import KeyRange
from swarm_consensus.msg import TaskOrder, TaskStep, WorkerCondition, WorkerState

Handler = Callable[[AssignedTask], Coroutine[Any, Any, object]]


@value
class ReportAnswer:
    """Whether the robot accepted a task report, and the reason if not."""

    taken: bool
    reason: str


class WorkerCalls(Protocol):
    """The client methods that the worker needs."""

    def _orders(self) -> WatchIterator[TaskOrder]:
        """Iterate over the robot's task orders."""

    def _steps(self) -> WatchIterator[TaskStep]:
        """Iterate over the robot's orders for tasks with an itinerary."""

    def _tell(self, state: WorkerState) -> Awaitable[None]:
        """Publish the robot's availability and position."""

    def _tell_condition(self, condition: WorkerCondition) -> Awaitable[None]:
        """Publish the robot's battery level and its reason for a pause."""

    def _stop_time(self) -> Awaitable[float | None]:
        """Query how many seconds the robot may take to stop."""

    def _report(self, task: str, award: int, kind: int, reason: str) -> Awaitable[ReportAnswer]:
        """Report the outcome of a task."""

    def data(self, task: str, *, linearizable: bool = True) -> Awaitable[KeyRange]:
        """Read the data of a task."""
