"""
Docks with a body and contacts, and the servers that drive a robot into them.

The servers have the habits of Nav2 1.4.2 and of a Create 3. Like those, they detect the dock, and
so steer by the true pose.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import deque
from collections.abc import Callable, Generator, Mapping
from dataclasses import dataclass
import math
from random import Random

from swarm_consensus.core.base.geometry.types import Point, Pose, bearing
from swarm_consensus.features.fleet.driving.protocol.calls import CallEnd, EndCallback
from swarm_consensus.features.fleet.routes.driving.legs import angle
from swarm_consensus.features.fleet.site.graph.outline import RobotOutline
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.nav2.course import Velocity, turn_rate
from swarm_consensus.simulation.nav2.model import REST

SPEED_MPS = 0.15
# A server considers a robot docked within this distance of the dock's pose.
DOCKED_M = 0.05
# The contacts touch within this distance of the dock's pose.
CONTACT_M = 0.08
# A robot that is this near the dock's pose touches its guides if it is this far off its direction.
GUIDES_M = 0.25
GUIDES_RAD = 0.6
# A server steers towards a point this far beyond the dock.
BEYOND_M = 0.02
# An approach that misses ends this far before the dock.
MISSED_M = 0.15
# A server gives up a motion that is not complete after this long.
MOTION_S = 30.0
# Nav2's server makes this many approaches within one goal.
NAV2_TRIES = 4
# Nav2's server waits this long for a detection of the dock.
DETECTION_S = 5.0
# A restarted server is absent for ABSENT_S, and then rejects goals for INACTIVE_S.
ABSENT_S = 8.0
INACTIVE_S = 6.0
CREATE3_BACK_M = 0.4
TURNED_RAD = 0.1

_Motion = Generator[Velocity, None, tuple[CallEnd, str]]


class ChargingDock:
    """
    The dock of one charger. It is a `FloorBody`, against which a docked robot stands.

    :param dock_m: the setting `site.dock_distance`.
    :ivar point: where the centre of a docked robot is.
    :ivar turns: how often a robot has turned against the guides.
    """

    def __init__(self, charger: Location, dock_m: float, radius_m: float) -> None:
        if charger.heading is None or dock_m <= 0.0:
            raise ValueError(
                f'simulation.dock needs a heading at {charger.name}, and a positive '
                'site.dock_distance'
            )
        self.charger = charger
        self.yaw = charger.heading
        self.dock_m = dock_m
        self.point = charger.ahead(dock_m)
        self.at: Pose = (*charger.ahead(dock_m + 2 * radius_m + DOCKED_M), self.yaw)
        self.radius_m = radius_m
        self.outline: RobotOutline | None = None
        self.turns = 0
        # The robots that stand on the contacts without touching them, and those that are crooked.
        self._missing: set[KinematicBody] = set()
        self._crooked: set[KinematicBody] = set()

    def distance_m(self, body: KinematicBody) -> float:
        """Return how far a robot is from being docked."""
        return math.dist(body.position, self.point)

    def miss(self, body: KinematicBody) -> None:
        """Give a robot no contact until it has left the dock."""
        self._missing.add(body)

    def touches(self, body: KinematicBody) -> bool:
        """Return whether a robot is on the contacts."""
        return self.distance_m(body) <= CONTACT_M and body not in self._missing

    def observe(self, body: KinematicBody) -> None:
        """Check a robot's pose."""
        if self.distance_m(body) > GUIDES_M:
            self._missing.discard(body)
            self._crooked.discard(body)
        elif angle(body.yaw, self.yaw) > GUIDES_RAD and body not in self._crooked:
            self._crooked.add(body)
            self.turns += 1


@dataclass(eq=False)
class _Goal:
    """A goal that a server has accepted."""

    motion: _Motion
    told: EndCallback


