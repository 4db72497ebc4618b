"""
Real-time factor of in-process swarms of 10, 30 and 100 robots.

Each robot runs everything except ROS, DDS and the disk (simulation/in_process.py), with the
settings of a typical swarm.yaml. Every second, all robots see an object and decide on it at the
level `committed`.
"""

from __future__ import annotations

import time
from typing import Any

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import resized, settings_of
from swarm_consensus.simulation.synthetic_beliefs import SyntheticBeliefs

# Virtual seconds to measure, by number of robots.
SWARMS = {10: 60.0, 30: 30.0, 100: 10.0}
GOAL = 1.0
FILE = """
swarm: bench
robots: 3
subjects:
  sign:
    labels: [stop, yield, go]
"""


def rows() -> list[dict[str, Any]]:
    """Return a row per size; the goal is set for the largest and applies to all."""
    return [_measured(robots, seconds) for robots, seconds in SWARMS.items()]


def _measured(robots: int, seconds: float) -> dict[str, Any]:
    settings = settings_of(resized(parse_swarm(FILE, 'bench.yaml'), robots))
    swarm = InProcessSwarm(settings)
    witnesses = SyntheticBeliefs(swarm, settings[0].config.policies, seed=1)
    with tamed_garbage_collector():
        swarm.run_until_led()
        swarm.run(2.0)
        witnesses.show(seconds)
        began_s = time.perf_counter()
        swarm.run(seconds)
        factor = seconds / (time.perf_counter() - began_s)
        swarm.run(2.0)
    report = witnesses.report(seconds, seconds / factor)
    if report.decided < report.objects or report.contradictions:
        raise RuntimeError(f'{robots} robots decided {report.decided} of {report.objects} objects')
    return row(f'in one process: {robots} robots', factor, 'x real time', 'higher', goal=GOAL)
