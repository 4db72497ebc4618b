"""Runs a robot's agent: passes on inputs, carries out its effects, and derives the held path."""

from __future__ import annotations

import dataclasses
from functools import partial

from swarm_consensus.core.base.geometry.types import point_to_mm
from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import HOUR_S, SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.log.proposals import OperationKind
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.features.fleet.routes import messages
from swarm_consensus.features.fleet.routes.fitness import lost_text
from swarm_consensus.features.fleet.routes.freshness import LogFreshness
from swarm_consensus.features.fleet.routes.monitor import RouteMonitor
from swarm_consensus.features.fleet.routes.obstacle_watch import ObstacleWatch, is_on_path
from swarm_consensus.features.fleet.routes.predecessor import NewDiskMark, floor_to_close
from swarm_consensus.features.fleet.routes.progress_relay import ProgressRelay
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.agent import RouteAgent
from swarm_consensus.features.fleet.routes.protocol.agent_effects import (
    AgentStatus,
    PlanWanted,
    Propose,
)
from swarm_consensus.features.fleet.routes.protocol.agent_leader import SILENCE_S
from swarm_consensus.features.fleet.routes.protocol.agent_position import dock_lines
from swarm_consensus.features.fleet.routes.protocol.barriers import barriers
from swarm_consensus.features.fleet.routes.protocol.clearance import ClearanceRule
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.routes.protocol.view import RouteView
from swarm_consensus.features.fleet.site.settings import MARGIN_MIN_M, SiteSettings
from swarm_consensus.features.fleet.tasks.protocol.directive import ParkingState
from swarm_consensus.features.fleet.tasks.protocol.priorities import giving_way
from swarm_consensus.features.fleet.tasks.protocol.state import with_tasks
from swarm_consensus.features.fleet.tasks.runtime.next_leg import ExpectedGoal, NextLeg

# A robot whose pose is older counts as not localized, and stops reporting.
POSE_NS = 3 * SECOND
# With an older copy of the log, a robot may have been marked as lost, and then cleared.
CURRENT_NS = round(SILENCE_S * SECOND)
# A driver needs this long after a fleet stop to move again.
RESUME_NS = 5 * SECOND
# The period of the attempts to close floor of a predecessor.
CLOSE_RETRY_NS = SECOND
# The work is only an estimate, and the table refuses a route with weeks of it.
WORK_MAX_S = 24.0 * HOUR_S
NO_GOAL = messages.RouteGoal(number=0, point=None, work_s=0.0, speed=0.5)
OFF = 'right of way is off; set `site: {right_of_way: true}` in swarm.yaml'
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


