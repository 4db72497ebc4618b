"""Services and topics of tasks in consensus_node."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from swarm_consensus.core.ros.node.node_part import LazyPart, PartContext
from swarm_consensus.core.ros.qos import latched_qos, reliable_qos
from swarm_consensus.core.ros.state_subscriptions import StateSubscriptions
from swarm_consensus.msg import (
    TaskOrder,
    TaskState,
    TaskStep,
    WorkerCondition,
    WorkerDirective,
    WorkerState,
)
from swarm_consensus.srv import (
    AddTask,
    AddTaskWithData,
    AddTaskWithPlaces,
    AddTaskWithTerms,
    CancelTask,
    ConfirmStep,
    ExplainWork,
    ListTasks,
    ReportTask,
    ResolveTransport,
)

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.tasks.node.services import TaskServices

# Number of task events queued for slow subscribers.
EVENTS_DEPTH = 1000
ORDERS_DEPTH = 20


class TaskInterface(LazyPart['TaskServices']):
    """Creates the entities, and loads `TaskServices` on first use."""

    def __init__(self, context: PartContext) -> None:
        super().__init__(context)
        on_change = self._forward(lambda part: part.on_change)
        self._serve(AddTask, 'add_task', on_change)
        self._serve(
            AddTaskWithData,
            'add_task_with_data',
            on_change,
            lambda *call: self.load().submit(*call),
        )
        self._serve(AddTaskWithPlaces, 'add_task_with_places', on_change)
        self._serve(ResolveTransport, 'resolve_transport', on_change)
        self._serve(AddTaskWithTerms, 'add_task_with_terms', on_change)
        self._serve(ConfirmStep, 'confirm_step', on_change)
        self._serve(CancelTask, 'cancel_task', on_change)
        self._serve(ListTasks, 'list_tasks', self._forward(lambda part: part.on_list))
        self._serve(ExplainWork, 'explain_work', self._forward(lambda part: part.on_explain))
        self._serve(ReportTask, 'report_task', self._forward(lambda part: part.on_report))

        self._events = self._advertise(TaskState, 'task_events', reliable_qos(EVENTS_DEPTH))
        self._orders = self._advertise(TaskOrder, 'task_order', reliable_qos(ORDERS_DEPTH))
        self._steps = self._advertise(TaskStep, 'task_step', reliable_qos(ORDERS_DEPTH))
        self._directives = self._advertise(WorkerDirective, 'worker_directive', latched_qos(1))
        self._subscribe(WorkerCondition, 'worker_condition', self._on_condition, reliable_qos(1))
        self._subscribe(WorkerState, 'worker', self._on_worker, reliable_qos(1))
        # During a name conflict, the state may be that of the other robot's worker.
        on_worker = context.name_conflicts.guard_subscription(self._on_worker)
        workers = StateSubscriptions(
            self._node, WorkerState, 'worker', on_worker, reliable_qos(1), self._group
        )
        self._destroyers.append(workers.destroy)

    def create(self) -> TaskServices:
        """Import and create the services."""
        from swarm_consensus.features.fleet.tasks.node.services import TaskServices

        return TaskServices(
            self._context, self._events, self._orders, self._steps, self._directives
        )

    def leave(self, *, callbacks_run: bool) -> Callable[[], bool]:
        """Always hand back tasks: the log may still assign some from the previous boot."""
        return self.load().leave(callbacks_run=callbacks_run)

    def _on_condition(self, message: WorkerCondition) -> None:
        self.load().on_condition(message)

    def _on_worker(self, message: WorkerState) -> None:
        self.load().on_worker(message)
