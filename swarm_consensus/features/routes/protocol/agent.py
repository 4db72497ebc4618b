"""
All decisions of one robot about its route. Times are seconds of a local clock.

A *claim* is a route that only holds the floor under a robot at rest; each route begins with one.
`reached` counts from the robot's own position here, so the table's value may be behind it.

When a robot may drive
----------------------
The table decides what a robot holds. It lets a route hold a step only when the other robots have
finished all steps that the order puts before it (ordering.py), and only up to the route's horizon
and its pause at the goal (`RouteDraft._hold_ahead`). Estimated times play no part in that.

The agent decides how much of the held floor the driver gets. After each call of `step`, the
driver may follow `path`, and nothing else. `path` has the points of the route from `reached` to
`offered`, with reached <= offered <= held. It is empty unless all of this is true:

1. The robot's position is known, and it is not driven by hand.
2. The agent has an active route. The robot's route in the table becomes active if it is a claim
   that this agent made during this boot, or if this agent proposed it and it replaces the active
   route. It stays active until the table replaces or clears it, or the agent leaves it.
3. The table lists no conflict for the route: no other robot holds the same floor.
4. A step is left: reached < offered.
5. The robot is not docked, that is, holding the line of the charger that is its goal. On that
   line, the docking server moves it.
6. The route's clearance is as wide as the robot's uncertainty needs, or the route is a claim or
   leads to room (agent_width.py).

In each step with an active route and a position, `offered` grows to `held`, with these exceptions:

- It does not grow while a search runs (except one for a faster route), or while a proposal may yet
  be committed, even one that has timed out. The new route gives up all floor beyond `offered`. The
  robot may still drive to the end of its path.
- It does not grow on the route of an earlier request while that to a new goal is being planned,
  for up to `REPLAN_S`.
- It stops before a step that doubles back, until the robot has passed the earlier part.
- It stays 0 on a route that was prepared for the next goal, until the driver has sent that goal.
- After a new goal it moves back, once the driver has confirmed that (agent_shortening.py).

The agent leaves its route, and needs a new claim before the robot drives again, if

- the robot is further than the tolerance from the offered part of the route, and is not docked;
- it is at rest in a conflict, and its route has more than one point or can be narrower;
- it is driven by hand;
- it is at rest, and must or may change its clearance (`_should_claim_again`);
- it is at rest on the line to its charger's dock, and can claim the line or must make others
  leave it (`_await_line`);
- or the runtime reports an obstacle while there is a path, or calls `leave_route`.

A claim waits until the robot is at rest, unless it is driven by hand. Until it is committed, the
table does not know where a robot is that has left its route.

A missing position empties the path, and the route stays active. But the robot reports progress only
with a position and an active route, and the leader marks a silent robot as lost. A lost robot keeps
its floor and may drive on it, but does not plan. Its next report ends that state.

The runtime withholds the path in four more cases: during a fleet stop; while this robot is cut off
from the log; after a restore or recovery, until each robot has claimed anew or was cleared;
and while any robot is driven by hand at an unknown position.
"""

from __future__ import annotations

from collections.abc import Callable
import math
from random import Random
from typing import TYPE_CHECKING

from swarm_consensus.core.base.behaviour import CURRENT, Behaviour
from swarm_consensus.core.base.units import MM_PER_M, to_metres, to_mm
from swarm_consensus.core.geometry.segments import Segment
from swarm_consensus.core.geometry.types import Point, PointMm, point_to_metres
from swarm_consensus.core.geometry.uncertainty import error_m
from swarm_consensus.features.routes.protocol import operations as ops
from swarm_consensus.features.routes.protocol.agent_effects import (
    AgentEffect,
    AgentStatus,
    PlanWanted,
    Propose,
    SendProgress,
)
from swarm_consensus.features.routes.protocol.agent_position import (
    DockLine,
    DockLines,
    DockStage,
    RobotPosition,
)
from swarm_consensus.features.routes.protocol.agent_shortening import PathShortening
from swarm_consensus.features.routes.protocol.agent_state import (
    IMPROVE_S,
    REFUSALS_MAX,
    ActiveRoute,
    AgentGoal,
    ImprovementTimer,
    PendingProposal,
    PendingRequests,
    PreparedLeg,
    RouteKind,
    RouteRetries,
    SeenTable,
)
from swarm_consensus.features.routes.protocol.agent_tracker import PathTracker, nearest
from swarm_consensus.features.routes.protocol.agent_width import CRAMPED, CRAMPED_S, FloorWidth
from swarm_consensus.features.routes.protocol.clearance import ClearanceRule
from swarm_consensus.features.routes.protocol.parking import can_claim, in_the_way
from swarm_consensus.features.routes.protocol.phase import RoutePhase
from swarm_consensus.features.routes.protocol.plans import (
    FoundRoute,
    NearestSpotQuery,
    NoRoute,
    NoRouteReason,
    RoomQuery,
    RouteQuery,
)

