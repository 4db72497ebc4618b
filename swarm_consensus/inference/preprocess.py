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

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.errors import FrameError, ModelError
from swarm_consensus.inference.fields.windows import is_fields_first
from swarm_consensus.inference.images.opencv import opencv
from swarm_consensus.inference.images.placement import Placement, place
from swarm_consensus.inference.images.resizing import ANTIALIASED, reduction_max, resize
from swarm_consensus.inference.images.rotation import rotated, turned_size
from swarm_consensus.inference.images.stretch import automatic_limits, can_stretch, stretch
from swarm_consensus.inference.pixels import Geometry, Pixels, pixels_of
from swarm_consensus.inference.shapes import Sides, picture_size
from swarm_consensus.inference.spec import Color, Layout, Resize, ScanFill, Spec

Floats = NDArray[np.float32]

# Weights of red, green and blue in the brightness of a pixel (ITU-R BT.601, 2.5.1).
LUMA = {Color.RGB: (0.299, 0.587, 0.114), Color.BGR: (0.114, 0.587, 0.299)}

# Padding colour around an image that does not fill the input, as used in detector training.
PAD_GRAY = 114 / 255

# Pixels of these item types are scaled to 0..1 if no scale is declared.
LARGEST_PIXEL = {'u1': 255.0, 'u2': 65535.0}


@value
class _Plan:
    """
    How images of one geometry are written.

    :param factors: factor of each channel of the input; `offsets` are added after it.
    :param targets: the image's region of the buffer, shape (channels, rows, columns).
    """

    geometry: Geometry
    placement: Placement
    factors: Floats
    offsets: Floats
    targets: NDArray[Any]


