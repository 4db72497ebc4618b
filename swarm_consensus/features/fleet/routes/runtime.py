"""Right of way in a robot's loop: its agent and, on the leader, the batches of progress."""

from __future__ import annotations

from collections.abc import Iterator

from swarm_consensus.core.base.geometry.types import Point, point_to_metres
from swarm_consensus.core.base.names import name_refusal
from swarm_consensus.core.base.units import SECOND, to_mm
from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.loop.interface.features import NEVER, Feature, ticks_until
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.radio.guard import Receipt
from swarm_consensus.features.fleet.routes import messages
from swarm_consensus.features.fleet.routes.agent_runner import CHANGE, AgentRunner
from swarm_consensus.features.fleet.routes.blockage_watch import BlockageWatch
from swarm_consensus.features.fleet.routes.closure_findings import ClosureFindings
from swarm_consensus.features.fleet.routes.listing import RouteListRequest, RouteListResponse
from swarm_consensus.features.fleet.routes.monitor import RouteMonitor
from swarm_consensus.features.fleet.routes.parking_progress import parking_progress
from swarm_consensus.features.fleet.routes.predecessor import predecessor_findings
from swarm_consensus.features.fleet.routes.progress_relay import ProgressRelay
from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.agent_leader import BATCH_S
from swarm_consensus.features.fleet.routes.protocol.agent_width import CRAMPED
from swarm_consensus.features.fleet.routes.protocol.parking import waiting_behind
from swarm_consensus.features.fleet.routes.protocol.plans import NoRouteReason
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.routes.protocol.view import RouteView
from swarm_consensus.features.fleet.routes.standstills import Standstills
from swarm_consensus.features.fleet.site.blockages import FloorState
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.protocol.directive import ParkingState
from swarm_consensus.features.fleet.tasks.runtime.robot_searches import RobotSearches

# The period of the checks of `PlaceDemand`.
DEMAND_CHECK_NS = SECOND


