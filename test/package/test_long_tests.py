"""The list of long tests names only existing tests and matches no others."""

from __future__ import annotations

from pathlib import Path

import pytest
from swarm_testing.long_tests import entries, pattern


def test_each_long_test_entry_names_an_existing_test(repository: Path) -> None:
    for entry in entries():
        file, _, test = entry.partition('::')
        name = test.partition('[')[0]
        source = (repository / file).read_text()
        assert name in ('', '*') or f'def {name}(' in source, entry


@pytest.mark.parametrize(
    ('test', 'is_long'),
    [
        ('a.py::test_any[1]', True),
        ('b.py::test_all', True),
        ('b.py::test_all[1]', True),
        ('b.py::test_all_others', False),
        ('b.py::test_one[1]', True),
        ('b.py::test_one[12]', False),
        ('c.py::test_any[built-x]', True),
        ('c.py::test_any[kept-x]', False),
    ],
)
def test_long_test_entry_matches_a_file_test_or_parameter_case(test: str, is_long: bool) -> None:
    listed = ['a.py', 'b.py::test_all', 'b.py::test_one[1]', 'c.py::*[built*]']
    assert bool(pattern(listed).match(test)) is is_long
