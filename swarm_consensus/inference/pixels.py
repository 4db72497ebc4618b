"""
Zero-copy view of an image in memory; only raw colour encodings are copied.

`Pixels` locates each channel of each pixel in a flat buffer, so that resizing reads only the values
it needs. Dimensions come from a message and are validated before any read.

Bayer mosaics and chroma-subsampled YUV are decoded to full red, green and blue planes, so resizing
is independent of the encoding. In YUV, the last pixel of an odd-sized row or column takes its
neighbour's colour, because drivers differ in what they send for it.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable
from functools import partial
from itertools import product
from typing import Any, Union

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.spec import Color

Items = NDArray[Any]


@value
class RawEncoding:
    """
    Memory layout of one raw encoding.

    :param kind: numpy name of an item, without byte order.
    :param pixel: items per pixel within a row.
    :param half_rows: whether height / 2 chroma rows follow the luma rows.
    :param height_min: minimum height that contains all colours.
    :param decode: converts rows of shape (rows, width * pixel) to RGB, (3, height, width).
    """

    kind: str
    pixel: int
    half_rows: bool
    height_min: int
    decode: Callable[[Items], Items]

    def rows(self, height: int) -> int:
        """Return the number of rows in memory."""
        return height + height // 2 if self.half_rows else height


def _packed(luma: int, blue: int, red: int, rows: Items) -> Items:
    """Decode packed 4:2:2 (two pixels in four bytes), given each component's byte offset."""
    pairs = rows.shape[1] // 4
    return _rgb(rows[:, luma::2], rows[:, blue::4][:, :pairs], rows[:, red::4][:, :pairs])


def _planar(blue: int, red: int, rows: Items) -> Items:
    """Decode 4:2:0: the luma plane, followed by one chroma row per two luma rows."""
    height = -(-rows.shape[0] * 2 // 3)
    pairs = rows.shape[1] // 2
    colors = rows[height:]
    return _rgb(rows[:height], colors[:, blue::2][:, :pairs], colors[:, red::2][:, :pairs])


def _rgb(luma: Items, blue: Items, red: Items) -> Items:
    """
    Turn Y'CbCr of ITU-R BT.601 in its studio range (16 to 235) into RGB, as OpenCV does.

    :param luma: shape (height, width).
    :param blue: Cb, shape (height or height // 2, width // 2); `red` is Cr.
    """
    height, width = luma.shape
    tall = 1 if blue.shape[0] == height else 2
    result = np.empty((3, *luma.shape), np.uint8)
    blues = blue.astype(np.float32) - 128
    reds = red.astype(np.float32) - 128
    # Fixed point in 1/32, the most that fits 16 bits: twice as fast as floats, accurate to 1/255.
    shares = [
        np.rint(share * np.float32(32)).astype(np.int16)
        for share in (1.596 * reds, -0.392 * blues - 0.813 * reds, 2.017 * blues)
    ]
    if height % tall or width % 2:
        shares = [np.pad(share, ((0, height % tall), (0, width % 2)), 'edge') for share in shares]
    # Process each position within a chroma block separately, because numpy is slow on an inner axis
    # of length 2.
    for y, x in product(range(tall), (0, 1)):
        # 1.164 * (luma - 16) + 0.5; the half is for rounding.
        bright = (luma[y::tall, x::2].astype(np.uint16) * np.uint16(149)) >> 2
        bright = bright.astype(np.int16) - np.int16(580)
        rows, columns = bright.shape
        for plane, share in zip(result, shares, strict=True):
            mixed = bright + share[:rows, :columns]
            mixed >>= 5
            np.maximum(mixed, 0, out=mixed)
            np.minimum(mixed, 255, out=mixed)
            plane[y::tall, x::2] = mixed
    return result


def _mosaic(first_red: tuple[int, int], rows: Items) -> Items:
    """
    Demosaic a Bayer image by averaging the nearest neighbours of each colour.

    :param first_red: row and column of the red pixel in the first 2 x 2 block.
    """
    # Reflecting at the edge pixel preserves the Bayer pattern in the padding.
    wide = np.pad(rows.astype(np.uint16 if rows.itemsize == 1 else np.uint32), 1, mode='reflect')
    own = wide[1:-1, 1:-1]
    above_below = wide[:-2] + wide[2:]
    beside = wide[1:-1, :-2] + wide[1:-1, 2:]
    corners = (above_below[:, :-2] + above_below[:, 2:] + 2) >> 2
    above_below = above_below[:, 1:-1]
    cross = (above_below + beside + 2) >> 2
    above_below = (above_below + 1) >> 1
    beside = (beside + 1) >> 1
    result = np.empty((3, *rows.shape), rows.dtype.newbyteorder('='))
    red_y, red_x = first_red
    for y, x in product((0, 1), (0, 1)):
        if (y == red_y) == (x == red_x):  # red or blue
            planes = (own, cross, corners) if y == red_y else (corners, cross, own)
        else:
            planes = (beside, own, above_below) if y == red_y else (above_below, own, beside)
        for target, plane in zip(result, planes, strict=True):
            target[y::2, x::2] = plane[y::2, x::2]
    return result


_UYVY = RawEncoding('u1', 2, False, 1, partial(_packed, 1, 0, 2))
_YUYV = RawEncoding('u1', 2, False, 1, partial(_packed, 0, 1, 3))
_FIRST_RED = {'rggb': (0, 0), 'grbg': (0, 1), 'gbrg': (1, 0), 'bggr': (1, 1)}

# Names follow sensor_msgs/image_encodings.hpp.
RAW_ENCODINGS: dict[str, RawEncoding] = {
    'uyvy': _UYVY,
    'yuv422': _UYVY,
    'yuyv': _YUYV,
    'yuv422_yuy2': _YUYV,
    'nv12': RawEncoding('u1', 1, True, 2, partial(_planar, 0, 1)),
    'nv21': RawEncoding('u1', 1, True, 2, partial(_planar, 1, 0)),
} | {
    f'bayer_{order}{bits}': RawEncoding(f'u{bits // 8}', 1, False, 2, partial(_mosaic, first))
    for bits in (8, 16)
    for order, first in _FIRST_RED.items()
}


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
    if raw is not None:
        rows = np.ndarray((rows_count, width * pixel), dtype, flat, strides=(step, itemsize))
        planes = raw.decode(rows)
        geometry = Geometry(
            height,
            width,
            row=width,
            pixel=1,
            color=color,
            dtype=planes.dtype.str,
            channel=height * width,
        )
        return Pixels(geometry, planes.reshape(-1))
    if step % itemsize:
        # Rows that are not aligned to the item size cannot be indexed, so pack them.
        rows = np.ndarray((height, row_bytes), np.uint8, flat, strides=(step, 1))
        flat = np.ascontiguousarray(rows).reshape(-1)
        step = row_bytes
        needed = row_bytes * height
    items = flat[:needed].view(dtype)
    geometry = Geometry(
        height, width, row=step // itemsize, pixel=pixel, color=color, dtype=dtype.str
    )
    return Pixels(geometry, items)


def pixels_of(array: NDArray[Any], color: Color) -> Pixels:
    """
    Describe an already decoded array.

    :param array: shape (height, width) or (height, width, channels), uint8 or uint16.
    """
    array = np.ascontiguousarray(array)
    height, width = array.shape[:2]
    pixel = 1 if array.ndim == 2 else array.shape[2]
    geometry = Geometry(
        height, width, row=width * pixel, pixel=pixel, color=color, dtype=array.dtype.str
    )
    return Pixels(geometry, array.reshape(-1))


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
