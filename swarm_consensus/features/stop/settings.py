"""The settings of stops, of rules and of their nodes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
import math
from typing import Annotated, Any, Literal

import msgspec

from swarm_consensus.core.base.parameter import Option, Parameter, SettingsGroup
from swarm_consensus.core.decide.values.zones import corners_problem
from swarm_consensus.core.settings.consensus import FeatureSettings
from swarm_consensus.features.stop.protocol.rule import AnswerRule

# A shorter timeout would mistake a busy computer for a dead node.
SILENCE_S_MIN = 0.3

# Exists only in swarm.yaml; it is not a node parameter.
GATE_ENABLED = Parameter(
    'enabled',
    False,
    'Run `velocity_gate` between the controller and the base. It is true by default for a robot '
    'with `worker: nav2`, right of way, or an activity that drives with Nav2, and for all '
    'robots if a rule has a `speed`.',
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
    """With right of way or rules: the deceleration that the base achieves at least, also when
    loaded."""
    latency: Annotated[float, Option(0.05, 2.0, 's')] = 0.2
    """With right of way or rules: the delay of the localization, plus that of the base, plus
    0.05 s."""
    right_of_way: bool = False
    """Keep the robot on the floor that it holds. In swarm.yaml, `site.right_of_way` sets it."""
    rules: tuple[str, ...] = ()
    """The rules that limit the speed, each as a JSON object. In swarm.yaml, `rules` sets it."""
    map_frame: str = 'map'
    """With rules: the frame of the zones. In swarm.yaml, the default is that of the `worker`."""
    base_frame: str = ''
    """With rules: the frame of the robot. Empty: that of the `worker`, or else `base_footprint` or
    `base_link`, with the prefix `<robot>/` if that frame exists."""


class RuleSettings(SettingsGroup):
    """The keys of a rule in swarm.yaml."""

    unless: Annotated[str, Option(required=True)] = ''
    """The answer that lifts the rule. Any other answer, and none, puts it in force."""
    speed: Annotated[float, Option(0.0, 100.0, 'm/s')] = 0.0
    """Speed limit while the rule is in force. 0 holds the robot. A rule needs this or `topic`."""
    unanswered: Annotated[float, Option(0.0, 100.0, 'm/s')] = 0.0
    """Speed limit while the subject has no answer. If omitted, it is `speed`."""
    within: Annotated[float, Option(0.0, 1000.0, 'm')] = 0.0
    """The limit applies while the robot's centre is this near the subject's `zone`. If omitted, it
    applies everywhere."""
    topic: str = ''
    """Each robot publishes a `std_msgs/Bool` on this topic: true while the rule is in force."""


class RuleTopicsSettings(SettingsGroup):
    """The parameters of rule_topics."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    rules: tuple[str, ...] = ()
    """The rules with a topic, each as a JSON object. In swarm.yaml, `rules` sets it."""


VELOCITY_GATE_PARAMETERS = VelocityGateSettings.parameters()
RULE_TOPICS_PARAMETERS = RuleTopicsSettings.parameters()


def validate_gate(values: Mapping[str, Any]) -> None:
    """
    Validate the parameters of velocity_gate, for the node and for `swarm check`.

    :raises ValueError: with what to change.
    """
    silence = values['silence']
    if 0.0 < silence < SILENCE_S_MIN:
        raise ValueError(f'silence is {silence:g} s, must be 0 or at least {SILENCE_S_MIN} s')
    decode_rules(values['rules'])


def validate_rule_topics(values: Mapping[str, Any]) -> None:
    """Validate the parameters of rule_topics; raise ValueError with what to change."""
    rules = decode_rules(values['rules'])
    if not rules or not all(rule.topic for rule in rules):
        raise ValueError('rules must list at least one rule, and each needs a topic')


def encode_rules(rules: Iterable[AnswerRule]) -> list[str]:
    """Return the parameter `rules`: one JSON object for each."""
    return [msgspec.json.encode(rule).decode() for rule in rules]


def decode_rules(entries: Iterable[str]) -> tuple[AnswerRule, ...]:
    """Return the rules in the parameter `rules`; raise ValueError if one is invalid."""
    return tuple(map(_decode_rule, entries))


def _decode_rule(entry: str) -> AnswerRule:
    try:
        rule = msgspec.json.decode(entry, type=AnswerRule)
    except msgspec.DecodeError as error:
        raise ValueError(f'rules has {entry!r}, which is invalid: {error}') from None
    numbers = rule.speed_mps, rule.unanswered_mps, rule.within_m or 0.0
    if not all(0.0 <= number < math.inf for number in numbers):
        raise ValueError(f'rules: the speeds and the distance of {rule.subject!r} must be >= 0')
    needs_zone = rule.zone or rule.within_m is not None
    if needs_zone and (problem := corners_problem(rule.zone)):
        raise ValueError(f'rules: the zone of {rule.subject!r} {problem}')
    return rule
