"""
Bridge between an event loop and a client thread that runs rclpy.

The event loop receives only finished values. Once a service has answered, further requests are sent
directly from the loop, which saves a thread switch. The client owns its thread and ROS context, so
the program can use rclpy independently. If the thread fails, all calls and iterators fail
immediately.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Callable, Sequence
from contextvars import copy_context
from functools import partial
import logging
import os
import threading
from typing import Any, Generic, TypeVar

from rclpy.node import Node

from swarm_consensus.core.client.watches import (
    BACKLOG_MAX,
    Perishable,
    WatchIterator,
    has_current_value,
    overrun_error,
    pop_value,
)
from swarm_consensus.core.loop.values.client_errors import ClientClosedError, forked_client_error
from swarm_consensus.core.ros.context import SPIN_PERIOD, make_context, make_executor
from swarm_consensus.core.ros.ordered_tasks import OrderedTasks
from swarm_consensus.core.ros.patches.participant import destroy_last_node
from swarm_consensus.core.ros.patches.polling_future import PollingFuture

T = TypeVar('T')


class Bridge:
    """
    Passes requests to a client in its own thread, and results back to the event loop.

    :param node_name: name of the node in the thread.
    :param ros_arguments: ROS arguments of the node, such as `['-r', 'decision:=verdicts']`.
    :param make_client: creates the client on that node.
    """

    def __init__(
        self, node_name: str, ros_arguments: Sequence[str], make_client: Callable[[Node], Any]
    ) -> None:
        self._options = (node_name, list(ros_arguments), make_client)
        self._thread: _ClientThread | None = None
        self._inboxes: set[_Inbox[Any]] = set()
        self._waiters: set[asyncio.Future[Any]] = set()
        self._results: _ResultQueue | None = None
        # Services that have answered before, so their ROS entities already exist.
        self._answered_services: set[object] = set()

    @property
    def is_open(self) -> bool:
        """Whether the thread is running."""
        thread = self._thread
        return thread is not None and thread.failure is None and thread.pid == os.getpid()

    async def open(self) -> None:
        """
        Start the thread.

        :raises RuntimeError: the thread is already running.
        """
        if self._thread is not None:
            raise RuntimeError('this client is already in use; create another one')
        self._results = _ResultQueue(asyncio.get_running_loop())
        self._answered_services.clear()
        opening = asyncio.get_running_loop().run_in_executor(
            None, _ClientThread, *self._options, self.bind_to_loop(self._fail_all)
        )
        try:
            self._thread = await asyncio.shield(opening)
        except asyncio.CancelledError:
            # The thread starts despite the cancellation and must not be leaked.
            self._thread = await opening
            await self.close()
            raise

    def _fail_all(self, cause: BaseException) -> None:
        for waiter in self._waiters:
            _fail_waiter(waiter, _thread_error(cause))
        for inbox in self._inboxes:
            inbox.end(_thread_error(cause))

    async def close(self) -> None:
        """Abort pending calls and stop the thread; idempotent."""
        thread = self._thread
        self._thread = None
        if thread is not None and thread.pid != os.getpid():
            # The thread, the event loop and the sockets are those of the parent process.
            return
        for inbox in tuple(self._inboxes):
            inbox.end()
        if thread is not None:
            # Cancellation must not leak the thread, so start closing it now: a task could be
            # cancelled before it starts.
            closing = asyncio.get_running_loop().run_in_executor(None, thread.close)
            try:
                await asyncio.shield(closing)
            finally:
                # The thread may have stopped before it started these calls.
                for waiter in self._waiters:
                    _fail_waiter(waiter, ClientClosedError('the client was closed'))

    def bind_to_loop(self, callback: Callable[..., object]) -> Callable[..., None]:
        """Wrap a callback so that any thread can schedule it in the event loop."""
        loop = asyncio.get_running_loop()
        return lambda *values: _call_in_loop(loop, callback, *values)

    async def ask(self, start: Callable[[Any], PollingFuture[T]], service: object = None) -> T:
        """
        Start a call in the client thread and return its result.

        :param start: takes the client and returns the call's future.
        :param service: identifies the service if the call always uses the same one; once it has
            answered, `direct_client_for` lets later calls start in the event loop.
        """
        waiter, cancel = self._start_call(start)
        try:
            answer = await waiter
        except asyncio.CancelledError:
            cancel()
            raise
        finally:
            self._waiters.discard(waiter)
        if service is not None:
            self._answered_services.add(service)
        return answer

    def direct_client_for(self, service: object) -> Any:
        """Return the client if a call of this service may start in the event loop, or else None."""
        return self._running_thread().client if service in self._answered_services else None

    async def result_of(self, call: PollingFuture[T]) -> T:
        """Return the result of a call that was started in the event loop."""
        thread = self._thread
        results = self._results
        assert thread is not None and results is not None
        waiter: asyncio.Future[T] = asyncio.get_running_loop().create_future()
        call.add_done_callback(partial(results.put, waiter))
        self._waiters.add(waiter)
        try:
            return await waiter
        except asyncio.CancelledError:
            thread.run(partial(_cancel, call), lambda _: None)
            raise
        finally:
            self._waiters.discard(waiter)

    def spawn(self, start: Callable[[Any], PollingFuture[T]]) -> asyncio.Future[T]:
        """Like `ask`, but start immediately, even if the event loop blocks afterwards."""
        waiter, cancel = self._start_call(start)

        def ended(_: object) -> None:
            self._waiters.discard(waiter)
            if waiter.cancelled():
                cancel()

        waiter.add_done_callback(ended)
        return waiter

    def _start_call(
        self, start: Callable[[Any], PollingFuture[T]]
    ) -> tuple[asyncio.Future[T], Callable[[], None]]:
        """Start a call; return the future of its result, and a function that cancels it."""
        thread = self._running_thread()
        results = self._results
        assert results is not None
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[T] = loop.create_future()
        started: list[PollingFuture[T]] = []
        context = copy_context()

        def begin(client: Any) -> None:
            call = context.run(start, client)
            started.append(call)
            call.add_done_callback(partial(results.put, waiter))

        def failed(error: Exception) -> None:
            _call_in_loop(loop, _fail_waiter, waiter, error)

        def cancel(_: Any) -> None:
            for call in started:
                call.cancel()

        thread.run(begin, failed)
        self._waiters.add(waiter)
        return waiter, lambda: thread.run(cancel, lambda _: None)

    def iterate(self, start: Callable[[Any], WatchIterator[T]]) -> AsyncIterator[T]:
        """
        Iterate over a stream that is created in the client thread.

        :param start: takes the client and returns the call's future.
        """
        thread = self._running_thread()
        loop = asyncio.get_running_loop()
        inbox: _Inbox[T] = _Inbox()
        self._inboxes.add(inbox)
        started: list[WatchIterator[T]] = []
        failed = self.bind_to_loop(inbox.end)

        def begin(client: Any) -> None:
            stream = start(client)
            started.append(stream)
            inbox.newest_only = stream.newest_only
            stream.forward(lambda value: _call_in_loop(loop, inbox.put, value), failed)

        thread.run(begin, failed)

        def end(_: Any) -> None:
            for stream in started:
                stream.close()

        async def values() -> AsyncIterator[T]:
            try:
                async for value in inbox:
                    yield value
            finally:
                self._inboxes.discard(inbox)
                # Close it in the client thread, so that this runs after the stream is created.
                thread.run(end, lambda _: None)

        return values()

    def _running_thread(self) -> _ClientThread:
        if self._thread is None:
            raise ClientClosedError('the client is not open; use it inside its `async with`')
        if self._thread.pid != os.getpid():
            raise forked_client_error()
        if self._thread.failure is not None:
            raise _thread_error(self._thread.failure)
        return self._thread


class _ResultQueue:
    """Delivers finished calls to the event loop, with one wake-up per batch."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._thread = threading.get_ident()
        self._ended: deque[tuple[asyncio.Future[Any], PollingFuture[Any]]] = deque()
        # Cleared before the queue is drained, so an item added while it is set is never missed.
        self._woken = False

    def put(self, waiter: asyncio.Future[T], call: PollingFuture[T]) -> None:
        if call.cancelled():
            return
        # Retrieve the exception so rclpy does not log it; the caller may be gone.
        call.exception()
        if threading.get_ident() == self._thread:
            _copy_result(waiter, call)
            return
        self._ended.append((waiter, call))
        if not self._woken:
            self._woken = True
            _call_in_loop(self._loop, self._deliver)

    def _deliver(self) -> None:
        self._woken = False
        while self._ended:
            _copy_result(*self._ended.popleft())


