"""The check of a camera, on two public photographs and on models of faults, with sensor noise."""

from fractions import Fraction
import io
from itertools import groupby

import cv2
import numpy as np
from PIL import Image
import pytest
from sklearn.datasets import load_sample_images

from swarm_consensus.core.decide.policy.settings import EVIDENCE_AGE_MAX_S
from swarm_consensus.inference.camera_check import CameraCheck, CameraFault
from swarm_consensus.inference.images.stillness import Novelty
from swarm_consensus.inference.pixels import pixels_of, view_pixels
from swarm_consensus.inference.spec import Color

PHOTOS = [each[::2, ::2].astype(float) for each in load_sample_images().images]
ROWS, COLUMNS, _ = np.indices(PHOTOS[0].shape)
VIGNETTE = 1.0 - 0.3 * np.hypot(ROWS / 107 - 1, COLUMNS / 160 - 1) ** 2 / 2


def faults(scene, noise, *, jpeg=False, may_repeat=False, seconds=2):
    """Return the reported fault after each image at 5 Hz."""
    check = CameraCheck(may_repeat)
    random = np.random.default_rng(1)
    found = []
    for number in range(5 * seconds):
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
    assert not any(faults(scene, 0.7, jpeg=jpeg, seconds=4))


@pytest.mark.parametrize(
    ('scene', 'noise', 'fault'),
    [
        (0.02 * PHOTOS[0], 3, CameraFault.DARK),
        (30 * VIGNETTE, 10, CameraFault.COVERED),
        ((130, 20, 15) * VIGNETTE, 2, CameraFault.COVERED),
        (250 + PHOTOS[0], 2, CameraFault.SATURATED),
    ],
    ids=['night', 'tape at full gain', 'finger', 'sun'],
)
def test_fault_is_reported_within_two_seconds_but_not_at_once(scene, noise, fault):
    found = faults(scene, noise)
    assert found[4] is None and found[-1] is fault


def test_simulator_may_repeat_an_image_and_small_or_deep_images_are_not_dark():
    assert not any(faults(PHOTOS[0], 0, may_repeat=True, seconds=4))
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


def noisy(scene, random, noise=2.0):
    return np.clip(random.normal(scene + 0.5, noise), 0, 255).astype(np.uint8)


def through_jpeg(image):
    return cv2.imdecode(cv2.imencode('.jpg', image)[1], cv2.IMREAD_COLOR)


def with_clock(image, time_s, row):
    text = f'23:59:{time_s:05.2f}'
    return cv2.putText(image.copy(), text, (4, row), 0, 0.6, (255, 255, 255), 2)


def novelties(images, rate_hz):
    """Return the novelty of each image, and the faults among them."""
    check = CameraCheck(needs_detail=True)
    found = []
    seen_faults = set()
    for number, image in enumerate(images):
        seen_faults.add(check.check(pixels_of(image, Color.RGB), number / rate_hz))
        found.append(check.novelty)
    return found, seen_faults - {None}


def test_frozen_camera_is_reported_after_three_seconds():
    assert faults(PHOTOS[0], 0, seconds=4) == [None] * 15 + [CameraFault.FROZEN] * 5


@pytest.mark.parametrize('transport', [np.asarray, through_jpeg])
@pytest.mark.parametrize('row', [16, 110, 208], ids=['top', 'middle', 'bottom'])
def test_clock_does_not_hide_a_frozen_image(row, transport):
    random = np.random.default_rng(1)
    scenes = [noisy(0.6 * PHOTOS[0], random, 4.0) for _ in range(20)]
    scenes += scenes[-1:] * 100
    images = [transport(with_clock(x, number / 5, row)) for number, x in enumerate(scenes)]
    found, seen_faults = novelties(images, 5)
    assert set(found[:20]) == {Novelty.LIVE} and Novelty.LIVE not in found[20:]
    assert set(found[35:]) == {Novelty.FROZEN} and seen_faults == {CameraFault.FROZEN}


