"""
Shifts in the fast world, with a kill or a split every 20 minutes (bench/results/fleet.md).

SHIFTS sets the number of seeds, and HOURS the length of each shift.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from itertools import chain, cycle, islice
import os
from pathlib import Path
import sys
import time
from typing import Any

import msgspec

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.examples.demo.shift.run import (
    EARLY_S,
    ShiftFault,
    ShiftResult,
    UnattendedShift,
)
from swarm_consensus.features.fleet.schedules.protocol.table import ScheduleTable
from swarm_consensus.features.fleet.tasks.worker.settings import NavWorkerSettings
from swarm_consensus.simulation.in_process import START_S
from swarm_consensus.simulation.node.parameters import SimulationSettings

FILE = Path(__file__).parents[3] / 'worlds/shift/swarm.yaml'
FAULT_EVERY_S = 1200
FAULTS = ShiftFault.LEADER, ShiftFault.SPLIT, ShiftFault.KILL, ShiftFault.SPLIT
# What may grow, up to the limits in bench/results/fleet.md.
RETAINED = {
    'ended tasks': ('TaskBook._ended', 'TaskBook.itineraries'),
    'ended missions': ('Missions._rows', 'Missions._ended_order', 'MissionRow.history'),
    'one position for each mission': ('StepReporter._positions',),
    'the log': ('RaftLog._entries', '_Image.entries', 'BootHistory._restored'),
    'the snapshot': ('RaftLog.snapshot', '_Image.snapshot'),
    'records read at boot': ('BootInfo.records',),
    'present blockages': ('ChargerWays._blocked', 'OpenFloor.blockages', 'WorkerSurvey.blocked'),
    'changes for watches': ('Watches._events', 'Watches._sizes'),
    'shift figures': ('KeyValueStore._items', 'KeyValueStore._keys'),
    'cached distances': ('SiteDistances._distances', 'SiteDistances._links'),
    'cached segments of routes': ('PlannerGraph.touching', 'PlannerGraph.grazes_wall'),
}


@dataclass
class Shift:
    """
    One measured shift.

    :param bound: the tasks for which the energy suffices.
    :param losses: where the rest of that energy went, as shares of it.
    :param wrong: the occurrences that a robot lacks, or should not have.
    :param sizes: for each hour, the most items that a robot has in each attribute.
    """

    result: ShiftResult
    bound: float
    losses: dict[str, float]
    wrong: set[str]
    sizes: list[Counter[str]]
    factor: float

    @property
    def growing(self) -> list[str]:
        """The other attributes that are clearly larger in each of the last hours than before."""
        half = len(self.sizes) // 2
        early, late = self.sizes[:half], self.sizes[-half // 2 :]
        return [
            name
            for name in self.sizes[-1].keys() - chain(*RETAINED.values())
            if early and min(x[name] for x in late) > 1.2 * max(x[name] for x in early) + 20
        ]


def sizes(*roots: object) -> Counter[str]:
    """Count the items in the containers of the product's objects, by class and attribute."""
    found: Counter[str] = Counter()
    seen: set[int] = set()
    work: list[tuple[str, Any]] = [('', each) for each in roots]
    while work:
        name, item = work.pop()
        if id(item) in seen:
            continue
        seen.add(id(item))
        if isinstance(item, dict | list | set | frozenset | tuple | deque):
            found[name] += len(item)
            work += [(name, x) for x in (item.values() if isinstance(item, dict) else item)]
        elif hasattr(item, 'cache_info') and not isinstance(item, type):
            found[name] += item.cache_info().currsize
        elif isinstance(item, bytes | bytearray):
            found[name] += len(item)
        elif type(item).__module__.startswith(('swarm_consensus.core', 'swarm_consensus.feat')):
            slots = [x for base in type(item).__mro__ for x in getattr(base, '__slots__', ())]
            # A value belongs to the attribute that holds it.
            frozen = isinstance(item, msgspec.Struct)
            for key in (*slots, *getattr(item, '__dict__', ())):
                owner = name if frozen else f'{type(item).__name__}.{key}'
                work.append((owner, getattr(item, key, None)))
    return found


