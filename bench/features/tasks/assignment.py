"""
The fleet's allocation against the best assignment of all robots to all tasks.

Five robots in the fast world pass through each other, so that only the allocation counts. Every
few seconds, the distances that the empty robots still have to their loads are compared with the
least sum that any assignment of those robots, and the free ones, to the waiting loads would have.
"""

from __future__ import annotations

from concurrent.futures import ProcessPoolExecutor
from itertools import product
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from scipy.optimize import linear_sum_assignment
import yaml

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.simulation.fleet.shift import TransportShift

FILE = Path(__file__).parents[3] / 'worlds/shift/swarm.yaml'
ROBOTS = 5
SECONDS = 1200
SAMPLE_S = 5
# The transports that are kept unfinished: a light load, one for each robot, and a backlog.
BACKLOGS = 3, 5, 20


class Run(NamedTuple):
    """The loads delivered, and the distance to the loads as a multiple of the least."""

    done: int
    distance: float


def distances_m(shift: TransportShift) -> tuple[float, float]:
    """Return the sum of the robots' distances to their loads, and the least for those loads."""
    runtime = shift.swarm.world.runtime(shift.swarm.robots[0])
    assert runtime is not None
    book = runtime.state.tasks
    robots = [name for name in shift.fleet.robots if name not in book.loads]
    tasks = [each for each in book.live.values() if not book.carried(each.name)]
    matrix = np.zeros((len(robots), len(tasks)))
    taken = np.zeros(matrix.shape, bool)
    for (index, robot), (column, record) in product(enumerate(robots), enumerate(tasks)):
        here = shift.fleet.robots[robot].body.position
        matrix[index, column] = shift.fleet.roadmap.distance(
            here, (record.task.x_m, record.task.y_m)
        )
        taken[index, column] = robot in record.holders
    if taken.sum() < min(matrix.shape):
        # A robot is still to get a load, so only the loads that are taken can be compared.
        matrix, taken = matrix[:, taken.any(axis=0)], taken[:, taken.any(axis=0)]
    return float(matrix[taken].sum()), float(matrix[linear_sum_assignment(matrix)].sum())


def run(backlog: int) -> Run:
    """Run one shift."""
    content = yaml.safe_load(FILE.read_text())
    del content['schedules'], content['consensus']['missions'], content['consensus']['tasks_aging']
    content['robots'] = ROBOTS
    content['site']['right_of_way'] = False
    content['simulation'] = {'localization': 'exact'}
    file = parse_swarm(yaml.safe_dump(content), FILE)
    site = site_settings(file).load()
    assert site is not None
    shift = TransportShift(file, site, solid=False, slow=True, backlog=backlog)
    samples = []
    with tamed_garbage_collector():
        for _ in range(SECONDS // SAMPLE_S):
            shift.swarm.run(SAMPLE_S)
            samples.append(distances_m(shift))
    actual_m, least_m = np.sum(samples, axis=0)
    return Run(shift.done, float(actual_m / least_m))


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    with ProcessPoolExecutor() as pool:
        runs = list(pool.map(run, BACKLOGS))
    found = []
    for backlog, result in zip(BACKLOGS, runs, strict=True):
        title = f'{ROBOTS} robots, {backlog} transports'
        found += [
            row(f'{title}: delivered', result.done, 'tasks', 'higher'),
            row(f'{title}: distance to the loads', result.distance, 'times the least'),
        ]
    return found
