"""
Request latency through `SwarmClient` in an event loop, with the log on disk.

The robots and the client run on one machine. The client calls the leader, and a follower for one
figure. For comparison, etcd_client.py calls the leader of a three-member etcd cluster in the same
run and on the same disk. If etcd is missing, its figures are skipped with a message.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
import statistics
import sys
import tempfile
import time
from typing import Any

from bench.etcd_cluster import EtcdCluster, missing
from bench.load import KEYS, VALUE
from bench.rows import percentile, row
from bench.swarm_processes import Robots, loopback

ROUNDS = 3
WARM_UP = 50
SEQUENTIAL = 300
AT_ONCE = 500
BURSTS = 8
ETCD_S = 1.0
READY_S = 120.0
PEER = 'etcd (gRPC)'
# Goal for the p50 put latency in ms, by number of robots on one machine.
LARGER = {10: 6.0, 20: 15.0}

Figures = dict[str, list[float]]


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    figures: Figures = {}
    reason = missing()
    if reason:
        print(f'without etcd beside it: {reason}', file=sys.stderr)
    for _ in range(ROUNDS):
        _with_robots(3, figures, _three)
        if not reason:
            with tempfile.TemporaryDirectory(prefix='swarm_bench_etcd_') as folder:
                _etcd(Path(folder), figures)
    for robots in LARGER:
        _with_robots(robots, figures, _larger)
    return _rows(figures)


def _rows(figures: Figures) -> list[dict[str, Any]]:
    def make(
        name: str, key: str, unit: str, better: str, goal: float | None, peer: str = ''
    ) -> dict[str, Any]:
        ours, theirs = figures[key], figures.get(peer)
        beside = None if theirs is None else statistics.median(theirs)
        return row(f'client, {name}', statistics.median(ours), unit, better, goal, peer=PEER,
                   peer_value=beside)  # fmt: skip

    return [
        make('put one at a time, p50', 'put', 'ms', 'lower', 1.5, 'etcd put'),
        make('the same at a robot that follows', 'put at a follower', 'ms', 'lower', None),
        make(f'{AT_ONCE} puts at once', 'puts', '1/s', 'higher', 6_000.0, 'etcd puts'),
        make('linearizable get, p50', 'get', 'ms', 'lower', 1.0),
        *(
            make(f'put among {robots} robots, p50', f'put of {robots}', 'ms', 'lower', goal)
            for robots, goal in LARGER.items()
        ),
    ]


def _with_robots(
    count: int, figures: Figures, measure: Callable[[str, list[str], Figures], Awaitable[None]]
) -> None:
    """Start robots and call `measure` with the leader and all robot names."""

    async def run(names: list[str]) -> None:
        await measure(await find_leader(names), names, figures)

    with loopback(robots=count), Robots(count, {}) as swarm:
        asyncio.run(run(swarm.names))


async def find_leader(names: list[str]) -> str:
    """Wait until all robots are alive and have a leader, and return the leader."""
    from swarm_consensus.client.swarm_client import SwarmClient

    async with SwarmClient.connect(names[0], timeout=READY_S) as swarm:
        return await asyncio.wait_for(_led(swarm, len(names)), READY_S)


async def _led(swarm: Any, count: int) -> str:
    async for status in swarm.statuses():
        if status.leader and len(status.alive) == count:
            return str(status.leader)
    raise RuntimeError('the robots went away')


async def _three(leader: str, names: list[str], figures: Figures) -> None:
    from swarm_consensus.client.swarm_client import SwarmClient

    async with SwarmClient.connect(leader) as swarm:
        _note(figures, 'put', await sequential_p50(lambda n: put(swarm, n)))
        _note(figures, 'get', await sequential_p50(lambda n: _get(swarm, n)))
        rates = []
        for _ in range(BURSTS):
            began = time.perf_counter()
            await asyncio.gather(*(put(swarm, n) for n in range(AT_ONCE)))
            rates.append(AT_ONCE / (time.perf_counter() - began))
        _note(figures, 'puts', statistics.median(rates))
    async with SwarmClient.connect(next(name for name in names if name != leader)) as swarm:
        _note(figures, 'put at a follower', await sequential_p50(lambda n: put(swarm, n)))


async def _larger(leader: str, names: list[str], figures: Figures) -> None:
    from swarm_consensus.client.swarm_client import SwarmClient

    async with SwarmClient.connect(leader) as swarm:
        _note(figures, f'put of {len(names)}', await sequential_p50(lambda n: put(swarm, n)))


async def sequential_p50(ask: Callable[[int], Awaitable[None]]) -> float:
    """Send requests sequentially and return the p50 latency in ms."""
    times = []
    for number in range(WARM_UP + SEQUENTIAL):
        began = time.perf_counter()
        await ask(number)
        times.append((time.perf_counter() - began) * 1e3)
    return percentile(times[WARM_UP:], 50)


async def put(swarm: Any, number: int) -> None:
    """Put a value, and raise RuntimeError if that fails."""
    answer = await swarm.put(f'load/{number % KEYS}', VALUE, timeout=10.0)
    if not answer:
        raise RuntimeError(f'a put failed: {answer.reason}')


async def _get(swarm: Any, number: int) -> None:
    answer = await swarm.get(f'load/{number % WARM_UP}', timeout=10.0)
    if answer.item is None:
        raise RuntimeError(f'a get failed: {answer.reason}')


def _etcd(folder: Path, figures: Figures) -> None:
    with EtcdCluster(folder) as cluster:
        _note(figures, 'etcd put', cluster.measure(1, ETCD_S)['p50_ms'])
        _note(figures, 'etcd puts', cluster.measure(AT_ONCE, ETCD_S)['rate'])


def _note(figures: Figures, key: str, value: float) -> None:
    figures.setdefault(key, []).append(value)
