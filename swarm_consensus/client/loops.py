"""
What coroutines of the client need of the loop that runs them: in asyncio, and in rclpy nodes.

What takes several requests one after the other, or goes on in the background, is written once as a
coroutine. It gets a `Loop` to begin others, to pause, and to wait. In an rclpy node coroutines can
be cancelled as in asyncio, by `asyncio.CancelledError` where they wait.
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

from swarm_consensus.client.calls import TICK_S
from swarm_consensus.client.errors import ClientClosedError
from swarm_consensus.client.open_calls import Calls
from swarm_consensus.client.polling_future import PollingFuture

T = TypeVar('T')
T_co = TypeVar('T_co', covariant=True)


class Job(Awaitable[T_co], Protocol[T_co]):
    """A coroutine that runs beside others."""

    def cancel(self) -> object:
        """Ask it to end: it gets `asyncio.CancelledError` where it waits."""

    def done(self) -> bool:
        """Return whether it has ended, in whichever way."""

    def cancelled(self) -> bool:
        """Return whether it has ended by being cancelled."""

    def exception(self) -> BaseException | None:
        """Return what it has raised; None: nothing."""

    def add_done_callback(self, callback: Callable[[Any], object], /) -> object:
        """Have a function called when it has ended."""


class Loop(Protocol):
    """A loop that runs coroutines."""

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> Job[T]:
        """Run a coroutine beside this one."""

    def sleep(self, seconds: float) -> Awaitable[None]:
        """Return what is done after a time."""

    def future(self) -> Any:
        """Return a future of the loop; `set_result` ends the wait for it."""

    def interruption(self) -> Interruption:
        """Return what can cancel the coroutine that runs now, and take that back."""


class Interruption:
    """
    Cancels a coroutine where it waits in a block, as `asyncio.timeout` does.

    :param job: that runs it; None: it is none that can be cancelled.
    """

    def __init__(self, job: Any) -> None:
        self._job = job
        self._cancelling = 0 if job is None else job.cancelling()
        self._used = False

    def interrupt(self) -> None:
        """Cancel it."""
        if self._job is not None:
            self._used = True
            self._job.cancel()

    def end(self, error: BaseException | None) -> bool:
        """Return whether the error with which the block ends is this cancellation and no other."""
        if not self._used:
            return False
        others: bool = self._job.uncancel() > self._cancelling
        return not others and isinstance(error, asyncio.CancelledError)


class AsyncioLoop:
    """The running event loop."""

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Run a coroutine beside this one."""
        return asyncio.get_running_loop().create_task(coroutine)

    def sleep(self, seconds: float) -> Awaitable[None]:
        """Return what is done after a time."""
        return asyncio.sleep(seconds)

    def future(self) -> asyncio.Future[Any]:
        """Return a future of the event loop."""
        return asyncio.get_running_loop().create_future()

    def interruption(self) -> Interruption:
        """Return what can cancel the task that runs now."""
        return Interruption(asyncio.current_task())


class NodeLoop:
    """
    The executor of an rclpy node, whichever it is.

    :param calls: of the client; its timer serves the pauses, too.
    """

    def __init__(self, node: Node, calls: Calls) -> None:
        self._node = node
        self._calls = calls

    def spawn(self, coroutine: Coroutine[Any, Any, T]) -> NodeJob[T]:
        """Run a coroutine as soon as the node spins."""
        job = NodeJob(self._node, self, coroutine)
        executor = self._node.executor
        if executor is None:
            # The timer of the client is the first that knows when there is one.
            self.soon(lambda: job.step(0))
        else:
            executor.create_task(job.step, 0)
        return job

    def sleep(self, seconds: float) -> PollingFuture[None]:
        """Return what is done after a time."""
        return self._calls.pause(max(seconds, TICK_S))

    def soon(self, callback: Callable[[], object]) -> None:
        """Call back when the node spins, also where the client is closed meanwhile."""

        def passed(pause: PollingFuture[None]) -> None:
            # Only that it has ended counts.
            pause.exception()
            callback()

        self.sleep(0.0).add_done_callback(passed)

    def future(self) -> PollingFuture[Any]:
        """Return a future that coroutines of the node can await."""
        return PollingFuture(self._node)

    def interruption(self) -> Interruption:
        """Return what can cancel the job that runs now, if one does."""
        return Interruption(getattr(_running, 'job', None))


# Of each thread: the job whose step it is at.
_running = threading.local()


