"""
Seeds for randomized tests: the first in `make test`, the others in `make test-all`, and more and
different ones in `make soak`.

`SEED_BASE=n` starts at seed n, and `SEED_TIMES=n` runs n times as many seeds.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import wraps
from itertools import pairwise
import os

import pytest

BASE = int(os.environ.get('SEED_BASE', '0'))
TIMES = int(os.environ.get('SEED_TIMES', '1'))
# One in this many seeds runs in `make test`.
QUICK_DIVISOR = 10


def seeds(
    count: int, *, groups: int = 4, soak: int = 1, costly: bool = False
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """
    Run a test with each of `count` seeds, or half as many in a regular test run.

    The first case has a tenth of the seeds, and at least one. The other cases are marked `slow`,
    and CI runs one of them in rotation. Each case is named after its first seed.

    :param groups: number of parts into which the seeds are cut; they can run in parallel.
    :param soak: extra factor for this test's seed count in a soak run.
    :param costly: mark the cases of the second half of the seeds `soak` instead of `slow`.
    """
    if TIMES > 1:
        count *= soak
    else:
        count = max(min(count, groups), count // 2)
    size = -(-count // groups)
    quick = max(1, min(size, count // QUICK_DIVISOR))
    end = BASE + count * TIMES
    end_of_case = dict(pairwise(sorted({BASE + quick, *range(BASE, end, size), end})))
    soak_from = BASE + count / 2 if costly else end
    cases = [pytest.param(BASE)] + [
        pytest.param(first, marks=pytest.mark.soak if first >= soak_from else pytest.mark.slow)
        for first in list(end_of_case)[1:]
    ]

    def decorate(test: Callable[..., None]) -> Callable[..., None]:
        @pytest.mark.seeds
        @pytest.mark.rotate(1, only='seed')
        @pytest.mark.parametrize('seed', cases)
        @wraps(test)
        def each(seed: int, **fixtures: object) -> None:
            for one in range(seed, end_of_case[seed]):
                try:
                    test(seed=one, **fixtures)
                except Exception as error:
                    error.add_note(f'seed {one}; it comes first with SEED_BASE={one}')
                    raise

        return each

    return decorate


def half_in_soak(chosen: Sequence[int]) -> list[object]:
    """Return fixed seeds for `parametrize`, with the second half marked `soak`."""
    kept = -(-len(chosen) // 2)
    return [*chosen[:kept], *(pytest.param(x, marks=pytest.mark.soak) for x in chosen[kept:])]
