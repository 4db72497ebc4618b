"""Scripted workers that move physical loads in a virtual swarm, and the checker of these loads."""

from __future__ import annotations

from random import Random

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.tasks.messages import (
    TaskEnded,
    TaskRequest,
    TaskResponse,
    TaskStepRenewal,
    TaskStop,
    WorkerPause,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.itinerary import (
    TRANSPORT,
    AddTaskWithPlaces,
    LoadResolution,
    ResolveTransport,
    TaskPlace,
)
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, ReportKind
from swarm_testing.virtual_swarm import VirtualSwarm

PICKUP, SHELF = TaskPlace(1.0, 0.0, location='inbound'), TaskPlace(9.0, 0.0, location='shelf')
TICK_S = 0.25
# A step takes this many ticks; the load changes its place in the middle.
STEP_TICKS = 4
# Long ticks of the runtimes keep a seed cheap.
COARSE = {'tick_ns': SECOND // 8, 'heartbeat_ticks': 2, 'election_ticks': 6}


class PhysicalLoads:
    """Where each load really is: `inbound`, `shelf` or a robot. It never reads the log."""

    def __init__(self):
        self.at = {}

    def touch(self, robot, task, step):
        others = [name for name, at in self.at.items() if at == robot and name != task]
        assert not others, f'{robot} works on {task} while it carries {others}'
        if step == 'pickup':
            assert self.at[task] == 'inbound', f'{task} is picked up twice'
            self.at[task] = robot
        elif step == 'dropoff':
            assert self.at[task] in (robot, 'shelf'), f'{robot} delivers {task} without the load'
            self.at[task] = 'shelf'


class Carrier:
    """The worker program of one robot, following docs/tasks.md; a restart replaces it."""

    def __init__(self, name, site):
        self.name, self.site = name, site
        self.go, self.ticks, self.until_ns, self.approached = None, 0, 0, ''
        self.ended, self.paused, self.frozen = {}, False, ''
        self.capabilities, self.x = (TRANSPORT,), 3.0 * int(name[1:])

    def put(self, message):
        if self.site.world.up(self.name):
            self.site.world.put(self.name, message)

    def order(self, now_ns, order):
        if isinstance(order, TaskStop):
            if self.go and self.go.record.award == order.award:
                self.end(ReportKind.STOPPED)
            unknown = TaskEnded(order.task, order.award, ReportKind.STOPPED)
            self.put(self.ended.setdefault(order.award, unknown))
        elif order.record.award not in self.ended:
            if self.go is None:
                self.go, self.ticks = order, 0
                if order.itinerary.step == 'pickup' and self.approached != order.record.name:
                    self.ticks = STEP_TICKS
                    self.end(ReportKind.STOPPED)
            self.until_ns = now_ns + order.valid_ns - SECOND

    def end(self, kind):
        go, self.go = self.go, None
        if go.itinerary.step == 'pickup' and self.ticks < 1 and kind is ReportKind.STOPPED:
            kind = ReportKind.STOPPED_UNTOUCHED
        self.approached = go.record.name if go.itinerary.step == 'approach' else ''
        self.ended[go.record.award] = TaskEnded(go.record.name, go.record.award, kind)
        self.put(self.ended[go.record.award])

    def tick(self):
        worker = Worker(self.name, self.x, 0.0, capabilities=self.capabilities)
        self.put(WorkerPause() if self.paused else WorkerUpdate(worker))
        if self.go and self.site.world.now_ns >= self.until_ns:
            self.end(ReportKind.STOPPED)
        elif self.go and self.go.itinerary.step != self.frozen:
            self.ticks += 1
            if self.ticks == STEP_TICKS // 2:
                self.site.loads.touch(self.name, self.go.record.name, self.go.itinerary.step)
            if self.ticks == STEP_TICKS:
                self.end(ReportKind.DONE)


class Carriers:
    """Three robots that carry loads from PICKUP to SHELF."""

    def __init__(self, **settings):
        self.swarm = VirtualSwarm(3, crowd=True, **COARSE, **settings)
        self.world = self.swarm.world
        self.loads = PhysicalLoads()
        self._orders = self.swarm.inbox(TaskStop, TaskStepRenewal)
        self.workers = {name: Carrier(name, self) for name in self.swarm.robots}
        self.swarm.run(1)
        self.swarm.elect()
        self.work(3)

    def work(self, seconds):
        self.swarm.run_in_steps(seconds, TICK_S, self._tick)

    def _tick(self):
        for now_ns, robot, order in self._orders.take():
            self.workers[robot].order(now_ns, order)
        for worker in self.workers.values():
            worker.tick()

    def ask(self, operation, request_id=''):
        key = self.swarm.request('r3', TaskRequest, operation, request_id, 2 * SECOND)
        self.work(0.5)
        return self.swarm.response(key, TaskResponse)

    def add(self, name, attempts=3, priority=0, **fields):
        self.loads.at.setdefault(name, 'inbound')
        add = AddTask(Task(name, 0.0, 0.0, **fields), attempts)
        return self.ask(AddTaskWithPlaces(add, (PICKUP, SHELF), b'data', priority))

    def power_off(self, name):
        self.world.crash(name)
        self.workers[name] = Carrier(name, self)

    @property
    def state(self):
        return self.world.runtime('r3').state

    def look_for_loads(self):
        """Act as a person: say where the load is, but only after an interrupted pickup."""
        book = self.state.tasks
        for name in list(book.loads.values()):
            if name in book.live and not book.live[name].holders and book.step_of(name) == 'pickup':
                lying = self.loads.at[name] == 'inbound'
                said = LoadResolution.AT_PICKUP if lying else LoadResolution.ON_ROBOT
                self.ask(ResolveTransport(name, said))


def run_with_faults(seed):
    """Run transports through faults, check the loads, and return the carriers."""
    site, random = Carriers(seed=seed), Random(seed)
    world, robots = site.world, site.swarm.robots
    for number in range(6):
        assert site.add(f'load_{number}', random.choice((1, 3))).result
    for _ in range(4):
        site.work(random.uniform(0.25, 2))
        busy = [name for name in robots if site.workers[name].go]
        name = random.choice(busy or robots)
        worker = site.workers[name]
        fault = random.choice(('power', 'node', 'worker', 'radio', 'radio', 'pause', 'failure'))
        if fault == 'power':
            site.power_off(name)
        elif fault == 'node':
            world.crash(name)
        elif fault == 'worker':
            site.workers[name] = Carrier(name, site)
        elif fault == 'radio':
            world.network.split([[name], [each for each in robots if each != name]])
        elif fault == 'failure' and worker.go:
            worker.end(ReportKind.FAILED)
        worker.paused = fault == 'pause'
        site.work(random.choice((0.5, 2, 8)))
        world.network.heal()
        worker.paused = False
        if not world.up(name):
            world.start(name)
    for _ in range(20):
        site.work(3)
        if not site.state.tasks.live:
            break
        site.look_for_loads()
    for name, at in site.loads.at.items():
        status = site.state.tasks.record(name).status.name
        assert (status, at) in (('DONE', 'shelf'), ('FAILED', 'inbound')), f'{name} is forgotten'
    return site
