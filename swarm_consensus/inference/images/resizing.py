"""
Cropping and resizing, with the filters of the libraries that models are trained with.

`bilinear` is OpenCV's, and the antialiased filters are Pillow's. Three shortcuts make large images
cheap: only the rows that a filter reads are converted to RGB, an image is halved before Pillow
gets it, and a JPEG may be decoded at a reduced scale. The last two change pixels slightly.
"""

from __future__ import annotations

from functools import lru_cache
import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.images.opencv import opencv
from swarm_consensus.inference.images.placement import Box, Placement, library_crop
from swarm_consensus.inference.pixels import Pixels
from swarm_consensus.inference.spec import Resize, Spec

Items = NDArray[Any]

ANTIALIASED = {Resize.BILINEAR_ANTIALIAS: 'BILINEAR', Resize.BICUBIC_ANTIALIAS: 'BICUBIC'}
# A shortcut leaves at least this factor for an antialiased filter, as Pillow's `thumbnail` does.
REDUCING_GAP = 2.0
# Pillow is fast enough for this many pixels, so they are not halved.
EXACT_PIXELS_MAX = 200_000
# The bicubic filter reads this many pixels of the result to each side.
FILTER_RADIUS = 2
# Choosing rows costs a copy, so it pays only if it saves this share of the conversion.
SAVED_ROWS_MIN = 0.5


def resize(pixels: Pixels, spec: Spec, placement: Placement) -> Items:
    """
    Return the region of an image that the model sees, at the size that it has in the input.

    :return: shape (to_rows, to_columns, channels), with the image's channels and range of values.
    """
    same_size = (placement.rows, placement.columns) == (placement.to_rows, placement.to_columns)
    if spec.resize is Resize.NEAREST:
        result = _nearest(pixels, placement)
    elif spec.resize in ANTIALIASED and not same_size:
        result = _antialiased(pixels, spec, placement)
    else:
        result = _bilinear(pixels, placement)
    return result.reshape(placement.to_rows, placement.to_columns, -1)


def reduction_max(spec: Spec, placement: Placement) -> float:
    """Return the factor by which a decoder may shrink an image before it is resized."""
    if spec.resize is Resize.NEAREST:
        return 1.0
    factor = min(placement.rows / placement.to_rows, placement.columns / placement.to_columns)
    return factor / REDUCING_GAP if spec.resize in ANTIALIASED else factor


def _nearest(pixels: Pixels, placement: Placement) -> Items:
    def nearest(first: int, size: int, wanted: int) -> NDArray[np.intp]:
        centres = (np.arange(wanted) + 0.5) * size / wanted
        return (first + centres.astype(np.intp)) // pixels.geometry.reduction

    rows = pixels.rows(nearest(placement.top, placement.rows, placement.to_rows))
    columns = nearest(placement.left, placement.columns, placement.to_columns)
    resized: Items = rows.take(columns, axis=1)
    return resized


def _bilinear(pixels: Pixels, placement: Placement) -> Items:
    cv2 = opencv()
    size = (placement.to_columns, placement.to_rows)
    box = _decoded_box(pixels, placement.box)
    if not all(edge.is_integer() for edge in box):
        return _bilinear_between_pixels(pixels.rows(), box, size)
    left, top, right, bottom = map(int, box)
    if pixels.raw is not None:
        wanted, weights = _rows_read(placement)
        if len(wanted) * pixels.raw.rows_converted <= (1 - SAVED_ROWS_MIN) * placement.rows:
            return _bilinear_from_rows(pixels.rows(wanted)[:, left:right], weights, size)
    region = pixels.rows(slice(top, bottom))[:, left:right]
    return region if region.shape[1::-1] == size else np.asarray(cv2.resize(region, size))


@lru_cache(4)
def _rows_read(placement: Placement) -> tuple[NDArray[np.intp], Items | None]:
    """
    Return the one or two rows around each row of a shrunk image, and the lower one's weight.

    There are no weights for a whole factor: an odd one reads one row, and an even one averages two.
    """
    factor, remainder = divmod(placement.rows, placement.to_rows)
    centres = (np.arange(placement.to_rows) + 0.5) * placement.rows / placement.to_rows - 0.5
    above = centres.astype(np.intp)
    weights = (centres - above).astype(np.float32)[:, None] if remainder else None
    offsets = (0, 1) if remainder or factor % 2 == 0 else (0,)
    return placement.top + (above[:, None] + offsets).reshape(-1), weights


