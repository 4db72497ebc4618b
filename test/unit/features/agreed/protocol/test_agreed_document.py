"""Tests that the example rule in docs/agreed.md works as documented."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
import re
import sys

from ballot_cases import GOALS, doubles, numbers_of, settle
import pytest

from swarm_consensus.core.decide.fusion.entry_point import load_rule
from swarm_consensus.core.decide.values.rule_names import AGREED_RULES
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.radio.keys.dealing import deal
from swarm_consensus.core.radio.keys.key_files import write_keys
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.agreed.protocol.ballots import Ballot

RULE = 'team_rules.meeting:closest'


def blocks(repository: Path, language: str) -> list[str]:
    """Return the document's code blocks in a language, in order."""
    text = (repository / 'docs' / 'agreed.md').read_text()
    return re.findall(rf'```{language}\n(.*?)```', text, re.DOTALL)


@pytest.fixture
def example(repository: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    (tmp_path / 'team_rules').mkdir()
    (tmp_path / 'team_rules' / 'meeting.py').write_text(*blocks(repository, 'python'))
    monkeypatch.syspath_prepend(tmp_path)
    load_rule.cache_clear()
    yield
    load_rule.cache_clear()
    for name in ('team_rules', 'team_rules.meeting'):
        sys.modules.pop(name, None)


LIES = (
    doubles(1e308, -1e308),
    doubles(float('nan'), 0.0),
    doubles(float('inf'), 0.0),
    doubles(3.0, 3.0),
    b'here',
    b'',
)


@pytest.mark.usefixtures('example')
@pytest.mark.parametrize('lie', LIES)
@pytest.mark.parametrize('place', range(5))
def test_documented_rule_picks_an_honest_meeting_point(lie: bytes, place: int) -> None:
    honest = [(1.0, 1.0), (1.1, 1.0), (1.0, 1.2), (0.9, 1.0)]
    cast: list[Ballot | None] = [Ballot(value=doubles(*where)) for where in honest]
    cast.insert(place, Ballot(value=lie, choice='trap'))
    outcome = settle(replace(GOALS, fusion=RULE, quorum=4), cast, faults=1)
    assert (outcome.status, outcome.choice) == (Status.DECIDED, 'meet')
    assert numbers_of(outcome.value) in honest


@pytest.mark.usefixtures('example')
def test_documented_rule_is_undecided_with_too_few_ballots() -> None:
    cast: list[Ballot | None] = [Ballot(value=doubles(1.0, 1.0))] * 3
    outcome = settle(replace(GOALS, fusion=RULE, quorum=3), cast, faults=1)
    assert outcome.reason == f"the rule '{RULE}' decided nothing"


def test_documented_settings_are_valid(repository: Path, tmp_path: Path) -> None:
    file = tmp_path / 'swarm.yaml'
    whole, subjects = blocks(repository, 'yaml')
    names = [f'robot_{number + 1}' for number in range(4)]
    write_keys(tmp_path / 'keys', deal('search_team', names, 1))
    assert parse_swarm(whole, file).subjects['sign']['fusion'] == 'median'
    swarm = parse_swarm('swarm: team\nrobots: 7\n' + subjects, file)
    assert swarm.subjects['meeting_point']['fusion'] == RULE


def test_document_names_every_rule(repository: Path) -> None:
    text = (repository / 'docs' / 'agreed.md').read_text()
    assert [rule for rule in AGREED_RULES if f'| `{rule}`' not in text] == []
