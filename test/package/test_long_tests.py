"""The list of long tests names only existing tests and matches no others."""

from __future__ import annotations

from pathlib import Path

import pytest
from swarm_testing.long_tests import SLICES, entries, is_long, pattern


def test_each_long_test_entry_names_an_existing_test(repository: Path) -> None:
    for entry in entries():
        file, _, test = entry.removeprefix('!').partition('::')
        name = test.partition('[')[0]
        source = (repository / file).read_text()
        assert name in ('', '*') or f'def {name}(' in source, entry


@pytest.mark.parametrize(
    ('test', 'matches'),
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
def test_long_test_entry_matches_a_file_test_or_parameter_case(test: str, matches: bool) -> None:
    listed = ['a.py', 'b.py::test_all', 'b.py::test_one[1]', 'c.py::*[built*]']
    assert bool(pattern(listed).match(test)) is matches


def test_each_long_test_runs_in_one_slice_and_an_excepted_test_in_all() -> None:
    files = [f'{number}.py' for number in range(3 * SLICES)]
    listed = ['!0.py::test_always', *files]
    slices = [is_long(listed, number) for number in range(1000, 1000 + SLICES)]
    for file in files:
        assert is_long(listed)(f'{file}::test')
        assert sum(not long(f'{file}::test') for long in slices) == 1
    assert not any(long('0.py::test_always') for long in (is_long(listed), *slices))


def test_each_feature_with_long_service_tests_has_one_that_always_runs() -> None:
    listed = [x for x in entries() if 'node/features/' in x and '[services' in x]
    always = {entry.split('/')[3] for entry in listed if entry.startswith('!')}
    assert always == {entry.split('/')[3] for entry in listed}
