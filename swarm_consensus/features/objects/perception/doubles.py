"""
Merging of duplicate detections of one object, such as both "crate" and "ball".

Detectors suppress duplicates only within each label. Two objects cannot occupy the same space, so
such detections are merged and keep the label scores of both.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np
from numpy.typing import NDArray

Floats = NDArray[np.float64]

# Minimum intersection over union of the two volumes.
OVERLAP_MIN = 0.5
# Default size along each axis if an object's size is unknown.
SIZE_M = 0.1


def without_doubles(
    positions: Floats, sizes: Floats, scores: Sequence[Mapping[str, float]]
) -> tuple[list[int], list[Mapping[str, float]]]:
    """
    Return the index of each object's best detection, and the merged label scores.

    :param positions: [detections, 3].
    :param sizes: sizes along the same axes; 0 if unknown.
    """
    half = np.where(sizes > 0.0, sizes, SIZE_M) / 2.0
    # Axes first: numpy is slow along a last dimension of 3.
    low, high = (positions - half).T.copy(), (positions + half).T.copy()
    common = np.minimum(high[:, :, None], high[:, None]) - np.maximum(low[:, :, None], low[:, None])
    common = np.maximum(common, 0.0).prod(axis=0)
    volumes = (high - low).prod(axis=0)
    overlap = common >= OVERLAP_MIN * (volumes[:, None] + volumes - common)
    np.fill_diagonal(overlap, False)
    if not overlap.any():
        return list(range(len(scores))), list(scores)
    found: dict[int, Mapping[str, float]] = {}
    highest = [max(each.values(), default=0.0) for each in scores]
    for number in np.argsort(highest, kind='stable')[::-1].tolist():
        labels = scores[number]
        for best in found:
            # Overlapping detections with the same label are two adjacent objects.
            if overlap[number, best] and not labels.keys() & found[best].keys():
                found[best] = {**found[best], **labels}
                break
        else:
            found[number] = labels
    kept = sorted(found)
    return kept, [found[number] for number in kept]
