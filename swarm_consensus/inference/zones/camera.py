"""
Turns the images of one camera into its evidence on zones (core/decide/values/zones.py).

A sighting counts by its score, and by the probability that its place is in the zone. A miss counts
in each cell by how well the camera sees that cell. As for a subject without a zone
(subjects/presence.py), an image only names targets, so a fast camera is no surer than a slow one.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np

from swarm_consensus.core.base.geometry.polygons import depth_inside
from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.zones import encode_cells, zone_grid
from swarm_consensus.inference.subjects.presence import (
    ABSENT_AFTER_S,
    MISS_LOG_ODDS,
    MISS_SCORE_PART,
    SIGHTING_LOG_ODDS,
    SIGHTING_SCORE,
)
from swarm_consensus.inference.subjects.smoothing import ImageIntervals, share_of_new_image
from swarm_consensus.inference.zones.image import HEIGHTS_M, OTHER_HEIGHT_M, PosedImage, box_places
from swarm_consensus.inference.zones.sight import polar
from swarm_consensus.inference.zones.visibility import visibility

# The evidence on a cell that has left the view fades to 0 within this time.
MEMORY_S = 1.0
# The time constants of a sighting, of its end, and of a miss. One image counts for at most
# `_INTERVAL_S_MAX`, so one camera needs two for either answer.
_RISE_S = 0.3
_DROP_S = 0.1
_MISS_S = 0.27
_INTERVAL_S_MAX = 0.25
# The error of a place that neither the pose nor the distance explains.
_PLACE_DEVIATION_M = 0.12
# Cameras differ about a place, so a sighting counts fully this far around it, and up to twice that.
_SIGHTING_RADIUS_M = 0.6
# An object has been lost, and has not left, if no box stands this near to its last place.
_FOLLOWED_M = 1.0
# Weaker boxes, as a part of `sighting_score`, hide nothing.
_COVERING_SCORE_PART = 0.6
# With fewer of its places in front of the walls, a box is taken to be seen over them.
_FREE_SHARE_MIN = 0.25


class _ZoneFilter:
    """The evidence of one camera on one zone."""

    def __init__(self, zone: tuple[float, ...], labels: Sequence[str]) -> None:
        self.grid = zone_grid(zone)
        self.labels = frozenset(labels)
        self._first_points = np.searchsorted(self.grid.cell_of_point, range(self.grid.cells))
        self._sighted = np.zeros(self.grid.cells)
        self._missed = np.zeros(self.grid.cells)
        # The place and the time of the last sighting, until its object is seen to have left.
        self._last: tuple[Floats, int] | None = None

    @property
    def cells(self) -> bytes:
        return encode_cells(self._sighted - self._missed)

    def fade(self, interval_s: float) -> None:
        """Weaken the evidence that no image renews."""
        self._sighted = np.maximum(self._sighted - SIGHTING_LOG_ODDS * interval_s / MEMORY_S, 0.0)
        self._missed = np.maximum(self._missed + MISS_LOG_ODDS * interval_s / MEMORY_S, 0.0)

    def sightings(
        self, image: PosedImage, places: Floats, strengths: Floats
    ) -> tuple[float, Floats, Floats | None]:
        """Return the best sighting in the zone and that near each cell, 0 to 1, and its place."""
        near_cells = np.zeros(self.grid.cells)
        best = 0.0
        best_place = None
        if not len(places):
            return best, near_cells, best_place
        depths_m = depth_inside(self.grid.polygon, places.reshape(-1, 2)).reshape(places.shape[:2])
        deviations_m = np.hypot(
            _PLACE_DEVIATION_M, image.deviation_at_m(polar(image.eye, places)[0])
        )
        # The logistic function with this factor is within 0.01 of the normal distribution.
        inside = 0.5 + 0.5 * np.tanh(0.851 * depths_m / deviations_m)
        for box in np.flatnonzero(strengths * inside.max(axis=1, initial=0.0) > 0.01):
            is_possible = np.ones(places.shape[1], np.bool_)
            if image.walls is not None:
                is_free = ~image.walls.hides(image.eye, places[box])
                is_possible = is_free if is_free.mean() >= _FREE_SHARE_MIN else is_possible
            strength = float(strengths[box] * inside[box, is_possible].mean())
            offsets = self.grid.points[:, None] - places[box, is_possible]
            radii_m = np.maximum(_SIGHTING_RADIUS_M, 2 * deviations_m[box, is_possible])
            nearness = np.clip(2.0 - np.linalg.norm(offsets, axis=2) / radii_m, 0.0, 1.0).max(
                axis=1
            )
            of_cells = np.maximum.reduceat(nearness, self._first_points)
            near_cells = np.maximum(near_cells, strength * of_cells)
            if strength > best:
                best = strength
                best_place = places[box, is_possible].mean(axis=0)
        return best, near_cells, best_place

    def visible_cells(self, image: PosedImage, of_points: Floats) -> Floats:
        """Return the visibility of each cell, which is that of its worst point."""
        if image.walls is not None and of_points.any():
            # Nothing stands in a wall, so it is as good as the best point.
            is_solid = image.walls.fills(self.grid.points)
            of_points = np.where(is_solid, of_points.max(), of_points)
        return np.asarray(np.minimum.reduceat(of_points, self._first_points))

    def is_object_lost(
        self, place: Floats | None, others: Floats, stamp_ns: int, absent_after_s: float
    ) -> bool:
        """
        Return whether the detector has lost an object in the zone, without seeing it leave.

        :param place: of this image's sure sighting in the zone, if it has one.
        :param others: the places of all its sure boxes, [n, 2].
        """
        if place is not None:
            self._last = place, stamp_ns
            return False
        if self._last is None:
            return False
        last_place, last_ns = self._last
        is_followed = (np.linalg.norm(others - last_place, axis=1) <= _FOLLOWED_M).any()
        if is_followed or not 0 <= stamp_ns - last_ns < absent_after_s * SECOND:
            self._last = None
        return self._last is not None

    def update(
        self, best: float, near_cells: Floats, visible: Floats, interval_s: float, *, is_lost: bool
    ) -> None:
        """Move the evidence towards the targets of one image; see `sightings`."""
        sighted = self._sighted
        missed = self._missed
        self.fade(interval_s)
        interval_s = min(interval_s, _INTERVAL_S_MAX)
        # A sighting of up to one half only cancels the misses, in all cells.
        target = SIGHTING_LOG_ODDS * np.maximum(2.0 * near_cells - 1.0, 0.0)
        rising = sighted + share_of_new_image(interval_s, _RISE_S) * (target - sighted)
        dropping = sighted + share_of_new_image(interval_s, _DROP_S) * (target - sighted)
        # An object that was lost may still be there, so its sighting only fades.
        falling = np.maximum(target, self._sighted) if is_lost else dropping
        self._sighted = np.where(target > sighted, rising, falling)
        ceiling = 0.0 if is_lost else -MISS_LOG_ODDS * max(0.0, 1.0 - 2.0 * best)
        target = ceiling * visible
        rising = missed + share_of_new_image(interval_s, _MISS_S) * (target - missed)
        falling = np.clip(self._missed, target, ceiling)
        self._missed = np.where(target > missed, rising, falling)


class ZoneCamera:
    """
    The evidence of one camera on its zones.

    :param zones: the corners of each subject's zone.
    :param labels: the labels that count for each subject.
    :param heights_m: the heights of objects by label, where they differ from the defaults.
    :ivar sighting_score: as in `PresenceFilter`; likewise `absent_after_s`.
    """

    def __init__(
        self,
        zones: Mapping[str, tuple[float, ...]],
        labels: Mapping[str, Sequence[str]],
        heights_m: Mapping[str, float] | None = None,
    ) -> None:
        self._filters = {name: _ZoneFilter(zone, labels[name]) for name, zone in zones.items()}
        self._heights_m = {**HEIGHTS_M, **(heights_m or {})}
        # The zones by the height of the lowest object that counts in them.
        self._by_height: dict[float, dict[str, _ZoneFilter]] = {}
        for name, zone in self._filters.items():
            height_m = min(self._heights_m.get(label, OTHER_HEIGHT_M) for label in zone.labels)
            self._by_height.setdefault(height_m, {})[name] = zone
        self._intervals = ImageIntervals()
        self.sighting_score = SIGHTING_SCORE
        # At longer intervals between its images, the evidence follows a change more slowly.
        self.interval_s_max = _INTERVAL_S_MAX
        self.absent_after_s = ABSENT_AFTER_S

    def update(self, image: PosedImage) -> dict[str, bytes]:
        """Take an image, and return the cells of each subject."""
        interval_s = self._interval_s(image.stamp_ns)
        places = box_places(image, self._heights_m)
        parts = image.scores / self.sighting_score
        strengths = np.interp(parts, (MISS_SCORE_PART, 1.0), (0.0, 1.0))
        has_place = np.isfinite(places).all(axis=(1, 2))
        # A box without a place may stand anywhere, and so hides all that it covers.
        nearest_m = np.where(has_place, polar(image.eye, places[:, 0])[0], 0.0)
        covers = parts >= _COVERING_SCORE_PART
        visible = self._visible_cells(image, image.corners[covers], nearest_m[covers])
        # The places are in the order of their distance.
        middles = places[:, places.shape[1] // 2]
        for name, zone in self._filters.items():
            counts = has_place & np.array([x in zone.labels for x in image.labels], np.bool_)
            best, near_cells, place = zone.sightings(image, places[counts], strengths[counts])
            place = place if best > 0.5 else None
            others = middles[counts & covers]
            is_lost = zone.is_object_lost(place, others, image.stamp_ns, self.absent_after_s)
            zone.update(best, near_cells, visible[name], interval_s, is_lost=is_lost)
        return {name: zone.cells for name, zone in self._filters.items()}

    def skip(self, stamp_ns: int) -> dict[str, bytes]:
        """Take an image whose pose is unknown, and return the faded cells of each subject."""
        interval_s = self._interval_s(stamp_ns)
        for zone in self._filters.values():
            zone.fade(interval_s)
        return {name: zone.cells for name, zone in self._filters.items()}

    def _visible_cells(
        self, image: PosedImage, boxes: Floats, boxes_m: Floats
    ) -> dict[str, Floats]:
        """Return the visibility of each zone's cells; see `visibility`."""
        visible = {}
        for height_m, zones in self._by_height.items():
            # One call for many zones takes hardly longer than one for each.
            points = np.vstack([zone.grid.points for zone in zones.values()])
            of_points = np.zeros(len(points))
            if image.shows_absence:
                of_points = visibility(image, points, height_m, boxes, boxes_m)
            ends = np.cumsum([len(zone.grid.points) for zone in zones.values()])
            for (name, zone), part in zip(zones.items(), np.split(of_points, ends), strict=False):
                visible[name] = zone.visible_cells(image, part)
        return visible

    def _interval_s(self, stamp_ns: int) -> float:
        interval_s = self._intervals.since_previous_s(stamp_ns)
        # After a gap, nothing remains of the earlier evidence.
        return 2 * MEMORY_S if interval_s is None else interval_s
