"""Validation of the parameters for tracks and objects; imports no ROS."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.core.decide.policy.policy import Policies
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.core.settings.problems import did_you_mean, listed


def validate(
    values: Mapping[str, Any], config: RuntimeConfig, resolve: Callable[[str], str]
) -> None:
    """Raise ValueError if a topic or `objects_subject` is invalid."""
    validate_topic('tracks_pose', values['tracks_pose'])
    for topic in values['tracks_camera_info']:
        if not topic:
            raise ValueError('tracks_camera_info has an empty entry')
        validate_topic('tracks_camera_info', topic)
    if config.objects and values['objects_subject']:
        _validate_objects_subject(values['objects_subject'], config)


def _validate_objects_subject(subject: str, config: RuntimeConfig) -> None:
    policy = Policies(config.policies).find(subject)
    if policy is None or not policy.labels:
        known = [each.name for each in config.policies if each.labels]
        hint = did_you_mean(subject, known) or f'; there are {listed(known) or "none"}'
        raise ValueError(
            f'objects_subject is "{subject}", which is not a subject with labels{hint}'
        )
