"""
Geometry of an object, derived from its image box and its distance.

A detector frames the near side of an object, but a map needs its centre, or robots on opposite
sides would see two objects. An object is therefore modelled as an upright block about as thick as
it is wide, whose outermost corners define the box edges. For steep views from above or below, the
same holds with `ahead` pointing down or up.

All arrays have one row for each variation of each box; the first variation is the box itself.
"""

from __future__ import annotations

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats, Transform
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.places.camera import Camera

# Beyond 45 degrees up or down, `ahead` is vertical.
STEEP = 0.5**0.5
# Maximum extent of an object in front of its centre, as a fraction of its distance.
NEAR_SHARE_MAX = 0.8


@value
class CameraView:
    """
    A camera and its pose at the time of an image.

    :param pose: transform from the optical frame to a frame with z up.
    """

    camera: Camera
    pose: Transform


class Sighting:
    """
    The directions from the camera to the detected objects.

    :param boxes: x_min, y_min, x_max, y_max, shape (n, 4); the first pixel spans 0 to 1.
    :param thickness: object thickness in widths, shape (n,).
    :param turns: small rotations of the camera about the axes of the view, shape (n, 3), rad.
    :param variations: number of rows per box.

    `near` is the distance from an object's near side to its centre, as a fraction of the centre's
    distance. `low` and `high` are the slopes, along `up`, of the lines of sight to its lower and
    upper end. `middle` is the direction to the centre of the unvaried box, repeated in all its
    rows.
    """

    def __init__(
        self, view: CameraView, boxes: Floats, thickness: Floats, turns: Floats, variations: int
    ) -> None:
        x_min, y_min, x_max, y_max = boxes.T - 0.5
        x = (x_min + x_max) / 2
        y = (y_min + y_max) / 2
        pixels = np.array([[x, y], [x_min, y], [x_max, y], [x, y_min], [x, y_max]])
        rays = view.camera.rays(pixels.transpose(0, 2, 1).reshape(-1, 2))
        rays = (rays @ view.pose.rotation.T).reshape(5, -1, 3)
        rays = rays + np.cross(turns, rays)
        self.origin = view.pose.translation
        self.middle = np.repeat(rays[0, ::variations], variations, axis=0)
        self.steep = np.abs(self.middle[:, 2]) > STEEP
        level = rays[0] * (1.0, 1.0, 0.0)
        # When looking straight down, pick an arbitrary horizontal direction.
        level[:, 0] += np.hypot(level[:, 0], level[:, 1]) < 1e-9
        level /= np.linalg.norm(level, axis=1, keepdims=True)
        vertical = np.zeros_like(level)
        vertical[:, 2] = np.where(self.steep & (self.middle[:, 2] < 0), -1.0, 1.0)
        steep = self.steep[:, None]
        self.ahead = np.where(steep, vertical, level)
        self.up = np.where(steep, level, vertical)
        self._aside = np.cross(self.ahead, self.up)
        with np.errstate(all='ignore'):
            along = np.einsum('sij,ij->si', rays[1:], self.ahead)
            along = np.where(along > 0, along, np.nan)
            left, right = np.einsum('sij,ij->si', rays[1:3], self._aside) / along[:2]
            top, foot = np.einsum('sij,ij->si', rays[3:], self.up) / along[2:]
            self.low = np.minimum(top, foot)
            self.high = np.maximum(top, foot)
            self._shift = (left + right) / 2
            wide = np.abs(left - right) / 2
            # A compromise between a round object and a flat-fronted one, which looks wider up
            # close.
            self._width = wide / (1 + wide / 2)
        self.near = np.minimum(thickness * self._width, NEAR_SHARE_MAX)

    def vertical_extent(self) -> tuple[Floats, Floats]:
        """Return the objects' lower and upper ends along `up`, as fractions of distance."""
        low = self.low * (1 + np.sign(self.low) * self.near)
        high = self.high * (1 - np.sign(self.high) * self.near)
        return low, high

    def centre(self, distance: Floats) -> Floats:
        """Return the object centres, shape (n, 3), from their distances along `ahead`."""
        low, high = self.vertical_extent()
        direction = self.ahead + self._aside * self._shift[:, None]
        direction = direction + self.up * ((low + high) / 2)[:, None]
        return np.asarray(self.origin + direction * distance[:, None])

    def size(self, distance: Floats) -> Floats:
        """Return width, depth (assumed equal to the width) and height, shape (n, 3)."""
        low, high = self.vertical_extent()
        width = 2 * self._width * distance
        height = np.where(self.steep, width, (high - low) * distance)
        return np.stack([width, width, height], axis=1)
