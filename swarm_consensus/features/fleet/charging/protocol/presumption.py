"""
The pose of a robot that has started in its dock with its lidar off, and so has no localization.

The robot stores its pose while it is in a dock. It presumes that pose again if its battery
charges and the charger's key still names it. A site's only dock needs no stored pose.

Nothing shows whether the robot was carried into another dock while it was off. So the pose serves
only to undock, and the robot waits with that while another one has a route at any other dock.
If the first localization then contradicts the pose, one of them is wrong, and the robot stands.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import pairwise
import math

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.charging.protocol.battery import BatteryGauge
from swarm_consensus.features.fleet.charging.protocol.board import (
    HOLDERS,
    ROBOTS,
    ChargeEntry,
    ChargerBoard,
)
from swarm_consensus.features.fleet.charging.protocol.dock import (
    MOVED_M,
    DockBelief,
    UndockAnswer,
    dock_areas,
)
from swarm_consensus.features.fleet.driving.protocol.dock_odometry import continued_pose
from swarm_consensus.features.fleet.driving.protocol.motion import RobotLocation
from swarm_consensus.features.fleet.site.locations import Location

# The lidar must be off, and the pose unknown, for this long. The battery's status lags by less.
SILENT_NS = 5 * SECOND
# Two poses agree within these limits.
AGREE_M = 0.3
AGREE_RAD = 0.5
# AMCL applies its initial pose to its first scan, wherever the robot is by then.
DISPUTED = (
    'its first localization does not fit its way out of the dock; give the localization the true '
    'pose, or restart nav_worker if it has that'
)


@value
class OtherRoute:
    """What is left of another robot's route, and the distance that other robots keep from it."""

    robot: str
    points: tuple[Point, ...]
    clearance_m: float
    is_lost: bool


