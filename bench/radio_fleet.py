"""
Traffic of robot processes that share the loopback device of one network namespace.

On the shared link, the counts include the packets between a program and its robot: two for a `put`,
one for a belief. On the other links they omit the ROS graph, which would not leave a robot.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
import math
import os
from random import Random
import sys
import time
from typing import Any, NamedTuple

from swarm_testing.node_probe import NodeProbe
from swarm_testing.packet_filter import Loopback, announcements, count_packets, counted

from bench.radio_hosts import SHARED, Link, client_on, leader_of, swarm_up
from bench.rows import percentile
from swarm_consensus.msg import Belief

SETTLE_S = 3
# Divisible by each DDS announcement period (1 to 4 s), so that only whole periods are counted.
IDLE_S = 12
WRITES = 100
BELIEF_HZ = 5


class Traffic(NamedTuple):
    """Swarm-wide traffic per second: the total, and the part due to DDS announcements."""

    packets: float
    size: float
    dds_packets: float
    dds_size: float


class Put(NamedTuple):
    """Packets and bytes above idle for one write at the leader, and its median latency."""

    packets: float
    size: float
    p50_ms: float


def without_subjects(link: Link, robots: int, write: bool) -> tuple[Traffic, Put | None]:
    """Measure an idle swarm, and then its writes if `write` is set."""
    with _fleet(link, robots) as (hosts, leader):
        idle = _traffic(hosts)
        if not write:
            return idle, None
        with client_on(hosts, 0, leader) as call:
            call(timed_puts, 10)
            # Wait for the client's discovery, and include its announcements in the baseline.
            time.sleep(SETTLE_S)
            base = _traffic(hosts)
            before, began = counted(hosts, 0), time.monotonic()
            times = call(timed_puts, WRITES)
            after, seconds = counted(hosts, 0), time.monotonic() - began
    packets, size = ((after[at] - before[at] - base[at] * seconds) / WRITES for at in (0, 1))
    return idle, Put(packets, size, percentile(times, 50) * 1e3)


def with_subject(link: Link, robots: int) -> tuple[Traffic, Traffic]:
    """Measure a swarm with one committed subject: idle, and while every robot has beliefs."""
    sign = {'labels': ['stop', 'yield', 'go'], 'correlation': 0, 'confidence': 0.8}
    with _fleet(link, robots, subjects={'sign': sign}) as (hosts, leader):
        idle = _traffic(hosts)
        with client_on(hosts, 0, leader) as call:
            return idle, call(_believe, robots, hosts.names)


@contextmanager
def _fleet(link: Link, robots: int, **sections: Any) -> Iterator[tuple[Loopback, str]]:
    print(f'  {robots} robots', *sections, file=sys.stderr)
    hosts = Loopback()
    with swarm_up(hosts, link, robots=robots, **sections):
        with client_on(hosts, 0, 'robot_1') as call:
            leader = call(leader_of, robots)
        graph_domain = int(os.environ.get('ROS_DOMAIN_ID') or 0)
        count_packets(hosts, 0, without_domain=None if link == SHARED else graph_domain)
        yield hosts, leader


def _traffic(hosts: Loopback, spend: Callable[[int], None] = time.sleep) -> Traffic:
    spend(SETTLE_S)
    before, began = (*announcements(hosts, 0), *counted(hosts, 0)), time.monotonic()
    spend(IDLE_S)
    after, seconds = (*announcements(hosts, 0), *counted(hosts, 0)), time.monotonic() - began
    rates = [(now - then) / seconds for now, then in zip(after, before, strict=True)]
    return Traffic(*rates[2:], *rates[:2])


async def timed_puts(client: Any, count: int, pause_s: float = 0.03) -> list[float]:
    """Write keys one after another, and return the latency of each in seconds."""
    times = []
    for number in range(count):
        began = time.monotonic()
        if not (change := await client.put(f'key{number}', b'x' * 100, timeout=20)):
            raise RuntimeError(f'a write failed: {change}')
        times.append(time.monotonic() - began)
        await asyncio.sleep(pause_s)
    return times


async def _believe(client: Any, robots: int, namespaces: list[str]) -> Traffic:
    hosts, random = Loopback(), Random(1)
    hosts.names = namespaces
    with NodeProbe('/', 'beliefs') as probe:
        publishers = [probe.publisher(Belief, f'/robot_{n + 1}/belief') for n in range(robots)]
        for publisher in publishers:
            probe.wait_for_subscriber(publisher)

        def publish(seconds: int) -> None:
            began, rate = time.monotonic(), BELIEF_HZ * robots
            for number in range(seconds * rate):
                stop = random.uniform(0.7, 0.9)
                values = [math.log(stop), *[math.log((1 - stop) / 2)] * 2]
                belief = Belief(subject='sign', log_likelihood=values)
                belief.header.stamp = probe.node.get_clock().now().to_msg()
                publishers[number % robots].publish(belief)
                time.sleep(max(0.0, began + (number + 1) / rate - time.monotonic()))

        traffic = _traffic(hosts, publish)
    if (decision := await client.decide('sign', timeout=20)).choice != 'stop':
        raise RuntimeError(f'the beliefs led to no decision: {decision}')
    return traffic
