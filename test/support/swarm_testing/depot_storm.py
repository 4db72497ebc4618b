"""
A depot through random closures, dead robots, replaced disks, restores and clean shutdowns.

Each fault lasts longer than the checker lets a robot stand. An operator resolves loads truthfully.
When all faults have ended, the oldest transports and all loads must be delivered.
"""

from __future__ import annotations

from functools import partial
import math
from random import Random

from swarm_consensus.features.tasks.messages import TaskRequest
from swarm_consensus.features.tasks.protocol.operations import CancelTask
from swarm_testing.depot import DOOR, LOCATIONS, Depot
from swarm_testing.depot_checker import DELIVERED, TOWED, WAITING, DepotChecker

FAULTS = ('closure', 'death', 'spare', 'restore', 'shutdown')
ROBOTS = 4
FAULT_COUNT = 3
BEGIN_S = (10.0, 80.0)
LASTS_S = (190.0, 220.0)
# Orders come in while the empty robots have no open task, up to this many live ones.
LIVE_MAX = 20
ORDERS_KEPT = 2
OPERATOR_PERIOD_S = 50.0
DRAIN_S = 600.0


class DepotStorm:
    """One seed; `run` raises AssertionError if it finds a fault."""

    def __init__(self, seed):
        self.depot = Depot(ROBOTS, seed)
        self.checker = DepotChecker(self.depot)
        self.history = []
        self._seed = seed
        self._random = Random(seed)
        self._orders = 0
        # The actions that are still to come, with their times.
        self._agenda = []
        for fault in self._random.choices(FAULTS, k=FAULT_COUNT):
            self._after(BEGIN_S, getattr(self, f'_{fault}'))

    def run(self):
        try:
            self._run()
        except AssertionError as error:
            error.add_note(f'seed {self._seed} at {self.depot.swarm.now_s:.0f} s: {self.history}')
            raise

    def _run(self):
        depot = self.depot
        operator_s = 0.0
        calm_s = 0.0
        while self._agenda or depot.state.tasks.live:
            now_s = depot.swarm.now_s
            if self._agenda:
                calm_s = now_s
                if self._needs_order():
                    self._orders += 1
                    depot.add(f'order_{self._orders}', *self._random.sample(LOCATIONS, 2))
                if now_s >= self._agenda[0][0]:
                    _, action = self._agenda.pop(0)
                    action()
                if not self._agenda:
                    self._cancel_newer_orders()
                    operator_s = now_s
            if now_s >= operator_s:
                operator_s = now_s + OPERATOR_PERIOD_S
                self._operate()
            depot.run(1)
            self.checker.check()
            assert now_s < calm_s + DRAIN_S, f'not delivered: {list(depot.state.tasks.live)}'

    def _needs_order(self):
        book = self.depot.state.tasks
        has_work = any(map(self.checker.task_for, self.depot.running))
        has_empty_robot = any(each not in book.loads for each in self.depot.running)
        return has_empty_robot and not has_work and len(book.live) < LIVE_MAX

    def _cancel_newer_orders(self):
        """Save CPU time. The oldest open orders are those that the faults have held up."""
        book = self.depot.state.tasks
        waiting = [x for x in book.live.values() if not (x.holders or book.carried(x.name))]
        for record in sorted(waiting, key=lambda each: each.added_index)[ORDERS_KEPT:]:
            self.depot.change(TaskRequest, CancelTask(record.name))

    def _after(self, range_s, action):
        self._agenda.append((self.depot.swarm.now_s + self._random.uniform(*range_s), action))
        self._agenda.sort(key=lambda each: each[0])

    def _note(self, text):
        self.history.append(f'{self.depot.swarm.now_s:.0f} s: {text}')

    # -- faults ------------------------------------------------------------------------------------

    def _closure(self):
        x_m = self._random.uniform(0.0, 12.0)
        y_m = self._random.uniform(0.0, 6.0)
        anywhere = x_m, y_m, x_m + self._random.uniform(0.5, 4), y_m + self._random.uniform(0.5, 4)
        place = self._random.choice([DOOR, anywhere, *self._random.sample(LOCATIONS, 2)])
        area = f'area_{len(self.history)}'
        self._note(f'close {place}')
        self.depot.close(area, place)
        self._after(LASTS_S, partial(self.depot.reopen, area))

    def _death(self):
        robot = self._switch_off('dies', self.depot.fleet.power_off)
        self._after(LASTS_S, partial(self._switch_on, robot))

    def _shutdown(self):
        robot = self._switch_off('shuts down', self.depot.shut_down)
        self._after(LASTS_S, partial(self._switch_on, robot))

    def _spare(self):
        robot = self._switch_off('breaks', self.depot.fleet.power_off)
        self._after((5.0, 60.0), partial(self._replace, robot))

    def _restore(self):
        backup = self.depot.backup()

        def restore():
            self._note('restore')
            self.depot.restore(backup)

        self._after((5.0, 60.0), restore)

    def _switch_off(self, what, switch):
        robot = self._random.choice(self.depot.running)
        self._note(f'{robot} {what}')
        switch(robot)
        return robot

    def _switch_on(self, robot):
        if robot not in self.depot.running:
            self.depot.fleet.power_on(robot)

    def _replace(self, robot):
        depot = self.depot
        if robot in depot.running:
            return
        reports = [depot.swarm.status(each) for each in depot.running]
        if not all(x and x.status.has_quorum and not x.status.lost for x in reports):
            # A majority without logs would need `swarm recover`, so the robot is repaired instead.
            self._switch_on(robot)
            return
        self._note(f'a spare replaces {robot}')
        self._unload(robot, TOWED)
        taken = [
            (x / 1000, y / 1000) for each in depot.routes.routes.values() for x, y in each.points
        ]
        spots = [depot.site.roadmap.point(each) for each in depot.site.parking.spots]
        depot.start_spare(robot, max(spots, key=lambda x: min(math.dist(x, y) for y in taken)))
        # The operator leaves the floor of the predecessor closed until then.
        self._after(LASTS_S, lambda: None)

    # -- the operator ------------------------------------------------------------------------------

    def _unload(self, robot, to):
        loads = self.checker.loads
        loads.update({task: to for task, where in loads.items() if where == robot})

    def _operate(self):
        depot = self.depot
        for finding in depot.fleet.findings():
            if finding.code == 'load-unknown':
                for robot in finding.robots:
                    self._unload(robot, WAITING)
                    depot.acknowledge(finding.code, robot)
        if 'load-waiting' in depot.findings():
            for task in list(depot.state.tasks.live):
                self._resolve(task)
        if not self._agenda:
            for area in list(depot.routes.closures):
                depot.reopen(area)

    def _resolve(self, task):
        depot = self.depot
        book = depot.state.tasks
        if task not in book.live or book.live[task].holders or not book.carried(task):
            return
        where = self.checker.loads.get(task, WAITING)
        if where == DELIVERED:
            depot.resolve(task, 'DELIVERED')
        elif book.loads.get(where) == task:
            depot.resolve(task, 'ON_ROBOT')
        elif where in (WAITING, TOWED):
            self.checker.loads[task] = WAITING
            depot.resolve(task, 'AT_PICKUP')
