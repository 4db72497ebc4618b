"""Compares the expected times of the shift's transports with the times that they then take."""

from __future__ import annotations

from concurrent.futures import ProcessPoolExecutor
from functools import partial
import math
import os
import statistics
from typing import Any

import yaml

from bench.features.routes.throughput import FILE
from bench.rows import row
from swarm_consensus.core.base.units import MS_PER_S
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.examples.demo.shift.run import UnattendedShift
from swarm_consensus.features.fleet.controls.runtime import ControlFeature

SECONDS = 900
SEEDS = 2
# An estimate is right if it is within this share of the time that was really left.
TOLERANCE = 0.25
GOAL_PERCENT = 80
# A dashboard asks about this often.
PERIOD_S = 2


def errors_of(seed: int, seconds: int) -> dict[str, list[float]]:
    """Return the relative errors of each transport's first estimate, by when that was made."""
    content = yaml.safe_load(FILE.read_text())
    content['simulation']['seed'] = seed
    swarm = UnattendedShift(parse_swarm(yaml.safe_dump(content), FILE), []).swarm
    runtime = swarm.world.runtime(swarm.robots[0])
    assert runtime is not None
    # By task: the committed time of the estimate, and the estimate.
    first: dict[str, dict[str, tuple[int, float]]] = {'ordered': {}, 'given to a robot': {}}
    while swarm.now_s < seconds:
        swarm.run(PERIOD_S)
        for task in runtime.feature(ControlFeature).listing(swarm.world.now_ns).tasks:
            estimate = runtime.state.keyvalue.leases.time_ms, task.done_in
            first['ordered'].setdefault(task.task, estimate)
            if runtime.state.tasks.live[task.task].holders:
                first['given to a robot'].setdefault(task.task, estimate)
    book = runtime.state.tasks
    errors: dict[str, list[float]] = {when: [] for when in first}
    for record in filter(lambda each: book.step_of(each.name), book.newest_ended()):
        for when, estimates in first.items():
            at_ms, expected_s = estimates.get(record.name, (0, math.inf))
            errors[when].append(expected_s * MS_PER_S / max(1, record.changed_ms - at_ms) - 1)
    return errors


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    seconds = int(os.environ.get('DURATION') or SECONDS)
    seeds = range(1, 1 + int(os.environ.get('SHIFTS') or SEEDS))
    with ProcessPoolExecutor() as pool:
        runs = list(pool.map(partial(errors_of, seconds=seconds), seeds))
    found = []
    for when in runs[0]:
        errors = [error for run in runs for error in run[when]]
        right = 100 * statistics.mean(abs(each) <= TOLERANCE for each in errors)
        name = f'{len(errors)} transports, when {when}'
        found.append(row(f'{name}: within 25 %', right, '%', better='higher', goal=GOAL_PERCENT))
        found.append(row(f'{name}: median error', 100 * statistics.median(errors), '%'))
    return found
