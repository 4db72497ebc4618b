"""
Which of several robots a client asks: one that is heard, and that has a quorum if any has.

A request that gets no answer is sent to the next robot, with the same id. Who watches something is
moved when a robot has been silent for a while, or is cut off from the majority.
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

# A robot says how the swarm stands about once a second.
SILENT_S = 3.0
SILENT_PERIODS = 3
LOOK_PERIOD_S = 0.25

EndpointT = TypeVar('EndpointT')


class Robots:
    """
    The robots that a client may ask.

    :param namespaces: of the robots, the one to begin with first.
    :ivar current: place of the one that is asked now.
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
        """Whether there is another one to ask."""
        return len(self.namespaces) > 1

    def choose(
        self, endpoints: Sequence[EndpointT], ready: Callable[[EndpointT], bool], sending: int
    ) -> EndpointT:
        """
        Return where to send a request, in turn those that are ready, from the current robot on.

        :param endpoints: one a robot.
        :param sending: counts how often it was sent.
        """
        order = (*endpoints[self.current :], *endpoints[: self.current])
        there = [each for each in order if ready(each)] or order
        return there[sending % len(there)]

    def on_move(self, mover: Callable[[], object]) -> Callable[[], None]:
        """Have a function called when another robot is asked; returns what ends that."""
        key = object()
        self._movers[key] = mover

        def forget() -> None:
            self._movers.pop(key, None)

        return forget

    def settle(self, ready: Callable[[int], bool]) -> None:
        """Begin with the first robot that is there."""
        there = [place for place in range(len(self.namespaces)) if ready(place)]
        if there:
            self.move(there[0])

    # -- how they are -----------------------------------------------------------------------------

    def heard(self, place: int, status: Any) -> None:
        """Take in what a robot says of the swarm."""
        now_s = time.monotonic()
        if math.isfinite(self._heard_s[place]):
            self._period_s[place] = now_s - self._heard_s[place]
        self._heard_s[place] = now_s
        self._quorum[place] = status.has_quorum

    def look(self) -> None:
        """Move on where another robot serves better."""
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
        """Ask another robot from now on."""
        if place != self.current:
            self.current, self._since_s = place, time.monotonic()
            for mover in tuple(self._movers.values()):
                mover()


def watch_robots(
    node: Node, group: CallbackGroup, robots: Robots, subscribe: Callable[[int], Subscription]
) -> Callable[[], None]:
    """
    Move on whenever another robot serves better; returns what ends that.

    :param subscribe: has `heard` called with the status of the robot at a place.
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
