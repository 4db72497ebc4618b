"""
Decides which surface in a box is the detected object, and how certain that is.

A box can also contain the background and a nearer object that the detector did not report. Only the
detected object reaches the edges of its box and ends there. If the surface in the middle of the box
does so, it is the object. Otherwise each surface in the box is weighted by its fit: the best one
gives the distance, and the others increase its variance.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from typing import TypeVar

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.places.surfaces import GAP_M, GAP_SHARE, Samples

Flags = NDArray[np.bool_]
Distance = TypeVar('Distance', float, Floats)

# Bands along each box edge, as fractions of the side: inside up to INSIDE, outside from EDGE_ERROR
# to AROUND. Small boxes get wider bands, based on the edge error in pixels.
INSIDE = 0.15
EDGE_ERROR = 0.07
AROUND = 0.25
# Minimum fraction of the measurements in a band or box for a surface to be present. It is low
# because table legs are thin.
PRESENT = 0.04
# A nearer surface hides an edge if it covers this fraction of the outer band.
HIDING = 0.25
# Likelihoods of an edge, given that the surface is the object: it continues beyond the edge (a
# neighbour at the same distance), it ends too early, or a nearer surface hides its end.
CONTINUES = 0.1
TOO_SHORT = 0.1
COVERED = 0.8
# Prior of any other surface, relative to the one in the middle of the box.
OTHER = 0.5
# Weight of the hypothesis that a scan missed the object, and its offset as a fraction of the
# distance.
MISSED = 0.04
MISSED_SHARE = 0.3
# Surfaces below this likelihood, relative to the best one, are ignored.
RIVAL_MIN = 0.15
SURFACES_MAX = 5
# Half the height of the row used to measure the width, as a fraction of the box.
ROW = 0.04
ROW_SAMPLES_MIN = 4
# Thickness of the floor in the measurements, and its growth per metre of distance.
FLOOR_M = 0.02
FLOOR_SHARE = 0.01


@value
class DepthReading:
    """
    The near side of the object in a box.

    :param doubt: standard deviation of `distance` due to other surfaces that may be the object, m.
    :param breadth: object width where it was measured, as a fraction of the box; 0.5 for a cone.
    :param hidden: left, top, right and bottom edge: whether the object may continue behind a nearer
        one there.
    """

    distance: float
    doubt: float
    breadth: float
    hidden: Flags


def surroundings(box: Floats, error_px: float) -> Floats:
    """Return the region of the image from which `examine` needs samples."""
    margin = np.maximum(AROUND * (box[2:] - box[:2]), 2 * error_px)
    return np.concatenate([box[:2] - margin, box[2:] + margin])


def examine(
    samples: Samples, box: Floats, middle: float, focal: float, error_px: float
) -> DepthReading:
    """
    Return the distance of the object in a box.

    :param samples: measurements in the `surroundings` of the box.
    :param middle: distance of the nearest surface in the middle of the box.
    :param focal: horizontal focal length, in pixels.
    :param error_px: maximum offset between a box edge and the object's edge in the samples.
    """
    scene = _Scene(samples, box, focal, error_px)
    weights = {middle: scene.surface_likelihood(middle)}
    if weights[middle] < 1.0:
        for other in scene.surfaces(middle):
            weights[other] = OTHER * scene.surface_likelihood(other)
    best = max(weights, key=weights.__getitem__)
    if samples.height is None:
        # A scan may have missed the object, or hit only something in front of it.
        weights[best * (1.0 + MISSED_SHARE)] = MISSED
    rivals = {each: w for each, w in weights.items() if w > RIVAL_MIN * weights[best]}
    variance = sum(w * (each - best) ** 2 for each, w in rivals.items())
    doubt = math.sqrt(variance / sum(rivals.values())) if rivals else 0.0
    return DepthReading(best, doubt, scene.covered_width_share(best), scene.occluded_edges(best))


class _Bands:
    """
    A band along each edge of a box: left, top, right and bottom.

    :param members: for each band, which measurements lie in it.
    """

    def __init__(self, members: Sequence[Flags]) -> None:
        self._members = members
        self._sizes = [np.count_nonzero(band) for band in members]

    def present(self, surface: Flags, share: float = PRESENT) -> Flags:
        """Return the bands in which a surface exceeds a fraction of the measurements."""
        # Counting is several times faster without an axis.
        bands = zip(self._members, self._sizes, strict=True)
        return np.array([np.count_nonzero(band & surface) > share * size for band, size in bands])


class _Scene:
    """The measurements in and around a box."""

    def __init__(self, samples: Samples, box: Floats, focal: float, error_px: float) -> None:
        x = samples.x
        y = samples.y
        distance = samples.distance
        left, top, right, bottom = box.tolist()
        width = right - left
        height = bottom - top
        in_columns = (x > left) & (x < right)
        in_rows = (y > top) & (y < bottom)
        self._inside = in_columns & in_rows
        inner = []
        outer = []
        for beyond, side, alongside in (
            (left - x, width, in_rows),
            (top - y, height, in_columns),
            (x - right, width, in_rows),
            (y - bottom, height, in_columns),
        ):
            # Relative to the outermost measurement, because the rays of a lidar are far apart.
            outermost = beyond[self._inside].max(initial=-np.inf)
            inner.append(self._inside & (beyond >= outermost - max(INSIDE * side, error_px)))
            outer.append(alongside & (beyond > max(EDGE_ERROR * side, error_px)))
        self._inner = _Bands(inner)
        self._outer = _Bands(outer)
        self._distance = distance
        self._floor = FLOOR_M + FLOOR_SHARE * distance
        self._above_support: dict[float, Flags] = {}
        self._across = (x - left) / width
        self._down = (y - top) / height
        self._half_width = width / focal / 2
        self._standing = np.ones(distance.shape, np.bool_)
        self._edges = np.array([True, False, True, False])
        self._height = samples.height
        if self._height is not None and distance.size:
            self._edges[:] = True
            self._standing = self._height > _lowest(self._height) + self._floor

    def surface_likelihood(self, near: float) -> float:
        """Return the likelihood, at most 1, that the surface at a distance is the object."""
        offset = self._distance - near
        gap = _gap(near)
        surface = self._samples_above_support(near) & (np.abs(offset) < gap)
        continues = self._outer.present(surface)[self._edges]
        if continues.sum() >= min(3, continues.size):
            return 0.0  # the background
        body = self._standing & (offset > -gap) & (offset < gap + self._half_width * near)
        reaches = self._inner.present(body)[self._edges]
        covered = self._inner.present(self._standing & (offset <= -gap), HIDING)[self._edges]
        short = np.where(reaches, 1.0, np.where(covered, COVERED, TOO_SHORT))
        return float(np.where(continues, CONTINUES, short).prod())

    def surfaces(self, known: float) -> list[float]:
        """Return the distances of the dominant surfaces in the box, other than a known one."""
        left = np.sort(self._distance[self._inside & self._standing])
        least = max(PRESENT * np.count_nonzero(self._inside), 2)
        found = [known]
        while len(found) < SURFACES_MAX:
            left = left[np.abs(left - found[-1]) > _gap(found[-1])]
            counts = np.searchsorted(left, left + _gap(left)) - np.arange(left.size)
            if counts.max(initial=0) < least:
                break
            first = counts.argmax()
            found.append(float(left[first + counts[first] // 2]))
        return found[1:]

    def covered_width_share(self, near: float) -> float:
        """Return the fraction of the box width that the object covers at half height."""
        row = self._inside
        if self._height is not None:
            off_centre = np.abs(self._down - 0.5)
            row = row & (off_centre <= off_centre[row].min(initial=1.0) + ROW)
        # A nearer object may hide part of the detected one.
        itself = self._standing & (self._distance < near + _gap(near) + self._half_width * near)
        across = self._across[row & itself]
        background = self._across[row & ~itself]
        if across.size < ROW_SAMPLES_MIN:
            return 1.0
        first = across.min()
        last = across.max()
        before = background[background < first]
        after = background[background > last]
        left = (first + before.max()) / 2 if before.size else 0.0
        right = (last + after.min()) / 2 if after.size else 1.0
        return float(right - left)

    def occluded_edges(self, near: float) -> Flags:
        """Return the edges that have something closer than `near` just outside them."""
        nearer = self._samples_above_support(near) & (self._distance < near - _gap(near))
        return np.asarray(self._edges & self._outer.present(nearer, HIDING))

    def _samples_above_support(self, near: float) -> Flags:
        """Return the measurements that are not on the floor or on the object's support."""
        if near not in self._above_support:
            above = self._standing
            itself = self._inside & (np.abs(self._distance - near) < _gap(near))
            if self._height is not None and itself.any():
                foot = _lowest(self._height[itself])
                above = above & (np.abs(self._height - foot) > self._floor)
            self._above_support[near] = above
        return self._above_support[near]


def _lowest(heights: Floats) -> float:
    """Return the lowest height, ignoring 2 % of outliers."""
    outliers = heights.size // 50
    return float(np.partition(heights, outliers)[outliers])


def _gap(distance: Distance) -> Distance:
    return GAP_M + GAP_SHARE * distance
