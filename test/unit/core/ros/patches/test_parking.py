"""A waiting coroutine is resumed only when the awaited future is done."""

from __future__ import annotations

from collections.abc import Callable, Iterator
import io
import os
import subprocess
import sys
import threading
from typing import Any

import pytest
import rclpy
from rclpy.action import ActionClient, ActionServer
from rclpy.callback_groups import ReentrantCallbackGroup
from rclpy.impl.implementation_singleton import rclpy_implementation
from swarm_testing.patience import WAIT_S as LIMIT_S
from swarm_testing.polling import spin_until
from swarm_testing.resumed import Counted

from swarm_consensus.action import Decide
from swarm_consensus.core.ros import context as executors
from swarm_consensus.core.ros.managed import ManagedNode
from swarm_consensus.core.ros.patches import parking
from swarm_consensus.core.ros.patches.parking import ImmediateFuture, YieldingFuture
from swarm_consensus.srv import Propose

WAIT_S = 0.3


@pytest.fixture
def context(ros_environment: dict[str, str]) -> Iterator[Any]:
    context = rclpy.Context()
    rclpy.init(args=[], context=context)
    yield context
    context.try_shutdown()


@pytest.fixture(params=['ours', 'single'])
def executor(request: pytest.FixtureRequest, context: Any) -> Iterator[Any]:
    """The executor that our nodes use in this distribution, and the one used in Jazzy."""
    if request.param == 'ours':
        executor = executors.make_executor(context)
    else:
        executor = parking.parking_single_executor(context)
    yield executor
    executor.shutdown()


def closed_file() -> io.TextIOBase:
    with open(os.devnull, 'w') as file:
        return file


@pytest.mark.parametrize('make_stderr', [io.StringIO, object, closed_file, lambda: None])
def test_executor_works_without_stderr_file_descriptor(
    context: Any, monkeypatch: pytest.MonkeyPatch, make_stderr: Callable[[], object]
) -> None:
    """Notebooks, log redirectors and daemons replace or close stderr."""
    with monkeypatch.context() as patch:
        patch.setattr(sys, 'stderr', make_stderr())
        executors.make_executor(context).shutdown()


WITH_NEWER_FUTURES = """
import io, sys
import rclpy

def await_once(future):
    if not future.done():
        yield future
    assert future.done(), 'resumed before the future was done'
    return future.result()

rclpy.Future.__await__ = await_once
from swarm_consensus.core.ros.context import make_context, make_executor

async def fail(future):
    raise KeyError(await future)

context = make_context()
if sys.argv[1] == 'replaced':
    sys.stderr = io.StringIO()
try:
    executor = make_executor(context)
    future = rclpy.Future()
    executor.create_task(fail, future)
    for turn in range(10):
        if turn == 5:
            future.set_result('after the await')
        executor.spin_once(timeout_sec=0.01)
except Exception as error:
    print(repr(error))
"""


@pytest.mark.slow
@pytest.mark.parametrize('stderr', ['kept', 'replaced'])
def test_coroutines_are_also_parked_with_the_futures_of_newer_rclpy(
    ros_environment: dict[str, str], stderr: str
) -> None:
    """Since rclpy 7.1.9 and 9.1.4, futures yield themselves once; the wheels are older."""
    run = subprocess.run(
        [sys.executable, '-c', WITH_NEWER_FUTURES, stderr],
        capture_output=True,
        text=True,
        timeout=LIMIT_S,
        check=False,
    )
    assert (run.stdout.strip(), run.returncode) == ("KeyError('after the await')", 0), run.stderr


@pytest.mark.parametrize('count', [1, 100])
def test_parked_coroutine_is_resumed_once_from_any_thread(executor: Any, count: int) -> None:
    futures = [YieldingFuture() for _ in range(count)]
    waits = [Counted(future) for future in futures]
    answers: list[object] = []

    async def wait(counted: Counted[object]) -> None:
        answers.append(await counted)

    for counted in waits:
        executor.create_task(wait, counted)

    def answer() -> None:
        for number, future in enumerate(futures):
            future.set_result(number)

    timer = threading.Timer(WAIT_S, answer)
    timer.start()
    spin_until(executor, lambda: len(answers) == count)
    timer.join()
    assert sorted(answers) == list(range(count))
    assert [counted.resumed for counted in waits] == [1] * count