if TYPE_CHECKING:
    from swarm_consensus.features.routes.protocol.planner import RoutePlanner
    from swarm_consensus.features.routes.protocol.view import RobotRoute, RouteView

# A robot repeats its progress at this interval, which shows the leader that it is not lost.
HEARTBEAT_S = 1.0
# A released robot waits this long for its next goal before it parks.
LINGER_S = 1.0
# A new goal halts the old route for at most this long, since other robots may wait behind it.
REPLAN_S = 3.0
# A robot without a goal stays this long on a poor spot before it looks for a better spot.
CORRIDOR_S = 20.0
# A waiting robot switches to a new route only if that saves at least this much time.
GAIN_S = 2.0
# After this many refusals, a proposal accepts the last place in the order.
LAST_AFTER_REFUSALS = 2
# A step on which the robot makes no progress stays closed for this long.
BLOCKED_MS = 30_000
# A robot holds what it drives in this time, and one step, since the table counts from the last
# point passed. MPPI slows down 2.8 s before the end of its path, and the rest is for the commit.
# More floor would delay others when the robot stalls.
HORIZON_S = 3.5
HORIZON_STEP_M = 0.45
HORIZON_MIN_M = 1.4
# The recordings of release 0.4 replay only with its horizon, and with its search for a faster
# route when a robot holds fewer steps than this.
OLDER_HORIZON_S = 2.0
OLDER_AHEAD_STEPS = 2
# Others keep this much further from a robot that is driven by hand, since its claim lags behind.
MANUAL_MM = 1000
# A goal that is nearer than this to a charger's location is that charger.
SAME_POINT_MM = 10
# The tolerance of a narrow route is its leeway, but at least this.
TOLERANCE_MIN_MM = 100


