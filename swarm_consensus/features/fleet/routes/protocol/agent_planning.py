"""When an agent searches for a route, and what it proposes with the result."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from random import Random
from typing import TYPE_CHECKING

from swarm_consensus.core.base.geometry.segments import Segment, rows_of
from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.agent_state import (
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
    StepInput,
)
from swarm_consensus.features.fleet.routes.protocol.agent_width import CRAMPED_S
from swarm_consensus.features.fleet.routes.protocol.closures import closed_by
from swarm_consensus.features.fleet.routes.protocol.obstacles import is_obstacle
from swarm_consensus.features.fleet.routes.protocol.plans import (
    FoundRoute,
    LookoutQuery,
    NearestSpotQuery,
    NoRoute,
    NoRouteReason,
    RoomQuery,
    RouteQuery,
)

if TYPE_CHECKING:
    from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner
    from swarm_consensus.features.fleet.routes.protocol.view import RobotRoute, RouteView

# A robot without a goal stays this long on a poor spot before it looks for a better spot.
CORRIDOR_S = 20.0
# A waiting robot switches to a new route only if that saves at least this much time.
GAIN_S = 2.0
# After this many refusals, a proposal accepts the last place in the order.
LAST_AFTER_REFUSALS = 2
# An outdated route is halted for at most this long, since other robots may wait behind it.
REPLAN_S = 3.0


class RoutePlanning:
    """Starts one robot's searches, proposes their results, and times the retries."""

    def __init__(
        self,
        robot: str,
        planner: RoutePlanner,
        random: Random,
        *,
        pending: PendingRequests,
        step_input: StepInput,
    ) -> None:
        self._robot = robot
        self.planner = planner
        self._pending = pending
        self._input = step_input
        # Whether an operator wants the robot on the nearest parking spot; set by the runtime.
        self.must_park = False
        # Whether the robot has stood for long; set by the runtime.
        self.takes_place = False
        self.retries = RouteRetries(random)
        self._improvement = ImprovementTimer()
        # The closure of an obstacle on the present route, and until when the route is halted.
        self._avoided = ''
        self._avoided_until_s = 0.0
        # The closures as of `observe_closures`.
        self._closures: Mapping[str, ops.FloorClosure] = {}

    def observe_closures(self, view: RouteView) -> None:
        """End the backoff when floor is closed or reopened, since a search may now succeed."""
        if view.closures.keys() != self._closures.keys():
            self.retries.reset()
        self._closures = view.closures

    def avoid(self, closure: str) -> None:
        """Replace the route as soon as the table has a closure that was just proposed."""
        self._avoided = closure
        self._avoided_until_s = self._input.now_s + REPLAN_S

    def is_outdated(self, route: ActiveRoute, goal: AgentGoal) -> bool:
        """Return whether a route around an obstacle or to a new goal is about to replace one."""
        now_s = self._input.now_s
        if now_s < self._avoided_until_s:
            return True
        if goal.point is None or goal.failure or goal.has_lasted(REPLAN_S, now_s):
            return False
        return route.kind is RouteKind.ORDINARY and route.goal_number != goal.number

    def may_request(self, view: RouteView) -> bool:
        """Return whether the agent may start a search or a claim."""
        return (
            self._pending.awaited is None
            and self._input.now_s >= self.retries.not_before_s
            and view.version >= self._pending.committed_version
        )

    def plan_if_needed(
        self, view: RouteView, row: RobotRoute, route: ActiveRoute, goal: AgentGoal
    ) -> None:
        """Start a search for a parking spot, for a route to the goal, or for a faster route."""
        # Only a new route makes the pending proposals stale, makes way, or replaces what was cut.
        must_replace = bool(self._pending.proposals or self.retries.askers or row.cut)
        if self._input.now_s < self._avoided_until_s and self._avoided in view.closures:
            # The table does not cut a route whose held part ends within the closure's margin.
            must_replace = True
        if route.prepared and route.prepared.point != goal.next_point:
            # Other robots must not wait for a leg that is no longer expected.
            must_replace = True
        if goal.point is None or goal.park_next or goal.is_unreachable:
            goal.park_next = False
            self._park_if_needed(row, route, goal, must_replace)
        elif self.takes_place and route.is_at(goal) and not (route.prepared or goal.prepare_next):
            self._end_route_at_goal(view, row, route, goal)
        elif must_replace or not route.leads_to(goal):
            self._start_search(route, goal, goal.point)
        elif goal.prepare_next and route.is_at(goal):
            goal.prepare_next = False
            self._start_search(route, goal, goal.next_point)
        elif self._input.now_s >= self._improvement.due_s and self._is_held_up(view, route):
            self._improvement.due_s = self._input.now_s + IMPROVE_S
            self._start_search(route, goal, goal.point, gain_s=GAIN_S)

    def give_up_leg(self, view: RouteView, route: ActiveRoute) -> None:
        """Free a prepared leg that has become too narrow. The robot stays at its goal."""
        give_up = ops.YieldFloor(
            self._robot, view.version, self._pending.new_ticket(), start=0, keep=0
        )
        self._pending.propose(give_up, PendingProposal(start=0, goal_number=route.goal_number))

    def search_for_room(self, route: ActiveRoute, goal: AgentGoal, room_mm: int) -> None:
        """Start the search of a cramped robot, once the others have had time to pass."""
        if route.kind is RouteKind.CLAIM and self._input.now_s >= route.since_s + CRAMPED_S:
            tracker = route.tracker
            query = RoomQuery(
                self._robot,
                speed=goal.speed_mps,
                start=tracker.reached,
                keep=tracker.offered - tracker.reached,
                tag=self._pending.new_ticket(),
                age_s=self._input.view_age_s,
                room_mm=room_mm,
            )
            self._pending.start_search(query)

    def on_plan(
        self, ticket: int, plan: FoundRoute | NoRoute, route: ActiveRoute, goal: AgentGoal
    ) -> None:
        """Propose the route that a search has found, or handle its failure."""
        query = self._pending.search
        view = self._input.view
        if ticket != self._pending.awaited or not (query and view):
            return
        self._pending.stop_waiting()
        start = query.start or 0
        keep = query.keep or 0
        if route.tracker.offered > start + keep:
            # The path grew during the search, so the plan would give up floor that is in use.
            return
        if query.goal and query.goal != goal.point:
            # Without a route to the expected goal, the search is repeated when that goal comes.
            if isinstance(plan, FoundRoute):
                leg = PreparedLeg(query.goal, plan.operation.goal)
                proposal = PendingProposal(start, goal.number, prepared=leg)
                self._pending.propose(plan.operation, proposal)
        elif isinstance(plan, FoundRoute):
            if query.goal:
                proposal = PendingProposal(start, goal.number, plan.operation.goal)
            elif isinstance(query, RoomQuery):
                proposal = PendingProposal(start, kind=RouteKind.TO_ROOM)
            else:
                proposal = PendingProposal(start)
            self._pending.propose(plan.operation, proposal)
        elif query.gain_s:
            self._improvement.on_failure(self._input.now_s, robots=len(view.routes))
        elif query.goal and not route.leads_to(goal):
            goal.fail(plan)
        else:
            self.retries.back_off(self._input.now_s)
            # The path to a goal without a route stays wanted, unless the robot cannot even park.
            if plan.wanted or not goal.failure:
                goal.wanted = plan.wanted
            if self._must_yield(plan, view.routes[self._robot], route, last_kept=start + keep):
                give_up = ops.YieldFloor(self._robot, view.version, ticket, start=start, keep=keep)
                self._pending.propose(give_up, PendingProposal(start))

    def on_result(self, ticket: int | None, result: ops.RouteOutcome | None) -> None:
        """End the wait for a proposal, and delay the next one if it was refused."""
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
        self.retries.refusals += 1
        if result.status == ops.RouteStatus.INVALID or self.retries.refusals > REFUSALS_MAX:
            self.retries.back_off(self._input.now_s)
        elif view := self._input.view:
            # All robots without a route to a goal may be proposing at once.
            rivals = [row for row in view.routes.values() if not row.paused]
            self.retries.avoid_rivals(self._input.now_s, len(rivals))

    def on_route_changed(self, proposal: PendingProposal | None, goal: AgentGoal) -> None:
        """Drop all proposals, which are now stale. `proposal` is the one that was committed."""
        self._pending.proposals.clear()
        self._pending.stop_waiting()
        self.retries.refusals = 0
        self._improvement.interval_s = IMPROVE_S
        if self._input.view and self._avoided in self._input.view.closures:
            self._avoided_until_s = 0.0
        if proposal is None:
            return
        if proposal.is_claim or proposal.goal_number == goal.number:
            goal.forget_failure()
            self.retries.reset()
            self._improvement.due_s = self._input.now_s + IMPROVE_S
        elif goal.failure:
            self.retries.back_off(self._input.now_s)

    def _end_route_at_goal(
        self, view: RouteView, row: RobotRoute, route: ActiveRoute, goal: AgentGoal
    ) -> None:
        """
        Give up the way from the goal to a parking spot, so that no robot queues behind this one.

        Only a yield cuts the routes of those robots; they then plan around this one, or park. It
        also ends the pause, so a second proposal restores that.
        """
        start = route.tracker.reached
        ticket = self._pending.new_ticket()
        proposal = PendingProposal(start, goal.number)
        if not route.has_ended or self._pending.proposals:
            give_up = ops.YieldFloor(self._robot, view.version, ticket, start=start, keep=0)
            self._pending.propose(give_up, proposal)
        elif not row.paused:
            stay = ops.ProposeRoute(
                self._robot,
                view.version,
                ticket,
                start=start,
                keep=0,
                moves=(),
                work_ms=round(goal.work_s * MS_PER_S),
                speed=row.speed,
                pause=True,
            )
            self._pending.propose(stay, proposal)

    def _is_held_up(self, view: RouteView, route: ActiveRoute) -> bool:
        """Return whether the held floor ends before the goal, because of another robot."""
        row = view.routes[self._robot]
        return row.held < route.goal_index and bool(view.waiting_for(self._robot))

    def _park_if_needed(
        self, row: RobotRoute, route: ActiveRoute, goal: AgentGoal, must_replace: bool
    ) -> None:
        end = row.points[-1]
        long_idle = goal.point is None and goal.has_lasted(CORRIDOR_S, self._input.now_s)
        may_improve = long_idle and self._input.now_s >= self._improvement.due_s
        leads_to_old_goal = route.tracker.reached < route.goal_index
        if self.must_park:
            is_due = self._input.now_s >= self._improvement.due_s or not goal.has_sought_spot
            is_well_placed = self.planner.is_clear_spot(end) and (
                goal.has_sought_spot or route.has_ended
            )
            wants_other_spot = is_due and not is_well_placed
        else:
            wants_other_spot = may_improve and self.planner.is_poor_spot(end)
        if wants_other_spot:
            goal.has_sought_spot = self.must_park
            self._improvement.due_s = self._input.now_s + CORRIDOR_S
            self._start_search(route, goal, None, stays_long=True)
        elif must_replace or leads_to_old_goal or not self._may_keep_end(row, route):
            self._start_search(route, goal, None)
        elif goal.failure:
            # The route already ends on a parking spot, so only the goal is left to retry.
            self.retries.back_off(self._input.now_s)

    def _may_keep_end(self, row: RobotRoute, route: ActiveRoute) -> bool:
        """Return whether a robot that parks has no reason to search for another place."""
        end = row.points[-1]
        if closed_by(self._closures.values(), rows_of([Segment.at(end)]), row.clearance).any():
            return False
        if self._watches_obstacles():
            # Only the planner knows whether one of them needs to be watched, and from where.
            return not route.has_ended
        return self.planner.is_parking_spot(end)

    def _watches_obstacles(self) -> bool:
        return not self.must_park and any(map(is_obstacle, self._closures.values()))

    def _start_search(
        self,
        route: ActiveRoute,
        goal: AgentGoal,
        point: Point | None,
        *,
        gain_s: float = 0.0,
        stays_long: bool = False,
    ) -> None:
        """Ask for a route that begins with the points that the driver already has."""
        tracker = route.tracker
        work_s = goal.work_s if point == goal.point else goal.next_work_s
        kind: Callable[..., RouteQuery] = RouteQuery
        if point is None and self.must_park:
            kind = NearestSpotQuery
        if point is None and self._watches_obstacles():
            kind = partial(LookoutQuery, wanted_goal=goal.point)
        query = kind(
            self._robot,
            point,
            work_s=work_s if point else 0.0,
            speed=goal.speed_mps,
            start=tracker.reached,
            keep=tracker.offered - tracker.reached,
            tag=self._pending.new_ticket(),
            gain_s=gain_s,
            age_s=self._input.view_age_s,
            last=self.retries.refusals >= LAST_AFTER_REFUSALS and not gain_s,
            stays_long=stays_long,
        )
        self._pending.start_search(query)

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
