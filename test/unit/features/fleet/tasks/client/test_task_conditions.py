"""What `tasks.serve` reports about a worker, and which explanation fits a task."""

from __future__ import annotations

import math
from types import SimpleNamespace

import pytest

from swarm_consensus.client import DutyReason, TaskExplanation, TaskStatus
from swarm_consensus.features.fleet.tasks.client.explanations import TaskTexts
from swarm_consensus.features.fleet.tasks.client.methods import Tasks
from swarm_consensus.features.fleet.tasks.node.convert import is_pause


def reported(**given):
    client = SimpleNamespace(_run_coroutine=lambda _serve, _handler, state, _moved: state())
    state, condition = Tasks.serve(client, print, position=(0, 0), **given)
    duty = 'on' if state.on_duty else 'paused' if is_pause(state) else 'off'
    return duty, condition.battery, condition.code, condition.reason


@pytest.mark.parametrize(
    ('given', 'expected'),
    [
        ({'paused': lambda: True}, ('paused', -1.0, '', '')),
        ({'paused': str, 'off_duty': bool, 'battery': 0}, ('on', 0.0, '', '')),
        ({'paused': lambda: 'a\0\ud800', 'off_duty': lambda: 'b'}, ('paused', -1.0, '', 'a??')),
        ({'off_duty': lambda: DutyReason('c', 'd'), 'battery': 1.02}, ('off', 1.0, 'c', 'd')),
        ({'battery': lambda: math.nan}, ('on', -1.0, '', '')),
    ],
)
def test_serve_reports_duty_battery_and_reason(given, expected):
    assert reported(**given) == expected


@pytest.mark.parametrize('battery', [-0.1, 42, math.inf])
def test_a_battery_level_out_of_range_is_an_error(battery):
    with pytest.raises(ValueError, match='give a fraction'):
        reported(battery=battery)


def test_an_explanation_of_another_state_or_robot_is_not_shown():
    texts = TaskTexts.of([TaskExplanation('t', TaskStatus.AWARDED, 'awarded', 'near', ('r1',))])
    assert [each.name for each in TaskStatus if texts.why('t', each, ['r1'])] == [
        'AWARDED',
        'STARTED',
    ]
    assert not texts.why('t', TaskStatus.STARTED, ['r2'])
