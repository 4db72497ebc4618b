"""Tests that responses to assistants are bounded in size and mark every omission."""

from __future__ import annotations

import json
import math
from typing import Any

from mcp.server.mcpserver.exceptions import ToolError
import pytest
from rclpy.serialization import serialize_message
from sensor_msgs.msg import LaserScan, NavSatFix

from swarm_consensus.client import LogRecord
from swarm_consensus.core.base.json_text import json_text
from swarm_consensus.features.agents.assistant.answers import event
from swarm_consensus.features.agents.assistant.pages import (
    ANSWER_BYTES_MAX,
    SHORTENED,
    cursor_at,
    page,
    position_of,
)


@pytest.mark.parametrize(
    'large',
    [
        '\u68da' * 20_000,
        list(range(20_000)),
        {f'key_{number}': number for number in range(5000)},
        {'k' * 50_000: 1},
        [['a' * 50] * 40] * 40,
    ],
    ids=['text', 'list', 'fields', 'key', 'nested'],
)
def test_a_large_entry_is_shortened_and_the_next_page_follows_it(large: Any) -> None:
    result = page('events', [(7, {'data': large, 'id': 'a'}), (8, 'next')])
    text = json_text(result)
    assert len(text.encode()) <= ANSWER_BYTES_MAX and ' left out]' in json_text(result['events'])
    assert SHORTENED in result['left_out'] and result['events'][0]['id'] == 'a'
    assert position_of('events', result['cursor'], 0) == 7


def test_a_complete_list_has_no_cursor() -> None:
    assert page('tasks', [('a', 1), ('b', 2)]) == {'tasks': [1, 2], 'more': False}


@pytest.mark.parametrize(
    'cursor',
    ['2', '\u00e4', 'MQ==', cursor_at('memories', 1), cursor_at('events', -1)]
    + [cursor_at('events', 'a')],
)
def test_an_invalid_cursor_is_refused(cursor: str) -> None:
    with pytest.raises(ToolError, match='cursor is invalid'):
        position_of('events', cursor, 0)


def shown(data: bytes, encoding: str, kind: str = '') -> Any:
    found = event(LogRecord(0, 0, 0, data, '', '', encoding, kind))
    return json.loads(json.dumps(found, allow_nan=False))


def test_event_shows_nested_fields_arrays_and_exact_numbers() -> None:
    scan = LaserScan(ranges=[1.5, math.inf])
    scan.header.frame_id = 'laser'
    found = shown(serialize_message(scan), 'cdr', 'sensor_msgs/msg/LaserScan')['event']
    assert (found['header']['frame_id'], found['ranges']) == ('laser', [1.5, 'inf'])
    fix = NavSatFix(latitude=48.1234567)
    found = shown(serialize_message(fix), 'cdr', 'sensor_msgs/msg/NavSatFix')['event']
    assert (found['latitude'], found['position_covariance']) == (48.1234567, [0.0] * 9)


def test_event_marks_undecodable_and_truncated_content() -> None:
    assert 'not_decoded' in shown(b'\0\1\0\0', 'cdr', 'unknown_msgs/msg/Thing')
    assert 'levels left out' in str(shown(b'[' * 300 + b']' * 300, 'json'))
