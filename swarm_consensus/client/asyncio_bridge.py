"""
The way between an event loop and a client that lives in a thread: all of rclpy happens there.

The event loop only gets finished values. It asks by itself what was asked in the thread before,
which saves a change of threads. The thread and its ROS context are the client's own, so a program
may use rclpy otherwise as it likes. If the thread fails, all calls and iterators fail at once.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Callable, Sequence
import logging
import threading
from typing import Any, Generic, TypeVar

from rclpy.node import Node

from swarm_consensus.client.errors import ClientClosedError
from swarm_consensus.client.polling_future import PollingFuture
from swarm_consensus.client.watches import BACKLOG_MAX, Stream, overrun
from swarm_consensus.nodes.executor import SPIN_PERIOD, make_context, make_executor
from swarm_consensus.nodes.ordered_tasks import OrderedTasks
from swarm_consensus.nodes.participant import destroy_last_node

T = TypeVar('T')


class Bridge:
    """
    Carries requests to a client in a thread of its own, and values back into the event loop.

    :param node_name: of the node in the thread.
    :param ros_arguments: for that node, such as `['-r', 'decision:=verdicts']`.
    :param make_client: makes the client on that node.
    """

    def __init__(
        self, node_name: str, ros_arguments: Sequence[str], make_client: Callable[[Node], Any]
    ) -> None:
        self._options = (node_name, list(ros_arguments), make_client)
        self._thread: _ClientThread | None = None
        self._inboxes: set[_Inbox[Any]] = set()
        self._waiters: set[asyncio.Future[Any]] = set()
        self._returns: _Returns | None = None
        # What was answered before, so that all that it needs of ROS is there.
        self._known: set[object] = set()

    @property
    def is_open(self) -> bool:
        """Whether the thread runs."""
        return self._thread is not None and self._thread.failure is None

    async def open(self) -> None:
        """
        Begin the thread.

        :raises RuntimeError: it runs already.
        """
        if self._thread is not None:
            raise RuntimeError('this client is in use; make another one')
        self._returns = _Returns(asyncio.get_running_loop())
        self._known.clear()
        opening = asyncio.get_running_loop().run_in_executor(
            None, _ClientThread, *self._options, self.in_loop(self._fail_all)
        )
        try:
            self._thread = await asyncio.shield(opening)
        except asyncio.CancelledError:
            # The thread starts all the same, and must not be left behind.
            self._thread = await opening
            await self.close()
            raise

    def _fail_all(self, cause: BaseException) -> None:
        for waiter in self._waiters:
            _refuse(waiter, _thread_error(cause))
        for inbox in self._inboxes:
            inbox.end(_thread_error(cause))

    async def close(self) -> None:
        """End what is under way, and the thread; harmless when repeated."""
        thread, self._thread = self._thread, None
        for inbox in tuple(self._inboxes):
            inbox.end()
        if thread is not None:
            # A cancelled program must not leave the thread behind. So this begins now, and not as a
            # task, which could be cancelled before it begins.
            closing = asyncio.get_running_loop().run_in_executor(None, thread.close)
            try:
                await asyncio.shield(closing)
            finally:
                # The thread may have ended before it began these calls.
                for waiter in self._waiters:
                    _refuse(waiter, ClientClosedError('the client was closed'))

    def in_loop(self, callback: Callable[..., object]) -> Callable[..., None]:
        """Return what has a function called in the event loop, from any thread."""
        loop = asyncio.get_running_loop()
        return lambda *values: _in_loop(loop, callback, *values)

    async def ask(self, start: Callable[[Any], PollingFuture[T]], service: object = None) -> T:
        """
        Return what a future brings that is made in the thread.

        :param start: makes it, given the client.
        :param service: names what is asked, where that is always the same service; once it has
            answered, the future is made here.
        """
        waiter, cancel = self._begin(start, service)
        try:
            answer = await waiter
        except asyncio.CancelledError:
            cancel()
            raise
        finally:
            self._waiters.discard(waiter)
        if service is not None:
            self._known.add(service)
        return answer

    def spawn(self, start: Callable[[Any], PollingFuture[T]]) -> asyncio.Future[T]:
        """Like `ask`, but the work starts at once, even if the event loop is blocked next."""
        waiter, cancel = self._begin(start, None)

        def ended(_: object) -> None:
            self._waiters.discard(waiter)
            if waiter.cancelled():
                cancel()

        waiter.add_done_callback(ended)
        return waiter

    def _begin(
        self, start: Callable[[Any], PollingFuture[T]], service: object
    ) -> tuple[asyncio.Future[T], Callable[[], None]]:
        """Start a call; return the future of its result, and a function that cancels it."""
        thread, returns = self._running(), self._returns
        assert returns is not None
        loop = asyncio.get_running_loop()
        waiter: asyncio.Future[T] = loop.create_future()
        begun: list[PollingFuture[T]] = []

        def begin(client: Any) -> None:
            call = start(client)
            begun.append(call)
            call.add_done_callback(ended)

        def ended(call: PollingFuture[T]) -> None:
            if not call.cancelled():
                # Taken here, as whoever waited may be gone; else rclpy complains of it.
                call.exception()
                returns.put(waiter, call)

        def failed(error: Exception) -> None:
            _in_loop(loop, _refuse, waiter, error)

        def give_up(_: Any) -> None:
            for call in begun:
                call.cancel()

        if service in self._known:
            begin(thread.client)
        else:
            thread.run(begin, failed)
        self._waiters.add(waiter)
        return waiter, lambda: thread.run(give_up, lambda _: None)

    def iterate(self, start: Callable[[Any], Stream[T]]) -> AsyncIterator[T]:
        """
        Iterate over a stream that is made in the thread.

        :param start: makes it, given the client.
        """
        thread = self._running()
        loop = asyncio.get_running_loop()
        inbox: _Inbox[T] = _Inbox()
        self._inboxes.add(inbox)
        begun: list[Stream[T]] = []
        failed = self.in_loop(inbox.end)

        def begin(client: Any) -> None:
            stream = start(client)
            begun.append(stream)
            inbox.newest_only = stream.newest_only
            stream.forward(lambda value: _in_loop(loop, inbox.put, value), failed)

        thread.run(begin, failed)

        def end(_: Any) -> None:
            for stream in begun:
                stream.close()

        async def values() -> AsyncIterator[T]:
            try:
                async for value in inbox:
                    yield value
            finally:
                self._inboxes.discard(inbox)
                # In the thread, and so after the stream was made.
                thread.run(end, lambda _: None)

        return values()

    def _running(self) -> _ClientThread:
        if self._thread is None:
            raise ClientClosedError('the client is not open; use it inside its `async with`')
        if self._thread.failure is not None:
            raise _thread_error(self._thread.failure)
        return self._thread


class _Returns:
    """Brings the ends of calls into the event loop, which is woken once for all that are there."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._ended: deque[tuple[asyncio.Future[Any], PollingFuture[Any]]] = deque()
        # Taken back before the ends are taken: whoever adds one and finds it set knows it is seen.
        self._woken = False

    def put(self, waiter: asyncio.Future[T], call: PollingFuture[T]) -> None:
        self._ended.append((waiter, call))
        if not self._woken:
            self._woken = True
            _in_loop(self._loop, self._take)

    def _take(self) -> None:
        self._woken = False
        while self._ended:
            _settle(*self._ended.popleft())


