"""Tests of message definitions, including those of nested types."""

from __future__ import annotations

import pytest

from swarm_consensus.core.ros.definitions import definition, message_type


def test_definition_includes_each_nested_type_once() -> None:
    text = definition('swarm_consensus/msg/SwarmStatus')
    first, *parts = text.split('=' * 80 + '\n')
    assert 'string applied_digest' in first and not first.startswith('MSG')
    assert sorted(part.partition('\n')[0] for part in parts) == [
        'MSG: builtin_interfaces/Time',
        'MSG: swarm_consensus/ClassTraffic',
        'MSG: swarm_consensus/FrameCounters',
        'MSG: swarm_consensus/PeerStatus',
    ]
    belief = definition('swarm_consensus/msg/Belief')
    assert belief.count('MSG: std_msgs/Header') == belief.count('MSG: builtin_interfaces/Time') == 1


@pytest.mark.parametrize('kind', ['', '.x/msg/A', 'std_msgs/msg/__name__', 'std_msgs/msg/_string'])
def test_recorded_name_that_is_not_a_message_type_is_rejected(kind: str) -> None:
    with pytest.raises(ValueError, match='is not installed here'):
        message_type(kind)


def test_missing_definition_raises_error_naming_the_type() -> None:
    with pytest.raises(FileNotFoundError, match='swarm_consensus/msg/None: no definition below'):
        definition('swarm_consensus/msg/None')
