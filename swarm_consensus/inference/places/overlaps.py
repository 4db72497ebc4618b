"""
Occlusion between the objects detected in one image.

On a common floor, an object is nearer the lower its base is in the image. Objects are measured in
this order, so that a nearer object's measurements are not attributed to one behind it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.inference.places.surfaces import Surface

Flags = NDArray[np.bool_]

# Minimum intersection over union at which two boxes show one object with two labels.
SAME_THING = 0.5
# A box that is this far inside another may be a cup on a table or in a hand, rather than behind it.
CONTAINED = 0.8
# An edge this close to a nearer object's box is an occlusion boundary, not the object's real end.
BESIDE_PX = 3.0


class Overlaps:
    """
    Overlaps among one image's boxes: x_min, y_min, x_max, y_max, shape (n, 4).

    :ivar hidden: which edges a nearer object hides, shape (n, 4).
    """

    def __init__(self, boxes: Floats) -> None:
        low = boxes[:, :2]
        high = boxes[:, 2:]
        shared = np.minimum(high[:, None], high) - np.maximum(low[:, None], low)
        common = np.where((shared > 0).all(axis=2), shared.prod(axis=2), 0.0)
        areas = (high - low).prod(axis=1)
        with np.errstate(all='ignore'):
            union = areas[:, None] + areas - common
            others = (common > 0) & (common < SAME_THING * union)
            self._within = common > CONTAINED * areas[:, None]
        x, y = ((low + high) / 2).T
        left, top, right, foot = boxes.T
        middles = np.array([[left, y], [x, top], [right, y], [x, foot]]).transpose(2, 0, 1)
        middles = middles[:, :, None]
        inside = (middles > low - BESIDE_PX) & (middles < high + BESIDE_PX)
        self._nearer = others & (boxes[:, 3] > boxes[:, 3, None])
        self.hidden: Flags = (inside.all(axis=3) & self._nearer[:, None]).any(axis=2)

    def possible_occluders(self, number: int) -> list[int]:
        """Return the indices of the objects that may be in front of a given one."""
        found: list[int] = np.flatnonzero(self._nearer[number]).tolist()
        return found

    def is_within(self, number: int, other: int) -> bool:
        """Return whether a box lies within another."""
        return bool(self._within[number, other])


class Distances:
    """
    Distances of the objects in one image.

    :param focal: horizontal focal length, in pixels.
    :param read: returns the distance of the object in a box, given the surfaces in front of it;
        raises PerceptionError.
    """

    def __init__(
        self, boxes: Floats, focal: float, read: Callable[[Floats, Sequence[Surface]], float]
    ) -> None:
        self._boxes = boxes
        self._focal = focal
        self._read = read
        self._overlaps = Overlaps(boxes)
        self._found: dict[int, float | PerceptionError] = {}

    def distance_of(self, number: int) -> float:
        """
        Return the distance of one object.

        :raises PerceptionError: the distance cannot be measured.
        """
        if number not in self._found:
            try:
                self._found[number] = self._measure_distance(number)
            except PerceptionError as error:
                self._found[number] = error
        found = self._found[number]
        if isinstance(found, PerceptionError):
            raise found
        return found

    def _measure_distance(self, number: int) -> float:
        before: list[Surface] = []
        around: list[Surface] = []
        for other in self._overlaps.possible_occluders(number):
            with suppress(PerceptionError):
                surface = self._surface(other)
                within = self._overlaps.is_within(number, other)
                (around if within else before).append(surface)
        box = self._boxes[number]
        if around:
            with suppress(PerceptionError):
                return self._read(box, [*before, *around])
        return self._read(box, before)

    def _surface(self, number: int) -> Surface:
        """Return an object's visible surface, assumed half as deep as it is wide."""
        distance = self.distance_of(number)
        box = self._boxes[number]
        deep = distance * float(box[2] - box[0]) / self._focal / 2.0
        return Surface(box, distance, distance + deep)
