"""The settings of stops and of velocity_gate."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Literal

from swarm_consensus.core.base.parameter import Option, Parameter, SettingsGroup
from swarm_consensus.core.settings.consensus import FeatureSettings

# A shorter timeout would mistake a busy computer for a dead node.
SILENCE_S_MIN = 0.3

# Exists only in swarm.yaml; it is not a node parameter.
GATE_ENABLED = Parameter(
    'enabled',
    False,
    'Run `velocity_gate` between the controller and the base. It is true by default for a robot '
    'with `worker: nav2`, right of way, or an activity that drives with Nav2.',
)


class StopSettings(FeatureSettings):
    """The parameters of consensus_node for stops."""

    stop_button_timeout: Annotated[float, Option(0.0, 60.0, 's')] = 0.0
    """All robots stop if this robot receives nothing on `stop_button` for this long. 0: no
    timeout."""
    stationary: bool = False
    """This member cannot move, such as a computer that only votes. During a stop it reports rest
    without a `velocity_gate`. In swarm.yaml, set it only in the member's own entry."""


class VelocityGateSettings(SettingsGroup):
    """The parameters of velocity_gate."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    message: Literal['auto', 'twist', 'twist_stamped'] = 'auto'
    """Message type of the velocities sent to the base. `auto`: the type that the base subscribes
    to. The input type always follows its publishers."""
    silence: Annotated[float, Option(0.0, 60.0, 's')] = 1.0
    """A robot stops if its `consensus_node` is silent, or has no contact with a majority, for this
    long. 0: it may keep moving alone."""
    linear_at_rest: Annotated[float, Option(0.0, 1.0, 'm/s')] = 0.01
    """Speed below which a robot is at rest, by both the twist and the pose of its odometry."""
    angular_at_rest: Annotated[float, Option(0.0, 1.0, 'rad/s')] = 0.02
    """Turn rate below which a robot is at rest."""
    deceleration: Annotated[float, Option(0.05, 20.0, 'm/s^2')] = 1.0
    """With right of way: the deceleration that the base achieves at least, also when loaded."""
    latency: Annotated[float, Option(0.05, 2.0, 's')] = 0.2
    """With right of way: the delay of the localization, plus that of the base, plus 0.05 s."""
    right_of_way: bool = False
    """Keep the robot on the floor that it holds. In swarm.yaml, `site.right_of_way` sets it."""


VELOCITY_GATE_PARAMETERS = VelocityGateSettings.parameters()


def validate_gate(values: Mapping[str, Any]) -> None:
    """
    Validate the parameters of velocity_gate, for the node and for `swarm check`.

    :raises ValueError: with what to change.
    """
    silence = values['silence']
    if 0.0 < silence < SILENCE_S_MIN:
        raise ValueError(f'silence is {silence:g} s, must be 0 or at least {SILENCE_S_MIN} s')
