"""
Tells whether an image differs from a reference, at a small part of a model's cost.

As in Frigate's motion detector, small copies are compared, with a threshold that follows the
contrast. Each channel is compared, so a light that changes only its colour counts. A mistake
towards "changed" only costs a run of the model, so strong noise counts as a change.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.inference.images.opencv import opencv
from swarm_consensus.inference.images.placement import Placement
from swarm_consensus.inference.pixels import Pixels

# A cell is the mean of 2 x 2 samples. It covers 2 pixels a side of the model's input, or 4 of 640.
CELLS_PER_SIDE_MAX = 160
# The contrast is the distance between these quantiles of the reference.
CONTRAST_QUANTILES = (0.04, 0.96)
CONTRAST_STEP = 5
# A channel of a cell has changed if it differs by more than this part of the contrast.
CHANGED_PART = 0.15
# Minimum size of a change, in cells. A smaller one may be noise or a hot pixel.
CHANGED_CELLS_MIN = 2


def small_copy(pixels: Pixels, placement: Placement) -> NDArray[Any]:
    """Return the cells of the region that the model sees; may raise FrameError."""
    cv2 = opencv()
    reduction = pixels.geometry.reduction
    left, top, right, bottom = (side // reduction for side in placement.box)
    scale = min(0.5, CELLS_PER_SIDE_MAX / max(placement.to_rows, placement.to_columns))
    rows = max(1, round(placement.to_rows * scale))
    columns = max(1, round(placement.to_columns * scale))
    wanted = top + (np.arange(2 * rows) + 0.5) * (bottom - top) / (2 * rows)
    region = pixels.rows(wanted.astype(np.intp))[:, left : max(right, left + 1)]
    samples = cv2.resize(region, (2 * columns, 2 * rows), interpolation=cv2.INTER_NEAREST)
    if samples.ndim == 3:
        # An alpha channel would count as contrast.
        samples = samples[..., : pixels.geometry.color.channels]
    if samples.dtype.kind == 'f':
        samples = np.nan_to_num(samples, nan=0.0, posinf=0.0, neginf=0.0)
    cells: NDArray[Any] = cv2.resize(samples, (columns, rows), interpolation=cv2.INTER_AREA)
    return cells


class ReferenceImage:
    """The small copy of the last image that the model has seen."""

    def __init__(self, cells: NDArray[Any]) -> None:
        self._cells = cells
        self._threshold: float | None = None

    def differs_from(self, cells: NDArray[Any]) -> bool:
        """Return whether the small copy of a later image shows a change."""
        if (cells.shape, cells.dtype) != (self._cells.shape, self._cells.dtype):
            return True
        if self._threshold is None:
            # The step is coprime to the number of channels, so all channels are sampled.
            values = np.sort(self._cells.reshape(-1)[::CONTRAST_STEP], kind='stable')
            dark, bright = (float(values[int(at * len(values))]) for at in CONTRAST_QUANTILES)
            self._threshold = CHANGED_PART * (bright - dark)
        differences = opencv().absdiff(cells, self._cells)
        # A comparison with a float would convert all values.
        threshold = differences.dtype.type(self._threshold)
        return bool(
            np.count_nonzero(differences > threshold) >= CHANGED_CELLS_MIN * cells[0, 0].size
        )
