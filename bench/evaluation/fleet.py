"""
Latency, traffic and CPU time against the size of a fleet of real processes.

`swarm up` runs all robots in one network namespace, whose packets the kernel counts, so this needs
root, iproute2 and nftables. A program puts 100 bytes at the leader, ten times a second.
"""

from __future__ import annotations

import asyncio
from pathlib import Path
import time
from typing import Any

from swarm_testing.packet_filter import Loopback, count_packets, counted

from bench.evaluation.fleet_simulated import PUT_HZ, ROUND_S, fleet_rows
from bench.load import VALUE
from bench.radio_hosts import client_on, leader_of, swarm_up
from bench.robot_cost import cpu_seconds

SIZES = (3, 5, 10, 20)
# Long enough for DDS to discover the program, and for the robots to import the key-value store.
WARM_UP_S = 4


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    return [each for robots in SIZES for each in _measure(robots, rounds * ROUND_S)]


def _measure(robots: int, seconds: int) -> list[dict[str, Any]]:
    hosts = Loopback()
    with swarm_up(hosts, robots=robots) as group:
        with client_on(hosts, 0, 'robot_1') as call:
            leader = call(leader_of, robots)
        count_packets(hosts, 0)
        nodes = _children(group.processes[0].pid)
        if len(nodes) < robots:
            raise RuntimeError(f'swarm up has {len(nodes)} processes for {robots} robots')

        def totals() -> tuple[float, int, float]:
            return time.monotonic(), counted(hosts, 0)[1], sum(map(cpu_seconds, nodes))

        with client_on(hosts, 0, leader) as call:
            call(_put_steadily, WARM_UP_S)
            before = totals()
            latencies = call(_put_steadily, seconds)
            spent = [now - then for now, then in zip(totals(), before, strict=True)]
    return fleet_rows(robots, latencies, *spent)


def _children(pid: int) -> list[int]:
    """Return all descendants of a process."""
    files = Path(f'/proc/{pid}/task').glob('*/children')
    children = [int(child) for file in files for child in file.read_text().split()]
    return children + [each for child in children for each in _children(child)]


async def _put_steadily(client: Any, seconds: int) -> list[float]:
    """Return the latency of each put in ms."""
    latencies, start = [], time.monotonic()
    for number in range(1, seconds * PUT_HZ + 1):
        began = time.monotonic()
        if not (change := await client.put(f'key{number}', VALUE, timeout=20)):
            raise RuntimeError(f'a put failed: {change.reason}')
        latencies.append((time.monotonic() - began) * 1e3)
        await asyncio.sleep(start + number / PUT_HZ - time.monotonic())
    return latencies
