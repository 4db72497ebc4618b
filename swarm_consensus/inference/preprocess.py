"""
Preprocessing of sensor frames into a reusable model input buffer.

A preprocessor owns the model's input buffer and overwrites it for each frame. It computes (value *
scale - mean) / std with one multiplication and one addition.
"""

from __future__ import annotations

from collections.abc import Sequence
from importlib import import_module
import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.errors import FrameError, ModelError
from swarm_consensus.inference.gather import ANTIALIASED, Gather, Placement, place, plan_gather
from swarm_consensus.inference.pixels import Geometry, Pixels
from swarm_consensus.inference.shapes import Sides, picture_size
from swarm_consensus.inference.spec import Resize, ScanFill, Spec

Floats = NDArray[np.float32]

# Limits the plan cache in case a topic's image size keeps changing.
PLANS_MAX = 4

# Padding colour around an image that does not fill the input, as used in detector training.
PAD_GRAY = 114 / 255

# Pixels of these item types are scaled to 0..1 if no scale is declared.
LARGEST_PIXEL = {'u1': 255.0, 'u2': 65535.0}


class ImagePreprocessor:
    """
    Crops, resizes, reorders and normalises images into `buffer`.

    :param shape: shape of the model's input, with no free axes.
    :param dtype: type of the model's input: float32, float16, float64 or uint8.
    :param brightest: value that the brightest pixel is scaled to if no scale is declared.
    :param buffer: output buffer of that shape and type; None allocates one.
    :param sides: rule for resizing `buffer` to match each image; only for layout NCHW.
    :raises ModelError: the shape does not match the layout, or a uint8 input would be normalised.
    """

    def __init__(
        self,
        spec: Spec,
        shape: Sequence[int],
        dtype: np.dtype[Any],
        brightest: float = 1.0,
        buffer: NDArray[Any] | None = None,
        sides: Sides | None = None,
    ) -> None:
        self.spec = spec
        self._sides = sides
        self.buffer: NDArray[Any] = np.zeros(shape, dtype) if buffer is None else buffer
        self._brightest = 255.0 if dtype == np.uint8 else brightest
        self._height, self._width = picture_size(spec, shape)
        self._plans: dict[Geometry, _Plan] = {}
        self._last: _Plan | None = None
        if spec.resize in ANTIALIASED:
            # Only these filters need Pillow, and the first image must not wait for its import.
            import_module('PIL.Image')
        if dtype == np.uint8 and (spec.scale not in (0.0, 1.0) or any(spec.mean) or _off(spec.std)):
            raise ModelError(
                'the model takes uint8 pixels, which cannot be normalised: set scale to 1 and '
                'leave mean and std empty'
            )

    def write(self, pixels: Pixels) -> None:
        """
        Fill `buffer` from an image.

        :raises FrameError: the image cannot be converted to the model's input.
        """
        if self._sides is not None:
            self._set_size(*self._sides.size_for(pixels.geometry.height, pixels.geometry.width))
        plan = self._plans.get(pixels.geometry)
        if plan is None:
            if len(self._plans) >= PLANS_MAX:
                self._plans.clear()
            plan = self._make_plan(pixels.geometry)
            self._plans[pixels.geometry] = plan
        if plan is not self._last:
            # Clear what the previous image left in the padding.
            plan.pad()
            self._last = plan
        # A float image may contain any value, so ignore warnings such as infinity times 0.
        with np.errstate(invalid='ignore', over='ignore'):
            plan.write(pixels.items)

    @property
    def placement(self) -> Placement:
        """Return the placement of the last image."""
        assert self._last is not None, 'no image was written'
        return self._last.placement

    def _set_size(self, height: int, width: int) -> None:
        if (height, width) != (self._height, self._width):
            self._height = height
            self._width = width
            self.buffer = np.zeros((*self.buffer.shape[:-2], height, width), self.buffer.dtype)
            # The cached plans still refer to the old buffer.
            self._plans.clear()

    def _make_plan(self, geometry: Geometry) -> _Plan:
        placement = place(self.spec, geometry.height, geometry.width, self._height, self._width)
        gather = plan_gather(self.spec, geometry, placement.to_rows, placement.to_columns)
        dtype = np.dtype(geometry.dtype)
        scale = self.spec.scale or self._automatic_scale(dtype)
        factor, offset = affine(self.spec.mean, self.spec.std, scale)
        gray = PAD_GRAY * LARGEST_PIXEL.get(dtype.str[1:], 1.0) * factor + offset
        whole, part = self._buffer_views(gather, placement)
        if placement.to_rows < self._height or placement.to_columns < self._width:
            gray = _for_planes(gray, gather, self._width)
            padding = whole, np.rint(gray) if whole.dtype == np.uint8 else gray
        else:
            padding = None
        factor = _for_planes(factor, gather, placement.to_columns)
        offset = _for_planes(offset, gather, placement.to_columns)
        return _Plan(
            gather,
            dtype,
            factor,
            offset=offset,
            nan_value=self.spec.nan_value,
            target=part,
            placement=placement,
            padding=padding,
        )

    def _buffer_views(
        self, gather: Gather, placement: Placement
    ) -> tuple[NDArray[Any], NDArray[Any]]:
        """Return the buffer and the image's region of it, in the sampler's plane layout."""
        rows = slice(placement.to_top, placement.to_top + placement.to_rows)
        left = placement.to_left
        right = placement.to_left + placement.to_columns
        if gather.luma or len(gather.shape) == 3:
            planes = self.buffer.reshape(-1, self._height, self._width)
            whole = planes[0] if gather.luma else planes
            return whole, whole[..., rows, left:right]
        whole = self.buffer.reshape(self._height, -1)
        channels = whole.shape[1] // self._width
        return whole, whole[rows, left * channels : right * channels]

    def _automatic_scale(self, dtype: np.dtype[Any]) -> float:
        # A uint8 model gets 8-bit pixels unchanged, and the upper byte of 16-bit pixels.
        if dtype.kind == 'u' or self.buffer.dtype != np.uint8:
            return self._brightest / LARGEST_PIXEL.get(dtype.str[1:], 1.0)
        return 1.0


