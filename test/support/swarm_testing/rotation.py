"""
A pytest plugin that lets costly tests take turns, so that all test files fit into one run of CI.

`--rotation N` chooses the tests, and consecutive numbers go through all. Without it, all run.

- `rotate(count)` runs only `count` cases of a test. With `only='name'`, only that parameter
  rotates, and all values of the others run.
- `every_third_run` runs a test for one number in three.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator
from pathlib import Path
import zlib

import pytest

PERIOD = 3
# Seed of the hash of file names, chosen so that all rotations take about the same time.
SALT = 6


def chosen(cases: int, count: int, turn: int) -> set[int]:
    """Return the positions of `count` cases. They lie far apart, since neighbours are alike."""
    return {(turn + step * cases // count) % cases for step in range(count)}


def _function_of(case: pytest.Item) -> str:
    return case.nodeid.partition('[')[0]


def _group_of(case: pytest.Item) -> Hashable:
    """Return a key that is equal for the cases that take turns."""
    only = case.get_closest_marker('rotate').kwargs.get('only')
    if only is None:
        return _function_of(case)
    # Values need not be hashable, but cases share them.
    others = (id(value) for name, value in case.callspec.params.items() if name != only)
    return _function_of(case), *others


class Rotation:
    """Deselects the tests whose turn it is not."""

    def __init__(self, number: int) -> None:
        self._number = number

    def pytest_report_header(self) -> str:
        return f'rotation: {self._number}'

    # Last, so that the choice is among the cases that `-m` and `-k` have left.
    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(
        self, config: pytest.Config, items: list[pytest.Item]
    ) -> None:
        left_out = {*self._functions_left_out(items), *self._cases_left_out(items)}
        config.hook.pytest_deselected(items=list(left_out))
        items[:] = [item for item in items if item not in left_out]

    def _turn(self, file: Path) -> int:
        # Files differ, so that one run meets all releases and links. The tests of one file do not,
        # so that they can share a parametrized fixture.
        return self._number + zlib.crc32(file.name.encode(), SALT)

    def _functions_left_out(self, items: list[pytest.Item]) -> Iterator[pytest.Item]:
        positions_in: dict[Path, dict[str, int]] = defaultdict(dict)
        for item in items:
            if item.get_closest_marker('every_third_run'):
                positions = positions_in[item.path]
                position = positions.setdefault(_function_of(item), len(positions))
                if (self._turn(item.path) + position) % PERIOD:
                    yield item

    def _cases_left_out(self, items: list[pytest.Item]) -> Iterator[pytest.Item]:
        groups: dict[Hashable, list[pytest.Item]] = defaultdict(list)
        for item in items:
            if item.get_closest_marker('rotate'):
                groups[_group_of(item)].append(item)
        for cases in groups.values():
            first = cases[0]
            (count,) = first.get_closest_marker('rotate').args
            if count < 1:
                raise pytest.UsageError(f'{first.nodeid}: rotate() must keep at least one case')
            turn = self._turn(first.path)
            if first.get_closest_marker('every_third_run'):
                # Otherwise a test with three cases would always get the same one.
                turn //= PERIOD
            kept = chosen(len(cases), count, turn)
            yield from (case for position, case in enumerate(cases) if position not in kept)
