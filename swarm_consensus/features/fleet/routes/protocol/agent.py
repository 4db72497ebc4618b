"""
Decides where one robot may drive. Times are seconds of a local clock.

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
  nor towards an obstacle that the driver has seen ahead, for up to `REPLAN_S` (agent_planning.py).
- It stops before a step that doubles back, until the robot has passed the earlier part.
- It stays 0 on a route that was prepared for the next goal, until the driver has sent that goal.
- After a new goal it moves back, once the driver has confirmed that (agent_shortening.py).

The agent leaves its route, and needs a new claim before the robot drives again, if

- the robot is further than the tolerance from the offered part of the route, and is not docked;
- it is at rest in a conflict, and its route has more than one point or can be narrower;
- it is driven by hand;
- it is at rest, and must or may change its clearance (`_should_claim_again`);
- it is at rest on the line to its charger's dock, and can claim the line or must make others
  leave it (agent_claims.py);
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

from swarm_consensus.core.base.geometry.types import Point, PointMm, point_to_metres
from swarm_consensus.core.base.units import MM_PER_M
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.agent_claims import FloorClaims
from swarm_consensus.features.fleet.routes.protocol.agent_effects import (
    AgentEffect,
    AgentStatus,
    Propose,
    SendProgress,
)
from swarm_consensus.features.fleet.routes.protocol.agent_planning import RoutePlanning
from swarm_consensus.features.fleet.routes.protocol.agent_position import (
    DockLine,
    DockStage,
    RobotPosition,
)
from swarm_consensus.features.fleet.routes.protocol.agent_shortening import PathShortening
from swarm_consensus.features.fleet.routes.protocol.agent_state import (
    ActiveRoute,
    AgentGoal,
    PendingProposal,
    PendingRequests,
    RouteKind,
    StepInput,
    status_with_goal,
    status_without_goal,
)
from swarm_consensus.features.fleet.routes.protocol.agent_tracker import PathTracker
from swarm_consensus.features.fleet.routes.protocol.agent_width import CRAMPED, FloorWidth
from swarm_consensus.features.fleet.routes.protocol.clearance import ClearanceRule
from swarm_consensus.features.fleet.routes.protocol.parking import in_the_way
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.plans import FoundRoute, NoRoute

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner
    from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView

# A robot repeats its progress at this interval, which shows the leader that it is not lost.
HEARTBEAT_S = 1.0
# A released robot waits this long for its next goal before it parks.
LINGER_S = 1.0
# A step on which the robot makes no progress stays closed for this long.
BLOCKED_MS = 30_000
# Others keep this much further from a robot that is driven by hand, since its claim lags behind.
MANUAL_MM = 1000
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
    ) -> None:
        self.robot = robot
        # The points from `reached` to `offered`, also if that is only one. It is empty unless the
        # conditions 1 to 3 above are true.
        self.floor: tuple[Point, ...] = ()
        # Equal to `floor` while the robot may drive, else empty.
        self.path: tuple[Point, ...] = ()
        # The time at which `step` must be called again, if no input comes earlier.
        self.due_s = 0.0

        self._width = FloorWidth(robot, rule)

        self._heartbeat_due_s = 0.0
        self._effects: list[AgentEffect] = []
        self._input = StepInput()
        self._position = RobotPosition(tolerance_m * MM_PER_M)
        self._goal = AgentGoal(number=1, speed_mps=speed_mps)
        # None until a claim of this agent is in the table; again after `leave_route`, and when the
        # table has cleared the route or has one that this agent did not propose.
        self._route: ActiveRoute | None = None
        # The id of the robot's route in the table, whether or not the agent follows that route.
        self._route_id: int | None = None
        self._pending = PendingRequests(random, self._effects)
        self.planning = RoutePlanning(
            robot, planner, random, pending=self._pending, step_input=self._input
        )
        self._claims = FloorClaims(
            robot,
            planner,
            pending=self._pending,
            position=self._position,
            width=self._width,
            graph=graph,
            docks=docks,
        )
        self._shortening = PathShortening()

    def set_pose(self, point: Point | None, deviation_m: float = 0.0) -> None:
        """Take the robot's position, or None if it is unknown, and its standard deviation."""
        self._position.set(point)
        if at := self._position.point:
            self._width.clearance.observe(at, deviation_m)

    def go_to(
        self, point: Point | None, work_s: float = 0.0, speed_mps: float | None = None
    ) -> None:
        """Go to a point, where work of `work_s` is expected, and stay until the next call."""
        if speed_mps is None:
            speed_mps = self._goal.speed_mps
        self._goal = AgentGoal(self._goal.number + 1, speed_mps, point, work_s)
        self._shortening.on_goal()
        self.planning.retries.reset()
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
        self.planning.retries.allow_now()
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
        if self._route:
            self.planning.on_plan(ticket, plan, self._route, self._goal)

    def on_result(self, ticket: int | None, result: ops.RouteOutcome | None) -> None:
        """Take the outcome of a proposal, or None if it is unknown."""
        self.planning.on_result(ticket, result)

    def step(self, now_s: float, view: RouteView) -> list[AgentEffect]:
        """Act on the inputs so far and on this robot's replica of the table."""
        self._input.update(now_s, view)
        self.planning.observe_closures(view)
        if self._goal.since_s is None:
            self._goal.since_s = now_s
        row = view.routes.get(self.robot)
        route_id = row.id if row else None
        if route_id != self._route_id:
            self._route_id = route_id
            self._adopt_route(row)

        floor: tuple[Point, ...] = ()
        if self.robot in view.manual:
            self._track_manual_driving(view, row)
        elif at := self._position.point:
            floor = self._follow_or_claim(view, row, at)
        if floor != self.floor:
            self.floor = floor
        is_docked = self._claims.dock_stage is DockStage.DOCKED
        must_stop = self._width.must_stop(self._route, self._goal)
        if must_stop and self.path:
            # A slow robot counts as at rest, but the next claim must be where it ends up.
            self._position.restart_rest()
        may_drive = len(floor) > 1 and not is_docked and not must_stop
        self.path = self.floor if may_drive else ()

        if self._is_heartbeat_due():
            self._heartbeat_due_s = now_s + HEARTBEAT_S
        self.due_s = self._heartbeat_due_s
        if self.planning.retries.not_before_s > now_s:
            self.due_s = min(self.due_s, self.planning.retries.not_before_s)
        effects = self._effects.copy()
        self._effects.clear()
        return effects

    @property
    def status(self) -> AgentStatus:
        """The state of the robot; read it after `step`."""
        view = self._input.view
        if not self._position.point:
            return AgentStatus(RoutePhase.NO_POSE)
        if not (view and self._route):
            return AgentStatus(RoutePhase.CLAIMING)
        if conflicts := view.routes[self.robot].conflicts:
            # A robot that is driven by hand only passes by, so that conflict is no fault.
            passing = set(conflicts) <= set(view.manual)
            return AgentStatus(RoutePhase.WAITING if passing else RoutePhase.CONFLICT, conflicts)
        if self._claims.dock_stage is DockStage.DOCKED:
            return AgentStatus(RoutePhase.ARRIVED)
        if self._claims.dock_stage is DockStage.WAITING:
            return AgentStatus(RoutePhase.WAITING)
        stands = not self.path and not self._route.is_at(self._goal)
        if stands and self._width.is_too_narrow(self._route):
            if self._width.must_stop(self._route, self._goal):
                return AgentStatus(RoutePhase.CLAIMING)
            return AgentStatus(RoutePhase.WAITING, self._width.too_near(view), CRAMPED)
        if self._goal.point:
            return status_with_goal(view, self.robot, self._route, self._goal, bool(self.path))
        return status_without_goal(view, self.robot, self._route, bool(self.path))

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
        return self._route.remaining_m(self._goal) if self._route else 0.0

    def _adopt_route(self, row: RobotRoute | None) -> None:
        """Continue on a new route if it is this agent's."""
        proposal = self._pending.proposals.get(row.tag) if row else None
        self._route = self._route_of_proposal(row, proposal) if row and proposal else None
        self._heartbeat_due_s = self._input.now_s
        self.planning.on_route_changed(proposal, self._goal)

    def _route_of_proposal(self, row: RobotRoute, proposal: PendingProposal) -> ActiveRoute | None:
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
            since_s=self._input.now_s,
            goal_number=proposal.goal_number,
            goal_index=proposal.goal_index,
            prepared=proposal.prepared,
        )

    def _follow_or_claim(
        self, view: RouteView, row: RobotRoute | None, at: PointMm
    ) -> tuple[Point, ...]:
        """Follow the active route, or claim floor if there is none. Return the new `floor`."""
        at_rest = self._position.observe_rest(self._input.now_s)
        free_line, should_leave = self._claims.update_docking(view, self._route, self._goal, at)
        if at_rest and should_leave:
            self.leave_route()

        def claim_points() -> tuple[PointMm, ...]:
            return free_line.points if free_line else (self._claims.choose_point(view, at),)

        def fitting_mm() -> int:
            return self._width.fitting_mm(view, claim_points())

        if self._route and row:
            # A docked robot makes no progress along its line, since that would release it.
            docked = self._claims.dock_stage is DockStage.DOCKED
            on_path = docked or self._route.tracker.follow(at)
            if not on_path or (at_rest and self._should_claim_again(view, self._route, fitting_mm)):
                self.leave_route()
        if self._route and row:
            return self._follow_route(view, row, self._route, at)
        # Otherwise the robot would count as driving at full speed just after its claim.
        self._shortening.observe_rest(self._input.now_s, at)
        if at_rest and self.planning.may_request(view):
            self._claims.propose_claim(
                view, claim_points(), fitting_mm(), RouteKind.CLAIM, self._goal.speed_mps
            )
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
        if self.path or self._claims.dock_stage is not DockStage.AWAY:
            return False
        return self._width.should_change(view, route, self._goal, fitting_mm)

    def _track_manual_driving(self, view: RouteView, row: RobotRoute | None) -> None:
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
        if not is_current and self.planning.may_request(view):
            point = self._claims.choose_point(view, at)
            self._claims.propose_claim(
                view, (point,), wide_mm, RouteKind.CLAIM_BY_HAND, self._goal.speed_mps
            )
        # Without a heartbeat, a robot that has outrun its claim becomes lost, and the others wait.
        if claim and self._is_heartbeat_due() and math.dist(at, claim.points[0]) <= MANUAL_MM:
            self._effects.append(SendProgress(ops.RouteProgress(self.robot, claim.id, reached=0)))

    def _follow_route(
        self, view: RouteView, row: RobotRoute, route: ActiveRoute, at: PointMm
    ) -> tuple[Point, ...]:
        """Extend the path, plan and report as needed, and return the new `floor`."""
        tracker = route.tracker
        # The table may have cut the route back to what it holds.
        tracker.points = row.points
        route.take_up(self._goal)
        is_outdated = self.planning.is_outdated(route, self._goal)
        if not (self._pending.freezes_path or route.prepared or is_outdated):
            tracker.extend(row.held)
        if route.kind is not RouteKind.ORDINARY or route.leads_to(self._goal):
            self._shortening.abandon()
        self._shortening.step(self._input.now_s, tracker, at, self._goal.speed_mps)
        shortened_end = self._shortening.end
        if self._is_heartbeat_due() or self.planning.retries.askers:
            self.planning.retries.set_askers(in_the_way(view, self.robot))
        may_plan = not (row.conflicts or row.lost) and self._claims.dock_stage is DockStage.AWAY
        if may_plan and shortened_end is None and self.planning.may_request(view):
            if not self._width.is_too_narrow(route):
                self.planning.plan_if_needed(view, row, route, self._goal)
            elif route.prepared:
                self.planning.give_up_leg(view, route)
            else:
                self.planning.search_for_room(route, self._goal, self._width.clearance.needed_mm)
        self._propose_wanted_floor(view, row)
        self._report_progress(row, route)
        if row.conflicts:
            return ()
        end = tracker.offered if shortened_end is None else shortened_end
        return tuple(map(point_to_metres, row.points[tracker.reached : end + 1]))

    def _propose_wanted_floor(self, view: RouteView, row: RobotRoute) -> None:
        wanted = self._goal.wanted
        if self._is_heartbeat_due() and row.wanted != wanted and self._pending.awaited is None:
            self._effects.append(Propose(ops.WantFloor(self.robot, view.version, wanted)))

    def _report_progress(self, row: RobotRoute, route: ActiveRoute) -> None:
        goal = self._goal
        if row.paused and route.goal_number != goal.number:
            # The route pauses at an earlier goal. The robot uses the rest of it to park, unless
            # the route to a new goal may soon replace it.
            is_idle = goal.point is None and goal.has_lasted(LINGER_S, self._input.now_s)
            if goal.failure or is_idle:
                route.onward = True
        report = ops.RouteProgress(self.robot, row.id, route.tracker.reached, route.onward)
        if self._is_heartbeat_due() or report != route.reported:
            route.reported = report
            self._effects.append(SendProgress(report))

    def _is_heartbeat_due(self) -> bool:
        return self._input.now_s >= self._heartbeat_due_s
