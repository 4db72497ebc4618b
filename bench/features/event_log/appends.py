"""
Appends to the event log of robot processes, acknowledged when two have the records on disk.

The comparison is Redis Streams with a replica, both syncing each write. It is acknowledged with
WAIT. WAITAOF would favour us: a replica reports its sync only once a second.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable
import os
from pathlib import Path
import shutil
import socket
import statistics
import sys
import tempfile
import time
from typing import TYPE_CHECKING, Any

from redis.asyncio import Redis

from bench.as_tested import process_group
from bench.rows import percentile, row
from swarm_consensus.client import AsyncioSwarmClient, SwarmClient

if TYPE_CHECKING:
    from swarm_testing.processes import ProcessGroup

ROUNDS, RECORD_BYTES = 3, 100
# Records per batch, and batches per round.
SINGLE, BATCHES = (1, 300), (1_000, 30)
GOAL_RATE, GOAL_MS, GOAL_RATIO = 20_000, 3.0, 1.5
WAIT_S = 60.0
PEER = 'Redis Streams'

Write = Callable[[list[bytes]], Awaitable[None]]


def _redis_server(group: ProcessGroup, folder: Path, ready: str, *options: str) -> int:
    """Start a Redis server, and return its port once it prints `ready`."""
    folder.mkdir()
    with socket.create_server(('127.0.0.1', 0)) as free:
        port = int(free.getsockname()[1])
    command = ['redis-server', '--bind', '127.0.0.1', '--port', str(port), '--dir', str(folder)]
    command += ['--appendonly', 'yes', '--appendfsync', 'always', '--save', '']
    command += ['--repl-diskless-sync-delay', '0', *options]
    group.start(command, folder.name).wait_for_output(ready, WAIT_S)
    return port


async def _redis(group: ProcessGroup, folder: Path) -> Write:
    port = _redis_server(group, folder / 'primary', 'Ready to accept')
    replica = ('--replicaof', '127.0.0.1', str(port))
    _redis_server(group, folder / 'replica', 'AOF rewrite finished successfully', *replica)
    client = Redis(host='127.0.0.1', port=port)

    async def write(records: list[bytes]) -> None:
        pipeline = client.pipeline(transaction=False)
        for record in records:
            pipeline.xadd('bench', {'data': record})
        pipeline.execute_command('WAIT', 1, 0)
        await pipeline.execute()

    await write([b''])
    return write


async def _ours(client: AsyncioSwarmClient) -> Write:
    async def write(records: list[bytes]) -> None:
        (await client.log.append('bench', records, timeout=WAIT_S)).raise_for_status()

    # Replication starts once the robots have discovered each other.
    async with asyncio.timeout(WAIT_S):
        while not (await client.log.append('bench', b'')).done:
            await asyncio.sleep(0.1)
    return write


async def _durations_s(write: Write, count: int, writes: int) -> list[float]:
    durations = []
    for _ in range(writes):
        # Use random data, so that compression has no effect.
        records = [os.urandom(RECORD_BYTES) for _ in range(count)]
        begun_s = time.perf_counter()
        await write(records)
        durations.append(time.perf_counter() - begun_s)
    return durations


async def _appends(group: ProcessGroup, folder: Path) -> list[dict[str, Any]]:
    # The result of each round, by program.
    p50s_ms: dict[str, list[float]] = defaultdict(list)
    rates: dict[str, list[float]] = defaultdict(list)
    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
        ways = {'ours': await _ours(client)}
        if shutil.which('redis-server'):
            ways[PEER] = await _redis(group, folder)
        else:
            print('no Redis on this machine (Debian: redis-server)', file=sys.stderr)
        for name, write in [*ways.items()] * ROUNDS:
            p50s_ms[name].append(1e3 * percentile(await _durations_s(write, *SINGLE), 50))
            rates[name].append(BATCHES[0] / statistics.mean(await _durations_s(write, *BATCHES)))
    p50_ms = {name: statistics.median(p50s_ms[name]) for name in ways}
    rate = {name: statistics.median(rates[name]) for name in ways}
    found = [
        row(
            *('100 B records on 2 robots over DDS, one at a time, p50', p50_ms['ours'], 'ms'),
            goal=GOAL_MS, peer=PEER, peer_value=p50_ms.get(PEER),
        ),
        row(
            *('100 B records on 2 robots over DDS, 1,000 together', rate['ours'], '1/s', 'higher'),
            goal=GOAL_RATE, peer=PEER, peer_value=rate.get(PEER),
        ),
    ]  # fmt: skip
    if PEER in ways:
        ratios = [ours / peer for ours, peer in zip(p50s_ms['ours'], p50s_ms[PEER], strict=True)]
        name = 'one append with 2 copies, p50, against Redis with fsync'
        found.append(row(name, statistics.median(ratios), 'times', goal=GOAL_RATIO))
    return found


def rows() -> list[dict[str, Any]]:
    """Measure the latency of appends until two robots have persisted the records."""
    with tempfile.TemporaryDirectory(prefix='swarm_bench_') as folder, process_group() as group:
        from swarm_testing.robot_processes import RobotProcesses

        parameters = {'streams': ['bench'], 'stream.bench.copies': 2, 'stream.bench.acks': 2}
        RobotProcesses(group, 2, parameters).start_all()
        return asyncio.run(_appends(group, Path(folder)))
