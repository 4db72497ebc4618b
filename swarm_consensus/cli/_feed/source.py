"""The interface of all sources of sensor data."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import Enum
from typing import Any, Protocol

from swarm_consensus.core.base.values import value

IMAGE = 'sensor_msgs/msg/Image'
COMPRESSED_IMAGE = 'sensor_msgs/msg/CompressedImage'


class FeedError(Exception):
    """Feeding cannot start or continue; the message is meant for the user."""


class SensorRole(Enum):
    """The kind of sensor data on a topic."""

    IMAGE = 'images'
    DEPTH = 'depth images'
    CAMERA_INFO = 'camera_info'
    SCAN = 'scans'
    CLOUD = 'point clouds'
    ODOMETRY = 'odometry'
    POSE = 'poses'
    TF = 'transforms'
    TF_STATIC = 'static transforms'


@value
class SourceTopic:
    """
    A topic of a recording, or the images of another source.

    :param type: message type, such as `sensor_msgs/msg/Image`.
    """

    name: str
    type: str
    role: SensorRole


@value
class SourceMessage:
    """
    One message of a source.

    :param time_ns: playback time, relative to the start of the source.
    :param origin_ns: start of the source on the clock of the message's stamps; None if the message
        is stamped when published.
    """

    stream: str
    time_ns: int
    message: Any
    origin_ns: int | None = None


class FeedSource(Protocol):
    """
    Sensor data that can be played one or more times.

    :ivar duration_ns: duration, or None if it is unknown or the source is endless.
    """

    streams: Sequence[SourceTopic]
    duration_ns: int | None

    def items(self, streams: Sequence[str]) -> Iterator[SourceMessage]:
        """
        Yield the messages of these streams from the start; the first stream sets the pace.

        :raises FeedError: the source is damaged.
        """
