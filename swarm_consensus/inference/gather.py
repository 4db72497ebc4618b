"""
Which pixels of a picture in memory go where in the model's input: worked out once a geometry.

Crop, resize, colour order and layout together decide for one sampler, so that a picture is read
once and nothing is moved that is not needed.
"""

from __future__ import annotations

import numpy as np
from PIL import Image

from swarm_consensus.inference.pixels import Geometry
from swarm_consensus.inference.samplers import (
    Antialiased,
    Floats,
    FourTaps,
    Indices,
    Nearest,
    Sampler,
    Window,
)
from swarm_consensus.inference.spec import Color, Fit, Layout, Resize, Spec, Task
from swarm_consensus.protocols.values import value

# Weights of red, green and blue in the brightness of a pixel (ITU-R BT.601, 2.5.1).
LUMA = {Color.RGB: (0.299, 0.587, 0.114), Color.BGR: (0.114, 0.587, 0.299)}
ANTIALIASED = {
    Resize.BILINEAR_ANTIALIAS: Image.Resampling.BILINEAR,
    Resize.BICUBIC_ANTIALIAS: Image.Resampling.BICUBIC,
}


@value
class Placement:
    """
    Which part of a picture fills which part of the model's input, in pixels of each.

    :param top: of the part of the picture; with `left`, `rows` and `columns`.
    :param to_top: of the part of the input; with `to_left`, `to_rows` and `to_columns`.
    """

    top: int
    left: int
    rows: int
    columns: int
    to_top: int
    to_left: int
    to_rows: int
    to_columns: int


@value
class Gather:
    """
    How pictures of one geometry are read.

    :param shape: of the planes that the sampler gives.
    :param luma: weights by which three colour planes become one; () where nothing is mixed.
    """

    sampler: Sampler
    shape: tuple[int, ...]
    luma: tuple[float, ...]


def plan_gather(spec: Spec, geometry: Geometry, height: int, width: int) -> Gather:
    """
    Choose the sampler for pictures of one geometry.

    :param height: rows that the model wants.
    :param width: columns that the model wants.
    """
    channels, luma = _channels(spec.color, geometry)
    channels_last = spec.layout is not Layout.NCHW and not luma
    shape = (height, width * len(channels)) if channels_last else (len(channels), height, width)
    sampler = _choose(spec, geometry, channels, height, width, shape)
    return Gather(sampler, shape, luma)


def _choose(
    spec: Spec,
    geometry: Geometry,
    channels: tuple[int, ...],
    height: int,
    width: int,
    shape: tuple[int, ...],
) -> Sampler:
    top, left, rows, columns = crop_window(spec, geometry.height, geometry.width, height, width)
    dtype = np.dtype(geometry.dtype)
    if (rows, columns) == (height, width):
        first = top * geometry.row + left * geometry.pixel
        view = _view(shape, channels, first, geometry.row, geometry.pixel)
        if view is not None:
            return view
    if spec.resize is Resize.NEAREST or (rows, columns) == (height, width):
        y, x = _nearest(height, rows) + top, _nearest(width, columns) + left
        return Nearest(_table(geometry, channels, y, x, shape), dtype)
    if spec.resize in ANTIALIASED:
        box = (0.0, 0.0, float(columns), float(rows))
        if _crops_centre(spec):
            top, left, rows, columns = 0, 0, geometry.height, geometry.width
            box = _centre_box(spec, rows, columns, height, width)
        first, strides = top * geometry.row + left * geometry.pixel, (geometry.row, geometry.pixel)
        views = [Window((rows, columns), first + offset, strides) for offset in channels]
        return Antialiased(views, box, (width, height), ANTIALIASED[spec.resize], len(shape) == 2)
    y, weight_y = _bilinear(height, rows)
    x, weight_x = _bilinear(width, columns)
    if len(shape) == 2:
        weight_x = np.repeat(weight_x, len(channels))
    taps = _corners(weight_y[:, None], weight_x, geometry)
    return FourTaps(_table(geometry, channels, y + top, x + left, shape), taps, dtype)


def crop_window(
    spec: Spec, rows: int, columns: int, height: int, width: int
) -> tuple[int, int, int, int]:
    """
    Find the part of a picture that the model is to see, in whole pixels, at least one.

    :return: top, left, rows, columns.
    """
    top, left, bottom, right = 0, 0, rows, columns
    if spec.crop:
        left, right = _span(columns, spec.crop[0], spec.crop[2])
        top, bottom = _span(rows, spec.crop[1], spec.crop[3])
    rows, columns = bottom - top, right - left
    kept_rows, kept_columns = float(rows), float(columns)
    if spec.fit is Fit.CROP:
        kept_rows = min(rows, columns * height / width)
        kept_columns = min(columns, rows * width / height)
    fitting_rows = max(1, round(kept_rows * spec.centre_crop.fraction))
    fitting_columns = max(1, round(kept_columns * spec.centre_crop.fraction))
    top += (rows - fitting_rows) // 2
    left += (columns - fitting_columns) // 2
    return top, left, fitting_rows, fitting_columns


