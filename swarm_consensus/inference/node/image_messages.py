"""Pixel access to serialized image messages."""

from __future__ import annotations

from rclpy.serialization import deserialize_message
from sensor_msgs.msg import CompressedImage

from swarm_consensus.inference.compressed import decode
from swarm_consensus.inference.pixels import Pixels, view_pixels

PIXELS_MAX = 50_000_000


def pixels_from_serialized(kind: type, data: bytes) -> Pixels:
    """
    Return the pixels of a serialized Image or CompressedImage.

    :raises FrameError: the image cannot be decoded.
    """
    message = deserialize_message(data, kind)
    if kind is CompressedImage:
        return decode(message.data, PIXELS_MAX)
    return view_pixels(
        message.data,
        encoding=message.encoding,
        height=message.height,
        width=message.width,
        step=message.step,
        is_bigendian=bool(message.is_bigendian),
        pixels_max=PIXELS_MAX,
    )
