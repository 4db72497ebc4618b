"""Derives the listing and the findings from the route table."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.findings import and_more, first_seen
from swarm_consensus.features.routes.fitness import pose_findings
from swarm_consensus.features.routes.listing import ClosedArea, RouteListResponse, RouteState
from swarm_consensus.features.routes.messages import RoutePose
from swarm_consensus.features.routes.protocol.parking import owners_near, wanted_steps
from swarm_consensus.features.routes.protocol.view import RobotRoute, RouteView
from swarm_consensus.features.site.settings import SiteSettings

NEAR_M = 5.0
# How long a cause must last until it is reported.
CONFLICT_S, CLOSED_OFF_S, INACTIVE_S, UNFIT_S = 4, 10, 30, 4
_TIMED = ('waiting', 'lost', 'conflict')


class RouteMonitor:
    """Observes the table; times are those of this robot, in steps of the findings' period."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._locations = core.config.of(SiteSettings).named()
        self._since_ns: dict[tuple[object, ...], int] = {}
        self._unfit_ns: dict[str, int] = {}
        self._waited_ns: Counter[str] = Counter()
        self._observed_ns = core.now_ns

    def listing(self, key: int, view: RouteView, inactive: str, now_ns: int) -> RouteListResponse:
        """Return all routes and closed areas; `inactive` is why right of way is not in force."""
        status, reason = Status.REFUSED if inactive else Status.DECIDED, inactive
        if not inactive and not self._core.raft.has_quorum:
            status, reason = Status.NO_QUORUM, 'this robot has no quorum; it may be out of date'
        routes = tuple(self._described(view, x, now_ns) for x in _observed(view))
        areas = [
            ClosedArea(name, not x.area, tuple(mm / 1000 for mm in (*x.a, *x.b)), x.reason)
            for name, x in sorted(view.closures.items())
        ]
        index = self._core.state.index
        return RouteListResponse(key, status, reason, index, routes, tuple(areas), view.manual)

    def waits_at(self, view: RouteView, robot: str, others: tuple[str, ...]) -> str:
        """Return the location next to the floor for which a robot waits, or ''."""
        route, other = view.routes.get(robot), view.routes.get(others[0]) if others else None
        if not (route and other) or other.unconfirmed or other.robot in view.unlocated():
            return ''
        if route.held + 1 < len(route.points):
            return self._near(route.points[route.held + 1])
        return self._near(other.points[other.held])

    def findings(
        self, view: RouteView, inactive: str, closed_off: bool, now_ns: int
    ) -> Iterator[Finding]:
        """Yield the findings; `closed_off` is whether closures keep this robot from its goal."""
        observed = _observed(view)
        keys = [_key(x, state) for x, state, _ in observed if state in _TIMED]
        for key in keys:
            if key[1] == 'waiting' and key in self._since_ns:
                self._waited_ns[str(key[0])] += now_ns - self._observed_ns
        self._observed_ns = now_ns
        if self._core.raft.has_quorum:
            keys += [(x,) for x, why in (('inactive', inactive), ('closed', closed_off)) if why]
        self._since_ns = first_seen(self._since_ns, keys, now_ns)
        if self._seconds(('inactive',), now_ns) >= INACTIVE_S:
            text = f'right of way is configured, but not in force: {inactive}'
            yield Finding('right-of-way-inactive', text, 'update all robots; remove `format_max`')
        if self._seconds(('closed',), now_ns) >= CLOSED_OFF_S:
            fix = '`swarm routes` lists the closed areas; reopen one, or cancel the goal'
            yield Finding(
                'goal-closed-off', 'closed floor leaves the robot no way to its goal', fix
            )
        if unlocated := view.unlocated():
            text = f'{unlocated[0]} is driven by hand, and its position is unknown; all robots wait'
            fix = f'localize it, or remove it and run `swarm routes clear {unlocated[0]}`'
            yield Finding('robot-lost', text, fix, shared=True)
        elif lost := [each for each in observed if each[1] == 'lost']:
            yield self._lost(view, lost, observed, now_ns)
        conflicts = [self._described(view, x, now_ns) for x in observed if x[1] == 'conflict']
        if first := next((each for each in conflicts if each.seconds >= CONFLICT_S), None):
            text = (
                f'{first.robot} and {", ".join(first.waits_for)} hold the same floor {first.place}'
            )
            fix = 'neither drives; check their localization, or move one away by hand'
            yield Finding('floor-conflict', text, fix, Severity.ERROR, shared=True)

    def fitness(self, pose: RoutePose | None, now_ns: int) -> list[Finding]:
        """Return the lasting findings about this robot's pose."""
        site = self._core.config.of(SiteSettings).site
        found = list(pose_findings(site, pose)) if site and pose else []
        self._unfit_ns = first_seen(self._unfit_ns, [each.code for each in found], now_ns)
        return [each for each in found if now_ns - self._unfit_ns[each.code] >= UNFIT_S * SECOND]

    def _lost(
        self, view: RouteView, lost: list[_Observed], observed: list[_Observed], now_ns: int
    ) -> Finding:
        worst = max(lost, key=lambda x: (x[0].unconfirmed, len(_queue(x[0].robot, observed))))
        robot, place = worst[0].robot, self._described(view, worst, now_ns).place
        waiting = ', '.join(_queue(robot, observed)) or 'no robot'
        effect = f'blocks the floor {place}; waiting: {waiting}'
        if worst[0].unconfirmed:
            effect = 'may be anywhere since the restore or recovery; all robots wait'
        text = f'{robot} no longer reports, and {effect}' + and_more(len(lost), 'lost robot')
        fix = f'bring it back, or remove it and run `swarm routes clear {robot}`'
        return Finding('robot-lost', text, fix, shared=True)

    def _seconds(self, key: tuple[object, ...], now_ns: int) -> float:
        return (now_ns - self._since_ns.get(key, now_ns)) / SECOND

    def _near(self, at: tuple[int, int]) -> str:
        away = ((math.dist(x.point, (at[0] / 1000, at[1] / 1000)), x.name) for x in self._locations)
        distance, near = min(away, default=(0.0, ''))
        return near if distance <= NEAR_M else ''

    def _described(self, view: RouteView, observed: _Observed, now_ns: int) -> RouteState:
        route, state, waits_for = observed
        points = [(x / 1000, y / 1000) for x, y in route.points[route.reached :]]
        held, goal = route.held - route.reached, route.goal - route.reached
        return RouteState(
            route.robot,
            state,
            tuple(x for x, _ in points),
            tuple(y for _, y in points),
            held,
            goal if 0 < goal < len(points) or (goal == 0 and route.paused) else -1,
            route.clearance / 1000,
            self._near(route.points[route.held]),
            waits_for,
            self._seconds(_key(route, state), now_ns),
            self.waits_at(view, route.robot, waits_for),
            self._waited_ns[route.robot] / SECOND,
        )


