"""The region of an image that a model sees, and where that region lies in the model's input."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.inference.images.rotation import boxes_before_turns, turned_size
from swarm_consensus.inference.spec import Fit, ModelTask, Spec

# Left, top, right and bottom, in pixels.
Box = tuple[float, float, float, float]


@value
class Placement:
    """
    A region of an image and the region of the model input that it fills, in pixels.

    :param top: top of the image region; `left`, `rows` and `columns` complete it.
    :param to_top: top of the input region; `to_left`, `to_rows` and `to_columns` complete it.
    :param turns: clockwise quarter turns after resizing. The other fields apply before them.
    :param factor: the scale by which the network was trained to place its boxes, if that is not
        the one between the two regions; otherwise 0.
    """

    top: int
    left: int
    rows: int
    columns: int
    to_top: int
    to_left: int
    to_rows: int
    to_columns: int
    turns: int = 0
    factor: float = 0.0

    @property
    def box(self) -> Box:
        """Return the image region."""
        return self.left, self.top, self.left + self.columns, self.top + self.rows

    @property
    def target(self) -> tuple[int, int, int, int]:
        """Return the top, left, rows and columns of the input region, after the turns."""
        # Padding is centred or follows the image, however that is turned.
        top, left = turned_size(self.to_top, self.to_left, self.turns)
        return top, left, *turned_size(self.to_rows, self.to_columns, self.turns)

    def to_image(self, corners: NDArray[Any]) -> NDArray[Any]:
        """Map boxes [n, 4] from the input to the image, and clip them to its region."""
        top, left, rows, columns = self.target
        corners = boxes_before_turns(corners - (left, top, left, top), rows, columns, self.turns)
        across = 1 / self.factor if self.factor else self.columns / self.to_columns
        down = 1 / self.factor if self.factor else self.rows / self.to_rows
        corners *= (across, down, across, down)
        corners[:, 0::2] = np.clip(corners[:, 0::2], 0, self.columns) + self.left
        corners[:, 1::2] = np.clip(corners[:, 1::2], 0, self.rows) + self.top
        return corners


def place(spec: Spec, rows: int, columns: int, height: int, width: int, turns: int) -> Placement:
    """
    Return where an image is placed in the model input, in whole pixels.

    :param rows: image height; `columns` is its width, and `height` and `width` are the input size.
    """
    height, width = turned_size(height, width, turns)
    window = _crop_window(spec, rows, columns, height, width)
    if spec.fit not in (Fit.LETTERBOX, Fit.LETTERBOX_CORNER):
        return Placement(*window, 0, 0, height, width, turns)
    factor = min(height / window[2], width / window[3])
    if spec.fit is Fit.LETTERBOX_CORNER:
        # YOLOX rounds the size down, and scales its boxes by the exact factor.
        to_rows, to_columns = (max(1, int(side * factor + 1e-6)) for side in window[2:])
        return Placement(*window, 0, 0, to_rows, to_columns, turns, factor)
    to_rows = min(height, max(1, round(window[2] * factor)))
    to_columns = min(width, max(1, round(window[3] * factor)))
    to_top = (height - to_rows) // 2
    to_left = (width - to_columns) // 2
    return Placement(*window, to_top, to_left, to_rows, to_columns, turns)


def library_crop(spec: Spec, rows: int, columns: int, height: int, width: int) -> Box | None:
    """
    Return the part that a classifier's library keeps; None if the region is chosen otherwise.

    The library resizes the image first and then crops whole pixels, so the bounds in the original
    are fractional.
    """
    is_whole = spec.task is not ModelTask.DETECTION and not spec.crop
    if not is_whole or spec.fit not in (Fit.CROP, Fit.STRETCH):
        return None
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


def _crop_window(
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


def _span(size: int, low: float, high: float) -> tuple[int, int]:
    first = min(round(size * low), size - 1)
    return first, max(first + 1, round(size * high))
