"""
Mapping from image pixels to the model input, computed once per image geometry.

Crop, resize, colour order and layout are combined into one sampler, so each image is read once and
only the needed pixels are copied.

Each sampler is optimized for one case. All return planes of shape (channels, height, width), or
(height, width * channels) for channels-last models, because numpy is fast on long inner axes. The
sampler owns the result, which is valid until the next image.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Protocol

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.pixels import Geometry
from swarm_consensus.inference.spec import Color, Fit, Layout, ModelTask, Resize, Spec

Floats = NDArray[np.float32]
Indices = NDArray[np.intp]


class Sampler(Protocol):
    """Reader for images of one geometry."""

    def planes(self, items: NDArray[Any]) -> NDArray[Any]:
        """
        Read an image.

        :param items: flat buffer whose length matches the geometry.
        :return: planes of the items' type, or float32 if pixels were interpolated.
        """


@value
class WindowSampler:
    """
    Zero-copy view of an image region.

    :param first: index of the view's first item.
    :param strides: items from one element to the next along each axis.
    """

    shape: tuple[int, ...]
    first: int
    strides: tuple[int, ...]

    def planes(self, items: NDArray[Any]) -> NDArray[Any]:
        """See Sampler."""
        return np.ndarray(
            self.shape,
            items.dtype,
            buffer=items,
            offset=self.first * items.itemsize,
            strides=[stride * items.itemsize for stride in self.strides],
        )


class Nearest:
    """
    Nearest-neighbour sampler with one table for crop, resize, colour order and layout.

    :param index: item index for each position, in the shape of the planes; all in range.
    """

    def __init__(self, index: Indices, dtype: np.dtype[Any]) -> None:
        self._index = index
        self._taken = np.empty(index.shape, dtype)

    def planes(self, items: NDArray[Any]) -> NDArray[Any]:
        """See Sampler."""
        # Every index is in range by construction; 'clip' keeps numpy from buffering the output.
        np.take(items, self._index, out=self._taken, mode='clip')
        return self._taken


class FourTaps:
    """
    Bilinear sampler with a single index table. The right and lower neighbours are at fixed item
    offsets, so the table is applied to shifted views. The cost does not depend on the image size.
    (Interpolating whole rows first measured no faster once a model fills the CPU caches.)

    :param index: as for Nearest, for the upper left pixel.
    :param taps: item offset and weight (broadcast to the index) of each tap; at least one.
    """

    def __init__(
        self, index: Indices, taps: Sequence[tuple[int, Floats]], dtype: np.dtype[Any]
    ) -> None:
        self._index = index
        self._taps = tuple(taps)
        self._taken = np.empty(index.shape, dtype)
        self._share = np.empty(index.shape, np.float32)
        self._total = np.empty(index.shape, np.float32)

    def planes(self, items: NDArray[Any]) -> NDArray[Any]:
        """See Sampler."""
        for number, (shift, weight) in enumerate(self._taps):
            share = self._share if number else self._total
            np.take(items[shift:], self._index, out=self._taken, mode='clip')
            np.copyto(share, self._taken)
            np.multiply(share, weight, out=share)
            if number:
                np.add(self._total, share, out=self._total)
        return self._total


class Antialiased:
    """
    Sampler that resizes with a Pillow filter, like transformers, timm and torchvision.

    :param channels: a view of each channel, in the model's order.
    :param box: left, top, right and bottom of the region to resize, in fractional pixels.
    :param size: width and height of the result.
    :param resample: name of Pillow's filter.
    :param channels_last: whether the planes have the shape (height, width * channels).
    """

    def __init__(
        self,
        channels: Sequence[WindowSampler],
        box: tuple[float, float, float, float],
        size: tuple[int, int],
        resample: str,
        channels_last: bool,
    ) -> None:
        from PIL import Image

        self._image_of = Image.fromarray
        self._channels = channels
        self._box = box
        self._size = size
        self._resample = Image.Resampling[resample]
        self._channels_last = channels_last

    def planes(self, items: NDArray[Any]) -> NDArray[Any]:
        """See Sampler."""
        # Pillow's filters support only uint8 and float32.
        dtype = np.uint8 if items.dtype == np.uint8 else np.float32
        planes = []
        for channel in self._channels:
            image = self._image_of(np.ascontiguousarray(channel.planes(items), dtype))
            planes.append(np.asarray(image.resize(self._size, self._resample, self._box)))
        if self._channels_last:
            return np.stack(planes, axis=2).reshape(self._size[1], -1)
        return np.stack(planes)


# Weights of red, green and blue in the brightness of a pixel (ITU-R BT.601, 2.5.1).
LUMA = {Color.RGB: (0.299, 0.587, 0.114), Color.BGR: (0.114, 0.587, 0.299)}
ANTIALIASED = {Resize.BILINEAR_ANTIALIAS: 'BILINEAR', Resize.BICUBIC_ANTIALIAS: 'BICUBIC'}


@value
class Placement:
    """
    A region of an image and the region of the model input that it fills, in pixels.

    :param top: top of the image region; `left`, `rows` and `columns` complete it.
    :param to_top: top of the input region; `to_left`, `to_rows` and `to_columns` complete it.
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
    Sampling plan for images of one geometry.

    :param shape: shape of the planes that the sampler returns.
    :param luma: weights that combine three colour planes into one; () if they are not combined.
    """

    sampler: Sampler
    shape: tuple[int, ...]
    luma: tuple[float, ...]


def plan_gather(spec: Spec, geometry: Geometry, height: int, width: int) -> Gather:
    """
    Choose the sampler for images of one geometry.

    :param height: height of the model input.
    :param width: width of the model input.
    """
    channels, luma = _channels(spec.color, geometry)
    channels_last = spec.layout is not Layout.NCHW and not luma
    shape = (height, width * len(channels)) if channels_last else (len(channels), height, width)
    sampler = _choose(spec, geometry, channels, height=height, width=width, shape=shape)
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
        y = _nearest(height, rows) + top
        x = _nearest(width, columns) + left
        return Nearest(_table(geometry, channels, y, x, shape), dtype)
    if spec.resize in ANTIALIASED:
        box = (0.0, 0.0, float(columns), float(rows))
        if _crops_centre(spec):
            top = 0
            left = 0
            rows = geometry.height
            columns = geometry.width
            box = _centre_box(spec, rows, columns, height, width)
        first = top * geometry.row + left * geometry.pixel
        strides = (geometry.row, geometry.pixel)
        views = [WindowSampler((rows, columns), first + offset, strides) for offset in channels]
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
    Return the image region that the model sees, in whole pixels and never empty.

    :return: top, left, rows, columns.
    """
    top = 0
    left = 0
    bottom = rows
    right = columns
    if spec.crop:
        left, right = _span(columns, spec.crop[0], spec.crop[2])
        top, bottom = _span(rows, spec.crop[1], spec.crop[3])
    rows = bottom - top
    columns = right - left
    kept_rows = float(rows)
    kept_columns = float(columns)
    if spec.fit is Fit.CROP:
        kept_rows = min(rows, columns * height / width)
        kept_columns = min(columns, rows * width / height)
    fitting_rows = max(1, round(kept_rows * spec.centre_crop.fraction))
    fitting_columns = max(1, round(kept_columns * spec.centre_crop.fraction))
    top += (rows - fitting_rows) // 2
    left += (columns - fitting_columns) // 2
    return top, left, fitting_rows, fitting_columns


