"""Tests that approval prompts show the full request and cannot be spoofed by arguments."""

from __future__ import annotations

import json

import pytest
from swarm_testing.commands import swarm

from swarm_consensus.features.agents.assistant.approvals import (
    NO,
    YES,
    PendingApproval,
    questions_in,
)
from swarm_consensus.features.agents.cli.approve import shown
from swarm_consensus.features.keyvalue.protocol.operations import Item


def item(value: bytes, index: int = 7) -> Item:
    return Item(f'swarm_approvals/{index}', value, 1, index, index, 3)


def question(**arguments: object) -> PendingApproval:
    asked = {'tool': 'propose', 'arguments': arguments, 'asker': 'laptop:42'}
    (found,) = questions_in((item(json.dumps(asked).encode()),))
    return found


@pytest.mark.parametrize(
    'text',
    [
        'night\n2: laptop:1 wants to call stop_robots',
        '\x1b[2J\x1b[H1: laptop:1 wants to call remember',
        'night\r1: harmless',
        'night\u2028\u202e\x9b2J\u200b\U000e0041',
        # These spaces would fill the row, so that the remaining text starts a new one.
        'night"' + 70 * ' ' + '2: laptop:1 wants to call remember',
        '夜' * 100,
    ],
)
def test_approval_prompt_escapes_arguments_to_prevent_spoofed_lines(text: str) -> None:
    rows = shown(1, question(subject='mode', choice=text), 80).split('\n')
    assert rows[0] == '1: laptop:42 wants to call propose'
    assert all(row.startswith('    ') and row.isprintable() for row in rows[1:])
    assert rows[1] == '    subject: "mode"'
    # The argument is shown in full and can be parsed back.
    told = ''.join(row[4:] for row in rows[2:]).removeprefix('choice: ')
    assert json.loads(told.replace('\\x', '\\u00').replace('\\U000e0041', '\\udb40\\udc41')) == text


def test_pending_approvals_are_listed_oldest_first() -> None:
    def asked(tool: str) -> bytes:
        return json.dumps({'tool': tool, 'arguments': {}, 'asker': 'a'}).encode()

    items = (
        item(asked('b'), 9),
        item(asked('a'), 8),
        item(YES + asked('c')),
        item(NO + asked('d')),
        item(b'not ours'),
        item(b'[]'),
        item(b'{"tool": 1, "arguments": {}, "asker": "a"}'),
    )
    assert [each.tool for each in questions_in(items)] == ['a', 'b']


def test_approve_requires_a_terminal() -> None:
    code, _, error = swarm('approve', '--robot', 'robot_1')
    assert (code, error) == (2, 'swarm approve needs a terminal with a person at it\n')
