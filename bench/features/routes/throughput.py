"""
The tasks that a fleet does with and without right of way, in the open warehouse of the shift.

Both run in the fast world with the same controller, goal tolerance and localization, without faults
or charging. DURATION sets the simulated seconds of each run, and SHIFTS the number of seeds.
"""

from __future__ import annotations

from concurrent.futures import ProcessPoolExecutor
from itertools import product
import os
from pathlib import Path
import statistics
import sys
from typing import Any, NamedTuple

import yaml

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.examples.demo.shift.run import ShiftResult, UnattendedShift
from swarm_consensus.simulation.fleet.time_use import TimeUse

FILE = Path(__file__).parents[3] / 'worlds/shift/swarm.yaml'
SECONDS = 600
SEEDS = 3
# The goal for the share of time without a task while one is open, in per cent.
TASK_OPEN_MAX = 3


class Case(NamedTuple):
    """A fleet, the settings that differ from the defaults, and the goal for its share of tasks."""

    robots: int
    site: dict[str, object]
    simulation: dict[str, object]
    share: float


CASES = {
    'ten robots': Case(10, {}, {}, 0.95),
    'ten robots, 1 cm of error': Case(
        10, {'margin_min': 0.3}, {'localization': 'gaussian', 'localization_error': 0.01}, 1.0
    ),
    'one robot': Case(1, {}, {}, 0.95),
}


def run(name: str, right_of_way: bool, seed: int, seconds: int) -> ShiftResult:
    """Run the shift's orders."""
    case = CASES[name]
    content = yaml.safe_load(FILE.read_text())
    del content['schedules']['round']
    content['robots'] = case.robots
    content['site'].update(case.site, right_of_way=right_of_way)
    content['simulation'] = {'seed': seed, **case.simulation}
    shift = UnattendedShift(parse_swarm(yaml.safe_dump(content), FILE), [])
    with tamed_garbage_collector():
        shift.swarm.run(seconds)
    print(f'  {name}, right of way {right_of_way}, seed {seed}: {shift.done}', file=sys.stderr)
    return shift.result()


def case_rows(name: str, ours: list[ShiftResult], peer: list[ShiftResult]) -> list[dict[str, Any]]:
    """Return the rows for the runs of one case."""

    def beside(what: str, values: list[float], unit: str, **more: Any) -> dict[str, Any]:
        value, peer_value = values
        return row(f'{name}: {what}', value, unit, peer='without', peer_value=peer_value, **more)

    def sums(field: str) -> list[float]:
        return [sum(getattr(each, field) for each in runs) for runs in (ours, peer)]

    _, peer_done = done = sums('done')
    found = [
        beside('tasks done', done, 'tasks', better='higher', goal=CASES[name].share * peer_done),
        beside('tasks failed', sums('failed'), 'tasks', goal=0),
        beside('contacts', sums('contacts'), 'contacts', goal=0),
    ]
    for use in TimeUse:
        shares = [100 * statistics.mean(x.times.get(use, 0) for x in runs) for runs in (ours, peer)]
        if any(shares):
            goal = TASK_OPEN_MAX if use is TimeUse.TASK_OPEN else None
            found.append(beside(use.value, shares, '% of the time', goal=goal))
    return found


def rows(rounds: int = SEEDS) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    seconds = int(os.environ.get('DURATION') or SECONDS)
    seeds = range(1, 1 + int(os.environ.get('SHIFTS') or rounds))
    if seconds < 60 or not seeds:
        raise ValueError('DURATION must be at least 60, and SHIFTS at least 1')
    with ProcessPoolExecutor() as pool:
        jobs = {
            key: [pool.submit(run, *key, seed, seconds) for seed in seeds]
            for key in product(CASES, (True, False))
        }
    runs = {key: [job.result() for job in each] for key, each in jobs.items()}
    return [each for x in CASES for each in case_rows(x, runs[x, True], runs[x, False])]