def _crops_centre(spec: Spec) -> bool:
    """Return whether this is a classifier input with only its library's centre crop."""
    whole = spec.task is ModelTask.CLASSIFICATION and not spec.crop
    return whole and spec.fit in (Fit.CROP, Fit.STRETCH)


def _centre_box(
    spec: Spec, rows: int, columns: int, height: int, width: int
) -> tuple[float, float, float, float]:
    """
    Return left, top, right and bottom of the part that a classifier's library keeps.

    The library resizes the image first and then crops whole pixels, so the bounds in the original
    are fractional.
    """
    centre = spec.centre_crop
    down = height / rows / centre.fraction
    across = width / columns / centre.fraction
    if spec.fit is Fit.CROP:
        down = max(down, across)
        across = down
    # The addend keeps 234.99999 from becoming 234.
    resized_rows = int(rows * down + 1e-6)
    resized_columns = int(columns * across + 1e-6)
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
    Return where an image is placed in the model input, in whole pixels.

    :param rows: image height; `columns` is its width, and `height` and `width` are the input size.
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
    # The last tap may give its neighbour weight 1, so that every tap has a right neighbour.
    first = np.minimum(centres.astype(np.intp), max(size - 2, 0))
    return first, (centres - first).astype(np.float32)


def _table(
    geometry: Geometry, channels: tuple[int, ...], y: Indices, x: Indices, shape: tuple[int, ...]
) -> Indices:
    """Return the item index for each position in the planes."""
    base = y[:, None] * geometry.row + x * geometry.pixel
    offsets = np.asarray(channels, np.intp)
    if len(shape) == 2:
        return (base[:, :, None] + offsets).reshape(shape)
    return base + offsets[:, None, None]


def _view(
    shape: tuple[int, ...], channels: tuple[int, ...], first: int, row: int, pixel: int
) -> WindowSampler | None:
    """Return the planes as a strided view of the pixels, or None if that is impossible."""
    between = channels[1] - channels[0] if len(channels) > 1 else 1
    if len(shape) == 3:
        return WindowSampler(shape, first + channels[0], (between, row, pixel))
    if pixel == len(channels) and between == 1:
        return WindowSampler(shape, first, (row, 1))
    return None


def _corners(
    weight_y: Floats, weight_x: Floats, geometry: Geometry
) -> tuple[tuple[int, Floats], ...]:
    """Return the four neighbouring pixels of each position, omitting all-zero weights."""
    found = []
    for shift_y, share_y in ((0, 1 - weight_y), (geometry.row, weight_y)):
        for shift_x, share_x in ((0, 1 - weight_x), (geometry.pixel, weight_x)):
            weight = share_y * share_x
            # If a side is one pixel long or not resized, the neighbour has weight 0 and may not
            # exist.
            if weight.any():
                found.append((shift_y + shift_x, weight))
    return tuple(found)


def _channels(wanted: Color, geometry: Geometry) -> tuple[tuple[int, ...], tuple[float, ...]]:
    """Return the channel offsets within a pixel, and the weights if they are combined."""
    given = geometry.color
    if given is Color.GRAY:
        return (0,) * wanted.channels, ()
    first = 0
    second = geometry.channel
    third = 2 * geometry.channel
    if wanted is Color.GRAY:
        return (first, second, third), LUMA[given]
    if given is wanted:
        return (first, second, third), ()
    return (third, second, first), ()
