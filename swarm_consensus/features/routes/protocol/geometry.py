"""Exact distances between segments (x0, y0, x1, y1), in integers: all replicas must agree."""

from __future__ import annotations

from collections.abc import Iterable

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.features.routes.protocol.operations import FloorClosure

Ints = NDArray[np.int64]
Mask = NDArray[np.bool_]


def box_pairs(a: Ints, b: Ints, clearance: int) -> tuple[Ints, Ints]:
    """Return the sorted index pairs of segments whose bounding boxes are within the clearance."""
    near = np.ones((len(a), len(b)), bool)
    for axis in (0, 1):
        mine, theirs = (each.T[axis::2].astype(np.int32, order='C') for each in (a, b))
        near &= (np.minimum(*mine) - clearance)[:, None] < np.maximum(*theirs)
        near &= (np.maximum(*mine) + clearance)[:, None] > np.minimum(*theirs)
    return np.divmod(np.flatnonzero(near), max(1, len(b)))


def contacts(a: Ints, b: Ints, clearance: Ints | int) -> tuple[Mask, Mask]:
    """
    Compare segments pair by pair. They are given as columns, and their boxes must be near.

    :returns: whether they are nearer than the clearance; and whether a's start, a's end, b's start
        and b's end are that near to the other segment.
    """
    limit = clearance * clearance
    ends, sides = [], []
    for points, line in ((a, b), (b, a)):
        dx, dy = line[2:] - line[:2]
        length = dx * dx + dy * dy
        for point in (points[:2], points[2:]):
            x, y = point - line[:2]
            along, side, square = x * dx + y * dy, x * dy - y * dx, x * x + y * y
            beside = (along > 0) & (along < length) & (side * side < limit * length)
            ends.append(beside | (square < limit) | (square - 2 * along + length < limit))
            sides.append(side)
    crossed = (sides[0] * sides[1] < 0) & (sides[2] * sides[3] < 0)
    return crossed | ends[0] | ends[1] | ends[2] | ends[3], np.array(ends)


def close_pairs(a: Ints, b: Ints, clearance: int) -> tuple[Ints, Ints]:
    """Return the index pairs of segments (rows) that are nearer than the clearance."""
    i, k = box_pairs(a, b, clearance)
    close, _ = contacts(a[i].T, b[k].T, clearance)
    return i[close], k[close]


def closed_by(closures: Iterable[FloorClosure], segments: Ints, clearance: int) -> Mask:
    """Return which segments (rows) are a closed edge, or take the robot into a closed area."""
    closed, start, end = np.zeros(len(segments), bool), segments[:, :2], segments[:, 2:]
    for closure in closures:
        a, b = closure.a, closure.b
        if not closure.area:
            closed |= (segments == (*a, *b)).all(1) | (segments == (*b, *a)).all(1)
            continue
        low, high = np.minimum(a, b) - clearance // 2, np.maximum(a, b) + clearance // 2
        overlap = ((np.minimum(start, end) <= high) & (np.maximum(start, end) >= low)).all(1)
        (dx, dy), (x, y), (width, height) = (end - start).T, (low + high - 2 * start).T, high - low
        closed |= overlap & (abs(x * dy - y * dx) <= width * abs(dy) + height * abs(dx))
    return closed
