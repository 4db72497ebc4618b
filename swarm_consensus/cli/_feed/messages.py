"""Helpers for the played ROS messages: types, stamps and image conversions."""

from __future__ import annotations

from array import array
import importlib
import io
from typing import Any

import numpy as np
from numpy.typing import NDArray
import PIL.Image
from sensor_msgs.msg import CompressedImage, Image

from swarm_consensus.cli._feed.source import COMPRESSED_IMAGE, IMAGE
from swarm_consensus.inference.detection.drawing import as_rgb
from swarm_consensus.inference.node.image_messages import pixels_of

CAMERA_FRAME = 'camera'
JPEG_QUALITY = 95


def message_class(name: str) -> type:
    """Return the class for a name such as `sensor_msgs/msg/Image`."""
    module, _, kind = name.replace('/', '.').rpartition('.')
    found: type = getattr(importlib.import_module(module), kind)
    return found


def headers(message: Any) -> list[Any]:
    """Return the headers of a message; a TFMessage has one for each transform."""
    return [each.header for each in getattr(message, 'transforms', [message])]


def image_message(rgb: NDArray[np.uint8]) -> Image:
    """Return an Image without a stamp for pixels [height, width, 3]."""
    height, width = rgb.shape[:2]
    message = Image(height=height, width=width, encoding='rgb8', step=3 * width)
    message.header.frame_id = CAMERA_FRAME
    message.data = array('B', rgb.tobytes())
    return message


def converted(message: Any, wanted: str) -> Any:
    """Compress or decompress an image to match the wanted type; may raise FrameError."""
    if wanted == IMAGE and isinstance(message, CompressedImage):
        result = image_message(as_rgb(pixels_of(message)))
    elif wanted == COMPRESSED_IMAGE and isinstance(message, Image):
        file = io.BytesIO()
        PIL.Image.fromarray(as_rgb(pixels_of(message))).save(file, 'JPEG', quality=JPEG_QUALITY)
        result = CompressedImage(format='jpeg', data=array('B', file.getvalue()))
    else:
        return message
    result.header = message.header
    return result
