"""
Zero-copy view of an image in memory; only raw colour encodings are copied.

`Pixels` locates each channel of each pixel in a flat buffer, so that resizing reads only the values
it needs. Dimensions come from a message and are validated before any read.
"""

from __future__ import annotations

from array import array
from typing import Any, Union

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.raw_colors import RAW_ENCODINGS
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
    Memory layout of an image; images with equal geometry can share a plan.

    :param row: items from one row to the next, padding included.
    :param pixel: items from one pixel to the next.
    :param color: colour order of the first items of a pixel.
    :param dtype: numpy name of an item, with byte order.
    :param channel: items from one colour of a pixel to the next.
    """

    height: int
    width: int
    row: int
    pixel: int
    color: Color
    dtype: str
    channel: int = 1


@value
class Pixels:
    """
    An image in memory.

    :param items: flat buffer, shape (n,), that covers the entire geometry.
    """

    geometry: Geometry
    items: NDArray[Any]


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
    Describe the data of a sensor_msgs/Image, without copying if possible.

    :param data: image bytes; must outlive the result.
    :param step: bytes from one row to the next.
    :raises FrameError: unknown encoding, no pixels, too many, or too few bytes.
    """
    raw = RAW_ENCODINGS.get(encoding)
    if raw is not None:
        kind, pixel, color = raw.kind, raw.pixel, Color.RGB
    elif encoding in ENCODINGS:
        kind, pixel, color = ENCODINGS[encoding]
    else:
        raise FrameError(
            f'encoding {encoding[:NAME_CHARACTERS_MAX]!r} is not supported: have the driver '
            'publish another, such as rgb8 or mono8, or convert the picture before; supported are '
            f'{", ".join((*ENCODINGS, *RAW_ENCODINGS))}'
        )
    itemsize = int(kind[1])
    if height < 1 or width < 1:
        raise FrameError(f'a picture of {width} x {height} pixels')
    if height * width > pixels_max:
        raise FrameError(
            f'a picture of {width} x {height} pixels is more than image_pixels_max {pixels_max}'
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
        raise FrameError(f'{flat.size} bytes of data where {needed} are needed')
    order = '>' if is_bigendian else '<'
    dtype = np.dtype(kind if itemsize == 1 else order + kind)
    if raw is not None:
        rows = np.ndarray((rows_count, width * pixel), dtype, flat, strides=(step, itemsize))
        planes = raw.decode(rows)
        geometry = Geometry(height, width, width, 1, color, planes.dtype.str, height * width)
        return Pixels(geometry, planes.reshape(-1))
    if step % itemsize:
        # Rows that are not aligned to the item size cannot be indexed, so pack them.
        rows = np.ndarray((height, row_bytes), np.uint8, flat, strides=(step, 1))
        flat, step = np.ascontiguousarray(rows).reshape(-1), row_bytes
        needed = row_bytes * height
    items = flat[:needed].view(dtype)
    geometry = Geometry(height, width, step // itemsize, pixel, color, dtype.str)
    return Pixels(geometry, items)


def pixels_of(array: NDArray[Any], color: Color) -> Pixels:
    """
    Describe an already decoded array.

    :param array: shape (height, width) or (height, width, channels), uint8 or uint16.
    """
    array = np.ascontiguousarray(array)
    height, width = array.shape[:2]
    pixel = 1 if array.ndim == 2 else array.shape[2]
    geometry = Geometry(height, width, width * pixel, pixel, color, array.dtype.str)
    return Pixels(geometry, array.reshape(-1))
