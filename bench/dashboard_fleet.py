"""
A large in-process simulation with a dashboard, for bench/dashboard.py; it runs until SIGINT.

The robots run the real consensus, fusion, task allocation and object map. Only their bodies and
detections are generated, because the arena holds at most 20 robots and 12 objects.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
import math
from random import Random

import numpy as np

from swarm_consensus.cli._support.simulation_dashboard import watched_simulation
from swarm_consensus.cli._support.simulation_source import object_lines
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.tasks.messages import (
    TaskEnded,
    TaskGo,
    TaskRequest,
    TaskResponse,
    TaskStop,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, ReportKind
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.messages import ObjectPageNotification
from swarm_consensus.features.mapping.objects.perception.detections import Detections
from swarm_consensus.features.mapping.objects.perception.tracker import Tracker, TrackerSettings
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing
from swarm_consensus.simulation.embedded.arena import LABELS
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import resized, settings_of
from swarm_consensus.simulation.synthetic_beliefs import SyntheticBeliefs
from swarm_consensus.views.console.scene import SimulationScene

ROBOTS, OBJECTS, TASKS = 100, 500, 10_000
SIDE_M, SPEED_MPS, WORK_MAX_S = 100.0, 2.0, 5.0
STEP_S, STEPS_PER_LOOK = 0.02, 50
BATCH, SETUP_MAX_S = 2_500, 60.0
DEVIATION_M = 0.1
# The page gets as many updates per second as from a simulation that keeps up with real time.
REFRESH_S = 0.25
# This process handles each renewal and bid 100 times, so there are fewer than by default.
SETTINGS = """
swarm: bench
robots: 3
subjects:
  sign:
    labels: [stop, yield, go]
consensus:
  objects: true
  tasks_renew_period: 5.0
  tasks_duty: 20.0
  tasks_bundle_max: 1
  tasks_compare_period: 5.0
  tasks_relay_heard: 1