class ImagePreprocessor:
    """
    Stretches, crops, resizes, rotates, reorders and normalises images into `buffer`.

    :param shape: shape of the model's input, with no free axes.
    :param dtype: type of the model's input: float32, float16, float64 or uint8.
    :param brightest: value that the brightest pixel is scaled to if no scale is declared.
    :param buffer: output buffer of that shape and type; None allocates one.
    :param sides: rule for resizing `buffer` to match each image; only for layout NCHW.
    :raises ModelError: the shape does not match the layout, a uint8 input would be normalised, or
        OpenCV is missing.
    :ivar turns: clockwise quarter turns of the next images.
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
        self.turns = spec.turns
        self._sides = sides
        self.buffer: NDArray[Any] = np.zeros(shape, dtype) if buffer is None else buffer
        self._brightest = 255.0 if dtype == np.uint8 else brightest
        self._height, self._width = picture_size(spec, shape)
        self._plan: _Plan | None = None
        # The first image must not wait for these imports.
        try:
            opencv()
        except FrameError as error:
            raise ModelError(str(error)) from error
        if spec.resize in ANTIALIASED:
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
        if self.spec.stretch_range and can_stretch(pixels.geometry):
            pixels = self._stretched(pixels)
        plan = self._plan
        if plan is None or (plan.geometry, plan.placement.turns) != (pixels.geometry, self.turns):
            plan = self._prepare(pixels.geometry)
            self._plan = plan
        # A float image may contain any value, so ignore warnings such as infinity times 0.
        with np.errstate(invalid='ignore', over='ignore'):
            image = rotated(resize(pixels, self.spec, plan.placement), self.turns)
            planes = _planes(image, pixels.geometry.color, self.spec.color)
            for number, plane in enumerate(planes):
                self._write_plane(plan, number, plane)

    def imitate(self, other: ImagePreprocessor) -> None:
        """Use the settings of another preprocessor with the same shape, from the next image on."""
        self.spec = other.spec
        self._brightest = other._brightest
        self._plan = None

    @property
    def placement(self) -> Placement:
        """Return the placement of the last image, in pixels of the camera's full image."""
        assert self._plan is not None, 'no image was written'
        return self._plan.placement

    @property
    def image_size(self) -> tuple[int, int]:
        """Return the width and height of the last image, in pixels of the camera's full image."""
        assert self._plan is not None, 'no image was written'
        return self._plan.geometry.width, self._plan.geometry.height

    @property
    def span(self) -> tuple[float, float]:
        """Return the lowest and the highest value that an 8-bit image gives."""
        scale = self.spec.scale or self._automatic_scale(np.dtype(np.uint8))
        factors, offsets = affine(self.spec.mean, self.spec.std, scale)
        return float(offsets.min()), float((offsets + 255.0 * factors).max())

    def reduction_max(self, height: int, width: int) -> float:
        """Return the factor by which a decoder may shrink an image of this size."""
        return reduction_max(self.spec, self._place(height, width))

    def placement_of(self, geometry: Geometry) -> Placement:
        """Return the placement that an image of this geometry gets."""
        plan = self._plan
        if plan is not None and (plan.geometry, plan.placement.turns) == (geometry, self.turns):
            return plan.placement
        return self._place(geometry.height, geometry.width)

    def _input_size(self, height: int, width: int) -> tuple[int, int]:
        """Return the height and width of the input for an image of this size."""
        if self._sides is None:
            return self._height, self._width
        return self._sides.size_for(*turned_size(height, width, self.turns))

    def _place(self, height: int, width: int) -> Placement:
        return place(self.spec, height, width, *self._input_size(height, width), self.turns)

    def _stretched(self, pixels: Pixels) -> Pixels:
        values = pixels.rows()[..., 0]
        if self.spec.stretch_limits:
            black, white = self.spec.stretch_limits
        else:
            left, top, right, bottom = map(int, self._place(*values.shape).box)
            black, white = automatic_limits(values[top:bottom, left:right])
        return pixels_of(stretch(values, black, white, self.spec.nan_value), Color.GRAY)

    def _prepare(self, geometry: Geometry) -> _Plan:
        """Size and pad the buffer for images of one geometry."""
        size = self._input_size(geometry.height, geometry.width)
        if size != (self._height, self._width):
            self._height, self._width = size
            self.buffer = np.zeros((*self.buffer.shape[:-2], *size), self.buffer.dtype)
        if self.spec.layout is Layout.NCHW:
            planes = self.buffer.reshape(-1, *size)
        else:
            planes = self.buffer.reshape(*size, -1).transpose(2, 0, 1)
        dtype = np.dtype(geometry.dtype)
        scale = self.spec.scale or self._automatic_scale(dtype)
        factors, offsets = (
            np.broadcast_to(each, len(planes))
            for each in affine(self.spec.mean, self.spec.std, scale)
        )
        placement = self._place(geometry.height, geometry.width)
        top, left, rows, columns = placement.target
        if (rows, columns) != size:
            gray = PAD_GRAY * LARGEST_PIXEL.get(dtype.str[1:], 1.0) * factors + offsets
            planes[:] = (np.rint(gray) if planes.dtype == np.uint8 else gray)[:, None, None]
        targets = planes[:, top : top + rows, left : left + columns]
        return _Plan(geometry, placement, factors, offsets, targets)

    def _write_plane(self, plan: _Plan, number: int, plane: NDArray[Any]) -> None:
        target = plan.targets[number]
        factor = plan.factors[number]
        offset = plan.offsets[number]
        if target.dtype == plane.dtype == np.uint8:
            np.copyto(target, plane)
            return
        if plan.geometry.dtype[1] == 'f':
            plane = np.where(np.isfinite(plane), plane, np.float32(self.spec.nan_value))
        # Compute directly in the model's buffer if it is float32.
        result = target if target.dtype == np.float32 else np.empty(target.shape, np.float32)
        # The dtype is explicit because numpy before 2 would use half precision for bytes.
        np.multiply(plane, factor, out=result, dtype=np.float32)
        if offset:
            np.add(result, offset, out=result)
        if result is not target:
            if target.dtype == np.uint8:
                np.rint(result, out=result)
                np.clip(result, 0, 255, out=result)
            np.copyto(target, result, casting='unsafe')

    def _automatic_scale(self, dtype: np.dtype[Any]) -> float:
        # A uint8 model gets 8-bit pixels unchanged, and the upper byte of 16-bit pixels.
        if dtype.kind == 'u' or self.buffer.dtype != np.uint8:
            return self._brightest / LARGEST_PIXEL.get(dtype.str[1:], 1.0)
        return 1.0


def _planes(image: NDArray[Any], given: Color, wanted: Color) -> Sequence[NDArray[Any]]:
    """Split an image into the model's channels."""
    if given is Color.GRAY:
        return [image[..., 0]] * wanted.channels
    planes: Sequence[NDArray[Any]] = opencv().split(image)[:3]
    if wanted is not Color.GRAY:
        return planes if given is wanted else planes[::-1]
    # Avoid a matrix product: BLAS would wake its threads for very little work.
    first, second, third = (
        np.multiply(plane, weight, dtype=np.float32)
        for plane, weight in zip(planes, LUMA[given], strict=True)
    )
    return [first + second + third]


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
        self._target: NDArray[Any] = self.buffer.reshape(-1)
        if spec.fields and is_fields_first(shape, len(spec.fields)):
            # A window comes sample by sample.
            self._target = self.buffer.reshape(len(spec.fields), -1).T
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
        np.copyto(self._target, result.reshape(self._target.shape), casting='unsafe')


def affine(mean: Sequence[float], std: Sequence[float], scale: float) -> tuple[Floats, Floats]:
    """
    Turn (value * scale - mean) / std into value * factor + offset.

    :return: factor and offset, shape (1,) or (channels,).
    """
    means = np.asarray(mean or [0.0], np.float64)
    stds = np.asarray(std or [1.0], np.float64)
    means, stds = np.broadcast_arrays(means, stds)
    return (scale / stds).astype(np.float32), (-means / stds).astype(np.float32)


def _off(std: Sequence[float]) -> bool:
    return any(each != 1.0 for each in std)
