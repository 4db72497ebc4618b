"""
Views of serialized sensor messages, which copy none of their data.

A view has those fields of its message type that a `Sensor` reads. Creating it takes the same time
for a message of any size.
"""

from __future__ import annotations

from collections.abc import Callable
import struct

from builtin_interfaces.msg import Time
import numpy as np
from numpy.typing import NDArray
from std_msgs.msg import Header

from swarm_consensus.core.base.values import value
from swarm_consensus.core.ros.cdr import ORDERS, CdrReader
from swarm_consensus.inference.errors import FrameError


@value
class ImageView:
    """A sensor_msgs/Image."""

    header: Header
    height: int
    width: int
    encoding: str
    is_bigendian: int
    step: int
    data: memoryview


@value
class CompressedImageView:
    """A sensor_msgs/CompressedImage."""

    header: Header
    format: str
    data: memoryview


@value
class ScanView:
    """A sensor_msgs/LaserScan."""

    header: Header
    range_min: float
    range_max: float
    ranges: NDArray[np.float32]


@value
class LayoutView:
    """A std_msgs/MultiArrayLayout."""

    data_offset: int


@value
class TensorView:
    """A std_msgs/Float32MultiArray."""

    layout: LayoutView
    data: NDArray[np.float32]


SensorView = ImageView | CompressedImageView | ScanView | TensorView


def view_message(message_type: type, data: bytes) -> SensorView:
    """
    Return the view of a serialized message, in either byte order.

    :raises FrameError: the bytes are not a message of this type.
    """
    read = _READERS[message_type.__name__]
    try:
        return read(CdrReader(data, ORDERS[data[:2]]))
    except (KeyError, struct.error, ValueError):
        raise FrameError(f'the message is not a valid {message_type.__name__}') from None


def _header(reader: CdrReader) -> Header:
    (seconds,) = reader.numbers('i', 4)
    nanoseconds = reader.length()
    return Header(stamp=Time(sec=seconds, nanosec=nanoseconds), frame_id=reader.text())


def _image(reader: CdrReader) -> ImageView:
    return ImageView(
        header=_header(reader),
        height=reader.length(),
        width=reader.length(),
        encoding=reader.text(),
        is_bigendian=int(reader.numbers('B', 1)[0]),
        step=reader.length(),
        data=reader.octets(),
    )


def _compressed_image(reader: CdrReader) -> CompressedImageView:
    return CompressedImageView(header=_header(reader), format=reader.text(), data=reader.octets())


def _scan(reader: CdrReader) -> ScanView:
    header = _header(reader)
    *_, range_min, range_max = reader.numbers('f', 4, 7)
    return ScanView(header, range_min, range_max, reader.float_array())


def _tensor(reader: CdrReader) -> TensorView:
    for _ in range(reader.length()):
        reader.text()  # label
        reader.skip(4, 2)  # size and stride
    return TensorView(LayoutView(reader.length()), reader.float_array())


# The keys are names, so that a node imports only the message type that it receives.
_READERS: dict[str, Callable[[CdrReader], SensorView]] = {
    'Image': _image,
    'CompressedImage': _compressed_image,
    'LaserScan': _scan,
    'Float32MultiArray': _tensor,
}
