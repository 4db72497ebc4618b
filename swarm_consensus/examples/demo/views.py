"""Simulated camera images of a sign, with different defects for each robot."""

from __future__ import annotations

import numpy as np
from numpy.typing import NDArray
from scipy import ndimage

from swarm_consensus.core.base.values import value

Image = NDArray[np.uint8]
SIDE = 16  # side of the camera image in pixels


@value
class CameraDefects:
    """
    Image defects of a camera.

    :param noise: standard deviation of the pixel noise, where 1 is the full brightness range.
    :param occlusion: side of an occluding square, as a fraction of the image side.
    :param blur: standard deviation of the blur, in pixels.
    :param shift: maximum shift in each direction, in pixels.
    """

    noise: float
    occlusion: float
    blur: float
    shift: int

    def describe(self) -> str:
        """Return a human-readable description."""
        return (
            f'noise {self.noise:.2f}, occlusion {self.occlusion:.0%}, '
            f'blur {self.blur:.1f} px, shift {self.shift} px'
        )


# Assigned to robots round-robin; all are of poor quality.
ROBOT_VIEWS = (
    CameraDefects(noise=0.50, occlusion=0.20, blur=0.4, shift=1),
    CameraDefects(noise=0.25, occlusion=0.48, blur=0.5, shift=1),
    CameraDefects(noise=0.26, occlusion=0.25, blur=1.6, shift=1),
    CameraDefects(noise=0.32, occlusion=0.30, blur=0.5, shift=2),
    CameraDefects(noise=0.34, occlusion=0.36, blur=0.8, shift=1),
)


def view_of(robot: int) -> CameraDefects:
    """Return the view of the robot with the given zero-based index."""
    return ROBOT_VIEWS[robot % len(ROBOT_VIEWS)]


def scene_of(sign: NDArray[np.float64]) -> NDArray[np.float64]:
    """Scale an (8, 8) sign, 0..1, to the camera size and add an equally wide dark margin."""
    return np.pad(np.clip(ndimage.zoom(sign, SIDE / 8, order=1), 0.0, 1.0), SIDE)


def look(scene: NDArray[np.float64], view: CameraDefects, random: np.random.Generator) -> Image:
    """
    Return a camera image of a sign, or of each sign in a stack.

    :param scene: result of `scene_of`, or a stack of n results. The images of a stack have the same
        shift and occlusion, and independent noise.
    :returns: shape (SIDE, SIDE) or (n, SIDE, SIDE), 0..255.
    """
    down, right = random.integers(-view.shift, view.shift, 2, endpoint=True)
    top, left = SIDE - down, SIDE - right
    picture = scene[..., top : top + SIDE, left : left + SIDE].copy()
    if view.blur > 0:
        picture = ndimage.gaussian_filter(picture, view.blur, axes=(-2, -1))
    side = round(view.occlusion * SIDE)
    if side:
        row, column = random.integers(0, SIDE - side, 2, endpoint=True)
        picture[..., row : row + side, column : column + side] = random.uniform(0.2, 0.8)
    picture = picture + random.normal(0.0, view.noise, picture.shape)
    return np.asarray(np.clip(picture * 255.0, 0.0, 255.0), dtype=np.uint8)


def any_view(random: np.random.Generator) -> CameraDefects:
    """Return a random view, for training."""
    return CameraDefects(
        noise=random.uniform(0.2, 0.5),
        occlusion=random.uniform(0.15, 0.5),
        blur=random.uniform(0.3, 1.6),
        shift=int(random.integers(1, 2, endpoint=True)),
    )