def _wrong_occurrences(shift: UnattendedShift, seconds: float) -> Iterator[str]:
    for runtime in filter(None, map(shift.swarm.world.runtime, shift.swarm.robots)):
        begun = {each.mission for each in runtime.state.missions.rows()}
        expected = set()
        for name, each in runtime.state.of(ScheduleTable).rows.items():
            times = range(START_S, int(START_S - EARLY_S + seconds), each.spec.every_ms // 1000)
            expected |= {f'{name}@{datetime.fromtimestamp(x, UTC):%FT%TZ}' for x in times}
            if each.started != len(times):
                yield f'{name} began {each.started} times, not {len(times)}'
        yield from begun ^ expected


def measure(seed: int, hours: int) -> Shift:
    """Run one shift. A robot dies in the middle of it."""
    file = load_swarm(FILE)
    file = file.with_sections(simulation={**file.simulation, 'seed': seed})
    seconds, begun = 3600 * hours, time.process_time()
    # Half of the faults come just before an occurrence.
    times = [x + EARLY_S - 1 - 150 * (x % 2400 > 0) for x in range(0, seconds, FAULT_EVERY_S)][1:]
    faults = [*zip(times, islice(cycle(FAULTS), seed, None), strict=False)]
    shift = UnattendedShift(file, [*faults, (seconds / 2 + 500, ShiftFault.DEATH)])
    world, hourly = shift.swarm.world, []
    with tamed_garbage_collector():
        for _ in range(hours):
            shift.swarm.run(3600)
            most: Counter[str] = Counter()
            for name, robot in shift.fleet.robots.items():
                if world.up(name):
                    most |= sizes(world.runtime(name), robot.worker, robot.routes)
            hourly.append(most)
            print(f'seed {seed}: {shift.result()}', file=sys.stderr, flush=True)
    result, simulation = shift.result(), SimulationSettings.from_values(file.simulation)
    chargers, robots = len(shift.fleet.chargers), len(file.robots)
    reserve = NavWorkerSettings.from_values(file.robots[0].worker or {}).charging.battery_reserve
    # In full batteries: all chargers always work, and every robot ends on its reserve.
    energy = chargers * seconds / simulation.battery_charge_time
    energy += robots * (simulation.battery_start - reserve)
    energy -= (robots - chargers) * seconds / simulation.battery_idle_time
    bound = energy * simulation.battery_range / (shift.task_m / result.done)
    bodies = [each.body for each in shift.fleet.robots.values()]
    other_m = sum(each.driven_m for each in bodies) - shift.task_m
    losses = {
        'drives without a task': other_m / simulation.battery_range / energy,
        'charge left at the end': sum(each.battery.level - reserve for each in bodies) / energy,
    }
    losses['unused chargers'] = 1.0 - result.done / bound - sum(losses.values())
    wrong = set(_wrong_occurrences(shift, seconds))
    return Shift(result, bound, losses, wrong, hourly, seconds / (time.process_time() - begun))


def rows_of(shifts: list[Shift]) -> list[dict[str, Any]]:
    """Return the rows for some shifts: the sum of what must not happen, and the worst figures."""
    results = [each.result for each in shifts]
    for each in shifts:
        for text in (*each.result.calls.values(), *each.wrong, *each.growing):
            print(f'unexpected: {text}', file=sys.stderr)
    never = {
        'failed tasks': sum(each.failed for each in results),
        'empty batteries': sum(each.empty for each in results),
        'contacts': sum(each.contacts for each in results),
        'robots idle in a passage': sum(each.idle_in_passage for each in results),
        'occurrences not begun exactly once': sum(len(each.wrong) for each in shifts),
        'findings that no fault explains': sum(len(each.calls) for each in results),
        'containers that grow without a limit': sum(len(each.growing) for each in shifts),
    }
    share = min(each.result.done / each.bound for each in shifts)
    return [
        row('shift: tasks done', min(each.done for each in results), 'tasks', 'higher'),
        row('shift: tasks done, of the bound', share, 'share', 'higher', goal=0.9),
        *(
            row(f'shift: lost by {name}', max(each.losses[name] for each in shifts), 'share')
            for name in shifts[0].losses
        ),
        row('shift: lowest battery', min(each.lowest for each in results), 'share', 'higher'),
        *(row(f'shift: {name}', count, 'count', goal=0) for name, count in never.items()),
        row('shift: speed', min(each.factor for each in shifts), 'times real time', 'higher'),
    ]


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    seeds, hours = (int(os.environ.get(name, 2)) for name in ('SHIFTS', 'HOURS'))
    if min(seeds, hours) < 1:
        raise ValueError('SHIFTS and HOURS must be at least 1')
    with ProcessPoolExecutor() as pool:
        return rows_of(list(pool.map(partial(measure, hours=hours), range(1, seeds + 1))))