def test_future_error_is_raised_at_await_and_ends_spin_if_unhandled(executor: Any) -> None:
    future: YieldingFuture[None] = YieldingFuture()
    caught: list[str] = []

    async def take() -> None:
        try:
            await future
        except KeyError as error:
            caught.append(str(error))

    async def take_not() -> None:
        await future

    taking, taking_not = executor.create_task(take), executor.create_task(take_not)
    executor.create_task(future.set_exception, KeyError('lost'))
    with pytest.raises(KeyError, match='lost'):
        spin_until(executor, taking_not.done)
        spin_until(executor, lambda: False)
    spin_until(executor, taking.done)
    assert caught == ["'lost'"]
    assert isinstance(taking_not.exception(), KeyError)


def test_immediate_future_resumes_inline_and_raises_in_executor(executor: Any) -> None:
    futures = [Counted(ImmediateFuture()) for _ in range(2)]
    threads: list[int | None] = []

    async def wait(counted: Counted[None]) -> None:
        await counted
        threads.append(threading.get_ident())
        if counted is futures[1]:
            raise KeyError('broken')

    for counted in futures:
        executor.create_task(wait, counted)
    spin_until(executor, lambda: all(counted.waiting for counted in futures))

    def answer() -> None:
        for counted in futures:
            counted._awaited.set_result(None)

    thread = threading.Thread(target=answer)
    thread.start()
    thread.join()
    assert threads == [thread.ident] * 2
    with pytest.raises(KeyError, match='broken'):
        spin_until(executor, lambda: False)


def test_awaiting_cancelled_future_returns_none(executor: Any) -> None:
    future: YieldingFuture[int] = YieldingFuture()

    async def wait() -> object:
        return await future

    task = executor.create_task(wait)
    executor.create_task(future.cancel)
    spin_until(executor, task.done)
    assert task.result() is None


def one_that_waits(executor: Any) -> tuple[YieldingFuture[int], Counted[int], Any]:
    """Return a future, its counting wrapper, and the parked task that awaits it."""
    future: YieldingFuture[int] = YieldingFuture()
    counted = Counted(future)

    async def wait() -> None:
        await counted

    task = executor.create_task(wait)
    spin_until(executor, lambda: counted.waiting)
    return future, counted, task


def test_cancelled_task_stops_at_its_await(executor: Any) -> None:
    future, counted, task = one_that_waits(executor)
    task.cancel()
    assert task.cancelled() and not counted.waiting
    future.set_result(1)
    after = executor.create_task(lambda: None)
    spin_until(executor, after.done)
    assert counted.resumed == 0 and not task.done()


def test_executor_shutdown_cancels_parked_tasks(executor: Any) -> None:
    future, counted, task = one_that_waits(executor)
    executor.shutdown()
    assert task.cancelled() and not counted.waiting
    future.set_result(1)
    assert counted.resumed == 0


def test_plain_rclpy_future_can_be_awaited(executor: Any) -> None:
    future = rclpy.Future()

    async def wait() -> object:
        return await future

    task = executor.create_task(wait)
    spin_until(executor, executor.create_task(lambda: None).done)
    executor.create_task(future.set_result, 5)
    spin_until(executor, task.done)
    assert task.result() == 5


class Waiting(ManagedNode):
    """A node whose service and action wait for futures that the test completes."""

    def __init__(self, context: Any) -> None:
        super().__init__('waiting', context=context, enable_rosout=False)
        self.waits: dict[str, Counted[str]] = {}
        self.futures: dict[str, YieldingFuture[str]] = {}
        group = ReentrantCallbackGroup()
        self.service = self.create_service(Propose, 'propose', self.serve, callback_group=group)
        self.action = ActionServer(self, Decide, 'decide', self.execute, callback_group=group)

    def wait(self, subject: str) -> Counted[str]:
        self.futures[subject] = YieldingFuture()
        self.waits[subject] = Counted(self.futures[subject])
        return self.waits[subject]

    async def serve(self, request: Propose.Request, response: Propose.Response) -> Any:
        response.request_id = await self.wait(request.subject)
        return response

    async def execute(self, goal: Any) -> Decide.Result:
        result = Decide.Result()
        result.decision.subject = await self.wait(goal.request.subject)
        goal.succeed()
        return result


@pytest.fixture
def node(executor: Any, context: Any) -> Iterator[Waiting]:
    node = Waiting(context)
    executor.add_node(node)
    yield node
    executor.remove_node(node)
    node.action.destroy()
    node.destroy_node()


