"""
Simulated user nodes: they drive to tasks, work, stop on request and report the outcome.

The crew observes which robot works on which task and checks the guarantees: a task is never with
two robots unless it requires that many, and a finished task is never restarted.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
import math
from random import Random

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.tasks.messages import (
    TaskChanged,
    TaskEnded,
    TaskGo,
    TaskStop,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.simulation.checks.facts import InvariantBroken
from swarm_consensus.simulation.world import World


@dataclass(slots=True)
class _Job:
    """
    The task that a robot is working on.

    :ivar ends_ns: completion time, in world time.
    :ivar stops_ns: time at which the robot stops after a stop request; -1 if there was none.
    """

    record: TaskRecord
    ends_ns: int
    stops_ns: int = -1


class Crew:
    """
    The simulated user nodes of all robots.

    :param stop_ns: maximum time that a robot takes to stop.
    :param random: source of random failures and delays.
    :ivar finished: number of completions of each task.
    :ivar told: newest reported record of each task, by name.
    """

    def __init__(
        self, world: World, workers: dict[str, Worker], stop_ns: int, random: Random
    ) -> None:
        self._world = world
        self._workers = workers
        self._stop_ns = stop_ns
        self._random = random
        self._jobs: dict[str, _Job] = {}
        self.finished: Counter[str] = Counter()
        self.begun: Counter[str] = Counter()
        self.stopped = 0
        self.told: dict[str, TaskRecord] = {}

    @property
    def busy(self) -> tuple[str, ...]:
        """Return the robots that are working on a task."""
        return tuple(self._jobs)

    def report_places(self) -> None:
        """Report the availability and position of every running robot."""
        for robot, worker in self._workers.items():
            self._world.put(robot, WorkerUpdate(worker))

    def hear(self, now_ns: int, robot: str, output: Output) -> None:
        """
        Handle an output of a robot's runtime.

        :raises InvariantBroken: a robot starts a task that is finished or held by another robot.
        """
        if isinstance(output, TaskChanged):
            self._note(output.record)
        elif isinstance(output, TaskGo):
            self._go(now_ns, robot, output.record)
        elif isinstance(output, TaskStop):
            job = self._jobs.get(robot)
            if job is not None and job.record.award == output.award and job.stops_ns < 0:
                self.stopped += 1
                job.stops_ns = now_ns + self._random.randint(0, self._stop_ns)
                self._world.at(job.stops_ns, lambda: self._end(robot, job))

    def lose(self, robot: str) -> None:
        """Discard the job of a robot that has lost power."""
        self._jobs.pop(robot, None)

    def _note(self, record: TaskRecord) -> None:
        before = self.told.get(record.name)
        if before is not None and before.status.ended and record.added_index == before.added_index:
            if record.revision > before.revision:
                raise InvariantBroken('tasks', f'{record} goes on after {before}')
        if before is None or record.revision > before.revision:
            self.told[record.name] = record

    def _go(self, now_ns: int, robot: str, record: TaskRecord) -> None:
        if robot in self._jobs:
            raise InvariantBroken('tasks', f'{robot} is told to do two things at once')
        others = [
            f'{other} by award {job.record.award}'
            for other, job in self._jobs.items()
            if job.record.name == record.name and job.record.award != record.award
        ]
        if others:
            where = f'{robot} begins {record.name} by award {record.award} at {now_ns * 1e-9:.3f} s'
            raise InvariantBroken('tasks', f'{where}, and it is with {", ".join(others)}')
        known = self.told.get(record.name)
        if known is not None and known.status is TaskStatus.DONE:
            raise InvariantBroken('tasks', f'{robot} begins {record.name}, which is done')
        self.begun[record.name] += 1
        worker = self._workers[robot]
        place = record.task.x_m, record.task.y_m
        way_s = math.dist((worker.x_m, worker.y_m), place) / worker.speed_mps
        ends_ns = now_ns + int((way_s + record.task.work / worker.rate) * SECOND)
        job = self._jobs[robot] = _Job(record, ends_ns)
        self._world.at(ends_ns, lambda: self._end(robot, job))

    def _end(self, robot: str, job: _Job) -> None:
        """Finish or stop a robot's job."""
        if self._jobs.get(robot) is not job:
            return
        done = self._world.now_ns >= job.ends_ns
        if not done and job.stops_ns < 0:
            return
        del self._jobs[robot]
        task = job.record.task
        worker = self._workers[robot]
        self._workers[robot] = Worker(robot, task.x_m, task.y_m, 0.0, worker.speed_mps, worker.rate)
        kind = ReportKind.DONE if done else ReportKind.STOPPED
        if done and self._random.random() < 0.05:
            kind = ReportKind.FAILED
        if kind is ReportKind.DONE:
            self.finished[task.task] += 1
        self._world.put(robot, TaskEnded(task.task, job.record.award, kind, kind.name.lower()))
