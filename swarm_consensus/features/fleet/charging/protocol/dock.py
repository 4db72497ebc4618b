"""
Whether a robot may be in a dock, from its pose, its battery and the answers of the dock.

No answer settles that alone. A restarted server says "not docked" of a robot that is, and a Create
3 refuses to undock one that is not. In doubt the robot is docked.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from enum import Enum, auto
import math

from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.errand import ChargerDock
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd, EndCallback
from swarm_consensus.features.fleet.driving.protocol.dock_odometry import DockArea
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.site.locations import Location

# A dock is at most this far from its charger's location.
DOCKED_M = 1.5
# A robot that is this far from the location was taken away.
AWAY_M = 2 * DOCKED_M
# A docked robot is at most this far beside the line to its dock, by its localization.
BESIDE_M = 0.5
# A robot that has undocked has moved by this much.
MOVED_M = 0.05
# A position that changes by this much more than the odometry is a new localization.
JUMP_M = 0.5


def dock_areas(locations: Iterable[Location], dock_m: float) -> list[DockArea]:
    """Return the area of each charger; `dock_m` is the setting `site.dock_distance`."""
    return [
        DockArea(location.ahead(dock_m / 2), abs(dock_m) / 2 + BESIDE_M)
        if dock_m and location.heading is not None
        else DockArea(location.point, DOCKED_M)
        for location in locations
        if location.charger
    ]


class DockPlace(Enum):
    """What the pose alone says."""

    INSIDE = auto()
    OUTSIDE = auto()
    # Without `site.dock_distance`, the dock may be anywhere near the location.
    UNSURE = auto()


class UndockAnswer(Enum):
    """How a call to undock has ended."""

    DONE = auto()
    REFUSED = auto()
    # No active server has answered, or the call was cancelled.
    MISSING = auto()


class DockBelief:
    """
    Calls the dock, and keeps the belief.

    :param dock_m: the setting `site.dock_distance`.
    :ivar charger: the charger in whose dock the robot may be; None if it is in none.
    :ivar answer: the answer to the last call, if that was to undock.
    """

    def __init__(self, dock: ChargerDock, gauge: BatteryGauge, dock_m: float) -> None:
        self.charger: Location | None = None
        self.answer: UndockAnswer | None = None
        self._dock = dock
        self._gauge = gauge
        self._dock_m = dock_m
        self._is_calling = False
        # The pose at which docking has succeeded, until the robot has left.
        self._docked_at: RobotLocation | None = None
        self._had_power = False
        # The last known pose, and the one at which the last call began.
        self._at: RobotLocation | None = None
        self._called_at: RobotLocation | None = None

    @property
    def is_calling(self) -> bool:
        """Whether a call to dock or undock is in progress."""
        return self._is_calling

    @property
    def has_evidence(self) -> bool:
        """Whether anything shows that the robot is docked, besides being near a charger."""
        if self.charger is None:
            return False
        is_inside = self._place(self.charger) is DockPlace.INSIDE
        return is_inside or self._docked_at is not None or self._gauge.has_power

    def observe(self, at: RobotLocation, near: Location | None) -> None:
        """Update the belief; `near` is the charger within DOCKED_M, if there is one."""
        has_power = self._gauge.has_power
        # A robot may be switched on in a dock, be localized there, or be pushed into one.
        has_appeared = self._has_jumped(at) or (has_power and not self._had_power)
        self._had_power = has_power
        self._at = at
        if self._has_backed_out(at):
            self._docked_at = None
        if self.charger is None and has_appeared:
            self.charger = near
        if self.charger is not None and not self._is_calling and self._has_left(self.charger, at):
            self.charger = None
            self.answer = None
            self._docked_at = None

    def dock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        """Start docking, and return the function that cancels it."""

        def ended(end: CallEnd, reason: str) -> None:
            self._is_calling = False
            if end is CallEnd.SUCCEEDED:
                self._docked_at = self._at
            told(end, reason)

        self._begin_call(charger)
        return self._dock.dock(charger, ended)

    def undock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        """Start undocking, and return the function that cancels it."""

        def ended(end: CallEnd, reason: str) -> None:
            self._is_calling = False
            self.answer = self._answer_of(end)
            told(end, reason)

        self._begin_call(charger)
        return self._dock.undock(charger, ended)

    def _begin_call(self, charger: Location) -> None:
        self.charger = charger
        self.answer = None
        self._is_calling = True
        self._called_at = self._at

    def _answer_of(self, end: CallEnd) -> UndockAnswer:
        if end is CallEnd.SUCCEEDED:
            return UndockAnswer.DONE
        # Nav2's server rejects a goal only while it is inactive.
        refuses = end is CallEnd.REJECTED and self._gauge.settings.docking != 'nav2'
        return UndockAnswer.REFUSED if refuses or end is CallEnd.ABORTED else UndockAnswer.MISSING

    def _has_jumped(self, at: RobotLocation) -> bool:
        before = self._at
        if before is None:
            return True
        on_map_m = math.dist((before.x_m, before.y_m), (at.x_m, at.y_m))
        return on_map_m > _driven_m(before, at) + JUMP_M

    def _has_backed_out(self, at: RobotLocation) -> bool:
        """Return whether the odometry shows that the robot has room to turn since it docked."""
        needed_m = abs(self._dock_m) - self._gauge.settings.dock_turn_distance
        if self._docked_at is None or needed_m <= 0.0:
            return False
        return _driven_m(self._docked_at, at) > max(needed_m, MOVED_M)

    def _has_left(self, charger: Location, at: RobotLocation) -> bool:
        if math.dist((at.x_m, at.y_m), charger.point) > AWAY_M:
            return True
        place = self._place(charger)
        if self.answer is UndockAnswer.DONE:
            has_moved = self._called_at is None or _driven_m(self._called_at, at) > MOVED_M
            return has_moved or place is not DockPlace.INSIDE or not self._dock.undocks
        if self.has_evidence:
            return False
        return place is DockPlace.OUTSIDE or self.answer is UndockAnswer.REFUSED

    def _place(self, charger: Location) -> DockPlace:
        if self._at is None or charger.heading is None:
            return DockPlace.UNSURE
        ahead_m, left_m = charger.relative((self._at.x_m, self._at.y_m))
        depth_m = -ahead_m if self._dock_m < 0.0 else ahead_m
        turn_m = self._gauge.settings.dock_turn_distance
        if depth_m > turn_m and abs(left_m) <= BESIDE_M:
            return DockPlace.INSIDE
        return DockPlace.OUTSIDE if abs(self._dock_m) > turn_m else DockPlace.UNSURE


def _driven_m(before: RobotLocation, after: RobotLocation) -> float:
    return math.dist(before.smooth[:2], after.smooth[:2])
