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

from rclpy.callback_groups import CallbackGroup
from rclpy.clock import Clock, ClockType
from rclpy.node import Node
from rclpy.subscription import Subscription

# A robot publishes the swarm status about once per second.
SILENT_S = 3.0
SILENT_PERIODS = 3
LOOK_PERIOD_S = 0.25

EndpointT = TypeVar('EndpointT')


class Robots:
    """
    The robots that a client can use.

    :param namespaces: namespaces of the robots, starting with the initial one.
    :ivar current: index of the robot in use.
    """

    def __init__(self, namespaces: Sequence[str]) -> None:
        self.namespaces = tuple(namespaces)
        self.current = 0
        self._heard_s = [-math.inf] * len(self.namespaces)
        self._period_s = [0.0] * len(self.namespaces)
        self._quorum = [False] * len(self.namespaces)
        self._since_s = time.monotonic()
        self._movers: dict[object, Callable[[], object]] = {}

    @property
    def several(self) -> bool:
        """Whether there is more than one robot."""
        return len(self.namespaces) > 1

    def choose(
        self, endpoints: Sequence[EndpointT], ready: Callable[[EndpointT], bool], sending: int
    ) -> EndpointT:
        """
        Pick a ready endpoint by round robin, starting at the current robot.

        :param endpoints: one endpoint per robot.
        :param sending: number of previous attempts.
        """
        order = (*endpoints[self.current :], *endpoints[: self.current])
        there = [each for each in order if ready(each)] or order
        return there[sending % len(there)]

    def on_move(self, mover: Callable[[], object]) -> Callable[[], None]:
        """Register a failover callback; return a function that unregisters it."""
        key = object()
        self._movers[key] = mover

        def forget() -> None:
            self._movers.pop(key, None)

        return forget

    def settle(self, ready: Callable[[int], bool]) -> None:
        """Switch to the first robot that is ready."""
        there = [place for place in range(len(self.namespaces)) if ready(place)]
        if there:
            self.move(there[0])

    # -- health tracking ---------------------------------------------------------------------------

    def heard(self, place: int, status: Any) -> None:
        """Record a status message from a robot."""
        now_s = time.monotonic()
        if math.isfinite(self._heard_s[place]):
            self._period_s[place] = now_s - self._heard_s[place]
        self._heard_s[place] = now_s
        self._quorum[place] = status.has_quorum

    def look(self) -> None:
        """Fail over if another robot is healthier than the current one."""
        now_s = time.monotonic()
        there = [
            place
            for place, heard_s in enumerate(self._heard_s)
            if now_s - heard_s < max(SILENT_S, SILENT_PERIODS * self._period_s[place])
        ]
        good = [place for place in there if self._quorum[place]] or there
        if not good or self.current in good or now_s - self._since_s < SILENT_S:
            return
        self.move(min(good, key=lambda place: (place - self.current) % len(self.namespaces)))

    def move(self, place: int) -> None:
        """Switch to the robot at the given index."""
        if place != self.current:
            self.current, self._since_s = place, time.monotonic()
            for mover in tuple(self._movers.values()):
                mover()


def watch_robots(
    node: Node, group: CallbackGroup, robots: Robots, subscribe: Callable[[int], Subscription]
) -> Callable[[], None]:
    """
    Monitor the robots and fail over as needed; return a function that stops monitoring.

    :param subscribe: subscribes `heard` to the status of the robot at an index.
    """
    statuses = [subscribe(place) for place in range(len(robots.namespaces))]
    timer = node.create_timer(
        LOOK_PERIOD_S,
        robots.look,
        callback_group=group,
        clock=Clock(clock_type=ClockType.STEADY_TIME),
    )

    def stop() -> None:
        node.destroy_timer(timer)
        for subscription in statuses:
            node.destroy_subscription(subscription)

    return stop
