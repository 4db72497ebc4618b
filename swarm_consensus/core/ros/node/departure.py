"""Deadline for handing over tasks and votes during shutdown."""

from __future__ import annotations

from collections.abc import Callable
import time

# If the node clock stalls for this long, the simulation is paused or has ended.
STALL_S = 0.5


class DepartureDeadline:
    """
    A wall-clock deadline that expires early when the node's clock stops.

    Without /clock no leader is elected and no robot comes to rest, so waiting cannot help.

    :param node_time: returns the time of the node, which may be simulated.
    """

    def __init__(self, seconds: float, node_time: Callable[[], object]) -> None:
        self._node_time = node_time
        self._last_node_time = node_time()
        self._advanced_s = time.monotonic()
        self._until_s = self._advanced_s + seconds

    def expired(self) -> bool:
        """Return whether to stop waiting."""
        now_s = time.monotonic()
        node_time = self._node_time()
        if node_time != self._last_node_time:
            self._last_node_time = node_time
            self._advanced_s = now_s
        return now_s > min(self._until_s, self._advanced_s + STALL_S)