class NodeJob(PollingFuture[T]):
    """
    A coroutine that the executor of a node runs step by step, and that can be cancelled.

    :param loop: for pauses, where the coroutine awaits a future of an rclpy that does not say so.
    """

    def __init__(self, node: Node, loop: NodeLoop, coroutine: Coroutine[Any, Any, T]) -> None:
        super().__init__(node)
        self._loop = loop
        self._coroutine = coroutine
        # Held during a step: a MultiThreadedExecutor may come with the next one meanwhile.
        self._stepping = threading.Lock()
        # Held for a moment by whoever looks at what follows, or changes it, in any thread.
        self._counting = threading.Lock()
        # Counts the steps. What wakes the coroutine names the step after which it was awaited.
        self._steps = 0
        self._cancel_asked = False
        self._cancelling = 0

    def cancelling(self) -> int:
        """Return how often it was asked to end; see `asyncio.Task`."""
        return self._cancelling

    def uncancel(self) -> int:
        """Take one of these back, and return how many are left."""
        with self._counting:
            self._cancelling = max(0, self._cancelling - 1)
            return self._cancelling

    def done(self) -> bool:
        """Return whether it has ended, in whichever way."""
        return bool(super().done() or self.cancelled())

    def result(self) -> T:
        """Return what the coroutine has returned, or raise what it has raised."""
        if self.cancelled():
            raise asyncio.CancelledError
        return super().result()

    def cancel(self) -> None:
        """Ask the coroutine to end."""
        with self._counting:
            steps = self._steps
            if self.done():
                return
            if steps:
                self._cancelling += 1
                self._cancel_asked = True
            else:
                # Another thread may be about to begin it, and passes over it now.
                self._steps = 1
        if steps:
            self._wake(steps)
        else:
            self._coroutine.close()
            super().cancel()

    def step(self, after: int) -> None:
        """
        Run until the coroutine waits or ends; in the executor.

        :param after: number of the step that it follows; it is left out where another one has.
        """
        with self._stepping:
            with self._counting:
                if after != self._steps or self.done():
                    return
                self._steps += 1
                cancel, self._cancel_asked = self._cancel_asked, False
            before, _running.job = getattr(_running, 'job', None), self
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
                    # Who closes the client need not await it; else rclpy complains of that.
                    self.exception()
            else:
                self._await(awaited)
            finally:
                _running.job = before

    def _await(self, awaited: object) -> None:
        steps = self._steps
        if self._cancel_asked:
            self._wake(steps)
        elif isinstance(awaited, Future):
            awaited.add_done_callback(lambda _: self._wake(steps))
        else:
            self._loop.soon(lambda: self._wake(steps))

    def _wake(self, after: int) -> None:
        executor = self.node.executor if self.node is not None else None
        if executor is not None:
            executor.create_task(self.step, after)
            return
        # The node does not spin now; the timer of the client is the first that knows when it does.
        with suppress(ClientClosedError):
            self._loop.soon(lambda: self._wake(after))


async def ended(loop: Loop, *jobs: Job[Any]) -> None:
    """Wait until all jobs have ended, in whichever way."""
    for job in jobs:
        if not job.done():
            await _end_of(loop, [job])


async def first_ended(loop: Loop, jobs: Iterable[Job[Any]]) -> None:
    """Wait until one of the jobs has ended, and raise what it has raised."""
    jobs = tuple(jobs)
    await _end_of(loop, jobs)
    for job in jobs:
        if job.done():
            await job


async def finally_await(work: Awaitable[T], clean_up: Callable[[], Awaitable[object]]) -> T:
    """
    Await the work and then the clean-up, whatever the work raises.

    Not `try` and `finally`: Python closes a coroutine whose loop has ended while it waited, and
    nothing can be awaited in it from then on.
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
    """Run coroutines until one has ended, cancel the others, and raise what the first raised."""
    jobs = [loop.spawn(coroutine) for coroutine in coroutines]

    async def stop() -> None:
        for job in jobs:
            job.cancel()
        await ended(loop, *jobs)

    await finally_await(first_ended(loop, jobs), stop)


def _end_of(loop: Loop, jobs: Iterable[Job[Any]]) -> Any:
    """Return what is done as soon as one of the jobs is."""
    waiting = loop.future()
    end = _ends(waiting)
    for job in jobs:
        job.add_done_callback(end)
        if job.done():
            # In Jazzy a future that was cancelled just before calls nobody any more.
            end(job)
    return waiting


def _ends(waiting: Any) -> Callable[[Any], None]:
    def end(_: Any) -> None:
        if not (waiting.done() or waiting.cancelled()):
            waiting.set_result(None)

    return end


class Deadline:
    """
    A time that may be put off.

    :param seconds: from now.
    """

    def __init__(self, seconds: float) -> None:
        self.put_off(seconds)

    def put_off(self, seconds: float) -> None:
        """Set it to so long from now."""
        self._at_s = time.monotonic() + seconds

    @property
    def left(self) -> float:
        """Return how long it is until then, s; 0: it has passed."""
        return max(0.0, self._at_s - time.monotonic())

    async def passed(self, loop: Loop) -> None:
        """Wait until it has passed, however often it is put off."""
        while left := self.left:
            await loop.sleep(left)
