"""The parameters of velocity_gate, each declared once."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from swarm_consensus.core.settings.parameter import Parameter

# A shorter timeout would mistake a busy computer for a dead node.
SILENCE_S_MIN = 0.3

# Exists only in swarm.yaml; it is not a node parameter.
GATE_ENABLED = Parameter(
    'enabled', False, 'Run `velocity_gate` between the controller and the base of each robot.'
)

VELOCITY_GATE_PARAMETERS: tuple[Parameter, ...] = (
    Parameter('autostart', True, 'Configure and activate at start, without a lifecycle manager.'),
    Parameter(
        'message',
        'auto',
        'Type of the velocities for the base. `auto`: the type that the base subscribes to. The '
        'input always follows its publishers.',
        choices=('auto', 'twist', 'twist_stamped'),
    ),
    Parameter(
        'silence',
        1.0,
        'A robot stops when its `consensus_node` is silent, or has heard no majority, for longer. '
        '0: it may go on alone.',
        's',
        minimum=0.0,
        maximum=60.0,
    ),
    Parameter(
        'linear_at_rest',
        0.01,
        'A robot that is slower by both the twist and the pose of its odometry is at rest.',
        'm/s',
        minimum=0.0,
        maximum=1.0,
    ),
    Parameter('angular_at_rest', 0.02, 'Likewise, turning.', 'rad/s', minimum=0.0, maximum=1.0),
)


def validate_gate(values: Mapping[str, Any]) -> None:
    """
    Validate the parameters of velocity_gate, for the node and for `swarm check`.

    :raises ValueError: with what to change.
    """
    silence = values['silence']
    if 0.0 < silence < SILENCE_S_MIN:
        raise ValueError(f'silence is {silence:g} s, must be 0 or at least {SILENCE_S_MIN} s')
