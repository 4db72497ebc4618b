"""Pixel access to image messages."""

from __future__ import annotations

import struct

from sensor_msgs.msg import CompressedImage, Image

from swarm_consensus.core.ros.cdr import ORDERS, CdrReader
from swarm_consensus.inference.compressed import decode_message
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.pixels import Pixels, read_image, view_pixels

PIXELS_MAX = 50_000_000


def pixels_of(message: Image | CompressedImage) -> Pixels:
    """Return the pixels of a raw or compressed image; raises FrameError."""
    if isinstance(message, CompressedImage):
        return decode_message(message.data, message.format, PIXELS_MAX)
    return read_image(message, PIXELS_MAX)


def pixels_from_serialized(kind: type, data: bytes) -> Pixels:
    """
    Return the pixels of a serialized Image or CompressedImage.

    :raises FrameError: the image cannot be decoded.
    """
    try:
        reader = CdrReader(data, ORDERS[data[:2]])
        reader.stamp_ns()
        reader.text()  # frame
        if kind is CompressedImage:
            format_ = reader.text()
            return decode_message(reader.octets(), format_, PIXELS_MAX)
        height = reader.length()
        width = reader.length()
        encoding = reader.text()
        (is_bigendian,) = reader.numbers('B', 1)
        step = reader.length()
        items = reader.octets()
    except (KeyError, struct.error, ValueError):
        raise FrameError(f'the message is not a valid {kind.__name__}') from None
    return view_pixels(
        items,
        encoding=encoding,
        height=height,
        width=width,
        step=step,
        is_bigendian=bool(is_bigendian),
        pixels_max=PIXELS_MAX,
    )
