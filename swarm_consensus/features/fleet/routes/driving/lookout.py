"""
Uses the laser scan of a robot: for obstacles, and for walls that are in its way.

A held path keeps its distance from the walls of the map. If a wall blocks it nevertheless, the
localization is off, and AMCL does not improve while the robot stands. So the driver *sidesteps*: it
moves its paths away from the wall, and takes that as a correction of the pose. The correction may
be wrong, so it is reported as further uncertainty. It fades as the robot drives on.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
import math
from typing import NamedTuple

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.geometry.uncertainty import error_m
from swarm_consensus.features.fleet.routes.driving.scan import ObstacleFinder, PathView
from swarm_consensus.features.fleet.routes.driving.sightings import StandingThings
from swarm_consensus.features.fleet.routes.messages import (
    SIGHTING,
    Corners,
    ObstacleQuery,
    ObstacleReport,
)

# The maximum length of a sidestep. The assumed localization error limits it too.
SIDESTEP_MAX_M = 0.3
# It shrinks by this much for each metre that the robot drives.
FADE = 0.04
# A shorter change of position is noise, and does not shrink the sidestep.
DRIVEN_M = 0.1


class CorrectedPosition(NamedTuple):
    """A position that the sidestep has corrected, and the standard deviation to report with it."""

    position: Point
    uncertainty_m: float


class Lookout:
    """
    Reports obstacles, answers the runtime's queries about them, and keeps the sidestep.

    :ivar sidestep: the vector that is added to each path for the controller, in m.
    """

    def __init__(self, put: Callable[[ObstacleReport], None], finder: ObstacleFinder) -> None:
        self.sidestep: Point = (0.0, 0.0)
        self._put = put
        self._finder = finder
        self._things = StandingThings()
        # The open queries, by their name.
        self._queries: dict[str, ObstacleQuery] = {}
        # The arguments of the last `observe`.
        self._position: Point = (0.0, 0.0)
        self._deviation_m = 0.0
        # The position at which the sidestep was last set or reduced.
        self._faded_at = self._position

    def corrected(self, position: Point, deviation_m: float) -> CorrectedPosition:
        """Apply the sidestep to a position of the localization."""
        x_m, y_m = position
        dx_m, dy_m = self.sidestep
        return CorrectedPosition((x_m - dx_m, y_m - dy_m), deviation_m + math.hypot(dx_m, dy_m))

    def ask(self, query: ObstacleQuery) -> None:
        """Queue a query, for the next `observe`."""
        self._queries[query.name] = query

    def observe(self, position: Point, deviation_m: float) -> None:
        """Take the localization's position, and answer the queries whose floor the scan shows."""
        self._position = position
        self._deviation_m = deviation_m
        self._fade()
        while self._queries:
            name, query = self._queries.popitem()
            present = self._finder.is_present(query.corners, deviation_m)
            if present is not None:
                self._put(ObstacleReport(name, query.corners, present))

    def on_path(self, line: Sequence[Point]) -> PathView | None:
        """Return what the scan shows on a held path, or None without a scan."""
        return self._finder.on_path(self._moved(line), self._position, self._deviation_m)

    def look_ahead(self, now_ns: int, line: Sequence[Point]) -> None:
        """Report what stands on a held path or beyond it; the runtime knows if it is in the way."""
        if self._things.is_due(now_ns):
            standing = self._things.observe(now_ns, self._finder.things(self._deviation_m))
            for corners in self._finder.ahead(standing, self._moved(line), self._position):
                self._put(ObstacleReport(SIGHTING, corners))

    def report(self, corners: Corners) -> None:
        """Report a new obstacle that blocks the robot."""
        self._put(ObstacleReport('', corners))

    def choose_sidestep(self, line: Sequence[Point]) -> None:
        """Set the sidestep that gives a held path the most room."""
        limit_m = min(SIDESTEP_MAX_M, error_m(self._deviation_m))
        self.sidestep = self._finder.sidestep(line, self._position, limit_m) or (0.0, 0.0)
        self._faded_at = self._position

    def _moved(self, line: Sequence[Point]) -> list[Point]:
        dx_m, dy_m = self.sidestep
        return [(x_m + dx_m, y_m + dy_m) for x_m, y_m in line]

    def _fade(self) -> None:
        length_m = math.hypot(*self.sidestep)
        driven_m = math.dist(self._position, self._faded_at)
        if length_m and driven_m > DRIVEN_M:
            self._faded_at = self._position
            left_m = min(length_m - FADE * driven_m, error_m(self._deviation_m))
            share = max(0.0, left_m / length_m)
            dx_m, dy_m = self.sidestep
            self.sidestep = dx_m * share, dy_m * share
