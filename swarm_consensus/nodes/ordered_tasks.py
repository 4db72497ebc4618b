"""Tasks for an executor that begin in the order in which they were made."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from rclpy.executors import Executor


class OrderedTasks:
    """The executor of Jazzy runs its newest task first, so each task takes the oldest work."""

    def __init__(self) -> None:
        self._waiting: deque[Callable[[], object]] = deque()

    def create(self, executor: Executor, work: Callable[..., object], *arguments: Any) -> None:
        """Have a function called in an executor; from any thread."""
        self._waiting.append(partial(work, *arguments))
        executor.create_task(self._next)

    def _next(self) -> None:
        self._waiting.popleft()()