def test_parked_service_and_action_callbacks_each_get_their_response(
    executor: Any, node: Waiting
) -> None:
    services = node.create_client(Propose, 'propose')
    actions = ActionClient(node, Decide, 'decide')
    spin_until(executor, lambda: services.service_is_ready() and actions.server_is_ready())
    asked, results = {}, []
    # Send and answer one at a time, since DDS keeps only ten unread messages.
    for number in range(30):
        asked[f's{number}'] = services.call_async(Propose.Request(subject=f's{number}'))
        spin_until(executor, lambda: len(node.waits) == len(asked))
    for number in range(5):
        sent = actions.send_goal_async(Decide.Goal(subject=f'a{number}'))
        spin_until(executor, sent.done)
        results.append(sent.result().get_result_async())
    spin_until(executor, lambda: len(node.waits) == 35)
    for (subject, future), answer in zip(
        node.futures.items(), (*asked.values(), *results), strict=True
    ):
        future.set_result(f'answer to {subject}')
        spin_until(executor, answer.done)
    assert all(
        future.result().request_id == f'answer to {subject}' for subject, future in asked.items()
    )
    assert [result.result().result.decision.subject for result in results] == [
        f'answer to a{n}' for n in range(5)
    ]
    assert {counted.resumed for counted in node.waits.values()} == {1}
    actions.destroy()


def test_error_in_parked_service_callback_ends_spin(executor: Any, node: Waiting) -> None:
    services = node.create_client(Propose, 'propose')
    spin_until(executor, services.service_is_ready)
    services.call_async(Propose.Request(subject='s'))
    spin_until(executor, lambda: node.waits)
    node.futures['s'].set_exception(KeyError('broken'))
    with pytest.raises(KeyError, match='broken'):
        spin_until(executor, lambda: False)


def test_an_error_inside_an_action_server_ends_the_spin(executor: Any, node: Waiting) -> None:
    """EventsExecutor creates this task itself and, with one node, crashes on its error."""
    node.action.register_goal_callback(lambda _: {}['broken'])
    actions = ActionClient(node, Decide, 'decide')
    spin_until(executor, actions.server_is_ready)
    actions.send_goal_async(Decide.Goal())
    with pytest.raises(KeyError, match='broken'):
        spin_until(executor, lambda: False)
    actions.destroy()


def test_service_can_be_destroyed_while_callback_is_parked(executor: Any, node: Waiting) -> None:
    services = node.create_client(Propose, 'propose')
    spin_until(executor, services.service_is_ready)
    asked = services.call_async(Propose.Request(subject='s'))
    spin_until(executor, lambda: node.waits)
    node.destroy_service(node.service)
    node.futures['s'].set_result('too late')
    spin_until(executor, lambda: not node.waits['s'].waiting)
    after = executor.create_task(lambda: None)
    spin_until(executor, after.done)
    assert not asked.done()


def test_response_without_an_event_reaches_a_new_client(context: Any) -> None:
    """Fast DDS raises no event for a response that arrives while the executor adds the client."""
    ours, of_server = executors.make_executor(context), parking.parking_single_executor(context)
    if type(ours).__name__ != 'ParkingEventsExecutor':
        pytest.skip('nodes use no EventsExecutor on Jazzy')
    node = rclpy.create_node('early', context=context)
    of_server.add_node(node)
    node.create_service(Propose, 'early', lambda _, response: response)
    caller = rclpy.create_node('caller', context=context)
    client = caller.create_client(Propose, 'early')
    spin_until(of_server, client.service_is_ready)
    asked = client.call_async(Propose.Request())
    waiting = rclpy_implementation.WaitSet(0, 0, 0, 1, 0, 0, context.handle)

    def arrived() -> bool:
        waiting.clear_entities()
        waiting.add_client(client.handle)
        waiting.wait(0)
        return bool(waiting.get_ready_entities('client'))

    spin_until(of_server, arrived)
    # The executor loses sight of the client before it listens, so there is no event.
    holder = parking._PlaceholderNode()
    holder.clients = [client]
    ours.add_node(holder)
    holder.clients.clear()
    spin_until(ours, asked.done)
    for each in ours, of_server:
        each.shutdown()
    caller.destroy_node()
    node.destroy_node()
