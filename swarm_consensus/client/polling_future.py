"""
A future that a user's coroutine can await in any executor of rclpy without using up a core.

Executors that park coroutines (`nodes/parking.py`, rclpy from Jazzy 7.1.9 and Kilted 9.1.4) resume
one when its future is done. Older ones poll: SingleThreadedExecutor and MultiThreadedExecutor
resume every waiting coroutine after each event, and sleep in between; EventsExecutor resumes them
again and again without a pause. There, one of the waiting coroutines sleeps for a moment in each
round, and the executor with it.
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

# Longest sleep in one round; other work of the executor is delayed by as much.
REST_MAX_S = 1e-3
# A sleep is at most this share of the time that the coroutine has waited already.
REST_SHARE = 1 / 8
# Where more time passes between two waiting coroutines, the executor has other work, or sleeps.
ELSEWHERE_S = 150e-6
# A coroutine that has not slept for so long no longer waits; another one takes its turn.
GONE_S = 0.05


def rest(stirred: threading.Event, seconds: float) -> None:
    """Sleep for so long at most, or until the event is set."""
    stirred.wait(seconds)
    stirred.clear()


class _Turns(threading.local):
    """
    Decides which of the coroutines that wait in one thread sleeps.

    Only one does: if each slept, the sleeps would add up.
    """

    def __init__(self) -> None:
        self.stirred = threading.Event()
        self._resting: object = None
        self._rested_s = 0.0
        self._left_s = 0.0
        self._elsewhere = False

    def turn(self, who: object, since_s: float) -> None:
        """
        Sleep if it is the turn of this coroutine and the thread has done nothing else meanwhile.

        :param since_s: when the coroutine began to wait, by time.monotonic().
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


# Future is a generic class only from Kilted on.
class PollingFuture(Future, Generic[T]):
    """
    A future to await in coroutines of any executor of rclpy; it may be set from any thread.

    :param node: whose executor runs the coroutines that await it.
    """

    def __init__(self, node: Node | None = None) -> None:
        super().__init__()
        self.node = node

    def result(self) -> T:
        """Return the result, or raise what went wrong."""
        result: T = super().result()
        return result

    def cancel(self) -> None:
        """Give it up; where it has failed already, rclpy does not complain that nobody asked."""
        super().cancel()
        self.exception()

    def __await__(self) -> Generator[Any, None, T]:
        """Wait until it is done; returns its result."""
        if not (self.done() or self.cancelled()):
            # An executor that parks coroutines resumes this one when the future is done.
            yield self
        if not (self.done() or self.cancelled()):
            yield from self._polled()
        return self.result()

    def _polled(self) -> Generator[Any, None, None]:
        who, since_s, stirred = object(), time.monotonic(), _turns.stirred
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
        """Return whether the executor resumes waiting coroutines without a pause."""
        executor = None if self.node is None else self.node.executor
        # Those that are written in Python are of this class; EventsExecutor only looks like it.
        return executor is not None and not isinstance(executor, Executor)
