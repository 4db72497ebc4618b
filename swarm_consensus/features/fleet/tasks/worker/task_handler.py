"""The handler that nav_worker passes to `tasks.serve`: it executes each task in `WorkerCore`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
import functools

from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.patches.polling_future import PollingFuture
from swarm_consensus.features.fleet.driving.node.calls import WorkCall
from swarm_consensus.features.fleet.driving.protocol.calls import EndCallback
from swarm_consensus.features.fleet.tasks.protocol.execution.assignment import AssignedTask, TaskEnd
from swarm_consensus.features.fleet.tasks.protocol.execution.execution import ExecutionResult
from swarm_consensus.features.fleet.tasks.protocol.execution.worker_core import WorkerCore
from swarm_consensus.features.fleet.tasks.worker.plans import execution_plan, offered_capabilities
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.features.fleet.tasks.worker.work_clients import WorkClients
from swarm_consensus.features.fleet.tasks.worker.works import ARGUMENTS, Work


class _ActiveTask:
    """
    A task in progress.

    :ivar works: the work steps at its place, in order.
    :ivar calls: the calls to work servers that were started.
    :ivar over: future that completes when there is a result.
    """

    def __init__(
        self, task: AssignedTask, works: Sequence[Work], over: PollingFuture[None]
    ) -> None:
        self.task = task
        self.works = works
        self.over = over
        self.result: ExecutionResult | None = None
        self.calls: list[WorkCall] = []


class NavTaskHandler:
    """
    Executes one task at a time. The node steps the core, and passes each result to `finish`.

    :param now_ns: the clock of the core.
    :param locate: updates the robot's pose in the core.
    :param on_start: called when a task has started, so that the core is stepped more often.
    """

    def __init__(
        self,
        node: ManagedNode,
        core: WorkerCore,
        *,
        settings: NavWorkerSettings,
        work_clients: WorkClients,
        now_ns: Callable[[], int],
        locate: Callable[[], None],
        on_start: Callable[[], None],
    ) -> None:
        self._node = node
        self._core = core
        self._settings = settings
        self._work_clients = work_clients
        self._now_ns = now_ns
        self._locate = locate
        self._on_start = on_start
        self._active: _ActiveTask | None = None

    @property
    def task_name(self) -> str:
        """The name of the task in progress, or ''."""
        return '' if self._active is None else self._active.task.task

    @property
    def capabilities(self) -> list[str]:
        """The capabilities with which the robot bids."""
        return offered_capabilities(self._settings, self._work_clients.works)

    async def carry_out(self, task: AssignedTask) -> TaskEnd:
        """Execute a task. After a cancellation, this returns once the robot has stopped."""
        known = self._work_clients.works
        works = [known[name] for name in task.capabilities if name in known]
        active = _ActiveTask(task, works, PollingFuture(self._node))
        self._locate()
        place = task.x, task.y, task.z
        start_work = functools.partial(self._start_work, active)
        plan = execution_plan(self._settings, task, works)
        active.result = self._core.begin(self._now_ns(), place, plan, start_work)
        if active.result is None:
            self._active = active
            self._on_start()
        while active.result is None:
            try:
                await active.over
            except asyncio.CancelledError:
                self._core.stop(self._now_ns())
        return TaskEnd(active.result.kind, active.result.reason)

    def follow(self, task: AssignedTask) -> None:
        """Take the new position of the task in progress."""
        if self._active is not None and self._active.task.award == task.award:
            self._active.task = task
            self._core.move(self._now_ns(), (task.x, task.y, task.z))

    def finish(self, result: ExecutionResult) -> None:
        """Let `carry_out` return the result of the core."""
        active = self._active
        if active is None:
            return
        self._active = None
        active.result = result
        if result.reason:
            self._node.get_logger().warning(f"task '{active.task.task}': {result.reason}")
        if not active.over.done():
            active.over.set_result(None)

    def poll(self) -> None:
        """Check that the servers of the work calls are still there."""
        if self._active is not None:
            for call in self._active.calls:
                call.look()

    def abandon(self) -> None:
        """Cancel the work calls and forget the task, because the node releases its resources."""
        if self._active is not None:
            for call in self._active.calls:
                call.cancel()
        self._active = None

    def _start_work(
        self, active: _ActiveTask, index: int, on_end: EndCallback
    ) -> Callable[[], object]:
        arguments = {name: getattr(active.task, name) for name in ARGUMENTS}
        arguments['heading'] = active.task.heading or 0.0
        arguments['data'] = active.task.data.decode(errors='replace')
        call = self._work_clients.begin(active.works[index].capability, arguments, on_end)
        if call is None:
            return lambda: None
        active.calls.append(call)
        return call.cancel
