"""Gives the robots of an in-process swarm a body and a worker."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from random import Random

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.geometry.types import Point, Pose
from swarm_consensus.core.health.finding import Finding, merged
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.features.keyvalue.messages import RangeResponse
from swarm_consensus.features.routes.messages import HeldPath, RouteSearch
from swarm_consensus.features.routes.searches import search
from swarm_consensus.features.site.graph.roadmap import Roadmap
from swarm_consensus.features.site.settings import SiteSettings
from swarm_consensus.features.tasks.messages import TaskRenewal, TaskStop
from swarm_consensus.features.tasks.worker.findings import worker_findings
from swarm_consensus.features.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.floor import SharedFloor
from swarm_consensus.simulation.fleet.robot import STEP_NS, FleetRobot
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.node.parameters import SimulationSettings

# The virtual duration of a search for a route.
SEARCH_NS = SECOND // 50
NOISE_M = 0.05


class KinematicFleet:
    """
    Robots that execute the tasks of a swarm whenever its virtual time advances.

    :param starts: the start pose of each robot that gets a body.
    :param settings: the seed and the batteries.
    :param workers: the settings of the workers that differ from the defaults.
    :param noise_m: standard deviation of the localization error on each axis.
    :param solid: False lets robots pass through each other, to study a fleet without traffic.
    :param body_class: a subclass can add physics.
    :raises ValueError: a robot is not in the swarm, or does not fit at its start.
    :ivar chargers: the places that supply power; change them to inject a fault.
    :ivar driving_s: the time that all robots had a goal.
    :ivar blocked_s: the part of it in which a robot stood within 0.6 m of another.
    """

    def __init__(
        self,
        swarm: InProcessSwarm,
        roadmap: Roadmap,
        starts: Mapping[str, Pose],
        settings: SimulationSettings = SimulationSettings(),  # noqa: B008
        *,
        workers: Mapping[str, NavWorkerSettings] | None = None,
        chargers: Sequence[Point] = (),
        noise_m: float = NOISE_M,
        solid: bool = True,
        body_class: type[KinematicBody] = KinematicBody,
    ) -> None:
        self._swarm, self._workers, self.chargers = swarm, workers or {}, chargers
        self.floor = floor = SharedFloor(roadmap)
        self.robots: dict[str, FleetRobot] = {}
        self.driving_s = self.blocked_s = 0.0
        self._off: set[str] = set()
        for name, start in starts.items():
            where = f"'{name}' starts at {start[0]:g}, {start[1]:g}"
            if name not in swarm.robots:
                raise ValueError(f"the swarm has no robot '{name}'")
            if not floor.walls.contains(start[:2]):
                raise ValueError(f'{where}, outside the map')
            random = Random(f'{settings.seed}/{name}')
            body = body_class(floor, start, settings.battery(), noise_m, random)
            # A parking spot may be exactly one radius from a wall.
            in_wall = floor.walls.clearance(start[:2], floor.radius_m) < floor.radius_m - 1e-3
            if in_wall or floor.near(body, 2 * floor.radius_m):
                raise ValueError(f'{where}, where it touches a wall or another robot')
            if solid:
                floor.bodies.append(body)
            self._boot(name, body)
        swarm.listen(self._on_output)
        self._step()

    def power_off(self, name: str) -> None:
        """End a robot's runtime, worker and Nav2. Its body brakes and stays in the way."""
        self._swarm.crash(name)
        self._off.add(name)

    def power_on(self, name: str) -> None:
        """Boot a robot after `power_off`; only its disk has survived."""
        self._off.remove(name)
        self._swarm.world.start(name)
        self._boot(name, self.robots[name].body)

    def findings(self) -> tuple[Finding, ...]:
        """Return the findings of all runtimes and workers; one about a robot names it."""
        found: list[Finding] = []
        for name, robot in self.robots.items():
            own = worker_findings(robot.worker, self._swarm.world.now_ns)
            if report := self._swarm.status(name):
                own += report.status.findings
            if name not in self._off:
                found += [each if each.shared else replace(each, robots=(name,)) for each in own]
        return merged(found)

    def _boot(self, name: str, body: KinematicBody) -> None:
        world, settings = self._swarm.world, self._workers.get(name, NavWorkerSettings())
        put = partial(world.put_in_slot, name)
        site = world.config(name).of(SiteSettings)
        self.robots[name] = FleetRobot(name, body, put, world.now_ns, settings, site)

    def _on_output(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, TaskRenewal | TaskStop) and robot in self.robots:
            self.robots[robot].order(now_ns, output)
        elif isinstance(output, HeldPath) and robot in self.robots:
            if routes := self.robots[robot].routes:
                routes.held = output
        elif isinstance(output, RangeResponse) and robot in self.robots:
            self.robots[robot].store.answer(output)
        elif isinstance(output, RouteSearch):
            world = self._swarm.world
            if site := world.config(robot).of(SiteSettings).site:
                world.at(now_ns + SEARCH_NS, partial(world.put, robot, search(site, output)))

    def _step(self) -> None:
        now_ns, step_s = self._swarm.world.now_ns, STEP_NS / SECOND
        for name, robot in self.robots.items():
            body = robot.body
            body.battery.update(body.at[:2], now_ns / SECOND, self.chargers)
            if name in self._off:
                body.move((0.0, 0.0), step_s)
                continue
            robot.step(now_ns)
            if robot.has_goal:
                self.driving_s += step_s
                if not body.velocity[0] and self.floor.near(body, 2 * self.floor.radius_m + 0.6):
                    self.blocked_s += step_s
        self._swarm.world.at(now_ns + STEP_NS, self._step)
