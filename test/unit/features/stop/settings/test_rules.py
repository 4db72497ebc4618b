"""Tests of `rules` in swarm.yaml: the nodes that they start, and the rules that are refused."""

from __future__ import annotations

import pytest

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.stop.checks import SCHEMA
from swarm_consensus.features.stop.protocol.rule import AnswerRule
from swarm_consensus.features.stop.settings import decode_rules

FILE = """
swarm: team
robots: {robots}
subjects:
  crossing: {{detect: person, zone: [[4, 1], [7, 1], [7, 3]]}}
  door: {{labels: [open, closed]}}
  level: {{numbers: [x], tolerance: 1}}
  mode: {{}}
inference: [{{model: package://swarm_consensus/models/object_detector.onnx}}]
rules: {{{rules}}}
"""


def swarm_with(rules, robots='[a]'):
    return parse_swarm(FILE.format(rules=rules, robots=robots), '/somewhere/swarm.yaml')


def rules_by_node(swarm):
    specs = [each for each in compose(swarm) if 'rules' in each.parameters]
    return {each.full_name: decode_rules(each.parameters['rules']) for each in specs}


def test_speed_turns_on_the_gate_of_each_robot_that_moves():
    robots = '[a, {name: b, velocity_gate: {enabled: no}}, {name: c, consensus: {stationary: yes}}]'
    swarm = swarm_with('crossing: {unless: absent, speed: 0.2, within: 150 cm}', robots)
    rule = AnswerRule('crossing', 'absent', 0.2, 0.2, (4.0, 1.0, 7.0, 1.0, 7.0, 3.0), 1.5)
    assert rules_by_node(swarm) == {'/a/velocity_gate': (rule,)}
    what, warning = SCHEMA.summary(swarm)
    assert 'slow to 0.2 m/s within 1.5 m' in what and warning.endswith('slows or holds b')


def test_topic_alone_needs_no_gate():
    swarm = swarm_with('door/front: {unless: open, topic: lock}')
    assert rules_by_node(swarm) == {
        '/a/rule_topics': (AnswerRule('door/front', 'open', topic='lock'),)
    }
    assert swarm.robots[0].gate is None


def test_answer_that_cannot_be_checked_is_reported():
    (warning,) = SCHEMA.summary(swarm_with('mode: {unless: go, topic: lock}'))
    assert 'cannot be checked' in warning


@pytest.mark.parametrize(
    ('rules', 'error'),
    [
        ('crosing: {unless: absent, speed: 0}', 'unknown subject; did you mean "crossing"'),
        ('crossing: {unless: free, speed: 0}', 'no answer of crossing; it has absent, present'),
        ('crossing: {speed: 0}', 'unless: missing'),
        ('level: {unless: low, speed: 0}', 'not `numbers`'),
        ('door: {unless: open}', 'needs a `speed`'),
        ('door: {unless: open, speed: 0, within: 1}', 'needs a subject with a `zone`'),
        ('door: {unless: open, speed: 0.01}', 'at least 0.1 m/s'),
        ('door: {unless: open, topic: x, unanswered: 1}', 'no effect without `speed`'),
        ('door: {unless: open, topic: /x}', 'must not begin with'),
        ('door: {unless: open, topic: a b}', 'rules.door.topic'),
        ('door: {unless: open, topic: x}, door/b: {unless: open, topic: x}', 'already the topic'),
    ],
)
def test_invalid_rule_is_refused(rules, error):
    with pytest.raises(SwarmFileError, match=error) as caught:
        swarm_with(rules)
    assert len(caught.value.problems) == 1


def test_speed_without_any_gate_is_refused():
    with pytest.raises(SwarmFileError, match='cannot act'):
        swarm_with('door: {unless: open, speed: 0}', '[{name: a, velocity_gate: {enabled: no}}]')
