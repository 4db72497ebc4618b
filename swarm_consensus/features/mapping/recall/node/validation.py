"""Validation of the recall parameters of consensus_node; needs no ROS."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.features.mapping.recall.settings import memory_parameter_name


def validate(
    values: Mapping[str, Any], config: RuntimeConfig, resolve: Callable[[str], str]
) -> None:
    """Raise ValueError if the camera or a private area is invalid."""
    validate_topic('memory_camera', values['memory_camera'])
    can_crop = values['objects'] and values['tracks_camera_info']
    if values['memory_camera'] and (not can_crop or values['map_from_objects']):
        raise ValueError(
            'memory_camera needs objects and tracks_camera_info, and a localization other than '
            'map_from_objects'
        )
    for kind in values['memory_kinds']:
        name = memory_parameter_name(kind, 'private_area')
        if len(values[name]) not in (0, 4):
            raise ValueError(
                f'{name} has {len(values[name])} numbers, must have x and y of two opposite corners'
            )