class _Inbox(Generic[T]):
    """Buffer of values for an async iterator; used only in the event loop."""

    def __init__(self) -> None:
        self._buffer: deque[T | Perishable[T]] = deque()
        self.newest_only = False
        self._changed = asyncio.Event()
        self._ended = False
        self._error: Exception | None = None

    def put(self, value: T | Perishable[T]) -> None:
        if self.newest_only:
            self._buffer.clear()
        elif len(self._buffer) >= BACKLOG_MAX:
            self._error = overrun_error()
            return
        self._buffer.append(value)
        self._changed.set()

    def end(self, error: Exception | None = None) -> None:
        self._ended = True
        self._error = self._error or error
        self._changed.set()

    def __aiter__(self) -> _Inbox[T]:
        return self

    async def __anext__(self) -> T:
        while not has_current_value(self._buffer):
            error = self._error
            self._error = None
            if error is not None:
                raise error
            if self._ended:
                raise StopAsyncIteration
            self._changed.clear()
            await self._changed.wait()
        return pop_value(self._buffer)


class _ClientThread:
    """
    A thread that spins one node, with its own ROS context and client.

    Create and close it outside the event loop, since both block briefly.

    :param on_failure: called in the thread with the error that terminates it.
    :ivar pid: the process in which the thread runs.
    :ivar failure: the error that terminated the thread, or None.
    """

    def __init__(
        self,
        node_name: str,
        ros_arguments: Sequence[str],
        make_client: Callable[[Node], Any],
        on_failure: Callable[[BaseException], object],
    ) -> None:
        self._on_failure = on_failure
        self.pid = os.getpid()
        self.failure: BaseException | None = None
        self._context = make_context()
        try:
            self._node = Node(
                node_name,
                context=self._context,
                cli_args=['--ros-args', *ros_arguments] if ros_arguments else None,
                enable_rosout=False,
                start_parameter_services=False,
            )
            self.client = make_client(self._node)
            self._executor = make_executor(self._context)
        except BaseException:
            self._context.try_shutdown()
            raise
        self._executor.add_node(self._node)
        self._lock = threading.Lock()
        self._stopping = False
        self._tasks = OrderedTasks()
        # A daemon thread lets the program exit even if it does not close the client.
        self._thread = threading.Thread(target=self._spin, name=node_name, daemon=True)
        self._thread.start()

    def _spin(self) -> None:
        try:
            while not self._stopping:
                if not self._context.ok():
                    raise RuntimeError("the client's ROS context was shut down")
                self._executor.spin_once(timeout_sec=SPIN_PERIOD)
        except BaseException as error:
            self.failure = error
            self._on_failure(error)
            logging.getLogger(__name__).exception('the thread of the client has failed')

    def run(self, work: Callable[[Any], object], failed: Callable[[Exception], object]) -> None:
        """Queue `work` to run in the thread, in order; pass any exception to `failed`."""

        def attempt() -> None:
            try:
                work(self.client)
            except Exception as error:  # noqa: BLE001 -- handed to whoever awaits it
                failed(error)

        with self._lock:
            if not self._stopping and self.failure is None:
                self._tasks.create(self._executor, attempt)

    def close(self) -> None:
        """Stop the thread and destroy all entities; pending calls fail."""
        self.run(lambda client: client.close(), lambda _: None)
        with self._lock:
            self._stopping = True
            self._executor.create_task(lambda: None)  # wakes spin_once
        self._thread.join()
        self.client.close()
        self._executor.shutdown()
        destroy_last_node(self._node)
        self._context.try_shutdown()


def _thread_error(cause: BaseException) -> ClientClosedError:
    error = ClientClosedError(f'the thread of the client has failed: {cause!r}; make a new client')
    error.__cause__ = cause
    return error


def _call_in_loop(
    loop: asyncio.AbstractEventLoop, call: Callable[..., object], *values: Any
) -> None:
    try:
        loop.call_soon_threadsafe(call, *values)
    except RuntimeError:
        # Ignore the error if the loop was closed before the client: no caller is left.
        if not loop.is_closed():
            raise


def _copy_result(waiter: asyncio.Future[T], call: PollingFuture[T]) -> None:
    if waiter.done():
        return
    error = call.exception()
    if error is not None:
        waiter.set_exception(error)
    else:
        waiter.set_result(call.result())


def _cancel(call: PollingFuture[Any], _client: object) -> None:
    call.cancel()


def _fail_waiter(waiter: asyncio.Future[T], error: Exception) -> None:
    if not waiter.done():
        waiter.set_exception(error)
