"""
A depot with people, small batteries and the gate, through random controls and faults.

One or two episodes of a seed last longer than the checker lets a robot stand, and several short
ones overlap them. When all have ended, the oldest transports and all loads must be delivered.

`python -m swarm_testing.depot_storm FIRST COUNT` runs seeds, and prints a line for each.
"""

from __future__ import annotations

import argparse
from collections import Counter
from random import Random
import time

from swarm_consensus.features.fleet.controls.listing import ActivityCode
from swarm_testing.depot import Depot
from swarm_testing.depot_checker import DepotChecker
from swarm_testing.depot_controls import Controls
from swarm_testing.depot_faults import Faults
from swarm_testing.depot_operator import DepotOperator
from swarm_testing.depot_truth import CHARGE_TIMEOUT_S
from swarm_testing.work_records import WorkRecords

ROBOTS = 3
CHARGERS = ('dock_1: {at: [0.7, 7.0], charger: true}', 'dock_2: {at: [13.3, 0.7], charger: true}')
WORKER = f'battery_range: 400 m, battery_charge_time: 100 s, charge_timeout: {CHARGE_TIMEOUT_S}'
BATTERIES = 'battery_range: 500 m, battery_idle_time: 1500 s, battery_charge_time: 100 s'
START_LEVELS = (0.25, 1.0)
EPISODES = (*Controls.names(), *Faults.names())
LONG_BEGINS_S = (5.0, 30.0)
LONG_LASTS_S = (190.0, 210.0)
SHORT_COUNT = 4
# In half of the seeds, the short episodes come early and leave the long ones undisturbed.
SHORT_BEGINS_S = ((0.0, 40.0), (0.0, 180.0))
SHORT_LASTS_S = (10.0, 50.0)
# The oldest open orders are those that the storm has held up. The others would only cost CPU time.
ORDERS_KEPT = 1
DRAIN_S = 500.0


class DepotStorm:
    """
    One seed; `run` raises AssertionError if it finds a fault.

    :ivar history: the time, the kind and the details of each event.
    """

    def __init__(self, seed):
        random = Random(f'{seed}/storm')
        self.depot = depot = _depot(seed, random)
        self.checker = DepotChecker(depot)
        self.history = []
        self._record = WorkRecords(depot.world)
        self._seed = seed
        self._operator = DepotOperator(depot, self.checker, random, self._note)
        parts = depot, self.checker.truth, self._operator, random, self._note
        self._groups = Controls(*parts), Faults(*parts)
        # The time at which each episode that has not ended continues.
        self._due_s = {}
        # Consecutive seeds give each episode its turn as a long one.
        first = EPISODES[seed % len(EPISODES)]
        second, *short = random.sample([x for x in EPISODES if x != first], 1 + SHORT_COUNT)
        for name in (first, second)[: random.randint(1, 2)]:
            self._plan(name, random.uniform(*LONG_BEGINS_S), random.uniform(*LONG_LASTS_S))
        begins_s = random.choice(SHORT_BEGINS_S)
        for name in short:
            self._plan(name, random.uniform(*begins_s), random.uniform(*SHORT_LASTS_S))

    def run(self):
        try:
            while self._due_s:
                self._step()
            self._drain()
            self.checker.check_record(self._record)
        except Exception as error:
            error.add_note(f'seed {self._seed} at {self.depot.swarm.now_s:.0f} s:')
            error.add_note(self.history_text())
            raise
        finally:
            self._record.close()

    def history_text(self):
        return '\n'.join(f'{at_s:5.0f} s {kind} {details}' for at_s, kind, details in self.history)

    def _plan(self, name, begins_s, lasts_s):
        self._due_s[self._episode(name, lasts_s)] = self.depot.swarm.now_s + begins_s

    def _episode(self, name, lasts_s):
        (group,) = (each for each in self._groups if name in each.names())
        self._note(name, 'begins')
        yield from getattr(group, name)(lasts_s)
        self._note(name, 'ends')

    def _step(self):
        depot = self.depot
        for episode, due_s in list(self._due_s.items()):
            if depot.swarm.now_s < due_s:
                continue
            wait_s = next(episode, None)
            if wait_s is None:
                del self._due_s[episode]
            else:
                self._due_s[episode] = depot.swarm.now_s + wait_s
        self._operator.step()
        depot.run(1)
        self.checker.check()

    def _drain(self):
        depot = self.depot
        depot.fleet.crowd.leave()
        self._operator.is_hurried = True
        self._operator.cancel_open_orders(ORDERS_KEPT)
        is_restored = any(kind == 'restored' for _, kind, _ in self.history)
        end_s = depot.swarm.now_s + DRAIN_S
        while live := list(depot.state.tasks.live):
            assert depot.swarm.now_s < end_s, f'not delivered: {live}; {depot.why(live[0])}'
            for area in self.checker.truth.closed_areas():
                depot.reopen(area.name)
            if is_restored:
                self._lift_restored_controls()
            self._step()

    def _lift_restored_controls(self):
        """End what a backup has brought back after its episode had ended it."""
        depot = self.depot
        for robot in list(depot.state.controls.orders):
            depot.order(robot, 'IN_SERVICE')
        for robot in depot.routes.manual:
            depot.set_manual(robot, False)
        if depot.state.controls.parked:
            depot.park_all(False)
        if any(map(self.checker.truth.is_stopped, depot.running)):
            depot.release_stop()

    def _note(self, kind, details=''):
        self.history.append((self.depot.swarm.now_s, kind, details))


def _depot(seed, random):
    depot = Depot(
        ROBOTS,
        seed,
        worker=WORKER,
        locations=', '.join(CHARGERS[: random.randint(1, 2)]),
        consensus='missions: [swarm_testing.depot:occupy]',
        simulation=f'{BATTERIES}, people: {random.randint(1, 3)}, carts: {random.randint(0, 1)}',
        more='velocity_gate: {enabled: true}',
    )
    for robot in depot.running:
        depot.body(robot).battery.level = random.uniform(*START_LEVELS)
    return depot


def main():
    parser = argparse.ArgumentParser(description='Run seeds of the storm, also after a failure.')
    parser.add_argument('first', type=int, help='the first seed')
    parser.add_argument('count', type=int, help='the number of seeds')
    arguments = parser.parse_args()
    reached = Counter(dict.fromkeys((*EPISODES, *map(str, ActivityCode)), 0))
    failures = 0
    for seed in range(arguments.first, arguments.first + arguments.count):
        begun_s = time.process_time()
        storm = DepotStorm(seed)
        result = 'passed'
        try:
            storm.run()
        except Exception as error:  # noqa: BLE001 - a crash of the product fails only its seed
            failures += 1
            result = f'FAILED: {type(error).__name__}: {error}'
        reached.update({kind for _, kind, _ in storm.history} | storm.checker.activities)
        if arguments.count == 1:
            print(storm.history_text())
        times = f'{storm.depot.swarm.now_s:.0f} s, {time.process_time() - begun_s:.1f} s of CPU'
        print(f'seed {seed} ({times}) {result}', flush=True)
    print(
        'seeds by event:', ', '.join(f'{kind} {count}' for kind, count in sorted(reached.items()))
    )
    print(f'{failures} of {arguments.count} seeds have failed')
    return 1 if failures else 0


if __name__ == '__main__':
    raise SystemExit(main())
