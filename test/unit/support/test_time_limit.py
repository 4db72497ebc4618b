"""`--minutes` runs a sample of the files that depends on `SEED_BASE`."""

from types import SimpleNamespace

import pytest
from swarm_testing import time_limit
from swarm_testing.time_limit import TimeLimit

NAMES = [f'test_{file}.py::test_{test}' for file in range(8) for test in 'ab']


def order(monkeypatch, base):
    monkeypatch.setattr(time_limit, 'BASE', base)
    items = [SimpleNamespace(nodeid=name) for name in NAMES]
    TimeLimit(1).pytest_collection_modifyitems(items)
    return [item.nodeid for item in items]


def test_base_chooses_the_order_of_files_and_each_file_stays_whole(monkeypatch):
    first = order(monkeypatch, 1)
    assert first == order(monkeypatch, 1) != order(monkeypatch, 2)
    assert sorted(first) == NAMES
    assert [name.replace('test_a', 'test_b') for name in first[::2]] == first[1::2]


def test_tests_are_skipped_only_after_the_limit():
    TimeLimit(60).pytest_runtest_setup()
    with pytest.raises(pytest.skip.Exception, match='the time limit'):
        TimeLimit(-1).pytest_runtest_setup()
