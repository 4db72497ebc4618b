"""
Measures each system in turn, at each rate of packet loss.

Each member has a network namespace, whose kernel drops incoming packets at random. Every round
starts new clusters. Only one runs at a time: on two cores, they would delay each other. The
percentiles are those of the writes of all rounds.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from itertools import product
import sys
from typing import Any

from swarm_testing.namespaces import Hosts, Namespaces
from swarm_testing.packet_filter import lose

from bench.etcd_cluster import MEMBERS, missing
from bench.load import VALUE
from bench.lossy_write import peers
from bench.lossy_write.writes import TIMEOUT_S, Writer, time_writes
from bench.radio import require_namespaces
from bench.radio_hosts import client_on, leader_of, swarm_up
from bench.rows import percentile, point, row

OURS = 'this package'
LOSS_PERCENT = (0, 2, 10, 30)
RANKS = (50, 95, 99)
ROUNDS = 3
WRITES = 350
# Writes that are discarded after each change of the loss rate.
WARM_UP_WRITES = 60


def rows(rounds: int = ROUNDS) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    require_namespaces()
    if reason := missing():
        sys.exit(reason)
    samples: dict[tuple[str, int], list[float]] = defaultdict(list)
    systems = {
        OURS: _swarm,
        'etcd': partial(peers.etcd, tuned=False),
        'etcd, tuned': partial(peers.etcd, tuned=True),
        'PySyncObj, tuned': peers.pysyncobj,
    }
    for number, system in product(range(rounds), systems):
        print(f'  round {number + 1} of {rounds}: {system}', file=sys.stderr)
        hosts = Namespaces(MEMBERS)
        with systems[system](hosts) as writer:
            for loss in LOSS_PERCENT:
                samples[system, loss] += _measure(hosts, writer, loss)
    return list(summary(samples))


def summary(samples: Mapping[tuple[str, int], Sequence[float]]) -> Iterator[dict[str, Any]]:
    """Yield the rows for the seconds of the writes, given by system and loss."""
    for (system, loss), took_s in samples.items():
        for rank in RANKS:
            yield point(f'{system}, p{rank}', loss, '% loss', 1e3 * percentile(took_s, rank), 'ms')
        failed = 100 * took_s.count(TIMEOUT_S) / len(took_s)
        yield point(f'{system}, failed', loss, '% loss', failed, '%')
    to_etcd = percentile(samples[OURS, 0], 50) / percentile(samples['etcd', 0], 50)
    yield row('write on a follower, p50, against etcd', to_etcd, 'times', goal=1.6)
    to_clean = percentile(samples[OURS, 2], 95) / percentile(samples[OURS, 0], 95)
    yield row('write on a follower, p95 at 2 % loss, against no loss', to_clean, 'times', goal=1.3)


def _measure(hosts: Hosts, writer: Writer, loss: int) -> list[float]:
    """Set the loss in per cent, and return the seconds of each write."""
    for host in range(hosts.count):
        lose(hosts, host, loss)
    return writer(WARM_UP_WRITES + WRITES)[WARM_UP_WRITES:]


@contextmanager
def _swarm(hosts: Hosts) -> Iterator[Writer]:
    """Create the hosts, run a swarm with default settings, and yield a writer on a follower."""
    with swarm_up(hosts, robots=hosts.count):
        for host in range(hosts.count):
            robot = f'robot_{host + 1}'
            with client_on(hosts, host, robot) as call:
                if call(leader_of, hosts.count) != robot:
                    yield partial(call, _write_to_swarm)
                    return


async def _write_to_swarm(client: Any, count: int) -> list[float]:
    async def write(key: str) -> bool:
        return (await client.put(key, VALUE, timeout=TIMEOUT_S)).done

    return await time_writes(write, count)
