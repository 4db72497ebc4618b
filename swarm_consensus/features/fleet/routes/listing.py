"""The routes and closed areas as operators see them: in metres, and with the names of places."""

from __future__ import annotations

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.feature_values import FeatureInput, FeatureOutput


def waiting_text(robots: tuple[str, ...], place: str) -> str:
    """Describe which robots one waits for, and where."""
    if not robots:
        return ''
    text = f'waits for {", ".join(robots)}'
    return f'{text} at {place}' if place else text


@value
class RouteState:
    """
    The route of one robot, from the last point that it has reached.

    :param state: driving, waiting, at_goal, idle, manual, conflict or lost.
    :param held: the robot holds the points up to this index.
    :param goal: index of the goal; -1 if none lies ahead.
    :param clearance: the distance that other robots keep from the held steps, m.
    :param near: the location next to the last held point; '' if none is near.
    :param waits_for: the robots that it waits for, or is in conflict with.
    :param seconds: how long it has been waiting, lost or in conflict, as the answering robot saw.
    :param waits_at: the location next to the floor that it waits for, or ''.
    :param waited: its total seconds of waiting since the answering robot started.
    """

    robot: str
    state: str
    x: tuple[float, ...]
    y: tuple[float, ...]
    held: int
    goal: int
    clearance: float
    near: str
    waits_for: tuple[str, ...]
    seconds: float
    waits_at: str = ''
    waited: float = 0.0

    @property
    def waiting(self) -> str:
        """Describe the wait, as in "waits for robot_3 at door_1"; '' if there is none."""
        return waiting_text(self.waits_for, self.waits_at)

    @property
    def place(self) -> str:
        """Describe the end of what the robot holds."""
        point = f'({self.x[self.held]:.1f}, {self.y[self.held]:.1f})'
        return f'near {self.near} {point}' if self.near else f'at {point}'


@value
class ClosedArea:
    """
    Floor through which no new route leads.

    :param edge: whether it is a blocked edge between two points, and not a rectangle.
    :param corners: x, y, x, y in metres.
    """

    name: str
    edge: bool
    corners: tuple[float, ...]
    why: str


@value
class RouteListRequest(FeatureInput):
    """Request to list the routes and closed areas."""

    key: int


@value
class RouteListResponse(FeatureOutput):
    """The lists, from this robot's replica; see srv/ListRoutes.srv."""

    key: int
    status: Status
    reason: str
    index: int = 0
    routes: tuple[RouteState, ...] = ()
    areas: tuple[ClosedArea, ...] = ()
    manual: tuple[str, ...] = ()