class _Plan:
    """Lookup table and scratch space for images of one geometry."""

    def __init__(
        self,
        gather: Gather,
        dtype: np.dtype[Any],
        factor: Floats,
        offset: Floats,
        nan_value: float,
        target: NDArray[Any],
        placement: Placement,
        padding: tuple[NDArray[Any], Floats] | None,
    ) -> None:
        self.placement = placement
        self._padding = padding
        self._sampler = gather.sampler
        self._luma = gather.luma
        self._factor = factor
        self._offset = offset
        self._nan_value = nan_value
        self._is_float = dtype.kind == 'f'
        self._shifted = bool(offset.any())
        self._target = target
        # Compute directly in the model's buffer if it is float32.
        self._result = (
            self._target if target.dtype == np.float32 else np.empty(self._target.shape, np.float32)
        )
        if gather.luma:
            self._scratch = np.empty(self._target.shape, np.float32)

    def pad(self) -> None:
        """Fill the padding around the image."""
        if self._padding is not None:
            whole, gray = self._padding
            np.copyto(whole, gray, casting='unsafe')

    def write(self, items: NDArray[Any]) -> None:
        """Fill the image's region of the input."""
        planes = self._sampler.planes(items)
        result = self._result
        if self._luma:
            self._mix_to_gray(planes)
            planes = result
        if self._is_float:
            value = self._nan_value
            np.copyto(result, planes)
            np.nan_to_num(result, copy=False, nan=value, posinf=value, neginf=value)
            planes = result
        # Scale while copying. The dtype is explicit because numpy before 2 would use half precision
        # for bytes.
        np.multiply(planes, self._factor, out=result, dtype=np.float32)
        if self._shifted:
            np.add(result, self._offset, out=result)
        if result is not self._target:
            if self._target.dtype == np.uint8:
                np.rint(result, out=result)
                np.clip(result, 0, 255, out=result)
            np.copyto(self._target, result, casting='unsafe')

    def _mix_to_gray(self, planes: NDArray[Any]) -> None:
        # Avoid a matrix product: BLAS would wake its threads for very little work.
        result = self._result
        scratch = self._scratch
        for number, (plane, weight) in enumerate(zip(planes, self._luma, strict=True)):
            share = scratch if number else result
            np.multiply(plane, np.float32(weight), out=share, dtype=np.float32)
            if number:
                np.add(result, share, out=result)