def _bilinear_from_rows(rows: Items, weights: Items | None, size: tuple[int, int]) -> Items:
    """Resize the rows that `_rows_read` has chosen."""
    cv2 = opencv()
    if weights is None:
        return np.asarray(cv2.resize(rows, size))
    narrow = cv2.resize(rows, (size[0], len(rows))).reshape(len(rows), -1)
    upper = narrow[::2].astype(np.float32)
    return np.asarray(upper + (narrow[1::2] - upper) * weights)


def _bilinear_between_pixels(image: Items, box: Box, size: tuple[int, int]) -> Items:
    """Resize a region whose edges are not at whole pixels."""
    cv2 = opencv()
    left, top, right, bottom = box
    across = (right - left) / size[0]
    down = (bottom - top) / size[1]
    to_image = np.array([[across, 0, left + (across - 1) / 2], [0, down, top + (down - 1) / 2]])
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return np.asarray(
        cv2.warpAffine(image, to_image, size, flags=flags, borderMode=cv2.BORDER_REPLICATE)
    )


def _antialiased(pixels: Pixels, spec: Spec, placement: Placement) -> Items:
    geometry = pixels.geometry
    size = (placement.to_columns, placement.to_rows)
    box = library_crop(spec, geometry.height, geometry.width, size[1], size[0])
    # A library that resizes before it crops lets the filter read beyond the crop.
    readable = placement.box if box is None else (0, 0, geometry.width, geometry.height)
    readable = _decoded_box(pixels, readable)
    left, top, right, bottom = _decoded_box(pixels, box or placement.box)
    columns = _filter_span(left, right, size[0], readable[0], readable[2])
    rows = _filter_span(top, bottom, size[1], readable[1], readable[3])
    box = (left - columns.start, top - rows.start, right - columns.start, bottom - rows.start)
    image, box = _halved(pixels.rows(rows)[:, columns], box, size)
    return _filtered(image[..., : geometry.color.channels], box, size, ANTIALIASED[spec.resize])


def _filter_span(low: float, high: float, count: int, low_min: float, high_max: float) -> slice:
    """Return the pixels that a filter reads to turn the span `low` to `high` into `count`."""
    margin = (FILTER_RADIUS + 1) * max((high - low) / count, 1.0)
    return slice(int(max(low - margin, low_min)), math.ceil(min(high + margin, high_max)))


def _halved(image: Items, box: Box, size: tuple[int, int]) -> tuple[Items, Box]:
    """Average pairs of pixels while `REDUCING_GAP` allows it; return the image and its box."""
    cv2 = opencv()
    while True:
        left, top, right, bottom = box
        across = 2 if right - left >= 2 * REDUCING_GAP * size[0] else 1
        down = 2 if bottom - top >= 2 * REDUCING_GAP * size[1] else 1
        height, width = image.shape[:2]
        if across == down == 1 or height * width <= EXACT_PIXELS_MAX:
            return image, box
        if height % down or width % across:
            image = cv2.copyMakeBorder(
                image, 0, height % down, 0, width % across, cv2.BORDER_REPLICATE
            )
        half_size = (image.shape[1] // across, image.shape[0] // down)
        image = np.atleast_3d(cv2.resize(image, half_size))
        box = (left / across, top / down, right / across, bottom / down)


def _filtered(image: Items, box: Box, size: tuple[int, int], filter_name: str) -> Items:
    from PIL import Image

    def filtered(values: Items) -> Items:
        return np.asarray(Image.fromarray(values).resize(size, Image.Resampling[filter_name], box))

    if image.dtype == np.uint8:
        return filtered(image[..., 0] if image.shape[2] == 1 else image)
    # Pillow's only other type for filters is a single plane of float32.
    return np.dstack([filtered(plane.astype(np.float32)) for plane in image.transpose(2, 0, 1)])


def _decoded_box(pixels: Pixels, box: Box) -> Box:
    """Convert a box in the full image to the pixels that `pixels.rows` returns."""
    left, top, right, bottom = (edge / pixels.geometry.reduction for edge in box)
    return left, top, right, bottom
