"""
Zero-copy conversion of sensor messages to input for the inference package.

Only the message type selected by the parameters is imported.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from builtin_interfaces.msg import Time
import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.loading import Network
from swarm_consensus.inference.model import Preprocessor
from swarm_consensus.inference.pixels import Pixels, read_image
from swarm_consensus.inference.preprocess import (
    ImagePreprocessor,
    ScanPreprocessor,
    TensorPreprocessor,
)
from swarm_consensus.inference.spec import Color, InputKind, Spec


@value
class Sensor:
    """
    Reader for one kind of sensor message.

    :param message_type: message type to subscribe to.
    :param decode: returns the content of a message: an image as `Pixels`, possibly at a reduced
        scale, and any other message unchanged; raises FrameError.
    :param fill: puts that content into the model's input; raises FrameError.
    :param read: returns the image in a message, at full scale; None if the sensor has no images.
    :param warning: returns why a valid message may give poor results, or ''.
    """

    message_type: type
    decode: Callable[[Any], Any]
    fill: Callable[[Any], None]
    read: Callable[[Any], Pixels] | None = None
    warning: Callable[[Any], str] | None = None

    def write(self, message: Any) -> None:
        """Put the data of a message into the model's input; raises FrameError."""
        self.fill(self.decode(message))


# Default topic for each kind of input.
TOPICS = {
    InputKind.IMAGE: 'image',
    InputKind.COMPRESSED_IMAGE: 'image/compressed',
    InputKind.LASER_SCAN: 'scan',
    InputKind.TENSOR: 'tensor',
}


def sensor_for(model: Network) -> Sensor:
    """Return the sensor declared in a model's spec."""
    return _SENSORS[model.spec.input](model.spec, model.preprocessor)


def stamp_and_frame(message: Any) -> tuple[Time | None, str]:
    """Return a message's stamp (None unless valid and positive) and its frame_id."""
    header = getattr(message, 'header', None)
    if header is None:
        return None, ''
    stamp = header.stamp
    # A negative stamp is also invalid.
    set_by_driver = stamp.sec > 0 or (stamp.sec == 0 and stamp.nanosec > 0)
    # With more than a second in `nanosec`, the time may not fit a normalized stamp.
    fits = stamp.sec + stamp.nanosec // 1_000_000_000 < 2**31
    return (stamp if set_by_driver and fits else None), header.frame_id


def _image(spec: Spec, preprocessor: Preprocessor) -> Sensor:
    from sensor_msgs.msg import Image

    assert isinstance(preprocessor, ImagePreprocessor)

    def read(message: Image) -> Pixels:
        return read_image(message, spec.image_pixels_max)

    return Sensor(Image, read, preprocessor.write, read)


def _compressed_image(spec: Spec, preprocessor: Preprocessor) -> Sensor:
    from sensor_msgs.msg import CompressedImage

    from swarm_consensus.inference.compressed import decode_message, lost_color

    assert isinstance(preprocessor, ImagePreprocessor)

    def read(message: CompressedImage) -> Pixels:
        return decode_message(message.data, message.format, spec.image_pixels_max)

    def decode(message: CompressedImage) -> Pixels:
        return decode_message(
            message.data, message.format, spec.image_pixels_max, preprocessor.reduction_max
        )

    def warning(message: CompressedImage) -> str:
        return '' if spec.color is Color.GRAY else lost_color(message.format)

    return Sensor(CompressedImage, decode, preprocessor.write, read, warning)


def _laser_scan(_spec: Spec, preprocessor: Preprocessor) -> Sensor:
    from sensor_msgs.msg import LaserScan

    assert isinstance(preprocessor, ScanPreprocessor)

    def write(message: LaserScan) -> None:
        ranges = np.frombuffer(message.ranges, np.float32)
        preprocessor.write(ranges, message.range_min, message.range_max)

    return Sensor(LaserScan, lambda message: message, write)


def _tensor(_spec: Spec, preprocessor: Preprocessor) -> Sensor:
    from std_msgs.msg import Float32MultiArray

    assert isinstance(preprocessor, TensorPreprocessor)

    def write(message: Float32MultiArray) -> None:
        values = np.frombuffer(message.data, np.float32)
        offset = message.layout.data_offset
        if offset > values.size:
            raise FrameError(f'data_offset {offset} is beyond the {values.size} values')
        preprocessor.write(values[offset:])

    return Sensor(Float32MultiArray, lambda message: message, write)


_SENSORS: dict[InputKind, Callable[[Spec, Preprocessor], Sensor]] = {
    InputKind.IMAGE: _image,
    InputKind.COMPRESSED_IMAGE: _compressed_image,
    InputKind.LASER_SCAN: _laser_scan,
    InputKind.TENSOR: _tensor,
}