class _Inbox(Generic[T]):
    """Values on their way to an async iterator; lives in the event loop."""

    def __init__(self) -> None:
        self._held: deque[T] = deque()
        self.newest_only = False
        self._came = asyncio.Event()
        self._ended = False
        self._error: Exception | None = None

    def put(self, value: T) -> None:
        if self.newest_only:
            self._held.clear()
        elif len(self._held) >= BACKLOG_MAX:
            self._error = overrun()
            return
        self._held.append(value)
        self._came.set()

    def end(self, error: Exception | None = None) -> None:
        self._ended = True
        self._error = self._error or error
        self._came.set()

    def __aiter__(self) -> _Inbox[T]:
        return self

    async def __anext__(self) -> T:
        while not self._held:
            error, self._error = self._error, None
            if error is not None:
                raise error
            if self._ended:
                raise StopAsyncIteration
            self._came.clear()
            await self._came.wait()
        return self._held.popleft()


class _ClientThread:
    """
    A ROS context with one node, spinning in a thread, and the client on it.

    Made and closed outside the event loop, since both block for a moment.

    :param died: called in the thread with the error that ends it.
    :ivar failure: that error; None while there is none.
    """

    def __init__(
        self,
        node_name: str,
        ros_arguments: Sequence[str],
        make_client: Callable[[Node], Any],
        died: Callable[[BaseException], object],
    ) -> None:
        self._died = died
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
        # A daemon, so that a program that forgets to close can still end.
        self._thread = threading.Thread(target=self._spin, name=node_name, daemon=True)
        self._thread.start()

    def _spin(self) -> None:
        try:
            while not self._stopping:
                if not self._context.ok():
                    raise RuntimeError('its ROS context was shut down')
                self._executor.spin_once(timeout_sec=SPIN_PERIOD)
        except BaseException as error:
            self.failure = error
            self._died(error)
            logging.getLogger(__name__).exception('the thread of the client has failed')

    def run(self, work: Callable[[Any], object], failed: Callable[[Exception], object]) -> None:
        """Have something done in the thread, in order; `failed` is told what it raised."""

        def attempt() -> None:
            try:
                work(self.client)
            except Exception as error:  # noqa: BLE001 -- handed to whoever awaits it
                failed(error)

        with self._lock:
            if not self._stopping and self.failure is None:
                self._tasks.create(self._executor, attempt)

    def close(self) -> None:
        """End the thread and destroy everything; what is under way fails."""
        self.run(lambda client: client.close(), lambda _: None)
        with self._lock:
            self._stopping = True
            self._executor.create_task(lambda: None)  # ends the wait of spin_once
        self._thread.join()
        self.client.close()
        self._executor.shutdown()
        destroy_last_node(self._node)
        self._context.try_shutdown()


def _thread_error(cause: BaseException) -> ClientClosedError:
    error = ClientClosedError(f'the thread of the client has failed: {cause!r}; make a new client')
    error.__cause__ = cause
    return error


def _in_loop(loop: asyncio.AbstractEventLoop, call: Callable[..., object], *values: Any) -> None:
    try:
        loop.call_soon_threadsafe(call, *values)
    except RuntimeError:
        # The loop was closed under a client that was not: nobody is there to be told.
        if not loop.is_closed():
            raise


def _settle(waiter: asyncio.Future[T], call: PollingFuture[T]) -> None:
    if waiter.done():
        return
    error = call.exception()
    if error is not None:
        waiter.set_exception(error)
    else:
        waiter.set_result(call.result())


def _refuse(waiter: asyncio.Future[T], error: Exception) -> None:
    if not waiter.done():
        waiter.set_exception(error)
