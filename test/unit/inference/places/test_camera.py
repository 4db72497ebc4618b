"""Tests of the camera model: projections match OpenCV and invert to the original ray."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from swarm_consensus.core.base.problems import PerceptionError
from swarm_consensus.inference.places.camera import Camera, CameraCalibration

K = (520.0, 0.0, 321.5, 0.0, 515.0, 238.25, 0.0, 0.0, 1.0)
PLAIN = CameraCalibration(640, 480, 'plumb_bob', (0.0,) * 5, K)
POINTS = np.array([[0.3, -0.2, 1.0], [-1.2, 0.9, 2.0], [0.0, 0.0, 3.0], [0.9, 0.5, 1.5]])
RATIONAL = (0.4545, -2.6297, 0.0006, -0.0002, 1.5325, 0.3341, -2.4518, 1.4572)

# Pixel coordinates of POINTS from OpenCV 4's projectPoints and fisheye.projectPoints.
LENSES = {
    'five': (
        'plumb_bob',
        (-0.28, 0.07, 0.0002, -0.0003, 0.001),
        [[471.945651, 138.917295], [51.417928, 438.856604], [321.5, 238.25],
         [597.079437, 389.966536]],
    ),
    'eight': (
        'rational_polynomial',
        RATIONAL,
        [[479.418488, 134.01455], [-2.34214, 478.926564], [321.5, 238.25],
         [643.734308, 415.720254]],
    ),
    'twelve': (
        'rational_polynomial',
        (*RATIONAL, 0.001, -0.0002, 0.002, 0.0003),
        [[479.48433, 134.151061], [-2.082546, 479.554824], [321.5, 238.25],
         [643.956204, 416.239789]],
    ),
    'fisheye': (
        'equidistant',
        (-0.01, 0.003, -0.002, 0.0004),
        [[471.049443, 139.509022], [54.809212, 436.34484], [321.5, 238.25],
         [594.023494, 388.196153]],
    ),
}  # fmt: skip


def unit(directions: np.ndarray) -> np.ndarray:
    return directions / np.linalg.norm(directions, axis=1, keepdims=True)


@pytest.mark.parametrize('name', LENSES)
def test_projection_matches_opencv_and_inverts_to_the_ray(name):
    model, d, wanted = LENSES[name]
    camera = Camera(replace(PLAIN, distortion_model=model, d=d))
    pixels = camera.pixels(POINTS)
    assert np.allclose(pixels, wanted, atol=1e-5)
    assert np.allclose(camera.rays(pixels), unit(POINTS), atol=1e-7)


@pytest.mark.parametrize('name', LENSES)
def test_pixel_to_ray_to_pixel_round_trips(name):
    model, d, _ = LENSES[name]
    camera = Camera(replace(PLAIN, distortion_model=model, d=d))
    pixels = np.stack(np.meshgrid(np.arange(0, 640, 13.0), np.arange(0, 480, 11.0)), -1)
    pixels = pixels.reshape(-1, 2)
    rays = camera.rays(pixels)
    assert np.isfinite(rays).all()
    assert np.abs(camera.pixels(rays) - pixels).max() < 1e-3


def test_pixels_beyond_the_calibration_have_no_ray():
    """The distorted radius x (1 - 0.3 r2) peaks at 0.7, so pixels further out have no ray."""
    camera = Camera(replace(PLAIN, d=(-0.3, 0.0, 0.0, 0.0, 0.0)))
    edge = 321.5 + 520 * 2 / 3 * (1 / 0.9) ** 0.5
    rays = camera.rays(np.array([[edge - 1, 238.25], [edge + 1, 238.25]]))
    assert np.isfinite(rays[0]).all()
    assert np.isnan(rays[1]).all()


def test_fisheye_projects_points_behind_the_camera():
    camera = Camera(replace(PLAIN, distortion_model='equidistant', d=(0.0,) * 4))
    aside = np.array([[1.0, 0.0, -0.2]])
    pixels = camera.pixels(aside)
    assert pixels[0, 0] == pytest.approx(321.5 + 520 * (np.pi / 2 + np.arctan(0.2)))
    assert np.allclose(camera.rays(pixels), unit(aside))


def test_pinhole_camera_does_not_project_points_behind_it():
    assert np.isnan(Camera(PLAIN).pixels(np.array([[0.1, 0.1, -1.0]]))).all()


def test_binning_and_region_of_interest_move_the_pixels():
    whole = Camera(PLAIN)
    part = Camera(replace(PLAIN, binning_x=2, binning_y=4, roi=(100, 60, 320, 240)))
    assert (part.width, part.height) == (160, 60)
    assert np.allclose(part.pixels(POINTS), (whole.pixels(POINTS) - (100, 60)) / (2, 4))


def test_rectified_images_use_the_projection_matrix():
    p = (400.0, 0.0, 310.0, -40.0, 0.0, 401.0, 230.0, 0.0, 0.0, 0.0, 1.0, 0.0)
    camera = Camera(replace(PLAIN, d=(-0.3, 0.1, 0.0, 0.0, 0.0), p=p), rectified=True)
    assert np.allclose(camera.pixels(POINTS[:1]), [[310 + 400 * 0.3, 230 - 401 * 0.2]])


def test_raw_pixels_are_rotated_into_the_rectified_frame():
    turn = 0.1
    r = (1.0, 0.0, 0.0, 0.0, np.cos(turn), -np.sin(turn), 0.0, np.sin(turn), np.cos(turn))
    camera = Camera(replace(PLAIN, r=tuple(map(float, r))))
    ahead = camera.rays(np.array([[321.5, 238.25]]))
    assert np.allclose(ahead, [[0, -np.sin(turn), np.cos(turn)]])
    assert np.allclose(camera.pixels(ahead), [[321.5, 238.25]])


@pytest.mark.parametrize(
    ('changes', 'text'),
    [
        ({'k': (0.0,) * 9}, 'not calibrated'),
        ({'k': (float('nan'), *K[1:])}, 'k has a nan'),
        ({'k': (-520.0, *K[1:])}, 'focal lengths'),
        ({'width': 0}, 'width and height are 0'),
        ({'d': (0.1, 0.2, 0.3)}, 'not 3'),
        ({'d': (float('inf'),) * 5}, 'd has a nan or infinity'),
        ({'d': (0.0,) * 12 + (0.01, 0.0)}, 'tilted sensor'),
        ({'distortion_model': 'equidistant'}, 'equidistant takes 4'),
        ({'distortion_model': 'my_own'}, "'my_own' is not known"),
        ({'r': (1.0,) * 9}, 'r is not a rotation'),
    ],
)
def test_invalid_calibration_is_rejected_with_a_reason(changes, text):
    with pytest.raises(PerceptionError, match=text) as caught:
        Camera(replace(PLAIN, **changes))
    assert caught.value.counter == 'bad_camera_info'


def test_rectified_image_needs_a_projection_matrix():
    with pytest.raises(PerceptionError, match='p is all zeros'):
        Camera(PLAIN, rectified=True)


@pytest.mark.parametrize('focal', [1.0, 520.0])
def test_zero_principal_point_is_rejected(focal: float) -> None:
    with pytest.raises(PerceptionError, match='principal point'):
        Camera(replace(PLAIN, k=(focal, 0.0, 0.0, 0.0, focal, 0.0, 0.0, 0.0, 1.0)))
