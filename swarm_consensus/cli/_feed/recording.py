"""A rosbag2 directory, or an .mcap or .db3 file, as a source."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from rclpy.serialization import deserialize_message

from swarm_consensus.cli._feed.bag import BagReader, Topic, open_bag
from swarm_consensus.cli._feed.messages import headers, message_class
from swarm_consensus.cli._feed.source import (
    COMPRESSED_IMAGE,
    IMAGE,
    FeedError,
    SensorRole,
    SourceMessage,
    SourceTopic,
)
from swarm_consensus.core.base.units import SECOND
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
        with self._opened() as bag:
            streams = {
                name: SourceTopic(name, kind, _role(bag, name, kind))
                for (name, kind), count in bag.counts.items()
                if kind in ROLES and count
            }
            self.duration_ns: int | None = bag.duration_ns
            topics = sorted({name for name, _ in bag.counts})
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
        with self._opened() as bag:
            topics = [(each.name, each.type) for each in self.streams if each.name in streams]
            pacing = [each for each in topics if each[0] == streams[0]]
            # The stamps' clock minus the recorder's clock.
            skew_ns = _skew_ns(*next(_messages(bag, pacing))[1:]) or 0
            origin_ns = bag.start_ns + skew_ns
            for topic, logged_ns, message in _messages(bag, topics):
                if topic == streams[0] and (new_ns := _skew_ns(logged_ns, message)) is not None:
                    if abs(new_ns - skew_ns) > JUMP_NS:
                        origin_ns += new_ns - skew_ns
                    skew_ns = new_ns
                yield SourceMessage(topic, logged_ns + skew_ns - origin_ns, message, origin_ns)

    @contextmanager
    def _opened(self) -> Iterator[BagReader]:
        try:
            with open_bag(self._path) as bag:
                yield bag
        except Exception as error:
            # The decompressors, SQLite and the CDR parser have no common error type.
            reason = str(error) or type(error).__name__
            raise FeedError(
                f'{self._path} is damaged or not a ROS 2 recording: {reason}'
            ) from error


def _messages(bag: BagReader, topics: Sequence[Topic]) -> Iterator[tuple[str, int, Any]]:
    """Yield the topic, the recorder's time and the message."""
    for (name, kind), logged_ns, data in bag.records(topics):
        try:
            message = deserialize_message(data, message_class(kind))
        except RuntimeError as error:
            raise ValueError(
                f'the message on {name} at {(logged_ns - bag.start_ns) / SECOND:.1f} s is not a '
                f'valid {kind}'
            ) from error
        yield name, logged_ns, message


def _skew_ns(logged_ns: int, message: Any) -> int | None:
    stamp_ns = max((stamp_to_ns(header.stamp) for header in headers(message)), default=0)
    return stamp_ns - logged_ns if stamp_ns > 0 else None


def _role(bag: BagReader, name: str, kind: str) -> SensorRole:
    role = ROLES[kind]
    if role is SensorRole.TF and name.endswith('tf_static'):
        return SensorRole.TF_STATIC
    if role is SensorRole.IMAGE:
        _, _, first = next(_messages(bag, [(name, kind)]))
        encoding = first.encoding if kind == IMAGE else first.format
        named = encoding.startswith('mono16') and 'depth' in name
        if encoding.startswith(DEPTH_ENCODINGS) or named:
            return SensorRole.DEPTH
    return role
