"""Parameters are derived from annotated fields, and the fields are filled from their values."""

from __future__ import annotations

from enum import Enum
from typing import Annotated, ClassVar, Literal

import pytest

from swarm_consensus.core.base.parameter import DERIVED, Option, Parameter, SettingsGroup
from swarm_consensus.core.base.units import MILLISECOND
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.ros.node.consensus_settings import config_from
from swarm_consensus.core.settings.consensus_parameters import CONSENSUS_PARAMETERS, with_defaults
from swarm_consensus.core.settings.schema import sections
from swarm_consensus.core.settings.value_check import check_value
from swarm_consensus.features.mapping.recall.settings import RecallSettings

TEAM = {'swarm': 'team', 'robot': 'a', 'robots': ['a']}


class Shape(Enum):
    ROUND = 'round'
    FLAT = 'flat'


class Lamp(SettingsGroup):
    watts: float = 1.0
    """Power."""


class Beacon(SettingsGroup):
    """Has one field of each kind."""

    prefix: ClassVar[str] = 'beacon_'

    period_ns: Annotated[int, Option(0.01, 60.0, 's', tunable=True)] = 20 * MILLISECOND
    """Time between
    two flashes."""
    color: Literal['red', 'green'] = 'green'
    """Colour."""
    shape: Shape = Shape.FLAT
    """Shape."""
    angles: tuple[float, ...] = ()
    """Angles."""
    is_on: Annotated[bool, Option(name='power', words=('off', 'on'), alike=True)] = False
    """Switch."""
    lamps: Annotated[tuple[str, ...], Option(entries=('lamp', Lamp))] = ('top',)
    """Names."""
    flashes: Annotated[int, DERIVED] = 0


def test_each_settings_field_yields_a_parameter() -> None:
    assert Beacon.parameters() == (
        Parameter('beacon_period', 0.02, 'Time between two flashes.', 's', 0.01, 60, tunable=True),
        Parameter('beacon_color', 'green', 'Colour.', choices=('red', 'green')),
        Parameter('beacon_shape', 'flat', 'Shape.', choices=('round', 'flat')),
        Parameter('beacon_angles', [], 'Angles.', element=float),
        Parameter('beacon_power', 'off', 'Switch.', choices=('off', 'on'), alike=True),
        Parameter('beacon_lamps', ['top'], 'Names.'),
    )


def test_values_are_converted_and_missing_ones_keep_their_default() -> None:
    values = {
        'x.beacon_period': 0.3,
        'x.beacon_shape': 'round',
        'x.beacon_angles': [1.0],
        'x.beacon_power': 'on',
        'beacon_color': 'red',
    }
    assert Beacon.from_values(values, 'x.', flashes=2) == Beacon(
        300_000_000, 'green', Shape.ROUND, (1.0,), True, ('top',), 2
    )


def test_each_list_entry_gets_its_own_parameters() -> None:
    found = Beacon.entry_parameters({'beacon_lamps': ['a', 'b']})
    assert [each.name for each in found] == ['lamp.a.watts', 'lamp.b.watts']


@pytest.mark.parametrize('section', sections().values(), ids=lambda section: section.where)
def test_every_parameter_is_described_and_its_default_is_valid(section) -> None:
    for parameter in section.parameters:
        assert parameter.description, parameter.name
        assert check_value(parameter, parameter.default) == parameter.default


def test_no_two_features_declare_the_same_parameter() -> None:
    assert len({each.name for each in CONSENSUS_PARAMETERS}) == len(CONSENSUS_PARAMETERS)


def test_node_and_simulation_have_the_same_defaults() -> None:
    config = config_from(with_defaults(TEAM), ())
    assert config == RuntimeConfig('team', 'a', ('a',), profile=config.profile)


def test_settings_named_by_a_manifest_reach_the_runtime() -> None:
    values = with_defaults(TEAM | {'memory': True, 'memory_kinds': ['note']})
    assert values['memory.note.shared'] is True
    config = config_from(values, ())
    assert config.of(RecallSettings) == RecallSettings(memory=True, memory_kinds=('note',))
    assert not config.having(RecallSettings()).of(RecallSettings).memory
