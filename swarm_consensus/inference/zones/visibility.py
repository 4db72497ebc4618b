"""How well a camera would see an object that stood at each point of a zone."""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.inference.zones.image import PosedImage
from swarm_consensus.inference.zones.sight import RANGE_MAX_M, Flags, nearest_hits_m, polar

# Detectors miss objects that are lower than this in their input.
OBJECT_PX_MIN = 24.0
# The last part of the range counts less and less.
_FADING_SHARE = 0.2
# The image must show the floor, and the object up to this height.
_SHOWN_HEIGHT_M = 0.5
# A point must be visible also if the pose is wrong by so many deviations, in any direction.
_DEVIATIONS = 2.0
_SHIFTS = np.array([(0.0, 0.0), (1.0, 0.0), (-1.0, 0.0), (0.0, 1.0), (0.0, -1.0)])
# A miss counts fully up to the first deviation of its place, and not at all from the second.
_PLACE_DEVIATIONS_M = (0.3, 1.0)
# The outline of an object, as parts of its height: along it, and across it.
_OUTLINE = np.array([(up, side) for up in (0.1, 0.3, 0.5, 0.7, 0.9) for side in (-0.1, 0.0, 0.1)])
# Behind other boxes, an object is missed with the first visible share, and found with the second.
_UNCOVERED_SHARES = (0.1, 0.6)
# A lidar's hit this little before a point may be the side of an object that stands on it.
_BEHIND_HIT_M = 0.1


def visibility(
    image: PosedImage, points: Floats, height_m: float, boxes: Floats, boxes_m: Floats
) -> Floats:
    """
    Return from 0 to 1 how surely the detector would find an object at each point [n, 2].

    :param boxes: the corners of the boxes that hide what is behind them; `boxes_m` are their
        least distances.
    """
    distances_m, bearings = polar(image.eye, points)
    focal_px = float(image.camera.focal.min()) * image.model_scale
    range_m = min(RANGE_MAX_M, height_m * focal_px / OBJECT_PX_MIN)
    deviations_m = image.deviation_at_m(distances_m)
    slant_m = np.hypot(distances_m, image.to_map.translation[2])
    result: Floats = np.clip((range_m - slant_m) / (_FADING_SHARE * range_m), 0.0, 1.0)
    result *= np.interp(deviations_m, _PLACE_DEVIATIONS_M, (1.0, 0.0))
    near = np.flatnonzero(result)
    if not len(near):
        return result

    # Seen from the camera, an error of its pose moves the points. [shifts, points, 2]
    ahead = np.column_stack([np.cos(bearings[near]), np.sin(bearings[near])])
    aside = ahead[:, ::-1] * (-1.0, 1.0) * deviations_m[near, None]
    shifts = _SHIFTS[:, :1, None] * ahead * image.deviations[0] + _SHIFTS[:, 1:, None] * aside
    shifted = points[near] + _DEVIATIONS * shifts
    feet = _pixels(image, shifted, 0.0)
    shown = _pixels(image, shifted, min(height_m, _SHOWN_HEIGHT_M))
    is_seen = (_is_in_region(feet, image) & _is_in_region(shown, image)).all(axis=0)
    result[near[~is_seen]] = 0.0
    near = near[is_seen]
    shifted = shifted[:, is_seen]
    if len(near):
        result[near] *= _uncovered(image, shifted, height_m, boxes, boxes_m)
        result[near[_is_blocked(image, points[near], shifted)]] = 0.0
    return result


def _pixels(image: PosedImage, points: Floats, height_m: float) -> Floats:
    flat = points.reshape(-1, 2)
    raised = np.column_stack([flat, np.full(len(flat), height_m)])
    return image.camera.pixels(image.to_map.inverse().apply(raised)).reshape(points.shape)


def _is_in_region(pixels: Floats, image: PosedImage) -> Flags:
    return np.asarray(((pixels >= image.region[:2]) & (pixels <= image.region[2:])).all(axis=-1))


def _uncovered(
    image: PosedImage, points: Floats, height_m: float, boxes: Floats, boxes_m: Floats
) -> Floats:
    """Return how surely an object is found beside the nearer boxes; the least over the shifts."""
    feet = _pixels(image, points, 0.0)[..., None, :]
    upwards = _pixels(image, points, height_m)[..., None, :] - feet
    outline = feet + _OUTLINE[:, :1] * upwards + _OUTLINE[:, 1:] * upwards[..., ::-1] * (-1.0, 1.0)
    distances_m = polar(image.eye, points)[0][..., None]
    is_shown = _is_in_region(outline, image)
    is_free = is_shown.copy()
    across = outline[..., 0]
    down = outline[..., 1]
    for (left, top, right, bottom), box_m in zip(boxes.tolist(), boxes_m.tolist(), strict=True):
        is_covered = (left <= across) & (across <= right) & (top <= down) & (down <= bottom)
        is_free &= ~(is_covered & (box_m < distances_m))
    shares = is_free.sum(axis=-1) / np.maximum(is_shown.sum(axis=-1), 1)
    return np.asarray(np.interp(shares.min(axis=0), _UNCOVERED_SHARES, (0.0, 1.0)))


def _is_blocked(image: PosedImage, points: Floats, shifted: Floats) -> Flags:
    """Return which points a wall of the map, or an obstacle in the lidar, may hide."""
    walls = image.walls
    hits = image.hits if walls is None else walls.unmapped(image.hits)
    distances_m, bearings = polar(image.eye, shifted)
    is_behind_hit = distances_m > nearest_hits_m(image.eye, hits, bearings) + _BEHIND_HIT_M
    is_blocked: Flags = is_behind_hit.any(axis=0)
    if walls is None:
        return is_blocked
    # The points and the walls share the map's frame, so only the camera's position matters.
    others = image.eye + _DEVIATIONS * image.deviations[0] * _SHIFTS[1:]
    for eye in (image.eye, *others[~walls.blocks(others)]):
        is_blocked |= walls.hides(eye, points)
    return is_blocked
