"""
All decisions of one robot about its route. Times are seconds of a local clock.

The robot drives only on a route that it proposed during this boot. An operation whose outcome is
unknown may still be committed, so the path does not grow until the route has been replaced.
"""

from __future__ import annotations

from dataclasses import dataclass
import math
from random import Random
from typing import TYPE_CHECKING

from swarm_consensus.core.geometry.types import Point
from swarm_consensus.features.routes.protocol import operations as ops
from swarm_consensus.features.routes.protocol.agent_tracker import PathTracker, nearest
from swarm_consensus.features.routes.protocol.parking import can_claim, in_the_way
from swarm_consensus.features.routes.protocol.phase import RoutePhase as RoutePhase
from swarm_consensus.features.routes.protocol.plans import (
    FoundRoute,
    NoRoute,
    NoRouteReason,
    RouteQuery,
)

if TYPE_CHECKING:
    from swarm_consensus.features.routes.protocol.planner import RoutePlanner
    from swarm_consensus.features.routes.protocol.view import RobotRoute, RouteView

_Replacement = ops.ClaimFloor | ops.ProposeRoute | ops.YieldFloor

HEARTBEAT_S = 1.0
# A robot is at rest if its pose has stayed within the tolerance for this long.
REST_S = 1.0
# A released robot waits this long for its next goal before it parks.
LINGER_S = 1.0
# A robot without a goal stays this long in a corridor before it looks for a better spot.
CORRIDOR_S = 20.0
# A robot that holds fewer steps than AHEAD looks for a faster route at this interval. Each
# failure doubles it in a fleet above LARGE_FLEET, where more robots wait and a search costs more.
IMPROVE_S, LARGE_FLEET, GAIN_S, AHEAD = 2.0, 40, 2.0, 2
RETRY_S, RETRY_MAX_S, REFUSALS_MAX, SLOT_S = 0.5, 8.0, 10, 0.05
BLOCKED_MS = 30_000
_FINAL = NoRouteReason.UNREACHABLE, NoRouteReason.TOO_LONG
# A robot holds what it drives in this time. More floor would delay others when it stalls.
HORIZON_S, HORIZON_MIN_M = 2.0, 1.4
# Others keep this much further from a robot that is driven by hand, since its claim lags behind.
MANUAL_MM = 1000


@dataclass(frozen=True)
class AgentStatus:
    """A robot's phase, the robots that it waits for, and why it has no route."""

    phase: RoutePhase
    waits_for: tuple[str, ...] = ()
    reason: str = ''


@dataclass(frozen=True)
class Propose:
    """Propose an operation, and answer once with `on_result`. Ticket 0 needs no answer."""

    ticket: int
    operation: ops.RouteOperation


@dataclass(frozen=True)
class PlanWanted:
    """Plan against the view of this step, and answer once with `on_plan`."""

    ticket: int
    request: RouteQuery


@dataclass(frozen=True)
class SendProgress:
    """Send a report to the leader. It may be lost."""

    report: ops.RouteProgress


AgentEffect = Propose | PlanWanted | SendProgress


