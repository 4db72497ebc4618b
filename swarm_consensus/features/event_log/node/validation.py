"""Validation of the stream parameters of consensus_node; needs no ROS."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.core.loop.values.config import RuntimeConfig
from swarm_consensus.features.event_log.settings import AUDIT, is_audited, stream_settings


def validate(
    values: Mapping[str, Any], config: RuntimeConfig, resolve: Callable[[str], str]
) -> None:
    """Raise ValueError if a topic is invalid, or both played and captured."""
    streams = stream_settings(values)
    for name, settings in streams.items():
        for key in ('topic', 'play'):
            validate_topic(f'stream.{name}.{key}', getattr(settings, key))
    if is_audited(values) and streams[AUDIT].topic:
        raise ValueError(
            f'stream.{AUDIT}.topic: this stream holds only the changes that stations make; give '
            'your stream another name'
        )
    captured = {resolve(each.topic): name for name, each in streams.items() if each.topic}
    for name, settings in streams.items():
        if settings.play and (topic := resolve(settings.play)) in captured:
            raise ValueError(
                f'stream.{name}.play: {topic} is captured into the stream {captured[topic]}, which '
                'would get each message again at each start; play onto another topic'
            )
