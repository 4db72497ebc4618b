"""
Samplers that read a model's input pixels from an image, each optimized for one case.

All return planes of shape (channels, height, width), or (height, width * channels) for
channels-last models, because numpy is fast on long inner axes. The sampler owns the result, which
is valid until the next image.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Protocol

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from swarm_consensus.core.base.values import value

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
    :param channels_last: whether the planes have the shape (height, width * channels).
    """

    def __init__(
        self,
        channels: Sequence[WindowSampler],
        box: tuple[float, float, float, float],
        size: tuple[int, int],
        resample: Image.Resampling,
        channels_last: bool,
    ) -> None:
        self._channels = channels
        self._box = box
        self._size = size
        self._resample = resample
        self._channels_last = channels_last

    def planes(self, items: NDArray[Any]) -> NDArray[Any]:
        """See Sampler."""
        # Pillow's filters support only uint8 and float32.
        dtype = np.uint8 if items.dtype == np.uint8 else np.float32
        planes = []
        for channel in self._channels:
            image = Image.fromarray(np.ascontiguousarray(channel.planes(items), dtype))
            planes.append(np.asarray(image.resize(self._size, self._resample, self._box)))
        if self._channels_last:
            return np.stack(planes, axis=2).reshape(self._size[1], -1)
        return np.stack(planes)
