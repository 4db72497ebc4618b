"""Gives the robots of an in-process swarm a body and a worker."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import partial

from swarm_consensus.core.health.finding import Finding, merged
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.features.tasks.messages import TaskRenewal, TaskStop
from swarm_consensus.features.tasks.worker.findings import worker_findings
from swarm_consensus.simulation.fleet.body import KinematicBody
from swarm_consensus.simulation.fleet.floor import DrivableFloor
from swarm_consensus.simulation.fleet.robot import STEP_NS, FleetRobot
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.nav2.course import Pose


class KinematicFleet:
    """
    Robots that execute the tasks of a swarm whenever its virtual time advances.

    :param starts: the start pose of each robot that gets a body.
    :raises ValueError: a robot is not in the swarm, or starts outside the map.
    """

    def __init__(
        self, swarm: InProcessSwarm, floor: DrivableFloor, starts: Mapping[str, Pose]
    ) -> None:
        self._swarm = swarm
        self.robots: dict[str, FleetRobot] = {}
        for name, start in starts.items():
            if name not in swarm.robots:
                raise ValueError(f"the swarm has no robot '{name}'")
            if not floor.contains(start[:2]):
                raise ValueError(f"'{name}' starts at {start[0]:g}, {start[1]:g}, outside the map")
            body, put = KinematicBody(floor, start), partial(swarm.put, name)
            self.robots[name] = FleetRobot(name, body, put, swarm.world.now_ns)
        swarm.listen(self._on_output)
        self._step()

    def findings(self) -> tuple[Finding, ...]:
        """Return the findings of all runtimes and workers; one about a robot names it."""
        found: list[Finding] = []
        for name, robot in self.robots.items():
            own = worker_findings(robot.worker, self._swarm.world.now_ns)
            if report := self._swarm.status(name):
                own += report.status.findings
            found += [each if each.shared else replace(each, robots=(name,)) for each in own]
        return merged(found)

    def _on_output(self, now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, TaskRenewal | TaskStop) and robot in self.robots:
            self.robots[robot].order(now_ns, output)

    def _step(self) -> None:
        world = self._swarm.world
        for robot in self.robots.values():
            robot.step(world.now_ns)
        world.at(world.now_ns + STEP_NS, self._step)
