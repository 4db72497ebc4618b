"""Tests of drawing detections on images."""

from __future__ import annotations

import numpy as np
import pytest

from swarm_consensus.inference.detection.detector import Boxes
from swarm_consensus.inference.detection.drawing import as_rgb, draw
from swarm_consensus.inference.pixels import view_pixels

WIDTH, HEIGHT = 40, 30


def picture(encoding: str, numbers: np.ndarray):
    """Return the pixel view of an image message with these values."""
    return view_pixels(
        np.ascontiguousarray(numbers).tobytes(),
        encoding=encoding,
        height=HEIGHT,
        width=WIDTH,
        step=numbers.nbytes // HEIGHT,
        is_bigendian=False,
        pixels_max=10_000,
    )


@pytest.mark.parametrize('encoding', ['rgb8', 'bgr8', 'bgra8', 'mono8', 'mono16'])
def test_all_image_encodings_convert_to_rgb(encoding):
    rgb = np.random.default_rng(0).integers(0, 256, (HEIGHT, WIDTH, 3), np.uint8)
    numbers = {
        'rgb8': rgb,
        'bgr8': rgb[..., ::-1],
        'bgra8': np.dstack([rgb[..., ::-1], rgb[..., 0]]),
        'mono8': rgb[..., 0],
        'mono16': rgb[..., 0].astype(np.uint16) * 257,
    }[encoding]
    expected = rgb if 'mono' not in encoding else np.repeat(rgb[..., :1], 3, axis=2)
    np.testing.assert_array_equal(as_rgb(picture(encoding, numbers)), expected)


def test_boxes_are_drawn_at_their_detected_positions():
    """Boxes are drawn in place, even if smaller than a pixel, with the best one on top."""
    corners = np.array([(10.0, 5.0, 30.0, 25.0), (10.0, 5.0, 30.0, 25.0), (0.0, 29.5, 0.4, 30.0)])
    boxes = Boxes(corners, np.array([0.9, 0.5, 0.3]), np.array([0, 1, 2]))
    drawn = draw(picture('mono8', np.zeros((HEIGHT, WIDTH), np.uint8)), boxes, ('a', 'b', 'c'))
    assert drawn[24, 10:30].any(axis=1).all() and not drawn[25, 10:30].any()
    assert (drawn[24, 20] == drawn[5, 29]).all() and drawn[24, 20].argmax() == 0
    assert drawn[29, 0].any()


def test_thermal_image_is_drawn_with_its_range_stretched():
    counts = np.tile(7000 + 20 * np.arange(WIDTH, dtype=np.uint16), (HEIGHT, 1))
    nothing = Boxes(np.empty((0, 4)), np.empty(0), np.empty(0, np.intp))
    drawn = draw(picture('mono16', counts), nothing, ('a',))
    assert (drawn[:, 0] == 0).all() and (drawn[:, -1] == 255).all()
