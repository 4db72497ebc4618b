"""Right of way in a robot's loop: its agent and, on the leader, the batches of progress."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from swarm_consensus.core.base.reasons import EXPIRED
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import replace
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.runtime.core import Core
from swarm_consensus.core.runtime.features import NEVER, Feature, ticks_until
from swarm_consensus.core.runtime.proposals import OperationKind
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.transport.errors import EncodeError
from swarm_consensus.core.transport.guard import Receipt
from swarm_consensus.features.routes import messages
from swarm_consensus.features.routes.listing import RouteListRequest, RouteListResponse
from swarm_consensus.features.routes.manifest import FORMAT
from swarm_consensus.features.routes.monitor import RouteMonitor
from swarm_consensus.features.routes.protocol import operations as ops
from swarm_consensus.features.routes.protocol.agent import PlanWanted, Propose, RouteAgent
from swarm_consensus.features.routes.protocol.agent_leader import (
    BATCH_S,
    SILENCE_S,
    ProgressBatcher,
)
from swarm_consensus.features.routes.protocol.phase import RoutePhase
from swarm_consensus.features.routes.protocol.plans import NoRouteReason
from swarm_consensus.features.routes.protocol.table import RouteTable
from swarm_consensus.features.routes.protocol.view import RouteView
from swarm_consensus.features.site.settings import MARGIN_MIN_M, SiteSettings
from swarm_consensus.features.tasks.protocol.priorities import giving_way

# A robot whose pose is older counts as not localized, and stops reporting.
POSE_NS = 3 * SECOND
# With an older copy of the log, a robot may have been marked as lost, and then cleared.
CURRENT_NS = round(SILENCE_S * SECOND)
# A driver needs this long after a fleet stop to move again.
RESUME_NS = 5 * SECOND
# The work is only an estimate, and the table refuses a route with weeks of it.
WORK_MAX_S = 86_400.0
NO_GOAL = messages.RouteGoal(0, None, 0.0, 0.5)
OFF = 'right of way is off; set `site: {right_of_way: true}` in swarm.yaml'
OLD = f'routes need format {FORMAT}, and a robot is absent, has `format_max` or is not updated'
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
        self._core, self._settings = core, core.config.of(SiteSettings)
        self._monitor = RouteMonitor(core)
        self._agent: RouteAgent | None = None
        self._held: messages.HeldPath | None = None
        self._goal = NO_GOAL
        self._pose: messages.RoutePose | None = None
        self._pose_ns = self._repeat_ns = self._resume_ns = 0
        # When this robot's copy of the log was last known to be current.
        self._current_ns = self._started_ns = core.now_ns
        # A commit index of the leader that is not applied yet, and when it was heard.
        self._awaited: tuple[int, int] | None = None
        # The view of the agent's last step; None if it has had an input since.
        self._seen: RouteView | None = None
        self._search: PlanWanted | None = None
        # The term in which this robot leads, or 0.
        self._term, self._batcher = 0, ProgressBatcher()

    @property
    def view(self) -> RouteView:
        """This robot's replica of the table."""
        return self._core.state.of(RouteTable).view

    def refusal(self) -> str:
        """Return why right of way is not in force, or ''."""
        return OLD * (self._core.state.format < FORMAT) if self._settings.right_of_way else OFF

    def listing(self, key: int, now_ns: int) -> RouteListResponse:
        """Return the routes and closed areas."""
        return self._monitor.listing(key, self.view, self.refusal(), now_ns)

    def handle(
        self, request: messages.RouteInput | RouteListRequest, now_ns: int, outputs: list[Output]
    ) -> None:
        """Take an input for the agent, or propose an operator's change."""
        agent, self._seen = self._agent, None
        if isinstance(request, messages.RouteRequest):
            retry = request.request_id and self._core.state.knows(request.request_id)
            refusal = '' if retry else self.refusal() or self._unknown(request.operation)
            self._core.proposals.request(CHANGE, request, now_ns, outputs, refusal)
        elif isinstance(request, RouteListRequest):
            outputs.append(self.listing(request.key, now_ns))
        elif isinstance(request, messages.RoutePose):
            self._pose, self._pose_ns = request, now_ns - round(request.age * SECOND)
            if agent and request.blocked and now_ns >= self._resume_ns:
                agent.report_blocked()
        elif isinstance(request, messages.RouteSearched):
            if agent:
                agent.on_plan(request.ticket, request.plan)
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
        if self._term and message.robot == receipt.sender:
            self._batcher.receive(now_ns / SECOND, message)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Step the agent and the batcher."""
        raft, view, now = self._core.raft, self.view, now_ns / SECOND
        term = raft.term if raft.leader == self._core.config.robot else 0
        if term != self._term:
            self._term, self._batcher = term, ProgressBatcher()
        if self._agent is None and self._pose and not self.refusal():
            self._start_agent()
        stopped = bool(self._core.interlock.stopped)
        changed = view is not self._seen or (self._held and self._held.stopped != stopped)
        # With right of way off, stay silent until a driver asks, as if not loaded.
        wanted = self._settings.right_of_way or self._pose or self._goal != NO_GOAL
        if wanted and (changed or now_ns >= self._due_ns()):
            self._publish(self._held_path(view, stopped, now_ns, outputs), now_ns, outputs)
        if term and ticked:
            for operation in self._batcher.step(now, view):
                self._propose(0, operation)

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the findings about the routes, and about this robot's goal."""
        if self._settings.right_of_way:
            closed_off = self._held is not None and self._held.reason == NoRouteReason.CLOSED.value
            yield from self._monitor.findings(self.view, self.refusal(), closed_off, now_ns)
            # A person may drive a robot off the map.
            fresh = now_ns < self._pose_ns + POSE_NS
            manual = self._core.config.robot in self.view.manual
            yield from self._monitor.fitness(self._pose if fresh and not manual else None, now_ns)

    def needs_time(self) -> bool:
        """Return whether a route's estimates or a closure's end depend on committed time."""
        view = self.view
        moves = any(each.reached < each.held and not each.lost for each in view.routes.values())
        return moves or any(each.until_ms for each in view.closures.values())

    def idle_ticks(self, now_ns: int) -> int:
        """Return the ticks until the agent's timer, the held path or the next batch is due."""
        tick_ns, ticks = self._core.config.tick_ns, NEVER
        if self._held:
            ticks = ticks_until(self._due_ns() if self._seen else now_ns, now_ns, tick_ns)
        if self._term and self.view.routes:
            ticks = min(ticks, ticks_until(round(BATCH_S * SECOND), 0, tick_ns))
        return ticks

    def _due_ns(self) -> int:
        return (
            min(self._repeat_ns, round(self._agent.due * SECOND))
            if self._agent
            else self._repeat_ns
        )

    def _unknown(self, operation: ops.OperatorChange) -> str:
        """Refuse a misspelled name, for which all robots would wait."""
        known = self._core.config.robot, *self.view.routes, *self.view.manual
        if isinstance(operation, ops.SetManual) and operation.robot not in known:
            return 'no such robot holds floor; a robot that holds none must be asked directly'
        return ''

    def _start_agent(self) -> None:
        # The planner needs SciPy, which a leader without a site does not import.
        from swarm_consensus.features.routes.searches import planner_of

        site, core = self._settings.site, self._core
        assert site is not None, 'the settings refuse right of way without a map'
        lines = [
            (x.ahead(self._settings.dock_distance), x.point) for x in site.locations if x.charger
        ]
        docks = [tuple((round(x * 1000), round(y * 1000)) for x, y in each) for each in lines]
        self._agent = RouteAgent(
            core.config.robot,
            planner_of(site),
            self._goal.speed,
            core.random_for('routes'),
            clearance=planner_of(site).graph.clearance,
            graph=site.graph.digest[:12],
            tolerance=max(MARGIN_MIN_M, site.margin) / 2,
            docks=tuple(each for each in docks if each[0] != each[1]),
        )
        self._pass_goal()

    def _pass_goal(self) -> None:
        if self._agent:
            self._agent.speed = self._goal.speed
            self._agent.go_to(self._goal.point, min(self._goal.work_s, WORK_MAX_S))

    def _held_path(
        self, view: RouteView, stopped: bool, now_ns: int, outputs: list[Output]
    ) -> messages.HeldPath:
        """Step the agent, and return what the driver may do."""
        core, agent, self._seen = self._core, self._agent, view
        if stopped:
            self._resume_ns = now_ns + RESUME_NS
        # Tested before the update, since a process that was stalled still believes in its quorum.
        cut_off = now_ns - self._current_ns > CURRENT_NS
        # Manual mode lifts the gate's limit, and may have ended while this robot was down.
        cut_off |= self._current_ns == self._started_ns and core.config.robot in view.manual
        heard = (core.raft.leader_commit, now_ns) if core.raft.has_quorum else None
        for mark in (self._awaited, heard):
            if mark and core.state.index >= mark[0]:
                self._current_ns, self._awaited = mark[1], None
        self._awaited = self._awaited or heard
        age, leeway = float((now_ns - self._current_ns) // SECOND), self._settings.margin / 2
        held = messages.HeldPath(self._goal.number, leeway=leeway, age=age, stopped=stopped)
        if refusal := self.refusal():
            return replace(held, reason=refusal)
        if agent:
            self._step_agent(agent, view, cut_off, now_ns)
        if cut_off:
            return replace(held, phase=RoutePhase.CUT_OFF, reason='it is cut off from the log')
        if core.config.robot in view.manual:
            return replace(held, phase=RoutePhase.MANUAL, reason='it is driven by hand')
        if not agent:
            return replace(held, phase=RoutePhase.NO_POSE)
        status, points = agent.status, () if stopped else agent.path
        phase, waits_for, reason = status.phase, status.waits_for, status.reason
        if absent := tuple(sorted(x.robot for x in view.routes.values() if x.unconfirmed)):
            points, waits_for = (), absent
            reason = (
                f'since the swarm was restored or recovered, {", ".join(absent)} may be anywhere; '
                'start each one, or remove it and run `swarm routes clear`'
            )
        elif absent := view.unlocated():
            points, waits_for = (), absent
            phase = RoutePhase.WAITING if phase is RoutePhase.DRIVING else phase
            reason = f'{absent[0]} is driven by hand, and its position is unknown'
        elif self._search:
            passes = giving_way(core.state.tasks, agent.robot, core.state.keyvalue.leases.time_ms)
            query = replace(self._search.request, passes=passes)
            outputs.append(messages.RouteSearch(self._search.ticket, query, view))
            self._search = None
        place = self._monitor.waits_at(view, agent.robot, waits_for)
        head = held.goal, points, phase, waits_for, reason, agent.floor
        return messages.HeldPath(*head, leeway, agent.remaining, age, stopped, place)

    def _step_agent(self, agent: RouteAgent, view: RouteView, cut_off: bool, now_ns: int) -> None:
        core, pose = self._core, self._pose
        if cut_off:
            # Only a new claim proves that the floor is still this robot's.
            agent.leave_route()
        fresh = not cut_off and now_ns < self._pose_ns + POSE_NS
        known = pose and fresh and pose.uncertainty <= self._settings.margin
        agent.set_pose(pose.point if pose and known else None)
        for effect in agent.step(now_ns / SECOND, view):
            if isinstance(effect, Propose):
                self._propose(effect.ticket, effect.operation)
            elif isinstance(effect, PlanWanted):
                self._search = effect
            elif self._term:
                self._batcher.receive(now_ns / SECOND, effect.report)
            elif core.raft.leader:
                core.sender.offer(effect.report, (core.raft.leader,))

    def _publish(self, held: messages.HeldPath, now_ns: int, outputs: list[Output]) -> None:
        if held != self._held or now_ns >= self._repeat_ns:
            self._held, self._repeat_ns = held, now_ns + messages.PATH_REPEAT_NS
            outputs.append(held)

    def _propose(self, ticket: int, operation: ops.RouteOperation) -> None:
        try:
            self._core.proposals.propose(CHANGE, operation, partial(self._ended, ticket))
        except EncodeError:
            self._ended(ticket, ops.RouteOutcome(ops.RouteStatus.INVALID))

    def _ended(self, ticket: int, outcome: object) -> None:
        if self._agent and ticket:
            self._agent.on_result(
                ticket, outcome if isinstance(outcome, ops.RouteOutcome) else None
            )
            self._seen = None