class DockServer(ABC):
    """
    The docking server of one robot; implements `ChargerDock`. It executes one goal after another.

    :param misses: the share of the approaches that miss.
    """

    undocks = True

    def __init__(
        self, body: KinematicBody, docks: Mapping[str, ChargingDock], misses: float, random: Random
    ) -> None:
        self._body = body
        self._docks = docks
        self._misses = misses
        self._random = random
        self._goals: deque[_Goal] = deque()
        self._now_s = 0.0
        self._restarted_s = -math.inf

    @property
    def has_goal(self) -> bool:
        """Whether it executes a goal."""
        return bool(self._goals)

    def dock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        return self._accept(_Goal(self._dock(self._docks[charger.name]), told))

    def undock(self, charger: Location, told: EndCallback) -> Callable[[], object]:
        return self._accept(_Goal(self._undock(self._docks[charger.name]), told))

    def restart(self, now_s: float) -> None:
        """Kill the server, and start it again."""
        self._restarted_s = now_s
        while self._goals:
            self._goals.popleft().told(CallEnd.LOST, '')

    def step(self, now_s: float) -> Velocity | None:
        """Return the velocity; None without a goal."""
        self._now_s = now_s
        if not self._goals:
            return None
        try:
            return next(self._goals[0].motion)
        except StopIteration as ended:
            self._goals.popleft().told(*ended.value)
            return REST

    @abstractmethod
    def _dock(self, dock: ChargingDock) -> _Motion:
        """Execute a goal to dock."""

    @abstractmethod
    def _undock(self, dock: ChargingDock) -> _Motion:
        """Execute a goal to undock."""

    def _accept(self, goal: _Goal) -> Callable[[], object]:
        def cancel() -> None:
            if goal in self._goals:
                self._goals.remove(goal)
                goal.told(CallEnd.CANCELLED, '')

        running_s = self._now_s - self._restarted_s
        if running_s < ABSENT_S:
            goal.told(CallEnd.ROBOT_FAULT, 'no server is available')
        elif running_s < ABSENT_S + INACTIVE_S:
            goal.told(CallEnd.REJECTED, '')
        else:
            self._goals.append(goal)
        return cancel

    def _move(
        self,
        is_done: Callable[[], bool],
        velocity: Callable[[], Velocity],
        limit_s: float = MOTION_S,
    ) -> Generator[Velocity, None, bool]:
        """Move until a condition holds, and return whether it did so in time."""
        end_s = self._now_s + limit_s
        while not is_done():
            if self._now_s > end_s:
                return False
            yield velocity()
        return True

    def _approach(self, dock: ChargingDock, within_m: float) -> Generator[Velocity, None, bool]:
        body = self._body

        def velocity() -> Velocity:
            aim = dock.charger.ahead(dock.dock_m + BEYOND_M)
            off_rad = math.remainder(bearing(body.position, aim) - body.yaw, math.tau)
            return SPEED_MPS * max(0.0, math.cos(off_rad)), turn_rate(off_rad)

        return self._move(lambda: dock.distance_m(body) <= within_m, velocity)

    def _back_out(self, distance_m: float) -> Generator[Velocity, None, bool]:
        body = self._body
        start = body.position
        return self._move(
            lambda: math.dist(body.position, start) >= distance_m, lambda: (-SPEED_MPS, 0.0)
        )


class Nav2DockServer(DockServer):
    """
    Nav2's server, which judges by the pose alone.

    A third of its misses each: it does not detect the dock, no approach gets there, or it succeeds
    without contact.
    """

    # The dock that this process has last detected.
    _known: Point | None = None

    def restart(self, now_s: float) -> None:
        super().restart(now_s)
        self._known = None

    def _is_docked(self) -> bool:
        return self._known is not None and math.dist(self._body.position, self._known) <= DOCKED_M

    def _dock(self, dock: ChargingDock) -> _Motion:
        if self._is_docked():
            return CallEnd.SUCCEEDED, ''
        luck = self._random.random()
        if luck < self._misses / 3:
            yield from self._stand(DETECTION_S)
            return CallEnd.ABORTED, 'Failed initial dock detection (error_code 904)'
        self._known = dock.point
        if luck < 2 * self._misses / 3:
            yield from self._try_in_vain(dock)
        elif (yield from self._approach(dock, DOCKED_M)):
            if luck < self._misses:
                dock.miss(self._body)
            return CallEnd.SUCCEEDED, ''
        return CallEnd.ABORTED, 'Timed out approaching dock (error_code 905)'

    def _try_in_vain(self, dock: ChargingDock) -> Generator[Velocity, None, None]:
        """Let each approach time out just before the dock, and back out in between."""
        for attempt in range(NAV2_TRIES):
            if attempt:
                yield from self._back_out(dock.dock_m - dock.distance_m(self._body))
            end_s = self._now_s + MOTION_S
            yield from self._approach(dock, MISSED_M)
            yield from self._stand(end_s - self._now_s)

    def _stand(self, duration_s: float) -> Generator[Velocity, None, bool]:
        return self._move(lambda: False, lambda: REST, duration_s)

    def _undock(self, dock: ChargingDock) -> _Motion:
        if not self._is_docked():
            return CallEnd.ABORTED, ''
        if (yield from self._back_out(dock.dock_m - DOCKED_M)):
            return CallEnd.SUCCEEDED, ''
        return CallEnd.ABORTED, 'Undocking timed out (error_code 905)'


class Create3DockServer(DockServer):
    """It judges by its contacts, refuses a goal that is met, and turns round after undocking."""

    def _dock(self, dock: ChargingDock) -> _Motion:
        if dock.touches(self._body):
            return CallEnd.REJECTED, ''
        misses = self._random.random() < self._misses
        has_arrived = yield from self._approach(dock, MISSED_M if misses else DOCKED_M)
        return CallEnd.SUCCEEDED if has_arrived and not misses else CallEnd.ABORTED, ''

    def _undock(self, dock: ChargingDock) -> _Motion:
        body = self._body
        if not dock.touches(body):
            return CallEnd.REJECTED, ''
        if not (yield from self._back_out(CREATE3_BACK_M)):
            return CallEnd.ABORTED, ''
        away = dock.yaw + math.pi
        yield from self._move(
            lambda: angle(body.yaw, away) < TURNED_RAD,
            lambda: (0.0, turn_rate(math.remainder(away - body.yaw, math.tau))),
        )
        return CallEnd.SUCCEEDED, ''


DOCK_SERVERS: dict[str, type[DockServer]] = {'nav2': Nav2DockServer, 'create3': Create3DockServer}
