"""The check of a camera, on two public photographs and on models of faults, with sensor noise."""

import io

import numpy as np
from PIL import Image
import pytest
from sklearn.datasets import load_sample_images

from swarm_consensus.inference.camera_check import CameraCheck, CameraFault
from swarm_consensus.inference.pixels import pixels_of
from swarm_consensus.inference.spec import Color

PHOTOS = [each[::2, ::2].astype(float) for each in load_sample_images().images]
ROWS, COLUMNS, _ = np.indices(PHOTOS[0].shape)
VIGNETTE = 1.0 - 0.3 * np.hypot(ROWS / 107 - 1, COLUMNS / 160 - 1) ** 2 / 2


def faults(scene, noise, *, jpeg=False, may_repeat=False):
    """Return the reported fault after each image of 2 s at 5 Hz."""
    check = CameraCheck(may_repeat)
    random = np.random.default_rng(1)
    found = []
    for number in range(10):
        image = np.clip(random.normal(scene, noise), 0, 255).astype(np.uint8)
        if jpeg:
            file = io.BytesIO()
            Image.fromarray(image).save(file, 'JPEG')
            image = np.array(Image.open(file))
        check.check(pixels_of(image, Color.RGB), number / 5)
        found.append(check.lasting_fault)
    return found


@pytest.mark.parametrize('jpeg', [False, True])
@pytest.mark.parametrize(
    'scene',
    [*PHOTOS, 0.2 * PHOTOS[0], 90 * VIGNETTE, 235 * VIGNETTE, np.full_like(VIGNETTE, 128.5)],
    ids=['house', 'flower', 'dusk', 'gray wall', 'white wall', 'even wall'],
)
def test_still_scene_and_plain_wall_are_no_faults(scene, jpeg):
    assert not any(faults(scene, 0.7, jpeg=jpeg))


@pytest.mark.parametrize(
    ('scene', 'noise', 'fault'),
    [
        (0.02 * PHOTOS[0], 3, CameraFault.DARK),
        (30 * VIGNETTE, 10, CameraFault.COVERED),
        ((130, 20, 15) * VIGNETTE, 2, CameraFault.COVERED),
        (250 + PHOTOS[0], 2, CameraFault.SATURATED),
        (PHOTOS[0], 0, CameraFault.FROZEN),
    ],
    ids=['night', 'tape at full gain', 'finger', 'sun', 'frozen'],
)
def test_fault_is_reported_within_two_seconds_but_not_at_once(scene, noise, fault):
    found = faults(scene, noise)
    assert found[4] is None and found[-1] is fault


def test_simulator_may_repeat_an_image_and_small_or_deep_images_are_not_dark():
    assert not any(faults(PHOTOS[0], 0, may_repeat=True))
    assert not any(faults(np.zeros((8, 8, 3)), 0))
    assert CameraCheck().check(pixels_of(np.ones((60, 80), np.uint16), Color.GRAY), 0.0) is None


@pytest.mark.parametrize('may_repeat', [False, True])
def test_repeat_is_recognized_before_the_camera_counts_as_frozen(may_repeat):
    check = CameraCheck(may_repeat)
    repeats = []
    for number, photo in enumerate((PHOTOS[0], PHOTOS[0], PHOTOS[1])):
        assert check.check(pixels_of(photo.astype(np.uint8), Color.RGB), number / 10) is None
        repeats.append(check.is_repeat)
    assert repeats == [False, not may_repeat, False]
