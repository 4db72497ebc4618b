"""
Decisions while a program without the right floods the leader, beside the same without a flood.

Three robots and the program each have a network namespace. Quiet periods and floods alternate, so
that a change in the machine's load affects both. Needs root.
"""

from __future__ import annotations

from collections import defaultdict
from pathlib import Path
import tempfile
import time
from typing import Any

from swarm_testing import guarded_swarm as guarded
from swarm_testing.keyed_swarm import OBSERVER
from swarm_testing.namespaces import Namespaces

from bench.as_tested import process_group
from bench.rows import percentile, row

ROUNDS = 4
SPAN_S = 3
PER_SECOND = 1_000
# The flood begins this long before the measurement, and ends as long after it.
MARGIN_S = 0.5
RATIO_MAX = 3.0
QUIET = 'quiet'


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    result = []
    for link in ('private', 'zenoh'):
        p99 = {name: percentile(each, 99) * 1e3 for name, each in _latencies(link).items()}
        quiet = p99.pop(QUIET)
        for name, figure in p99.items():
            title = f'decision, p99, link {link}, {PER_SECOND} requests/s {name}'
            result.append(
                row(title, figure, 'ms', goal=RATIO_MAX * quiet, peer=QUIET, peer_value=quiet)
            )
    return result


def _latencies(link: str) -> dict[str, list[float]]:
    """Return the latencies of decisions in seconds, by kind of flood."""
    latencies: dict[str, list[float]] = defaultdict(list)
    with (
        Namespaces(guarded.HOSTS) as hosts,
        tempfile.TemporaryDirectory() as folder,
        process_group() as processes,
        guarded.guarded_swarm(hosts, processes, Path(folder), link) as swarm,
    ):
        swarm.inspector.revoke()
        intruder, requests = swarm.intruder, guarded.REQUESTS
        floods = {
            'without a key': ('repeat', intruder.ask_disguised(guarded.OTHER_KEY, requests)[1]),
            'with a revoked key': (
                'repeat',
                intruder.ask_disguised(guarded.REVOKED_KEY, requests)[1],
            ),
            "with an observer's key": ('flood', OBSERVER, requests),
        }
        swarm.inspector.decide(SPAN_S)
        for _ in range(ROUNDS):
            latencies[QUIET] += swarm.inspector.decide(SPAN_S)
            for name, flood in floods.items():
                count = round((SPAN_S + 2 * MARGIN_S) * PER_SECOND)
                running = intruder.begin(*flood, count, PER_SECOND)
                time.sleep(MARGIN_S)
                latencies[name] += swarm.inspector.decide(SPAN_S)
                running.result()
    return latencies
