"""
Request latency through `SwarmClient` in an event loop, with the log on disk.

The robots and the client run on one machine, so requests take the local channel. The client calls
the leader, and a follower for one figure. The leader of a three-member etcd cluster is measured in
the same run and on the same disk, with two clients:

- aetcd, an asyncio library on gRPC, makes the same calls as ours. This is what a program gets.
- etcd_client.py builds the frames by hand and costs almost nothing. This is what the server can do.

A missing etcd or aetcd is skipped with a message. `python -m bench.client` runs one short round.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from concurrent.futures import ProcessPoolExecutor
from importlib.util import find_spec
from multiprocessing import get_context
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
LIBRARY, HAND_BUILT = 'etcd with aetcd', 'etcd with a hand-built client'
# Name of each ratio, our figure, etcd's figure, which is better, and the goal.
RATIOS = (
    ('put one at a time, p50, against', 'put', 'put', 'lower', 1.2),
    (f'{AT_ONCE} puts at once, against', 'puts', 'puts', 'higher', 0.8),
    ('linearizable get, p50, against a put of', 'get', 'put', 'lower', 0.8),
)

Figures = dict[str, list[float]]


def rows(rounds: int = ROUNDS) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    return _rows(_three_beside_etcd(rounds))


def _three_beside_etcd(rounds: int) -> Figures:
    figures: Figures = {}
    reason = missing()
    if reason:
        print(f'without etcd beside it: {reason}', file=sys.stderr)
    for _ in range(rounds):
        with loopback(), Robots(3, {}) as swarm:
            asyncio.run(_three(swarm.names, figures))
        if not reason:
            with tempfile.TemporaryDirectory(prefix='swarm_bench_etcd_') as folder:
                _etcd(Path(folder), figures)
    return figures


def _rows(figures: Figures) -> list[dict[str, Any]]:
    def make(name: str, key: str, unit: str, better: str, goal: float | None) -> dict[str, Any]:
        theirs = figures.get(f'{LIBRARY} {key}')
        beside = None if theirs is None else statistics.median(theirs)
        return row(f'client, {name}', statistics.median(figures[key]), unit, better, goal,
                   peer=LIBRARY, peer_value=beside)  # fmt: skip

    found = [
        make('put one at a time, p50', 'put', 'ms', 'lower', 1.5),
        make('the same at a robot that follows', 'put at a follower', 'ms', 'lower', None),
        make(f'{AT_ONCE} puts at once', 'puts', '1/s', 'higher', 6_000.0),
        make('linearizable get, p50', 'get', 'ms', 'lower', 1.0),
    ]
    if put_ms := figures.get(f'{HAND_BUILT} put'):
        rate = statistics.median(figures[f'{HAND_BUILT} puts'])
        found += [
            row(f'{HAND_BUILT}, put one at a time, p50', statistics.median(put_ms), 'ms'),
            row(f'{HAND_BUILT}, {AT_ONCE} puts outstanding', rate, '1/s', 'higher'),
        ]
    for peer in (LIBRARY, HAND_BUILT):
        for name, ours, theirs, better, goal in RATIOS:
            if beside := figures.get(f'{peer} {theirs}'):
                ratio = statistics.median(a / b for a, b in zip(figures[ours], beside, strict=True))
                found.append(row(f'client, {name} {peer}', ratio, 'times', better, goal))
    return found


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


async def _three(names: list[str], figures: Figures) -> None:
    from swarm_consensus.client.swarm_client import SwarmClient

    leader = await find_leader(names)
    async with SwarmClient.connect(leader) as swarm:
        _note(figures, 'put', await sequential_p50(lambda n: put(swarm, n)))
        _note(figures, 'get', await sequential_p50(lambda n: _get(swarm, n)))
        _note(figures, 'puts', await burst_rate(lambda n: put(swarm, n)))
    async with SwarmClient.connect(next(name for name in names if name != leader)) as swarm:
        _note(figures, 'put at a follower', await sequential_p50(lambda n: put(swarm, n)))


async def sequential_p50(ask: Callable[[int], Awaitable[object]]) -> float:
    """Send requests sequentially and return the p50 latency in ms."""
    times = []
    for number in range(WARM_UP + SEQUENTIAL):
        began = time.perf_counter()
        await ask(number)
        times.append((time.perf_counter() - began) * 1e3)
    return percentile(times[WARM_UP:], 50)


async def burst_rate(ask: Callable[[int], Awaitable[object]]) -> float:
    """Send bursts of requests and return their median rate in 1/s."""
    rates = []
    for _ in range(BURSTS):
        began = time.perf_counter()
        await asyncio.gather(*map(ask, range(AT_ONCE)))
        rates.append(AT_ONCE / (time.perf_counter() - began))
    return statistics.median(rates)


async def put(swarm: Any, number: int) -> None:
    """Put a value, and raise RuntimeError if that fails."""
    answer = await swarm.put(f'load/{number % KEYS}', VALUE, timeout=10.0)
    if not answer.done:
        raise RuntimeError(f'a put failed: {answer.reason}')


async def _get(swarm: Any, number: int) -> None:
    answer = await swarm.get(f'load/{number % WARM_UP}', timeout=10.0)
    if not answer or answer.item is None:
        raise RuntimeError(f'a get failed: {answer.reason}')


def _etcd(folder: Path, figures: Figures) -> None:
    with EtcdCluster(folder) as cluster:
        _note(figures, f'{HAND_BUILT} put', cluster.measure(1, ETCD_S)['p50_ms'])
        _note(figures, f'{HAND_BUILT} puts', cluster.measure(AT_ONCE, ETCD_S)['rate'])
        if find_spec('aetcd') is None:
            print('without aetcd: install the extra `bench`', file=sys.stderr)
            return
        # gRPC keeps threads, which must not run beside the next round.
        with ProcessPoolExecutor(1, get_context('spawn')) as process:
            for key, value in process.submit(_with_aetcd, cluster.leader_port()).result().items():
                _note(figures, f'{LIBRARY} {key}', value)


def _with_aetcd(port: int) -> dict[str, float]:
    import aetcd

    async def measure() -> dict[str, float]:
        async with aetcd.Client('127.0.0.1', port, options={'grpc.enable_http_proxy': 0}) as etcd:

            def put(number: int) -> Awaitable[object]:
                return etcd.put(f'load/{number % KEYS}'.encode(), VALUE)  # type: ignore[no-any-return]

            return {
                'put': await sequential_p50(put),
                'get': await sequential_p50(lambda n: etcd.get(f'load/{n % WARM_UP}'.encode())),
                'puts': await burst_rate(put),
            }

    return asyncio.run(measure())


def _note(figures: Figures, key: str, value: float) -> None:
    figures.setdefault(key, []).append(value)


if __name__ == '__main__':
    for each in _rows(_three_beside_etcd(1)):
        beside = f' ({each["peer"]}: {each["peer_value"]:.3f})' if 'peer' in each else ''
        print(f'{each["name"]}: {each["value"]:.3f} {each["unit"]}{beside}')
