"""
The HTTP API with three robots: its orders beside the Python client, and a flood.

The caller, the server and the robots share this machine. The flood has ten times each limit, while
the server's data segment is capped.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path
import re
import resource
import subprocess
import sys
import time
from typing import Any

import aiohttp

from bench.rows import median_rows, row
from bench.swarm_processes import Robots, loopback
from swarm_consensus.client.swarm_client import SwarmClient
from swarm_consensus.views.http.limits import BODY_BYTES_MAX, REQUESTS_OPEN_MAX
from swarm_consensus.views.http.settings import HttpSettings
from swarm_consensus.views.live.serving import CONNECTIONS_MAX

ORDERS = 1_000
AT_ONCE = 16
ROUNDS = 3
FLOOD = 10
# What the server may allocate during the flood.
GROWTH_MAX_MB = 150
ORDER = {'at': {'x': 1.0, 'y': 2.0}, 'to': {'x': 3.0, 'y': 4.0}, 'data': 'pallet 7'}


@asynccontextmanager
async def server(
    directory: Path, *options: str, role: str = 'orders'
) -> AsyncIterator[tuple[aiohttp.ClientSession, int]]:
    """Run a server; yield a session with the token of a role, and the process id."""
    token = directory / 'token'
    command = ['-m', 'swarm_consensus.cli.main', 'dashboard', '--no-page', '--port=0', *options]
    process = await asyncio.create_subprocess_exec(
        sys.executable, *command, f'--role-token={role}:{token}', stdout=subprocess.PIPE
    )
    try:
        url = (await process.stdout.readline()).decode().strip()
        headers = {'Authorization': f'Bearer {token.read_text().strip()}'}
        connector = aiohttp.TCPConnector(limit=0)
        async with aiohttp.ClientSession(url, headers=headers, connector=connector) as session:
            await wait_until_served(session)
            yield session, process.pid
    finally:
        process.terminate()
        await process.wait()


async def status_of(session: aiohttp.ClientSession, method: str, path: str, **options: Any) -> int:
    """Return the status of a request; 0 if the server has closed its connection."""
    try:
        async with session.request(method, f'/v1/{path}', **options) as response:
            await response.read()
            return response.status
    except aiohttp.ClientConnectionError:
        return 0


async def wait_until_served(session: aiohttp.ClientSession) -> None:
    """Wait until the server accepts an order."""
    async with asyncio.timeout(60):
        while await status_of(session, 'PUT', 'tasks/first', json=ORDER) not in (200, 201):
            await asyncio.sleep(0.2)


async def rate(prefix: str, add: Callable[[str], Awaitable[None]]) -> float:
    """Return the orders a second."""
    numbers = iter(range(ORDERS))

    async def send() -> None:
        for number in numbers:
            await add(f'{prefix}_{number}')

    start_s = time.perf_counter()
    await asyncio.gather(*(send() for _ in range(AT_ONCE)))
    return ORDERS / (time.perf_counter() - start_s)


async def order_rows(directory: Path, number: int) -> list[dict[str, Any]]:
    """Measure one round. Like the server, the Python client uses the leader."""
    async with server(directory, '--rate-max=100000') as (session, _):
        async with SwarmClient.connect('robot_1') as client:
            (await client.transfer_leadership('robot_1')).raise_for_status()
            await asyncio.sleep(2)
            await wait_until_served(session)

            async def over_http(name: str) -> None:
                assert await status_of(session, 'PUT', f'tasks/{name}', json=ORDER) == 201

            async def in_python(name: str) -> None:
                added = await client.tasks.add(name, 1, 2, to=(3, 4), data=ORDER['data'])
                added.raise_for_status()

            peer = await rate(f'python_{number}', in_python)
            ours = await rate(f'http_{number}', over_http)
    return [
        row('orders over HTTP', ours, '1/s', 'higher', 200, peer='Python client', peer_value=peer)
    ]


def memory_mb(pid: int, field: str) -> float:
    """Return a field of /proc/PID/status."""
    return int(re.search(rf'{field}:\s+(\d+)', Path(f'/proc/{pid}/status').read_text())[1]) / 1024


async def flood_rows(directory: Path) -> list[dict[str, Any]]:
    """Send each flood at once; fail unless the server then takes an order."""
    limits = HttpSettings()
    floods = {
        'large bodies': (REQUESTS_OPEN_MAX, 'PUT', 'tasks/a', bytes(FLOOD * BODY_BYTES_MAX)),
        'streams': (limits.streams_max, 'GET', 'events?duration=3', None),
        'requests': (max(limits.rate_max, CONNECTIONS_MAX), 'GET', 'tasks/first', None),
    }
    found = []
    async with server(directory) as (session, pid):
        before_mb = memory_mb(pid, 'VmRSS')
        cap = int(memory_mb(pid, 'VmData') + GROWTH_MAX_MB) << 20
        resource.prlimit(pid, resource.RLIMIT_DATA, (cap, cap))
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (1024, 1024))
        for name, (limit, method, path, data) in floods.items():
            await asyncio.sleep(1)
            requests = (status_of(session, method, path, data=data) for _ in range(FLOOD * limit))
            statuses = Counter(await asyncio.gather(*requests))
            assert statuses.keys() <= {0, 200, 413, 429}, statuses
            refused = statuses.total() - statuses[200]
            found.append(row(f'refused of {statuses.total()} {name}', refused, '', 'higher'))
            await wait_until_served(session)
        growth_mb = memory_mb(pid, 'VmHWM') - before_mb
    return [*found, row('growth of the server in the floods', growth_mb, 'MB', goal=GROWTH_MAX_MB)]


def rows() -> list[dict[str, Any]]:
    """Run the benchmark."""
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with loopback() as directory, Robots(3, {}):
        orders = median_rows(lambda number: asyncio.run(order_rows(directory, number)), ROUNDS)
        return orders + asyncio.run(flood_rows(directory))
