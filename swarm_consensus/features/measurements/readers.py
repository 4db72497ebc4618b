"""Validates the parameters of measurement_node, and chooses its reader. Needs no ROS."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from swarm_consensus.core.base.graph.topic_names import validate_topic
from swarm_consensus.features.measurements.frames import is_own_frame
from swarm_consensus.features.measurements.label_reader import LabelReader
from swarm_consensus.features.measurements.number_reader import MeasurementReader
from swarm_consensus.features.measurements.settings import MeasurementSettings


def topic_reader(values: Mapping[str, Any]) -> MeasurementReader | LabelReader:
    """
    Return the reader for the parameters of measurement_node.

    :raises ValueError: they are invalid; the message begins with the parameter.
    """
    settings = MeasurementSettings.from_values(values)
    validate_topic('topic', settings.topic)
    if not settings.topic:
        raise ValueError("topic is empty; name the sensor's topic")
    if not settings.frame or is_own_frame(settings.frame):
        raise ValueError(f'frame is "{settings.frame}", but must be one that the robots share')
    if settings.numbers:
        return MeasurementReader(settings)
    if len(settings.labels) < 2:
        raise ValueError('numbers and labels are empty; one must be those of the subject')
    return LabelReader(settings)
