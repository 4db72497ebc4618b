"""Watches, which deliver events to a client by callback or async iterator."""

from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Callable, Coroutine
from dataclasses import dataclass
import inspect
import threading
from typing import Any, Generic, TypeVar

from rclpy.node import Node
from rclpy.task import Future

from swarm_consensus.core.loop.values.client_errors import OverrunError
from swarm_consensus.core.ros.patches.polling_future import PollingFuture

T = TypeVar('T')

# Maximum number of values that an iterator buffers for a slow consumer.
BACKLOG_MAX = 10_000


def matches(decided: str, subject: str) -> bool:
    """
    Return whether the subject of a decision is a given subject or an instance of it.

    :param subject: subject to match; 'sign' also matches 'sign/object_17'. Empty matches all.
    """
    return not subject or decided == subject or decided.startswith(f'{subject}/')


def overrun_error() -> OverrunError:
    """Return the error for a consumer that is too slow."""
    return OverrunError(
        f'more than {BACKLOG_MAX} values were queued and not consumed; read the log or the keys '
        'for the rest'
    )


@dataclass(frozen=True, slots=True)
class Perishable(Generic[T]):
    """A value that an iterator skips if it is outdated when the program asks for it."""

    value: T
    skip_if_outdated: Callable[[], bool]


def has_current_value(buffer: deque[T | Perishable[T]]) -> bool:
    """Drop the outdated values at the front of a buffer, and return whether one is left."""
    while buffer and isinstance(buffer[0], Perishable) and buffer[0].skip_if_outdated():
        buffer.popleft()
    return bool(buffer)


def pop_value(buffer: deque[T | Perishable[T]]) -> T:
    """Remove and return the first value of a buffer."""
    first = buffer.popleft()
    return first.value if isinstance(first, Perishable) else first


class Watch:
    """
    A user's subscription, which ends with `close()` or when its client closes.

    :param stop: releases the underlying resources; called once.
    """

    def __init__(self, stop: Callable[[], object]) -> None:
        self._stop = stop
        self._lock = threading.Lock()
        self._closed = False

    @property
    def closed(self) -> bool:
        """Whether the watch is closed."""
        return self._closed

    def close(self) -> None:
        """Close the watch; idempotent."""
        with self._lock:
            if self._closed:
                return
            self._closed = True
        self._stop()


class WatchIterator(Watch, AsyncIterator[T], Generic[T]):
    """
    A watch as an async iterator for coroutines that an rclpy executor runs.

    :param newest_only: buffer only the newest value for a slow consumer. Otherwise all are
        buffered, and the iterator raises OverrunError on overflow.
    :param node: node whose executor runs the coroutines.
    """

    def __init__(
        self, stop: Callable[[], object], newest_only: bool, node: Node | None = None
    ) -> None:
        super().__init__(stop)
        self._node = node
        self._buffer: deque[T | Perishable[T]] = deque()
        self._receive: Callable[[T | Perishable[T]], object] | None = None
        self.newest_only = newest_only
        self._overrun = False
        self._error: Exception | None = None
        self._failed: Callable[[Exception], object] | None = None
        self._waiting: Future | None = None

    def push(self, value: T | Perishable[T]) -> None:
        """Add a value; call this in the executor's thread."""
        if self._error is not None:
            return
        if self._receive is not None:
            self._receive(value)
            return
        if self.newest_only:
            self._buffer.clear()
        elif len(self._buffer) >= BACKLOG_MAX:
            self._overrun = True
            return
        self._buffer.append(value)
        self._wake()

    def fail(self, error: Exception) -> None:
        """Make the iterator raise an error after its buffered values, and then end."""
        if self._error is None:
            self._error = error
            if self._failed is not None:
                self._failed(error)
            self._wake()

    def forward(
        self,
        receive: Callable[[T | Perishable[T]], object],
        failed: Callable[[Exception], object] | None = None,
    ) -> None:
        """Redirect all values and any later error to callbacks; call in the executor's thread."""
        self._receive = receive
        self._failed = failed
        while self._buffer:
            receive(self._buffer.popleft())

    def _wake(self) -> None:
        waiting = self._waiting
        self._waiting = None
        if waiting is not None and not waiting.done():
            waiting.set_result(None)

    def close(self) -> None:
        """Close the stream; iteration ends after the buffered values."""
        super().close()
        self._wake()

    async def aclose(self) -> None:
        """Close the stream, like `aclose` of an asynchronous generator."""
        self.close()

    async def __anext__(self) -> T:
        while not has_current_value(self._buffer):
            if self._overrun:
                self._overrun = False
                raise overrun_error()
            if self.closed:
                raise StopAsyncIteration
            if self._error is not None:
                self.close()
                raise self._error
            waiting = self._waiting
            if waiting is None:
                # Check again: another thread may have pushed a value before the future existed.
                self._waiting = PollingFuture(self._node)
            else:
                await waiting
        return pop_value(self._buffer)


def as_subscription(
    callback: Callable[[T], object], convert: Callable[[Any], T | None]
) -> Callable[[Any], None] | Callable[[Any], Coroutine[Any, Any, None]]:
    """
    Return a subscription callback that converts each message and forwards it.

    :param callback: function or coroutine function. The result is of the same kind, since executors
        detect coroutines by inspecting the function.
    :param convert: converts a message to a value, or returns None to skip it.
    """
    if inspect.iscoroutinefunction(callback):

        async def receive_async(message: Any) -> None:
            value = convert(message)
            if value is not None:
                await callback(value)

        return receive_async

    def receive(message: Any) -> None:
        value = convert(message)
        if value is not None:
            callback(value)

    return receive
