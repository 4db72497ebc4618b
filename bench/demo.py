"""
Slow decisions in `swarm demo` after the leader is killed, until the demo ends.

One is expected: the decision that waits for the election. A sign that misses the policy's
confidence also waits, until its deadline; the second row leaves those out.
"""

from __future__ import annotations

from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from statistics import median
import tempfile
from typing import Any

from bench.rows import row

# The same as in `make demo`, because the count of slow decisions grows with it.
SIGNS = 200


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    # The demo configures DDS for its process, so each round gets a new one.
    with ProcessPoolExecutor(1, get_context('spawn'), max_tasks_per_child=1) as pool:
        slow, confident, longest = zip(*pool.map(_round, range(1, rounds + 1)), strict=True)
    return [
        row(
            'make demo: decisions over 100 ms after the leader is killed', median(slow), '', goal=1
        ),
        row('make demo: the same without unclear signs', median(confident), ''),
        row('make demo: longest decision after the leader is killed', median(longest), 's'),
    ]


def _round(seed: int) -> tuple[int, int, float]:
    from swarm_consensus.examples.demo.show import SLOW_S, DemoOptions, perform

    with tempfile.TemporaryDirectory(prefix='swarm_bench_') as folder:
        options = DemoOptions(robots=5, signs=SIGNS, pace=0.1, seed=seed, output=Path(folder))
        outcome = perform(options, lambda _line: None, lambda _moment: None)
    if outcome.faults:
        raise RuntimeError(f'the demo failed: {"; ".join(outcome.faults)}')
    assert outcome.killed is not None
    after_kill = outcome.score.signs[outcome.killed[0] :]
    unclear = sum(sign.latency > SLOW_S and sign.confidence is None for sign in after_kill)
    return outcome.slow_after_kill, outcome.slow_after_kill - unclear, outcome.failover
