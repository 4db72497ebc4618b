"""Tests of asyncio-style cancellable coroutines and sleeps in rclpy executors."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
import time
from typing import Any

import pytest
from rclpy.executors import MultiThreadedExecutor, SingleThreadedExecutor
from rclpy.node import Node
from rclpy.task import Future
from swarm_testing.executors import shut_down
from swarm_testing.polling import spin_until

from swarm_consensus.core.client.loops import (
    Deadline,
    NodeJob,
    NodeLoop,
    wait_for_all,
    wait_for_first,
)
from swarm_consensus.core.client.open_calls import OpenCalls
from swarm_consensus.core.ros.context import make_context, make_executor
from swarm_consensus.core.ros.patches.participant import destroy_last_node

EXECUTORS: dict[str, Callable[[Any], Any]] = {
    'events': make_executor,
    'single': lambda context: SingleThreadedExecutor(context=context),
    'multi': lambda context: MultiThreadedExecutor(2, context=context),
}


class Home:
    def __init__(self, kind: str) -> None:
        self.context = make_context()
        self.node = Node('home', context=self.context, enable_rosout=False)
        self.calls = OpenCalls(self.node, self.node.default_callback_group)
        self.loop = NodeLoop(self.node, self.calls)
        self.executor = EXECUTORS[kind](self.context)

    def turn(self, condition: Callable[[], Any]) -> None:
        spin_until(self.executor, condition)


@pytest.fixture(params=list(EXECUTORS))
def home(request: pytest.FixtureRequest, ros_environment: dict[str, str]) -> Iterator[Home]:
    home = Home(request.param)
    yield home
    shut_down(home.executor)
    destroy_last_node(home.node)
    home.context.try_shutdown()


def test_coroutine_can_start_before_node_spins_and_returns_result(home: Home) -> None:
    foreign: Future[str] = Future()

    async def work() -> tuple[str, float]:
        began = time.monotonic()
        await home.loop.sleep(0.1)
        slept = time.monotonic() - began
        # A plain rclpy future, which in older versions does not yield itself when awaited.
        return str(await foreign), slept

    job = home.loop.spawn(work())
    home.executor.add_node(home.node)
    home.turn(lambda: time.monotonic() and home.node.executor)
    foreign.set_result('here')
    home.turn(job.done)
    text, slept = job.result()
    assert text == 'here' and slept >= 0.1


def test_cancelled_coroutine_stops_at_await_and_cleans_up(home: Home) -> None:
    home.executor.add_node(home.node)
    seen: list[str] = []

    async def work() -> None:
        try:
            seen.append('begun')
            await home.loop.future()
        finally:
            await home.loop.sleep(0.05)
            seen.append('clean')

    async def failing() -> None:
        raise ValueError('broken')

    async def watch() -> None:
        with pytest.raises(ValueError, match='broken'):
            await wait_for_first(home.loop, [job, home.loop.spawn(failing())])
        job.cancel()
        await wait_for_all(home.loop, job)
        seen.append('seen')

    job = home.loop.spawn(work())
    home.turn(lambda: seen)
    watching = home.loop.spawn(watch())
    home.turn(watching.done)
    watching.result()
    assert seen == ['begun', 'clean', 'seen'] and job.cancelled()
    with pytest.raises(asyncio.CancelledError):
        job.result()


def test_coroutine_cancelled_without_executor_ends_in_next_executor(home: Home) -> None:
    home.executor.add_node(home.node)
    seen: list[str] = []

    async def work() -> None:
        seen.append('begun')
        await home.loop.future()

    job = home.loop.spawn(work())
    home.turn(lambda: seen)
    home.executor.remove_node(home.node)
    home.node.executor = None
    job.cancel()
    home.executor.add_node(home.node)
    home.turn(job.done)
    assert job.cancelled()


def test_coroutine_cancelled_while_starting_never_runs(home: Home) -> None:
    class Coroutine:
        def close(self) -> None:
            job.step(0)

        def send(self, _: object) -> object:
            raise AssertionError('it was cancelled')

    work: Any = Coroutine()
    job: NodeJob[None] = NodeJob(home.node, home.loop, work)
    job.cancel()
    assert job.cancelled()


def test_awaiting_already_cancelled_job_does_not_hang(home: Home) -> None:
    """In Jazzy, a callback added to an already cancelled future is never called."""
    home.executor.add_node(home.node)

    class Late(Future):  # type: ignore[type-arg]
        looked = 0

        def done(self) -> bool:
            self.looked += 1
            return self.looked > 1

        def add_done_callback(self, callback: Any) -> None:
            pass

    waiting = home.loop.spawn(wait_for_all(home.loop, Late()))
    home.turn(waiting.done)


def test_timeout_deadline_can_be_extended(home: Home) -> None:
    home.executor.add_node(home.node)
    deadline = Deadline(0.05)
    began = time.monotonic()
    job = home.loop.spawn(deadline.wait(home.loop))
    deadline.reset(0.3)
    home.turn(job.done)
    assert time.monotonic() - began >= 0.3
