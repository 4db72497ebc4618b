"""Three robot processes, each in a network namespace, with packet loss or mismatched MTUs."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
import os
import time
from typing import Any

from swarm_testing.namespaces import Namespaces, ip
from swarm_testing.packet_filter import lose, sent

from bench.radio_hosts import Link, client_on, leader_of, swarm_up
from bench.rows import row

LOSS = 20
WRITES = 100
WRITING_S_MAX = 40
CATCH_UP_S_MAX = 15


def rows(link: Link) -> list[dict[str, Any]]:
    """Measure each fault with a new swarm, so that a stuck robot affects only its own rows."""
    result = _catch_up(link)
    with _robots(link) as (hosts, calls):
        for host in range(hosts.count):
            lose(hosts, host, LOSS)
        result += _large_writes(f'{LOSS} % loss on all links', calls)
    with _robots(link) as (hosts, calls):
        ip('-n', hosts.names[2], 'link', 'set', hosts.INTERFACE, 'mtu', '1280')
        return result + _large_writes('MTU 1280 on one robot', calls)


@contextmanager
def _robots(link: Link) -> Iterator[tuple[Namespaces, list[Callable[..., Any]]]]:
    hosts = Namespaces(3)
    robots = [{'name': 'robot_1', 'consensus': {'priority': 9}}, 'robot_2', 'robot_3']
    with swarm_up(hosts, link, robots=robots), ExitStack() as stack:
        calls = [stack.enter_context(client_on(hosts, n, f'robot_{n + 1}')) for n in range(3)]
        # Let the discovery of the clients finish before anything is dropped or counted.
        for call in calls:
            call(leader_of, hosts.count)
            call(_wait_for, calls[0](_write, 1, 1, 1))
        time.sleep(2)
        yield hosts, calls


def _catch_up(link: Link) -> list[dict[str, Any]]:
    with _robots(link) as (hosts, calls):
        lose(hosts, 2, 100)
        keys = calls[0](_write, 400, 200, 20)
        if len(keys) != 400:
            raise RuntimeError(f'two of three robots decided only {len(keys)} of 400 writes')
        before, began = sent(hosts, 0)[1] + sent(hosts, 1)[1], time.monotonic()
        lose(hosts, 2, LOSS)
        # The log is applied in order, so the last batch implies all others.
        done = calls[2](_wait_for, keys[-20:]) == 20
        seconds = time.monotonic() - began
        size = sent(hosts, 0)[1] + sent(hosts, 1)[1] - before
    name = f'catching up 80 kB at {LOSS} % loss' + ('' if done else ' (UNFINISHED)')
    traffic = row(f'{name}: sent by the others', size / 1e3, 'kB', goal=400)
    traffic['holds'] &= done
    return [row(f'{name}: time', seconds, 's', goal=5), traffic]


def _large_writes(fault: str, calls: list[Callable[..., Any]]) -> list[dict[str, Any]]:
    began = time.monotonic()
    keys = calls[0](_write, WRITES, 20_000, 1)
    seconds = time.monotonic() - began
    held = min(call(_wait_for, keys) for call in calls)
    name = f'{WRITES} writes of 20 kB, {fault}'
    return [
        row(f'{name}: decided', len(keys), 'writes', 'higher', goal=WRITES),
        row(f'{name}: on all robots', held, 'writes', 'higher', goal=WRITES),
        row(f'{name}: time (limit {WRITING_S_MAX} s)', seconds, 's'),
    ]


async def _write(client: Any, count: int, size: int, at_once: int) -> list[str]:
    """Write incompressible values with the default timeout; return the decided keys."""
    decided, deadline = [], time.monotonic() + WRITING_S_MAX
    for first in range(0, count, at_once):
        keys = [f'{size}/{first + n}' for n in range(at_once)]
        changes = await asyncio.gather(*(client.put(key, os.urandom(size)) for key in keys))
        decided += [key for key, change in zip(keys, changes, strict=True) if change]
        if time.monotonic() > deadline:
            break
    return decided


async def _wait_for(client: Any, keys: list[str]) -> int:
    """Return how many of the keys reach the robot's own copy of the store in time."""
    deadline = time.monotonic() + CATCH_UP_S_MAX
    for held, key in enumerate(keys):
        while not (read := await client.get(key, linearizable=False)) or read.item is None:
            if time.monotonic() > deadline:
                return held
            await asyncio.sleep(0.05)
    return len(keys)
