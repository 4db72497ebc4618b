"""A virtual swarm with scripted workers."""

from __future__ import annotations

from swarm_consensus.core.runtime_types.config import SECOND
from swarm_consensus.features.tasks.messages import (
    ExplainRequest,
    ExplainResponse,
    TaskEnded,
    TaskGo,
    TaskRequest,
    TaskStop,
    WorkerUpdate,
)
from swarm_consensus.features.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.tasks.protocol.operations import AddTask, ReportKind
from swarm_testing.virtual_swarm import Swarm

FAILED, STOPPED = ReportKind.FAILED, ReportKind.STOPPED


class TaskFleet:
    """Robots 10 m apart whose workers end each task at once; `ends` says how, None for never."""

    def __init__(self, robots=3, ends=None, **settings):
        self.swarm = Swarm(robots, **settings)
        self.ends, self.tried, self._read = dict(ends or {}), [], 0
        self.says = {
            name: [WorkerUpdate(Worker(name, 10.0 * place, 0.0))]
            for place, name in enumerate(self.swarm.robots)
        }
        self.swarm.elect()
        self.run(3)

    def run(self, seconds):
        swarm = self.swarm
        for _ in range(2 * seconds):
            for robot in filter(swarm.world.up, swarm.robots):
                for message in self.says[robot]:
                    swarm.world.put(robot, message)
            told, self._read = swarm.told[self._read :], len(swarm.told)
            for _, robot, order in told:
                if isinstance(order, TaskStop):
                    swarm.world.put(robot, TaskEnded(order.task, order.award, STOPPED))
                elif isinstance(order, TaskGo):
                    self.tried.append(robot)
                    if kind := self.ends.get(robot, ReportKind.DONE):
                        swarm.world.put(
                            robot, TaskEnded(order.record.name, order.record.award, kind)
                        )
            swarm.run(0.5)

    def add(self, name, seconds, attempts=3, x=0.0, **fields):
        operation = AddTask(Task(name, x, 0.0, **fields), attempts)
        self.swarm.world.put('r1', TaskRequest(0, operation, '', SECOND))
        self.run(seconds)
        return self.record(name).status.name

    @property
    def state(self):
        return self.swarm.world.runtime('r1').state

    def record(self, name):
        return self.state.tasks.record(name)

    def explain(self, name='', robot='r1'):
        self.swarm.world.put(robot, ExplainRequest(0, name))
        self.swarm.run(0.01)
        return self.swarm.outputs(robot, ExplainResponse)[-1]

    def states(self):
        return [worker.state for worker in self.explain().workers]
