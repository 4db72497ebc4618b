"""
A large in-process simulation with a dashboard, for bench/dashboard.py; it runs until SIGINT.

The robots run the real consensus, allocation and fusion. Their bodies are points that drive
straight to their tasks, and the objects are made up, because the simulated arena holds only 20
robots and 12 objects.
"""

from __future__ import annotations

from contextlib import suppress
import math
from random import Random

from bench.in_process import FILE
from swarm_consensus.cli._support.simulation_dashboard import watched_simulation
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.runtime.config import SECOND
from swarm_consensus.core.runtime.events import Output
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.tasks.messages import (
    TaskEnded,
    TaskGo,
    TaskRequest,
    TaskStop,
    WorkerUpdate,
)
from swarm_consensus.features.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.tasks.protocol.operations import AddTask, ReportKind
from swarm_consensus.simulation.embedded.arena import LABELS
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import resized, settings_of
from swarm_consensus.simulation.synthetic_beliefs import SyntheticBeliefs
from swarm_consensus.views.console.scene import SimulationScene
from swarm_consensus.views.values import ObjectLine

ROBOTS, OBJECTS, TASKS = 100, 500, 10_000
TASKS_AT_ONCE = 250
SIDE_M, SPEED_MPS, STEP_S = 100.0, 1.0, 0.25


class Fleet:
    """The bodies of the robots, and the objects around them."""

    def __init__(self, swarm: InProcessSwarm) -> None:
        self._swarm = swarm
        self._random = Random(1)
        self._poses = {robot: (*self._place(), 0.0) for robot in swarm.robots}
        self._objects = [self._place() for _ in range(OBJECTS)]
        self._jobs: dict[str, TaskGo | TaskStop] = {}
        swarm.listen(self._hear)

    def _place(self) -> tuple[float, float]:
        return self._random.uniform(1.0, SIDE_M - 1.0), self._random.uniform(1.0, SIDE_M - 1.0)

    def _hear(self, _now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, TaskGo | TaskStop):
            self._jobs[robot] = output

    def add_tasks(self, leader: str) -> None:
        """Add all tasks through the log."""
        for number in range(TASKS):
            add = AddTask(Task(f'visit/{number}', *self._place()))
            self._swarm.put(leader, TaskRequest(number + 1, add, '', 30 * SECOND))
            if (number + 1) % TASKS_AT_ONCE == 0:
                self._swarm.run(0.1)

    def step(self, report: bool) -> None:
        """Move the robots; with `report`, they also offer themselves for tasks."""
        for robot, job in tuple(self._jobs.items()):
            if isinstance(job, TaskStop):
                ended = TaskEnded(job.task, job.award, ReportKind.STOPPED)
            else:
                (x, y, _), task = self._poses[robot], job.record.task
                yaw, way_m = math.atan2(task.y_m - y, task.x_m - x), SPEED_MPS * STEP_S
                self._poses[robot] = x + way_m * math.cos(yaw), y + way_m * math.sin(yaw), yaw
                if math.dist((x, y), (task.x_m, task.y_m)) > way_m:
                    continue
                ended = TaskEnded(task.task, job.record.award, ReportKind.DONE)
            del self._jobs[robot]
            self._swarm.put(robot, ended)
        for robot, (x, y, _) in self._poses.items() if report else ():
            self._swarm.put(robot, WorkerUpdate(Worker(robot, x, y, speed_mps=SPEED_MPS)))
        self._swarm.run(STEP_S)

    def scene(self) -> SimulationScene:
        """Return the state of the world, in which the estimate of every object jitters."""
        return SimulationScene(
            poses=dict(self._poses),
            routes={
                robot: (self._poses[robot][:2], (job.record.task.x_m, job.record.task.y_m))
                for robot, job in self._jobs.items()
                if isinstance(job, TaskGo)
            },
            walls=tuple((x, 0.0, x + 0.2, 0.9 * SIDE_M) for x in range(0, int(SIDE_M) + 1, 20)),
            objects=tuple(
                ObjectLine(
                    f'object_{number}',
                    LABELS[number % len(LABELS)],
                    0.9,
                    (self._random.gauss(x, 0.05), self._random.gauss(y, 0.05), 0.0),
                    (0.4, 0.4, 0.4),
                    (0.0, 0.0, 0.0),
                    ('robot_1',),
                    (0.04, 0.01, 0.0, 0.01, 0.02, 0.0, 0.0, 0.0, 0.01),
                )
                for number, (x, y) in enumerate(self._objects)
            ),
            workers=self._swarm.robots,
        )


def main() -> None:
    """Run the simulation, and print the address once the robots are at work."""
    settings = settings_of(resized(parse_swarm(FILE, 'bench.yaml'), ROBOTS))
    swarm = InProcessSwarm(settings)
    fleet = Fleet(swarm)
    with watched_simulation(swarm, 0, survey=fleet.scene) as address, tamed_garbage_collector():
        fleet.add_tasks(swarm.run_until_led())
        SyntheticBeliefs(swarm, settings[0].config.policies, seed=1).show(86_400.0)
        with suppress(KeyboardInterrupt):
            announced = False
            while True:
                for step in range(round(1.0 / STEP_S)):
                    fleet.step(report=step == 0)
                if not announced and fleet.scene().routes:
                    announced = True
                    print(address, flush=True)


if __name__ == '__main__':
    main()