def through_x264(scene, noise, rate_hz, seconds):
    """Return the images of a still scene, as a network camera encodes it."""
    av = pytest.importorskip('av')
    encoder = av.CodecContext.create('libx264', 'w')
    encoder.height, encoder.width = scene.shape[:2]
    encoder.pix_fmt = 'yuv420p'
    encoder.framerate = rate_hz
    encoder.time_base = Fraction(1, rate_hz)
    encoder.thread_count = 1
    encoder.options = {'crf': '30', 'preset': 'veryfast', 'tune': 'zerolatency', 'g': '100'}
    decoder = av.CodecContext.create('h264', 'r')
    random = np.random.default_rng(1)
    images = []
    for number in range(rate_hz * seconds):
        frame = av.VideoFrame.from_ndarray(noisy(scene, random, noise), format='rgb24')
        frame.pts = number
        for packet in encoder.encode(frame):
            images += [each.to_ndarray(format='rgb24') for each in decoder.decode(packet)]
    return images


@pytest.mark.parametrize('has_clock', [False, True])
def test_still_scene_through_a_codec_gives_beliefs_until_it_freezes(has_clock):
    images = through_x264(PHOTOS[0][:160, :240], 2.0, rate_hz=15, seconds=12)
    count = len(images)
    assert max(len(list(run)) for _, run in groupby(x.tobytes() for x in images)) > 1.5 * 15
    images += images[-1:] * (11 * 15)
    if has_clock:
        images = [with_clock(x, number // 15, 16) for number, x in enumerate(images)]
    found, seen_faults = novelties(images, 15)
    assert Novelty.FROZEN not in found[:count]
    runs = groupby(found[:count], lambda novelty: novelty is Novelty.LIVE)
    assert all(is_live or len(list(run)) < EVIDENCE_AGE_MAX_S * 15 for is_live, run in runs)
    assert Novelty.LIVE not in found[count + 5 * 15 :]
    assert found[-1] is Novelty.FROZEN and seen_faults == {CameraFault.FROZEN}


def message_pixels(data, encoding, pixel_bytes):
    step = 640 * pixel_bytes
    return view_pixels(
        data.ljust(480 * step, b'\0'),
        encoding=encoding,
        height=480,
        width=640,
        step=step,
        is_bigendian=False,
        pixels_max=10**6,
    )


@pytest.mark.parametrize('needs_detail', [False, True])
@pytest.mark.parametrize('photo', [0, 1])
@pytest.mark.parametrize(
    ('encoding', 'pixel_bytes'), [('yuv422', 2), ('yuyv', 2), ('rgb8', 3), ('mono8', 1)]
)
def test_jpeg_file_in_a_raw_message_is_garbage(encoding, pixel_bytes, photo, needs_detail):
    image = cv2.resize(PHOTOS[photo].astype(np.uint8), (640, 480))
    pixels = message_pixels(cv2.imencode('.jpg', image)[1].tobytes(), encoding, pixel_bytes)
    assert CameraCheck(needs_detail=needs_detail).check(pixels, 0.0) is CameraFault.GARBLED


def test_fine_texture_with_a_smooth_region_is_no_garbage():
    image = np.random.default_rng(1).integers(0, 256, (480, 640, 3), np.uint8)
    image[:60, :80] = 120
    pixels = message_pixels(image.tobytes(), 'rgb8', 3)
    assert CameraCheck(needs_detail=True).check(pixels, 0.0) is not CameraFault.GARBLED


def test_random_bytes_show_no_absence_but_a_noisy_scene_does():
    random = np.random.default_rng(1)
    garbage = message_pixels(random.bytes(480 * 640 * 2), 'yuv422', 2)
    assert CameraCheck(needs_detail=True).check(garbage, 0.0) is CameraFault.GARBLED
    for photo in PHOTOS:
        assert not novelties([noisy(photo, random, 20.0)], 1)[1]