"""


class Robot:
    """A body that drives straight to its task, and a detector that keeps seeing `objects`."""

    def __init__(
        self,
        swarm: InProcessSwarm,
        name: str,
        place: tuple[float, float],
        objects: list[list[float]],
    ) -> None:
        self._swarm, self._name = swarm, name
        self._objects = np.array(objects)
        self._tracker = Tracker(TrackerSettings())
        self._work_s = 0.0
        self.sharing = MapSharing(MapSettings(name, swarm.robots))
        self.pose = (*place, 0.0)
        self.job: TaskRecord | None = None

    def hear(self, output: TaskGo | TaskStop) -> None:
        """Start or stop a task."""
        if isinstance(output, TaskGo):
            self.job, self._work_s = output.record, output.record.task.work
            return
        if self.job is not None and self.job.award == output.award:
            self.job = None
        self._swarm.put(self._name, TaskEnded(output.task, output.award, ReportKind.STOPPED))

    def move(self) -> None:
        """Drive or work for one step."""
        job, (x, y, _) = self.job, self.pose
        if job is None:
            return
        if math.dist((x, y), (job.task.x_m, job.task.y_m)) > (step_m := SPEED_MPS * STEP_S):
            yaw = math.atan2(job.task.y_m - y, job.task.x_m - x)
            self.pose = x + step_m * math.cos(yaw), y + step_m * math.sin(yaw), yaw
        elif self._work_s > 0.0:
            self._work_s -= STEP_S
        else:
            self.job = None
            self._swarm.put(self._name, TaskEnded(job.name, job.award, ReportKind.DONE))

    def report(self) -> None:
        """Tell the runtime that the robot takes tasks, and where it is."""
        worker = Worker(self._name, *self.pose[:2], speed_mps=SPEED_MPS)
        self._swarm.put(self._name, WorkerUpdate(worker))

    def look(self, random: np.random.Generator) -> None:
        """Track and share noisy detections."""
        now_ns, count = self._swarm.world.now_ns, len(self._objects)
        seen = Detections(
            now_ns,
            random.normal(self._objects, DEVIATION_M / 2),
            np.tile(DEVIATION_M**2 * np.eye(3), (count, 1, 1)),
            [{LABELS[number % len(LABELS)]: 0.95} for number in range(count)],
            np.full((count, 3), 0.4),
        )
        self._tracker.update(seen, now_ns)
        for each in self.sharing.share(self._tracker.tracks(now_ns), now_ns, now_ns):
            self._swarm.put(self._name, each)


class Fleet(InProcessSwarm):
    """A swarm whose robots work on tasks and share the objects that they see."""

    def __init__(self) -> None:
        settings = settings_of(resized(parse_swarm(SETTINGS, 'bench.yaml'), ROBOTS))
        super().__init__(settings)
        self.policies = settings[0].config.policies
        self._random, self._noise = Random(1), np.random.default_rng(1)
        self._added = self._steps = 0
        # One object per cell of a grid, so that no two are close enough to be merged.
        cells = math.ceil(math.sqrt(OBJECTS))
        objects = [
            [(each + self._random.uniform(0.3, 0.7)) * SIDE_M / cells for each in divmod(n, cells)]
            + [0.2]
            for n in range(OBJECTS)
        ]
        self._bodies = {
            name: Robot(self, name, self._place(), objects[number::ROBOTS])
            for number, name in enumerate(self.robots)
        }
        # Every runtime receives all pages, but only this robot builds the whole map from them.
        self._mapper = self.robots[0]
        self.listen(self._dispatch)

    def _place(self) -> tuple[float, float]:
        return self._random.uniform(1.0, SIDE_M - 1.0), self._random.uniform(1.0, SIDE_M - 1.0)

    def _dispatch(self, now_ns: int, robot: str, output: Output) -> None:
        if type(output) is TaskGo or type(output) is TaskStop:
            self._bodies[robot].hear(output)
        elif type(output) is ObjectPageNotification and robot == self._mapper:
            self._bodies[robot].sharing.receive(output, now_ns)
        elif type(output) is TaskResponse:
            if output.status is not Status.DECIDED:
                raise RuntimeError(f'task {output.key} was not added: {output.reason}')
            self._added += 1

    def _add_tasks(self) -> None:
        """Add all tasks to the log."""
        leader = self.leader
        for first in range(0, TASKS, BATCH):
            # A stalled robot takes all requests in one step, and so sends them in few frames.
            self.world.stall(leader)
            for number in range(first, first + BATCH):
                work = self._random.uniform(0.0, WORK_MAX_S)
                add = AddTask(Task(f'visit/{number}', *self._place(), work=work))
                self.put(leader, TaskRequest(number, add, '', round(SETUP_MAX_S * SECOND)))
            self.world.resume(leader)
            while self._added < first + BATCH:
                self.run(0.05)

    def step(self) -> None:
        """Move all robots, let some of them look, and advance the time."""
        self._steps += 1
        for number, body in enumerate(self._bodies.values(), self._steps):
            body.move()
            if number % STEPS_PER_LOOK == 0:
                body.look(self._noise)
                if self._added:
                    body.report()
        self.run(STEP_S)

    def set_up(self) -> None:
        """Run until the map has all objects, the log has all tasks and most robots have one."""
        self.run_until_led()
        self._step_until(lambda scene: len(scene.objects) == OBJECTS)
        self._add_tasks()
        self._step_until(lambda scene: len(scene.routes) >= 0.8 * ROBOTS)

    def _step_until(self, reached: Callable[[SimulationScene], bool]) -> None:
        until_s = self.now_s + SETUP_MAX_S
        while not reached(scene := self.scene()):
            if self.now_s > until_s:
                raise TimeoutError(f'{len(scene.objects)} objects, {len(scene.routes)} robots work')
            for _ in range(5):
                self.step()

    def scene(self) -> SimulationScene:
        """Return the simulated scene for the dashboard."""
        return SimulationScene(
            poses={name: body.pose for name, body in self._bodies.items()},
            routes={
                name: (body.pose[:2], (body.job.task.x_m, body.job.task.y_m))
                for name, body in self._bodies.items()
                if body.job is not None
            },
            walls=tuple((x, 0.0, x + 0.2, 0.9 * SIDE_M) for x in range(0, int(SIDE_M) + 1, 20)),
            objects=object_lines(self._bodies[self._mapper].sharing),
            workers=self.robots,
        )


def main() -> None:
    """Run the simulation, and print the address once the robots are at work."""
    fleet = Fleet()
    with (
        watched_simulation(fleet, 0, survey=fleet.scene, refresh_s=REFRESH_S) as address,
        tamed_garbage_collector(),
        suppress(KeyboardInterrupt),
    ):
        fleet.set_up()
        SyntheticBeliefs(fleet, fleet.policies, seed=1).show(86_400.0)
        print(address, flush=True)
        while True:
            fleet.step()


if __name__ == '__main__':
    main()
