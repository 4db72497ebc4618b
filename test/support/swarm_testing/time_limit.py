"""
A pytest plugin that runs a sample of the tests: `--minutes N` starts none after that time.

The files are shuffled by `SEED_BASE`, so that another base gives another sample.
"""

from __future__ import annotations

from random import Random
import time

import pytest

from swarm_testing.seeds import BASE


class TimeLimit:
    """Shuffles the test files, and skips the tests that would start too late."""

    def __init__(self, minutes: float) -> None:
        self._minutes = minutes
        self._end_s = time.monotonic() + 60 * minutes

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        # The sort is stable, so the tests of a file keep their order and share their fixtures.
        items.sort(key=lambda item: Random(f'{BASE} {item.nodeid.partition("::")[0]}').random())

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        if time.monotonic() > self._end_s:
            pytest.skip(f'the time limit of {self._minutes:g} minutes is over')
