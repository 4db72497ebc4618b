"""
A future that a user's coroutine can await in any rclpy executor without busy-waiting.

Executors that park coroutines (`core/ros/parking.py`, rclpy from Jazzy 7.1.9 and Kilted 9.1.4)
resume one when its future is done. Older ones poll: SingleThreadedExecutor and
MultiThreadedExecutor resume every waiting coroutine after each event and sleep in between;
EventsExecutor resumes them in a busy loop. In that case, one waiting coroutine sleeps briefly in
each round, which pauses the executor.
"""

from __future__ import annotations

from collections.abc import Generator
import threading
import time
from typing import Any, Generic, TypeVar

from rclpy.executors import Executor
from rclpy.node import Node
from rclpy.task import Future

T = TypeVar('T')

# Maximum sleep per round; it delays the executor's other work by the same amount.
REST_MAX_S = 1e-3
# Maximum sleep as a fraction of the time that the coroutine has already waited.
REST_SHARE = 1 / 8
# A longer gap between two waiting coroutines means the executor is busy or sleeping.
ELSEWHERE_S = 150e-6
# If the sleeping coroutine has not run for this long, another one takes over.
GONE_S = 0.05


def rest(stirred: threading.Event, seconds: float) -> None:
    """Sleep until the event is set or the time has passed."""
    stirred.wait(seconds)
    stirred.clear()


class _Turns(threading.local):
    """
    Selects which of a thread's waiting coroutines sleeps.

    Only one sleeps; otherwise the delays would add up.
    """

    def __init__(self) -> None:
        self.stirred = threading.Event()
        self._resting: object = None
        self._rested_s = 0.0
        self._left_s = 0.0
        self._elsewhere = False

    def turn(self, who: object, since_s: float) -> None:
        """
        Sleep if it is this coroutine's turn and the thread has done no other work since.

        :param since_s: time.monotonic() when the coroutine started waiting.
        """
        now_s = time.monotonic()
        if now_s - self._left_s > ELSEWHERE_S:
            self._elsewhere = True
        if who is self._resting or now_s - self._rested_s > GONE_S:
            if who is self._resting and not self._elsewhere:
                rest(self.stirred, min(REST_MAX_S, REST_SHARE * (now_s - since_s)))
            self._resting = who
            self._elsewhere = False
            now_s = self._rested_s = time.monotonic()
        self._left_s = now_s

    def leave(self, who: object) -> None:
        """Give the turn to another coroutine."""
        if self._resting is who:
            self._rested_s = 0.0


_turns = _Turns()


# Future is generic only in Kilted and later.
class PollingFuture(Future, Generic[T]):
    """
    A future that can be awaited in any rclpy executor and set from any thread.

    :param node: node whose executor runs the awaiting coroutines.
    """

    def __init__(self, node: Node | None = None) -> None:
        super().__init__()
        self.node = node

    def result(self) -> T:
        """Return the result, or raise the stored exception."""
        result: T = super().result()
        return result

    def cancel(self) -> None:
        """Cancel the future, and retrieve any exception so that rclpy does not log it."""
        super().cancel()
        self.exception()

    def __await__(self) -> Generator[Any, None, T]:
        """Wait until the future is done and return its result."""
        if not (self.done() or self.cancelled()):
            # An executor that parks coroutines resumes this one when the future is done.
            yield self
        if not (self.done() or self.cancelled()):
            yield from self._polled()
        return self.result()

    def _polled(self) -> Generator[Any, None, None]:
        who = object()
        since_s = time.monotonic()
        stirred = _turns.stirred
        # Another thread may set the result while this one sleeps.
        self.add_done_callback(lambda _: stirred.set())
        try:
            while not (self.done() or self.cancelled()):
                if self._hurried():
                    _turns.turn(who, since_s)
                yield self
        finally:
            _turns.leave(who)

    def _hurried(self) -> bool:
        """Return whether the executor resumes waiting coroutines in a busy loop."""
        executor = None if self.node is None else self.node.executor
        # The Python executors subclass Executor; EventsExecutor only mimics its interface.
        return executor is not None and not isinstance(executor, Executor)
