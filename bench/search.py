"""
The four-room search (`swarm sim`) with objects being moved, under several radio models.

The swarm is compared with a central node that has all observations, and with single robots. Each
figure is the mean over several seeds, which vary the rooms, objects and paths.
"""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, replace
import itertools
import statistics
import sys
from typing import Any

from bench.rows import row
from swarm_consensus.examples.demo.search.mission import Search, SearchOptions, SearchScore

SEEDS = (1, 2, 3, 4)
OBJECTS, MOVING = 8, 3
RADIOS = {
    'no loss': SearchOptions(),
    '10 % loss': SearchOptions(loss=0.1),
    '30 % loss': SearchOptions(loss=0.3),
    'split': SearchOptions(split=True),
}
PROCESSES = 2


@dataclass(frozen=True, slots=True)
class _Result:
    """Result of one search."""

    swarm: SearchScore
    central: SearchScore
    alone: tuple[SearchScore, ...]
    false: int
    seconds: float
    complete: bool
    agreeing: bool


def rows() -> list[dict[str, Any]]:
    """Run the searches and return the rows."""
    runs = list(itertools.product(RADIOS, SEEDS))
    results: dict[str, list[_Result]] = {name: [] for name in RADIOS}
    with ProcessPoolExecutor(PROCESSES) as pool:
        for (name, seed), result in zip(runs, pool.map(_search, runs), strict=True):
            print(f'  {name}, seed {seed}: {result}', file=sys.stderr, flush=True)
            results[name].append(result)
    return [figure for name, each in results.items() for figure in _figures(name, each)]


def _search(run: tuple[str, int]) -> _Result:
    name, seed = run
    options = replace(RADIOS[name], seed=seed, objects=OBJECTS, moving=MOVING)
    with Search(options) as search:
        outcome = search.run()
    return _Result(
        outcome.swarm,
        outcome.central,
        tuple(outcome.alone.values()),
        sum(not each.truth for each in outcome.things),
        outcome.seconds,
        outcome.complete and not outcome.contradictions,
        outcome.agreeing == options.robots,
    )


def _figures(name: str, results: Sequence[_Result]) -> list[dict[str, Any]]:
    def mean(scores: Sequence[SearchScore]) -> float:
        return statistics.mean(each.right for each in scores)

    central = mean([each.central for each in results])
    best = mean([max(each.alone, key=lambda score: score.right) for each in results])
    return [
        row(f'{name}, found and named by the swarm', mean([each.swarm for each in results]),
            f'of {OBJECTS}', 'higher', peer='a centre', peer_value=central),
        row(f'{name}, by the best single robot', best, f'of {OBJECTS}', 'higher'),
        row(f'{name}, by a single robot', mean([one for each in results for one in each.alone]),
            f'of {OBJECTS}', 'higher'),
        row(f'{name}, ghosts of the swarm', statistics.mean(each.false for each in results),
            'objects'),
        row(f'{name}, ended with one answer', sum(each.complete for each in results), 'searches',
            'higher', len(results)),
        row(f'{name}, ended with one map', sum(each.agreeing for each in results), 'searches',
            'higher', len(results)),
        row(f'{name}, time of the search', statistics.mean(each.seconds for each in results), 's'),
    ]  # fmt: skip
