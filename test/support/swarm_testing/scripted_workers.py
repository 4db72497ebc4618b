"""Scripted task workers for a virtual swarm."""

from __future__ import annotations

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.tasks.messages import (
    ExplainRequest,
    ExplainResponse,
    TaskEnded,
    TaskGo,
    TaskRequest,
    TaskStop,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, ReportKind
from swarm_testing.virtual_swarm import VirtualSwarm


class ScriptedWorkers:
    """Robots 10 m apart whose workers end each task at once; `ends` says how, None for never."""

    def __init__(self, robots=3, ends=None, **settings):
        self.swarm = VirtualSwarm(robots, **settings)
        self.ends = dict(ends or {})
        self.tried = []
        self._orders = self.swarm.inbox(TaskGo, TaskStop)
        self.says = {
            name: [WorkerUpdate(Worker(name, 10.0 * place, 0.0))]
            for place, name in enumerate(self.swarm.robots)
        }
        self.swarm.elect()
        self.work(3)

    def work(self, seconds):
        self.swarm.run_in_steps(seconds, 0.5, self._report)

    def _report(self):
        put = self.swarm.world.put
        for robot in self.swarm.running:
            for message in self.says[robot]:
                put(robot, message)
        for _, robot, order in self._orders.take():
            if isinstance(order, TaskStop):
                put(robot, TaskEnded(order.task, order.award, ReportKind.STOPPED))
            else:
                self.tried.append(robot)
                if kind := self.ends.get(robot, ReportKind.DONE):
                    put(robot, TaskEnded(order.record.name, order.record.award, kind))

    def add(self, name, seconds, attempts=3, x=0.0, **fields):
        operation = AddTask(Task(name, x, 0.0, **fields), attempts)
        self.swarm.request('r1', TaskRequest, operation, '', SECOND)
        self.work(seconds)
        return self.record(name).status.name

    @property
    def state(self):
        return self.swarm.world.runtime('r1').state

    def record(self, name):
        return self.state.tasks.record(name)

    def explain(self, name='', robot='r1'):
        key = self.swarm.request(robot, ExplainRequest, name)
        self.swarm.run(0.01)
        return self.swarm.response(key, ExplainResponse)

    def states(self):
        return [worker.state for worker in self.explain().workers]
