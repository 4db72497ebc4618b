"""
Pinhole camera model built from sensor_msgs/CameraInfo.

Pixel coordinates refer to the published image, after binning and region of interest. As usual in
ROS, (0, 0) is the centre of the first pixel. Rays are in the optical frame: x right, y down, z
forward.
"""

from __future__ import annotations

from collections.abc import Sequence
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.core.base.values import value
from swarm_consensus.inference.places.lens import BrownLens, Lens, lens_for

IDENTITY = (1.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 1.0)


@value
class CameraCalibration:
    """
    The fields of a sensor_msgs/CameraInfo; see that message for their meaning.

    :param roi: x_offset, y_offset, width, height; all 0 means the whole image.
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

    :param rectified: whether the images are rectified (`image_rect`); if so, `p` is used, without
        distortion. Its fourth column is ignored, because CameraInfo.msg puts the frame origin at
        this camera's optical centre.
    :raises PerceptionError: the calibration is invalid or of an unknown kind.
    """

    def __init__(self, calibration: CameraCalibration, rectified: bool = False) -> None:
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
        # `r` is all zeros if the driver fills in only `k`.
        self._rotation = np.eye(3) if rectified or not any(c.r) else _rotation(c.r)
        self._lens: Lens = (
            BrownLens(np.zeros(12)) if rectified else lens_for(c.distortion_model, c.d)
        )

    @property
    def focal(self) -> Floats:
        """Horizontal and vertical focal length, in pixels."""
        return self._focal

    @property
    def field_of_view(self) -> tuple[float, float]:
        """Horizontal and vertical field of view in rad; underestimated for wide lenses."""
        across, up = self._focal
        return 2 * math.atan(self.width / 2 / across), 2 * math.atan(self.height / 2 / up)

    def rays(self, pixels: Floats) -> Floats:
        """
        Return unit vectors in the optical frame, shape (n, 3), for pixels of shape (n, 2).

        The result is NaN for pixels outside the range of the lens model.
        """
        rays = self._lens.to_rays((pixels - self._centre) / self._focal)
        return np.asarray(rays @ self._rotation.T)

    def pixels(self, points: Floats) -> Floats:
        """
        Return pixels, shape (n, 2), for points in the optical frame, shape (n, 3).

        Pixels may lie outside the image, and are NaN for points the camera cannot see.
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
