"""
The cost of keys: commits in a swarm with keys, beside the same in a swarm without.

Both swarms have three processes and run at the same time. They are measured in turn, in short
pairs, so that a change in the machine's load affects both. A ratio is the median over the pairs.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import AsyncExitStack, contextmanager
from functools import partial
import statistics
from typing import Any

from bench import clusters
from bench.client import READY_S, find_leader, put, sequential_p50
from bench.rows import row
from bench.swarm_processes import loopback
from swarm_consensus.core.transport.dealing import deal
from swarm_consensus.core.transport.key_files import write_keys

PAIRS = 9
SPAN_S = 0.5
OUTSTANDING = 4_000
RATIO_MAX = 1.35
KEYED, PLAIN = ['keyed_1', 'keyed_2', 'keyed_3'], ['plain_1', 'plain_2', 'plain_3']

# Each pair has the figure with keys, then the figure without.
Pairs = list[list[float]]


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    with _swarms('memory') as swarms:
        own = [[each.measure(1, SPAN_S)['p50_ms'] for each in swarms] for _ in range(PAIRS)]
        rates = [[each.measure(OUTSTANDING, SPAN_S)['rate'] for each in swarms] for _ in range(3)]
    with _swarms('disk'):
        client = asyncio.run(_client_pairs())
    return [
        *_rows('commit in the leader, log in memory, p50', own, 'ms', 'lower', RATIO_MAX),
        *_rows("client's put, log on disk, p50", client, 'ms', 'lower', RATIO_MAX),
        *_rows(f'commits with {OUTSTANDING} outstanding', rates, '1/s', 'higher', None),
    ]


def _rows(
    name: str, pairs: Pairs, unit: str, better: str, goal: float | None
) -> list[dict[str, Any]]:
    keyed, plain = (statistics.median(figures) for figures in zip(*pairs, strict=True))
    ratio = statistics.median(first / second for first, second in pairs)
    return [
        row(f'keys: {name}', keyed, unit, better, peer='without keys', peer_value=plain),
        row(f'keys: {name}, with / without', ratio, 'times', better, goal),
    ]


@contextmanager
def _swarms(storage: str) -> Iterator[tuple[clusters.Cluster, clusters.Cluster]]:
    with loopback(robots=len(KEYED + PLAIN)) as folder:
        write_keys(folder / 'keys', deal('keyed', KEYED, 0))
        with (
            clusters.ours(storage, KEYED, swarm='keyed', keys_folder=str(folder / 'keys')) as keyed,
            clusters.ours(storage, PLAIN, swarm='plain') as plain,
        ):
            yield keyed, plain


async def _client_pairs() -> Pairs:
    from swarm_consensus.client.swarm_client import SwarmClient

    async with AsyncExitStack() as stack:
        clients = [
            await stack.enter_async_context(
                SwarmClient.connect(await find_leader(names), timeout=READY_S)
            )
            for names in (KEYED, PLAIN)
        ]
        return [
            [await sequential_p50(partial(put, client)) for client in clients] for _ in range(PAIRS)
        ]
