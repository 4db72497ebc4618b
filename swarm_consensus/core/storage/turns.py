"""Scheduling of a worker thread that performs slow operations, such as disk writes."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
import threading
import time
from typing import Any, TypeVar

T = TypeVar('T')


class Turns:
    """
    The wake-up schedule of one thread, which processes all queued items in each turn.

    :param due_s: latest time of the first turn, on the monotonic clock.
    :ivar closing: whether the current or next turn is the last.
    """

    def __init__(self, due_s: float) -> None:
        self._changed = threading.Condition()
        self._due_s = due_s
        self.closing = False

    def put(self, queue: deque[Any], item: object, patience_s: float = 0.0) -> None:
        """Queue an item and schedule a turn within `patience_s`."""
        with self._changed:
            queue.append(item)
            self._bring_forward(time.monotonic() + patience_s)

    def close(self) -> None:
        """Wake the thread for its last turn."""
        with self._changed:
            self.closing = True
            self._changed.notify()

    def wake_by(self, due_s: float) -> None:
        """Schedule the next turn no later than `due_s`."""
        with self._changed:
            self._bring_forward(due_s)

    def _bring_forward(self, due_s: float) -> None:
        if due_s < self._due_s:
            self._due_s = due_s
            self._changed.notify()

    @contextmanager
    def wait_for_turn(self, due_s: float) -> Iterator[bool]:
        """
        Wait for the next turn; `put` is locked out while the block calls `drain_queue`.

        :param due_s: time of the following turn.
        :returns: whether this is the last turn.
        """
        with self._changed:
            while not self.closing and (left := self._due_s - time.monotonic()) > 0:
                self._changed.wait(left)
            self._due_s = due_s
            yield self.closing


def drain_queue(queue: deque[T]) -> list[T]:
    """
    Drain a queue and return its items.

    The queue is cleared in place, because another thread may be about to pass it to `put`.
    """
    items = list(queue)
    queue.clear()
    return items


def start_thread(
    name: str, work: Callable[[], object], failed: Callable[[Exception], object]
) -> threading.Thread:
    """Start and return a thread; `failed` is called with the exception that stops it."""

    def run() -> None:
        try:
            work()
        except Exception as error:  # noqa: BLE001 -- handed on, not swallowed
            failed(error)

    thread = threading.Thread(target=run, name=name, daemon=True)
    thread.start()
    return thread
