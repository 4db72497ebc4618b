"""When a thread has its turn that does for others what takes long, such as writing to a disk."""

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
    The turns of one thread, which takes all that waits together.

    :param due_s: when the first one is, by the monotonic clock, if nothing comes before.
    :ivar closing: the next turn is the last one, or it is now.
    """

    def __init__(self, due_s: float) -> None:
        self._changed = threading.Condition()
        self._due_s = due_s
        self.closing = False

    def put(self, queue: deque[Any], item: object, patience_s: float = 0.0) -> None:
        """Put something into a queue of the thread; its turn is after so long at the latest."""
        with self._changed:
            queue.append(item)
            self._bring_forward(time.monotonic() + patience_s)

    def close(self) -> None:
        """Give the thread its last turn now."""
        with self._changed:
            self.closing = True
            self._changed.notify()

    def not_after(self, due_s: float) -> None:
        """Have the next turn at this time at the latest."""
        with self._changed:
            self._bring_forward(due_s)

    def _bring_forward(self, due_s: float) -> None:
        if due_s < self._due_s:
            self._due_s = due_s
            self._changed.notify()

    @contextmanager
    def next(self, due_s: float) -> Iterator[bool]:
        """
        Wait for the next turn; nobody puts anything into a queue while the block has it `emptied`.

        :param due_s: when the one behind it is.
        :returns: whether it is the last one.
        """
        with self._changed:
            while not self.closing and (left := self._due_s - time.monotonic()) > 0:
                self._changed.wait(left)
            self._due_s = due_s
            yield self.closing


def emptied(queue: deque[T]) -> list[T]:
    """
    Return all that a queue held.

    The queue stays the same one: another thread may be on its way into `put` with it.
    """
    items = list(queue)
    queue.clear()
    return items


def started(
    name: str, work: Callable[[], object], failed: Callable[[Exception], object]
) -> threading.Thread:
    """Return a thread that runs; `failed` is told what ends it, as nobody is answered any more."""

    def run() -> None:
        try:
            work()
        except Exception as error:  # noqa: BLE001 -- handed on, not swallowed
            failed(error)

    thread = threading.Thread(target=run, name=name, daemon=True)
    thread.start()
    return thread
