"""Tests of valid and invalid `activities` entries that name a ROS action."""

from __future__ import annotations

import pytest

from swarm_consensus.action import RunMission
from swarm_consensus.features.fleet.missions.node.action_types import action_of
from swarm_consensus.missions import RegistryError

TYPE = 'swarm_consensus/action/RunMission'


@pytest.mark.parametrize(('more', 'field'), [('', ''), (' {input: $token}', 'input')])
def test_action_entry_parses_action_and_token_field(more: str, field: str) -> None:
    found = f'action:/arm/work:{TYPE}{more}'
    assert action_of(f'w={found}', 'w', found) == ('/arm/work', RunMission, field)


@pytest.mark.parametrize(
    ('found', 'reason'),
    [
        (f'action:work:{TYPE} {{input: 5}}', 'to put the token into a string field of the goal'),
        (
            f'action:work:{TYPE} {{timeout: $token}}',
            "no string field 'timeout'; there are: mission, name",
        ),
        ('action:work:swarm_consensus/action/None', 'there is no type'),
    ],
)
def test_invalid_action_entry_is_rejected_with_hint(found: str, reason: str) -> None:
    with pytest.raises(RegistryError) as caught:
        action_of(f'w={found}', 'w', found)
    assert reason in str(caught.value)
