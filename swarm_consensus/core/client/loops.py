"""
Loop abstraction that lets client coroutines run both in asyncio and in rclpy nodes.

Operations that need several requests or run in the background are written once, as coroutines. Each
gets a `Loop` to spawn others, sleep and wait. In an rclpy node, coroutines are cancelled as in
asyncio: `asyncio.CancelledError` is raised at their current await.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterable
from contextlib import suppress
import threading
import time
from typing import Any, Protocol, TypeVar

from rclpy.node import Node
from rclpy.task import Future

from swarm_consensus.core.client.calls import TICK_S
from swarm_consensus.core.client.open_calls import OpenCalls
from swarm_consensus.core.loop.values.client_errors import ClientClosedError
from swarm_consensus.core.ros.patches.polling_future import PollingFuture

T = TypeVar('T')
T_co = TypeVar('T_co', covariant=True)


class Job(Awaitable[T_co], Protocol[T_co]):
    """A coroutine that runs concurrently with others."""

    def cancel(self) -> object:
        """Request cancellation, which raises `asyncio.CancelledError` at its current await."""

    def done(self) -> bool:
        """Return whether the job has finished, failed or been cancelled."""

    def cancelled(self) -> bool:
        """Return whether the job was cancelled."""

    def exception(self) -> BaseException | None:
        """Return the exception that the job raised, or None."""

    def add_done_callback(self, callback: Callable[[Any], object], /) -> object:
        """Add a callback to run when the job is done."""


class Loop(Protocol):
    """A loop that runs coroutines."""

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> Job[T]:
        """Run a coroutine concurrently."""

    def sleep(self, seconds: float) -> Awaitable[None]:
        """Return an awaitable that completes after a delay."""

    def future(self) -> Any:
        """Return a new future of this loop; `set_result` completes it."""

    def interruption(self) -> Interruption:
        """Return an `Interruption` for the currently running coroutine."""


class Interruption:
    """
    Cancels a coroutine that is waiting inside a block, like `asyncio.timeout`.

    :param job: the job that runs the coroutine; None if it cannot be cancelled.
    """

    def __init__(self, job: Any) -> None:
        self._job = job
        self._cancelling = 0 if job is None else job.cancelling()
        self._used = False

    def interrupt(self) -> None:
        """Cancel the job."""
        if self._job is not None:
            self._used = True
            self._job.cancel()

    def end(self, error: BaseException | None) -> bool:
        """Return whether the block's error was caused by this cancellation alone."""
        if not self._used:
            return False
        others: bool = self._job.uncancel() > self._cancelling
        return not others and isinstance(error, asyncio.CancelledError)


class AsyncioLoop:
    """The running event loop."""

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Run a coroutine concurrently."""
        return asyncio.get_running_loop().create_task(coroutine)

    def sleep(self, seconds: float) -> Awaitable[None]:
        """Return an awaitable that completes after a delay."""
        return asyncio.sleep(seconds)

    def future(self) -> asyncio.Future[Any]:
        """Return a future of the event loop."""
        return asyncio.get_running_loop().create_future()

    def interruption(self) -> Interruption:
        """Return an `Interruption` for the current task."""
        return Interruption(asyncio.current_task())


class NodeLoop:
    """
    `Loop` implementation for any executor of an rclpy node.

    :param calls: the client's pending calls, whose timer also drives sleeps.
    """

    def __init__(self, node: Node, calls: OpenCalls) -> None:
        self._node = node
        self._calls = calls

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> NodeJob[T]:
        """Run a coroutine as soon as the node spins."""
        job = NodeJob(self._node, self, coroutine)
        executor = self._node.executor
        if executor is None:
            # No executor yet; the client's timer fires as soon as there is one.
            self.call_soon(lambda: job.step(0))
        else:
            executor.create_task(job.step, 0)
        return job

    def sleep(self, seconds: float) -> PollingFuture[None]:
        """Return an awaitable that completes after a delay."""
        return self._calls.pause(max(seconds, TICK_S))

    def call_soon(self, callback: Callable[[], object]) -> None:
        """Run a callback when the node spins, even if the client is closed in the meantime."""

        def on_done(pause: PollingFuture[None]) -> None:
            # Retrieve and ignore any exception; only completion matters.
            pause.exception()
            callback()

        self.sleep(0.0).add_done_callback(on_done)

    def future(self) -> PollingFuture[Any]:
        """Return a future that coroutines of the node can await."""
        return PollingFuture(self._node)

    def interruption(self) -> Interruption:
        """Return an `Interruption` for the currently running job, if any."""
        return Interruption(getattr(_running, 'job', None))


# The job that each thread is currently running.
_running = threading.local()


class NodeJob(PollingFuture[T]):
    """
    A cancellable coroutine that a node's executor runs step by step.

    :param loop: used to poll when an older rclpy does not yield the awaited future.
    """

    def __init__(self, node: Node, loop: NodeLoop, coroutine: Coroutine[Any, Any, T]) -> None:
        super().__init__(node)
        self._loop = loop
        self._coroutine = coroutine
        # Held during a step, since a MultiThreadedExecutor may start the next one concurrently.
        self._step_lock = threading.Lock()
        # Guards the fields below against access from other threads.
        self._state_lock = threading.Lock()
        # Step counter. Each wake-up carries the number of the step that requested it.
        self._steps = 0
        self._cancel_requested = False
        self._cancelling = 0

    def cancelling(self) -> int:
        """Return the number of cancellation requests; see `asyncio.Task`."""
        return self._cancelling

    def uncancel(self) -> int:
        """Withdraw one cancellation request and return the number remaining."""
        with self._state_lock:
            self._cancelling = max(0, self._cancelling - 1)
            return self._cancelling

    def done(self) -> bool:
        """Return whether the job has finished, failed or been cancelled."""
        return bool(super().done() or self.cancelled())

    def result(self) -> T:
        """Return the coroutine's result, or raise its exception."""
        if self.cancelled():
            raise asyncio.CancelledError
        return super().result()

    def cancel(self) -> None:
        """Request cancellation of the coroutine."""
        with self._state_lock:
            steps = self._steps
            if self.done():
                return
            if steps:
                self._cancelling += 1
                self._cancel_requested = True
            else:
                # Make another thread that is about to run the first step skip it.
                self._steps = 1
        if steps:
            self._wake(steps)
        else:
            self._coroutine.close()
            super().cancel()

    def step(self, after: int) -> None:
        """
        Run the coroutine until it waits or finishes; called in the executor.

        :param after: number of the preceding step; the call is ignored if a later step has run.
        """
        with self._step_lock:
            with self._state_lock:
                if after != self._steps or self.done():
                    return
                self._steps += 1
                cancel = self._cancel_requested
                self._cancel_requested = False
            before = getattr(_running, 'job', None)
            _running.job = self
            try:
                if cancel:
                    awaited = self._coroutine.throw(asyncio.CancelledError())
                else:
                    awaited = self._coroutine.send(None)
            except StopIteration as end:
                self.set_result(end.value)
            except asyncio.CancelledError:
                super().cancel()
            except Exception as error:  # noqa: BLE001 -- handed to whoever awaits it
                self.set_exception(error)
                if isinstance(error, ClientClosedError):
                    # Retrieve the exception so rclpy does not log it; a closed client's jobs need
                    # not be awaited.
                    self.exception()
            else:
                self._resume_after(awaited)
            finally:
                _running.job = before

    def _resume_after(self, awaited: object) -> None:
        steps = self._steps
        if self._cancel_requested:
            self._wake(steps)
        elif isinstance(awaited, Future):
            awaited.add_done_callback(lambda _: self._wake(steps))
        else:
            self._loop.call_soon(lambda: self._wake(steps))

    def _wake(self, after: int) -> None:
        executor = self.node.executor if self.node is not None else None
        if executor is not None:
            executor.create_task(self.step, after)
            return
        # The node is not spinning; the client's timer fires as soon as it is.
        with suppress(ClientClosedError):
            self._loop.call_soon(lambda: self._wake(after))


