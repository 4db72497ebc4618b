"""Pixel access to image messages."""

from __future__ import annotations

from rclpy.serialization import deserialize_message
from sensor_msgs.msg import CompressedImage, Image

from swarm_consensus.inference.compressed import decode
from swarm_consensus.inference.pixels import Pixels, read_image

PIXELS_MAX = 50_000_000


def pixels_of(message: Image | CompressedImage) -> Pixels:
    """Return the pixels of a raw or compressed image; raises FrameError."""
    if isinstance(message, CompressedImage):
        return decode(message.data, PIXELS_MAX)
    return read_image(message, PIXELS_MAX)


def pixels_from_serialized(kind: type, data: bytes) -> Pixels:
    """
    Return the pixels of a serialized Image or CompressedImage.

    :raises FrameError: the image cannot be decoded.
    """
    return pixels_of(deserialize_message(data, kind))
