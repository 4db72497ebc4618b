"""Why a robot that has work stands, according to the route table."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from swarm_consensus.core.base.geometry.types import point_to_metres
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView
from swarm_consensus.features.fleet.routes.route_states import observe_route
from swarm_consensus.features.fleet.routes.standstills import Standstills, next_step_s
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.distances import fleet_distances

# A robot may stand this long to plan, to turn or to let a person pass.
BLOCKED_S = 10.0

_DOES_NOT_MOVE = 'it has right of way, but does not move'
# Why a robot cannot drive by itself, keyed by the state of its route.
_HINDRANCES = {
    'lost': 'it no longer reports its position',
    'manual': 'it is driven by hand',
    'conflict': 'it holds the same floor as another robot',
}


class WaitChain(NamedTuple):
    """The robots for which one waits, and the robot at the root of that wait."""

    ahead: tuple[str, ...]
    root: str


class RobotWaits:
    """Explains the present version of the table."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._state = with_tasks(core.state)
        self._view: RouteView = core.state.of(RouteTable).view
        self._standstills = core.shared(Standstills)
        self._awaited_by_robot: dict[str, tuple[str, ...]] = {}

    def is_halted(self, robot: str) -> bool:
        """Return whether a robot may not drive at all: another is too near, or may be anywhere."""
        view = self._view
        route = view.routes.get(robot)
        return bool(view.unlocated() or view.unconfirmed() or (route and route.conflicts))

    def chain(self, robot: str) -> WaitChain | None:
        """Return for whom a robot waits. Of several roots, that which has stood longest counts."""
        ahead = self._awaited(robot)
        if not ahead:
            return None
        reached = _closure(ahead, self._awaited) - {robot}
        # Robots without a route may ask each other to make way, so there need not be a root.
        roots = [each for each in reached if not self._awaited(each)] or ahead
        return WaitChain(ahead, max(sorted(roots), key=self._standstills.stood_s))

    def hindrance(self, robot: str) -> str:
        """Return why a robot cannot drive by itself, or ''."""
        route = self._view.routes.get(robot)
        return '' if route is None else _HINDRANCES.get(observe_route(self._view, route).state, '')

    def stays(self, robot: str) -> bool:
        """Return whether a robot has stood long enough to count as a blockage."""
        route = self._view.routes.get(robot)
        return route is not None and self._standstills.takes_place(route)

    def blockage(self, robot: str, record: TaskRecord) -> str:
        """Return why the holder of a task stands, if it waits for no robot; '' if it does not."""
        route = self._view.routes.get(robot)
        if route is None:
            return ''
        if hindrance := self.hindrance(robot):
            return hindrance
        step_s = (self._state.keyvalue.leases.time_ms - record.changed_ms) / MS_PER_S
        stood_s = min(step_s, self._standstills.stood_s(robot))
        if route.is_at_goal or stood_s < BLOCKED_S + next_step_s(route):
            return ''
        if route.reached < route.held:
            return _DOES_NOT_MOVE
        return self._obstruction(route, record) or 'it has no route'

    def errand_blockage(self, robot: str) -> str:
        """Return the same as `blockage` for a robot that drives without a task."""
        route = self._view.routes.get(robot)
        if route is None or route.is_at_goal:
            return ''
        if self._standstills.stood_s(robot) < BLOCKED_S + next_step_s(route):
            return ''
        if route.reached < route.held:
            return _DOES_NOT_MOVE
        # The robot may have stood for long before its drive, and is then about to get a route.
        return 'it has no route, and floor is closed' if self._view.closures else ''

    def _obstruction(self, route: RobotRoute, record: TaskRecord) -> str:
        row = self._state.roster.rows.get(route.robot)
        if row is None or row.description.worker is None:
            return ''
        x_m, y_m = point_to_metres(route.points[route.reached])
        worker = replace(row.description.worker, x_m=x_m, y_m=y_m)
        obstruction = fleet_distances(self._core).obstruction(worker, record.task)
        return '' if obstruction is None else obstruction.text

    def _awaited(self, robot: str) -> tuple[str, ...]:
        if robot not in self._awaited_by_robot:
            self._awaited_by_robot[robot] = self._find_awaited(robot)
        return self._awaited_by_robot[robot]

    def _find_awaited(self, robot: str) -> tuple[str, ...]:
        view = self._view
        route = view.routes.get(robot)
        if route is None:
            return ()
        observed = observe_route(view, route)
        if observed.state not in _HINDRANCES and (anywhere := view.unconfirmed()):
            return () if robot in anywhere else anywhere
        return observed.waits_for if observed.state == 'waiting' else ()


def _closure(first: tuple[str, ...], awaited: Callable[[str], tuple[str, ...]]) -> set[str]:
    """Return some robots, and all those for which they wait, directly or not."""
    found = set(first)
    pending = list(first)
    while pending:
        further = set(awaited(pending.pop())) - found
        found |= further
        pending += further
    return found
