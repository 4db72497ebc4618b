"""
The pinhole model of a camera, from what its driver publishes as sensor_msgs/CameraInfo.

Pixels are those of the picture as it was sent, after binning and region of interest. As everywhere
in ROS, (0, 0) is the centre of the first pixel. Rays are in the optical frame: x right, y down,
z ahead.
"""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.perception.errors import PerceptionError
from swarm_consensus.perception.lens import BrownLens, Lens, lens_for
from swarm_consensus.protocols.values import value

Floats = NDArray[np.float64]

IDENTITY = (1.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 1.0)


@value
class Calibration:
    """
    The fields of a sensor_msgs/CameraInfo, whose comments say what they mean.

    :param roi: x_offset, y_offset, width, height; all 0: the whole picture.
    """

    width: int
    height: int
    distortion_model: str
    d: tuple[float, ...]
    k: tuple[float, ...]
    r: tuple[float, ...] = IDENTITY
    p: tuple[float, ...] = (0.0,) * 12
    binning_x: int = 0
    binning_y: int = 0
    roi: tuple[int, int, int, int] = (0, 0, 0, 0)


class Camera:
    """
    Turns pixels into rays and back.

    :param rectified: whether the pictures are rectified (`image_rect`): then `p` counts, and there
        is no distortion. The fourth column of `p` is left out: by CameraInfo.msg the origin of the
        frame is the optical centre of this camera.
    :raises PerceptionError: the calibration is none, or not of a kind that is known.
    """

    def __init__(self, calibration: Calibration, rectified: bool = False) -> None:
        c = calibration
        binning = (max(c.binning_x, 1), max(c.binning_y, 1))
        x, y, width, height = c.roi
        self.width = (width or c.width) // binning[0]
        self.height = (height or c.height) // binning[1]
        if not (self.width and self.height):
            raise PerceptionError('bad_camera_info', 'camera_info: width and height are 0')
        matrix = np.array(c.p if rectified else c.k).reshape(3, -1)[:, :3]
        self._focal = _focal(matrix, 'p' if rectified else 'k') / binning
        self._centre = (matrix[:2, 2] - (x, y)) / binning
        # Rows of zeros: a driver that fills in k alone.
        self._rotation = np.eye(3) if rectified or not any(c.r) else _rotation(c.r)
        self._lens: Lens = (
            BrownLens(np.zeros(12)) if rectified else lens_for(c.distortion_model, c.d)
        )

    @property
    def focal(self) -> Floats:
        """Focal length across and down, in pixels."""
        return self._focal

    @property
    def angles(self) -> tuple[float, float]:
        """How far it sees across and up, in rad; for a lens with a wide view rather less."""
        across, up = self._focal
        return 2 * math.atan(self.width / 2 / across), 2 * math.atan(self.height / 2 / up)

    def rays(self, pixels: Floats) -> Floats:
        """
        Return unit vectors in the optical frame, shape (n, 3), for pixels of shape (n, 2).

        nan where a pixel is so far out that the lens model has no ray for it.
        """
        rays = self._lens.to_rays((pixels - self._centre) / self._focal)
        return np.asarray(rays @ self._rotation.T)

    def pixels(self, points: Floats) -> Floats:
        """
        Return pixels, shape (n, 2), for points in the optical frame, shape (n, 3).

        They may lie outside the picture; nan for points that the camera cannot see.
        """
        plane = self._lens.to_plane(points @ self._rotation)
        return np.asarray(plane * self._focal + self._centre)


def _focal(matrix: Floats, name: str) -> Floats:
    focal = np.diagonal(matrix)[:2]
    if not np.isfinite(matrix).all():
        raise PerceptionError('bad_camera_info', f'camera_info: {name} has a nan or infinity')
    if not matrix.any():
        raise PerceptionError(
            'bad_camera_info',
            f'camera_info: {name} is all zeros, so the camera is not calibrated: calibrate it '
            '(camera_calibration) and give the file to its driver',
        )
    if (focal <= 0).any():
        raise PerceptionError(
            'bad_camera_info', f'camera_info: focal lengths of {focal} pixels in {name}'
        )
    if not matrix[:2, 2].any():
        raise PerceptionError(
            'bad_camera_info',
            f'camera_info: the principal point in {name} is (0, 0), so the driver has not set it: '
            'calibrate the camera (camera_calibration)',
        )
    return focal


def _rotation(r: Sequence[float]) -> Floats:
    matrix = np.array(r, np.float64).reshape(3, 3)
    if not (np.abs(matrix).max() < 2.0 and np.allclose(matrix @ matrix.T, np.eye(3), atol=1e-3)):
        raise PerceptionError('bad_camera_info', f'camera_info: r is not a rotation: {r}')
    return matrix
