"""The speed of the fast world: ten robots with transports in the example warehouse."""

from __future__ import annotations

from pathlib import Path
import time
from typing import Any

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.simulation.fleet.shift import TransportShift

FILE = Path(__file__).parents[3] / 'worlds/warehouse/swarm.yaml'


def rows(seconds: float = 300.0) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    file = load_swarm(FILE)
    nav2 = {'localization': 'amcl', 'amcl_deviation': 0.05, 'controller': 'mppi'}
    file = file.with_sections(simulation={**file.simulation, **nav2})
    site = site_settings(file).load()
    assert site is not None
    shift = TransportShift(file, site)
    begun = time.process_time()
    with tamed_garbage_collector():
        shift.swarm.run(seconds)
    factor = seconds / (time.process_time() - begun)
    if not shift.done:
        raise RuntimeError('\n'.join(['no transport was done', *shift.lines()]))
    return [
        row('fast world, 10 robots', factor, 'times real time', 'higher', goal=10),
        row('fast world, 10 robots: transports', 3600 * shift.done / seconds, 'per hour', 'higher'),
    ]
