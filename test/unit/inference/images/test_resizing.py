"""Tests that the shortcuts for large images agree with a full conversion by OpenCV and Pillow."""

from __future__ import annotations

from functools import cache
from importlib.util import find_spec
import io
from pathlib import Path
import sys

import cv2
import numpy as np
from PIL import Image
import pytest

from swarm_consensus.inference.camera_check import CameraCheck, CameraFault
from swarm_consensus.inference.compressed import decode_message
from swarm_consensus.inference.errors import ModelError
from swarm_consensus.inference.images.opencv import opencv
from swarm_consensus.inference.images.raw_colors import RAW_ENCODINGS
from swarm_consensus.inference.pixels import Pixels, pixels_of, view_pixels
from swarm_consensus.inference.preprocess import ImagePreprocessor
from swarm_consensus.inference.spec import Color, Fit, InputKind, Layout, Resize, Spec

PIXELS_MAX = 10**7
CROP = (0.11, 0.23, 0.87, 0.93)
# Conversion codes by OpenCV's names; its Bayer names are not those of ROS.
CODES = {
    'yuyv': cv2.COLOR_YUV2RGB_YUY2,
    'uyvy': cv2.COLOR_YUV2RGB_UYVY,
    'nv12': cv2.COLOR_YUV2RGB_NV12,
    'nv21': cv2.COLOR_YUV2RGB_NV21,
    'bayer_rggb8': cv2.COLOR_BayerBG2RGB,
    'bayer_gbrg8': cv2.COLOR_BayerGR2RGB,
}


@cache
def photograph(height: int, width: int, seed: int = 0, noise: int = 3) -> np.ndarray:
    """Return a detailed photograph with sensor noise, as RGB."""
    file = Path(find_spec('sklearn').origin).parent / 'datasets/images/china.jpg'
    with Image.open(file) as image:
        clean = np.asarray(image.resize((width, height)), np.int16)
    noisy = clean + np.random.default_rng(seed).integers(-noise, noise + 1, clean.shape, np.int16)
    return noisy.clip(0, 255).astype(np.uint8)


def raw_image(encoding: str, height: int, width: int) -> Pixels:
    """Return random pixels, with padded rows at odd addresses."""
    raw = RAW_ENCODINGS[encoding]
    step = width * raw.pixel * int(raw.kind[1]) + 5
    data = np.random.default_rng(1).bytes(step * raw.rows(height))
    return view_pixels(
        memoryview(data),
        encoding=encoding,
        height=height,
        width=width,
        step=step,
        is_bigendian=True,
        pixels_max=PIXELS_MAX,
    )


def preprocessor_for(height: int, width: int, **settings) -> ImagePreprocessor:
    spec = Spec(InputKind.IMAGE, 'm', ('a', 'b'), layout=Layout.NHWC, scale=1.0, **settings)
    return ImagePreprocessor(spec, (1, height, width, 3), np.dtype(np.float32))


def written(preprocessor: ImagePreprocessor, pixels: Pixels) -> np.ndarray:
    preprocessor.write(pixels)
    return preprocessor.buffer[0].copy()


def jpeg(image: np.ndarray, quality: int = 90) -> bytes:
    file = io.BytesIO()
    Image.fromarray(image).save(file, 'JPEG', quality=quality)
    return file.getvalue()


@pytest.mark.parametrize('side', [24, 100, 500])
@pytest.mark.parametrize('encoding', CODES)
def test_cropped_letterbox_of_raw_colours_is_within_one_level_of_opencv(encoding, side):
    pixels = raw_image(encoding, 360, 642)
    full = cv2.cvtColor(np.ascontiguousarray(pixels.stored), CODES[encoding])
    preprocessor = preprocessor_for(side, side, fit=Fit.LETTERBOX, crop=CROP)
    got = written(preprocessor, pixels)
    rows = round(252 * side / 488)
    top = (side - rows) // 2
    wanted = np.full((side, side, 3), 114.0)
    wanted[top : top + rows] = cv2.resize(full[83:335, 71:559], (side, rows))
    # Both round to whole levels, but at different steps.
    assert np.abs(got - wanted).max() <= 1.5
    assert np.abs(got - wanted).mean() <= 0.3


