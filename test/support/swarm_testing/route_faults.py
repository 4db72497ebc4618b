"""Seeded fault schedules for right of way, on small sites and under the independent checker."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import cache
import math
from random import Random

import numpy as np

from swarm_consensus.features.fleet.routes.protocol import operations as ops
from swarm_consensus.features.fleet.routes.protocol.phase import RoutePhase
from swarm_consensus.features.fleet.routes.protocol.planner import RoutePlanner
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid
from swarm_consensus.features.fleet.site.graph.parking import SpotKind
from swarm_consensus.features.fleet.site.locations import Location
from swarm_consensus.features.fleet.site.site import Site
from swarm_testing.route_checker import RouteChecker, gap, reachable
from swarm_testing.route_world import RouteWorld, all_waits

RADIUS_M, CELL_M, TICK_S = 0.2, 0.05, 0.25
FAULTS_S, PATIENCE_S = 25, 120
# Rooms (left, bottom, right, top), the ends of an aisle with one lane, and locations.
PLANS = {
    'door': ([(0.2, 0.2, 3.4, 3.8), (3.6, 0.2, 6.8, 3.8)], (3 + 2j, 4 + 2j), [(2, 2), (5, 2)]),
    'dead end': ([(0.2, 0.2, 4.8, 4.2)], (4 + 2j, 7 + 2j), [(7, 2), (6, 2), (2, 2)]),
    'corridor': (
        [(0.2, 0.2, 3.4, 3.8), (6, 0.2, 9.2, 3.8)],
        (3 + 2j, 6.5 + 2j),
        [(2, 2), (4.7, 2), (7.5, 2)],
    ),
    'diagonal': (
        [(0.2, 0.2, 3.4, 3.4), (5, 4.4, 8.2, 7.6)],
        (2.8 + 2.6j, 5.6 + 5.2j),
        [(1.9, 2.1), (4.2, 3.9), (6.5, 6)],
    ),
}
FAULTS = (
    *('crash', 'restart', 'partition', 'partition', 'lag', 'stall', 'loss', 'failover'),
    *('snapshot', 'carry', 'close', 'remove', 'redirect'),
)
# Standard deviations that robots report, and the clearances that they need on these sites.
NEEDED_M = {0.0: 0.5, 0.01: 0.5, 0.03: 0.6, 0.06: 0.7, 0.12: 0.8, 0.17: 0.9}


@cache
def site_of(name):
    rooms, (a, b), places = PLANS[name]
    y, x = (np.mgrid[:160, :190] + 0.5) * CELL_M
    along = (x + 1j * y - a) / (b - a)
    free = abs(along - along.real.clip(0, 1)) * abs(b - a) < 0.4
    for left, bottom, right, top in rooms:
        free |= (left < x) & (x < right) & (bottom < y) & (y < top)
    locations = tuple(Location(f'at_{n}', *map(float, at)) for n, at in enumerate(places))
    return Site(load_roadmap(FloorGrid(~free, CELL_M), RADIUS_M), 0.1, locations)


@cache
def planner_of(site):
    return RoutePlanner(site.parking)


class ModelledRouteWorld(RouteWorld):
    """Adds to the modelled log what `RuntimeRouteRobots` offers besides."""

    def __init__(self, site, starts, **settings):
        super().__init__(site.roadmap, starts, **settings)

    @property
    def view(self):
        return self.table.view

    def told(self, robot):
        return (robot.agent.path, robot.agent.status.phase) if robot.alive else ((), None)

    def own_row(self, robot):
        return robot.view.routes.get(robot.name)

    def lose(self, share):
        self.log = replace(self.log, loss=share)


class FaultRun:
    """
    One seed: robots drive to shared goals during faults, and must reach them all afterwards.

    :param blurs: whether the robots' uncertainties change too; only with the modelled log.
    :ivar seen: how often each fault and some of their consequences occurred.
    """

    def __init__(self, seed, world_class=ModelledRouteWorld, blurs=False):
        self.blurs, self._blurred = blurs, set()
        self.random = random = Random(seed)
        self.site = site = site_of(list(PLANS)[seed % len(PLANS)])
        self.points = [tuple(each) for each in site.graph.points.tolist()]
        self.checker, self.seen = RouteChecker(RADIUS_M, site.graph.spacing), Counter()
        starts = []
        # The sites have no room for more robots with wide floor.
        for _ in range(random.randint(3, 4 if blurs else 6)):
            starts.append(self._place([(each,) for each in starts], 0.55))
        spots = [self.points[each] for each in site.parking.points(SpotKind.CORRIDOR)]
        self.goals = [each.point for each in site.locations] * 2 + random.sample(spots, 2)
        speeds = [random.choice((0.4, 0.7, 1.0, 1.5)) for _ in starts]
        self.world = world_class(
            site,
            starts,
            planner=planner_of(site),
            seed=seed,
            speeds=speeds,
            next_task=self._next_task,
        )
        self.world.on_arrive.append(self._arrived)
        if isinstance(self.world, RouteWorld):
            self.world.on_apply.append(self._check_order)
        self.robots, self.faulty = self.world.robots, True
        self.checker.carried.update(each.name for each in self.robots)
        self._claiming = set(self.checker.carried)
        self._down, self._shape, self._conflicts = set(), None, Counter()

    def run(self):
        world, random = self.world, self.random
        end = world.now + FAULTS_S
        while world.now < end:
            self._advance(random.uniform(0.5, 3))
            self._fault(random.choice(FAULTS), random.choice(self.robots))
            if self.blurs:
                self._blur(random.choice(self.robots))
        self.faulty = False
        world.lose(0.0)
        # In some runs one robot stays where it died, until the others have done what they can.
        dead = random.choice(self.robots)
        if random.random() < 0.3 and dead.name not in self._down | self.checker.carried:
            self._down.add(dead.name)
            world.kill(dead.index)
            self._finish(dead)
            self._boot(dead)
        self._finish()
        return self.seen

    def _finish(self, dead=None):
        world, left, since = self.world, None, self.world.now
        while True:
            self._advance(2)
            for name in world.view.closures:
                world.submit(ops.ReopenFloor(name))
            waiting = [each for each in self.robots if each.goal and each is not dead]
            if dead and (route := world.view.routes.get(dead.name)):
                # A robot with a goal beside the held floor, or trapped by it, may have to wait.
                held = _metres(route.points[route.reached : route.held + 1])
                graph = (
                    self.points,
                    self.site.graph.edges.tolist(),
                    held,
                    1.6 if self.blurs else 1.0,
                )
                waiting = [x for x in waiting if reachable(*graph, x.position(world.now), x.goal)]
            if not waiting:
                return
            if left is None or len(waiting) < left:
                left, since = len(waiting), world.now
            assert world.now < since + PATIENCE_S, 'goals are not reached: ' + '; '.join(
                f'{x.name} at {x.position(world.now)} to {x.goal}: {world.told(x)[1]!r}'
                for x in self.robots
            )

    def _next_task(self, index, _):
        if self.faulty and self.random.random() < 0.7:
            return self.random.choice(self.goals), self.random.choice((0.0, 1.0, 3.0))
        return None

    def _arrived(self, robot, goal):
        self.seen['arrival'] += 1
        at = robot.position(self.world.now)
        assert math.dist(at, goal) <= 0.1, f'{robot.name} reports arrival at {goal} from {at}'

    def _fault(self, fault, robot):
        world, random = self.world, self.random
        seconds = random.choice((1, 3, 8, 12))
        if robot.name in self._down and fault != 'carry':
            return
        self.seen[fault] += 1
        if fault in ('crash', 'remove'):
            self._down.add(robot.name)
            world.kill(robot.index)
            if fault == 'remove':
                seconds = 10
                world.at(world.now + 7, self._clear, robot)
            world.at(world.now + seconds, self._boot, robot)
        elif fault == 'restart':
            self._boot(robot)
        elif fault in ('partition', 'lag', 'stall'):
            getattr(world, fault)(robot.index, seconds)
        elif fault == 'loss':
            world.lose(random.choice((0.1, 0.3)))
            world.at(world.now + seconds, world.lose, 0.0)
        elif fault == 'failover':
            world.failover(seconds / 4)
        elif fault == 'snapshot':
            world.snapshot()
        elif fault == 'carry':
            self._carry(robot, [(each.position(world.now),) for each in self.robots])
        elif fault == 'close':
            x, y = (round(each * 1000) for each in random.choice(self.points + self.goals * 10))
            area = ops.FloorClosure(f'spill_{x}', (x - 300, y - 300), (x + 300, y + 300), True)
            world.submit(ops.CloseFloor(area))
            world.at(world.now + seconds, world.submit, ops.ReopenFloor(area.name))
        else:
            world.send(robot.index, random.choice((None, *self.goals)), 1.0)

    def _blur(self, robot):
        self._blurred.add(robot.name)
        self.world.blur(robot.index, self.random.choice(list(NEEDED_M)))

    def _boot(self, robot):
        self._down.discard(robot.name)
        self.world.restart(robot.index)

    def _clear(self, robot):
        """Act as a person, who takes responsibility for the body."""
        self.checker.carried.add(robot.name)
        self.world.submit(ops.ClearRobot(robot.name))

    def _carry(self, robot, avoided):
        self.checker.carried.add(robot.name)
        self._claiming.discard(robot.name)
        own = self.world.told(robot)[0] or (robot.position(self.world.now),)
        self.world.carry(robot.index, self._place([*avoided, own], 0.55))

    def _place(self, avoided, distance):
        """Return a waypoint, or a point beside one, that keeps a distance to some paths."""
        for x, y in self.random.sample(self.points, len(self.points)):
            at = x + self.random.choice((0, 0.03)), y + self.random.choice((0, -0.03))
            if all(gap((at,), path) >= distance for path in avoided):
                return at
        raise ValueError('the site is full')

    def _advance(self, seconds):
        for _ in range(round(seconds / TICK_S)):
            self.world.run(self.world.now + TICK_S)
            self._check()

    def _check(self):
        world, checker, view = self.world, self.checker, self.world.view
        bodies = {each.name: each.position(world.now) for each in self.robots}
        told = {each.name: world.told(each) for each in self.robots}
        held = {n: _metres(r.points[r.reached : r.held + 1]) for n, r in view.routes.items()}
        for name, (_, phase) in told.items():
            if phase in (None, RoutePhase.NO_POSE, RoutePhase.CLAIMING, RoutePhase.CUT_OFF):
                self._claiming.add(name)
            elif phase != RoutePhase.CONFLICT and name in self._claiming:
                checker.carried.discard(name)
        clearances = self._check_clearances(bodies, told) if self.blurs else {}
        checker.check_told(bodies, {name: path for name, (path, _) in told.items()}, clearances)
        self._check_order()
        checker.check_table(bodies, held, {n: r.conflicts for n, r in view.routes.items()})
        for robot in self.robots:
            # A person resolves a conflict that lasts, by moving the robot that was put there.
            stuck = told[robot.name][1] == RoutePhase.CONFLICT and robot.name in checker.carried
            self._conflicts[robot.name] = stuck * (self._conflicts[robot.name] + TICK_S)
            if self._conflicts[robot.name] >= 5:
                self.seen['conflict'] += 1
                self._carry(robot, [*held.values(), *((at,) for at in bodies.values())])

    def _check_clearances(self, bodies, told):
        """Check the robots whose floor is too narrow, and return what each believes it holds."""
        clearances, narrow = {}, {}
        for robot in self.robots:
            path, phase = told[robot.name]
            if phase == RoutePhase.CLAIMING:
                self._blurred.discard(robot.name)
            if not path:
                continue
            row, needed = self.world.own_row(robot), NEEDED_M[robot.deviation]
            clearances[robot.name] = row.clearance / 1000
            self.seen[f'clearance {row.clearance / 1000:.1f}'] += 1
            if row.clearance / 1000 < needed - 0.005:
                self.seen['escape'] += 1
                narrow[robot.name] = None if robot.name in self._blurred else needed, row.paused
        self.checker.check_narrow(bodies, narrow)
        return clearances

    def _check_order(self, *_):
        view = self.world.view
        self.checker.clearances = {n: r.clearance / 1000 for n, r in view.routes.items()}
        shape = [(r.id, len(r.points), r.conflicts) for r in view.routes.values()]
        if shape != self._shape:
            self._shape = shape
            routes = {
                n: (_metres(r.points), r.reached, r.conflicts) for n, r in view.routes.items()
            }
            self.checker.check_order(routes, all_waits(view))
            self.seen['lost'] += any(each.lost for each in view.routes.values())
            self.seen['cleared'] = int(view.cleared > 0)


def _metres(points):
    return tuple((x / 1000, y / 1000) for x, y in points)


def run_seeds(seeds, world_class=ModelledRouteWorld, blurs=False):
    """Run seeds and return what occurred in them. A failure names its seed."""
    seen = Counter()
    for seed in seeds:
        try:
            seen += FaultRun(seed, world_class, blurs).run()
        except Exception as error:
            error.add_note(f'seed {seed} in {world_class.__name__}')
            raise
    return seen
