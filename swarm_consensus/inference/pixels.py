"""
Zero-copy view of an image in memory.

Dimensions come from a message and are validated before any read. YUV and Bayer images are converted
to RGB only when they are read, and only in the rows that are read.
"""

from __future__ import annotations

from array import array
from typing import Any, Union

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.images.raw_colors import RAW_ENCODINGS, RawEncoding, Rows
from swarm_consensus.inference.spec import Color

Buffer = Union[bytes, bytearray, memoryview, 'array[int]']

# encoding -> (item type, items per pixel, colour order of the first items). Names follow
# sensor_msgs/image_encodings.hpp. Encodings named after an OpenCV type are assumed to be BGR.
ENCODINGS: dict[str, tuple[str, int, Color]] = {
    'mono8': ('u1', 1, Color.GRAY),
    '8UC1': ('u1', 1, Color.GRAY),
    'rgb8': ('u1', 3, Color.RGB),
    'bgr8': ('u1', 3, Color.BGR),
    'rgba8': ('u1', 4, Color.RGB),
    'bgra8': ('u1', 4, Color.BGR),
    '8UC3': ('u1', 3, Color.BGR),
    '8UC4': ('u1', 4, Color.BGR),
    'mono16': ('u2', 1, Color.GRAY),
    '16UC1': ('u2', 1, Color.GRAY),
    'rgb16': ('u2', 3, Color.RGB),
    'bgr16': ('u2', 3, Color.BGR),
    'rgba16': ('u2', 4, Color.RGB),
    'bgra16': ('u2', 4, Color.BGR),
    '16UC3': ('u2', 3, Color.BGR),
    '16UC4': ('u2', 4, Color.BGR),
    '32FC1': ('f4', 1, Color.GRAY),
}
# Maximum length of an unknown encoding's name in an error message.
NAME_CHARACTERS_MAX = 40


@value
class Geometry:
    """
    Size and type of an image.

    :param height: height of the camera's image, even if it was decoded at a reduced scale.
    :param color: colour order of the first channels of a pixel.
    :param dtype: numpy name of a channel's type, in native byte order.
    :param reduction: each pixel in memory covers this many pixels a side of the camera's image.
    """

    height: int
    width: int
    color: Color
    dtype: str
    reduction: int = 1


@value
class Pixels:
    """
    An image in memory.

    :param stored: the memory, shape (rows, columns, items of a pixel).
    :param raw: how `stored` is converted to RGB; None if it holds the channels themselves.
    """

    geometry: Geometry
    stored: NDArray[Any]
    raw: RawEncoding | None = None

    def rows(self, wanted: Rows = slice(None)) -> NDArray[Any]:
        """
        Return rows of the image, at its reduced scale if it has one; do not write to them.

        :return: shape (rows, columns, channels); a fourth channel is alpha.
        :raises FrameError: a raw encoding cannot be converted, because OpenCV is missing.
        """
        if self.raw is not None:
            return self.raw.decode(self.stored, wanted)
        rows = self.stored[wanted]
        return (
            rows if rows.dtype.isnative and rows.flags.aligned else rows.astype(self.geometry.dtype)
        )


def view_pixels(
    data: Buffer,
    *,
    encoding: str,
    height: int,
    width: int,
    step: int,
    is_bigendian: bool,
    pixels_max: int,
) -> Pixels:
    """
    Describe the data of a sensor_msgs/Image, without copying it.

    :param data: image bytes; must outlive the result.
    :param step: bytes from one row to the next.
    :raises FrameError: unknown encoding, no pixels, too many, or too few bytes.
    """
    raw = RAW_ENCODINGS.get(encoding)
    if raw is not None:
        kind = raw.kind
        pixel = raw.pixel
        color = Color.RGB
    elif encoding in ENCODINGS:
        kind, pixel, color = ENCODINGS[encoding]
    else:
        raise FrameError(
            f'encoding {encoding[:NAME_CHARACTERS_MAX]!r} is not supported: have the driver '
            'publish another, such as rgb8 or mono8, or convert the image first; supported are '
            f'{", ".join((*ENCODINGS, *RAW_ENCODINGS))}'
        )
    itemsize = int(kind[1])
    if height < 1 or width < 1:
        raise FrameError(f'an image of {width} x {height} pixels is empty')
    if height * width > pixels_max:
        raise FrameError(
            f'an image of {width} x {height} pixels is more than image_pixels_max {pixels_max}'
        )
    row_bytes = width * pixel * itemsize
    if step < row_bytes:
        raise FrameError(f'step is {step}, but a row of {width} {encoding} pixels is {row_bytes}')
    if raw is not None and (width < 2 or height < raw.height_min):
        raise FrameError(f'{width} x {height} pixels are too few for the colours of {encoding}')
    flat = np.frombuffer(data, np.uint8)
    rows_count = height if raw is None else raw.rows(height)
    needed = step * (rows_count - 1) + row_bytes  # the last row's padding may be omitted
    if flat.size < needed:
        raise FrameError(f'the image has {flat.size} bytes of data where {needed} are needed')
    order = '>' if is_bigendian else '<'
    dtype = np.dtype(kind if itemsize == 1 else order + kind)
    strides = (step, pixel * itemsize, itemsize)
    stored = np.ndarray((rows_count, width, pixel), dtype, flat, strides=strides)
    return Pixels(Geometry(height, width, color, np.dtype(kind).str), stored, raw)


def pixels_of(array: NDArray[Any], color: Color) -> Pixels:
    """
    Describe an already decoded array.

    :param array: shape (height, width) or (height, width, channels), uint8 or uint16.
    """
    height, width = array.shape[:2]
    geometry = Geometry(height, width, color, array.dtype.newbyteorder('=').str)
    return Pixels(geometry, np.ascontiguousarray(array).reshape(height, width, -1))


def read_image(message: Any, pixels_max: int) -> Pixels:
    """Return the pixels of a sensor_msgs/Image; raise FrameError if it is invalid."""
    return view_pixels(
        message.data,
        encoding=message.encoding,
        height=message.height,
        width=message.width,
        step=message.step,
        is_bigendian=bool(message.is_bigendian),
        pixels_max=pixels_max,
    )
