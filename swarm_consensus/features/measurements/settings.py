"""The parameters of measurement_node."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.base.parameter import Option, SettingsGroup
from swarm_consensus.core.decide.values.estimates import DEVIATION_MIN, MAGNITUDE_MAX


class MeasurementSettings(SettingsGroup):
    """The topic and the fields that give a subject's numbers."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    robot: str = ''
    """Name of this robot in its measurements. Empty: the last part of the namespace."""
    subject: Annotated[str, Option(required=True)] = ''
    """The subject of numbers that the topic measures."""
    numbers: tuple[str, ...] = ()
    """The names of the subject's numbers."""
    angles: tuple[str, ...] = ()
    """Those of `numbers` that are angles."""
    topic: Annotated[str, Option(required=True)] = ''
    """Topic of the sensor, relative to the namespace. Its type is that of its publisher."""
    fields: Annotated[tuple[str, ...], Option(required=True, may_be_single=True)] = ()
    """The field of each number, such as `pose.pose.position.x` or `data[0]`. A quaternion gives its
    heading."""
    deviation: Annotated[
        tuple[float, ...], Option(DEVIATION_MIN, MAGNITUDE_MAX, may_be_single=True)
    ] = ()
    """Standard deviation of the sensor's error: one for all numbers, or one for each. With
    `deviation_fields` or `variance_fields`, it applies where they are 0."""
    deviation_fields: Annotated[tuple[str, ...], Option(may_be_single=True)] = ()
    """The fields with the standard deviations: one for all numbers, or one for each."""
    variance_fields: Annotated[tuple[str, ...], Option(may_be_single=True)] = ()
    """Instead of `deviation_fields`: those with the variances, such as `pose.covariance[0]`."""
    rate_max: Annotated[float, Option(0.0, 1000.0, 'Hz')] = 10.0
    """Maximum rate of measurements; only the newest message is used. 0: no limit."""
    reliability: Literal['auto', 'best_effort', 'reliable'] = 'auto'
    """DDS reliability of the subscription, as for inference_node."""


MEASUREMENT_PARAMETERS = MeasurementSettings.parameters()
