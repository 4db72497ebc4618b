"""Box encodings of networks, and non-maximum suppression."""

from __future__ import annotations

from enum import Enum
from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value

Floats = NDArray[np.float64]
Indices = NDArray[np.intp]

# Cell sizes of common detector grids, in px.
STRIDES = ((8, 16, 32), (8, 16, 32, 64), (4, 8, 16, 32), (16, 32), (8, 16, 32, 64, 128), (8,))
ANCHORS = (1, 3)
# Fractional boxes may exceed 1, but pixel boxes never all lie within two pixels.
FRACTION_MAX = 2.0


class Form(Enum):
    """Meaning of the four numbers of a box."""

    CORNERS = 'corners'  # left, top, right, bottom
    CORNERS_Y_FIRST = 'corners, y first'  # top, left, bottom, right
    CENTRE = 'centre and size'  # x and y of the centre, width, height
    CELL = 'offsets'  # centre offset and log of width and height, in cells


@value
class BoxEncoding:
    """
    Box encoding of a network.

    :param fractions: True for fractions of the input size, False for pixels; None infers it from
        each output, since a network may return no boxes at first.
    """

    form: Form
    fractions: bool | None = False


@value
class Grid:
    """
    The grid cells of a network's output, in candidate order.

    :param origins: upper left corners, [candidates, 2], in px.
    :param strides: cell sizes, [candidates, 1], in px.
    :param anchors: number of candidates per cell.
    """

    origins: Floats
    strides: Floats
    anchors: int


def grid_of(candidates: int, height: int, width: int) -> Grid | None:
    """Return the grid with this many candidates for an image size, or None."""
    for strides in STRIDES:
        levels = [(stride, -(-height // stride), -(-width // stride)) for stride in strides]
        cells = sum(rows * columns for _, rows, columns in levels)
        for anchors in ANCHORS:
            if candidates == anchors * cells:
                return _grid(levels, anchors)
    return None


def _grid(levels: list[tuple[int, int, int]], anchors: int) -> Grid:
    origins = []
    sides = []
    for stride, rows, columns in levels:
        y, x = np.divmod(np.arange(rows * columns), columns)
        level = np.tile(np.stack((x, y), axis=1) * float(stride), (anchors, 1))
        origins.append(level)
        sides.append(np.full((len(level), 1), float(stride)))
    return Grid(np.concatenate(origins), np.concatenate(sides), anchors)


def corners_of(
    boxes: NDArray[Any],
    encoding: BoxEncoding,
    height: int,
    width: int,
    grid: Grid | None = None,
    rows: Indices | None = None,
) -> Floats:
    """
    Return boxes as left, top, right and bottom, in pixels of the network input.

    :param boxes: [n, 4].
    :param grid: required for `Form.CELL`; `rows` selects the boxes' rows in it, None for all.
    """
    result = np.array(boxes, np.float64)
    if encoding.form is Form.CELL:
        assert grid is not None
        every = slice(None) if rows is None else rows
        strides = grid.strides[every]
        result[:, :2] = result[:, :2] * strides + grid.origins[every]
        # Boxes that overflow are rejected later.
        with np.errstate(over='ignore'):
            result[:, 2:] = np.exp(result[:, 2:]) * strides
    if encoding.form is Form.CORNERS_Y_FIRST:
        result = result[:, [1, 0, 3, 2]]
    elif encoding.form is not Form.CORNERS:
        with np.errstate(invalid='ignore'):
            result[:, :2] -= result[:, 2:] / 2.0
            result[:, 2:] += result[:, :2]
    fractions = encoding.fractions
    if fractions is None:
        fractions = bool(result.max(initial=0.0) <= FRACTION_MAX)
    if fractions:
        result *= (width, height, width, height)
    return result


def find_encoding(
    boxes: NDArray[Any], grid: Grid | None, height: int, width: int, forms: tuple[Form, ...]
) -> BoxEncoding:
    """
    Infer a network's box encoding from its output values.

    With a grid, only the correct encoding puts each box near its cell.

    :param boxes: [candidates, 4], the network's complete output for one image.
    :param forms: possible forms, most likely first.
    """
    ordered = bool(len(boxes)) and (boxes[:, 2:] >= boxes[:, :2]).all(axis=1).mean() > 0.99
    if not ordered and len(forms) > 1:
        forms = tuple(form for form in forms if form is not Form.CORNERS)
    if grid is None:
        return BoxEncoding(forms[0], bool(np.abs(boxes).max(initial=0.0) <= FRACTION_MAX))
    encodings = [
        BoxEncoding(form, share)
        for share in (False, True)
        for form in forms
        if not (share and form is Form.CELL)
    ]
    middles = grid.origins + grid.strides / 2.0
    distances = []
    for encoding in encodings:
        corners = corners_of(boxes, encoding, height, width, grid)
        with np.errstate(invalid='ignore'):
            away = np.abs((corners[:, :2] + corners[:, 2:]) / 2.0 - middles) / grid.strides
        distances.append(float(np.median(np.nan_to_num(away, nan=np.inf))))
    # Offsets near 0 also look like fractions near their cells, so prefer earlier encodings.
    return encodings[next(i for i, d in enumerate(distances) if d <= min(distances) + 1.0)]


def box_feet(corners: Floats, turns: int) -> Floats:
    """Return the middle of each box's lower side, if clockwise quarter turns make it upright."""
    left, top, right, bottom = corners.T
    across = (left + right) / 2
    down = (top + bottom) / 2
    return np.column_stack([(across, bottom), (right, down), (across, top), (left, down)][turns])


def suppress(
    corners: Floats, scores: NDArray[Any], classes: Indices, overlap_max: float, count_max: int
) -> Indices:
    """
    Return the indices of the boxes that survive non-maximum suppression, best first.

    A box is dropped if its intersection over union with a better box of the same class exceeds
    `overlap_max`.
    """
    # Sort by class, best first. Classes are independent, so each round keeps the best of each.
    left = np.lexsort((-scores, classes))
    sides = np.ascontiguousarray(corners.T)
    areas = (sides[2] - sides[0]) * (sides[3] - sides[1])
    kept = np.zeros(len(scores), np.bool_)
    for _ in range(count_max):
        if not len(left):
            break
        labels = classes[left]
        best = left[np.searchsorted(labels, labels)]
        kept[best] = True
        own: Floats = sides.take(left, axis=1)
        other: Floats = sides.take(best, axis=1)
        common: Floats = np.minimum(own[2:], other[2:]) - np.maximum(own[:2], other[:2])
        wide, high = np.maximum(common, 0.0)
        shared = wide * high
        left = left[(left != best) & (shared <= overlap_max * (areas[left] + areas[best] - shared))]
    found = np.flatnonzero(kept)
    return found[np.argsort(-scores[found], kind='stable')[:count_max]]
