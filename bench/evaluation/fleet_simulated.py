"""
Latency, traffic and CPU time against the size of a simulated fleet, under the load of fleet.py.

Steps take no virtual time, so the latency is that of the radio. The CPU time omits DDS and disk.
"""

from __future__ import annotations

from collections.abc import Sequence
import time
from typing import Any

from bench.evaluation.simulated import REQUEST_NS, SimulatedSwarm
from bench.rows import percentile, point
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import MILLISECOND, SECOND

SIZES = (3, 5, 10, 20, 50, 100)
PUT_HZ = 10
# Three rounds are a multiple of each period of the DDS announcements (1 to 4 s).
ROUND_S = 4


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    with tamed_garbage_collector():
        return [each for robots in SIZES for each in _measure(robots, rounds * ROUND_S)]


def fleet_rows(
    robots: int, latencies_ms: Sequence[float], seconds: float, sent_bytes: int, cpu_s: float
) -> list[dict[str, Any]]:
    """Return the rows of one size, from the totals of all robots over `seconds`."""
    return [
        point('put, p50', robots, 'robots', percentile(latencies_ms, 50), 'ms'),
        point('put, p95', robots, 'robots', percentile(latencies_ms, 95), 'ms'),
        point('traffic of the swarm', robots, 'robots', sent_bytes / seconds / 1e3, 'kB/s'),
        point('CPU of a robot', robots, 'robots', 100 * cpu_s / seconds / robots, '% of a core'),
    ]


def _measure(robots: int, seconds: int) -> list[dict[str, Any]]:
    swarm = SimulatedSwarm(robots, seed=1)
    world, began_ns = swarm.world, {}
    sent, cpu_s = world.network.bytes, time.process_time()
    puts = seconds * PUT_HZ
    for number in range(puts):
        # Heartbeats have the same period, and fill the channel for a moment. Sample all phases.
        offset_s = number / puts / PUT_HZ
        swarm.run(offset_s)
        began_ns[swarm.put(swarm.leader)] = world.now_ns
        swarm.run(1 / PUT_HZ - offset_s)
    sent, cpu_s = world.network.bytes - sent, time.process_time() - cpu_s
    swarm.run(REQUEST_NS / SECOND)
    if failed := began_ns.keys() - swarm.acknowledged.keys():
        raise RuntimeError(f'{len(failed)} puts failed among {robots} robots')
    latencies = [(swarm.acknowledged[put] - at_ns) / MILLISECOND for put, at_ns in began_ns.items()]
    return fleet_rows(robots, latencies, seconds, sent, cpu_s)
