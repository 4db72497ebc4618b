"""Tests of the `judges` section of swarm.yaml, which configures the language models."""

from __future__ import annotations

import pytest

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm

KEY = 'sk-secret'
SUBJECT = '{labels: [open, closed], deadline: 60 s, evidence_age_max: 30 s}'
JUDGE = 'subject: door, question: Is it open?, endpoint: "http://127.0.0.1:8080/v1"'


def judges(text: str, subject: str = SUBJECT) -> dict[str, dict[str, object]]:
    text = f'swarm: team\nsubjects:\n  door: {subject}\n  gate: {SUBJECT}\n{text}'
    specs = compose(parse_swarm(text, '/somewhere/swarm.yaml'))
    found = [spec for spec in specs if spec.executable == 'agent_node']
    assert all(spec.executable == 'agent_node' for spec in found)
    return {spec.full_name: dict(spec.parameters) for spec in found}


def test_robots_use_default_judges_unless_overridden() -> None:
    assert judges('robots: 2\n') == {}
    some = judges(
        f'judges: [{{{JUDGE}}}]\n'
        'robots:\n  - a\n  - {name: b, judges: {model: small}}\n  - {name: c, judges: []}\n'
        f'  - name: d\n    judges:\n      - {{{JUDGE}}}\n'
        f'      - {{{JUDGE.replace("door", "gate/3")}, name: porter}}\n'
    )
    assert list(some) == ['/a/agent_node', '/b/agent_node', '/d/agent_door', '/d/porter']
    assert some['/a/agent_node'] == {
        'robot': 'a',
        'labels': ['open', 'closed'],
        'subject': 'door',
        'question': 'Is it open?',
        'endpoint': 'http://127.0.0.1:8080/v1',
    }
    assert some['/b/agent_node']['model'] == 'small'


@pytest.mark.parametrize(
    ('judge', 'problem'),
    [
        ('subject: door', r'judges\[0\].question: missing'),
        (JUDGE.replace('door', 'dor'), 'not under `subjects`; did you mean "door"'),
        (f'{JUDGE}, labels: [a, b]', 'follows from `subjects'),
        (f'{JUDGE}, key_file: gone', 'there is no file'),
        (f'{JUDGE}, key_variable: {KEY}', 'not the key itself'),
        (f'{JUDGE}, api_key: {KEY}', 'unknown key'),
        (JUDGE.replace('//', f'//me:{KEY}@'), 'must have no user and password'),
        (f"{JUDGE}, request: '{{'", 'must be a JSON object'),
        (f'{JUDGE}, period: 30 s', 'evidence_age_max is 30 s, but .* every 30 s'),
        (f'{JUDGE}, name: consensus_node', 'name of the consensus node'),
    ],
)
def test_invalid_judge_config_is_rejected(judge: str, problem: str) -> None:
    with pytest.raises(SwarmFileError, match=problem) as error:
        judges(f'robots: 2\njudges: [{{{judge}}}]\n')
    assert KEY not in str(error.value)
    assert len(error.value.problems) == 1 or 'missing' in problem


def test_judge_answers_must_not_expire_before_next_query() -> None:
    text = f'robots: 2\njudges: [{{{JUDGE}}}]\n'
    for subject, problem in (
        (
            '{labels: [open, closed], level: fused, evidence_age_max: 0, expires_after: 1 s}',
            'expires_after is 1 s',
        ),
        ('{labels: [open, closed], evidence_age_max: 2 s}', 'evidence_age_max is 2 s'),
        ('{labels: [open, closed], level: agreed, agreed_faults: x}', 'unknown key'),
    ):
        with pytest.raises(SwarmFileError, match=problem):
            judges(text, subject)
    assert judges(text, '{labels: [open, closed], level: fused, quorum: 1, evidence_age_max: 0}')


def test_two_judges_for_one_subject_on_a_robot_are_rejected() -> None:
    twice = f'judges: [{{{JUDGE}}}, {{{JUDGE}, name: other}}]\n'
    with pytest.raises(SwarmFileError, match='only the newest belief of a robot counts'):
        judges(f'robots: 2\n{twice}')
