"""
A large in-process simulation with a dashboard, for bench/dashboard.py; it runs until SIGINT.

The robots run the real consensus and fusion. Their bodies, the objects and the task events are
generated: the arena holds only 20 robots and 12 objects, and 100 robots that bid on 10,000 tasks in
one process run so slowly that the page would be idle.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
import itertools
import math
from random import Random

from bench.in_process import FILE
from swarm_consensus.cli._support.simulation_dashboard import watched_simulation
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.tasks.messages import TaskChanged
from swarm_consensus.features.tasks.protocol.allocation.values import Task
from swarm_consensus.features.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.simulation.embedded.arena import LABELS
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import resized, settings_of
from swarm_consensus.simulation.synthetic_beliefs import SyntheticBeliefs
from swarm_consensus.views.console.scene import SimulationScene
from swarm_consensus.views.values import ObjectLine

ROBOTS, OBJECTS, TASKS = 100, 500, 10_000
SIDE_M, STEP_M = 100.0, 1.0


class Fleet(InProcessSwarm):
    """A swarm whose robots drive straight from task to task."""

    def __init__(self) -> None:
        settings = settings_of(resized(parse_swarm(FILE, 'bench.yaml'), ROBOTS))
        super().__init__(settings)
        self.policies = settings[0].config.policies
        self._random = Random(1)
        self._indexes = itertools.count(1)
        self._poses = {robot: (*self._place(), 0.0) for robot in self.robots}
        self._objects = [self._place() for _ in range(OBJECTS)]
        self._open: list[TaskRecord] = []
        self._jobs: dict[str, TaskRecord] = {}

    def _place(self) -> tuple[float, float]:
        return self._random.uniform(1.0, SIDE_M - 1.0), self._random.uniform(1.0, SIDE_M - 1.0)

    def _change(self, record: TaskRecord, status: TaskStatus, *holders: str) -> TaskRecord:
        record = replace(
            record,
            status=status,
            holders=holders,
            revision=record.revision + 1,
            changed_index=next(self._indexes),
        )
        self._hear(self.world.now_ns, self.leader, TaskChanged(record))
        return record

    def add_tasks(self) -> None:
        """Report all tasks as open."""
        for number in range(TASKS):
            task = Task(f'visit/{number}', *self._place())
            record = TaskRecord(task, 0, TaskStatus.OPEN, 0, 0, 0, 0, attempts_max=1)
            self._open.append(self._change(record, TaskStatus.OPEN))

    def move(self) -> None:
        """Move each robot towards its task, and give it the next one when it has arrived."""
        for robot, (x, y, _) in self._poses.items():
            if robot not in self._jobs:
                if not self._open:
                    continue
                self._jobs[robot] = self._change(self._open.pop(), TaskStatus.STARTED, robot)
            task = self._jobs[robot].task
            yaw = math.atan2(task.y_m - y, task.x_m - x)
            self._poses[robot] = x + STEP_M * math.cos(yaw), y + STEP_M * math.sin(yaw), yaw
            if math.dist((x, y), (task.x_m, task.y_m)) < STEP_M:
                self._change(self._jobs.pop(robot), TaskStatus.DONE)

    def scene(self) -> SimulationScene:
        """Return the state of the world, in which the estimate of every object jitters."""
        return SimulationScene(
            poses=dict(self._poses),
            routes={
                robot: (self._poses[robot][:2], (job.task.x_m, job.task.y_m))
                for robot, job in self._jobs.items()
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
            workers=self.robots,
        )


def main() -> None:
    """Run the simulation, and print the address once the robots are at work."""
    fleet = Fleet()
    with (
        watched_simulation(fleet, 0, survey=fleet.scene) as address,
        tamed_garbage_collector(),
        suppress(KeyboardInterrupt),
    ):
        fleet.run_until_led()
        fleet.add_tasks()
        SyntheticBeliefs(fleet, fleet.policies, seed=1).show(86_400.0)
        for step in itertools.count():
            fleet.move()
            fleet.run(0.25)
            if step == 8:
                print(address, flush=True)


if __name__ == '__main__':
    main()
