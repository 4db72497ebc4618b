"""
Seeds for randomized tests: the first in `make test`, some more in `make test-all`, and the others
in `make soak`.

`SEED_BASE=n` starts at seed n, and `SEED_TIMES=n` runs n times as many seeds.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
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

    The first case has a tenth of the seeds, and at least one. The second case is marked `slow`,
    and the others `soak`. Each case is named after its first seed.

    :param groups: number of parts into which the seeds are cut; they can run in parallel.
    :param soak: extra factor for this test's seed count in a soak run.
    :param costly: mark the second case `soak` too.
    """
    if TIMES > 1:
        count *= soak
    else:
        count = max(min(count, groups), count // 2)
    size = -(-count // groups)
    quick = max(1, min(size, count // QUICK_DIVISOR))
    end = BASE + count * TIMES
    end_of_case = dict(pairwise(sorted({BASE + quick, *range(BASE, end, size), end})))
    later = list(end_of_case)[1:]
    slow = [] if costly else [pytest.param(first, marks=pytest.mark.slow) for first in later[:1]]
    cases = [pytest.param(BASE), *slow, *rest_in_soak(later[len(slow) :], kept=0)]

    def decorate(test: Callable[..., None]) -> Callable[..., None]:
        @pytest.mark.seeds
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


def rest_in_soak(cases: Iterable[object], kept: int = 1) -> list[object]:
    """
    Return cases for `parametrize` or a fixture's `params`, of which CI runs only the first `kept`.

    A tuple holds the values of several parameters.
    """
    cases = list(cases)
    rest = (case if isinstance(case, tuple) else (case,) for case in cases[kept:])
    return [*cases[:kept], *(pytest.param(*case, marks=pytest.mark.soak) for case in rest)]


def half_in_soak(chosen: Sequence[int]) -> list[object]:
    """Return fixed seeds for `parametrize`, with the second half marked `soak`."""
    return rest_in_soak(chosen, -(-len(chosen) // 2))
