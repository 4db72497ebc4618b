"""
Accuracy of single robots, the swarm and a central computer in the scenario of `make demo`.

Five robot processes read handwritten digits through poor cameras. The leader is killed half-way,
and started again after three quarters. The central computer fuses the beliefs of the running
robots.
"""

from __future__ import annotations

from pathlib import Path
import sys
import tempfile
from typing import Any

from bench.rows import row
from swarm_consensus.examples.demo.score import share, wilson
from swarm_consensus.examples.demo.show import DemoOptions, perform

ROBOTS = 5
SIGNS = 130


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows, each with its count of signs and 95 % confidence interval."""
    with tempfile.TemporaryDirectory(prefix='swarm_bench_') as folder:
        options = DemoOptions(ROBOTS, rounds * SIGNS, pace=0.0, seed=1, output=Path(folder))
        outcome = perform(options, lambda line: print(line, file=sys.stderr), lambda _: None)
    if outcome.faults:
        raise RuntimeError('; '.join(outcome.faults))
    score = outcome.score
    counts = {f'{robot} alone': score.robot(robot) for robot in score.robots}
    counts |= {'central computer': score.central, 'swarm': score.swarm}
    return [
        row(name, 100 * share(each), '%', 'higher')
        | {'signs': each[1], 'interval': [100 * bound for bound in wilson(each)]}
        for name, each in counts.items()
    ]