def _crops_centre(spec: Spec) -> bool:
    """Whether the image is a classifier's, cropped only as its library does."""
    whole = spec.task is Task.CLASSIFICATION and not spec.crop
    return whole and spec.fit in (Fit.CROP, Fit.STRETCH)


def _centre_box(
    spec: Spec, rows: int, columns: int, height: int, width: int
) -> tuple[float, float, float, float]:
    """
    Return left, top, right and bottom of the part that a classifier's library keeps.

    It resizes the whole image and then crops whole pixels, which are fractions of the original's.
    """
    centre = spec.centre_crop
    down, across = height / rows / centre.fraction, width / columns / centre.fraction
    if spec.fit is Fit.CROP:
        down = across = max(down, across)
    # The addend keeps 234.99999 from becoming 234.
    resized_rows, resized_columns = int(rows * down + 1e-6), int(columns * across + 1e-6)
    margins = resized_rows - height, resized_columns - width
    top, left = (margin // 2 if centre.rounds_down else round(margin / 2) for margin in margins)
    return (
        left * columns / resized_columns,
        top * rows / resized_rows,
        (left + width) * columns / resized_columns,
        (top + height) * rows / resized_rows,
    )


def place(spec: Spec, rows: int, columns: int, height: int, width: int) -> Placement:
    """
    Find where a picture goes in the input of a model, in whole pixels.

    :param rows: of the picture, as `columns`; `height` and `width` are of the input.
    """
    window = crop_window(spec, rows, columns, height, width)
    if spec.fit not in (Fit.LETTERBOX, Fit.LETTERBOX_CORNER):
        return Placement(*window, 0, 0, height, width)
    factor = min(height / window[2], width / window[3])
    to_rows = min(height, max(1, round(window[2] * factor)))
    to_columns = min(width, max(1, round(window[3] * factor)))
    centred = spec.fit is Fit.LETTERBOX
    to_top = (height - to_rows) // 2 if centred else 0
    to_left = (width - to_columns) // 2 if centred else 0
    return Placement(*window, to_top, to_left, to_rows, to_columns)


def _span(size: int, low: float, high: float) -> tuple[int, int]:
    first = min(round(size * low), size - 1)
    return first, max(first + 1, round(size * high))


def _nearest(wanted: int, size: int) -> Indices:
    centres = (np.arange(wanted) + 0.5) * size / wanted
    return np.minimum(centres.astype(np.intp), size - 1)


def _bilinear(wanted: int, size: int) -> tuple[Indices, Floats]:
    centres = np.clip((np.arange(wanted) + 0.5) * size / wanted - 0.5, 0, size - 1)
    # The last tap may weigh 1 on its neighbour, so that every tap has a neighbour to its right.
    first = np.minimum(centres.astype(np.intp), max(size - 2, 0))
    return first, (centres - first).astype(np.float32)


def _table(
    geometry: Geometry, channels: tuple[int, ...], y: Indices, x: Indices, shape: tuple[int, ...]
) -> Indices:
    """Item index for each place of the planes."""
    base = y[:, None] * geometry.row + x * geometry.pixel
    offsets = np.asarray(channels, np.intp)
    if len(shape) == 2:
        return (base[:, :, None] + offsets).reshape(shape)
    return base + offsets[:, None, None]


def _view(
    shape: tuple[int, ...], channels: tuple[int, ...], first: int, row: int, pixel: int
) -> Window | None:
    """Planes as a view of pixels that lie evenly; None where there is no such view."""
    between = channels[1] - channels[0] if len(channels) > 1 else 1
    if len(shape) == 3:
        return Window(shape, first + channels[0], (between, row, pixel))
    if pixel == len(channels) and between == 1:
        return Window(shape, first, (row, 1))
    return None


def _corners(
    weight_y: Floats, weight_x: Floats, geometry: Geometry
) -> tuple[tuple[int, Floats], ...]:
    """Return the four pixels around each place, without those that weigh nothing anywhere."""
    found = []
    for shift_y, share_y in ((0, 1 - weight_y), (geometry.row, weight_y)):
        for shift_x, share_x in ((0, 1 - weight_x), (geometry.pixel, weight_x)):
            weight = share_y * share_x
            # Where a side is one pixel long or not resized, its neighbour weighs nothing (and
            # may not even be there).
            if weight.any():
                found.append((shift_y + shift_x, weight))
    return tuple(found)


def _channels(wanted: Color, geometry: Geometry) -> tuple[tuple[int, ...], tuple[float, ...]]:
    """Offsets of the channels within a pixel, and the weights if they are to be mixed."""
    given = geometry.color
    if given is Color.GRAY:
        return (0,) * wanted.channels, ()
    first, second, third = 0, geometry.channel, 2 * geometry.channel
    if wanted is Color.GRAY:
        return (first, second, third), LUMA[given]
    if given is wanted:
        return (first, second, third), ()
    return (third, second, first), ()
