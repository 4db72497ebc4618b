"""The helpers that tie a finding or a command of the README to the test that runs it."""

from __future__ import annotations

from pathlib import Path

import pytest
from swarm_testing import finding_codes, readme
from swarm_testing.declarations import passed_to

from swarm_consensus.core.health.finding import Finding
from swarm_consensus.core.health.finding_kinds import NO_QUORUM

MODULE = """
@pytest.mark.slow
@produces('a', 'b')
def test_slow():
    assert 'named' not in codes  # produces('comment')

@pytest.mark.soak
@produces('soak')
def test_long(): ...
"""


def test_only_calls_in_regular_tests_count(tmp_path: Path) -> None:
    file = tmp_path / 'test_module.py'
    file.write_text(MODULE)
    assert passed_to(finding_codes.produces, tmp_path) == {'a', 'b'}
    file.write_text(f'pytestmark = [pytest.mark.soak]{MODULE}')
    assert not passed_to(finding_codes.produces, tmp_path)


def test_finding_that_a_test_constructs_is_not_produced() -> None:
    with pytest.raises(AssertionError, match='no-quorum'), finding_codes.produces('no-quorum'):
        Finding('no-quorum', 'text')
        NO_QUORUM.finding('text')


def test_command_that_the_readme_lacks_is_refused() -> None:
    with pytest.raises(AssertionError, match='does not show'):
        readme.readme_command('make coffee')
