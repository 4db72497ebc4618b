"""Derives the listing and the findings from the route table."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
import math

from swarm_consensus.core.base.geometry.types import PointMm, point_to_metres
from swarm_consensus.core.base.units import SECOND, to_metres
from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.health.finding import Finding, Severity
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.findings import and_more, first_seen
from swarm_consensus.core.loop.values.answers import local_status
from swarm_consensus.features.fleet.routes.finding_kinds import (
    FLOOR_CONFLICT,
    FLOOR_TOO_NARROW,
    ROBOT_LOST,
)
from swarm_consensus.features.fleet.routes.fitness import pose_findings
from swarm_consensus.features.fleet.routes.listing import ClosedArea, RouteListResponse, RouteState
from swarm_consensus.features.fleet.routes.messages import RoutePose
from swarm_consensus.features.fleet.routes.protocol.operations import FloorClosure
from swarm_consensus.features.fleet.routes.protocol.view import RouteView
from swarm_consensus.features.fleet.routes.route_states import ObservedRoute, observe_routes
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.locations import locations_of

# A location names a point up to this distance.
NEAR_M = 5.0
# Each cause is reported once it has lasted this long.
CONFLICT_S = 4
CRAMPED_S = 30
UNFIT_S = 4
# The states whose duration the listing shows.
_TIMED_STATES = ('waiting', 'lost', 'conflict')
# The value of `RouteState.goal` if no goal lies ahead.
_NO_GOAL = -1


@value
class _Episode:
    """Identifies one wait, loss or conflict of a robot, also if it plans again meanwhile."""

    robot: str
    state: str
    at: PointMm


def _episode_of(observed: ObservedRoute) -> _Episode:
    route = observed.route
    return _Episode(route.robot, observed.state, route.points[route.reached])


class RouteMonitor:
    """Observes the table; times are those of this robot, in steps of the findings' period."""

    def __init__(self, core: Core) -> None:
        self._core = core
        # The time at which each present episode was first observed.
        self._since_ns: dict[_Episode, int] = {}
        # The same for this robot's lack of room; None while it has room.
        self._cramped_since_ns: int | None = None
        # The same for each present finding about the pose, by its code.
        self._unfit_since_ns: dict[str, int] = {}
        # The total time that each robot has waited, up to `_observed_ns`.
        self._waited_ns: Counter[str] = Counter()
        self._observed_ns = core.boot.time_ns

    def listing(self, key: int, view: RouteView, inactive: str, now_ns: int) -> RouteListResponse:
        """Return all routes and closed areas; `inactive` is why right of way is not in force."""
        status, reason = local_status(self._core.raft.has_quorum)
        if inactive:
            status, reason = Status.REFUSED, inactive
        return RouteListResponse(
            key=key,
            status=status,
            reason=reason,
            index=self._core.state.index,
            routes=tuple(self._describe(view, each, now_ns) for each in observe_routes(view)),
            areas=tuple(_area_of(view.closures[name]) for name in sorted(view.closures)),
            manual=view.manual,
        )

    def waits_at(self, view: RouteView, robot: str, others: tuple[str, ...]) -> str:
        """Return the location next to the floor for which a robot waits, or ''."""
        route = view.routes.get(robot)
        other = view.routes.get(others[0]) if others else None
        if route is None or other is None:
            return ''
        if other.unconfirmed or other.robot in view.unlocated():
            return ''
        if route.held + 1 < len(route.points):
            return self.location_near(route.points[route.held + 1])
        return self.location_near(other.points[other.held])

    def findings(self, view: RouteView, now_ns: int, *, is_cramped: bool) -> Iterator[Finding]:
        """
        Yield the findings.

        :param is_cramped: whether other robots keep this one from claiming the floor that its
            uncertainty needs.
        """
        observed = observe_routes(view)
        self._update_times(observed, now_ns)
        # Without a quorum, this robot's copy of the log may be out of date.
        if not (is_cramped and self._core.raft.has_quorum):
            self._cramped_since_ns = None
        elif self._cramped_since_ns is None:
            self._cramped_since_ns = now_ns
        elif now_ns - self._cramped_since_ns >= CRAMPED_S * SECOND:
            text = 'the margin or an uncertain pose needs wider floor, and no way leads to room'
            fix = 'move a robot that it waits for, or improve its localization (nav2.md)'
            yield FLOOR_TOO_NARROW.finding(text, fix)
        if lost := self._lost_finding(view, observed, now_ns):
            yield lost
        if conflict := self._conflict_finding(view, observed, now_ns):
            yield conflict

    def fitness(self, pose: RoutePose | None, now_ns: int) -> list[Finding]:
        """Return the lasting findings about this robot's pose."""
        settings = self._core.config.of(SiteSettings)
        found = list(pose_findings(settings, pose, self._core.config.robot)) if pose else []
        since_ns = first_seen(self._unfit_since_ns, [each.code for each in found], now_ns)
        self._unfit_since_ns = since_ns
        return [each for each in found if now_ns - since_ns[each.code] >= UNFIT_S * SECOND]

    def _update_times(self, observed: list[ObservedRoute], now_ns: int) -> None:
        episodes = [_episode_of(each) for each in observed if each.state in _TIMED_STATES]
        for episode in episodes:
            if episode.state == 'waiting' and episode in self._since_ns:
                self._waited_ns[episode.robot] += now_ns - self._observed_ns
        self._observed_ns = now_ns
        self._since_ns = first_seen(self._since_ns, episodes, now_ns)

    def _duration_s(self, episode: _Episode, now_ns: int) -> float:
        return (now_ns - self._since_ns.get(episode, now_ns)) / SECOND

    def _lost_finding(
        self, view: RouteView, observed: list[ObservedRoute], now_ns: int
    ) -> Finding | None:
        """Return a finding about the lost robot that blocks the most others."""
        if unlocated := view.unlocated():
            text = f'{unlocated[0]} is driven by hand, and its position is unknown; all robots wait'
            fix = f'localize it, or remove it and run `swarm routes clear {unlocated[0]}`'
            return ROBOT_LOST.finding(text, fix, shared=True, about=unlocated[0])
        lost = [
            each
            for each in observed
            if each.state == 'lost' and not self._is_retired(each, observed)
        ]
        if not lost:
            return None
        worst = max(
            lost, key=lambda each: (each.route.unconfirmed, len(_queue(each.route.robot, observed)))
        )
        robot = worst.route.robot
        if worst.route.unconfirmed:
            effect = 'may be anywhere since the restore or recovery; all robots wait'
        else:
            place = self._describe(view, worst, now_ns).place
            waiting = ', '.join(_queue(robot, observed)) or 'no robot'
            effect = f'blocks the floor {place}; waiting: {waiting}'
        text = f'{robot} no longer reports, and {effect}' + and_more(len(lost), 'lost robot')
        fix = f'bring it back, or remove it and run `swarm routes clear {robot}`'
        return ROBOT_LOST.finding(text, fix, shared=True, about=robot)

    def _is_retired(self, lost: ObservedRoute, observed: list[ObservedRoute]) -> bool:
        """Return whether a robot was switched off out of service, and hinders no other."""
        robot = lost.route.robot
        hinders = lost.route.unconfirmed or _queue(robot, observed)
        return with_tasks(self._core.state).controls.may_be_off(robot) and not hinders

    def _conflict_finding(
        self, view: RouteView, observed: list[ObservedRoute], now_ns: int
    ) -> Finding | None:
        """Return a finding about the first conflict that lasts."""
        for each in observed:
            if (
                each.state == 'conflict'
                and self._duration_s(_episode_of(each), now_ns) >= CONFLICT_S
            ):
                others = ', '.join(each.waits_for)
                place = self._describe(view, each, now_ns).place
                text = f'{each.route.robot} and {others} hold the same floor {place}'
                fix = 'neither drives; check their localization, or move one away by hand'
                return FLOOR_CONFLICT.finding(
                    text, fix, Severity.ERROR, shared=True, about=each.route.robot
                )
        return None

    def location_near(self, at: PointMm) -> str:
        """Return the name of the nearest location, or '' if none is near."""
        point = point_to_metres(at)
        distances = ((math.dist(each.point, point), each.name) for each in locations_of(self._core))
        distance_m, name = min(distances, default=(math.inf, ''))
        return name if distance_m <= NEAR_M else ''

    def _describe(self, view: RouteView, observed: ObservedRoute, now_ns: int) -> RouteState:
        route = observed.route
        points = [point_to_metres(each) for each in route.points[route.reached :]]
        goal = route.goal - route.reached
        has_goal = 0 < goal < len(points) or (goal == 0 and route.paused)
        return RouteState(
            robot=route.robot,
            state=observed.state,
            x=tuple(x for x, _ in points),
            y=tuple(y for _, y in points),
            held=route.held - route.reached,
            goal=goal if has_goal else _NO_GOAL,
            clearance=to_metres(route.clearance),
            near=self.location_near(route.points[route.held]),
            waits_for=observed.waits_for,
            seconds=self._duration_s(_episode_of(observed), now_ns),
            waits_at=self.waits_at(view, route.robot, observed.waits_for),
            waited=self._waited_ns[route.robot] / SECOND,
        )


def _area_of(closure: FloorClosure) -> ClosedArea:
    corners = (*point_to_metres(closure.a), *point_to_metres(closure.b))
    return ClosedArea(closure.name, edge=not closure.area, corners=corners, why=closure.reason)


def _queue(robot: str, observed: list[ObservedRoute]) -> list[str]:
    """Return the robots that wait for one, directly or behind another."""
    found = {robot}
    pending = [robot]
    while pending:
        ahead = pending.pop()
        behind = {each.route.robot for each in observed if ahead in each.waits_for} - found
        found |= behind
        pending += behind
    return sorted(found - {robot})
