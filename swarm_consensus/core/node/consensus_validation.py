"""
Validates the parameters of consensus_node, for the node and for `swarm check`. Needs no ROS.

A rule that keeps the node from starting belongs here. Errors are ValueError, with what to change.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from swarm_consensus.core.decisions.policy import Policies
from swarm_consensus.core.graph.topic_names import validate_topic
from swarm_consensus.core.node.consensus_settings import models_from, robot_from, trials_from
from swarm_consensus.core.node.recording import record_folder_from
from swarm_consensus.core.runtime.config import RuntimeConfig
from swarm_consensus.core.settings.problems import did_you_mean, listed
from swarm_consensus.core.transport.key_files import KeysError
from swarm_consensus.core.transport.keys import Keys
from swarm_consensus.features.event_log.settings import stream_settings
from swarm_consensus.features.recall.settings import memory_parameter_name


def validate_consensus(
    values: Mapping[str, Any], resolve: Callable[[str], str]
) -> tuple[RuntimeConfig, Keys | None]:
    """
    Return the settings of the runtime, and the keys if the swarm has some.

    :param resolve: returns the full name of a topic.
    """
    record_folder_from(values)
    try:
        config, keys = robot_from(values)
    except KeysError as error:
        raise ValueError(str(error)) from None
    models_from(values)
    trials_from(values)
    validate_topic('radio', values['radio'])
    _validate_streams(values, resolve)
    if values['memory']:
        _validate_memory(values)
    if values['tracks'] or config.objects:
        validate_topic('tracks_pose', values['tracks_pose'])
        for topic in values['tracks_camera_info']:
            if not topic:
                raise ValueError('tracks_camera_info has an empty entry')
            validate_topic('tracks_camera_info', topic)
    if config.objects and values['objects_subject']:
        _validate_objects_subject(values['objects_subject'], config)
    return config, keys


def _validate_streams(values: Mapping[str, Any], resolve: Callable[[str], str]) -> None:
    streams = stream_settings(values['streams'], values)
    for name, settings in streams.items():
        for key in ('topic', 'play'):
            validate_topic(f'stream.{name}.{key}', str(settings[key]))
    captured = {
        resolve(str(each['topic'])): name for name, each in streams.items() if each['topic']
    }
    for name, settings in streams.items():
        if settings['play'] and (topic := resolve(str(settings['play']))) in captured:
            raise ValueError(
                f'stream.{name}.play: {topic} is captured into the stream {captured[topic]}, which '
                'would get each message again at each start; play onto another topic'
            )


def _validate_memory(values: Mapping[str, Any]) -> None:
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


def _validate_objects_subject(subject: str, config: RuntimeConfig) -> None:
    policy = Policies(config.policies).find(subject)
    if policy is None or not policy.labels:
        known = [each.name for each in config.policies if each.labels]
        hint = did_you_mean(subject, known) or f'; there are {listed(known) or "none"}'
        raise ValueError(f'objects_subject is "{subject}", which is no subject with labels{hint}')