class RouteAgent:
    """
    Claims floor, obtains routes and follows the robot along them.

    :param random: must differ between boots.
    :param clearance: the distance in mm between the centres of two robots.
    :param tolerance: a robot that is more metres than this from its path is somewhere else.
        It has reached a point within half of that.
    :param docks: lines from a dock to its charger's location. A robot on one claims all of it.
    """

    def __init__(
        self,
        robot: str,
        planner: RoutePlanner,
        speed: float,
        random: Random,
        *,
        clearance: int,
        graph: str = '',
        tolerance: float = 0.1,
        docks: tuple[ops.Spots, ...] = (),
    ) -> None:
        self.robot, self.speed = robot, speed
        # The held points, also at rest; `path` has them only while the robot may drive.
        self.floor: tuple[Point, ...] = ()
        self.path: tuple[Point, ...] = ()
        self.due = 0.0
        self._planner, self._random = planner, random
        self._clearance, self._graph, self._tolerance = clearance, graph, tolerance * 1000
        self._now, self._changed, self._ticket = 0.0, 0.0, random.getrandbits(48)
        # Whether the robot is at the charger that is its goal, and holds the line to its dock.
        self._docks, self._docking, self._docked = docks, False, False
        self._view: RouteView | None = None
        self._effects: list[AgentEffect] = []
        self._pose: ops.Spot | None = None
        self._rest: tuple[ops.Spot, float] | None = None
        # The goal, the number of its request, and why it has no route.
        self._goal: Point | None = None
        self._work, self._order, self._ordered = 0.0, 1, math.inf
        self._failure: NoRoute | None = None
        self._wanted: ops.Spots = ()
        # The route in the table; the request that it serves, and the index of that goal.
        self._id: int | None = None
        self._tracker: PathTracker | None = None
        self._serves, self._stop, self._onward = 0, 0, False
        # The start, request and goal index of each proposal that may yet be committed, by tag.
        self._proposed: dict[int, tuple[int, int, int]] = {}
        # The ticket that awaits an answer, with its query if it is a search.
        self._awaited: int | None = None
        self._query: RouteQuery | None = None
        self._optional = self._park_next = False
        self._version = self._refusals = 0
        self._retry = self._improve = self._check = 0.0
        self._backoff, self._interval = RETRY_S, IMPROVE_S
        self._askers: tuple[str, ...] = ()
        self._reported: tuple[int, int, bool] | None = None

    def set_pose(self, point: Point | None) -> None:
        """Take the robot's position, or None if it is unknown."""
        if point is None or not all(abs(each) * 1000 <= ops.COORDINATE_MAX for each in point):
            self._pose = self._rest = None
        else:
            self._pose = round(point[0] * 1000), round(point[1] * 1000)

    def go_to(self, point: Point | None, work: float = 0.0) -> None:
        """Go to a point, where `work` seconds are expected, and stay until the next call."""
        self._goal, self._work, self._ordered = point, work, math.inf
        self._order += 1
        self._failure, self._wanted, self._park_next = None, (), False
        self._retry, self._backoff = 0.0, RETRY_S
        if self._query:
            self._awaited = self._query = None

    def release(self) -> None:
        """Give up the goal, and park."""
        self.go_to(None)

    def report_blocked(self) -> None:
        """Close the step on which the robot makes no progress for a while, and plan again."""
        if self.path and (tracker := self._tracker):
            a, b = tracker.points[tracker.reached : tracker.reached + 2]
            name = 'blocked_{}_{}_{}_{}'.format(*min(a, b), *max(a, b))
            closure = ops.FloorClosure(name, a, b, False, self.robot, 'the robot made no progress')
            self._effects.append(Propose(0, ops.CloseFloor(closure, BLOCKED_MS)))
            self.leave_route()

    def on_plan(self, ticket: int, plan: FoundRoute | NoRoute) -> None:
        """Take the result of a search."""
        query, tracker = self._query, self._tracker
        if ticket != self._awaited or not (query and tracker and self._view):
            return
        self._awaited = self._query = None
        start, keep = query.start or 0, query.keep or 0
        if tracker.offered > start + keep:
            return
        if isinstance(plan, FoundRoute):
            order = self._order if query.goal else 0
            self._replace(plan.operation, start, order, plan.operation.goal if order else 0)
            return
        if query.gain_s:
            if (size := len(self._view.routes) / LARGE_FLEET) > 1:
                self._interval = min(2 * self._interval, IMPROVE_S * size**2)
                self._improve = self._now + self._interval
            return
        if query.goal and not self._has_route():
            # Parking meanwhile lets the robots that are in the way get out.
            self._failure, self._wanted, self._park_next = plan, plan.wanted, True
            return
        self._back_off()
        self._wanted = plan.wanted or (self._wanted if self._failure else ())
        differs = start + keep < len(tracker.points) - 1 or self._view.routes[self.robot].cut
        if self._proposed or (plan.reason == NoRouteReason.STAY and differs):
            give_up = ops.YieldFloor(self.robot, self._view.version, ticket, start, keep)
            self._replace(give_up, start)

    def on_result(self, ticket: int, result: ops.RouteOutcome | None) -> None:
        """Take the outcome of a proposal, or None if it is unknown."""
        if ticket != self._awaited:
            return
        self._awaited = None
        if result is None or result.status == ops.RouteStatus.SESSION_EXPIRED:
            return
        if result.status == ops.RouteStatus.DONE:
            self._version = result.route
            return
        if result.status != ops.RouteStatus.STALE:
            # A stale proposal can be the duplicate of one that was committed.
            del self._proposed[ticket]
        self._refusals += 1
        if result.status == ops.RouteStatus.INVALID or self._refusals > REFUSALS_MAX:
            self._back_off()
        elif self._view:
            # All robots without a route to a goal may be proposing at once.
            rivals = sum(not route.paused for route in self._view.routes.values())
            self._retry = self._now + self._random.uniform(0, SLOT_S * rivals * self._refusals)

    def step(self, now: float, view: RouteView) -> list[AgentEffect]:
        """Act on the inputs so far and on this robot's replica of the table."""
        self._changed = self._changed if view is self._view else now
        self._now, self._view = now, view
        row = view.routes.get(self.robot)
        if (row.id if row else None) != self._id:
            self._adopt(row)
        self._ordered = min(self._ordered, now)
        floor: tuple[Point, ...] = ()
        if self._tracker and row and row.clearance != self._clearance:
            self.leave_route()
        if self.robot in view.manual:
            self._follow_person(view, row)
        elif self._pose:
            if not self._rest or math.dist(self._pose, self._rest[0]) > self._tolerance:
                self._rest = self._pose, now
            at_rest = now >= self._rest[1] + REST_S
            dock = self._dock(view, row, self._pose, at_rest)
            if self._tracker and not (self._docked or self._tracker.follow(self._pose)):
                self.leave_route()
            elif self._tracker and row and row.conflicts and len(row.points) > 1 and at_rest:
                # The conflict may be on floor that this robot can give up.
                self.leave_route()
            if self._tracker and row:
                floor = self._drive(view, row, self._tracker)
            elif at_rest and self._is_free(view):
                self._claim(view, row, self._pose, self._clearance, dock)
        if floor != self.floor:
            self.floor = floor
        self.path = self.floor if len(floor) > 1 and not self._docked else ()
        if now >= self._check:
            self._check = now + HEARTBEAT_S
        self.due = self._retry if now < self._retry < self._check else self._check
        effects, self._effects = self._effects, []
        return effects

    @property
    def status(self) -> AgentStatus:
        """The state after the last step."""
        view, tracker = self._view, self._tracker
        if not self._pose:
            return AgentStatus(RoutePhase.NO_POSE)
        if not (view and tracker):
            return AgentStatus(RoutePhase.CLAIMING)
        if conflicts := view.routes[self.robot].conflicts:
            passing = set(conflicts) <= set(view.manual)
            return AgentStatus(RoutePhase.WAITING if passing else RoutePhase.CONFLICT, conflicts)
        if self._docking:
            return AgentStatus(RoutePhase.ARRIVED if self._docked else RoutePhase.WAITING)
        if self._goal and not self._has_route():
            if not (failure := self._failure):
                return AgentStatus(RoutePhase.PLANNING)
            phase = RoutePhase.UNREACHABLE if failure.reason in _FINAL else RoutePhase.WAITING
            return AgentStatus(phase, failure.blockers, failure.reason.value)
        if self._goal and tracker.reached == self._stop:
            return AgentStatus(RoutePhase.ARRIVED)
        if self.path:
            return AgentStatus(RoutePhase.DRIVING if self._goal else RoutePhase.PARKING)
        if not self._goal and tracker.reached == len(tracker.points) - 1:
            return AgentStatus(RoutePhase.PARKED)
        phase = RoutePhase.WAITING if self._goal else RoutePhase.PARKING
        return AgentStatus(phase, tuple(view.waiting_for(self.robot)))

    @property
    def remaining(self) -> float:
        """The metres of the route from the last point reached to the goal; 0 without a route."""
        if not (self._tracker and self._goal and self._has_route()):
            return 0.0
        ahead = self._tracker.points[self._tracker.reached : self._stop + 1]
        return sum(map(math.dist, ahead, ahead[1:])) / 1000

    def _adopt(self, row: RobotRoute | None) -> None:
        """Continue on a new route if it is this agent's. All other proposals are now stale."""
        old, proposal = self._tracker, self._proposed.get(row.tag) if row else None
        self._id, self._tracker, self._proposed = row.id if row else None, None, {}
        self._awaited = self._query = None
        self._refusals, self._interval, self._onward, self._check = 0, IMPROVE_S, False, self._now
        if row and proposal:
            start, self._serves, self._stop = proposal
            if start < 0:
                self._tracker = PathTracker(row.points, self._tolerance, 0, row.held)
            elif old:
                span = old.reached - start, old.offered - start
                self._tracker = PathTracker(row.points, self._tolerance, *span)
            if self._serves == self._order or start < 0:
                self._failure, self._wanted = None, ()
                self._retry, self._backoff, self._improve = 0.0, RETRY_S, self._now + IMPROVE_S
            elif self._failure:
                self._back_off()

    def leave_route(self) -> None:
        """Stop, and claim the floor anew."""
        self._tracker = self._awaited = self._query = None
        self._retry = 0.0
        if self.path:
            self._rest = None

    def _follow_person(self, view: RouteView, row: RobotRoute | None) -> None:
        """Keep the claim under a robot that is driven by hand, or report it as lost."""
        if self._tracker:
            self.leave_route()
        wide, at = min(self._clearance + MANUAL_MM, ops.CLEARANCE_MAX), self._pose
        away = math.inf
        if at and row and row.clearance == wide and not row.unconfirmed:
            away = math.dist(at, row.points[0])
        if at and away > self._tolerance and self._is_free(view):
            self._claim(view, row, at, wide)
        if row and self._now >= self._check:
            if away <= MANUAL_MM:
                self._effects.append(SendProgress(ops.RouteProgress(self.robot, row.id, 0)))
            elif not (at or row.lost):
                self._effects.append(Propose(0, ops.LoseRobot(self.robot)))

    def _dock(self, view: RouteView, row: RobotRoute | None, at: ops.Spot, rest: bool) -> ops.Spots:
        """Return the dock's line that the robot is on and may claim; end its route to do so."""
        near = (x for x in self._docks if math.dist(at, nearest(at, x)) <= self._tolerance)
        line, goal, tracker = next(near, ()), self._goal, self._tracker
        free = line and can_claim(view, self.robot, line[0] + line[1], self._clearance)
        self._docking = self._docked = False
        if line and row and tracker and goal and math.dist([1000 * x for x in goal], line[1]) < 10:
            # The robot reports no progress along the line, since that would release it.
            self._docked = row.points == line and not (tracker.reached or self._proposed)
            self._docking = self._docked or math.dist(at, line[1]) <= self._tolerance
            self._wanted = line * (not self._docked) if self._docking else self._wanted
            # Without a route, it also sends away the robots that queue behind it.
            if rest and not self._docked and (free or (self._docking and len(row.points) > 1)):
                self.leave_route()
        return line if free else ()

    def _claim(
        self,
        view: RouteView,
        row: RobotRoute | None,
        at: ops.Spot,
        clearance: int,
        dock: ops.Spots = (),
    ) -> None:
        # Lanes and parking spots have no slack, so a localization error would cause a conflict.
        # A robot may use only its half of the margin; its neighbour has the other.
        roadmap = self._planner.roadmap
        slack = min(self._tolerance, self._clearance / 2 - roadmap.radius * 1000)
        entries = roadmap.entries((at[0] / 1000, at[1] / 1000))
        near = [self._planner.graph.points[each] for each in entries[:1]]
        if row:
            near.append(nearest(at, row.points[row.reached : row.held + 1]))
        at = next((each for each in near if math.dist(each, at) <= slack), at)
        at = dock[1] if dock else at
        self._ticket += 1
        horizon = round(1000 * max(HORIZON_MIN_M, HORIZON_S * self.speed))
        claim = ops.ClaimFloor(
            self.robot, view.version, self._ticket, at, clearance, horizon, self._graph, dock[:1]
        )
        self._optional = False
        self._replace(claim, -1)

    def _drive(self, view: RouteView, row: RobotRoute, tracker: PathTracker) -> tuple[Point, ...]:
        """Plan and report as needed, and return the held points."""
        now, periodic = self._now, self._now >= self._check
        tracker.points = row.points
        if not (self._proposed or (self._query and not self._optional)):
            tracker.extend(row.held)
        if periodic or self._askers:
            askers = in_the_way(view, self.robot)
            if not set(askers) <= set(self._askers):
                self._retry, self._backoff = 0.0, RETRY_S
            self._askers = askers
        if not (row.conflicts or row.lost or self._docking) and self._is_free(view):
            self._consider(row, tracker)
        if periodic and row.wanted != self._wanted and self._awaited is None:
            self._effects.append(Propose(0, ops.WantFloor(self.robot, view.version, self._wanted)))
        if row.paused and self._serves != self._order:
            self._onward |= bool(self._failure) or (
                not self._goal and now >= self._ordered + LINGER_S
            )
        report = row.id, tracker.reached, self._onward
        if periodic or report != self._reported:
            self._reported = report
            self._effects.append(SendProgress(ops.RouteProgress(self.robot, *report)))
        if row.conflicts:
            return ()
        ahead = row.points[tracker.reached : tracker.offered + 1]
        return tuple((x / 1000, y / 1000) for x, y in ahead)

    def _consider(self, row: RobotRoute, tracker: PathTracker) -> None:
        """Ask for a plan if the route does not serve, or if the robot must wait."""
        goal, self._optional, stays_long = self._goal, False, False
        must = bool(self._proposed or self._askers) or row.cut
        if not goal or self._park_next or (self._failure and self._failure.reason in _FINAL):
            goal, self._park_next = None, False
            outdated = tracker.reached < self._stop
            idle = not self._goal and self._now >= max(self._ordered + CORRIDOR_S, self._improve)
            if stays_long := idle and self._planner.is_corridor_spot(row.points[-1]):
                self._improve = self._now + CORRIDOR_S
            elif not (must or outdated) and self._planner.is_parking_spot(row.points[-1]):
                if self._failure:
                    self._back_off()
                return
        elif self._has_route() and not must:
            if self._now < self._improve or row.held >= min(self._stop, row.reached + AHEAD):
                return
            self._optional, self._improve = True, self._now + IMPROVE_S
        self._awaited = self._ticket = self._ticket + 1
        self._query = RouteQuery(
            self.robot,
            goal,
            work_s=self._work if goal else 0.0,
            speed=self.speed,
            start=tracker.reached,
            keep=tracker.offered - tracker.reached,
            tag=self._ticket,
            gain_s=GAIN_S * self._optional,
            age_s=self._now - self._changed,
            last=self._refusals >= 2 and not self._optional,
            stays_long=stays_long,
        )
        self._effects.append(PlanWanted(self._ticket, self._query))

    def _has_route(self) -> bool:
        tracker = self._tracker
        return self._serves == self._order and bool(tracker and self._stop < len(tracker.points))

    def _is_free(self, view: RouteView) -> bool:
        return self._awaited is None and self._now >= self._retry and view.version >= self._version

    def _back_off(self) -> None:
        self._retry = self._now + self._backoff * self._random.uniform(0.75, 1.25)
        self._backoff = min(2 * self._backoff, RETRY_MAX_S)

    def _replace(self, operation: _Replacement, start: int, order: int = 0, stop: int = 0) -> None:
        self._awaited = operation.tag
        self._proposed[operation.tag] = start, order, stop
        self._effects.append(Propose(operation.tag, operation))
