"""An index of the live tasks by group and order, so that no change visits a whole group."""

from __future__ import annotations

from bisect import bisect_left, insort
from collections.abc import Iterable

from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task


class TaskGroups:
    """The groups that have live tasks. Tasks without a group are ignored."""

    def __init__(self) -> None:
        # The orders that each group has, ascending.
        self._orders: dict[str, list[int]] = {}
        # The names of the tasks of each group and order.
        self._names: dict[tuple[str, int], dict[str, None]] = {}

    def first_order(self, group: str) -> int | None:
        """Return the order whose tasks may begin; None if the group has no tasks."""
        return self._orders[group][0] if group in self._orders else None

    def names(self, group: str, order: int) -> Iterable[str]:
        """Return the tasks of a group that have an order."""
        return self._names.get((group, order), ())

    def add(self, task: Task) -> None:
        """Add a new task."""
        if task.group:
            names = self._names.setdefault((task.group, task.order), {})
            if not names:
                insort(self._orders.setdefault(task.group, []), task.order)
            names[task.task] = None

    def remove(self, task: Task) -> None:
        """Remove a task that has ended."""
        if not task.group:
            return
        names = self._names[task.group, task.order]
        del names[task.task]
        if not names:
            del self._names[task.group, task.order]
            orders = self._orders[task.group]
            del orders[bisect_left(orders, task.order)]
            if not orders:
                del self._orders[task.group]
