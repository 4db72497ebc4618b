"""`swarm up` and its clients in network namespaces, for the radio bench."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Mapping
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack, contextmanager
import json
import multiprocessing
import os
from pathlib import Path
import sys
import tempfile
from typing import Any

from swarm_testing.environment import UNWANTED
from swarm_testing.namespaces import Hosts
from swarm_testing.processes import ProcessGroup

from bench.as_tested import process_group
from swarm_consensus.client import SwarmClient

READY_S = 180
# The keys of `network` that choose the link.
Link = Mapping[str, Any]
SHARED: Link = {'link': 'shared'}
# In a client process: its event loop and its connected client.
_connected: tuple[asyncio.AbstractEventLoop, Any]


@contextmanager
def swarm_up(
    hosts: Hosts, link: Link = SHARED, spare_hosts: int = 0, **sections: Any
) -> Iterator[ProcessGroup]:
    """
    Create the hosts and run a swarm: all robots on the only host, or one robot on each.

    :param spare_hosts: number of hosts, at the end, that get no robot.
    """
    with hosts, tempfile.TemporaryDirectory() as folder, process_group() as group:
        for name in ('CYCLONEDDS_URI', *UNWANTED):
            os.environ.pop(name, None)
        os.environ['ROS_AUTOMATIC_DISCOVERY_RANGE'] = 'SUBNET' if link == SHARED else 'LOCALHOST'
        group.environment = dict(os.environ)
        file = Path(folder) / 'swarm.yaml'
        network = {'discovery': 'subnet', 'transport': 'udp', 'open': True, **link}
        file.write_text(json.dumps({'swarm': 'radio', 'network': network, **sections}))
        command = [str(Path(sys.executable).with_name('swarm')), 'up', str(file)]
        for host in range(hosts.count - spare_hosts):
            only = ['--robots', f'robot_{host + 1}'] if hosts.count > 1 else []
            with hosts.entered(host):
                group.start([*command, '--ready-timeout', str(READY_S), *only])
        for process in group.processes:
            process.wait_for_output('ready after', READY_S)
        yield group


@contextmanager
def process_on(hosts: Hosts, host: int) -> Iterator[ProcessPoolExecutor]:
    """Yield an executor whose single process runs in a host's network namespace."""
    with ProcessPoolExecutor(1, multiprocessing.get_context('spawn')) as pool:
        with hosts.entered(host):
            # The first call starts the process.
            pool.submit(os.getpid).result()
        yield pool


@contextmanager
def client_on(hosts: Hosts, host: int, robot: str) -> Iterator[Callable[..., Any]]:
    """
    Connect a client in a separate process, because DDS reads the interfaces once per process.

    :returns: `call(work, *arguments)`, which returns `await work(client, *arguments)`.
    """
    with ExitStack() as stack:
        pool = stack.enter_context(process_on(hosts, host))
        pool.submit(_connect, robot).result()

        def call(work: Callable[..., Awaitable[Any]], *arguments: object) -> Any:
            return pool.submit(_run, work, *arguments).result()

        stack.callback(call, _close)
        yield call


def _connect(robot: str) -> None:
    global _connected
    loop = asyncio.new_event_loop()
    client = SwarmClient.connect(robot, timeout=READY_S)
    _connected = loop, loop.run_until_complete(client.__aenter__())


def _run(work: Callable[..., Awaitable[Any]], *arguments: object) -> Any:
    loop, client = _connected
    return loop.run_until_complete(work(client, *arguments))


async def _close(client: Any) -> None:
    await client.__aexit__(None, None, None)


async def leader_of(client: Any, robots: int) -> str:
    """Wait until the client's robot has a leader and reports all robots alive."""
    async with asyncio.timeout(READY_S):
        while not ((status := await client.status()).leader and len(status.alive) == robots):
            await asyncio.sleep(0.2)
    return status.leader
