"""
Exact distances between segments, in whole mm: all replicas must get the same results.

An array of segments has the four numbers of a `Segment` in each row, or in each column.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import chain
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.types import PointMm

Ints = NDArray[np.int64]
Mask = NDArray[np.bool_]


class Segment(NamedTuple):
    """A straight piece of floor, in mm."""

    start_x: int
    start_y: int
    end_x: int
    end_y: int

    @classmethod
    def between(cls, start: PointMm, end: PointMm) -> Segment:
        """Return the segment from one point to another."""
        return cls(*start, *end)

    @classmethod
    def at(cls, point: PointMm) -> Segment:
        """Return the segment of length 0 of a robot that stands on a point."""
        return cls(*point, *point)


def rows_of(segments: Iterable[Segment]) -> Ints:
    """Return an array with one segment in each row, four times faster than `np.array` does."""
    return np.fromiter(chain.from_iterable(segments), np.int64).reshape(-1, 4)


def box_pairs(a: Ints, b: Ints, clearance_mm: int) -> tuple[Ints, Ints]:
    """Return the sorted index pairs of segments (rows) whose boxes are within the clearance."""
    if not (len(a) and len(b)):
        return np.zeros(0, np.int64), np.zeros(0, np.int64)
    a_low, a_high = _boxes(a)
    a_low -= clearance_mm
    a_high += clearance_mm
    b_low, b_high = _boxes(b)
    # The segments of `a` lie together, so the box around all of them excludes most of `b`.
    # At 100 robots this is faster than a query of a grid or a k-d tree, even of one that exists.
    is_around = (a_low.min(axis=1)[:, None] < b_high) & (a_high.max(axis=1)[:, None] > b_low)
    around = np.flatnonzero(is_around[0] & is_around[1])
    near = np.ones((len(a), len(around)), bool)
    for axis in (0, 1):
        near &= a_low[axis, :, None] < b_high[axis].take(around)
        near &= a_high[axis, :, None] > b_low[axis].take(around)
    in_a, in_around = np.divmod(np.flatnonzero(near), max(1, len(around)))
    return in_a, around[in_around]


def _boxes(segments: Ints) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
    """Return the low and the high corners of segments (rows). Each has a row of x and one of y."""
    ends = segments.T.astype(np.int32, order='C')
    return np.minimum(ends[:2], ends[2:]), np.maximum(ends[:2], ends[2:])


def contacts(a: Ints, b: Ints, clearance_mm: Ints | int) -> tuple[Mask, Mask]:
    """
    Compare segments (columns) pair by pair. Their boxes must be near, or the products overflow.

    Two segments are nearer than the clearance if they cross, or if an end of one is that near to
    the other.

    :returns: whether they are nearer than the clearance; and, in four rows, whether a's start,
        a's end, b's start and b's end are that near to the other segment.
    """
    clearance_squared = clearance_mm * clearance_mm
    a_ends_near, a_straddles = _ends_against(a, b, clearance_squared)
    b_ends_near, b_straddles = _ends_against(b, a, clearance_squared)
    ends_near = np.array(a_ends_near + b_ends_near)
    crossed = a_straddles & b_straddles
    return crossed | ends_near.any(axis=0), ends_near


def _ends_against(
    segments: Ints, lines: Ints, clearance_squared: Ints | int
) -> tuple[list[Mask], Mask]:
    """Return whether each end of a segment is near a line, and whether it has one on each side."""
    line_start = lines[:2]
    dx, dy = lines[2:] - line_start
    length_squared = dx * dx + dy * dy
    near = []
    sides = []
    for point in (segments[:2], segments[2:]):
        x, y = point - line_start
        # These are the distances along the line and from it, multiplied by its length.
        along = x * dx + y * dy
        side = x * dy - y * dx
        to_start_squared = x * x + y * y
        to_end_squared = to_start_squared - 2 * along + length_squared
        between_ends = (along > 0) & (along < length_squared)
        beside = between_ends & (side * side < clearance_squared * length_squared)
        near.append(
            beside | (to_start_squared < clearance_squared) | (to_end_squared < clearance_squared)
        )
        sides.append(side)
    start_side, end_side = sides
    return near, start_side * end_side < 0


def close_pairs(a: Ints, b: Ints, clearance_mm: Ints | int) -> tuple[Ints, Ints]:
    """Return the index pairs of segments (rows) nearer than one clearance, or that of each `b`."""
    in_a, in_b = box_pairs(a, b, int(np.max(clearance_mm, initial=0)))
    of_pairs_mm = clearance_mm[in_b] if isinstance(clearance_mm, np.ndarray) else clearance_mm
    close, _ = contacts(a[in_a].T, b[in_b].T, of_pairs_mm)
    return in_a[close], in_b[close]


def same_as(segments: Ints, a: PointMm, b: PointMm) -> Mask:
    """Return which segments (rows) join two points, in either direction."""
    same: Mask = (segments == (*a, *b)).all(axis=1) | (segments == (*b, *a)).all(axis=1)
    return same


def near_box(segments: Ints, a: PointMm, b: PointMm, margin_mm: int) -> Mask:
    """Return which segments (rows) touch the box with the corners a and b, grown by a margin."""
    low = np.minimum(a, b) - margin_mm
    high = np.maximum(a, b) + margin_mm
    # A segment touches it if neither x, y nor its normal separates them.
    start = segments[:, :2]
    end = segments[:, 2:]
    boxes_overlap = ((np.minimum(start, end) <= high) & (np.maximum(start, end) >= low)).all(axis=1)
    dx, dy = (end - start).T
    # The offset of the box's centre is doubled, so that it is an integer.
    centre_x, centre_y = (low + high - 2 * start).T
    width, height = high - low
    line_touches = abs(centre_x * dy - centre_y * dx) <= width * abs(dy) + height * abs(dx)
    touch: Mask = boxes_overlap & line_touches
    return touch
