"""Compares the modelled log with the fast world: real runtimes, auctions and bodies that turn."""

from __future__ import annotations

from itertools import pairwise
from pathlib import Path
from typing import Any

from bench.features.routes.modelled import ModelledFleet
from bench.features.routes.workload import SPEED_M_S, WORK_S, Workload
from bench.features.site.maps import RADIUS_M
from bench.rows import row
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.tasks.messages import TaskChanged, TaskRequest
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.simulation.fleet.fleet import KinematicFleet
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.node.parameters import SimulationSettings
from swarm_consensus.simulation.robot_settings import resized, settings_of

FILE = """
swarm: bench
robots: 10
site: {{map: {map}, robot_radius: {radius}, right_of_way: true}}
"""
# The time for the election and the first claims, which is not measured.
BOOT_S = 10.0


class RuntimeFleet:
    """
    Runs a workload without stalls, and with exact poses. A capability ties each task to its robot.

    :ivar done: the time and the place of each finished task.
    """

    def __init__(self, file: Swarm, load: Workload) -> None:
        self._load, self._swarm = load, InProcessSwarm(settings_of(resized(file, load.robots)))
        names = self._swarm.robots
        self.bodies = KinematicFleet(
            self._swarm,
            load.roadmap,
            {name: (*load.points[at], 0.0) for name, at in zip(names, load.starts, strict=True)},
            workers={x: NavWorkerSettings(speed=SPEED_M_S, capabilities=(x,)) for x in names},
            settings=SimulationSettings(localization='exact'),
        )
        self._goals = {name: load.goals(index) for index, name in enumerate(names)}
        self._open: dict[str, str] = {}
        self._added = 0
        self.done: list[tuple[float, tuple[float, float]]] = []
        self._swarm.listen(self._on_output)

    def run(self) -> RuntimeFleet:
        """Run the whole workload."""
        self._swarm.run(BOOT_S)
        for robot in self._swarm.robots:
            self._add(robot)
        self._swarm.run(self._load.seconds)
        return self

    def _add(self, robot: str) -> None:
        self._added += 1
        name, at = f'task_{self._added}', self._load.points[next(self._goals[robot])]
        self._open[name] = robot
        operation = AddTask(Task(name, *at, work=WORK_S, capabilities=(robot,)))
        self._swarm.put(robot, TaskRequest(0, operation, '', 10 * SECOND))

    def _on_output(self, now_ns: int, _: str, output: Output) -> None:
        if isinstance(output, TaskChanged) and output.record.status.ended:
            record = output.record
            if robot := self._open.pop(record.name, ''):
                if record.status is TaskStatus.DONE:
                    self.done.append((now_ns / SECOND - BOOT_S, (record.task.x_m, record.task.y_m)))
                self._swarm.world.at(now_ns, lambda: self._add(robot))


def agreement_rows(name: str, map_file: Path, seconds: float) -> list[dict[str, Any]]:
    """Run ten robots in both worlds. Both pay for turning and braking."""
    file = parse_swarm(FILE.format(map=map_file.name, radius=RADIUS_M), map_file.with_stem('swarm'))
    site = site_settings(file).load()
    assert site is not None
    load = Workload(site.roadmap, 1, 600.0)
    times_s, places = zip(*RuntimeFleet(file, load).run().done, strict=True)
    way_m = sum(site.roadmap.distance(a, b) for a, b in pairwise(places))
    speed = way_m / (times_s[-1] - times_s[0] - WORK_S * (len(places) - 1))
    load = Workload(site.roadmap, len(file.robots), seconds)
    real = RuntimeFleet(file, load).run()
    done, modelled = len(real.done), ModelledFleet(load, faults=False).run()
    title, floor = f'{name}, {load.robots} robots, fast world', real.bodies.floor
    return [
        row(f'{title}: speed of one robot alone', speed, 'm/s', 'higher'),
        row(f'{title}: with routes', done, 'tasks', 'higher', peer='model', peer_value=modelled),
        row(f'{title}: difference from the model', 100 * abs(done / modelled - 1), '%', goal=10),
        row(f'{title}: contacts', floor.robot_contacts + floor.wall_contacts, 'contacts', goal=0),
    ]
