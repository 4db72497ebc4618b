"""Tests of `memories` in swarm.yaml: per-kind rules and invalid settings."""

from __future__ import annotations

import pytest

from swarm_consensus.core.ros.processes.compose import compose
from swarm_consensus.core.settings.problems import SwarmFileError
from swarm_consensus.core.settings.swarm_file import parse_swarm

HEAD = 'swarm: team\nrobots: [scout, carrier]\nconsensus: {memory: true}\nmemories:\n'


def test_memory_rules_become_node_parameters() -> None:
    text = HEAD + '  note: {shared_with: [scout], keep: 2 h}\n'
    text += '  object: {private_area: [0, 0, 4, 3]}\n'
    parameters = compose(parse_swarm(text, '/somewhere/swarm.yaml'))[0].parameters
    assert parameters['memory_kinds'] == ['note', 'object']
    assert parameters['memory.note.shared_with'] == ['scout']
    assert parameters['memory.note.keep'] == 7200.0
    assert parameters['memory.object.private_area'] == [0.0, 0.0, 4.0, 3.0]


@pytest.mark.parametrize(
    ('text', 'problem'),
    [
        (
            HEAD.replace('memory: true', 'weight: 2') + '  note: {shared: false}\n',
            'swarm.yaml:5: memories: have no effect without',
        ),
        (HEAD + '  note: {shared_with: [Scout]}\n', 'no robot "Scout"; did you mean "scout"'),
    ],
)
def test_invalid_memory_rules_are_rejected(text: str, problem: str) -> None:
    with pytest.raises(SwarmFileError, match=problem):
        parse_swarm(text, '/somewhere/swarm.yaml')
