"""
How wide the floor is that one robot holds. Clearances are in mm.

The *leeway* is how far the robot's true centre may be from the line that it holds:

    leeway    = tracking error + localization error
    clearance = 2 x (radius + leeway)

The table keeps two robots the larger of their clearances apart, which covers both leeways. Walls
are left to the controller, whose costmap does not depend on the localization.
"""

from __future__ import annotations

import math

from swarm_consensus.core.base.geometry.types import PointMm
from swarm_consensus.core.base.geometry.uncertainty import error_m
from swarm_consensus.core.base.units import to_metres, to_mm
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.routes.protocol.operations import CLEARANCE_MAX_MM
from swarm_consensus.features.fleet.site.settings import MARGIN_MIN_M

# A clearance differs from the site's by a multiple of this, so the planner needs few caches.
STEP_MM = 100
# A robot stops to widen its floor, so it claims for this multiple of its recent deviation.
HEADROOM = 1.15
# The memory of a large deviation fades over this driven distance.
MEMORY_MM = 100_000


@value
class ClearanceRule:
    """
    Converts between deviations, leeways and clearances.

    :param site_mm: the clearance that the site's graph is made for; `site_leeway_m` is its leeway.
    :param least_leeway_m: the leeway of a robot whose localization needs less.
    :param tracking_m: how far the controller leaves its path.
    """

    site_mm: int
    site_leeway_m: float
    least_leeway_m: float
    tracking_m: float

    def for_deviation(self, deviation_m: float) -> int:
        """Return the clearance for a deviation. 0 means unknown, and gets that of the site."""
        if not deviation_m:
            return self.site_mm
        return self.for_leeway(max(self.least_leeway_m, self.tracking_m + error_m(deviation_m)))

    def for_leeway(self, leeway_m: float) -> int:
        """Return the smallest clearance that has a leeway."""
        steps = math.ceil(to_mm(2 * (leeway_m - self.site_leeway_m)) / STEP_MM)
        return min(self.site_mm + steps * STEP_MM, CLEARANCE_MAX_MM)

    def within(self, room_mm: int) -> int:
        """Return the largest clearance that a distance to another robot allows."""
        return self.site_mm + (room_mm - self.site_mm) // STEP_MM * STEP_MM

    def leeway_m(self, clearance_mm: int) -> float:
        """Return the leeway of a clearance."""
        return self.site_leeway_m + to_metres(clearance_mm - self.site_mm) / 2


class RobotClearance:
    """
    The clearances of one robot: least_mm <= needed_mm <= wanted_mm.

    :ivar needed_mm: what its present deviation needs.
    :ivar wanted_mm: what it claims if there is room.
    """

    def __init__(self, rule: ClearanceRule) -> None:
        self.rule = rule
        self.needed_mm = rule.site_mm
        self.wanted_mm = rule.site_mm
        self.deviation_m = 0.0
        # The largest recent deviation, and the position at which it was last updated.
        self._peak_m = 0.0
        self._at: PointMm | None = None

    @property
    def least_mm(self) -> int:
        """What the robot claims if another robot is too near to part, which is a conflict."""
        return min(self.needed_mm, self.rule.site_mm)

    def parting_mm(self, held_mm: int | None) -> int:
        """
        Return the narrowest clearance with which the robot may drive away from a neighbour.

        :param held_mm: the clearance with which it already holds its place, if it does. It has not
            come nearer to any robot since that was enough.
        """
        rule = self.rule
        enough_mm = self.least_mm if held_mm is None else held_mm
        if self.deviation_m:
            enough_mm = min(enough_mm, rule.for_leeway(rule.tracking_m + error_m(self.deviation_m)))
        return min(self.least_mm, max(rule.for_leeway(MARGIN_MIN_M / 2), enough_mm))

    def observe(self, at: PointMm, deviation_m: float) -> None:
        """Take a position and its standard deviation."""
        rule = self.rule
        way_mm = math.dist(at, self._at or at)
        self._at = at
        self.deviation_m = deviation_m
        self._peak_m = max(deviation_m, self._peak_m * math.exp(-way_mm / MEMORY_MM))
        self.needed_mm = rule.for_deviation(deviation_m)
        wanted_mm = rule.for_deviation(HEADROOM * self._peak_m)
        if rule.for_deviation(self._peak_m) <= rule.site_mm:
            # Headroom above the site's clearance would block the neighbouring lane.
            wanted_mm = min(wanted_mm, rule.site_mm)
        self.wanted_mm = max(self.needed_mm, wanted_mm)

    def fitting_mm(self, room_mm: int) -> int:
        """Return the clearance to claim at a distance from the nearest robot."""
        return max(self.least_mm, min(self.wanted_mm, self.rule.within(room_mm)))
