"""Right of way in a robot's loop: its agent and, on the leader, the batches of progress."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING

from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import HOUR_S, SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import NEVER, Feature, ticks_until
from swarm_consensus.core.runtime.proposals import OperationKind
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.transport.errors import EncodeError
from swarm_consensus.core.transport.guard import Receipt
from swarm_consensus.features.routes import messages
from swarm_consensus.features.routes.blockage_watch import BlockageWatch
from swarm_consensus.features.routes.fitness import lost_text
from swarm_consensus.features.routes.freshness import LogFreshness
from swarm_consensus.features.routes.listing import RouteListRequest, RouteListResponse
from swarm_consensus.features.routes.manifest import FORMAT
from swarm_consensus.features.routes.monitor import RouteMonitor, WaitCause
from swarm_consensus.features.routes.obstacle_watch import ObstacleWatch
from swarm_consensus.features.routes.parking_progress import parking_progress
from swarm_consensus.features.routes.predecessor import (
    NewDiskMark,
    floor_to_close,
    predecessor_findings,
)
from swarm_consensus.features.routes.protocol import operations as ops
from swarm_consensus.features.routes.protocol.agent import RouteAgent
from swarm_consensus.features.routes.protocol.agent_effects import AgentStatus, PlanWanted, Propose
from swarm_consensus.features.routes.protocol.agent_leader import (
    BATCH_S,
    SILENCE_S,
    ProgressBatcher,
)
from swarm_consensus.features.routes.protocol.agent_position import dock_lines
from swarm_consensus.features.routes.protocol.agent_width import CRAMPED
from swarm_consensus.features.routes.protocol.clearance import ClearanceRule
from swarm_consensus.features.routes.protocol.parking import waiting_behind
from swarm_consensus.features.routes.protocol.phase import RoutePhase
from swarm_consensus.features.routes.protocol.plans import NoRouteReason
from swarm_consensus.features.routes.protocol.table import RouteTable
from swarm_consensus.features.routes.protocol.view import RouteView
from swarm_consensus.features.site.blockages import FloorState
from swarm_consensus.features.site.settings import MARGIN_MIN_M, SiteSettings
from swarm_consensus.features.tasks.protocol.directive import ParkingState
from swarm_consensus.features.tasks.protocol.priorities import giving_way
from swarm_consensus.features.tasks.protocol.state import with_tasks
from swarm_consensus.features.tasks.runtime.next_leg import ExpectedGoal, NextLeg
from swarm_consensus.features.tasks.runtime.robot_searches import RobotSearches

if TYPE_CHECKING:
    from swarm_consensus.features.routes.protocol.planner import RoutePlanner

# A robot whose pose is older counts as not localized, and stops reporting.
POSE_NS = 3 * SECOND
# With an older copy of the log, a robot may have been marked as lost, and then cleared.
CURRENT_NS = round(SILENCE_S * SECOND)
# A driver needs this long after a fleet stop to move again.
RESUME_NS = 5 * SECOND
# The period of the checks of `PlaceDemand`, and of the attempts to close floor of a predecessor.
CHECK_NS = SECOND
# The work is only an estimate, and the table refuses a route with weeks of it.
WORK_MAX_S = 24.0 * HOUR_S
NO_GOAL = messages.RouteGoal(number=0, point=None, work_s=0.0, speed=0.5)
OFF = 'right of way is off; set `site: {right_of_way: true}` in swarm.yaml'
OLD = f'routes need format {FORMAT}, and a robot is absent, has `format_max` or is not updated'
# The reasons of a held path that become a finding if they last.
_WAIT_CAUSES = {NoRouteReason.CLOSED.value: WaitCause.CLOSED_OFF, CRAMPED: WaitCause.CRAMPED}
CHANGE = OperationKind(
    command=lambda request_id, op, acked, base: ops.RouteCommand(request_id, acked, base, op),
    response=messages.RouteResponse,
    outcome=ops.RouteOutcome,
    done=ops.RouteStatus.DONE,
    reasons={
        ops.RouteStatus.SESSION_EXPIRED: EXPIRED,
        ops.RouteStatus.INVALID: 'the area or the robot is invalid',
        ops.RouteStatus.UNKNOWN: 'there is no such closed area, or the robot holds no floor',
        ops.RouteStatus.CONFLICT: 'another closed area has this name; choose a new one',
        ops.RouteStatus.FULL: 'too many areas are closed; reopen one',
        ops.RouteStatus.NOT_LOST: 'the robot still reports, so it keeps its floor',
        ops.RouteStatus.LOST: 'its position is unknown; localize it, or remove it and clear it',
    },
)


class RouteFeature(Feature):
    """Connects the agent to the log, the leader, the planner and the robot's driver."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._settings = core.config.of(SiteSettings)
        self._monitor = RouteMonitor(core)
        self._freshness = LogFreshness(core.boot.time_ns)
        self._obstacles = ObstacleWatch(core.config.robot)
        self._blockages = BlockageWatch(core.config.robot)
        self._floor = core.shared(FloorState)
        self._searches = core.shared(RobotSearches)
        self._next_leg = core.shared(NextLeg)
        self._parking = core.shared(ParkingState)
        self._new_disk = NewDiskMark(core)

        # The newest inputs of the driver, and the time at which the pose was measured.
        self._goal = NO_GOAL
        self._pose: messages.RoutePose | None = None
        self._pose_ns = 0
        # Before this time, a robot that makes no progress is not taken as blocked.
        self._resume_ns = 0

        # None until right of way is in force and the driver has sent a pose.
        self._agent: RouteAgent | None = None
        self._planner: RoutePlanner | None = None
        # The view of the agent's last step; None if it has had an input since.
        self._stepped_view: RouteView | None = None
        # The expected goal at that step.
        self._expected: ExpectedGoal | None = None
        # The agent's newest search, until it is passed to the planner.
        self._search: PlanWanted | None = None

        # The path that was published last, and the time at which it is repeated.
        self._held: messages.HeldPath | None = None
        self._repeat_ns = 0

        # The demand that was published last, and the time of its next check.
        self._demand: messages.PlaceDemand | None = None
        self._demand_due_ns = 0
        # The time of the next attempt to close the floor of a predecessor.
        self._close_due_ns = 0

        # The term in which this robot leads, or None. Each term has a new batcher.
        self._leading_term: int | None = None
        self._batcher = ProgressBatcher()

    @property
    def view(self) -> RouteView:
        """This robot's replica of the table."""
        return self._core.state.of(RouteTable).view

    def refusal(self) -> str:
        """Return why right of way is not in force, or ''."""
        if not self._settings.right_of_way:
            return OFF
        if self._core.state.format < FORMAT:
            return OLD
        return ''

    def listing(self, key: int, now_ns: int) -> RouteListResponse:
        """Return the routes and closed areas."""
        return self._monitor.listing(key, self.view, self.refusal(), now_ns)

    def handle(
        self, request: messages.RouteInput | RouteListRequest, now_ns: int, outputs: list[Output]
    ) -> None:
        """Take an input for the agent, or propose an operator's change."""
        self._stepped_view = None
        if isinstance(request, messages.RouteRequest):
            refusal = self._change_refusal(request)
            self._core.proposals.request(CHANGE, request, now_ns, outputs, refusal)
        elif isinstance(request, RouteListRequest):
            outputs.append(self.listing(request.key, now_ns))
        elif isinstance(request, messages.RoutePose):
            self._pose = request
            self._pose_ns = now_ns - round(request.age * SECOND)
            if self._agent and request.blocked and now_ns >= self._resume_ns:
                self._agent.report_blocked()
        elif isinstance(request, messages.ObstacleReport):
            self._on_obstacle(request, now_ns)
        elif isinstance(request, messages.RouteSearched):
            if self._agent:
                self._agent.on_plan(request.ticket, request.plan)
        elif isinstance(request, messages.PathConfirmation):
            if self._agent and request.goal == self._goal.number:
                self._agent.confirm_path()
        elif request != self._goal:
            self._goal = request
            self._pass_goal()

    def receive(
        self,
        receipt: Receipt[object],
        message: ops.RouteProgress,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Collect a robot's progress, if this one is the leader."""
        if self._leading_term and message.robot == receipt.sender:
            self._batcher.receive(now_ns / SECOND, message)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Step the agent and the batcher."""
        view = self.view
        self._follow_leadership()
        if self._agent is None and self._pose and not self.refusal():
            self._start_agent()
        if self._next_leg.goal != self._expected and self._core.behaviour.prepares_next_leg:
            self._expected = self._next_leg.goal
            self._stepped_view = None
        if self._agent and self._agent.must_park != self._parking.is_ordered:
            self._agent.must_park = self._parking.is_ordered
            self._stepped_view = None
        stopped = bool(self._core.interlock.stopped)
        if self._is_path_due(view, stopped, now_ns):
            self._publish(self._held_path(view, stopped, now_ns, outputs), now_ns, outputs)
            if not self.refusal() and self._core.behaviour.reports_blockages:
                self._floor.blocked = self._blockages.observe(view, now_ns)
                self._floor.lacks_route = self._agent is not None and self._agent.lacks_route
                self._publish_demand(view, now_ns, outputs)
                self._new_disk.store()
                self._share_with_controls(now_ns)
        if self._leading_term and ticked:
            for operation in self._batcher.step(now_ns / SECOND, view):
                self._propose(operation)

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the findings about the routes, and about this robot's goal."""
        if not self._settings.right_of_way:
            return
        cause = _WAIT_CAUSES.get(self._held.reason) if self._held else None
        yield from self._monitor.findings(self.view, self.refusal(), cause, now_ns)
        yield from predecessor_findings(self.view)
        # A person may drive a robot off the map.
        is_manual = self._core.config.robot in self.view.manual
        yield from self._monitor.fitness(None if is_manual else self._fresh_pose(now_ns), now_ns)

    def needs_time(self) -> bool:
        """Return whether a route's estimates or a closure's end depend on committed time."""
        view = self.view
        moves = any(each.reached < each.held and not each.lost for each in view.routes.values())
        return moves or any(each.until_ms for each in view.closures.values())

    def idle_ticks(self, now_ns: int) -> int:
        """Return the ticks until the agent's timer, the held path or the next batch is due."""
        tick_ns = self._core.config.tick_ns
        ticks = NEVER
        if self._held:
            due_ns = self._due_ns() if self._stepped_view else now_ns
            ticks = ticks_until(due_ns, now_ns, tick_ns)
        if self._leading_term and self.view.routes:
            ticks = min(ticks, ticks_until(round(BATCH_S * SECOND), 0, tick_ns))
        return ticks

    def _share_with_controls(self, now_ns: int) -> None:
        pose = self._located_pose(now_ns)
        self._parking.pose = None if pose is None else (*pose.point, pose.yaw)
        if self._parking.is_ordered and self._held and self._planner:
            self._parking.progress = parking_progress(self._held, self._planner)

    def _publish_demand(self, view: RouteView, now_ns: int, outputs: list[Output]) -> None:
        mission = self._searches.holder or self._searches.mover
        is_due = now_ns >= self._demand_due_ns or (self._demand and self._demand.mission != mission)
        # A robot that has restarted learns of its mission from the log.
        if not is_due or self._freshness.was_never_current:
            return
        self._demand_due_ns = now_ns + CHECK_NS
        waiting = waiting_behind(view, self._core.config.robot)
        demand = messages.PlaceDemand(mission, waiting, self._parking.has_order)
        if demand != self._demand:
            self._demand = demand
            outputs.append(demand)

    def _on_obstacle(self, report: messages.ObstacleReport, now_ns: int) -> None:
        # A robot that does not know where it is cannot tell where an obstacle is.
        if self._agent is None or self._located_pose(now_ns) is None:
            return
        if report.name:
            if change := self._obstacles.on_answer(self.view, report, now_ns):
                self._propose(change)
        elif report.present and now_ns >= self._resume_ns:
            if close := self._obstacles.close(self.view, report):
                self._agent.report_obstacle(close)
            else:
                self._agent.report_blocked()

    def _follow_leadership(self) -> None:
        raft = self._core.raft
        term = raft.term if raft.leader == self._core.config.robot else None
        if term != self._leading_term:
            self._leading_term = term
            self._batcher = ProgressBatcher()

    def _is_path_due(self, view: RouteView, stopped: bool, now_ns: int) -> bool:
        # With right of way off, the feature is silent until a driver asks, as if not loaded.
        if not (self._settings.right_of_way or self._pose or self._goal != NO_GOAL):
            return False
        stop_changed = self._held is not None and self._held.stopped != stopped
        return view is not self._stepped_view or stop_changed or now_ns >= self._due_ns()

    def _due_ns(self) -> int:
        if self._agent is None:
            return self._repeat_ns
        return min(self._repeat_ns, round(self._agent.due_s * SECOND))

    def _fresh_pose(self, now_ns: int) -> messages.RoutePose | None:
        return self._pose if now_ns < self._pose_ns + POSE_NS else None

    def _located_pose(self, now_ns: int) -> messages.RoutePose | None:
        """Return the pose, unless it is stale or the robot is lost."""
        pose = self._fresh_pose(now_ns)
        return None if pose is None or lost_text(self._settings, pose) else pose

    def _change_refusal(self, request: messages.RouteRequest) -> str:
        """Return why an operator's change is not proposed, or ''."""
        if request.request_id and self._core.state.is_duplicate(request.request_id):
            # A retry gets the result of its first attempt.
            return ''
        if refusal := self.refusal():
            return refusal
        # All robots would wait for a robot whose name is misspelled.
        known = self._core.config.robot, *self.view.routes, *self.view.manual
        if isinstance(request.operation, ops.SetManual) and request.operation.robot not in known:
            return 'no such robot holds floor; a robot that holds none must be asked directly'
        return ''

    def _start_agent(self) -> None:
        # The planner needs SciPy, which a leader without a site does not import.
        from swarm_consensus.features.routes.searches import planner_of

        site = self._settings.site
        assert site is not None, 'the settings refuse right of way without a map'
        planner = planner_of(site)
        self._planner = planner
        self._agent = RouteAgent(
            self._core.config.robot,
            planner,
            self._goal.speed,
            self._core.random_for('routes'),
            rule=_clearance_rule(self._settings, planner.graph.clearance),
            graph=site.graph.digest[:12],
            tolerance_m=max(MARGIN_MIN_M, site.margin) / 2,
            docks=dock_lines(site.locations, self._settings.dock_distance),
            behaviour=self._core.behaviour,
        )
        self._pass_goal()

    def _pass_goal(self) -> None:
        if self._agent:
            self._agent.speed_mps = self._goal.speed
            self._agent.go_to(self._goal.point, min(self._goal.work_s, WORK_MAX_S))

    def _held_path(
        self, view: RouteView, stopped: bool, now_ns: int, outputs: list[Output]
    ) -> messages.HeldPath:
        """Step the agent, and return what the driver may do."""
        self._stepped_view = view
        self._obstacles.observe(view)
        if stopped:
            self._resume_ns = now_ns + RESUME_NS
        is_manual = self._core.config.robot in view.manual
        cut_off = self._check_contact(is_manual, now_ns)
        standing = messages.HeldPath(
            goal=self._goal.number,
            leeway=self._settings.margin / 2,
            age=float(self._freshness.age_ns(now_ns) // SECOND),
            stopped=stopped,
        )
        if refusal := self.refusal():
            return replace(standing, reason=refusal)
        if self._agent:
            self._step_agent(self._agent, view, cut_off, now_ns)
        if cut_off:
            return replace(standing, phase=RoutePhase.CUT_OFF, reason='it is cut off from the log')
        if is_manual:
            return replace(standing, phase=RoutePhase.MANUAL, reason='it is driven by hand')
        if self._agent is None:
            return replace(standing, phase=RoutePhase.NO_POSE)
        if pose := self._located_pose(now_ns):
            outputs += self._obstacles.queries(view, pose.point, now_ns)
        elif pose := self._fresh_pose(now_ns):
            reason = lost_text(self._settings, pose)
            return replace(standing, phase=RoutePhase.NO_POSE, reason=reason)
        return self._agent_path(self._agent, view, standing, outputs)

    def _check_contact(self, is_manual: bool, now_ns: int) -> bool:
        """Update the age of this robot's copy of the log, and return whether it is cut off."""
        # The test comes before the update, since a stalled process still believes in its quorum.
        is_old = self._freshness.age_ns(now_ns) > CURRENT_NS
        # Manual mode lifts the gate's limit, and may have ended while this robot was down.
        mode_is_unsure = is_manual and self._freshness.was_never_current
        raft = self._core.raft
        leader_commit = raft.leader_commit if raft.has_quorum else None
        self._freshness.update(self._core.state.index, leader_commit, now_ns)
        return is_old or mode_is_unsure

    def _agent_path(
        self, agent: RouteAgent, view: RouteView, standing: messages.HeldPath, outputs: list[Output]
    ) -> messages.HeldPath:
        """Return the agent's path and start its search, unless the whole fleet must wait."""
        status = agent.status
        points = () if standing.stopped else agent.path
        if fleet_wait := _fleet_wait(view, status.phase):
            status = fleet_wait
            points = ()
        elif self._search:
            outputs.append(self._planner_job(self._search, view))
            self._search = None
        return replace(
            standing,
            points=points,
            phase=status.phase,
            waits_for=status.waits_for,
            reason=status.reason,
            floor=agent.floor,
            leeway=agent.leeway_m,
            remaining=agent.remaining_m,
            waits_at=self._monitor.waits_at(view, agent.robot, status.waits_for),
        )

    def _planner_job(self, search: PlanWanted, view: RouteView) -> messages.RouteSearch:
        """Add the robots with less urgent tasks to a search; the agent knows no tasks."""
        state = with_tasks(self._core.state)
        passes = giving_way(state.tasks, self._core.config.robot, state.keyvalue.leases.time_ms)
        query = replace(search.request, passes=passes)
        return messages.RouteSearch(
            search.ticket, query, view, self._pose.yaw if self._pose else 0.0
        )

    def _step_agent(self, agent: RouteAgent, view: RouteView, cut_off: bool, now_ns: int) -> None:
        if agent.has_proposed(view):
            self._new_disk.is_set = False
        if cut_off:
            # Only a new claim proves that the floor is still this robot's.
            agent.leave_route()
        pose = None if cut_off else self._located_pose(now_ns)
        if pose is None or self._guards_predecessor(view, pose, now_ns):
            agent.set_pose(None)
        else:
            agent.set_pose(pose.point, pose.uncertainty)
        if self._expected is None:
            agent.expect(None)
        else:
            agent.expect(self._expected.point, min(self._expected.work_s, WORK_MAX_S))
        for effect in agent.step(now_ns / SECOND, view):
            if isinstance(effect, Propose):
                self._propose(effect.operation, effect.ticket)
            elif isinstance(effect, PlanWanted):
                self._search = effect
            elif self._leading_term:
                self._batcher.receive(now_ns / SECOND, effect.report)
            elif leader := self._core.raft.leader:
                self._core.sender.offer(effect.report, (leader,))

    def _guards_predecessor(self, view: RouteView, pose: messages.RoutePose, now_ns: int) -> bool:
        """Close the floor of an earlier machine; return whether the first claim must wait."""
        site = self._settings.site
        if site is None or not self._new_disk.is_set:
            return False
        closure = floor_to_close(view, self._core.config.robot, pose.point, site.roadmap.radius)
        # While the robot catches up, its table has routes of the past.
        if closure and now_ns >= self._close_due_ns and not self._freshness.was_never_current:
            self._close_due_ns = now_ns + CHECK_NS
            self._propose(ops.CloseFloor(closure))
        return closure is not None

    def _publish(self, held: messages.HeldPath, now_ns: int, outputs: list[Output]) -> None:
        if held != self._held or now_ns >= self._repeat_ns:
            self._held = held
            self._repeat_ns = now_ns + messages.PATH_REPEAT_NS
            outputs.append(held)

    def _propose(self, operation: ops.RouteOperation, ticket: int | None = None) -> None:
        try:
            self._core.proposals.propose(CHANGE, operation, partial(self._on_outcome, ticket))
        except EncodeError:
            self._on_outcome(ticket, ops.RouteOutcome(ops.RouteStatus.INVALID))

    def _on_outcome(self, ticket: int | None, outcome: object) -> None:
        if self._agent and ticket is not None:
            result = outcome if isinstance(outcome, ops.RouteOutcome) else None
            self._agent.on_result(ticket, result)
            self._stepped_view = None


def _clearance_rule(settings: SiteSettings, site_mm: int) -> ClearanceRule:
    least_margin_m = settings.margin
    if settings.margin_min:
        least_margin_m = min(settings.margin, max(MARGIN_MIN_M, settings.margin_min))
    return ClearanceRule(
        site_mm,
        site_leeway_m=settings.margin / 2,
        least_leeway_m=least_margin_m / 2,
        tracking_m=settings.tracking_error,
    )


def _fleet_wait(view: RouteView, phase: RoutePhase) -> AgentStatus | None:
    """Return a robot's status if all robots must wait for one whose position is unknown."""
    if absent := view.unconfirmed():
        reason = (
            f'since the swarm was restored or recovered, {", ".join(absent)} may be anywhere; '
            'start each one, or remove it and run `swarm routes clear`'
        )
        return AgentStatus(phase, absent, reason)
    if absent := view.unlocated():
        reason = f'{absent[0]} is driven by hand, and its position is unknown'
        waiting = RoutePhase.WAITING if phase is RoutePhase.DRIVING else phase
        return AgentStatus(waiting, absent, reason)
    return None
