"""One image of a camera with all that is known about its place, and where its boxes stand."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats, Transform
from swarm_consensus.core.base.geometry.uncertainty import FIXED_DEVIATIONS
from swarm_consensus.inference.places.camera import Camera
from swarm_consensus.inference.zones.sight import RANGE_MAX_M, Flags, Walls, nearest_hits_m

HEIGHTS_M = {'person': 1.7}
OTHER_HEIGHT_M = 0.5

# A box stands at one of these equally likely distances, given as quantiles of its error.
_QUANTILES = np.array([-1.28, -0.52, 0.0, 0.52, 1.28])
_SHARES = np.linspace(0.0, 1.0, len(_QUANTILES))
# The error of a box's lower edge: that of the camera's tilt in rad, and a part of its height.
_TILT_DEVIATION = 0.01
_EDGE_DEVIATION = 0.02
# A box ends at the near side of its object.
_HALF_DEPTH_M = 0.15
_NEAREST_M = 0.2
_FARTHEST_M = 2 * RANGE_MAX_M
_AT_EDGE_PX = 2.0
# An object may have a hidden lower end if its known height puts it at less than this part of its
# apparent distance. A camera at about that height cannot tell.
_TRUNCATED_SHARE = 0.6
_LEVEL_M = 0.3


@dataclass(frozen=True, slots=True)
class PosedImage:
    """
    The boxes of one image, and the pose and the surroundings of its camera.

    :param corners: left, top, right and bottom of all boxes of any label in px, [n, 4].
    :param to_map: from the camera's optical frame to the map, whose floor is at z = 0.
    :param region: the part of the image that the model saw, like a box.
    :param model_scale: the pixels of the model's input for one of the image.
    :param deviations: of the camera's position in m, and of its heading in rad.
    :param hits: of a lidar, in the map, [n, 2].
    :param shows_absence: False if the image is blind, or nothing tells what blocks the view.
    """

    stamp_ns: int
    corners: Floats
    scores: Floats
    labels: Sequence[str]
    camera: Camera
    to_map: Transform
    region: tuple[float, float, float, float]
    model_scale: float = 1.0
    deviations: tuple[float, float] = FIXED_DEVIATIONS
    walls: Walls | None = None
    hits: Floats = field(default_factory=lambda: np.empty((0, 2)))
    shows_absence: bool = True

    @property
    def eye(self) -> Floats:
        """Return x and y of the camera."""
        return self.to_map.translation[:2]

    def deviation_at_m(self, distances_m: Floats) -> Floats:
        """Return how far the error of the pose moves a place at these distances."""
        position_m, heading = self.deviations
        return np.asarray(np.hypot(position_m, heading * distances_m))


def box_places(image: PosedImage, heights_m: Mapping[str, float]) -> Floats:
    """Return equally likely places of each box, nearest first, [boxes, places, 2]; NaN if none."""
    left, top, right, bottom = image.corners.T
    across = (left + right) / 2
    down = (top + bottom) / 2
    sides = np.stack([across, bottom, across, top, left, down, right, down], axis=1)
    sides = sides.reshape(-1, 4, 2)
    rays = (image.camera.rays(sides.reshape(-1, 2)) @ image.to_map.rotation.T).reshape(-1, 4, 3)
    # The camera may be mounted on its side, so the lowest side of a box need not be its bottom.
    foot = np.nan_to_num(rays[..., 2], nan=np.inf).argmin(axis=1)
    boxes = np.arange(len(foot))
    foot_rays = rays[boxes, foot]
    elevations = np.arcsin(foot_rays[:, 2].clip(-1.0, 1.0))
    head_elevations = np.arcsin(rays[boxes, foot ^ 1, 2].clip(-1.0, 1.0))
    deviations = np.hypot(_TILT_DEVIATION, _EDGE_DEVIATION * (head_elevations - elevations))
    depressions = -(elevations[:, None] + _QUANTILES * deviations[:, None])
    eye_m = float(image.to_map.translation[2])
    distances_m = np.minimum(eye_m / np.tan(depressions.clip(1e-6, 1.57)), _FARTHEST_M)

    # If the lower end is hidden or outside the image, the object is nearer than it seems.
    heights = np.array([heights_m.get(label, 0.0) for label in image.labels])
    with np.errstate(divide='ignore', invalid='ignore'):
        by_height_m = (heights - eye_m) / np.tan(head_elevations)
    is_cut = _is_at_edge(sides[boxes, foot], image)
    is_short = (0.0 < by_height_m) & (by_height_m < _TRUNCATED_SHARE * distances_m[:, 2])
    is_short &= (heights > 0.0) & (np.abs(heights - eye_m) >= _LEVEL_M)
    is_short &= ~_is_at_edge(sides[boxes, foot ^ 1], image)
    is_above_floor = depressions[:, 0] <= 0.0
    nearest_m = np.where(is_short & ~is_cut, by_height_m, _NEAREST_M)
    farthest_m = np.minimum(distances_m[:, -1], RANGE_MAX_M)
    spread_m = nearest_m[:, None] + _SHARES * np.maximum(farthest_m - nearest_m, 0.0)[:, None]
    distances_m = np.where((is_cut | is_short | is_above_floor)[:, None], spread_m, distances_m)

    # A camera near the floor measures distances poorly, and a lidar does it well.
    bearings = np.arctan2(foot_rays[:, 1], foot_rays[:, 0])
    hits_m = nearest_hits_m(image.eye, image.hits, bearings)
    is_hit = (distances_m[:, 0] <= hits_m) & (hits_m <= distances_m[:, -1]) & ~is_short
    distances_m[is_hit] = hits_m[is_hit, None]
    directions = np.column_stack([np.cos(bearings), np.sin(bearings)])
    return np.asarray(image.eye + (distances_m + _HALF_DEPTH_M)[..., None] * directions[:, None])


def _is_at_edge(pixels: Floats, image: PosedImage) -> Flags:
    """Return which pixels [n, 2] lie on the border of the image, at which a box is clipped."""
    return np.asarray((np.abs(np.tile(pixels, 2) - image.region) <= _AT_EDGE_PX).any(axis=1))
