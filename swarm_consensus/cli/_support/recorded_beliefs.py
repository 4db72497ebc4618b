"""Reads the Belief messages in a file of `swarm record` or in a rosbag2."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path, PurePosixPath

from rclpy.serialization import deserialize_message

from swarm_consensus.cli._feed.bag import BagReader, open_bag
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.msg import Belief
from swarm_consensus.operations.calibration.belief_messages import TimedMessage
from swarm_consensus.operations.calibration.examples import CalibrationError

BELIEF_TYPE = 'swarm_consensus/msg/Belief'
DETECTIONS_TYPE = 'vision_msgs/msg/Detection2DArray'


def belief_messages(path: Path) -> Iterator[TimedMessage]:
    """
    Yield the beliefs in the order of the recording.

    :raises CalibrationError: the recording is damaged, or has none.
    """
    with opened_recording(path) as bag:
        topics = [(name, kind) for name, kind in bag.counts if kind == BELIEF_TYPE]
        for (topic, _), logged_ns, data in bag.records(topics):
            belief = deserialize_message(data, Belief)
            # consensus_node ignores this field, so a user's node may leave it empty.
            belief.robot = belief.robot or PurePosixPath(topic).parent.name
            yield (logged_ns - bag.start_ns) / SECOND, belief
    if not topics:
        raise CalibrationError(f'{path} has no `belief` topic; record them with `swarm record`')


def message_types(path: Path) -> set[str]:
    """Return the types of a recording's messages; raise CalibrationError if it is damaged."""
    with opened_recording(path) as bag:
        return {kind for _, kind in +bag.counts}


@contextmanager
def opened_recording(path: Path) -> Iterator[BagReader]:
    """Open a recording; each error within the block becomes a CalibrationError."""
    try:
        with open_bag(path) as bag:
            yield bag
    except Exception as error:
        # The decompressors, SQLite and the CDR parser have no common error type.
        raise CalibrationError(f'{path} is damaged or not a ROS 2 recording: {error}') from error
