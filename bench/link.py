"""
The cost of the private link against the shared one: a robot's join, and the latency of a write.

    python -m bench.link [join|write] [--robots N] [--link private]

Each robot has a network namespace of its own, so this needs root and iproute2.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
import os
from pathlib import Path
import statistics
import tempfile
import time
from typing import Any

from swarm_testing.environment import UNWANTED
from swarm_testing.link_robots import start_robot
from swarm_testing.namespaces import Hosts, Namespaces
from swarm_testing.packet_filter import sent
from swarm_testing.processes import ProcessGroup

from bench.as_tested import process_group
from bench.radio_fleet import timed_puts
from bench.radio_hosts import client_on, leader_of
from bench.rows import percentile, row

LINKS = ('private', 'shared')
QUORUM = 'in contact with a quorum'
# Longer than the 3 s after which a sender uses a new inbox publisher.
SETTLE_S = 6
IDLE_S = 12
WRITES, ROUNDS = 300, 3


@contextmanager
def _hosts(count: int) -> Iterator[tuple[ProcessGroup, Hosts, Path]]:
    with Namespaces(count) as hosts, tempfile.TemporaryDirectory() as folder:
        with process_group() as group:
            for name in ('CYCLONEDDS_URI', *UNWANTED):
                os.environ.pop(name, None)
            os.environ['ROS_AUTOMATIC_DISCOVERY_RANGE'] = 'LOCALHOST'
            group.environment = dict(os.environ)
            yield group, hosts, Path(folder)


def _sent(hosts: Hosts) -> tuple[int, float]:
    return sum(sent(hosts, host)[1] for host in range(hosts.count)), time.monotonic()


def _idle_per_s(hosts: Hosts) -> float:
    before = _sent(hosts)
    time.sleep(IDLE_S)
    after = _sent(hosts)
    return (after[0] - before[0]) / (after[1] - before[1])


def join_bytes(link: str, robots: int) -> float:
    """Return the bytes that all robots send, above their idle traffic, when the last one joins."""
    with _hosts(robots) as (group, hosts, folder):
        for host in range(robots - 1):
            start_robot(group, hosts, host, folder, robots, link=link)
        for process in group.processes:
            process.wait_for_output(QUORUM)
        # This also outlasts the first search for the missing robot.
        time.sleep(2 * IDLE_S)
        idle_before = _idle_per_s(hosts)
        before = _sent(hosts)
        last = start_robot(group, hosts, robots - 1, folder, robots, link=link)
        last.wait_for_output(QUORUM)
        time.sleep(SETTLE_S)
        joined = _sent(hosts)
        # The lower rate, so that the cost is not understated.
        idle_per_s = min(idle_before, _idle_per_s(hosts))
    return joined[0] - before[0] - idle_per_s * (joined[1] - before[1])


def write_ms(link: str) -> float:
    """Return the median latency of a write at the leader of three robots."""
    with _hosts(3) as (group, hosts, folder):
        for host in range(3):
            start_robot(group, hosts, host, folder, 3, link=link)
        with client_on(hosts, 0, 'robot_1') as call:
            leader = call(leader_of, 3)
        with client_on(hosts, int(leader[-1]) - 1, leader) as call:
            return 1e3 * percentile(call(timed_puts, WRITES, 0.005), 50)


def rows(
    parts: Sequence[str] = ('join', 'write'), robots: int = 20, links: Sequence[str] = LINKS
) -> list[dict[str, Any]]:
    """Measure the parts; the first link is compared with the second."""
    result = []
    if 'join' in parts:
        ours, *peer = (join_bytes(link, robots) / 1e6 for link in links)
        name = f'one robot joins {robots - 1} others, {links[0]} link'
        compared = {'peer': links[1], 'peer_value': peer[0]} if peer else {}
        result.append(row(name, ours, 'MB', goal=1.2, **compared))
    if 'write' in parts:
        rounds = [[write_ms(link) for link in links] for _ in range(ROUNDS)]
        ours, *peer = map(statistics.median, zip(*rounds, strict=True))
        compared = {'peer': links[1], 'peer_value': peer[0]} if peer else {}
        result.append(row(f'a write among 3 robots, {links[0]} link: p50', ours, 'ms', **compared))
    return result


def main() -> None:
    """Run the parts given on the command line."""
    from bench.__main__ import table

    parser = argparse.ArgumentParser(description='Measure the cost of a link.')
    parser.add_argument('part', nargs='?', choices=('join', 'write'), help='only this part')
    parser.add_argument('--robots', type=int, default=20, help='swarm size for the join (20)')
    parser.add_argument('--link', help='only this link, without a comparison')
    given = parser.parse_args()
    parts = [given.part] if given.part else ['join', 'write']
    print(table(rows(parts, given.robots, [given.link] if given.link else LINKS)))


if __name__ == '__main__':
    main()