class ScanPreprocessor:
    """
    Clips, fills, resamples and normalises the ranges of a laser scan into `buffer`.

    Following REP-117, infinity means no return (range_max), minus infinity means too close
    (range_min), and NaN means unknown (`scan_nan` of the spec). Values outside the sensor's limits
    are also invalid (LaserScan.msg); many drivers send 0 for no return.
    """

    def __init__(self, spec: Spec, shape: Sequence[int], dtype: np.dtype[Any]) -> None:
        self.spec = spec
        self.buffer: NDArray[Any] = np.zeros(shape, dtype)
        self._count = math.prod(shape)
        self._resampling: dict[int, tuple[NDArray[np.intp], Floats]] = {}
        self._factor, self._offset = affine(spec.mean, spec.std, spec.scale or 1.0)

    def write(self, ranges: NDArray[np.float32], range_min: float, range_max: float) -> None:
        """
        Fill `buffer` from a scan.

        :param ranges: shape (any,), m.
        :param range_min: shortest range that the sensor measures, m.
        :param range_max: longest range that the sensor measures, m; the spec may override it.
        :raises FrameError: no ranges, or no usable limits.
        """
        # Drivers send 0 if range_max is unknown.
        measured_max = range_max if range_max > range_min else math.inf
        range_max = self.spec.scan_range_max or range_max
        if not (math.isfinite(range_min) and math.isfinite(range_max) and range_min < range_max):
            raise FrameError(
                f'range_min {range_min:g} and range_max {range_max:g} are not valid clipping '
                'limits: set scan_range_max, or have the driver publish them'
            )
        if ranges.size == 0:
            raise FrameError('the scan has no ranges')
        fill = {ScanFill.RANGE_MAX: range_max, ScanFill.RANGE_MIN: range_min, ScanFill.ZERO: 0.0}[
            self.spec.scan_nan
        ]
        clean = np.clip(ranges, range_min, range_max)
        measured = (ranges >= range_min) & (ranges <= measured_max)
        clean[~(measured | np.isinf(ranges))] = fill
        values = clean if clean.size == self._count else self._resample(clean)
        result = values * self._factor + self._offset
        np.copyto(self.buffer.reshape(-1), result, casting='unsafe')

    def _resample(self, ranges: Floats) -> Floats:
        """Resample a scan to the model's length, aligning the first and last ranges."""
        if ranges.size not in self._resampling:
            places = np.linspace(0, ranges.size - 1, self._count)
            if self.spec.resize is Resize.NEAREST:
                places = np.rint(places)
            first = np.minimum(places.astype(np.intp), max(ranges.size - 2, 0))
            self._resampling = {ranges.size: (first, (places - first).astype(np.float32))}
        first, weight = self._resampling[ranges.size]
        following = np.minimum(first + 1, ranges.size - 1)
        return np.asarray(ranges[first] * (1 - weight) + ranges[following] * weight, np.float32)


class TensorPreprocessor:
    """Normalises a plain array into `buffer`; its length must match the model's input."""

    def __init__(self, spec: Spec, shape: Sequence[int], dtype: np.dtype[Any]) -> None:
        self.buffer: NDArray[Any] = np.zeros(shape, dtype)
        self._factor, self._offset = affine(spec.mean, spec.std, spec.scale or 1.0)

    def write(self, values: NDArray[np.float32]) -> None:
        """
        Fill `buffer` from numbers in row-major order.

        :raises FrameError: the number of values does not match the model's input.
        """
        if values.size != self.buffer.size:
            raise FrameError(
                f'the input has {values.size} values where the model takes {self.buffer.size} '
                f'(shape {list(self.buffer.shape)})'
            )
        result = values * self._factor + self._offset
        np.copyto(self.buffer.reshape(-1), result, casting='unsafe')


def affine(mean: Sequence[float], std: Sequence[float], scale: float) -> tuple[Floats, Floats]:
    """
    Turn (value * scale - mean) / std into value * factor + offset.

    :return: factor and offset, shape (1,) or (channels,).
    """
    means = np.asarray(mean or [0.0], np.float64)
    stds = np.asarray(std or [1.0], np.float64)
    means, stds = np.broadcast_arrays(means, stds)
    return (scale / stds).astype(np.float32), (-means / stds).astype(np.float32)


def _for_planes(values: Floats, gather: Gather, columns: int) -> Floats:
    """Shape a scalar or per-channel values to broadcast with the sampler's planes."""
    if values.size == 1:
        return values
    return values[:, None, None] if len(gather.shape) == 3 else np.tile(values, columns)


def _off(std: Sequence[float]) -> bool:
    return any(value != 1.0 for value in std)
