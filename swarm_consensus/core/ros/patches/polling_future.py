"""
A future that a user's coroutine can await in any rclpy executor without busy-waiting.

Executors that park coroutines (`core/ros/patches/parking.py`, rclpy from Jazzy 7.1.9 and Kilted
9.1.4) resume one when its future is done. Older ones poll: SingleThreadedExecutor and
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

from swarm_consensus.core.ros.patches.catalog import POLLING_SLEEP

T = TypeVar('T')

# Maximum sleep per round; it delays the executor's other work by the same amount.
SLEEP_MAX_S = 1e-3
# Maximum sleep as a fraction of the time that the coroutine has already waited.
SLEEP_SHARE = 1 / 8
# A longer gap between two waiting coroutines means the executor is busy or sleeping.
BUSY_GAP_S = 150e-6
# If the sleeping coroutine has not run for this long, another one takes over.
TAKEOVER_S = 0.05


def sleep_until_woken(wake_up: threading.Event, seconds: float) -> None:
    """Sleep until the event is set or the time has passed."""
    wake_up.wait(seconds)
    wake_up.clear()


class _SleepTurns(threading.local):
    """
    Selects which of a thread's waiting coroutines sleeps.

    Only one sleeps; otherwise the delays would add up.
    """

    def __init__(self) -> None:
        self.wake_up = threading.Event()
        self._sleeper: object = None
        self._slept_s = 0.0
        self._last_poll_s = 0.0
        self._did_other_work = False

    def sleep_in_turn(self, waiter: object, since_s: float) -> None:
        """
        Sleep if it is this coroutine's turn and the thread has done no other work since.

        :param since_s: time.monotonic() when the coroutine started waiting.
        """
        now_s = time.monotonic()
        if now_s - self._last_poll_s > BUSY_GAP_S:
            self._did_other_work = True
        if waiter is self._sleeper or now_s - self._slept_s > TAKEOVER_S:
            if waiter is self._sleeper and not self._did_other_work:
                sleep_until_woken(self.wake_up, min(SLEEP_MAX_S, SLEEP_SHARE * (now_s - since_s)))
            self._sleeper = waiter
            self._did_other_work = False
            now_s = time.monotonic()
            self._slept_s = now_s
        self._last_poll_s = now_s

    def release_turn(self, waiter: object) -> None:
        """Give the turn to another coroutine."""
        if self._sleeper is waiter:
            self._slept_s = 0.0


_turns = _SleepTurns()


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
            yield from self._poll()
        return self.result()

    def _poll(self) -> Generator[Any, None, None]:
        may_sleep = POLLING_SLEEP.is_enabled
        waiter = object()
        since_s = time.monotonic()
        wake_up = _turns.wake_up
        # Another thread may set the result while this one sleeps.
        self.add_done_callback(lambda _: wake_up.set())
        try:
            while not (self.done() or self.cancelled()):
                if may_sleep and self._is_executor_busy_polling():
                    _turns.sleep_in_turn(waiter, since_s)
                yield self
        finally:
            _turns.release_turn(waiter)

    def _is_executor_busy_polling(self) -> bool:
        """Return whether the executor resumes waiting coroutines in a busy loop."""
        executor = None if self.node is None else self.node.executor
        # The Python executors subclass Executor; EventsExecutor only mimics its interface.
        return executor is not None and not isinstance(executor, Executor)
