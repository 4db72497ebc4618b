"""
Event log of real robots over DDS: appends acknowledged by two robots, and topic capture.

The comparison is Redis Streams with a replica, both syncing each write. Unlike our acknowledgment,
WAIT does not wait for the replica to sync; WAITAOF does, and is used with Redis 7.2 or later.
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
from std_msgs.msg import String

from bench.as_tested import process_group
from bench.robot_cost import cpu_seconds
from bench.rows import percentile, row
from swarm_consensus.client import AsyncioSwarmClient, SwarmClient

if TYPE_CHECKING:
    from swarm_testing.processes import ProcessGroup

ROUNDS, RECORD_BYTES = 3, 100
# Records per batch, and batches per round.
SINGLE, BATCHES = (1, 300), (1_000, 30)
GOAL_RATE, GOAL_MS, GOAL_PERCENT = 20_000, 3.0, 5.0
TOPICS, RATE_HZ, CAPTURE_S = 10, 100, 10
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
    version = tuple(map(int, (await client.info())['redis_version'].split('.')))
    wait = ('WAITAOF', 1, 1, 0) if version >= (7, 2) else ('WAIT', 1, 0)

    async def write(records: list[bytes]) -> None:
        pipeline = client.pipeline(transaction=False)
        for record in records:
            pipeline.xadd('bench', {'data': record})
        pipeline.execute_command(*wait)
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


async def _appends(group: ProcessGroup, folder: Path) -> list[dict[str, Any]]:
    times: dict[tuple[str, int], list[float]] = defaultdict(list)
    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
        ways = {'ours': await _ours(client)}
        if shutil.which('redis-server'):
            ways[PEER] = await _redis(group, folder)
        else:
            print('no Redis on this machine (Debian: redis-server)', file=sys.stderr)
        for name, write in [*ways.items()] * ROUNDS:
            for count, writes in (SINGLE, BATCHES):
                for _ in range(writes):
                    # Use random data, so that compression has no effect.
                    records = [os.urandom(RECORD_BYTES) for _ in range(count)]
                    begun_s = time.perf_counter()
                    await write(records)
                    times[name, count].append(time.perf_counter() - begun_s)
    middle = {name: 1e3 * percentile(times[name, 1], 50) for name in ways}
    rate = {name: BATCHES[0] / statistics.mean(times[name, BATCHES[0]]) for name in ways}
    return [
        row(
            *('100 B records on 2 robots over DDS, one at a time, p50', middle['ours'], 'ms'),
            goal=GOAL_MS, peer=PEER, peer_value=middle.get(PEER),
        ),
        row(
            *('100 B records on 2 robots over DDS, 1,000 together', rate['ours'], '1/s', 'higher'),
            goal=GOAL_RATE, peer=PEER, peer_value=rate.get(PEER),
        ),
    ]  # fmt: skip


def append_rows() -> list[dict[str, Any]]:
    """Measure the latency of appends until two robots have persisted the records."""
    with tempfile.TemporaryDirectory(prefix='swarm_bench_') as folder, process_group() as group:
        from swarm_testing.robot_processes import RobotProcesses

        parameters = {'streams': ['bench'], 'stream.bench.copies': 2, 'stream.bench.acks': 2}
        RobotProcesses(group, 2, parameters).start_all()
        return asyncio.run(_appends(group, Path(folder)))


def _publish(publishers: list[Any], seconds: int) -> None:
    """Publish on the topics at staggered times, as sensors do."""
    message, begun_s = String(data='x' * RECORD_BYTES), time.monotonic()
    for number in range(seconds * RATE_HZ * TOPICS):
        time.sleep(max(0.0, begun_s + number / (RATE_HZ * TOPICS) - time.monotonic()))
        publishers[number % TOPICS].publish(message)


async def _wait_for_records(streams: list[str], count: int) -> None:
    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client, asyncio.timeout(WAIT_S):
        for stream in streams:
            while (await client.log.read(stream, new=True)).end < count:
                await asyncio.sleep(0.1)


def capture_row() -> dict[str, Any]:
    """Measure the CPU time that topic capture adds to an idle robot."""
    streams = [f'topic_{number}' for number in range(TOPICS)]
    with process_group() as group:
        from swarm_testing.robot_processes import RobotProcesses
        from swarm_testing.swarm_probe import SwarmProbe

        parameters = {'streams': streams, **{f'stream.{name}.topic': name for name in streams}}
        pid = RobotProcesses(group, 1, parameters).start('robot_1').pid

        def percent(during: Callable[[], None]) -> float:
            begun_s, before_s = time.monotonic(), cpu_seconds(pid)
            during()
            return 100 * (cpu_seconds(pid) - before_s) / (time.monotonic() - begun_s)

        with SwarmProbe(['robot_1']) as probe:
            probe.wait_until_ready()
            idle = percent(lambda: time.sleep(CAPTURE_S / 2))
            publishers = [
                probe.node.create_publisher(String, f'/robot_1/{name}', RATE_HZ) for name in streams
            ]
            probe.wait_for(lambda: all(each.get_subscription_count() for each in publishers))
            _publish(publishers, 2)
            busy = percent(lambda: _publish(publishers, CAPTURE_S))
            # The figure is valid only if every message was captured.
            asyncio.run(_wait_for_records(streams, (2 + CAPTURE_S) * RATE_HZ))
    return row('capturing ten topics at 100 Hz', busy - idle, '% of a core', goal=GOAL_PERCENT)
