"""
CPU time of each way to ask for an answer, with 10 and with 10,000 decided subjects.

One robot decides them from beliefs. The subject that is read is the oldest. A time is that of all
processes that take part, less what they use at rest. The peer of each row is the Python client's
`read` with the same number of subjects; for a verb, it is a Python program that only starts.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from itertools import count
import os
from pathlib import Path
import resource
import subprocess
import sys
import time
from typing import Any

import aiohttp
import rclpy

from bench.http_api import server
from bench.rows import row
from bench.swarm_processes import Robots, loopback
from swarm_consensus.client import AsyncioSwarmClient, SwarmClient
from swarm_consensus.msg import Belief

SIZES = (10, int(os.environ.get('SUBJECTS', '10000')))
BATCH = 100
SPAN_S = 1.0
CALLS_MIN = 2
OLDEST = 'sign/0'
ROBOT = ('--robot', 'robot_1')
SWARM = ('-m', 'swarm_consensus.cli.main')
PYTHON_ONLY = 'Python with argparse and msgspec'
# The most that an operation may cost, as a multiple of its peer.
GOALS = {'decide()': 1.5, 'GET /v1/decisions': 3.0, 'swarm decide': 3.0}

Operation = Callable[[], Awaitable[object]]


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    parameters = {'subjects': '[sign]', 'subject.sign.labels': '[a,b]'}
    # The answers outlast their evidence.
    parameters['subject.sign.expires_after'] = '0.0'
    with loopback(hears_itself=True, robots=1) as directory, Robots(1, parameters) as swarm:
        rclpy.init()
        try:
            return asyncio.run(_measure(directory, swarm.pids[0]))
        finally:
            rclpy.try_shutdown()


async def _measure(directory: Path, robot_pid: int) -> list[dict[str, Any]]:
    node = rclpy.create_node('model')
    beliefs = node.create_publisher(Belief, '/robot_1/belief', BATCH)
    found = []
    async with (
        server(directory, '--rate-max=100000', role='operator') as (http, server_pid),
        SwarmClient.connect('robot_1') as client,
    ):
        for decided, size in zip((0, *SIZES), SIZES, strict=False):
            for number in range(decided, size):
                subject = f'sign/{number}'
                belief = Belief(robot='robot_1', subject=subject, log_likelihood=[0.0, -6.0])
                belief.header.stamp = node.get_clock().now().to_msg()
                beliefs.publish(belief)
                if number % BATCH == 0 or number == size - 1:
                    (await client.decide(subject, timeout=60)).raise_for_status()
            # Until then, the robot is busy with the end of this evidence.
            await asyncio.sleep(5)
            clock = _CpuClock(robot_pid, server_pid)
            await clock.measure_rest()
            found.append(row(f'{size:,} subjects: at rest', 100 * clock.rest_cores, '% of a core'))
            for operations in (_calls(client) | _requests(http), _verbs()):
                times_ms = {name: await clock.cost_ms(each) for name, each in operations.items()}
                found += _rows_of(size, times_ms)
            begun_s = time.monotonic()
            await anext(client.decisions(f'sign/{size // 2}'))
            wait_ms = 1e3 * (time.monotonic() - begun_s)
            found.append(row(f'{size:,} subjects: wait for the first of a watch', wait_ms, 'ms'))
    return found


def _rows_of(size: int, times_ms: dict[str, float]) -> list[dict[str, Any]]:
    peer, peer_ms = next(iter(times_ms.items()))
    return [
        row(
            f'{size:,} subjects: {name}',
            time_ms,
            'ms',
            goal=GOALS[name] * peer_ms if name in GOALS else None,
            peer=peer,
            peer_value=peer_ms,
        )
        for name, time_ms in times_ms.items()
    ]


class _CpuClock:
    """The CPU time of this process, its ended children, and further processes."""

    def __init__(self, *pids: int) -> None:
        self._pids = pids
        self.rest_cores = 0.0

    async def measure_rest(self) -> None:
        begun_s = self._used_s()
        await asyncio.sleep(2 * SPAN_S)
        self.rest_cores = (self._used_s() - begun_s) / (2 * SPAN_S)

    async def cost_ms(self, operation: Operation) -> float:
        # The first call finds the robot, and fills caches.
        await operation()
        used_s = self._used_s()
        begun_s = time.monotonic()
        calls = 0
        while calls < CALLS_MIN or time.monotonic() - begun_s < SPAN_S:
            await operation()
            calls += 1
        at_rest_s = self.rest_cores * (time.monotonic() - begun_s)
        return 1e3 * (self._used_s() - used_s - at_rest_s) / calls

    def _used_s(self) -> float:
        children = resource.getrusage(resource.RUSAGE_CHILDREN)
        # This is the clock that clock_getcpuclockid(3) returns.
        others_s = sum(time.clock_gettime(~pid << 3 | 2) for pid in self._pids)
        return time.process_time() + children.ru_utime + children.ru_stime + others_s


def _calls(client: AsyncioSwarmClient) -> dict[str, Operation]:
    numbers = count()

    async def checked(call: Awaitable[Any]) -> None:
        (await call).raise_for_status()

    return {
        'read()': lambda: checked(client.read(OLDEST)),
        'decide()': lambda: checked(client.decide(OLDEST)),
        'read_log() of 10': lambda: checked(client.read_log(count_max=10)),
        'propose()': lambda: checked(client.propose('mode', str(next(numbers)))),
        'status()': client.status,
        'first of decisions()': lambda: anext(client.decisions(OLDEST)),
    }


def _requests(http: aiohttp.ClientSession) -> dict[str, Operation]:
    subject = OLDEST.replace('/', '%2F')

    async def request(method: str, path: str, awaited: bytes, **options: Any) -> None:
        async with http.request(method, f'/v1/{path}', **options) as response:
            response.raise_for_status()
            async for line in response.content:
                if awaited in line:
                    return
        raise RuntimeError(f'the response to {method} {path} lacks {awaited!r}')

    return {
        'GET /v1/decisions': lambda: request('GET', f'decisions/{subject}', b'"exact"'),
        'POST /v1/decisions': lambda: request(
            'POST', 'decisions/mode', b'"DECIDED"', json={'choice': 'day'}
        ),
        'first of GET /v1/answers': lambda: request('GET', f'answers/{subject}', b'"DECIDED"'),
    }


def _verbs() -> dict[str, Operation]:
    def python(*words: str) -> Operation:
        command = [sys.executable, *words]
        return lambda: asyncio.to_thread(subprocess.run, command, check=True, capture_output=True)

    return {
        PYTHON_ONLY: python('-c', 'import argparse, msgspec, socket'),
        'swarm decide': python(*SWARM, 'decide', OLDEST, *ROBOT),
        'swarm decide --why': python(*SWARM, 'decide', OLDEST, '--why', *ROBOT),
        'swarm propose': python(*SWARM, 'propose', 'mode', 'night', *ROBOT),
        'swarm top --once': python(*SWARM, 'top', '--once'),
    }
