"""Tests that invalid tasks, robots and settings are refused with a helpful message."""

from __future__ import annotations

import math

import pytest

from swarm_consensus.features.fleet.tasks.protocol.allocation.config import BidderConfig
from swarm_consensus.features.fleet.tasks.protocol.allocation.errors import AllocationError
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import OpenTasks
from swarm_consensus.features.fleet.tasks.protocol.allocation.messages import BidStatement
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import ScoringSetting
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker


@pytest.mark.parametrize(
    ('settings', 'text'),
    [
        ({'task': ''}, 'name of 0 characters'),
        ({'task': 'x' * 129}, 'name of 129 characters'),
        ({'x_m': math.nan}, 'x_m is nan'),
        ({'y_m': 2e9}, 'y_m is 2e\\+09'),
        ({'work': -1.0}, 'work is -1, give 0..1e\\+09'),
        ({'worth': 0.0}, 'worth is 0, it must be greater than 0'),
        ({'worth': math.inf}, 'worth is inf'),
        ({'capabilities': ('fly', 'fly')}, 'duplicate capability'),
        ({'capabilities': tuple(map(str, range(33)))}, '33 capabilities'),
        ({'robots': 0}, 'robots is 0, give 1..64'),
        ({'opens_ms': 5, 'closes_ms': 4}, 'closes_ms \\(4\\) is before opens_ms \\(5\\)'),
        ({'opens_ms': 5, 'deadline_ms': 4}, 'deadline_ms'),
        ({'deadline_ms': -1}, 'deadline_ms is -1'),
        ({'order': 1}, 'needs a group'),
        ({'order': -1, 'group': 'g'}, 'order is -1'),
    ],
)
def test_invalid_task_is_rejected(settings, text: str) -> None:
    with pytest.raises(AllocationError, match=text):
        Task(**({'task': 't', 'x_m': 0.0, 'y_m': 0.0} | settings))


@pytest.mark.parametrize(
    ('settings', 'text'),
    [
        ({'robot': ''}, 'name of 0'),
        ({'speed_mps': 0.0}, 'speed_mps must be greater than 0'),
        ({'rate': -1.0}, 'rate is -1'),
        ({'rate': 0.0}, 'rate must be greater than 0'),
        ({'range_m': math.inf}, 'range_m is inf'),
        ({'capabilities': ('',)}, 'a capability of'),
    ],
)
def test_invalid_worker_is_rejected(settings, text: str) -> None:
    with pytest.raises(AllocationError, match=text):
        Worker(**({'robot': 'r', 'x_m': 0.0, 'y_m': 0.0} | settings))


def test_worker_suits_task_only_with_capabilities_and_payload() -> None:
    task = Task('t', 0, 0, payload_kg=2, capabilities=('fly', 'lift'))
    able = Worker('r', 0, 0, payload_kg=2, capabilities=('dig', 'lift', 'fly'))
    assert able.suits(task)
    assert not Worker('r', 0, 0, payload_kg=1, capabilities=('lift', 'fly')).suits(task)
    assert not Worker('r', 0, 0, payload_kg=2, capabilities=('lift',)).suits(task)


@pytest.mark.parametrize(
    'bids', [(('a', 0.0),), (('a', 1.0), ('b', 2.0)), (('a', 1.0), ('a', 1.0)), (('a', -1.0),)]
)
def test_invalid_bid_statement_is_rejected(bids) -> None:
    with pytest.raises(ValueError, match='bid'):
        BidStatement('r', 1, 1, bids)


def test_statement_describing_another_robot_is_rejected() -> None:
    with pytest.raises(ValueError, match='belongs to another robot'):
        BidStatement('r', 1, 1, (), Worker('s', 0, 0))


@pytest.mark.parametrize(
    ('settings', 'text'),
    [
        ({'rule': 'best'}, "no scoring 'best'; there is time_discounted, path_length"),
        ({'discount': 0.0}, 'discount is 0'),
        ({'discount': 1.1}, 'discount is 1.1'),
        ({'cost_per_m': -1.0}, 'cost_per_m is -1'),
    ],
)
def test_invalid_scoring_is_rejected(settings, text: str) -> None:
    with pytest.raises(AllocationError, match=text):
        ScoringSetting(**settings)


@pytest.mark.parametrize(
    ('settings', 'text'),
    [({'bundle_max': 0}, 'bundle_max is 0, give 1..64'), ({'relay_ticks': -1}, 'relay_ticks')],
)
def test_invalid_bidder_settings_are_rejected(settings, text: str) -> None:
    with pytest.raises(AllocationError, match=text):
        BidderConfig('r', 1, **settings)


def test_duplicate_task_names_are_rejected() -> None:
    with pytest.raises(AllocationError, match='same name'):
        OpenTasks([Task('t', 0, 0), Task('t', 1, 0)])