class DockPresumption:
    """
    Call `step` periodically, and store `kept` in the robot's entry.

    :param dock_m: the setting `site.dock_distance`.
    :ivar pose: the presumed pose in the dock, until the localization gives one; otherwise None.
    :ivar doubt: why a robot whose lidar is off has no pose, or ''.
    :ivar obstacle: why the robot must not begin to move on the pose that it has, or ''.
    """

    def __init__(
        self,
        chargers: Mapping[str, Location],
        board: ChargerBoard,
        *,
        gauge: BatteryGauge,
        dock: DockBelief,
        dock_m: float,
    ) -> None:
        self.pose: Pose | None = None
        self.doubt = ''
        self.obstacle = ''
        self._chargers = chargers
        self._areas = dict(zip(chargers, dock_areas(chargers.values(), dock_m), strict=True))
        self._board = board
        self._gauge = gauge
        self._dock = dock
        self._dock_m = dock_m
        # The pose in a dock, or () outside; None while the stored one stands.
        self._kept: Pose | tuple[()] | None = None
        # Since when the robot has had neither a pose nor scans.
        self._silent_ns: int | None = None
        self._was_refused = False
        # The pose of the last step, and a localization that has contradicted a presumed one.
        self._last: RobotLocation | None = None
        self._disputed: RobotLocation | None = None

    @property
    def kept(self) -> Pose | tuple[()]:
        """The pose in the dock that the robot is in, enters or leaves; otherwise ()."""
        if self._kept is not None:
            return self._kept
        own = self._board.entries.get(self._board.robot)
        return () if own is None else own.dock_pose

    def step(
        self,
        now_ns: int,
        at: RobotLocation | str,
        routes: Sequence[OtherRoute] | None,
        *,
        lidar_off: bool,
        is_settled: bool,
    ) -> None:
        """
        Update the poses.

        :param routes: those of the other robots; None while they are unknown.
        :param is_settled: whether the battery's status applies to the robot's present place.
        """
        self.doubt = ''
        self.obstacle = ''
        if isinstance(at, str):
            self._step_without_pose(now_ns, lidar_off=lidar_off)
            return
        self._silent_ns = None
        last = self._last
        self._last = at
        if not at.presumed:
            if last is not None and last.presumed and not _follows(last, at):
                self._disputed = at
            elif self._disputed is not None and not _follows(self._disputed, at):
                # The localization has got a new initial pose.
                self._disputed = None
            if self._disputed is not None and not self._dock.is_calling:
                self.obstacle = DISPUTED
            self.pose = None
            self._was_refused = False
            self._keep(at, is_settled=is_settled)
        elif self._is_refused():
            self.pose = None
            self._was_refused = True
        elif self._gauge.has_power and not self._dock.is_calling:
            self.obstacle = self._obstacle(self._charger_at(self.pose or ()), routes)

    def _obstacle(self, own: str, routes: Sequence[OtherRoute] | None) -> str:
        others = [name for name in self._chargers if name != own]
        if others and routes is None:
            return 'it has no localization, and does not know yet where the other robots drive'
        for name in others:
            if robot := self._robot_near(name, routes or ()):
                return (
                    'it has no localization, so it cannot rule out that it was carried to '
                    f'{name}; it undocks when {robot} keeps away from there'
                )
        return ''

    def _keep(self, at: RobotLocation, *, is_settled: bool) -> None:
        kept = self.kept
        if self._dock.charger is None:
            self._kept = ()
        elif is_settled and self._gauge.has_power:
            if not kept or math.dist(kept[:2], (at.x_m, at.y_m)) > MOVED_M:
                self._kept = round(at.x_m, 3), round(at.y_m, 3), round(at.yaw, 3)
        elif not kept:
            # The robot may be switched off as soon as it has docked.
            self._kept = self._nominal_pose(self._dock.charger)

    def _is_refused(self) -> bool:
        """Return whether the dock denies the pose. Nav2's server does so after each restart."""
        is_nav2 = self._gauge.settings.docking == 'nav2'
        return self._dock.answer is UndockAnswer.REFUSED and not is_nav2

    def _step_without_pose(self, now_ns: int, *, lidar_off: bool) -> None:
        if self._last is not None or not lidar_off:
            self._last = None
            self._silent_ns = None
            self.pose = None
        if not lidar_off:
            return
        if self._silent_ns is None:
            self._silent_ns = now_ns
        if now_ns - self._silent_ns < SILENT_NS:
            return
        found = self._presume()
        self.pose = None if isinstance(found, str) else found
        self.doubt = found if isinstance(found, str) else 'its odometry gives no pose'

    def _presume(self) -> Pose | str:
        """Return the pose in the dock, or why it is unknown."""
        if not self._gauge.has_power:
            return 'its battery does not report that it charges'
        if self._was_refused:
            return 'its dock has refused to undock it'
        board = self._board
        if board.read_ns is None:
            return 'it cannot read which charger it holds'
        name = self._charger_at(self.kept)
        pose = self.kept
        if board.holders.get(name) != board.robot:
            if len(self._chargers) > 1:
                return 'it was not switched off in the dock of a charger that it holds'
            [(name, charger)] = self._chargers.items()
            pose = self._nominal_pose(charger)
        if not pose:
            return f'the dock of {name} has no pose without a heading and site.dock_distance'
        other = self._occupant(name)
        return f'{other} is at {name}' if other else pose

    def _charger_at(self, pose: Pose | tuple[()]) -> str:
        """Return the charger in whose dock a pose is, or ''."""
        if not pose:
            return ''
        ways_m = {name: math.dist(pose[:2], area.centre) for name, area in self._areas.items()}
        nearest = min(ways_m, key=ways_m.__getitem__)
        return nearest if ways_m[nearest] <= self._areas[nearest].radius_m else ''

    def _occupant(self, name: str) -> str:
        """Return another robot that holds a charger, or has docked there since it was claimed."""
        board = self._board
        if (holder := board.holders.get(name, board.robot)) != board.robot:
            return holder
        for robot, entry in board.entries.items():
            is_newer = board.index(ROBOTS + robot) > board.index(HOLDERS + name)
            if robot != board.robot and is_newer and self._charger_at(entry.dock_pose) == name:
                return robot
        return ''

    def _robot_near(self, name: str, routes: Sequence[OtherRoute]) -> str:
        """Return a robot whose route is at a dock; '' if there is none, or if one charges there."""
        line = [self._chargers[name].ahead(share * self._dock_m) for share in (0.0, 0.5, 1.0)]
        found = ''
        for route in routes:
            entry = self._board.entries.get(route.robot, ChargeEntry())
            if entry.powered and self._charger_at(entry.dock_pose) == name:
                if not route.is_lost:
                    return ''
                # A robot that is off is still in that dock, or was taken away to make room.
            elif any(_distance_m(point, route.points) < route.clearance_m for point in line):
                found = route.robot
        return found

    def _nominal_pose(self, charger: Location) -> Pose | tuple[()]:
        """Return the pose of a docked robot by the site's settings; () if they give none."""
        if charger.heading is None or not self._dock_m:
            return ()
        return *charger.ahead(self._dock_m), charger.heading


def _follows(before: RobotLocation, after: RobotLocation) -> bool:
    """Return whether the odometry explains the change between two poses."""
    x_m, y_m, yaw = continued_pose(before, after.smooth)
    off_rad = abs(math.remainder(after.yaw - yaw, math.tau))
    return math.dist((x_m, y_m), (after.x_m, after.y_m)) <= AGREE_M and off_rad <= AGREE_RAD


def _distance_m(point: Point, path: Sequence[Point]) -> float:
    """Return the distance from a point to a path of one or more points."""
    ends = [complex(*each) - complex(*point) for each in path]
    nearest_m = abs(ends[0])
    for start, end in pairwise(ends):
        share = 0.0 if start == end else min(max((-start / (end - start)).real, 0.0), 1.0)
        nearest_m = min(nearest_m, abs(start + share * (end - start)))
    return nearest_m
