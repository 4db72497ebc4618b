"""
Five robots share two docks in the fast world, with each kind of battery.

The results are in bench/results/fleet.md.

One attempt to dock in five misses, and each part of a robot restarts while that is at a dock.
HOURS sets the length of a run, and BATTERY selects one kind.
"""

from __future__ import annotations

from concurrent.futures import ProcessPoolExecutor
from functools import partial
import os
import sys
from typing import Any

from swarm_testing.dock_trial import DOCKS, PARTS, DockTrial

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import HOUR_S


def measure(battery: str, hours: float) -> list[dict[str, Any]]:
    """Return the rows of one kind of battery. Each part restarts twice."""
    restarts = PARTS * 2
    seconds = hours * HOUR_S
    trial = DockTrial(battery, restarts=restarts, restart_every_s=seconds / len(restarts) / 4)
    with tamed_garbage_collector():
        trial.run(seconds)
    for text in trial.unexpected.values():
        print(f'{battery}: unexpected: {text}', file=sys.stderr)
    return [
        row(f'{battery}: tasks done', trial.done, 'tasks', 'higher'),
        row(f'{battery}: charges', trial.charges, 'count', 'higher'),
        row(f'{battery}: restarts', len(trial.restarted), 'count', 'higher', goal=len(PARTS)),
        row(f'{battery}: lowest battery', trial.lowest, 'share', 'higher', goal=0.01),
        row(f'{battery}: turns in a dock', trial.turns, 'count', goal=0),
        row(f'{battery}: contacts', trial.contacts, 'count', goal=0),
        row(f'{battery}: unexpected findings', len(trial.unexpected), 'count', goal=0),
    ]


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    chosen = os.environ.get('BATTERY')
    if chosen and chosen not in DOCKS:
        raise ValueError(f'BATTERY must be one of {", ".join(DOCKS)}')
    hours = float(os.environ.get('HOURS') or 2)
    with ProcessPoolExecutor() as pool:
        measured = pool.map(partial(measure, hours=hours), [chosen] if chosen else DOCKS)
        return [each for battery_rows in measured for each in battery_rows]