# A route, its state, and the robots that it waits for.
_Observed = tuple[RobotRoute, str, tuple[str, ...]]


def _key(route: RobotRoute, state: str) -> tuple[object, ...]:
    """Return what stays the same during one wait, also if the robot plans again."""
    return route.robot, state, route.points[route.reached]


def _observed(view: RouteView) -> list[_Observed]:
    found: list[_Observed] = []
    for robot, route in sorted(view.routes.items()):
        if route.lost:
            found.append((route, 'lost', ()))
        elif robot in view.manual:
            found.append((route, 'manual', ()))
        elif route.conflicts:
            passing = set(route.conflicts) <= set(view.manual)
            found.append((route, 'waiting' if passing else 'conflict', tuple(route.conflicts)))
        elif view.unlocated():
            found.append((route, 'waiting', view.unlocated()))
        elif route.paused and route.reached == route.goal:
            found.append((route, 'at_goal', ()))
        elif route.reached < route.held:
            found.append((route, 'driving', ()))
        else:
            others = tuple(sorted({*view.waiting_for(robot), *_in_the_way(view, route)}))
            found.append((route, 'waiting' if others or route.wanted else 'idle', others))
    return found


def _in_the_way(view: RouteView, route: RobotRoute) -> tuple[str, ...]:
    """Return the robots whose routes end on the path that a robot without a route wants."""
    steps = [
        (other, step)
        for other in (view.routes.values() if route.wanted else ())
        if other is not route and other.held == len(other.points) - 1
        for step in wanted_steps(other.points[other.reached :])
    ]
    return owners_near(steps, wanted_steps(route.wanted), route.clearance)


def _queue(robot: str, observed: list[_Observed]) -> list[str]:
    """Return the robots that wait for one, directly or behind another."""
    found = [robot]
    for ahead in found:
        found += [x.robot for x, _, others in observed if ahead in others and x.robot not in found]
    return sorted(found[1:])
