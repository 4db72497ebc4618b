"""
Applies the ROS name and QoS overrides of swarm.yaml to nodes.

A rename becomes remapping rules, a QoS becomes the `qos_overrides` parameters that the nodes
declare for their topics.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Annotated, Literal

from swarm_consensus.core.base.graph.name import (
    CONSENSUS_NODE,
    IN,
    OUT,
    SERVICE,
    InterfaceKind,
    Name,
)
from swarm_consensus.core.base.parameter import Option, SettingsGroup, Value
from swarm_consensus.core.manifest import executables
from swarm_consensus.core.settings.names.topics import NAMES


class TopicOverride(SettingsGroup):
    """Another name or QoS for a topic, service or action."""

    name: str = ''
    """New name, relative to the namespace of the robot. Empty: no change."""
    depth: Annotated[int, Option(0, 10_000, 'messages')] = 0
    """DDS history depth. 0: no change."""
    reliability: Literal['default', 'reliable', 'best_effort'] = 'default'
    """DDS reliability. `default`: no change."""


TOPIC_PARAMETERS = TopicOverride.parameters()

# An action consists of five graph names, and each needs its own rule.
_ACTION_PARTS = (
    '/_action/send_goal',
    '/_action/cancel_goal',
    '/_action/get_result',
    '/_action/feedback',
    '/_action/status',
)

TopicSettings = Mapping[str, Mapping[str, Value]]


def _endpoints(executable: str, name: Name) -> tuple[str, ...]:
    """Return the endpoints that an executable has at a name."""
    if executable == CONSENSUS_NODE:
        return name.ends
    _, node = executables()[executable]
    used = ((OUT, node.publishes), (IN, node.subscribes), (SERVICE, node.services))
    return tuple(end for (end,), keys in used if name.key in keys)


def _overridden_names(
    executable: str, settings: TopicSettings
) -> Iterator[tuple[Name, Mapping[str, Value]]]:
    for name in NAMES:
        if name.key in settings and _endpoints(executable, name):
            yield name, settings[name.key]


def remappings(executable: str, settings: TopicSettings) -> tuple[tuple[str, str], ...]:
    """
    Return the remapping rules (from, to) of a node.

    :param settings: values of `TOPIC_PARAMETERS` by `Name.key`.
    """
    if executable != CONSENSUS_NODE and executables()[executable][1].is_client:
        return remappings(CONSENSUS_NODE, settings)
    rules: list[tuple[str, str]] = []
    for name, values in _overridden_names(executable, settings):
        new = str(values.get('name', ''))
        if new and name.name.startswith('~/') and not new.startswith('/'):
            new = f'~/{new}'
        parts = _ACTION_PARTS if name.kind is InterfaceKind.ACTION else ('',)
        rules += [(name.name + part, new + part) for part in parts if new]
    return tuple(rules)


def client_remappings(namespace: str, resolve: Callable[[str], str]) -> tuple[tuple[str, str], ...]:
    """
    Return the rules that a robot's node has for the names of consensus_node, valid for any robot.

    :param resolve: returns a full name after the remappings of that node, which is in `namespace`.
    """
    rules: list[tuple[str, str]] = []
    for name in NAMES:
        parts = _ACTION_PARTS if name.kind is InterfaceKind.ACTION else ('',)
        for old in (name.name + part for part in parts if name.ends):
            new = resolve(old).removeprefix(namespace.rstrip('/') + '/')
            if new != old and not old.startswith('/'):
                rules.append((old, new))
    return tuple(rules)


def remappings_for_all_robots(
    executable: str, namespaces: Iterable[str], settings: TopicSettings
) -> tuple[tuple[str, str], ...]:
    """
    Return the remapping rules of a node that serves all robots and belongs to none.

    :param namespaces: absolute namespaces of the robots.
    :param settings: values of `TOPIC_PARAMETERS` by `Name.key`.
    """
    spaces = tuple(namespaces)
    rules: list[tuple[str, str]] = []
    for name, values in _overridden_names(executable, settings):
        if values.get('name'):
            parts = _ACTION_PARTS if name.kind is InterfaceKind.ACTION else ('',)
            for space in ('',) if name.name.startswith('/') else spaces:
                old = resolve_name(name.key, space, {})
                new = resolve_name(name.key, space, settings)
                rules += [(old + part, new + part) for part in parts]
    return tuple(rules)


def resolve_name(key: str, namespace: str, settings: TopicSettings) -> str:
    """
    Return the fully qualified name of a topic, service or action.

    :param key: `Name.key`.
    :param namespace: absolute namespace of the node.
    :param settings: values of `TOPIC_PARAMETERS` by `Name.key`.
    """
    declared = next(name.name for name in NAMES if name.key == key)
    name = str(settings.get(key, {}).get('name', '')) or declared
    return name if name.startswith('/') else f'{namespace}/{name}'


def qos_parameters(executable: str, namespace: str, settings: TopicSettings) -> dict[str, Value]:
    """
    Return the `qos_overrides` parameters of a node.

    :param namespace: absolute namespace of the node; the parameters use fully qualified topic
        names.
    :param settings: values of `TOPIC_PARAMETERS` by `Name.key`.
    """
    parameters: dict[str, Value] = {}
    for name, values in _overridden_names(executable, settings):
        full = resolve_name(name.key, namespace, settings)
        override = TopicOverride.from_values(values)
        for key in ('depth', 'reliability'):
            if name.overridable and getattr(override, key) != getattr(TopicOverride(), key):
                for end in _endpoints(executable, name):
                    parameters[f'qos_overrides.{full}.{end}.{key}'] = values[key]
    return parameters
