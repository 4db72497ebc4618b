"""Tests that images keep their colors and are downscaled, and that cameras are ranked."""

from __future__ import annotations

import io

import numpy as np
from PIL import Image
import pytest

from swarm_consensus.features.agents.cameras import cameras_of_robot
from swarm_consensus.features.agents.images import SIDE_MAX, jpeg
from swarm_consensus.inference.pixels import Pixels, view_pixels

RED, BLUE = (200, 30, 10), (10, 30, 200)


def pixels(data: np.ndarray, encoding: str, width: int) -> Pixels:
    return view_pixels(
        data.tobytes(),
        encoding=encoding,
        height=data.shape[0],
        width=width,
        step=data.strides[0],
        is_bigendian=False,
        pixels_max=10**8,
    )


def shown(picture: Pixels) -> np.ndarray:
    data, size = jpeg(picture)
    image = Image.open(io.BytesIO(data))
    assert (image.format, image.size) == ('JPEG', size)
    return np.asarray(image).astype(int)


@pytest.mark.parametrize(
    ('encoding', 'order'), [('rgb8', [0, 1, 2]), ('bgr8', [2, 1, 0]), ('bgra8', [2, 1, 0, 0])]
)
def test_image_encoding_preserves_colors_and_layout(encoding: str, order: list[int]) -> None:
    picture = np.zeros((40, 64, 3), np.uint8)
    picture[:, :32], picture[:, 32:] = RED, BLUE
    # Rows may be padded beyond the image width.
    padded = np.concatenate([picture[..., order], np.full((40, 5, len(order)), 255, np.uint8)], 1)
    seen = shown(pixels(np.ascontiguousarray(padded), encoding, 64))
    assert seen.shape == (40, 64, 3)
    assert np.abs(seen[20, 8] - RED).max() < 12 and np.abs(seen[20, 56] - BLUE).max() < 12


@pytest.mark.slow
def test_downscaling_keeps_aspect_ratio_and_depth_contrast() -> None:
    far = np.tile(np.linspace(0.5, 4.0, 3000, dtype=np.float32), (1500, 1))
    far[0, 0], far[1, 1] = np.nan, np.inf
    seen = shown(pixels(far, '32FC1', 3000))
    assert seen.shape == (SIDE_MAX // 2, SIDE_MAX)
    assert seen[200, 10] < 20 and seen[200, -10] > 235


def test_camera_ranking_prefers_own_and_compressed_topics() -> None:
    image, compressed = 'sensor_msgs/msg/Image', 'sensor_msgs/msg/CompressedImage'
    topics = [
        ('/scout/camera/depth/image_raw', image),
        ('/scout/camera/depth/image_raw/compressedDepth', compressed),
        ('/scout/detections_image', image),
        ('/scout/front/image_raw', image),
        ('/scout/front/image_raw/compressed', compressed),
        ('/scout/scan', 'sensor_msgs/msg/LaserScan'),
        ('/scout_2/image', image),
        ('/usb_cam/image/compressed', compressed),
    ]
    seen = cameras_of_robot('/scout', topics, ['/scout/scan', '/usb_cam/image'])
    assert list(seen.items()) == [
        ('front/image_raw', '/scout/front/image_raw/compressed'),
        ('/usb_cam/image', '/usb_cam/image/compressed'),
        ('camera/depth/image_raw', '/scout/camera/depth/image_raw'),
        ('detections_image', '/scout/detections_image'),
    ]
    # The camera that the robot's model uses comes before its other cameras.
    topics.append(('/scout/arm/image', image))
    heard = ['/scout/front/image_raw']
    assert list(cameras_of_robot('/scout', topics, heard))[:2] == ['front/image_raw', 'arm/image']
