"""The parameters of measurement_node."""

from __future__ import annotations

from typing import Annotated, Literal

from swarm_consensus.core.base.parameter import Option, SettingsGroup
from swarm_consensus.core.decide.values.estimates import DEVIATION_MIN, MAGNITUDE_MAX


class MeasurementSettings(SettingsGroup):
    """The topic and the fields that give a subject's numbers or its label."""

    autostart: bool = True
    """Configure and activate at start, without a lifecycle manager."""
    robot: str = ''
    """Name of this robot in its measurements. Empty: the last part of the namespace."""
    subject: Annotated[str, Option(required=True)] = ''
    """The subject on which the topic gives evidence."""
    numbers: tuple[str, ...] = ()
    """The names of the subject's numbers."""
    angles: tuple[str, ...] = ()
    """Those of `numbers` that are angles."""
    frame: str = 'map'
    """The frame of the subject."""
    labels: tuple[str, ...] = ()
    """Instead of `numbers`: the labels of the subject."""
    source: str = ''
    """With `labels`: `<subject>@<node>` if other nodes of the robot answer the subject too."""
    topic: Annotated[str, Option(required=True)] = ''
    """Topic of the sensor, relative to the namespace. Its type is that of its publisher."""
    fields: Annotated[tuple[str, ...], Option(may_be_single=True)] = ()
    """The field of each number, such as `pose.pose.position.x` or `data[0]`. A quaternion gives an
    angle. For labels, the bool or string. Empty: those of a standard type, or `data`."""
    accuracy: Annotated[float, Option(0.0, 1.0)] = 0.0
    """Required for labels: the share of the messages that have the right one."""
    deviation: Annotated[
        tuple[float, ...], Option(DEVIATION_MIN, MAGNITUDE_MAX, may_be_single=True)
    ] = ()
    """Standard deviation of the sensor's error: one for all numbers, or one for each; in metres for
    `latitude` and `longitude`. A larger one in a standard message takes precedence. With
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