@pytest.mark.parametrize('factor', [1, 2, 3, 4, 5, 6, 18])
@pytest.mark.parametrize('encoding', ['yuyv', 'nv21'])
def test_shrinking_raw_colours_by_a_whole_factor_equals_opencv(encoding, factor):
    pixels = raw_image(encoding, 360, 360)
    full = cv2.cvtColor(np.ascontiguousarray(pixels.stored), CODES[encoding])
    preprocessor = preprocessor_for(180 // factor, 100, crop=(0.0, 0.25, 1.0, 0.75))
    wanted = cv2.resize(full[90:270], (100, 180 // factor))
    np.testing.assert_array_equal(written(preprocessor, pixels), wanted)


def test_bilinear_equals_opencv():
    image = photograph(721, 1283)
    got = written(preprocessor_for(180, 320), pixels_of(image, Color.RGB))
    np.testing.assert_array_equal(got, cv2.resize(image, (320, 180)))


@pytest.mark.parametrize('size', [(2, 2), (37, 23), (36, 24)])
@pytest.mark.parametrize('encoding', RAW_ENCODINGS)
def test_chosen_rows_equal_those_of_the_whole_image(encoding, size):
    pixels = raw_image(encoding, *size)
    whole = pixels.rows()
    last = size[0] - 1
    for wanted in (np.array([last, 0, last // 2, 0]), np.array([1]), slice(1, last + 1)):
        np.testing.assert_array_equal(pixels.rows(wanted), whole[wanted])


@pytest.mark.parametrize('encoding', ['yuyv', 'nv12', 'bayer_rggb8'])
def test_small_model_and_camera_check_convert_only_a_part_of_the_image(encoding, monkeypatch):
    converted = []
    convert = cv2.cvtColor
    monkeypatch.setattr(
        cv2, 'cvtColor', lambda rows, code: converted.append(len(rows)) or convert(rows, code)
    )
    pixels = raw_image(encoding, 1080, 64)
    preprocessor_for(32, 32).write(pixels)
    CameraCheck().check(pixels, 0.0)
    assert 0 < sum(converted) < 1080 / 2


@pytest.mark.parametrize(
    ('size', 'mean_max', 'error_max'),
    [((375, 501), 0.001, 1), ((1080, 1920), 0.6, 8), ((2001, 1503), 0.6, 8)],
)
@pytest.mark.parametrize(
    ('resize', 'name'),
    [(Resize.BILINEAR_ANTIALIAS, 'BILINEAR'), (Resize.BICUBIC_ANTIALIAS, 'BICUBIC')],
)
def test_antialiased_centre_crop_is_close_to_pillow(resize, name, size, mean_max, error_max):
    """An image below four times the model's size is not halved, and differs only by rounding."""
    image = photograph(*size)
    got = written(
        preprocessor_for(224, 224, resize=resize, fit=Fit.CROP), pixels_of(image, Color.RGB)
    )
    height, width = (side * 224 // min(size) for side in size)
    top, left = round((height - 224) / 2), round((width - 224) / 2)
    whole = np.asarray(Image.fromarray(image).resize((width, height), Image.Resampling[name]))
    errors = np.abs(got - whole[top : top + 224, left : left + 224])
    assert errors.mean() <= mean_max and errors.max() <= error_max


@pytest.mark.parametrize('encoding', ['yuyv', 'bayer_rggb16'])
def test_antialiased_raw_colours_equal_the_converted_image(encoding):
    pixels = raw_image(encoding, 601, 903)
    preprocessor = preprocessor_for(16, 16, resize=Resize.BICUBIC_ANTIALIAS, crop=CROP)
    wanted = written(preprocessor, pixels_of(pixels.rows(), Color.RGB))
    np.testing.assert_array_equal(written(preprocessor, pixels), wanted)


@pytest.mark.parametrize('crop', [(), CROP])
@pytest.mark.parametrize('size', [(1080, 1920), (1077, 1915)])
@pytest.mark.parametrize(
    ('resize', 'mean_max'), [(Resize.BILINEAR, 5.0), (Resize.BICUBIC_ANTIALIAS, 1.0)]
)
def test_reduced_jpeg_keeps_the_coordinates_of_the_full_image(resize, mean_max, size, crop):
    """The decoder averages detail that `bilinear` would alias, so that filter differs more."""
    data = jpeg(photograph(*size))
    preprocessor = preprocessor_for(320, 320, resize=resize, fit=Fit.LETTERBOX, crop=crop)
    wanted = written(preprocessor, decode_message(data, 'jpeg', PIXELS_MAX))
    placement = preprocessor.placement
    reduced = decode_message(data, 'jpeg', PIXELS_MAX, preprocessor.reduction_max)
    assert reduced.geometry.reduction > 1 and len(reduced.rows()) < 0.51 * size[0]
    got = written(preprocessor, reduced)
    assert preprocessor.placement == placement
    assert np.abs(got - wanted).mean() <= mean_max
    # The least-squares shift between the two images, in pixels of the model's input.
    inner = slice(placement.to_top + 2, placement.to_top + placement.to_rows - 2)
    for slope in np.gradient(wanted[inner], axis=(0, 1)):
        assert abs((slope * (got - wanted)[inner]).sum() / (slope**2).sum()) < 0.03


@pytest.mark.parametrize(
    ('format_', 'settings'),
    [
        ('bayer_rggb8; jpeg compressed bayer_rggb8', {}),
        ('jpeg', {'resize': Resize.NEAREST}),
        ('jpeg', {'crop': (0.0, 0.0, 0.1, 0.1)}),
    ],
)
def test_jpeg_is_not_reduced_if_the_model_needs_its_pixels(format_, settings):
    data = jpeg(photograph(480, 640)[..., 0])
    reduction_max = preprocessor_for(32, 32, **settings).reduction_max
    assert decode_message(data, format_, PIXELS_MAX, reduction_max).rows().shape[:2] == (480, 640)


def test_faint_noise_survives_the_smallest_jpeg_scale_and_a_frozen_camera_is_found():
    frames = [jpeg(photograph(768, 1024, seed, noise=1), quality=50) for seed in range(2)]
    reduction_max = preprocessor_for(32, 32).reduction_max
    images = [decode_message(data, 'jpeg', PIXELS_MAX, reduction_max) for data in frames]
    assert images[0].geometry.reduction == 8
    check = CameraCheck()
    assert [check.check(images[second % 2], second) for second in range(4)] == [None] * 4
    assert check.check(images[1], 13.0) is CameraFault.FROZEN


def test_missing_opencv_is_reported_when_the_model_is_loaded(monkeypatch):
    monkeypatch.setitem(sys.modules, 'cv2', None)
    opencv.cache_clear()
    with pytest.raises(ModelError, match='install python3-opencv'):
        preprocessor_for(8, 8)
