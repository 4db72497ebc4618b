"""
Seeds for randomized tests: a few in every run, and more and different ones in `make soak`.

`SEED_BASE=n` starts at seed n, and `SEED_TIMES=n` runs n times as many seeds.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
import os

import pytest

BASE = int(os.environ.get('SEED_BASE', '0'))
TIMES = int(os.environ.get('SEED_TIMES', '1'))


def seeds(
    count: int, *, groups: int = 4, soak: int = 1
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """
    Run a test with each of `count` seeds, or half as many in a regular test run.

    :param groups: number of test cases, each named after its first seed; they can run in parallel.
    :param soak: extra factor for this test's seed count in a soak run.
    """
    if TIMES > 1:
        count *= soak
    else:
        count = max(min(count, groups), count // 2)
    size = -(-count // groups)

    def decorate(test: Callable[..., None]) -> Callable[..., None]:
        @pytest.mark.seeds
        @pytest.mark.parametrize('seed', range(BASE, BASE + count * TIMES, size))
        @wraps(test)
        def each(seed: int, **fixtures: object) -> None:
            for one in range(seed, min(seed + size, BASE + count * TIMES)):
                try:
                    test(seed=one, **fixtures)
                except Exception as error:
                    error.add_note(f'seed {one}; it comes first with SEED_BASE={one}')
                    raise

        return each

    return decorate