class AgentRunner:
    """Owns the agent and the newest inputs of the robot's driver."""

    def __init__(self, core: Core, monitor: RouteMonitor, progress: ProgressRelay) -> None:
        self._core = core
        self._settings = core.config.of(SiteSettings)
        self._monitor = monitor
        self._progress = progress
        self._parking = core.shared(ParkingState)
        self.freshness = LogFreshness(core.boot.time_ns)
        self._obstacles = ObstacleWatch(core.config.robot)
        self._next_leg = core.shared(NextLeg)
        self.new_disk = NewDiskMark(core)

        # The newest inputs of the driver, and the time at which the pose was measured.
        self._goal = NO_GOAL
        self._pose: messages.RoutePose | None = None
        self._pose_ns = 0
        # Before this time, a robot that makes no progress is not taken as blocked.
        self._resume_ns = 0

        # None until right of way is in force and the driver has sent a pose.
        self.agent: RouteAgent | None = None
        # The view of the agent's last step; None if it has had an input since.
        self.stepped_view: RouteView | None = None
        # The expected goal at that step.
        self._expected: ExpectedGoal | None = None
        # The agent's newest search, until it is passed to the planner.
        self._search: PlanWanted | None = None

        # The time of the next attempt to close the floor of a predecessor.
        self._close_due_ns = 0

    @property
    def has_driver(self) -> bool:
        """Whether a driver has sent a pose or a goal."""
        return self._pose is not None or self._goal != NO_GOAL

    def refusal(self) -> str:
        """Return why right of way is not in force, or ''."""
        return '' if self._settings.right_of_way else OFF

    def request_step(self) -> None:
        """Make a step due, even if the table has not changed."""
        self.stepped_view = None

    def on_input(
        self, request: messages.DriverRequest | messages.RouteSearched, now_ns: int
    ) -> None:
        """Take a request of the driver, or the result of a search."""
        if isinstance(request, messages.RoutePose):
            self._pose = request
            self._pose_ns = now_ns - round(request.age * SECOND)
            if self.agent and request.blocked and now_ns >= self._resume_ns:
                self.agent.report_blocked()
        elif isinstance(request, messages.ObstacleReport):
            self._on_obstacle(request, now_ns)
        elif isinstance(request, messages.RouteSearched):
            if self.agent:
                self.agent.on_plan(request.ticket, request.plan)
        elif isinstance(request, messages.PathConfirmation):
            if self.agent and request.goal == self._goal.number:
                self.agent.confirm_path()
        elif request != self._goal:
            self._goal = request
            self._pass_goal()

    def prepare_step(self) -> None:
        """Start the agent once that is possible, and read the next goal and the order to park."""
        if self.agent is None and self._pose and not self.refusal():
            self._start_agent()
        if self._next_leg.goal != self._expected:
            self._expected = self._next_leg.goal
            self.request_step()
        if self.agent and self.agent.planning.must_park != self._parking.is_ordered:
            self.agent.planning.must_park = self._parking.is_ordered
            self.request_step()

    def step(
        self, view: RouteView, stopped: bool, now_ns: int, outputs: list[Output]
    ) -> messages.HeldPath:
        """Step the agent, and return what the driver may do."""
        self.stepped_view = view
        self._obstacles.observe(view)
        if stopped:
            self._resume_ns = now_ns + RESUME_NS
        is_manual = self._core.config.robot in view.manual
        cut_off = self._check_contact(is_manual, now_ns)
        standing = messages.HeldPath(
            goal=self._goal.number,
            leeway=self._settings.margin / 2,
            age=float(self.freshness.age_ns(now_ns) // SECOND),
            stopped=stopped,
        )
        if refusal := self.refusal():
            return replace(standing, reason=refusal)
        if self.agent:
            self._step_agent(self.agent, view, cut_off, now_ns)
        if cut_off:
            return replace(standing, phase=RoutePhase.CUT_OFF, reason='it is cut off from the log')
        if is_manual:
            return replace(standing, phase=RoutePhase.MANUAL, reason='it is driven by hand')
        if self.agent is None:
            return replace(standing, phase=RoutePhase.NO_POSE)
        if pose := self.located_pose(now_ns):
            outputs += self._obstacles.queries(view, pose.point, now_ns)
        elif pose := self.fresh_pose(now_ns):
            reason = lost_text(self._settings, pose)
            return replace(standing, phase=RoutePhase.NO_POSE, reason=reason)
        return self._agent_path(self.agent, view, standing, outputs)

    def fresh_pose(self, now_ns: int) -> messages.RoutePose | None:
        """Return the pose, unless it is stale."""
        return self._pose if now_ns < self._pose_ns + POSE_NS else None

    def located_pose(self, now_ns: int) -> messages.RoutePose | None:
        """Return the pose, unless it is stale or the robot is lost."""
        pose = self.fresh_pose(now_ns)
        return None if pose is None or lost_text(self._settings, pose) else pose

    def barriers(self, view: RouteView) -> list[ops.FloorClosure]:
        """Return the closures that keep the robot from its goal, the nearest first."""
        agent = self.agent
        goal = self._goal.point
        if agent is None or goal is None or agent.robot not in view.routes:
            return []
        return barriers(agent.planning.planner, view, agent.robot, point_to_mm(goal))

    def propose(self, operation: ops.RouteOperation, ticket: int | None = None) -> None:
        """Propose an operation. With a ticket, the agent gets the outcome."""
        try:
            self._core.proposals.propose(CHANGE, operation, partial(self._on_outcome, ticket))
        except EncodeError:
            self._on_outcome(ticket, ops.RouteOutcome(ops.RouteStatus.INVALID))

    def _on_outcome(self, ticket: int | None, outcome: object) -> None:
        if self.agent and ticket is not None:
            result = outcome if isinstance(outcome, ops.RouteOutcome) else None
            self.agent.on_result(ticket, result)
            self.request_step()

    def _on_obstacle(self, report: messages.ObstacleReport, now_ns: int) -> None:
        # A robot that does not know where it is cannot tell where an obstacle is.
        if self.agent is None or self.located_pose(now_ns) is None:
            return
        view = self._core.state.of(RouteTable).view
        if report.name == messages.SIGHTING:
            self._on_sighting(self.agent, view, report, now_ns)
        elif report.name:
            if change := self._obstacles.on_answer(self._aged(view), report, now_ns):
                self.propose(change)
        elif report.present and now_ns >= self._resume_ns:
            if close := self._obstacles.close(view, report):
                self.agent.report_obstacle(close)
            else:
                self.agent.report_blocked()

    def _aged(self, view: RouteView) -> RouteView:
        """Return a view with the present time; its own stands still while all robots wait."""
        now_ms = with_tasks(self._core.state).keyvalue.leases.time_ms
        return dataclasses.replace(view, time_ms=max(view.time_ms, now_ms))

    def _on_sighting(
        self, agent: RouteAgent, view: RouteView, report: messages.ObstacleReport, now_ns: int
    ) -> None:
        """Close the floor of a thing on the route. The robot stops only if its path leads there."""
        if not agent.path:
            return
        planner = agent.planning.planner
        close = self._obstacles.on_sighting(view, report, planner, now_ns)
        if close is None:
            return
        if is_on_path(report, [point_to_mm(each) for each in agent.path], planner):
            agent.report_obstacle(close)
        else:
            self.propose(close)
            agent.planning.avoid(close.closure.name)

    def _start_agent(self) -> None:
        # The planner needs SciPy, which a leader without a site does not import.
        from swarm_consensus.features.fleet.routes.searches import planner_of

        site = self._settings.site
        assert site is not None, 'the settings refuse right of way without a map'
        planner = planner_of(site)
        self.agent = RouteAgent(
            self._core.config.robot,
            planner,
            self._goal.speed,
            self._core.random_for('routes'),
            rule=_clearance_rule(self._settings, planner.graph.clearance),
            graph=site.graph.digest[:12],
            tolerance_m=max(MARGIN_MIN_M, site.margin) / 2,
            docks=dock_lines(site.locations, self._settings.dock_distance),
        )
        self._pass_goal()

    def _pass_goal(self) -> None:
        if self.agent:
            work_s = min(self._goal.work_s, WORK_MAX_S)
            self.agent.go_to(self._goal.point, work_s, self._goal.speed)

    def _check_contact(self, is_manual: bool, now_ns: int) -> bool:
        """Update the age of this robot's copy of the log, and return whether it is cut off."""
        # The test comes before the update, since a stalled process still believes in its quorum.
        is_old = self.freshness.age_ns(now_ns) > CURRENT_NS
        # Manual mode lifts the gate's limit, and may have ended while this robot was down.
        mode_is_unsure = is_manual and self.freshness.was_never_current
        raft = self._core.raft
        leader_commit = raft.leader_commit if raft.has_quorum else None
        self.freshness.update(self._core.state.index, leader_commit, now_ns)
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
            self.new_disk.is_set = False
        if cut_off:
            # Only a new claim proves that the floor is still this robot's.
            agent.leave_route()
        pose = None if cut_off else self.located_pose(now_ns)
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
                self.propose(effect.operation, effect.ticket)
            elif isinstance(effect, PlanWanted):
                self._search = effect
            else:
                self._progress.send_report(effect.report, now_ns)

    def _guards_predecessor(self, view: RouteView, pose: messages.RoutePose, now_ns: int) -> bool:
        """Close the floor of an earlier machine; return whether the first claim must wait."""
        site = self._settings.site
        if site is None or not self.new_disk.is_set:
            return False
        closure = floor_to_close(view, self._core.config.robot, pose.point, site.roadmap.radius)
        # While the robot catches up, its table has routes of the past.
        if closure and now_ns >= self._close_due_ns and not self.freshness.was_never_current:
            self._close_due_ns = now_ns + CLOSE_RETRY_NS
            self.propose(ops.CloseFloor(closure))
        return closure is not None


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