class RouteFeature(Feature):
    """Steps the agent, publishes its results, and serves the requests of operators."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._settings = core.config.of(SiteSettings)
        self._monitor = RouteMonitor(core)
        self._closures = ClosureFindings(self._monitor.location_near)
        self._standstills = core.shared(Standstills)
        self._blockages = BlockageWatch(core.config.robot, self._standstills)
        self._floor = core.shared(FloorState)
        self._floor.position_of = self._position_of
        self._searches = core.shared(RobotSearches)
        self._parking = core.shared(ParkingState)
        self._progress = ProgressRelay(core)
        self._runner = AgentRunner(core, self._monitor, self._progress)

        # The path that was published last, and the time at which it is repeated.
        self._held: messages.HeldPath | None = None
        self._repeat_ns = 0

        # The demand that was published last, and the time of its next check.
        self._demand: messages.PlaceDemand | None = None
        self._demand_due_ns = 0

    @property
    def view(self) -> RouteView:
        """This robot's replica of the table."""
        return self._core.state.of(RouteTable).view

    def listing(self, key: int, now_ns: int) -> RouteListResponse:
        """Return the routes and closed areas."""
        return self._monitor.listing(key, self.view, self._runner.refusal(), now_ns)

    def handle(
        self, request: messages.RouteInput | RouteListRequest, now_ns: int, outputs: list[Output]
    ) -> None:
        """Take an input for the agent, or propose an operator's change."""
        self._runner.request_step()
        if isinstance(request, messages.RouteRequest):
            refusal = self._change_refusal(request)
            self._core.proposals.request(CHANGE, request, now_ns, outputs, refusal)
        elif isinstance(request, RouteListRequest):
            outputs.append(self.listing(request.key, now_ns))
        else:
            self._runner.on_input(request, now_ns)

    def receive(
        self,
        receipt: Receipt[object],
        message: ops.RouteProgress,
        now_ns: int,
        outputs: list[Output],
    ) -> None:
        """Collect a robot's progress, if this one is the leader."""
        if self._progress.leading_term and message.robot == receipt.sender:
            self._progress.batcher.receive(now_ns / SECOND, message)

    def step(self, ticked: bool, now_ns: int, outputs: list[Output]) -> None:
        """Step the agent and the batcher."""
        view = self.view
        self._progress.follow_leadership()
        self._runner.prepare_step()
        stopped = bool(self._core.interlock.stopped)
        if self._is_path_due(view, stopped, now_ns):
            self._publish_path(self._runner.step(view, stopped, now_ns, outputs), now_ns, outputs)
            if self._settings.right_of_way:
                self._share_blockages(view, stopped, now_ns)
                self._publish_demand(view, now_ns, outputs)
                self._runner.new_disk.store()
                self._share_with_controls(now_ns)
        if self._progress.leading_term and ticked:
            for operation in self._progress.batcher.step(now_ns / SECOND, view):
                self._runner.propose(operation)

    def findings(self, now_ns: int) -> Iterator[Finding]:
        """Yield the findings about the routes, and about this robot's goal."""
        if not self._settings.right_of_way:
            return
        reason = self._held.reason if self._held else ''
        is_closed_off = reason == NoRouteReason.CLOSED.value
        yield from self._closure_findings(now_ns, is_closed_off=is_closed_off)
        yield from self._monitor.findings(self.view, now_ns, is_cramped=reason == CRAMPED)
        yield from predecessor_findings(self.view)
        # A person may drive a robot off the map.
        is_manual = self._core.config.robot in self.view.manual
        pose = None if is_manual else self._runner.fresh_pose(now_ns)
        yield from self._monitor.fitness(pose, now_ns)

    def needs_time(self) -> bool:
        """Return whether a route's estimates or a closure's end depend on committed time."""
        view = self.view
        moves = any(each.reached < each.held and not each.lost for each in view.routes.values())
        return moves or any(each.until_ms for each in view.closures.values())

    def ticks_until_due(self, now_ns: int) -> int:
        """Return the ticks until the agent's timer, the held path or the next batch is due."""
        tick_ns = self._core.config.tick_ns
        ticks = NEVER
        if self._held:
            due_ns = self._due_ns() if self._runner.stepped_view else now_ns
            ticks = ticks_until(due_ns, now_ns, tick_ns)
        if self._progress.leading_term and self.view.routes:
            ticks = min(ticks, ticks_until(round(BATCH_S * SECOND), 0, tick_ns))
        return ticks

    def _closure_findings(self, now_ns: int, *, is_closed_off: bool) -> Iterator[Finding]:
        agent = self._runner.agent
        # Without a quorum, this robot's copy of the log may be out of date.
        if agent is None or not self._core.raft.has_quorum:
            return
        view = self.view
        if is_closed_off:
            barriers = self._runner.barriers(view)
            if closed_off := self._closures.closed_off(barriers, now_ns):
                yield closed_off
        # A person may drive a robot into a closed area.
        pose = None if agent.robot in view.manual else self._runner.located_pose(now_ns)
        radius_mm = to_mm(agent.planning.planner.roadmap.radius)
        if inside := self._closures.inside(view, pose.point if pose else None, radius_mm, now_ns):
            yield inside

    def _share_blockages(self, view: RouteView, stopped: bool, now_ns: int) -> None:
        floor = self._floor
        is_halted = stopped or not self._core.raft.has_quorum
        self._standstills.observe(view, now_ns, is_halted=is_halted)
        floor.has_obstacles = any(each.until_ms for each in view.closures.values())
        floor.blocked = self._blockages.observe(view, now_ns)
        floor.blocked_for_others = self._blockages.with_own_floor(view, floor.blocked)
        agent = self._runner.agent
        floor.lacks_route = agent is not None and agent.lacks_route
        if agent is not None:
            agent.planning.takes_place = floor.blocked_for_others is not None

    def _position_of(self, robot: str) -> Point | None:
        route = self.view.routes.get(robot)
        return None if route is None else point_to_metres(route.points[route.reached])

    def _share_with_controls(self, now_ns: int) -> None:
        pose = self._runner.located_pose(now_ns)
        self._parking.pose = None if pose is None else (*pose.point, pose.yaw)
        agent = self._runner.agent
        if self._parking.is_ordered and self._held and agent:
            self._parking.progress = parking_progress(self._held, agent.planning.planner)

    def _publish_demand(self, view: RouteView, now_ns: int, outputs: list[Output]) -> None:
        mission = self._searches.holder or self._searches.mover
        is_due = now_ns >= self._demand_due_ns or (self._demand and self._demand.mission != mission)
        # A robot that has restarted learns of its mission from the log.
        if not is_due or self._runner.freshness.was_never_current:
            return
        self._demand_due_ns = now_ns + DEMAND_CHECK_NS
        waiting = waiting_behind(view, self._core.config.robot)
        demand = messages.PlaceDemand(mission, waiting, self._parking.has_order)
        if demand != self._demand:
            self._demand = demand
            outputs.append(demand)

    def _is_path_due(self, view: RouteView, stopped: bool, now_ns: int) -> bool:
        # With right of way off, the feature is silent until a driver asks, as if not loaded.
        if not (self._settings.right_of_way or self._runner.has_driver):
            return False
        stop_changed = self._held is not None and self._held.stopped != stopped
        return view is not self._runner.stepped_view or stop_changed or now_ns >= self._due_ns()

    def _due_ns(self) -> int:
        if self._runner.agent is None:
            return self._repeat_ns
        return min(self._repeat_ns, round(self._runner.agent.due_s * SECOND))

    def _change_refusal(self, request: messages.RouteRequest) -> str:
        """Return why an operator's change is not proposed, or ''."""
        if request.request_id and self._core.state.is_duplicate(request.request_id):
            # A retry gets the result of its first attempt.
            return ''
        if refusal := self._runner.refusal():
            return refusal
        if isinstance(request.operation, ops.CloseFloor):
            return name_refusal(request.operation.closure.name)
        # All robots would wait for a robot whose name is misspelled.
        known = self._core.config.robot, *self.view.routes, *self.view.manual
        if isinstance(request.operation, ops.SetManual) and request.operation.robot not in known:
            return 'no such robot holds floor; a robot that holds none must be asked directly'
        return ''

    def _publish_path(self, held: messages.HeldPath, now_ns: int, outputs: list[Output]) -> None:
        if held != self._held or now_ns >= self._repeat_ns:
            self._held = held
            self._repeat_ns = now_ns + messages.PATH_REPEAT_NS
            outputs.append(held)
