"""Tests of how the task worker handles orders and reports, against a fake robot."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
import time
from typing import Any

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.client import AssignedTask, KeyRange, ReportKind, Status, TaskEnd
from swarm_consensus.core.client.loops import AsyncioLoop
from swarm_consensus.features.fleet.tasks.client import worker as task_worker
from swarm_consensus.features.fleet.tasks.client.worker import TaskWorker
from swarm_consensus.features.fleet.tasks.client.worker_calls import ReportAnswer
from swarm_consensus.features.keyvalue.protocol.operations import Item
from swarm_consensus.msg import Task, TaskOrder, TaskPlace, TaskStep, WorkerCondition, WorkerState
from swarm_consensus.srv import ReportTask

DONE, FAILED, STOPPED = (
    ReportTask.Request.DONE,
    ReportTask.Request.FAILED,
    ReportTask.Request.STOPPED,
)
GO, STOP = TaskOrder.GO, TaskOrder.STOP


class Robot:
    """Fake robot for a worker; it refuses the first `untaken` reports."""

    def __init__(self) -> None:
        self.told: list[bool] = []
        self.reports: list[tuple[str, int, int, str]] = []
        self.untaken = 0
        self.unanswered = 0
        self.deaf_to_the_end = False
        self.stop_s: float | None = None
        self.asked = asyncio.Event()
        self.steps: asyncio.Queue[Any] = asyncio.Queue()
        self._queue: asyncio.Queue[TaskOrder] = asyncio.Queue()

    def order(
        self, order: int, award: int, valid: float = 60.0, reason: str = '', x: float = 3.0
    ) -> None:
        task = Task(task=f't{award}', x=x)
        message = TaskOrder(order=order, award=award, task=task, valid=valid, reason=reason)
        self._queue.put_nowait(message)

    async def _orders(self) -> AsyncIterator[TaskOrder]:
        while True:
            yield await self._queue.get()

    async def _steps(self) -> AsyncIterator[Any]:
        while True:
            yield await self.steps.get()

    async def _tell(self, state: WorkerState) -> None:
        self.told.append(state.on_duty)
        if self.deaf_to_the_end and not state.on_duty:
            await asyncio.sleep(60)

    async def _stop_time(self) -> float | None:
        self.asked.set()
        return self.stop_s

    async def _report(self, task: str, award: int, kind: int, reason: str) -> ReportAnswer:
        self.reports.append((task, award, kind, reason))
        self.untaken -= 1
        return ReportAnswer(self.untaken < 0, '')

    async def data(self, task: str, *, linearizable: bool) -> KeyRange:
        assert not linearizable
        self.unanswered -= 1
        if self.unanswered >= 0:
            return KeyRange(Status.UNKNOWN, 'no answer')
        items = (Item(task, b'order 7', 1, 1, 1, 0),) if task == 't7' else ()
        return KeyRange(Status.DECIDED, '', items)

    async def reported(self, count: int) -> None:
        async with asyncio.timeout(WAIT_S):
            while len(self.reports) < count:
                await asyncio.sleep(0)


def on_duty() -> tuple[WorkerState, WorkerCondition]:
    return WorkerState(on_duty=True), WorkerCondition()


def play(
    handler: Callable[[AssignedTask], Any],
    act: Callable[[Robot], Any],
    moved: Callable[[AssignedTask], Any] | None = None,
) -> tuple[Robot, list[tuple[str, int, int, str]]]:
    """Run a worker while `act` sends orders; return the robot and the reports before shutdown."""
    robot: Any = Robot()

    async def main() -> list[Any]:
        worker = TaskWorker(robot, AsyncioLoop(), handler, on_duty, moved)
        serving = asyncio.create_task(worker.run())
        await act(robot)
        before = list(robot.reports)
        serving.cancel()
        with pytest.raises(asyncio.CancelledError):
            await serving
        return before

    return robot, asyncio.run(main())


@pytest.fixture(autouse=True)
def soon(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ('STATE_PERIOD_S', 'RETRY_S', 'FLUSH_S'):
        monkeypatch.setattr(task_worker, name, 0.01)


def test_task_runs_once_despite_repeated_go_orders() -> None:
    seen: list[AssignedTask] = []

    async def work(task: AssignedTask) -> None:
        seen.append(task)

    async def act(robot: Robot) -> None:
        robot.untaken = 2
        for _ in range(3):
            robot.order(GO, 7)
        await robot.reported(3)
        robot.order(GO, 7)
        robot.order(GO, 9)
        await robot.reported(4)

    robot, reports = play(work, act)
    assert [(task.task, task.award, task.x) for task in seen] == [('t7', 7, 3.0), ('t9', 9, 3.0)]
    # The first report was retried until the robot accepted it.
    assert reports == [('t7', 7, DONE, '')] * 3 + [('t9', 9, DONE, '')]
    assert robot.told[0] is True and robot.told[-1] is False and robot.told.count(False) == 1


def test_order_with_an_invalid_number_is_ignored() -> None:
    async def work(task: AssignedTask) -> None:
        assert task.x == 3.0

    async def act(robot: Robot) -> None:
        for award, x in enumerate((float('nan'), float('-inf'), 1e300, 3.0), 1):
            robot.order(GO, award, x=x)
        await robot.reported(1)

    assert play(work, act)[1] == [('t4', 4, DONE, '')]


def test_task_handler_gets_task_data_despite_unanswered_requests() -> None:
    seen: list[bytes] = []

    async def work(task: AssignedTask) -> None:
        seen.append(task.data)

    async def act(robot: Robot) -> None:
        robot.unanswered = 2
        robot.order(GO, 7)
        robot.order(GO, 9)
        await robot.reported(2)

    play(work, act)
    assert seen == [b'order 7', b'']


def test_stop_after_completion_still_reports_done() -> None:
    """A task that finishes before the stop is reported done, so no other robot repeats it."""

    async def act(robot: Robot) -> None:
        async def work(task: AssignedTask) -> None:
            robot.order(STOP, task.award, reason='late')

        handlers.append(work)
        robot.order(GO, 7)
        await robot.reported(1)

    handlers: list[Callable[[AssignedTask], Any]] = []
    assert play(lambda task: handlers[0](task), act)[1] == [('t7', 7, DONE, '')]


def test_handler_exception_is_reported_as_failure_with_reason() -> None:
    async def work(task: AssignedTask) -> None:
        raise ValueError('no way through')

    async def act(robot: Robot) -> None:
        robot.order(GO, 7)
        await robot.reported(1)

    assert play(work, act)[1] == [('t7', 7, FAILED, 'ValueError: no way through')]


@pytest.mark.parametrize(
    ('order', 'valid', 'reason'),
    [(STOP, 60.0, 'it was cancelled'), (0, 0.1, 'the robot no longer renews the task')],
)
def test_handler_is_cancelled_on_stop_or_order_timeout(
    order: int, valid: float, reason: str
) -> None:
    """A handler that returns after being cancelled reports the task as stopped, not done."""
    ends: list[str] = []
    begun = asyncio.Event()

    async def work(task: AssignedTask) -> str:
        begun.set()
        try:
            await asyncio.sleep(60)
        except asyncio.CancelledError:
            await asyncio.sleep(0.01)
            ends.append(task.task)
        return 'at rest'

    async def act(robot: Robot) -> None:
        robot.order(GO, 7, valid)
        await begun.wait()
        if order:
            robot.order(order, 7, reason=reason)
        await robot.reported(1)

    assert play(work, act)[1] == [('t7', 7, STOPPED, reason)]
    assert ends == ['t7']


def test_report_is_retried_until_acknowledged() -> None:
    """Reports are retried because a robot with a paused (simulation) clock keeps the task."""

    async def work(task: AssignedTask) -> None:
        await asyncio.sleep(WAIT_S)

    async def act(robot: Robot) -> None:
        robot.untaken = 3
        robot.order(GO, 1, valid=0.05)
        await robot.reported(4)
        await asyncio.sleep(0.1)

    _, reports = play(work, act)
    assert [(award, kind) for _, award, kind, _ in reports] == [(1, STOPPED)] * 4


def test_order_timeout_leaves_handler_time_to_stop() -> None:
    ends: list[float] = []

    async def work(task: AssignedTask) -> None:
        began = time.monotonic()
        try:
            await asyncio.sleep(60)
        finally:
            ends.append(time.monotonic() - began)

    async def act(robot: Robot) -> None:
        robot.stop_s = 29.9
        await robot.asked.wait()
        await asyncio.sleep(0)
        robot.order(GO, 7, 30.0)
        await robot.reported(1)

    assert play(work, act)[1] == [('t7', 7, STOPPED, 'the robot no longer renews the task')]
    assert ends[0] < 20


def test_handler_can_report_task_outcome_explicitly() -> None:
    begun = asyncio.Event()

    async def work(task: AssignedTask) -> TaskEnd:
        if task.award == 7:
            return TaskEnd(ReportKind.STOPPED, 'the wheels are off')
        begun.set()
        try:
            await asyncio.sleep(60)
        except asyncio.CancelledError:
            return TaskEnd(ReportKind.DONE)
        raise AssertionError('it was to stop')

    async def act(robot: Robot) -> None:
        robot.order(GO, 7)
        await robot.reported(1)
        robot.order(GO, 9)
        await begun.wait()
        robot.order(STOP, 9, reason='too late')
        await robot.reported(2)

    reports = play(work, act)[1]
    assert reports == [('t7', 7, STOPPED, 'the wheels are off'), ('t9', 9, DONE, 'too late')]


def test_immediately_stopped_task_never_starts() -> None:
    async def work(task: AssignedTask) -> None:
        raise AssertionError('it was to stop')

    async def act(robot: Robot) -> None:
        robot.order(GO, 7)
        robot.order(STOP, 7, reason='cancelled')
        await robot.reported(1)

    assert play(work, act)[1] == [('t7', 7, STOPPED, 'cancelled')]


def test_task_from_previous_process_is_reported_as_stopped() -> None:
    async def work(task: AssignedTask) -> None:
        raise AssertionError('it was never told to begin')

    async def act(robot: Robot) -> None:
        robot.order(STOP, 7, reason='cancelled')
        await robot.reported(1)

    assert play(work, act)[1] == [('t7', 7, STOPPED, 'cancelled')]


def test_repeated_stop_order_gets_same_report() -> None:
    """A report is repeated if consensus_node crashed with it and sends STOP after restarting."""

    async def work(task: AssignedTask) -> None:
        assert task.award == 7

    async def act(robot: Robot) -> None:
        robot.order(GO, 7)
        await robot.reported(1)
        robot.order(STOP, 7, reason='its consensus_node was started anew')
        await robot.reported(2)

    assert play(work, act)[1] == [('t7', 7, DONE, '')] * 2


def test_next_task_waits_for_cleanup_of_previous_task() -> None:
    now: list[str] = []

    async def work(task: AssignedTask) -> None:
        now.append(f'+{task.task}')
        try:
            await asyncio.sleep(60 if task.award == 7 else 0)
        finally:
            await asyncio.sleep(0.05)
            now.append(f'-{task.task}')

    async def act(robot: Robot) -> None:
        robot.order(GO, 7)
        await asyncio.sleep(0.01)
        robot.order(STOP, 7)
        robot.order(GO, 9)
        await robot.reported(2)

    play(work, act)
    assert now == ['+t7', '-t7', '+t9', '-t9']


def test_worker_shutdown_hands_back_running_task() -> None:
    begun = asyncio.Event()

    async def work(task: AssignedTask) -> None:
        begun.set()
        await asyncio.sleep(60)

    async def act(robot: Robot) -> None:
        robot.order(GO, 7)
        await begun.wait()

    robot, before = play(work, act)
    assert not before
    assert robot.reports == [('t7', 7, STOPPED, 'the worker of the robot has ended')]
    assert robot.told[-1] is False


def test_state_callback_error_ends_worker_and_goes_off_duty() -> None:
    """If the state callback raises, the worker goes off duty and propagates the error."""
    robot: Any = Robot()

    def lost() -> WorkerState:
        raise ValueError('no position yet')

    async def main() -> None:
        async def work(task: AssignedTask) -> None:
            pass

        with pytest.raises(ValueError, match='no position yet'):
            await TaskWorker(robot, AsyncioLoop(), work, lost).run()

    asyncio.run(main())
    assert robot.told == [False]


def test_stop_racing_with_handler_start_cancels_handler() -> None:
    """A stop that another executor thread receives just as the handler starts is honored."""
    robot: Any = Robot()
    begun: list[int] = []

    class Loop(AsyncioLoop):
        def spawn(self, coroutine: Any) -> Any:
            if coroutine.__name__ == 'work':
                worker._on_order(TaskOrder(order=STOP, award=7, reason='cancelled'))
            return super().spawn(coroutine)

    async def work(task: AssignedTask) -> None:
        begun.append(task.award)
        await asyncio.sleep(60)

    worker = TaskWorker(robot, Loop(), work, on_duty)

    async def main() -> None:
        serving = asyncio.create_task(worker.run())
        robot.order(GO, 7)
        await robot.reported(1)
        serving.cancel()
        with pytest.raises(asyncio.CancelledError):
            await serving

    asyncio.run(main())
    assert robot.reports == [('t7', 7, STOPPED, 'cancelled')] and not begun


@pytest.mark.parametrize('ending', [False, True])
def test_worker_coroutine_can_be_closed_after_event_loop_ends(ending: bool) -> None:
    """A pending worker can be closed: it awaits nothing on close, which Python would reject."""
    robot: Any = Robot()
    robot.deaf_to_the_end = True

    begun: list[str] = []

    async def work(task: AssignedTask) -> None:
        begun.append(task.task)
        await asyncio.sleep(60)

    worker = TaskWorker(robot, AsyncioLoop(), work, on_duty).run()

    async def main() -> None:
        serving = asyncio.create_task(worker)
        robot.order(GO, 7)
        async with asyncio.timeout(WAIT_S):
            while not begun:
                await asyncio.sleep(0)
            if ending:
                serving.cancel()
                while robot.told[-1]:
                    await asyncio.sleep(0)
        worker.close()
        # The loop is still running in this test and finds the coroutine already closed.
        with pytest.raises((RuntimeError, asyncio.CancelledError)):
            serving.cancel()
            await serving

    asyncio.run(main())


def test_moved_callback_fires_when_task_position_changes() -> None:
    """The `moved` callback gets the task with its data, and only when its position changes."""
    moved: list[AssignedTask] = []
    there = asyncio.Event()

    async def work(task: AssignedTask) -> None:
        assert task.x == 3.0
        there.set()
        await asyncio.Event().wait()

    async def act(robot: Robot) -> None:
        robot.order(GO, 7)
        await there.wait()
        for x in (3.0, 4.0, 4.0, 5.0):
            robot.order(GO, 7, x=x)
        async with asyncio.timeout(WAIT_S):
            while len(moved) < 2:
                await asyncio.sleep(0)

    play(work, act, moved.append)
    assert [(task.x, task.data) for task in moved] == [(4.0, b'order 7'), (5.0, b'order 7')]


def test_pickup_runs_only_after_an_approach_of_the_same_worker() -> None:
    seen = []

    async def work(task: AssignedTask) -> None:
        seen.append((task.award, task.step, task.location, task.heading))

    async def act(robot: Robot) -> None:
        place = TaskPlace(location='dock', has_heading=True, heading=1.5)
        for award, step in enumerate(('pickup', 'approach', 'pickup'), 1):
            order = TaskOrder(order=GO, award=award, task=Task(task='t'), valid=60.0)
            robot.steps.put_nowait(TaskStep(order=order, step=step, place=place))
            await robot.reported(award)

    _, reports = play(work, act)
    assert [kind for _, _, kind, _ in reports] == [STOPPED, DONE, DONE]
    assert seen == [(2, 'approach', 'dock', 1.5), (3, 'pickup', 'dock', 1.5)]
