"""Where an agent's robot is: its position, whether it is at rest, and whether it is at a dock."""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum, auto
import math

from swarm_consensus.core.base.geometry.types import Point, PointMm, point_to_mm
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import nearest
from swarm_consensus.features.fleet.routes.protocol.operations import in_range_m
from swarm_consensus.features.fleet.site.locations import Location

# A robot is at rest if its position has stayed within the tolerance for this long.
REST_S = 1.0


class RobotPosition:
    """The robot's last position, and since when it has stood there."""

    def __init__(self, tolerance_mm: float) -> None:
        # A robot that is at most this far from a point or a path is on it.
        self.tolerance_mm = tolerance_mm
        # None while the position is unknown.
        self.point: PointMm | None = None
        # The robot has stayed within the tolerance of this point since `_rest_since_s`.
        self._rest_point: PointMm | None = None
        self._rest_since_s = 0.0

    def set(self, point: Point | None) -> None:
        """Take a position. One outside the range of the table counts as unknown."""
        if point is not None and in_range_m(*point):
            self.point = point_to_mm(point)
        else:
            self.point = None
            self.restart_rest()

    def is_near(self, point: PointMm) -> bool:
        """Return whether the position is known, and within the tolerance of a point."""
        return self.point is not None and math.dist(self.point, point) <= self.tolerance_mm

    def observe_rest(self, now_s: float) -> bool:
        """Update the time for which the robot has stood, and return whether it is at rest."""
        if self._rest_point is None or not self.is_near(self._rest_point):
            self._rest_point = self.point
            self._rest_since_s = now_s
        return now_s >= self._rest_since_s + REST_S

    def restart_rest(self) -> None:
        """Require a full REST_S from the next observation."""
        self._rest_point = None


@value
class DockLine:
    """The line on which a robot drives between a charger's location and its dock."""

    dock: PointMm
    charger: PointMm

    @property
    def points(self) -> tuple[PointMm, PointMm]:
        """The points of a claim of the line."""
        return self.dock, self.charger


def dock_lines(locations: Iterable[Location], dock_m: float) -> tuple[DockLine, ...]:
    """Return the lines of the chargers that have one; `dock_m` is `site.dock_distance`."""
    lines = [
        DockLine(dock=point_to_mm(each.ahead(dock_m)), charger=point_to_mm(each.point))
        for each in locations
        if each.charger
    ]
    return tuple(line for line in lines if line.dock != line.charger)


class DockStage(Enum):
    """How far a robot is with the line of the charger that is its goal."""

    AWAY = auto()  # The goal is no charger with a dock, or the robot has not arrived.
    WAITING = auto()  # The robot is at the charger's location, but does not hold the line.
    DOCKED = auto()  # The robot holds the line. It may move along it, but gets no path.


class DockLines:
    """The lines of the site's docks."""

    def __init__(self, lines: tuple[DockLine, ...]) -> None:
        self._lines = lines

    def under(self, at: PointMm, tolerance_mm: float) -> DockLine | None:
        """Return the line that a point is on."""
        for line in self._lines:
            if math.dist(at, nearest(at, line.points)) <= tolerance_mm:
                return line
        return None
