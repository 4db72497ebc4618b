"""Asks the swarm what a worker cannot see itself: missions, the fate of its load, closed floor."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Protocol

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import FloorRectangle
from swarm_consensus.features.tasks.protocol.explainer import MISSION_CODE
from swarm_consensus.features.tasks.protocol.explanations import WorkerSummary
from swarm_consensus.features.tasks.protocol.itinerary import Itinerary

PERIOD_NS = 5 * SECOND
# A robot that has been lost for this long blocks its floor. One that restarts is back sooner.
LOST_S = 120.0


class ListedArea(Protocol):
    """The fields of msg/ClosedArea.msg that matter here."""

    @property
    def edge(self) -> bool: ...
    @property
    def corners(self) -> Sequence[float]: ...


class ListedRoute(Protocol):
    """The fields of msg/RouteState.msg that matter here."""

    @property
    def robot(self) -> str: ...
    @property
    def state(self) -> str: ...
    @property
    def x(self) -> Sequence[float]: ...
    @property
    def y(self) -> Sequence[float]: ...
    @property
    def held(self) -> int: ...
    @property
    def clearance(self) -> float: ...
    @property
    def seconds(self) -> float: ...


WorkCallback = Callable[[Iterable[WorkerSummary], Iterable[Itinerary]], None]
RoutesCallback = Callable[[Iterable[ListedArea], Iterable[ListedRoute]], None]


class SurveyPort(Protocol):
    """The services of the robot's runtime. Requests may be lost."""

    def explain_work(self, task: str, done: WorkCallback) -> None:
        """List the workers, and the itinerary of a task unless that is ''."""

    def list_routes(self, done: RoutesCallback) -> None:
        """List the closed areas and the routes."""


class WorkerSurvey:
    """
    The newest answers.

    :param has_routes: whether the site has right of way.
    :ivar lent: whether a mission has the robot.
    :ivar closed: the floor that is closed, or that a lost robot holds.
    """

    def __init__(self, robot: str, port: SurveyPort, *, has_routes: bool) -> None:
        self.lent = False
        self.closed: tuple[FloorRectangle, ...] = ()
        self._robot = robot
        self._port = port
        self._has_routes = has_routes
        self._due_ns = 0

    def step(self, now_ns: int, load: str, unloaded: Callable[[str], None]) -> None:
        """
        Ask when it is due.

        :param load: the transport whose load the robot has picked up, or ''.
        :param unloaded: is called with that name if the log no longer has the load on the robot.
        """
        if now_ns < self._due_ns:
            return
        self._due_ns = now_ns + PERIOD_NS
        self._port.explain_work(load, partial(self._take_work, load, unloaded))
        if self._has_routes:
            self._port.list_routes(self._take_routes)

    def _take_work(
        self,
        load: str,
        unloaded: Callable[[str], None],
        workers: Iterable[WorkerSummary],
        itineraries: Iterable[Itinerary],
    ) -> None:
        self.lent = any(x.robot == self._robot and x.code == MISSION_CODE for x in workers)
        if load and not any(x.carried and x.carrier == self._robot for x in itineraries):
            unloaded(load)

    def _take_routes(self, areas: Iterable[ListedArea], routes: Iterable[ListedRoute]) -> None:
        closed = [FloorRectangle(*each.corners) for each in areas if not each.edge]
        for route in routes:
            if route.state == 'lost' and route.seconds >= LOST_S and route.robot != self._robot:
                closed += _held_floor(route)
        self.closed = tuple(closed)


def _held_floor(route: ListedRoute) -> Iterator[FloorRectangle]:
    """Yield a square around each held point. The clearance is between two centres."""
    half_m = route.clearance / 2
    for x_m, y_m in list(zip(route.x, route.y, strict=True))[: route.held + 1]:
        yield FloorRectangle(x_m - half_m, y_m - half_m, x_m + half_m, y_m + half_m)
