"""
Failover between robots: the client uses a live robot, preferably one with a quorum.

An unanswered request is sent to the next robot with the same id. Watches move to another robot when
the current one has been silent for a while or is cut off from the majority.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
import math
import time
from typing import Any, TypeVar

# A robot publishes the swarm status about once per second.
SILENT_S = 3.0
SILENT_PERIODS = 3

EndpointT = TypeVar('EndpointT')


class RobotFailover:
    """
    The robots that a client can use.

    :param namespaces: namespaces of the robots, starting with the initial one.
    :ivar current: index of the robot in use.
    """

    def __init__(self, namespaces: Sequence[str]) -> None:
        self.namespaces = tuple(namespaces)
        self.current = 0
        self._last_status_s = [-math.inf] * len(self.namespaces)
        self._period_s = [0.0] * len(self.namespaces)
        self._has_quorum = [False] * len(self.namespaces)
        self._switched_s = time.monotonic()
        self._callbacks: dict[object, Callable[[], object]] = {}

    @property
    def can_fail_over(self) -> bool:
        """Whether there is more than one robot."""
        return len(self.namespaces) > 1

    def choose_endpoint(
        self, endpoints: Sequence[EndpointT], ready: Callable[[EndpointT], bool], attempts: int
    ) -> EndpointT:
        """
        Pick a ready endpoint by round robin, starting at the current robot.

        :param endpoints: one endpoint per robot.
        :param attempts: number of previous attempts.
        """
        order = (*endpoints[self.current :], *endpoints[: self.current])
        candidates = [endpoint for endpoint in order if ready(endpoint)] or order
        return candidates[attempts % len(candidates)]

    def add_failover_callback(self, callback: Callable[[], object]) -> Callable[[], None]:
        """Register a failover callback; return a function that unregisters it."""
        key = object()
        self._callbacks[key] = callback

        def unregister() -> None:
            self._callbacks.pop(key, None)

        return unregister

    def switch_to_first_ready(self, ready: Callable[[int], bool]) -> None:
        """Switch to the first robot that is ready."""
        candidates = [index for index in range(len(self.namespaces)) if ready(index)]
        if candidates:
            self.switch_to(candidates[0])

    # -- health tracking ---------------------------------------------------------------------------

    def on_status(self, index: int, status: Any) -> None:
        """Record a status message from a robot."""
        now_s = time.monotonic()
        if math.isfinite(self._last_status_s[index]):
            self._period_s[index] = now_s - self._last_status_s[index]
        self._last_status_s[index] = now_s
        self._has_quorum[index] = status.has_quorum

    def fail_over_if_unhealthy(self) -> None:
        """Fail over if another robot is healthier than the current one."""
        now_s = time.monotonic()
        candidates = [
            index
            for index, last_status_s in enumerate(self._last_status_s)
            if now_s - last_status_s < max(SILENT_S, SILENT_PERIODS * self._period_s[index])
        ]
        healthy = [index for index in candidates if self._has_quorum[index]] or candidates
        if not healthy or self.current in healthy or now_s - self._switched_s < SILENT_S:
            return
        self.switch_to(
            min(healthy, key=lambda index: (index - self.current) % len(self.namespaces))
        )

    def switch_to(self, index: int) -> None:
        """Switch to the robot at the given index."""
        if index != self.current:
            self.current = index
            self._switched_s = time.monotonic()
            for callback in tuple(self._callbacks.values()):
                callback()
