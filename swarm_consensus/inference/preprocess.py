"""
From a frame of sensor data to the numbers that a model takes, written into one buffer for good.

A preprocessor owns the model's input buffer; each frame overwrites it in place. A value becomes
(value * scale - mean) / std, done as one multiplication and one addition.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.errors import FrameError, ModelError
from swarm_consensus.inference.gather import Gather, Placement, place, plan_gather
from swarm_consensus.inference.pixels import Geometry, Pixels
from swarm_consensus.inference.shapes import Sides, picture_size
from swarm_consensus.inference.spec import Resize, ScanFill, Spec

Floats = NDArray[np.float32]

# A topic whose pictures change size all the time must not grow the store of tables.
PLANS_MAX = 4

# Beside a picture that does not fill the model's input, as detectors are trained.
PAD_GRAY = 114 / 255

# Pixels of these item types are brought to 0..1 where no scale is declared.
LARGEST_PIXEL = {'u1': 255.0, 'u2': 65535.0}


class ImagePreprocessor:
    """
    Crops, resizes, reorders and normalises pictures into `buffer`.

    :param shape: shape of the model's input, all numbers.
    :param dtype: type of the model's input: float32, float16, float64 or uint8.
    :param brightest: what the brightest pixel becomes where no scale is declared.
    :param buffer: of that shape and type, to write into; None: one of its own.
    :param sides: the size of `buffer` follows each image by this rule; only for layout NCHW.
    :raises ModelError: the shape is not the declared layout, or uint8 is to be normalised.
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
        if dtype == np.uint8 and (spec.scale not in (0.0, 1.0) or any(spec.mean) or _off(spec.std)):
            raise ModelError(
                'the model takes uint8 pixels, which cannot be normalised: set scale to 1 and '
                'leave mean and std empty'
            )

    def write(self, pixels: Pixels) -> None:
        """
        Fill `buffer` from a picture.

        :raises FrameError: the picture cannot become what the model takes.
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
            # What the picture before it left beside this one.
            plan.pad()
            self._last = plan
        # A float picture may hold anything, and infinity times 0 is no news.
        with np.errstate(invalid='ignore', over='ignore'):
            plan.write(pixels.items)

    @property
    def placement(self) -> Placement:
        """Where the last picture went."""
        assert self._last is not None, 'no picture was written'
        return self._last.placement

    def _set_size(self, height: int, width: int) -> None:
        if (height, width) != (self._height, self._width):
            self._height, self._width = height, width
            self.buffer = np.zeros((*self.buffer.shape[:-2], height, width), self.buffer.dtype)
            # Plans write into the old buffer.
            self._plans.clear()

    def _make_plan(self, geometry: Geometry) -> _Plan:
        placement = place(self.spec, geometry.height, geometry.width, self._height, self._width)
        gather = plan_gather(self.spec, geometry, placement.to_rows, placement.to_columns)
        dtype = np.dtype(geometry.dtype)
        scale = self.spec.scale or self._automatic_scale(dtype)
        factor, offset = affine(self.spec.mean, self.spec.std, scale)
        gray = PAD_GRAY * LARGEST_PIXEL.get(dtype.str[1:], 1.0) * factor + offset
        whole, part = self._parts(gather, placement)
        if placement.to_rows < self._height or placement.to_columns < self._width:
            gray = _for_planes(gray, gather, self._width)
            padding = whole, np.rint(gray) if whole.dtype == np.uint8 else gray
        else:
            padding = None
        factor = _for_planes(factor, gather, placement.to_columns)
        offset = _for_planes(offset, gather, placement.to_columns)
        return _Plan(gather, dtype, factor, offset, self.spec.nan_value, part, placement, padding)

    def _parts(self, gather: Gather, placement: Placement) -> tuple[NDArray[Any], NDArray[Any]]:
        """Return the buffer and what the picture fills of it, in planes as the sampler has them."""
        rows = slice(placement.to_top, placement.to_top + placement.to_rows)
        left, right = placement.to_left, placement.to_left + placement.to_columns
        if gather.luma or len(gather.shape) == 3:
            planes = self.buffer.reshape(-1, self._height, self._width)
            whole = planes[0] if gather.luma else planes
            return whole, whole[..., rows, left:right]
        whole = self.buffer.reshape(self._height, -1)
        channels = whole.shape[1] // self._width
        return whole, whole[rows, left * channels : right * channels]

    def _automatic_scale(self, dtype: np.dtype[Any]) -> float:
        # 8-bit pixels go into a uint8 model as they are, 16-bit ones with their upper half.
        if dtype.kind == 'u' or self.buffer.dtype != np.uint8:
            return self._brightest / LARGEST_PIXEL.get(dtype.str[1:], 1.0)
        return 1.0


class _Plan:
    """Table and scratch space for pictures of one geometry."""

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
        # The numbers are worked out in the model's own buffer if it is float32.
        self._result = (
            self._target if target.dtype == np.float32 else np.empty(self._target.shape, np.float32)
        )
        if gather.luma:
            self._scratch = np.empty(self._target.shape, np.float32)

    def pad(self) -> None:
        """Fill what the picture leaves of the input."""
        if self._padding is not None:
            whole, gray = self._padding
            np.copyto(whole, gray, casting='unsafe')

    def write(self, items: NDArray[Any]) -> None:
        """Fill the part of the input that is for the picture."""
        planes, result = self._sampler.planes(items), self._result
        if self._luma:
            self._mix(planes)
            planes = result
        if self._is_float:
            value = self._nan_value
            np.copyto(result, planes)
            np.nan_to_num(result, copy=False, nan=value, posinf=value, neginf=value)
            planes = result
        # The pixels go through the factor on their way into the model. The type is said, as
        # numpy before 2 would take half precision for bytes.
        np.multiply(planes, self._factor, out=result, dtype=np.float32)
        if self._shifted:
            np.add(result, self._offset, out=result)
        if result is not self._target:
            if self._target.dtype == np.uint8:
                np.rint(result, out=result)
                np.clip(result, 0, 255, out=result)
            np.copyto(self._target, result, casting='unsafe')

    def _mix(self, planes: NDArray[Any]) -> None:
        # By hand and not by a matrix product: BLAS would wake its threads for so little.
        result, scratch = self._result, self._scratch
        for number, (plane, weight) in enumerate(zip(planes, self._luma, strict=True)):
            share = scratch if number else result
            np.multiply(plane, np.float32(weight), out=share, dtype=np.float32)
            if number:
                np.add(result, share, out=result)


class ScanPreprocessor:
    """
    Clips, fills, resamples and normalises the ranges of a laser scan into `buffer`.

    Infinity means by REP-117 that nothing was met (range_max), minus infinity that something was
    too close (range_min), nan that nothing is known (`scan_nan` of the spec). Numbers outside the
    limits of the sensor are no measurement either (LaserScan.msg): many drivers send 0 for nothing.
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
        :param range_max: longest range that the sensor measures, m; the spec may say another.
        :raises FrameError: no ranges, or no usable limits.
        """
        # A driver that does not say its range_max sends 0.
        measured_max = range_max if range_max > range_min else math.inf
        range_max = self.spec.scan_range_max or range_max
        if not (math.isfinite(range_min) and math.isfinite(range_max) and range_min < range_max):
            raise FrameError(
                f'range_min {range_min:g} and range_max {range_max:g} are no limits to clip to: '
                'set scan_range_max, or have the driver publish them'
            )
        if ranges.size == 0:
            raise FrameError('a scan without ranges')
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
        """Bring a scan to the model's number of ranges, first on first and last on last."""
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
    """Normalises a plain array of numbers into `buffer`; its length must be the model's."""

    def __init__(self, spec: Spec, shape: Sequence[int], dtype: np.dtype[Any]) -> None:
        self.buffer: NDArray[Any] = np.zeros(shape, dtype)
        self._factor, self._offset = affine(spec.mean, spec.std, spec.scale or 1.0)

    def write(self, values: NDArray[np.float32]) -> None:
        """
        Fill `buffer` from numbers in row-major order.

        :raises FrameError: another number of values than the model takes.
        """
        if values.size != self.buffer.size:
            raise FrameError(
                f'{values.size} values where the model takes {self.buffer.size} '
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
    """Bring numbers, one or one a channel, into a shape that goes with planes of the sampler."""
    if values.size == 1:
        return values
    return values[:, None, None] if len(gather.shape) == 3 else np.tile(values, columns)


def _off(std: Sequence[float]) -> bool:
    return any(value != 1.0 for value in std)
