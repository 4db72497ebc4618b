"""Point robots on real runtimes in virtual time, with the methods of `RouteWorld`."""

from __future__ import annotations

from itertools import count
import math

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.values.events import StatusReport
from swarm_consensus.features.fleet.routes import messages
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.table import RouteTable
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.simulation.network import Faults
from swarm_testing.carriers import COARSE, TICK_S
from swarm_testing.virtual_swarm import VirtualSwarm


class PointBody:
    """A robot that follows its held path exactly."""

    def __init__(self, index, name, at, speed):
        self.index, self.name, self.at, self.speed = index, name, at, speed
        self.alive, self.held, self.goal, self.work = True, messages.HeldPath(), None, 0.0
        self.number, self.stalled, self.leaves, self.target = 0, 0.0, None, None

    def position(self, now):
        return self.at

    def drive(self):
        """Approach the next point of the path, which may drop a point shortly before it."""
        path = self.held.points
        if not (self.target and (self.target in path[:2] or math.dist(self.at, self.target) < 0.1)):
            self.target = path[1] if path else None
        if self.target:
            share = self.speed * TICK_S / max(math.dist(self.at, self.target), 1e-9)
            if share >= 1:
                self.at, self.target = self.target, None
            else:
                self.at = tuple(
                    a + share * (b - a) for a, b in zip(self.at, self.target, strict=True)
                )


class RuntimeRouteRobots:
    """All robots are voters. They take a snapshot every few entries and keep no older log."""

    def __init__(self, site, starts, *, planner, seed, speeds, next_task):
        settings = SiteSettings(map='generated', right_of_way=True, built=site)
        log = {'snapshot_entries': 20, 'trailing_entries': 2}
        self._swarm = VirtualSwarm(
            len(starts), seed, crowd=True, record=False, site=settings, **log, **COARSE
        )
        self._inbox = self._swarm.inbox(messages.HeldPath, messages.RouteSearch, StatusReport)
        self._planner, self._world, self._numbers = planner, self._swarm.world, count(1)
        bodies = zip(self._swarm.robots, starts, speeds, strict=True)
        self.robots = [PointBody(index, *each) for index, each in enumerate(bodies)]
        self._named = {each.name: each for each in self.robots}
        self.next_task, self.on_arrive, self._cut_off = next_task, [], {}
        self.view, self._leader = RouteTable().view, ''
        self._swarm.run(3)

    @property
    def now(self):
        return self._swarm.now_s

    def at(self, time, callback, *arguments):
        self._world.at(round(time * SECOND), lambda: callback(*arguments))

    def told(self, robot):
        return robot.held.points, robot.held.phase

    def run(self, until):
        while self.now < until:
            for robot in self.robots:
                if robot.alive:
                    self._tick(robot)
            self._swarm.run(TICK_S)
            self._read()
        runtimes = filter(None, map(self._world.runtime, self._named))
        views = (each.state.of(RouteTable).view for each in runtimes)
        self.view = max((self.view, *views), key=lambda view: view.version)

    def send(self, index, goal, work=0.0):
        robot = self.robots[index]
        robot.goal, robot.work, robot.leaves, robot.number = goal, work, None, next(self._numbers)
        self._world.put(robot.name, messages.RouteGoal(robot.number, goal, work, robot.speed))

    def kill(self, index):
        self._read()
        robot = self.robots[index]
        self._world.crash(robot.name)
        robot.alive, robot.held, robot.target = False, messages.HeldPath(), None

    def restart(self, index):
        self.kill(index)
        robot = self.robots[index]
        robot.alive = self._world.start(robot.name)
        self.send(index, robot.goal, robot.work)

    def partition(self, index, seconds):
        self._cut_off[self.robots[index].name] = self.now + seconds
        self._split()
        self.at(self.now + seconds + 0.001, self._split)

    def lag(self, index, seconds):
        for name in self._named:
            until_ns = round((self.now + seconds) * SECOND)
            self._world.network.clog(name, self.robots[index].name, until_ns)

    def stall(self, index, seconds):
        self.robots[index].stalled = self.now + seconds

    def carry(self, index, point):
        robot = self.robots[index]
        robot.at, robot.target, robot.leaves = point, None, None
        self._world.put(robot.name, messages.RoutePose(point))
        self._read()

    def lose(self, share):
        self._world.network.faults = Faults(share, share, delay_max_ns=int(share * SECOND) + 10**6)

    def failover(self, seconds):
        if self._leader:
            self.partition(self._named[self._leader].index, seconds + 1)

    def snapshot(self):
        """Do nothing: the runtimes take snapshots all the time."""

    def submit(self, operation):
        key = next(self._numbers)
        if alive := [each.name for each in self.robots if each.alive]:
            request = messages.RouteRequest(key, operation, f'request_{key}', SECOND)
            self._world.put(alive[key % len(alive)], request)

    def _split(self):
        apart = [name for name, until in self._cut_off.items() if until > self.now]
        self._world.network.split([apart, [name for name in self._named if name not in apart]])

    def _read(self):
        for _, name, output in self._inbox.drain():
            if isinstance(output, messages.HeldPath):
                self._named[name].held = output
            elif isinstance(output, messages.RouteSearch):
                plan = self._planner.plan(output.view, output.query)
                self._world.put(name, messages.RouteSearched(output.ticket, plan))
            elif output.status.leader == name:
                self._leader = name

    def _tick(self, robot):
        if self.now >= robot.stalled:
            robot.drive()
        self._world.put(robot.name, messages.RoutePose(robot.at))
        self._read()
        if robot.goal is None:
            if task := self.next_task(robot.index, None):
                self.send(robot.index, *task)
        elif robot.leaves is not None:
            if self.now >= robot.leaves:
                self.send(robot.index, None)
        elif (robot.held.goal, robot.held.phase) == (robot.number, RoutePhase.ARRIVED):
            robot.leaves = self.now + robot.work
            for callback in self.on_arrive:
                callback(robot, robot.goal)
