"""Conversion of camera images to viewable images and JPEG thumbnails."""

from __future__ import annotations

import io

import numpy as np
from PIL import Image

from swarm_consensus.inference.pixels import Pixels
from swarm_consensus.inference.spec import Color

SIDE_MAX = 160


def image_of(pixels: Pixels) -> Image.Image:
    """
    Return an image as 8-bit gray or RGB.

    Images with more than 8 bits are stretched from their darkest to their brightest pixel, because
    depth and thermal images have an arbitrary range.
    """
    shape = pixels.geometry
    channels = shape.color.channels
    values = pixels.rows()[..., :channels]
    if shape.color is Color.BGR:
        values = values[..., ::-1]
    if values.dtype != np.uint8:
        finite = np.isfinite(values)
        known = values[finite].astype(np.float64)
        low, high = (known.min(), known.max()) if known.size else (0.0, 0.0)
        bright = np.zeros(values.shape, np.uint8)
        bright[finite] = (known - low) * (255.0 / max(high - low, 1e-9))
        values = bright
    return Image.fromarray(np.ascontiguousarray(values[..., 0] if channels == 1 else values))


def thumbnail(image: Image.Image, bytes_max: int) -> bytes:
    """
    Return an image as a JPEG, shrinking it until it fits in `bytes_max`.

    :raises ValueError: even the smallest JPEG is too large.
    """
    small = image.copy()
    for side in range(SIDE_MAX, 0, -32):
        small.thumbnail((side, side))
        file = io.BytesIO()
        small.save(file, 'JPEG')
        if file.tell() <= bytes_max:
            return file.getvalue()
    raise ValueError(f'the image does not fit into {bytes_max} bytes')
