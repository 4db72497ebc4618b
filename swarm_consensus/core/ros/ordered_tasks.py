"""Executor tasks that start in creation order."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from rclpy.executors import Executor


class OrderedTasks:
    """FIFO task queue, needed because Jazzy's executor runs its newest task first."""

    def __init__(self) -> None:
        self._waiting: deque[Callable[[], object]] = deque()

    def create(self, executor: Executor, work: Callable[..., object], *arguments: Any) -> None:
        """Schedule a function on an executor; thread-safe."""
        self._waiting.append(partial(work, *arguments))
        executor.create_task(self._run_next)

    def _run_next(self) -> None:
        self._waiting.popleft()()