async def wait_for_all(loop: Loop, *jobs: Job[Any]) -> None:
    """Wait until all jobs are done, regardless of their outcome."""
    for job in jobs:
        if not job.done():
            await _first_done_future(loop, [job])


async def wait_for_first(loop: Loop, jobs: Iterable[Job[Any]]) -> None:
    """Wait until one of the jobs is done, and propagate its exception."""
    jobs = tuple(jobs)
    await _first_done_future(loop, jobs)
    for job in jobs:
        if job.done():
            await job


async def finally_await(work: Awaitable[T], clean_up: Callable[[], Awaitable[object]]) -> T:
    """
    Await `work` and then `clean_up`, even if `work` raises.

    `try`/`finally` is not enough: Python closes a suspended coroutine whose loop has stopped, and a
    closed coroutine cannot await.
    """
    try:
        result = await work
    except GeneratorExit:
        raise
    except BaseException:
        await clean_up()
        raise
    await clean_up()
    return result


async def race(loop: Loop, *coroutines: Coroutine[Any, Any, object]) -> None:
    """Run coroutines until one finishes, cancel the others, and propagate its exception."""
    jobs = [loop.spawn(coroutine) for coroutine in coroutines]

    async def stop() -> None:
        for job in jobs:
            job.cancel()
        await wait_for_all(loop, *jobs)

    await finally_await(wait_for_first(loop, jobs), stop)


def _first_done_future(loop: Loop, jobs: Iterable[Job[Any]]) -> Any:
    """Return a future that completes as soon as any of the jobs does."""
    waiting = loop.future()
    end = _completing_callback(waiting)
    for job in jobs:
        job.add_done_callback(end)
        if job.done():
            # In Jazzy, a future that was just cancelled does not run new callbacks.
            end(job)
    return waiting


def _completing_callback(waiting: Any) -> Callable[[Any], None]:
    def end(_: Any) -> None:
        if not (waiting.done() or waiting.cancelled()):
            waiting.set_result(None)

    return end


class Deadline:
    """
    A deadline that can be postponed.

    :param seconds: time from now until the deadline.
    """

    def __init__(self, seconds: float) -> None:
        self.reset(seconds)

    def reset(self, seconds: float) -> None:
        """Set the deadline to `seconds` from now."""
        self._at_s = time.monotonic() + seconds

    @property
    def remaining_s(self) -> float:
        """Return the remaining time in seconds, or 0 if the deadline has passed."""
        return max(0.0, self._at_s - time.monotonic())

    async def wait(self, loop: Loop) -> None:
        """Wait until the deadline has passed, including any postponements."""
        while left := self.remaining_s:
            await loop.sleep(left)
