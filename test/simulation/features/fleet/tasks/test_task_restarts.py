"""
Kill only consensus_node at each step of a task, while the worker programs keep running.

Each task runs once and ends as DONE. The programs follow docs/tasks.md.
"""

from __future__ import annotations

from collections import Counter
from random import Random

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.features.fleet.tasks.messages import (
    TaskChanged,
    TaskEnded,
    TaskGo,
    TaskRenewal,
    TaskRequest,
    TaskStop,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, ReportKind
from swarm_consensus.features.fleet.tasks.protocol.record import TaskRecord, TaskStatus
from swarm_consensus.features.fleet.tasks.runtime.feature import TaskFeature
from swarm_consensus.simulation.fuse import CrashPoint, Fuse
from swarm_consensus.simulation.network import Faults
from swarm_consensus.simulation.world import World

ROBOTS = ('r1', 'r2', 'r3')
# Number of kill points: the first frames after an award, the second frames, and so on.
STEPS = 14
LEFT_NS_MAX = 60 * SECOND


class Program:
    """
    Worker program that runs the tasks of one robot, as if in a separate process.

    :param done: number of times each task was completed, by any robot.
    :ivar task: the current task; '' if there is none.
    """

    def __init__(self, world: World, robot: str, done: Counter[str], random: Random) -> None:
        self._world = world
        self._robot = robot
        self._done = done
        self._random = random
        self.task = ''
        self._award = 0
        self._until_ns = 0
        self._ended: dict[int, TaskEnded] = {}
        self._untaken: dict[int, TaskEnded] = {}

    def hear(self, output: Output) -> None:
        """Handle a task output of the robot."""
        now_ns = self._world.now_ns
        if isinstance(output, TaskGo):
            self.task, self._award = output.record.name, output.record.award
            award = self._award
            ends_ns = now_ns + self._random.randint(0, SECOND // 4)
            self._world.at(ends_ns, lambda: self._end(award, ReportKind.DONE))
        elif isinstance(output, TaskRenewal):
            self._until_ns = now_ns + output.valid_ns
        elif isinstance(output, TaskStop):
            award = output.award
            if award != self._award:
                known = self._ended.get(award)
                self._untaken[award] = known or TaskEnded(output.task, award, ReportKind.STOPPED)
            # Stopping takes time, so the task may finish first.
            stops_ns = now_ns + self._random.randint(0, SECOND // 5)
            self._world.at(stops_ns, lambda: self._end(award, ReportKind.STOPPED))

    def _end(self, award: int, kind: ReportKind) -> None:
        if award == self._award:
            self._done[self.task] += kind is ReportKind.DONE
            self._ended[award] = self._untaken[award] = TaskEnded(self.task, award, kind)
            self.task, self._award = '', 0
            self.tell()

    def tell(self) -> None:
        """Report the position and any pending task results to the robot."""
        if self.task and self._world.now_ns > self._until_ns - SECOND:
            self._end(self._award, ReportKind.STOPPED)
        if self._world.up(self._robot):
            self._world.put(self._robot, WorkerUpdate(Worker(self._robot, 0.0, 0.0)))
            # The robot accepts the result but may crash and lose it immediately.
            while self._untaken and self._world.up(self._robot):
                self._world.put(self._robot, self._untaken.popitem()[1])


def play(seed: int) -> int:
    """
    Run one task per kill point; return how many kills came after the task was done.

    :raises AssertionError: a task ran on two robots, was done twice, or was not done.
    """
    random = Random(f'{seed}/restarts')
    faults = Faults(random.choice((0.0, 0.2)), delay_max_ns=20 * MILLISECOND)
    configs = [RuntimeConfig('zoo', robot, ROBOTS, (), name_probe_ns=0) for robot in ROBOTS]
    done: Counter[str] = Counter()
    stands: dict[str, TaskStatus] = {}
    armed: set[str] = set()
    late = 0

    def hear(now_ns: int, robot: str, output: Output) -> None:
        if isinstance(output, TaskChanged):
            record = output.record
            stands[record.name] = record.status
            if record.status is TaskStatus.AWARDED and record.name not in armed:
                armed.add(record.name)
                world.arm(record.holders[0], Fuse(CrashPoint.BEFORE_SEND, len(armed)))
        elif isinstance(output, TaskGo):
            at_it = [name for name, each in programs.items() if each.task == output.record.name]
            assert not at_it, f'{robot} begins what {at_it} is at'
        programs[robot].hear(output)

    swarm = VirtualSwarm(configs, seed, faults, overhear=False, record=False)
    swarm.listen(hear)
    world = swarm.world
    programs = {robot: Program(world, robot, done, random) for robot in ROBOTS}

    def run() -> None:
        for program in programs.values():
            program.tell()
        swarm.run(0.25)

    while world.now_ns < 3 * SECOND:
        run()
    for number in range(STEPS):
        name = f't{number}'
        world.put(ROBOTS[number % 3], TaskRequest(1, AddTask(Task(name, 0, 0)), name, 9 * SECOND))
        until_ns = world.now_ns + LEFT_NS_MAX
        while not (name in stands and stands[name].ended):
            assert world.now_ns < until_ns, f'{name} has not ended'
            run()
            for robot in ROBOTS:
                if not world.up(robot):
                    late += done[name]
                    # Restart the robot before its duty expires.
                    for _ in range(random.randint(0, 8)):
                        run()
                    world.start(robot)
        for robot in ROBOTS:
            world.arm(robot, None)
        assert (stands[name], done[name]) == (TaskStatus.DONE, 1), f'{name}: {stands[name]}'
    return late


@pytest.mark.slow
@seeds(4, costly=True)
def test_task_runs_once_when_consensus_node_is_killed_at_any_step(seed: int) -> None:
    play(seed)


@pytest.mark.slow
@pytest.mark.soak
def test_checker_detects_task_state_lost_across_a_restart(monkeypatch) -> None:
    """Some kills happen after the work is done but before its report is committed."""
    assert play(1) > 0

    def holds(self: TaskFeature, record: TaskRecord) -> bool:
        this_boot = (self._config.robot, self._core.boot.incarnation)
        return this_boot in record.robots and bool(record.holders)

    monkeypatch.setattr(TaskFeature, '_holds', holds)
    with pytest.raises(AssertionError, match=r'^t\d+: |begins what'):
        play(1)
