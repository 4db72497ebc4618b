"""Writes and reads the videos and recordings that tests of `swarm feed` play."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

import av
from av.video.reformatter import VideoReformatter
import numpy as np
from rclpy.serialization import serialize_message
from rosbags.rosbag2 import StoragePlugin, Writer
from rosbags.typesys import Stores, get_typestore

from swarm_consensus.core.ros.definitions import type_name

SECOND = 1_000_000_000


def write_video(
    path: Path, frames: Sequence[np.ndarray], fps: int = 25, rotation: int = 0, **options: str
) -> Path:
    """Write RGB images as H.264."""
    with av.open(str(path), 'w', options=options) as container:
        stream = container.add_stream('h264', rate=fps, options={'crf': '10'})
        stream.codec_context.height, stream.codec_context.width = frames[0].shape[:2]
        if rotation:
            stream.set_display_rotation(rotation)
        for frame in frames:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(frame, format='rgb24')))
        container.mux(stream.encode(None))
    return path


def read_video(path: Path) -> tuple[list[float], list[np.ndarray]]:
    """Return the times and the RGB images of a video."""
    with av.open(str(path)) as container:
        frames = list(container.decode(video=0))
    # Avoid PyAV's thread-local reformatter, which blocks a fork in another thread.
    reformatter = VideoReformatter()
    images = [reformatter.reformat(each, format='rgb24').to_ndarray() for each in frames]
    return [each.time for each in frames], images


def stamped(message: Any, stamp_ns: int, frame: str = 'camera') -> Any:
    """Return a message with its header set."""
    message.header.stamp.sec, message.header.stamp.nanosec = divmod(stamp_ns, SECOND)
    message.header.frame_id = frame
    return message


def write_bag(path: Path, messages: Iterable[tuple[str, int, Any]], mcap: bool = True) -> Path:
    """
    Write a rosbag2 directory.

    :param messages: topic, the recorder's time in ns, and a message; or bytes for a known topic.
    """
    plugin = StoragePlugin.MCAP if mcap else StoragePlugin.SQLITE3
    types = get_typestore(Stores.ROS2_JAZZY)
    connections: dict[str, Any] = {}
    with Writer(path, version=9, storage_plugin=plugin) as writer:
        for topic, time_ns, message in messages:
            if topic not in connections:
                kind = type_name(type(message))
                connections[topic] = writer.add_connection(topic, kind, typestore=types)
            data = message if isinstance(message, bytes) else serialize_message(message)
            writer.write(connections[topic], time_ns, data)
    return path
