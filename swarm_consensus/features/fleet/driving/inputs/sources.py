"""Reads from the parameters of a Nav2 node which of them names a topic, and whether it is used."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import NamedTuple

from swarm_consensus.features.fleet.driving.inputs import topics
from swarm_consensus.features.fleet.driving.inputs.topics import NodeInput

# The parameters that name a topic, by the last part of their name, and the possible types.
_TYPES_OF_PARAMETER = {
    'topic': topics.SENSORS,
    'scan_topic': (topics.SCAN,),
    'map_topic': (topics.MAP,),
    'footprint_topic': (topics.SHAPE,),
    'cmd_vel_in_topic': topics.VELOCITIES,
}
_NEEDED = {*_TYPES_OF_PARAMETER, 'enabled', 'plugin', 'plugins', 'observation_sources'}
# Other layers may have sensors of their own kind.
_OBSTACLE_LAYERS = ('nav2_costmap_2d::ObstacleLayer', 'nav2_costmap_2d::VoxelLayer')
_SENSORLESS_LAYERS = ('nav2_costmap_2d::StaticLayer', 'nav2_costmap_2d::InflationLayer')


class TopicParameter(NamedTuple):
    """A parameter that names a topic, and whether its layer, source or polygon is enabled."""

    name: str
    topic: str
    enabled: bool


def source_parameter_names(declared: Collection[str]) -> list[str]:
    """Return those of a node's parameters that this module reads."""
    return [name for name in declared if name.rpartition('.')[2] in _NEEDED]


def parameters_of(subscription: NodeInput, values: Mapping[str, object]) -> list[TopicParameter]:
    """Return the parameters that name the topic of a subscription; none if it is remapped."""
    return [
        parameter
        for parameter in _topic_parameters(values, subscription.type)
        if subscription.topic == parameter.topic
        or subscription.topic.endswith(f'/{parameter.topic}')
    ]


def has_no_sensor(costmap: Mapping[str, object]) -> bool:
    """Return whether the parameters of a costmap prove that no layer of it uses a sensor."""
    layers = costmap.get('plugins')
    return isinstance(layers, list) and all(_is_sensorless(costmap, layer) for layer in layers)


def _is_sensorless(costmap: Mapping[str, object], layer: str) -> bool:
    plugin = costmap.get(f'{layer}.plugin')
    if costmap.get(f'{layer}.enabled') is False or plugin in _SENSORLESS_LAYERS:
        return True
    return plugin in _OBSTACLE_LAYERS and costmap.get(f'{layer}.observation_sources') == ''


def _topic_parameters(values: Mapping[str, object], kind: str) -> Iterator[TopicParameter]:
    for name, topic in values.items():
        *sections, key = name.split('.')
        if kind in _TYPES_OF_PARAMETER.get(key, ()) and isinstance(topic, str):
            owners = ('.'.join(sections[: depth + 1]) for depth in range(len(sections)))
            enabled = all(values.get(f'{owner}.enabled') is not False for owner in owners)
            yield TopicParameter(name, topic, enabled)
