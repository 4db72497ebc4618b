"""
Bytes that a robot writes to disk at 7 log entries a second: decisions, puts and tasks in turn.

The entries are evenly spaced, so no two share a sync. The three robots store the same log but
differ in what else they keep, which splits the total into log, built-in streams and memories.

The count is the kernel's `write_bytes` of the process: the pages that it dirtied. It includes one
snapshot and the shutdown, so deferred work is counted. It omits the file system's own journal and
the write amplification of the device. It is too high if the kernel caches a file in units larger
than a page. `python -m bench.disk_writes 10` runs for 10 s.
"""

from __future__ import annotations

import asyncio
import itertools
import os
from pathlib import Path
import signal
import sys
import time
from typing import Any

from bench.decision import LABELS, Probe
from bench.load import KEYS, VALUE
from bench.rows import median_rows, row
from bench.swarm_processes import Robots, loopback

ENTRIES_PER_S = 7
SPAN_S = 90.0
# The first entries create files, which happens only once.
WARM_UP_ENTRIES = 21
GOAL_KB_PER_S = 40.0
SETTINGS = {'robot_1': {'event_streams': 'false'}, 'robot_2': {}, 'robot_3': {'memory': 'true'}}
_FILES = (
    *(f'robot_2/streams/{name}/*.mcap' for name in ('decisions', 'evidence', 'tasks')),
    'robot_3/memories.db',
)


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    return median_rows(lambda _: _round(SPAN_S), rounds)


def _round(span_s: float) -> list[dict[str, Any]]:
    log, default, everything = _measure(round(span_s * ENTRIES_PER_S))
    name = f'written to disk per robot at {ENTRIES_PER_S} entries a second'
    floor = ENTRIES_PER_S * 4096 / 1e3
    return [
        row(name, default, 'kB/s', goal=GOAL_KB_PER_S, floor=floor),
        row(f'{name}, with memories', everything, 'kB/s', goal=GOAL_KB_PER_S, floor=floor),
        row(f'{name}, the log alone', log, 'kB/s', floor=floor),
        row(f'{name}, the built-in streams alone', default - log, 'kB/s'),
        row(f'{name}, the memories alone', everything - default, 'kB/s'),
    ]


def _measure(entries: int) -> list[float]:
    """Return the kB/s of each robot."""
    import rclpy

    with loopback() as folder, Robots(0, {}) as swarm:
        for robot in SETTINGS:
            swarm.start('swarm_consensus.core.ros.node.consensus_node', _arguments(robot, entries))
        rclpy.init()
        try:
            probe = Probe(list(SETTINGS))
            try:
                probe.wait_until_ready()
                before = asyncio.run(_load(probe, swarm.pids, entries))
            finally:
                probe.close()
        finally:
            rclpy.try_shutdown()
        for pid in swarm.pids:
            os.kill(pid, signal.SIGINT)
        # The counter of an ended process is in its resource usage, in units of 512 bytes.
        after = [os.wait4(pid, 0)[2].ru_oublock * 512 for pid in swarm.pids]
        for pattern in _FILES:
            if not any(folder.rglob(pattern)):
                raise RuntimeError(f'{pattern} was not written, so the figure would be too low')
    return [(b - a) / entries * ENTRIES_PER_S / 1e3 for a, b in zip(before, after, strict=True)]


def _arguments(robot: str, entries: int) -> list[str]:
    settings = {
        'swarm': 'bench',
        'robot': robot,
        'robots': f'[{",".join(SETTINGS)}]',
        'name_probe': '0.0',
        'subjects': '[sign]',
        'subject.sign.labels': f'[{",".join(LABELS)}]',
        'subject.sign.quorum': 'all',
        'subject.sign.revise': 'never',
        # The state grows with the entries, so an early snapshot costs about as much per entry.
        'snapshot_entries': str(max(100, entries)),
        **SETTINGS[robot],
    }
    arguments = ['--ros-args', '-r', f'__ns:=/{robot}', '--log-level', 'error']
    for key, value in settings.items():
        arguments += ['-p', f'{key}:={value}']
    return arguments


async def _load(probe: Probe, pids: list[int], entries: int) -> list[int]:
    """Commit the entries, and return what each process had written after the warm-up."""
    from swarm_consensus.client.swarm_client import SwarmClient

    numbers = itertools.count()
    async with SwarmClient.connect('robot_1', timeout=60.0) as swarm:

        async def commit(count: int) -> None:
            began, first, done = time.monotonic(), 0, 0
            while done < count:
                number = next(numbers)
                done += 1
                if number % 3 == 0:
                    change = await swarm.put(f'load/{number % KEYS}', VALUE, timeout=10.0)
                    _require(change)
                    # The leader adds entries of its own, which advance the time for the tasks.
                    first = first or change.index - done
                    done = change.index - first
                elif number % 3 == 1:
                    await asyncio.to_thread(probe.measure, number)
                elif number % 6 == 2:
                    _require(await swarm.tasks.add(f'task_{number}', 1.0, 2.0, timeout=10.0))
                else:
                    _require(await swarm.tasks.cancel(f'task_{number - 3}', timeout=10.0))
                await asyncio.sleep(began + done / ENTRIES_PER_S - time.monotonic())

        await commit(WARM_UP_ENTRIES)
        before = [_written(pid) for pid in pids]
        await commit(entries)
    return before


def _require(answer: Any) -> None:
    if not answer:
        raise RuntimeError(f'a request failed: {answer.reason}')


def _written(pid: int) -> int:
    counters = dict(line.split(': ') for line in Path(f'/proc/{pid}/io').read_text().splitlines())
    return int(counters['write_bytes'])


if __name__ == '__main__':
    for each in _round(float(sys.argv[1])):
        print(f'{each["name"]}: {each["value"]:.1f} {each["unit"]}')
