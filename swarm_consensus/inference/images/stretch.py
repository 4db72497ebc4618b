"""
Stretching of a thermal image, or another gray one with more than 8 bits, to 8 bits.

Such an image uses a small part of its range, so a model that was trained on 8-bit images would see
a uniform gray.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.pixels import Geometry
from swarm_consensus.inference.spec import Color

Items = NDArray[Any]

# Automatic limits are taken from a grid with at least this many pixels a side.
SAMPLES = 128
# This share of the pixels at each end of the range is ignored, such as dead pixels and the sun.
OUTLIER_SHARE = 0.01
# The limits are at least this many times the noise apart, so noise stays near 8 levels of 255.
NOISE_SPANS_MIN = 32
# Relative resolution assumed for float pixels: that of a 16-bit sensor.
FLOAT_RESOLUTION = 2.0**-16


def can_stretch(geometry: Geometry) -> bool:
    """Return whether an image is gray and has more than 8 bits."""
    return geometry.color is Color.GRAY and geometry.dtype != '|u1'


def automatic_limits(values: Items) -> tuple[float, float]:
    """
    Return the values that become black and white; the second is the higher one.

    :param values: shape (height, width); those that are not finite are ignored.
    """
    down, across = (max(1, side // SAMPLES) for side in values.shape)
    # A float image may contain any value, even a signalling NaN.
    with np.errstate(invalid='ignore'):
        grid = values[::down, ::across].astype(np.float64)
        right_neighbours = values[::down, 1::across]
        steps = np.abs(right_neighbours - grid[:, : right_neighbours.shape[1]])
    known = grid[np.isfinite(grid)]
    if not known.size:
        return 0.0, 1.0
    low, high = np.quantile(known, (OUTLIER_SHARE, 1 - OUTLIER_SHARE)).tolist()
    middle = (low + high) / 2
    steps = steps[np.isfinite(steps)]
    noise = float(np.median(steps)) if steps.size else 0.0
    resolution = abs(middle) * FLOAT_RESOLUTION if values.dtype.kind == 'f' else 1.0
    span = max(high - low, NOISE_SPANS_MIN * max(noise, resolution)) or 1.0
    return middle - span / 2, middle + span / 2


def stretch(values: Items, black: float, white: float, nan_value: float) -> NDArray[np.uint8]:
    """
    Map `black` to 0 and `white` to 255, and clip the values beyond them.

    :param nan_value: replaces values that are not finite, before the mapping.
    """
    levels = values.astype(np.float32)
    # Extreme floats may overflow, and are then clipped like any other.
    with np.errstate(over='ignore', invalid='ignore'):
        if values.dtype.kind == 'f':
            levels[~np.isfinite(levels)] = nan_value
        levels -= np.float32(black)
        levels *= np.float32(min(255 / (white - black), float(np.finfo(np.float32).max)))
        np.clip(levels, 0, 255, out=levels)
        return np.asarray(np.rint(levels, out=levels).astype(np.uint8))