class RouteAgent:
    """
    Claims floor, obtains routes and follows the robot along them.

    :param random: must differ between boots.
    :param rule: gives the clearance for the uncertainty of the position.
    :param tolerance_m: a robot that is further than this from its path is somewhere else. It has
        reached a point within half of that.
    :param docks: a robot that is on one of these lines claims all of it.
    """

    def __init__(
        self,
        robot: str,
        planner: RoutePlanner,
        speed_mps: float,
        random: Random,
        *,
        rule: ClearanceRule,
        graph: str = '',
        tolerance_m: float = 0.1,
        docks: tuple[DockLine, ...] = (),
        behaviour: Behaviour = CURRENT,
    ) -> None:
        self.robot = robot
        self.speed_mps = speed_mps
        # The points from `reached` to `offered`, also if that is only one. It is empty unless the
        # conditions 1 to 3 above are true.
        self.floor: tuple[Point, ...] = ()
        # Equal to `floor` while the robot may drive, else empty.
        self.path: tuple[Point, ...] = ()
        # The time at which `step` must be called again, if no input comes earlier.
        self.due_s = 0.0
        # Whether an operator wants the robot on the nearest parking spot; set by the caller.
        self.must_park = False

        self._planner = planner
        self._width = FloorWidth(robot, rule)
        self._graph = graph
        self._behaviour = behaviour

        self._now_s = 0.0
        self._heartbeat_due_s = 0.0
        self._effects: list[AgentEffect] = []
        self._table = SeenTable()
        self._position = RobotPosition(tolerance_m * MM_PER_M)
        self._docks = DockLines(docks)
        self._goal = AgentGoal(number=1)
        # None until a claim of this agent is in the table; again after `leave_route`, and when the
        # table has cleared the route or has one that this agent did not propose.
        self._route: ActiveRoute | None = None
        self._pending = PendingRequests(random)
        self._retries = RouteRetries(random)
        self._improvement = ImprovementTimer()
        self._shortening = PathShortening()

    def set_pose(self, point: Point | None, deviation_m: float = 0.0) -> None:
        """Take the robot's position, or None if it is unknown, and its standard deviation."""
        self._position.set(point)
        if at := self._position.point:
            self._width.clearance.observe(at, deviation_m)

    def go_to(self, point: Point | None, work_s: float = 0.0) -> None:
        """Go to a point, where work of `work_s` is expected, and stay until the next call."""
        self._goal = AgentGoal(self._goal.number + 1, point, work_s)
        self._shortening.on_goal()
        self._retries.reset()
        if self._pending.search:
            self._pending.stop_waiting()

    def expect(self, point: Point | None, work_s: float = 0.0) -> None:
        """Announce that the work at the goal is about to end, and the next goal; None withdraws."""
        goal = self._goal
        if point not in (goal.next_point, goal.point):
            goal.next_point = point
            goal.next_work_s = work_s
            goal.prepare_next = point is not None

    def confirm_path(self) -> None:
        """Record that the driver has dropped all paths from before the last `go_to`."""
        self._shortening.on_confirmation()

    def release(self) -> None:
        """Give up the goal, and park."""
        self.go_to(None)

    def leave_route(self) -> None:
        """Empty the path at the next `step`, and claim the floor anew."""
        self._route = None
        self._pending.stop_waiting()
        self._retries.allow_now()
        if self.path:
            # The robot may be moving, even if it has not yet left the place where it stood.
            self._position.restart_rest()

    def report_blocked(self) -> None:
        """Close the step on which the robot makes no progress for a while, and plan again."""
        if not (self.path and self._route):
            return
        tracker = self._route.tracker
        a, b = tracker.points[tracker.reached : tracker.reached + 2]
        name = 'blocked_{}_{}_{}_{}'.format(*min(a, b), *max(a, b))
        closure = ops.FloorClosure(
            name, a, b, area=False, by=self.robot, reason='the robot made no progress'
        )
        self.report_obstacle(ops.CloseFloor(closure, BLOCKED_MS))

    def report_obstacle(self, close: ops.CloseFloor) -> None:
        """Close the floor that blocks the robot's path, and plan again."""
        if self.path and self._route:
            self._effects.append(Propose(close))
            self.leave_route()

    def on_plan(self, ticket: int, plan: FoundRoute | NoRoute) -> None:
        """Take the result of a search."""
        query = self._pending.search
        route = self._route
        view = self._table.view
        if ticket != self._pending.awaited or not (query and route and view):
            return
        self._pending.stop_waiting()
        start = query.start or 0
        keep = query.keep or 0
        if route.tracker.offered > start + keep:
            # The path grew during the search, so the plan would give up floor that is in use.
            return
        if query.goal and query.goal != self._goal.point:
            # Without a route to the expected goal, the search is repeated when that goal comes.
            if isinstance(plan, FoundRoute):
                leg = PreparedLeg(query.goal, plan.operation.goal)
                proposal = PendingProposal(start, self._goal.number, prepared=leg)
                self._propose(plan.operation, proposal)
        elif isinstance(plan, FoundRoute):
            if query.goal:
                proposal = PendingProposal(start, self._goal.number, plan.operation.goal)
            elif isinstance(query, RoomQuery):
                proposal = PendingProposal(start, kind=RouteKind.TO_ROOM)
            else:
                proposal = PendingProposal(start)
            self._propose(plan.operation, proposal)
        elif query.gain_s:
            self._improvement.on_failure(self._now_s, robots=len(view.routes))
        elif query.goal and not route.leads_to(self._goal):
            self._goal.fail(plan)
        else:
            self._retries.back_off(self._now_s)
            # The path to a goal without a route stays wanted, unless the robot cannot even park.
            if plan.wanted or not self._goal.failure:
                self._goal.wanted = plan.wanted
            if self._must_yield(plan, view.routes[self.robot], route, last_kept=start + keep):
                give_up = ops.YieldFloor(self.robot, view.version, ticket, start=start, keep=keep)
                self._propose(give_up, PendingProposal(start))

    def on_result(self, ticket: int | None, result: ops.RouteOutcome | None) -> None:
        """Take the outcome of a proposal, or None if it is unknown."""
        if ticket is None or ticket != self._pending.awaited:
            return
        self._pending.stop_waiting()
        if result is None or result.status == ops.RouteStatus.SESSION_EXPIRED:
            return
        if result.status == ops.RouteStatus.DONE:
            # The id of a route is the version of the table that added it.
            self._pending.committed_version = result.route
            return
        # A stale proposal can be the duplicate of one that was committed, so it stays pending.
        if result.status != ops.RouteStatus.STALE:
            del self._pending.proposals[ticket]
        self._retries.refusals += 1
        if result.status == ops.RouteStatus.INVALID or self._retries.refusals > REFUSALS_MAX:
            self._retries.back_off(self._now_s)
        elif view := self._table.view:
            # All robots without a route to a goal may be proposing at once.
            rivals = [row for row in view.routes.values() if not row.paused]
            self._retries.avoid_rivals(self._now_s, len(rivals))

    def step(self, now_s: float, view: RouteView) -> list[AgentEffect]:
        """Act on the inputs so far and on this robot's replica of the table."""
        self._now_s = now_s
        if self._goal.since_s is None:
            self._goal.since_s = now_s
        row = self._read_table(view)

        floor: tuple[Point, ...] = ()
        if self.robot in view.manual:
            self._follow_person(view, row)
        elif at := self._position.point:
            floor = self._follow_or_claim(view, row, at)
        if floor != self.floor:
            self.floor = floor
        is_docked = self._docks.stage is DockStage.DOCKED
        must_stop = self._width.must_stop(self._route, self._goal)
        if must_stop and self.path:
            # A slow robot counts as at rest, but the next claim must be where it ends up.
            self._position.restart_rest()
        may_drive = len(floor) > 1 and not is_docked and not must_stop
        self.path = self.floor if may_drive else ()

        if self._is_heartbeat_due():
            self._heartbeat_due_s = now_s + HEARTBEAT_S
        self.due_s = self._heartbeat_due_s
        if self._retries.not_before_s > now_s:
            self.due_s = min(self.due_s, self._retries.not_before_s)
        effects = self._effects
        self._effects = []
        return effects

    @property
    def status(self) -> AgentStatus:
        """The state of the robot; read it after `step`."""
        view = self._table.view
        if not self._position.point:
            return AgentStatus(RoutePhase.NO_POSE)
        if not (view and self._route):
            return AgentStatus(RoutePhase.CLAIMING)
        if conflicts := view.routes[self.robot].conflicts:
            # A robot that is driven by hand only passes by, so that conflict is no fault.
            passing = set(conflicts) <= set(view.manual)
            return AgentStatus(RoutePhase.WAITING if passing else RoutePhase.CONFLICT, conflicts)
        if self._docks.stage is DockStage.DOCKED:
            return AgentStatus(RoutePhase.ARRIVED)
        if self._docks.stage is DockStage.WAITING:
            return AgentStatus(RoutePhase.WAITING)
        stands = not self.path and not self._route.is_at(self._goal)
        if stands and self._width.is_too_narrow(self._route):
            if self._width.must_stop(self._route, self._goal):
                return AgentStatus(RoutePhase.CLAIMING)
            return AgentStatus(RoutePhase.WAITING, self._width.too_near(view), CRAMPED)
        if self._goal.point:
            return self._status_with_goal(view, self._route)
        return self._status_without_goal(view, self._route)

    def has_proposed(self, view: RouteView) -> bool:
        """Return whether a view has committed a pending proposal; ask before `step` takes it."""
        row = view.routes.get(self.robot)
        return row is not None and row.tag in self._pending.proposals

    @property
    def lacks_route(self) -> bool:
        """Whether the last search found no route to the goal."""
        return self._goal.failure is not None

    @property
    def leeway_m(self) -> float:
        """How far the robot's true centre may be from `floor`."""
        return self._width.leeway_m(self._route, self._goal)

    @property
    def remaining_m(self) -> float:
        """The length of the route from the last point reached to the goal; 0 without a route."""
        route = self._route
        if not (route and route.leads_to(self._goal)):
            return 0.0
        ahead = route.tracker.points[route.tracker.reached : route.goal_index + 1]
        return to_metres(sum(map(math.dist, ahead, ahead[1:])))

    def _status_with_goal(self, view: RouteView, route: ActiveRoute) -> AgentStatus:
        if not route.leads_to(self._goal):
            failure = self._goal.failure
            if failure is None:
                return AgentStatus(RoutePhase.PLANNING)
            phase = RoutePhase.UNREACHABLE if self._goal.is_unreachable else RoutePhase.WAITING
            return AgentStatus(phase, failure.blockers, failure.reason.value)
        if route.tracker.reached == route.goal_index:
            return AgentStatus(RoutePhase.ARRIVED)
        if self.path:
            return AgentStatus(RoutePhase.DRIVING)
        return AgentStatus(RoutePhase.WAITING, view.waiting_for(self.robot))

    def _status_without_goal(self, view: RouteView, route: ActiveRoute) -> AgentStatus:
        if self.path:
            return AgentStatus(RoutePhase.PARKING)
        if route.has_ended:
            return AgentStatus(RoutePhase.PARKED)
        return AgentStatus(RoutePhase.PARKING, view.waiting_for(self.robot))

    def _read_table(self, view: RouteView) -> RobotRoute | None:
        """Take a view, and return the robot's row in it."""
        if view is not self._table.view:
            self._table.view = view
            self._table.since_s = self._now_s
        row = view.routes.get(self.robot)
        route_id = row.id if row else None
        if route_id != self._table.route_id:
            self._table.route_id = route_id
            self._adopt(row)
        return row

    def _adopt(self, row: RobotRoute | None) -> None:
        """Continue on a new route if it is this agent's. All other proposals are now stale."""
        proposal = self._pending.proposals.get(row.tag) if row else None
        self._route = self._activated(row, proposal) if row and proposal else None
        self._pending.proposals.clear()
        self._pending.stop_waiting()
        self._retries.refusals = 0
        self._improvement.interval_s = IMPROVE_S
        self._heartbeat_due_s = self._now_s
        if proposal is None:
            return
        if proposal.is_claim or proposal.goal_number == self._goal.number:
            self._goal.forget_failure()
            self._retries.reset()
            self._improvement.due_s = self._now_s + IMPROVE_S
        elif self._goal.failure:
            self._retries.back_off(self._now_s)

    def _activated(self, row: RobotRoute, proposal: PendingProposal) -> ActiveRoute | None:
        """Return the route of a committed proposal; None if the robot has left its predecessor."""
        if proposal.kind is RouteKind.CLAIM_BY_HAND:
            return None
        if proposal.start is None:
            reached = 0
            offered = row.held
        elif self._route:
            reached = self._route.tracker.reached - proposal.start
            offered = self._route.tracker.offered - proposal.start
        else:
            return None
        leeway_mm = self._width.clearance.rule.leeway_m(row.clearance) * MM_PER_M
        tolerance_mm = min(self._position.tolerance_mm, max(TOLERANCE_MIN_MM, leeway_mm))
        return ActiveRoute(
            PathTracker(row.points, tolerance_mm, reached, offered),
            proposal.kind,
            clearance_mm=row.clearance,
            since_s=self._now_s,
            goal_number=proposal.goal_number,
            goal_index=proposal.goal_index,
            prepared=proposal.prepared,
        )

    def _follow_or_claim(
        self, view: RouteView, row: RobotRoute | None, at: PointMm
    ) -> tuple[Point, ...]:
        """Follow the active route, or claim floor if there is none. Return the new `floor`."""
        at_rest = self._position.observe_rest(self._now_s)
        free_line = self._dock(view, row, at, at_rest)

        def claim_points() -> tuple[PointMm, ...]:
            return free_line.points if free_line else (self._claim_point(row, at),)

        def fitting_mm() -> int:
            return self._width.fitting_mm(view, claim_points())

        if self._route and row:
            # A docked robot makes no progress along its line, since that would release it.
            docked = self._docks.stage is DockStage.DOCKED
            on_path = docked or self._route.tracker.follow(at)
            if not on_path or (at_rest and self._should_claim_again(view, self._route, fitting_mm)):
                self.leave_route()
        if self._route and row:
            return self._drive(view, row, self._route, at)
        if self._behaviour.replans_quickly:
            # Otherwise the robot would count as driving at full speed just after its claim.
            self._shortening.observe_rest(self._now_s, at)
        if at_rest and self._may_request(view):
            self._claim(view, claim_points(), fitting_mm(), RouteKind.CLAIM)
        return ()

    def _should_claim_again(
        self, view: RouteView, route: ActiveRoute, fitting_mm: Callable[[], int]
    ) -> bool:
        """
        Return whether a robot at rest on its route gains from a new claim.

        :param fitting_mm: returns the clearance that the claim would have, which takes time.
        """
        row = view.routes[self.robot]
        if row.conflicts:
            # A conflict may be on floor ahead or aside, which a new claim gives up.
            return len(row.points) > 1 or fitting_mm() < row.clearance
        if self.path or self._docks.stage is not DockStage.AWAY:
            return False
        return self._width.should_change(view, route, self._goal, fitting_mm)

    def _follow_person(self, view: RouteView, row: RobotRoute | None) -> None:
        """Keep the claim under a robot that is driven by hand, or report it as lost."""
        if self._route:
            self.leave_route()
        at = self._position.point
        if at is None:
            if row and not row.lost and self._is_heartbeat_due():
                self._effects.append(Propose(ops.LoseRobot(self.robot)))
            return
        wide_mm = min(self._width.clearance.wanted_mm + MANUAL_MM, ops.CLEARANCE_MAX_MM)
        claim = row if row and row.clearance == wide_mm and not row.unconfirmed else None
        is_current = claim is not None and self._position.is_near(claim.points[0])
        if not is_current and self._may_request(view):
            self._claim(view, (self._claim_point(row, at),), wide_mm, RouteKind.CLAIM_BY_HAND)
        # Without a heartbeat, a robot that has outrun its claim becomes lost, and the others wait.
        if claim and self._is_heartbeat_due() and math.dist(at, claim.points[0]) <= MANUAL_MM:
            self._effects.append(SendProgress(ops.RouteProgress(self.robot, claim.id, reached=0)))

    def _dock(
        self, view: RouteView, row: RobotRoute | None, at: PointMm, at_rest: bool
    ) -> DockLine | None:
        """Update the stage of docking. Return the line that the robot is on, if it is free."""
        self._docks.stage = DockStage.AWAY
        line = self._docks.under(at, self._position.tolerance_mm)
        if line is None:
            return None
        # The dock guides the robot along the line, so the least clearance is enough there.
        least_mm = self._width.parting_mm(view, line.points)
        is_free = can_claim(view, self.robot, Segment.between(*line.points), least_mm)
        if row and self._route and self._is_goal(line.charger):
            if self._holds_line(row, self._route, line):
                self._docks.stage = DockStage.DOCKED
                self._goal.wanted = ()
            else:
                self._await_line(row, line, at_rest=at_rest, is_free=is_free)
        return line if is_free else None

    def _is_goal(self, point: PointMm) -> bool:
        if self._goal.point is None:
            return False
        x_m, y_m = self._goal.point
        return math.dist((x_m * MM_PER_M, y_m * MM_PER_M), point) < SAME_POINT_MM

    def _holds_line(self, row: RobotRoute, route: ActiveRoute, line: DockLine) -> bool:
        """Return whether the route is the claim of a line, and none of it is being given up."""
        is_whole = row.points == line.points and route.tracker.reached == 0
        return is_whole and not self._pending.proposals

    def _await_line(self, row: RobotRoute, line: DockLine, *, at_rest: bool, is_free: bool) -> None:
        """Ask other robots to leave the line to the dock, and end the route to claim it."""
        arrived = self._position.is_near(line.charger)
        if arrived:
            self._docks.stage = DockStage.WAITING
            self._goal.wanted = line.points
        # Ending the route also sends away the robots that queue behind it.
        may_have_queue = arrived and len(row.points) > 1
        if at_rest and (is_free or may_have_queue):
            self.leave_route()

    def _claim_point(self, row: RobotRoute | None, at: PointMm) -> PointMm:
        """
        Return the point to claim for a position: a waypoint or a held point if one is near.

        Lanes and parking spots have no slack, so a localization error would cause a conflict.
        """
        roadmap = self._planner.roadmap
        clearance = self._width.clearance
        # The true centre must stay within the leeway of the point.
        leeway_mm = clearance.needed_mm / 2 - roadmap.radius * MM_PER_M
        error_mm = error_m(clearance.deviation_m) * MM_PER_M
        slack_mm = min(self._position.tolerance_mm, leeway_mm - error_mm)
        waypoints = roadmap.entries(point_to_metres(at))
        candidates = [self._planner.graph.points[each] for each in waypoints[:1]]
        if row:
            held = nearest(at, row.held_points)
            held_slack_mm = min(slack_mm, to_mm(clearance.rule.leeway_m(row.clearance)))
            # A wider margin moves the waypoints, perhaps towards a neighbour.
            if row.clearance < clearance.least_mm and math.dist(held, at) <= held_slack_mm:
                return held
            candidates.append(held)
        return next((each for each in candidates if math.dist(each, at) <= slack_mm), at)

    def _claim(
        self, view: RouteView, points: tuple[PointMm, ...], clearance_mm: int, kind: RouteKind
    ) -> None:
        """Claim one point, or the line from a dock."""
        horizon_m = HORIZON_S * self.speed_mps + HORIZON_STEP_M
        if not self._behaviour.holds_floor_by_horizon:
            horizon_m = OLDER_HORIZON_S * self.speed_mps
        claim = ops.ClaimFloor(
            robot=self.robot,
            base=view.version,
            tag=self._pending.new_ticket(),
            at=points[-1],
            clearance=clearance_mm,
            horizon=to_mm(max(HORIZON_MIN_M, horizon_m)),
            graph=self._graph,
            dock=points[:-1],
        )
        self._propose(claim, PendingProposal(start=None, kind=kind))

    def _drive(
        self, view: RouteView, row: RobotRoute, route: ActiveRoute, at: PointMm
    ) -> tuple[Point, ...]:
        """Extend the path, plan and report as needed, and return the new `floor`."""
        tracker = route.tracker
        # The table may have cut the route back to what it holds.
        tracker.points = row.points
        route.take_up(self._goal)
        is_outdated = self._behaviour.replans_quickly and self._is_outdated(route)
        if not (self._pending.freezes_path or route.prepared or is_outdated):
            tracker.extend(row.held)
        if route.kind is not RouteKind.ORDINARY or route.leads_to(self._goal):
            self._shortening.abandon()
        self._shortening.step(self._now_s, tracker, at, self.speed_mps)
        shortened_end = self._shortening.end
        if self._is_heartbeat_due() or self._retries.askers:
            self._retries.set_askers(in_the_way(view, self.robot))
        may_plan = not (row.conflicts or row.lost) and self._docks.stage is DockStage.AWAY
        if may_plan and shortened_end is None and self._may_request(view):
            if not self._width.is_too_narrow(route):
                self._plan_if_needed(view, row, route)
            elif route.prepared:
                self._give_up_leg(view, route)
            else:
                self._look_for_room(route)
        self._publish_wanted(view, row)
        self._report_progress(row, route)
        if row.conflicts:
            return ()
        end = tracker.offered if shortened_end is None else shortened_end
        return tuple(map(point_to_metres, row.points[tracker.reached : end + 1]))

    def _is_outdated(self, route: ActiveRoute) -> bool:
        """Return whether the route to a new goal is about to replace this one."""
        goal = self._goal
        if goal.point is None or goal.failure or goal.has_lasted(REPLAN_S, self._now_s):
            return False
        return route.kind is RouteKind.ORDINARY and route.goal_number != goal.number

    def _publish_wanted(self, view: RouteView, row: RobotRoute) -> None:
        wanted = self._goal.wanted
        if self._is_heartbeat_due() and row.wanted != wanted and self._pending.awaited is None:
            self._effects.append(Propose(ops.WantFloor(self.robot, view.version, wanted)))

    def _report_progress(self, row: RobotRoute, route: ActiveRoute) -> None:
        goal = self._goal
        if row.paused and route.goal_number != goal.number:
            # The route pauses at an earlier goal. The robot uses the rest of it to park, unless
            # the route to a new goal may soon replace it.
            is_idle = goal.point is None and goal.has_lasted(LINGER_S, self._now_s)
            if goal.failure or is_idle:
                route.onward = True
        report = ops.RouteProgress(self.robot, row.id, route.tracker.reached, route.onward)
        if self._is_heartbeat_due() or report != route.reported:
            route.reported = report
            self._effects.append(SendProgress(report))

    def _give_up_leg(self, view: RouteView, route: ActiveRoute) -> None:
        """Free a prepared leg that has become too narrow. The robot stays at its goal."""
        give_up = ops.YieldFloor(
            self.robot, view.version, self._pending.new_ticket(), start=0, keep=0
        )
        self._propose(give_up, PendingProposal(start=0, goal_number=route.goal_number))

    def _look_for_room(self, route: ActiveRoute) -> None:
        """Start the search of a cramped robot, once the others have had time to pass."""
        if route.kind is RouteKind.CLAIM and self._now_s >= route.since_s + CRAMPED_S:
            tracker = route.tracker
            query = RoomQuery(
                self.robot,
                speed=self.speed_mps,
                start=tracker.reached,
                keep=tracker.offered - tracker.reached,
                tag=self._pending.new_ticket(),
                age_s=self._now_s - self._table.since_s,
                room_mm=self._width.clearance.needed_mm,
            )
            self._pending.await_search(query)
            self._effects.append(PlanWanted(query.tag, query))

    def _plan_if_needed(self, view: RouteView, row: RobotRoute, route: ActiveRoute) -> None:
        """Start a search for a parking spot, for a route to the goal, or for a faster route."""
        goal = self._goal
        # Only a new route makes the pending proposals stale, makes way, or replaces what was cut.
        must_replace = bool(self._pending.proposals or self._retries.askers or row.cut)
        if route.prepared and route.prepared.point != goal.next_point:
            # Other robots must not wait for a leg that is no longer expected.
            must_replace = True
        if goal.point is None or goal.park_next or goal.is_unreachable:
            goal.park_next = False
            self._park_if_needed(row, route, must_replace)
        elif must_replace or not route.leads_to(goal):
            self._search(route, goal.point)
        elif goal.prepare_next and route.is_at(goal):
            goal.prepare_next = False
            self._search(route, goal.next_point)
        elif self._now_s >= self._improvement.due_s and self._is_held_up(view, route):
            self._improvement.due_s = self._now_s + IMPROVE_S
            self._search(route, goal.point, gain_s=GAIN_S)

    def _is_held_up(self, view: RouteView, route: ActiveRoute) -> bool:
        """Return whether the held floor ends before the goal, because of another robot."""
        row = view.routes[self.robot]
        if row.held >= route.goal_index:
            return False
        if not self._behaviour.holds_floor_by_horizon:
            return row.held < row.reached + OLDER_AHEAD_STEPS
        return bool(view.waiting_for(self.robot))

    def _park_if_needed(self, row: RobotRoute, route: ActiveRoute, must_replace: bool) -> None:
        goal = self._goal
        end = row.points[-1]
        long_idle = goal.point is None and goal.has_lasted(CORRIDOR_S, self._now_s)
        may_improve = long_idle and self._now_s >= self._improvement.due_s
        leads_to_old_goal = route.tracker.reached < route.goal_index
        if self.must_park:
            is_due = self._now_s >= self._improvement.due_s or not goal.has_sought_spot
            is_well_placed = self._planner.is_clear_spot(end) and (
                goal.has_sought_spot or route.has_ended
            )
            wants_other_spot = is_due and not is_well_placed
        else:
            wants_other_spot = may_improve and self._planner.is_poor_spot(end)
        if wants_other_spot:
            goal.has_sought_spot = self.must_park
            self._improvement.due_s = self._now_s + CORRIDOR_S
            self._search(route, None, stays_long=True)
        elif must_replace or leads_to_old_goal or not self._planner.is_parking_spot(end):
            self._search(route, None)
        elif goal.failure:
            # The route already ends on a parking spot, so only the goal is left to retry.
            self._retries.back_off(self._now_s)

    def _search(
        self, route: ActiveRoute, goal: Point | None, gain_s: float = 0.0, stays_long: bool = False
    ) -> None:
        """Ask for a route that begins with the points that the driver already has."""
        tracker = route.tracker
        work_s = self._goal.work_s if goal == self._goal.point else self._goal.next_work_s
        kind = NearestSpotQuery if self.must_park and goal is None else RouteQuery
        query = kind(
            self.robot,
            goal,
            work_s=work_s if goal else 0.0,
            speed=self.speed_mps,
            start=tracker.reached,
            keep=tracker.offered - tracker.reached,
            tag=self._pending.new_ticket(),
            gain_s=gain_s,
            age_s=self._now_s - self._table.since_s,
            last=self._retries.refusals >= LAST_AFTER_REFUSALS and not gain_s,
            stays_long=stays_long,
        )
        self._pending.await_search(query)
        self._effects.append(PlanWanted(query.tag, query))

    def _must_yield(
        self, failure: NoRoute, row: RobotRoute, route: ActiveRoute, last_kept: int
    ) -> bool:
        """Return whether the route must be replaced by its kept part, since there is no new one."""
        if self._pending.proposals:
            # They freeze the path until a committed operation makes them stale.
            return True
        if route.prepared:
            # The robot does not drive that leg, so others would wait for ever.
            return True
        ends_where_kept = last_kept >= len(route.tracker.points) - 1 and not row.cut
        return failure.reason == NoRouteReason.STAY and not ends_where_kept

    def _propose(
        self,
        operation: ops.ClaimFloor | ops.ProposeRoute | ops.YieldFloor,
        proposal: PendingProposal,
    ) -> None:
        self._pending.await_proposal(operation.tag, proposal)
        self._effects.append(Propose(operation, operation.tag))

    def _may_request(self, view: RouteView) -> bool:
        """Return whether the agent may start a search or a claim."""
        return (
            self._pending.awaited is None
            and self._now_s >= self._retries.not_before_s
            and view.version >= self._pending.committed_version
        )

    def _is_heartbeat_due(self) -> bool:
        return self._now_s >= self._heartbeat_due_s
