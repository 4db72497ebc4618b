"""Gives the robots of an in-process swarm a body and a worker."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from random import Random

from swarm_consensus.core.base.geometry.types import Point, Pose
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.answers.present_answers import AnswersRepeated
from swarm_consensus.core.health.finding import Finding, merge_findings
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.routes.listing import RouteListResponse
from swarm_consensus.features.fleet.routes.messages import HeldPath, ObstacleQuery, RouteSearch
from swarm_consensus.features.fleet.routes.searches import search
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.messages import (
    DirectiveChanged,
    ExplainResponse,
    TaskRenewal,
    TaskStop,
)
from swarm_consensus.features.fleet.tasks.settings import TaskSettings
from swarm_consensus.features.fleet.tasks.worker.findings import worker_findings
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.features.keyvalue.messages import RangeResponse
from swarm_consensus.features.stop.settings import VelocityGateSettings
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.dock import DOCK_SERVERS, ChargingDock, DockServer
from swarm_consensus.simulation.fleet.floor import SharedFloor
from swarm_consensus.simulation.fleet.people import STEP_S as CROWD_STEP_S
from swarm_consensus.simulation.fleet.people import Crowd
from swarm_consensus.simulation.fleet.robot import STEP_NS, FleetRobot
from swarm_consensus.simulation.fleet.time_use import FleetTimes
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.nav2.model import REST
from swarm_consensus.simulation.node.parameters import SimulationSettings

# The virtual duration of a search for a route.
SEARCH_NS = SECOND // 50
# A parking spot may be exactly one radius from a wall, so a start has this tolerance.
START_TOLERANCE_M = 1e-3


class KinematicFleet:
    """
    Robots that execute the tasks of a swarm whenever its virtual time advances.

    :param roadmap: that of the robots whose settings have no site with several sizes.
    :param starts: the start pose of each robot that gets a body.
    :param settings: the seed, the batteries, the docks, the people, and the models of Nav2.
    :param workers: the settings of the workers that differ from the defaults.
    :param gates: the settings of the robots that have a gate.
    :param solid: False lets robots pass through each other, to study a fleet without traffic.
    :param body_class: a subclass can add physics.
    :raises ValueError: a robot is not in the swarm, or does not fit at its start.
    :ivar chargers: the places that supply power; change them to inject a fault.
    :ivar crowd: the people and carts.
    :ivar docks: by charger; empty if robots charge at the locations.
    :ivar driving_s: the time that all robots had a goal.
    :ivar times: what the time of the robots went to.
    """

    def __init__(
        self,
        swarm: InProcessSwarm,
        roadmap: Roadmap,
        starts: Mapping[str, Pose],
        settings: SimulationSettings = SimulationSettings(),  # noqa: B008
        *,
        workers: Mapping[str, NavWorkerSettings] | None = None,
        gates: Mapping[str, VelocityGateSettings] | None = None,
        chargers: Sequence[Point] = (),
        solid: bool = True,
        body_class: type[KinematicBody] = KinematicBody,
    ) -> None:
        self.floor = SharedFloor(roadmap.floor)
        self.roadmap = roadmap
        self.chargers = chargers
        self.robots: dict[str, FleetRobot] = {}
        self.driving_s = 0.0
        self.times = FleetTimes()
        self._swarm = swarm
        self._settings = settings
        self._workers = workers or {}
        self._gates = gates or {}
        self._powered_off: set[str] = set()
        self.docks = self._place_docks()
        self._random = Random(settings.seed)
        for name, start in starts.items():
            if name not in swarm.robots:
                raise ValueError(f"the swarm has no robot '{name}'")
            x_m, y_m, _ = start
            where = f"'{name}' starts at {x_m:g}, {y_m:g}"
            if not self.floor.walls.contains((x_m, y_m)):
                raise ValueError(f'{where}, outside the map')
            localization = settings.new_localization(name, start, settings.localization_error)
            site = swarm.world.config(name).of(SiteSettings).site
            own = site.roadmap if site is not None and site.roadmaps else roadmap
            body = body_class(self.floor, own, start, settings.new_battery(name), localization)
            if not self._fits(body):
                raise ValueError(f'{where}, where it touches a wall or another robot')
            if solid:
                self.floor.bodies.append(body)
            self._boot(name, body)
        self.crowd = self._new_crowd()
        swarm.listen(self._on_output)
        self._step()
        self._step_crowd()

    def power_off(self, name: str) -> None:
        """End a robot's runtime, worker and Nav2. Its body brakes and stays in the way."""
        self._swarm.crash(name)
        self._powered_off.add(name)

    def power_on(self, name: str) -> None:
        """Boot a robot after `power_off`; only its disk has survived."""
        self._powered_off.remove(name)
        self._swarm.world.start(name)
        self._boot(name, self.robots[name].body)

    def findings(self) -> tuple[Finding, ...]:
        """Return the findings of all runtimes and workers; one about a robot names it."""
        found: list[Finding] = []
        for name, robot in self.robots.items():
            if name in self._powered_off:
                continue
            own = worker_findings(robot.worker, self._swarm.world.now_ns)
            if report := self._swarm.status(name):
                own += report.status.findings
            found += [each if each.shared else replace(each, robots=(name,)) for each in own]
        return merge_findings(found)

    def _new_crowd(self) -> Crowd:
        site = self._swarm.world.config(self._swarm.robots[0]).of(SiteSettings)
        bodies = [each.body for each in self.robots.values()]
        locations = [each.point for each in site.named()] or [each.position for each in bodies]
        return Crowd(self.floor, self.roadmap, self._settings, robots=bodies, locations=locations)

    def _step_crowd(self) -> None:
        if self.crowd.is_present:
            world = self._swarm.world
            self.crowd.step(self._swarm.now_s)
            world.at(world.now_ns + round(CROWD_STEP_S * SECOND), self._step_crowd)

    def _place_docks(self) -> dict[str, ChargingDock]:
        if self._settings.dock == 'none':
            return {}
        site = self._swarm.world.config(self._swarm.robots[0]).of(SiteSettings)
        docks = {
            each.name: ChargingDock(each, site.dock_distance, self.roadmap.radius)
            for each in site.named()
            if each.charger
        }
        self.floor.bodies += docks.values()
        return docks

    def _dock_server(self, body: KinematicBody) -> DockServer | None:
        if not self.docks:
            return None
        server_class = DOCK_SERVERS[self._settings.dock]
        server = server_class(body, self.docks, self._settings.dock_misses, self._random)
        server.restart(self._swarm.now_s)
        return server

    def _power_places(self, body: KinematicBody) -> Sequence[Point]:
        """Return the places at which a body can charge now."""
        if not self.docks:
            return self.chargers
        touched = [each for each in self.docks.values() if each.touches(body)]
        return [each.point for each in touched if each.charger.point in self.chargers]

    def _fits(self, body: KinematicBody) -> bool:
        walls = self.floor.walls
        radius_m = body.radius_m
        gap_m = walls.clearance(body.position, radius_m) - radius_m
        if body.outline is not None:
            gap_m = body.outline.gap_m(walls, body.position, [body.yaw])
        return gap_m >= -START_TOLERANCE_M and not self.floor.beside(body, 0.0)

    def _boot(self, name: str, body: KinematicBody) -> None:
        world = self._swarm.world
        self.robots[name] = FleetRobot(
            name,
            body,
            put=partial(world.put_in_slot, name),
            now_ns=world.now_ns,
            settings=self._workers.get(name, NavWorkerSettings()),
            site=world.config(name).of(SiteSettings),
            stop_ns=world.config(name).of(TaskSettings).stop_ns,
            controller=self._settings.controller_class(),
            gate=self._gates.get(name),
            dock=self._dock_server(body),
        )

    def _on_output(self, now_ns: int, name: str, output: Output) -> None:
        if isinstance(output, RouteSearch):
            self._search_route(now_ns, name, output)
        elif (robot := self.robots.get(name)) is None:
            return
        elif isinstance(output, TaskRenewal | TaskStop):
            robot.order(now_ns, output)
        elif isinstance(output, DirectiveChanged):
            robot.direct(output.directive)
        elif isinstance(output, HeldPath) and robot.routes:
            robot.routes.held = output
        elif isinstance(output, AnswersRepeated) and robot.rule_gate:
            robot.rule_gate.rules.answers.on_repeat(output, now_ns)
        elif isinstance(output, ObstacleQuery) and robot.routes:
            robot.routes.look_for(output)
        elif isinstance(output, RangeResponse | ExplainResponse | RouteListResponse):
            robot.store.answer(output)

    def _search_route(self, now_ns: int, name: str, request: RouteSearch) -> None:
        """Do the work of the planner's thread; the runtime gets the result after SEARCH_NS."""
        world = self._swarm.world
        if site := world.config(name).of(SiteSettings).site:
            world.at(now_ns + SEARCH_NS, partial(world.put, name, search(site, request)))

    def _step(self) -> None:
        now_ns = self._swarm.world.now_ns
        step_s = STEP_NS / SECOND
        for name, robot in self.robots.items():
            body = robot.body
            for dock in self.docks.values():
                dock.observe(body)
            body.battery.update(body.position, now_ns / SECOND, self._power_places(body))
            runtime = self._swarm.world.runtime(name)
            self.times.count(robot, None if runtime is None else runtime.state, step_s)
            if name in self._powered_off:
                body.move(REST, step_s)
                continue
            robot.step(now_ns)
            if robot.has_goal:
                self.driving_s += step_s
        self._swarm.world.at(now_ns + STEP_NS, self._step)
