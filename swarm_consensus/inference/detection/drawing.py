"""Draws detections on their image for visualization."""

from __future__ import annotations

from collections.abc import Sequence
import colorsys
import io
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageDraw, ImageFont

from swarm_consensus.core.base.confidence import format_confidence
from swarm_consensus.inference.images.stretch import automatic_limits, can_stretch, stretch
from swarm_consensus.inference.pixels import Pixels, pixels_of
from swarm_consensus.inference.preprocess import ImagePreprocessor
from swarm_consensus.inference.spec import Color, InputKind, Layout, ModelTask, Spec

if TYPE_CHECKING:
    from swarm_consensus.inference.detection.detector import Boxes

# Hue step between classes, chosen so that neighbouring classes look different.
HUE_STEP = 0.618
SMALL_SIDE_MAX = 320


def draw(pixels: Pixels, boxes: Boxes, labels: Sequence[str]) -> NDArray[np.uint8]:
    """Return an image with boxes, labels and scores, as RGB [height, width, 3]."""
    image = _viewable(pixels)
    _draw_boxes(image, boxes, labels, scale=1.0)
    return np.asarray(image)


def small_jpeg(pixels: Pixels, boxes: Boxes | None, labels: Sequence[str]) -> bytes:
    """Return a thumbnail. The boxes are drawn after scaling, so that their text stays legible."""
    image = _viewable(pixels)
    image.thumbnail((SMALL_SIDE_MAX, SMALL_SIDE_MAX), Image.Resampling.BILINEAR)
    if boxes is not None:
        _draw_boxes(image, boxes, labels, scale=image.width / pixels.geometry.width)
    file = io.BytesIO()
    image.save(file, 'JPEG')
    return file.getvalue()


def _viewable(pixels: Pixels) -> Image.Image:
    if can_stretch(pixels.geometry):
        # A thermal image would look uniform.
        values = pixels.rows()[..., 0]
        black, white = automatic_limits(values)
        pixels = pixels_of(stretch(values, black, white, nan_value=black), Color.GRAY)
    return Image.fromarray(as_rgb(pixels))


def _draw_boxes(image: Image.Image, boxes: Boxes, labels: Sequence[str], *, scale: float) -> None:
    pen = ImageDraw.Draw(image)
    line = max(1, round(min(image.size) / 140))
    font = ImageFont.load_default(max(14, min(image.size) // 28))
    # Draw the best box last, on top of the others.
    for corners, score, number in reversed(
        list(zip((scale * boxes.corners).tolist(), boxes.scores, boxes.classes, strict=True))
    ):
        red, green, blue = colorsys.hsv_to_rgb(number * HUE_STEP % 1.0, 0.9, 1.0)
        color = (int(red * 255), int(green * 255), int(blue * 255))
        left, top, right, bottom = corners
        pen.rectangle((left, top, max(left, right - 1), max(top, bottom - 1)), None, color, line)
        caption = f'{labels[number]} {format_confidence(score)}'
        frame = pen.textbbox((left + line, top + line), caption, font)
        pen.rectangle(frame, color)
        is_light = 0.299 * red + 0.587 * green + 0.114 * blue > 0.5  # luma of ITU-R BT.601
        pen.text((left + line, top + line), caption, 'black' if is_light else 'white', font)


def as_rgb(pixels: Pixels) -> NDArray[Any]:
    """Convert an image of any encoding to RGB, uint8 [height, width, 3]."""
    height = pixels.geometry.height
    width = pixels.geometry.width
    spec = Spec(
        InputKind.IMAGE, '', (), layout=Layout.NHWC, color=Color.RGB, task=ModelTask.DETECTION
    )
    whole = ImagePreprocessor(spec, (height, width, 3), np.dtype(np.uint8))
    whole.write(pixels)
    return whole.buffer
