"""The section `measurements` of swarm.yaml."""

from __future__ import annotations

import pytest
from swarm_testing.commands import swarm

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.airtime_estimate import estimate_airtime

HEAD = """
swarm: tanks
robots: [a, {name: b, measurements: {rate_max: 2}}]
subjects:
  level: {numbers: [height], tolerance: 0.1, revise: on_change}
  sign: {labels: [stop, go]}
  note: {}
  own: {numbers: [x], tolerance: 1, frame: odom}
measurements:
"""
ENTRY = 'subject: level, topic: range, fields: range, deviation: 0.02'


def test_each_robot_gets_a_node_with_the_numbers_and_its_overrides(tmp_path):
    parsed = parse_swarm(f'{HEAD}  - {{{ENTRY}}}', tmp_path / 'swarm.yaml')
    nodes = [spec.parameters for spec in compose(parsed) if spec.executable == 'measurement_node']
    found = [(node['robot'], node['numbers'], node.get('rate_max')) for node in nodes]
    assert found == [('a', ['height'], None), ('b', ['height'], 2.0)]
    assert estimate_airtime(parsed).costliest == 'level'


@pytest.mark.parametrize(
    ('old', 'new', 'cause'),
    [
        ('level', 'levl', 'not under `subjects`; did you mean "level"'),
        ('level', 'sign', 'deviation is for numbers'),
        ('level', 'note', 'subjects.note needs `numbers` or `labels`'),
        (ENTRY, 'subject: sign, topic: words', 'accuracy must be the share'),
        ('deviation: 0.02', 'accuracy: 0.9', 'accuracy is for labels'),
        ('level', 'own', 'must be one that the robots share'),
        ('topic: range, ', '', 'topic: missing'),
        ('topic: range', 'topic: 1 a', 'Invalid topic name'),
        ('fields: range', 'fields: [a, b]', 'one field for each of [height]'),
        ('fields: range', 'fields: a..b', 'write a field as'),
        ('0.02', '0', 'deviation'),
        ('0.02', '[1, 2]', 'deviation has 2 items for 1 numbers'),
        ('deviation: 0.02', 'deviation_fields: a, variance_fields: b', 'leave one out'),
        ('0.02', f'0.02}}\n  - {{name: second, {ENTRY}', 'at the same robot already'),
    ],
)
def test_check_names_the_mistake(tmp_path, old, new, cause):
    file = tmp_path / 'swarm.yaml'
    file.write_text(f'{HEAD}  - {{{ENTRY.replace(old, new)}}}\n')
    code, output, errors = swarm('check', str(file))
    assert code and cause in output + errors
