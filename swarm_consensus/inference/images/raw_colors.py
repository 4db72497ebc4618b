"""
Conversion of chosen rows of YUV images and Bayer mosaics to RGB.

In YUV, the last pixel of an odd-sized row or column takes its neighbour's colour, because drivers
differ in what they send for it.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.images.opencv import opencv

Items = NDArray[Any]
# A slice has the step 1.
Rows = slice | NDArray[np.intp]


@value
class RawEncoding:
    """
    Memory layout of one raw encoding.

    :param kind: numpy name of an item, without byte order.
    :param pixel: items per pixel within a row.
    :param half_rows: whether height / 2 chroma rows follow the luma rows.
    :param height_min: minimum height that contains all colours.
    :param rows_converted: rows that must be converted to get one.
    :param decode: takes the memory (rows, width, pixel) and the wanted rows of the image, and
        returns them as RGB, (n, width, 3).
    """

    kind: str
    pixel: int
    half_rows: bool
    height_min: int
    rows_converted: int
    decode: Callable[[Items, Rows], Items]

    def rows(self, height: int) -> int:
        """Return the number of rows in memory."""
        return height + height // 2 if self.half_rows else height


def _packed(order: str, stored: Items, wanted: Rows) -> Items:
    """Decode 4:2:2, in which two pixels have four bytes in the given order."""
    cv2 = opencv()
    rows = stored[wanted]
    width = rows.shape[1]
    if width % 2:
        # Complete the last pair with the chroma of the pair before it.
        chroma = 1 - order.index('Y')
        rows = np.concatenate([rows, rows[:, -2:-1]], axis=1)
        rows[:, -2, chroma] = rows[:, -4, chroma]
    return np.asarray(cv2.cvtColor(rows, getattr(cv2, f'COLOR_YUV2RGB_{order}'))[:, :width])


def _planar(order: str, stored: Items, wanted: Rows) -> Items:
    """Decode 4:2:0 as 4:2:2, by interleaving each luma row with its chroma row."""
    height = -(-len(stored) * 2 // 3)
    chroma_rows = height + np.minimum(np.arange(height)[wanted] // 2, height // 2 - 1)
    rows = opencv().merge([stored[:height][wanted], stored[chroma_rows]])
    return _packed(order, rows, slice(None))


def _mosaic(pattern: str, stored: Items, wanted: Rows) -> Items:
    """
    Demosaic by averaging the nearest neighbours of each colour.

    :param pattern: OpenCV's name of the Bayer pattern.
    """
    cv2 = opencv()
    last = len(stored) - 1
    numbers = np.arange(last + 1)[wanted]
    # A row needs both neighbours, and only whole pairs of rows preserve the pattern.
    pairs = np.unique([(numbers - 1) // 2, (numbers + 1) // 2])
    needed = (2 * pairs[:, None] + (0, 1)).reshape(-1)
    # Reflecting at the edge pixel also preserves it.
    reflected = np.abs(last - np.abs(last - np.abs(needed)))
    mosaic = stored[reflected].astype(stored.dtype.newbyteorder('='), copy=False)
    mosaic = cv2.copyMakeBorder(mosaic, 0, 0, 2, 2, cv2.BORDER_REFLECT_101)
    colors: Items = cv2.cvtColor(mosaic, getattr(cv2, f'COLOR_Bayer{pattern}2RGB'))
    found = np.searchsorted(needed, numbers)
    if isinstance(wanted, slice):
        return colors[found[0] : found[-1] + 1, 2:-2]
    return colors[found, 2:-2]


_UYVY = RawEncoding('u1', 2, False, 1, 1, partial(_packed, 'UYVY'))
_YUYV = RawEncoding('u1', 2, False, 1, 1, partial(_packed, 'YUYV'))
# OpenCV names a pattern by the second and third pixel of its second row.
_PATTERNS = {'rggb': 'BG', 'grbg': 'GB', 'gbrg': 'GR', 'bggr': 'RG'}

# Names follow sensor_msgs/image_encodings.hpp.
RAW_ENCODINGS: dict[str, RawEncoding] = {
    'uyvy': _UYVY,
    'yuv422': _UYVY,
    'yuyv': _YUYV,
    'yuv422_yuy2': _YUYV,
    'nv12': RawEncoding('u1', 1, True, 2, 1, partial(_planar, 'YUYV')),
    'nv21': RawEncoding('u1', 1, True, 2, 1, partial(_planar, 'YVYU')),
} | {
    f'bayer_{order}{bits}': RawEncoding(f'u{bits // 8}', 1, False, 2, 4, partial(_mosaic, pattern))
    for bits in (8, 16)
    for order, pattern in _PATTERNS.items()
}
