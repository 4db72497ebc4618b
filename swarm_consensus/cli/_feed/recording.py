"""A rosbag2 directory, or an .mcap or .db3 file, as a source; read with rosbags."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from rclpy.serialization import deserialize_message
from rosbags.interfaces import Connection
from rosbags.rosbag2 import Reader

from swarm_consensus.cli._feed.messages import headers, message_class
from swarm_consensus.cli._feed.source import (
    COMPRESSED_IMAGE,
    IMAGE,
    SECOND,
    FeedError,
    SensorRole,
    SourceMessage,
    SourceTopic,
)
from swarm_consensus.core.ros.convert import stamp_to_ns

ROLES = {
    IMAGE: SensorRole.IMAGE,
    COMPRESSED_IMAGE: SensorRole.IMAGE,
    'sensor_msgs/msg/CameraInfo': SensorRole.CAMERA_INFO,
    'sensor_msgs/msg/LaserScan': SensorRole.SCAN,
    'sensor_msgs/msg/PointCloud2': SensorRole.CLOUD,
    'nav_msgs/msg/Odometry': SensorRole.ODOMETRY,
    'geometry_msgs/msg/PoseWithCovarianceStamped': SensorRole.POSE,
    'tf2_msgs/msg/TFMessage': SensorRole.TF,
}
DEPTH_ENCODINGS = ('16UC1', '32FC1')
# A larger jump of the stamps relative to the recorder's clock means that the sensor's clock was
# reset.
JUMP_NS = 5 * SECOND


class Recording:
    """
    Plays the sensor topics of a recording; see `Source`.

    Messages are played in recorded order, paced by the first stream's stamps. The recorder's clock
    may have a different origin and rate, for example in a simulation.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        with self._opened() as reader:
            streams = {
                each.topic: SourceTopic(each.topic, each.msgtype, _role(reader, each))
                for each in reader.connections
                if each.msgtype in ROLES and each.msgcount
            }
            self.duration_ns: int | None = reader.duration
            topics = sorted({each.topic for each in reader.connections})
        self.streams: Sequence[SourceTopic] = [streams[name] for name in sorted(streams)]
        if not streams:
            if any(topic.endswith('/recording') for topic in topics):
                raise FeedError(f'{path} is the recording of a robot: run it with `swarm replay`')
            raise FeedError(
                f'{path} has no sensor data that can be played; its topics are: '
                f'{", ".join(topics) or "none"}'
            )

    def items(self, streams: Sequence[str]) -> Iterator[SourceMessage]:
        """See Source."""
        with self._opened() as reader:
            connections = [
                each for each in reader.connections if each.topic in streams and each.msgcount
            ]
            pacing = [each for each in connections if each.topic == streams[0]]
            # The stamps' clock minus the recorder's clock.
            skew_ns = _skew_ns(*next(_messages(reader, pacing))[1:]) or 0
            origin_ns = reader.start_time + skew_ns
            for topic, logged_ns, message in _messages(reader, connections):
                if topic == streams[0] and (new_ns := _skew_ns(logged_ns, message)) is not None:
                    if abs(new_ns - skew_ns) > JUMP_NS:
                        origin_ns += new_ns - skew_ns
                    skew_ns = new_ns
                yield SourceMessage(topic, logged_ns + skew_ns - origin_ns, message, origin_ns)

    @contextmanager
    def _opened(self) -> Iterator[Reader]:
        try:
            with Reader(self._path) as reader:
                yield reader
        except Exception as error:
            # The decompressors, SQLite and the CDR parser have no common error type.
            reason = str(error) or type(error).__name__
            raise FeedError(f'{self._path} is damaged or no ROS 2 recording: {reason}') from error


def _messages(reader: Reader, connections: Sequence[Connection]) -> Iterator[tuple[str, int, Any]]:
    """Yield the topic, the recorder's time and the message."""
    for connection, logged_ns, data in reader.messages(connections):
        try:
            message = deserialize_message(bytes(data), message_class(connection.msgtype))
        except RuntimeError as error:
            raise ValueError(
                f'the message on {connection.topic} at '
                f'{(logged_ns - reader.start_time) / SECOND:.1f} s is no {connection.msgtype}'
            ) from error
        yield connection.topic, logged_ns, message


def _skew_ns(logged_ns: int, message: Any) -> int | None:
    stamp_ns = max((stamp_to_ns(header.stamp) for header in headers(message)), default=0)
    return stamp_ns - logged_ns if stamp_ns > 0 else None


def _role(reader: Reader, connection: Connection) -> SensorRole:
    role = ROLES[connection.msgtype]
    if role is SensorRole.TF and connection.topic.endswith('tf_static'):
        return SensorRole.TF_STATIC
    if role is SensorRole.IMAGE:
        _, _, first = next(_messages(reader, [connection]))
        encoding = first.encoding if connection.msgtype == IMAGE else first.format
        named = encoding.startswith('mono16') and 'depth' in connection.topic
        if encoding.startswith(DEPTH_ENCODINGS) or named:
            return SensorRole.DEPTH
    return role
