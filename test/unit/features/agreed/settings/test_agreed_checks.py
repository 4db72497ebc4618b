"""
Tests of valid swarm.yaml settings for level `agreed`; see test_swarm_file_errors for the rest.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from swarm_consensus.core.decide.values.rule_names import AGREED_RULES
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm import Swarm
from swarm_consensus.core.settings.swarm_checks import doubtful_settings
from swarm_consensus.core.settings.swarm_file import parse_swarm


def read(
    policy: str = '', consensus: str = '', robots: str = '4', labels: str = '[stop, go]'
) -> Swarm:
    content = (
        f'swarm: team\nrobots: {robots}\nconsensus: {{{consensus}}}\n'
        f'subjects:\n  sign: {{labels: {labels}, level: agreed, {policy}}}\n'
    )
    return parse_swarm(content, Path('/somewhere/swarm.yaml'))


@pytest.mark.parametrize('rule', [*AGREED_RULES, 'my_rules:nearest', 'a.b_2.c:Rules.nearest'])
def test_every_agreed_fusion_rule_is_accepted(rule: str) -> None:
    assert read(f'fusion: "{rule}"').subjects['sign']['fusion'] == rule


@pytest.mark.parametrize('rule', ['plurality', 'median', 'trimmed_mean', 'my_rules:nearest'])
def test_label_free_rules_are_accepted_without_labels(rule: str) -> None:
    assert read(f'fusion: "{rule}"', labels='[]').subjects['sign']['fusion'] == rule


@pytest.mark.parametrize(
    ('consensus', 'robots'),
    [
        ('agreed_faults: byzantine', '4'),
        ('agreed_faults: byzantine, agreed_faults_max: 1', '4'),
        ('agreed_faults: byzantine, agreed_faults_max: 0', '3'),
        ('agreed_faults: byzantine', '1'),
        ('agreed_faults: crash, agreed_faults_max: 1', '3'),
        ('agreed_faults: crash', '2'),
        ('agreed_faults_max: 1', '3'),
        ('', '256'),
    ],
)
def test_tolerable_fault_counts_are_accepted(consensus: str, robots: str) -> None:
    assert read(consensus=consensus, robots=robots).robots


def test_support_equal_to_robot_count_is_accepted() -> None:
    assert read('support: 4').subjects['sign']['support'] == 4


def test_per_robot_settings_equal_to_swarm_settings_are_accepted() -> None:
    robots = '[a, b, {name: c, consensus: {agreed_faults_max: 0, agreed_window: 4}}]'
    assert read(consensus='agreed_faults_max: 0', robots=robots).robots


def with_keys(consensus: str = '', robots: str = '3', level: str = 'agreed') -> Swarm:
    content = (
        f'swarm: team\nrobots: {robots}\nconsensus: {{{consensus}}}\nkeys: {{folder: keys}}\n'
        f'subjects:\n  sign: {{labels: [stop, go], level: {level}}}\n'
    )
    return parse_swarm(content, Path('/somewhere/swarm.yaml'))


@pytest.mark.parametrize(
    ('consensus', 'line', 'said'),
    [
        (
            '',
            4,
            'consensus.agreed_faults is auto, which means byzantine if the swarm has keys, but 3',
        ),
        ('agreed_faults_max: 1', 3, 'consensus.agreed_faults_max is 1, but '),
        ('agreed_faults: auto', 3, 'consensus.agreed_faults is auto, which means byzantine if '),
    ],
)
def test_keys_enable_byzantine_fault_bound_check(consensus: str, line: int, said: str) -> None:
    with pytest.raises(SwarmFileError) as caught:
        with_keys(consensus)
    assert {problem.line for problem in caught.value.problems} == {line}
    assert caught.value.problems[0].message.startswith(said)


def test_keys_need_no_extra_robots_without_byzantine_agreement() -> None:
    assert with_keys(level='committed').keys_folder == '/somewhere/keys'
    assert with_keys('agreed_faults: crash').robots
    assert with_keys(robots='4').robots


def test_swarm_beyond_the_intended_size_gets_a_warning() -> None:
    assert doubtful_settings(read(robots='20')) == []
    (warning,) = doubtful_settings(read(robots='21'))
    assert warning.startswith('subjects.sign.level: `agreed` is meant for up to 20 robots')
