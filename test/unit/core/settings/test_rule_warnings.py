"""A rule about grants, confirmation or privacy that probably matches nothing gets a warning."""

from __future__ import annotations

from pathlib import Path

import pytest

from swarm_consensus.cli.main import main
from swarm_consensus.core.settings.swarm_checks import rule_warnings
from swarm_consensus.core.settings.swarm_file import parse_swarm

HEAD = """\
swarm: team
robots: 2
consensus: {memory: true, missions: ["fleet.jobs:patrol", "tidy=fleet.jobs:clean"]}
subjects: {speed: {}, door/front: {}}
"""


def warnings(text: str) -> list[str]:
    return rule_warnings(parse_swarm(text, '/somewhere/swarm.yaml'))


@pytest.mark.parametrize(
    ('rule', 'words'),
    [
        ('memories: {notes: {shared: false}}', 'kind "note"; did you mean that?'),
        ('memories: {Objects: {keep: 1 h}}', 'kind "object"'),
        ('memories: {taks: {shared: false}}', 'kind "task"'),
        ('memories: {note: {keep: 1 h}, Note: {keep: 2 h}}', 'the same kind as "note"'),
        ('memories: {note: {}}', 'has no rule'),
        ('memories: {note: {shared_with: []}}', 'which means all'),
        ('memories: {note: {private_area: [0, 0, 0, 3]}}', 'has no area'),
        ('agents: {confirm: ["propose:sped"]}', 'did you mean "propose:speed"?'),
        ('agents: {confirm: ["propose:sped/left"]}', 'did you mean "propose:speed/left"?'),
        ('agents: {confirm: ["propose:door/frnt"]}', 'did you mean "propose:door/front"?'),
        ('agents: {confirm: ["propose:speed,mode"]}', 'one rule for each name'),
        ('agents: {grants: ["propose:Speed"]}', 'did you mean "propose:speed"?'),
        ('agents: {grants: ["propose: speed"]}', 'did you mean "propose:speed"?'),
        ('agents: {grants: ["add_task:clean/*"]}', 'did you mean "add_task:clean"?'),
        ('agents: {grants: ["remember:object"]}', 'needs "write_history" too under `grants`'),
        ('agents: {grants: ["add_task:"]}', 'did you mean "add_task"?'),
        ('agents: {confirm: ["remember:notes"]}', 'did you mean "remember:note"?'),
        ('agents: {confirm: ["begin_mission:patrl"]}', 'did you mean "patrol"?'),
        ('agents: {confirm: ["begin_mission:clean"]}', 'there are patrol, tidy'),
    ],
)
def test_suspicious_rule_warns_with_likely_meaning(rule: str, words: str) -> None:
    (warning,) = warnings(HEAD + rule)
    assert words in warning


def test_remember_grant_without_memory_causes_warning() -> None:
    text = HEAD.replace('memory: true', 'memory: false') + 'agents: {grants: [remember]}'
    (warning,) = warnings(text)
    assert 'has no effect without' in warning


def test_correct_rules_get_no_warning() -> None:
    rules = """\
memories: {Note: {shared: false}, complaint: {shared: false}, object: {private_area: [0, 0, 4, 3]}}
agents:
  grants: [propose, "propose:speed/left", "propose:door", "propose:mode", "remember:complaint"]
  confirm: ["begin_mission:patrol", "begin_mission:tidy", "add_task:clean", stop_robots]
"""
    assert warnings(HEAD + rules) == []


def test_check_prints_warnings_and_the_kinds_that_it_cannot_verify(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / 'swarm.yaml'
    file.write_text(
        'swarm: a\nrobots: 2\nconsensus: {memory: true}\n'
        'memories: {notes: {shared: false}, complaint: {shared: false}, task: {keep: 1 h}}\n'
    )
    assert main(['check', str(file)]) == 0
    said = capsys.readouterr()
    assert 'swarm.yaml: warning: memories.notes' in said.err
    assert 'only if your programs use these kinds: notes, complaint\n' in said.out
