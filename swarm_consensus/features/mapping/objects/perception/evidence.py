"""
Confidence in an object's existence and label, derived from detector scores.

A detector repeats its mistakes, so images from one viewpoint count as one observation with their
mean score. More viewpoints and robots add evidence, but they share the detector, so each counts
half as much as the previous one. The rule lies between Dempster's rule for independent sources and
the cautious rule for dependent ones (Denoeux, "Conjunctive and disjunctive combination of belief
functions induced by nondistinct bodies of evidence", 2008).

Evidence is held as odds: the probability of each label, divided by the probability that there is
no object.
"""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats

Indices = NDArray[np.intp]

DISCOUNT = 0.5
VIEWPOINTS_MAX = 6
# A viewpoint is new if the sensor has moved by this fraction of its distance: 44 degrees around the
# object, or 1.75 times as near or far.
NEW_VIEWPOINT = 0.75
# Close to an object, the error of its position would otherwise look like a new viewpoint.
DISTANCE_MIN_M = 0.5
# The mean score averages about this many images. A viewpoint with a single image counts half.
IMAGES_MAX, IMAGES_FULL = 30.0, 2.0
# Keeps the label probabilities defined when all scores are tiny.
ODDS_MIN = 1e-12


def combined(odds: Floats, objects: Indices, count: int) -> Floats:
    """
    Combine the odds of sources into odds per object, [count, labels].

    :param odds: odds of each source, [sources, labels].
    :param objects: object index of each source, from 0 to `count`.
    """
    width = odds.shape[1]
    rows, labels = np.nonzero(odds)
    cells, support = objects[rows] * width + labels, np.log1p(odds[rows, labels])
    order = np.lexsort((-support, cells))
    cells, support = cells[order], support[order]
    rank = np.arange(len(cells)) - np.searchsorted(cells, cells)
    total = np.bincount(cells, support * DISCOUNT**rank, count * width)
    return np.asarray(np.expm1(total).reshape(count, width))


def existence(odds: Floats) -> Floats:
    """Return the probability that each object exists, from odds [objects, labels]."""
    total = odds.sum(axis=1)
    return np.asarray(total / (1.0 + total))


def label_shares(odds: Floats) -> Floats:
    """Return the probability of each label, given that the object exists."""
    odds = odds + ODDS_MIN
    return np.asarray(odds / odds.sum(axis=1, keepdims=True))


class Viewpoints:
    """
    The scores that one robot's detectors gave to each object, by viewpoint.

    Offsets are the position of the sensor minus that of the object, [detections, 3], in a fixed
    frame; all 0 if the position of the sensor is unknown. Scores are from `LabelTable.scores`.

    :ivar odds: [objects, labels].
    """

    def __init__(self) -> None:
        self.odds = np.zeros((0, 1))
        self._offsets = np.zeros((0, VIEWPOINTS_MAX, 3))
        self._images = np.zeros((0, VIEWPOINTS_MAX))
        self._scores = np.zeros((0, VIEWPOINTS_MAX, 1), np.float32)

    def widen(self, labels: int) -> None:
        """Add columns for new labels, up to this number."""
        if missing := labels - self.odds.shape[1]:
            self.odds = np.pad(self.odds, ((0, 0), (0, missing)))
            self._scores = np.pad(self._scores, ((0, 0), (0, 0), (0, missing)))

    def append(self, offsets: Floats, scores: Floats) -> None:
        """Add new objects with their first detections."""
        known, count = len(self.odds), len(offsets)
        self.odds, self._offsets = _extended(self.odds, count), _extended(self._offsets, count)
        self._images, self._scores = _extended(self._images, count), _extended(self._scores, count)
        self.add(np.arange(known, known + count), offsets, scores)

    def add(self, objects: Indices, offsets: Floats, scores: Floats) -> None:
        """Add one detection to each of the given objects."""
        known, used = self._offsets[objects], self._images[objects] > 0.0
        distance = np.minimum(_length(known), _length(offsets)[:, None])
        moved = _length(known - offsets[:, None]) / np.maximum(distance, DISTANCE_MIN_M)
        # Prefer an unused slot to any viewpoint beyond the NEW_VIEWPOINT threshold.
        slots = np.where(used, moved, NEW_VIEWPOINT).argmin(axis=1)
        at = objects, slots
        images = np.minimum(self._images[at] + 1.0, IMAGES_MAX)
        self._offsets[at] = np.where(images[:, None] == 1.0, offsets, self._offsets[at])
        self._images[at] = images
        self._scores[at] += (scores - self._scores[at]) / images[:, None]
        self._update(objects)

    def keep(self, objects: Indices) -> None:
        """Keep only the given objects."""
        self.odds, self._offsets = self.odds[objects], self._offsets[objects]
        self._images, self._scores = self._images[objects], self._scores[objects]

    def _update(self, objects: Indices) -> None:
        rows, slots = np.nonzero(self._images[objects])
        at = objects[rows], slots
        scores = self._scores[at].astype(np.float64)
        weights = np.minimum(self._images[at] / IMAGES_FULL, 1.0)[:, None]
        odds = scores / (1.0 - scores.sum(axis=1, keepdims=True))
        self.odds[objects] = combined(np.expm1(weights * np.log1p(odds)), rows, len(objects))


def _extended(array: NDArray[Any], rows: int) -> NDArray[Any]:
    return np.concatenate((array, np.zeros((rows, *array.shape[1:]), array.dtype)))


def _length(vectors: Floats) -> Floats:
    return np.asarray(np.sqrt(np.einsum('...i,...i->...', vectors, vectors)))
