"""Asks the swarm what a worker cannot see itself: missions, the fate of its load, closed floor."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import Protocol

from swarm_consensus.core.base.geometry.types import point_to_mm
from swarm_consensus.core.base.units import SECOND, to_mm
from swarm_consensus.features.fleet.charging.protocol.presumption import OtherRoute
from swarm_consensus.features.fleet.site.blockages import Blockage, BlockageKind, BlockedFloor
from swarm_consensus.features.fleet.tasks.protocol.explainer import MISSION_CODE
from swarm_consensus.features.fleet.tasks.protocol.explanations import WorkerSummary
from swarm_consensus.features.fleet.tasks.protocol.itinerary import Itinerary

PERIOD_NS = 5 * SECOND
# A robot that has been lost for this long blocks its floor. One that restarts is back sooner.
LOST_S = 120.0


class ListedArea(Protocol):
    """The fields of msg/ClosedArea.msg that matter here."""

    @property
    def name(self) -> str: ...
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
    :ivar blocked: the floor that is closed, or that a lost robot holds; None if there is none.
    :ivar routes: those of the other robots; None before the first answer.
    """

    def __init__(self, robot: str, port: SurveyPort, *, has_routes: bool) -> None:
        self.lent = False
        self.blocked: BlockedFloor | None = None
        self.routes: tuple[OtherRoute, ...] | None = None if has_routes else ()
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
        blockages = [_closed_floor(each) for each in areas]
        clearance_mm = 0
        others = []
        for route in routes:
            if route.robot == self._robot:
                clearance_mm = to_mm(route.clearance)
                continue
            points = tuple(zip(route.x, route.y, strict=True))
            others.append(OtherRoute(route.robot, points, route.clearance, route.state == 'lost'))
            if route.state in ('lost', 'conflict') and route.seconds >= LOST_S:
                blockages.append(_held_floor(route))
        self.routes = tuple(others)
        self.blocked = BlockedFloor(tuple(blockages), clearance_mm) if blockages else None


def _closed_floor(area: ListedArea) -> Blockage:
    x_a, y_a, x_b, y_b = area.corners
    kind = BlockageKind.EDGE if area.edge else BlockageKind.AREA
    return Blockage(kind, area.name, (point_to_mm((x_a, y_a)), point_to_mm((x_b, y_b))))


def _held_floor(route: ListedRoute) -> Blockage:
    points = tuple(map(point_to_mm, zip(route.x, route.y, strict=True)))
    held = points[: route.held + 1]
    return Blockage(BlockageKind.ROBOT, route.robot, held, to_mm(route.clearance))
