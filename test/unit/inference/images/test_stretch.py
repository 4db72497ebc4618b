"""Tests of `stretch_range` and `stretch_limits`."""

from __future__ import annotations

import io

import numpy as np
from PIL import Image
import pytest

from swarm_consensus.inference.compressed import decode_message
from swarm_consensus.inference.pixels import Pixels, view_pixels
from swarm_consensus.inference.preprocess import ImagePreprocessor
from swarm_consensus.inference.spec import Color, Fit, InputKind, Spec

pytestmark = pytest.mark.filterwarnings('error')

HEIGHT, WIDTH = 120, 256
# Each 8-bit level has a column.
RAMP = np.tile(np.arange(WIDTH, dtype=np.uint8), (HEIGHT, 1))
COUNTS = 7000 + 8 * RAMP.astype(np.uint16)


def image(values: np.ndarray, encoding: str) -> Pixels:
    if encoding == 'png':
        file = io.BytesIO()
        Image.fromarray(values).save(file, 'PNG')
        return decode_message(file.getvalue(), 'mono16; png compressed', 10**6, lambda *_: 8.0)
    kind = {'32FC1': '>f4', 'mono8': 'u1'}.get(encoding, '>u2')
    data = values.astype(kind)
    return view_pixels(
        data.tobytes(),
        encoding=encoding,
        height=len(data),
        width=data.shape[1],
        step=data[0].nbytes,
        is_bigendian=True,
        pixels_max=10**6,
    )


def model_input(pixels: Pixels, shape=(1, 3, 64, 64), dtype='f4', **settings) -> np.ndarray:
    spec = Spec(InputKind.IMAGE, 'm', ('a', 'b'), **settings)
    preprocessor = ImagePreprocessor(spec, shape, np.dtype(dtype))
    preprocessor.write(pixels)
    return preprocessor.buffer


def levels(values: np.ndarray, encoding: str, **settings) -> np.ndarray:
    """Return a stretched image at its own size."""
    shape = (1, 1, *values.shape)
    settings |= {'color': Color.GRAY, 'stretch_range': True}
    return model_input(image(values, encoding), shape, 'u1', **settings)[0, 0].astype(int)


@pytest.mark.parametrize('encoding', ['mono16', '16UC1', '32FC1', 'png'])
@pytest.mark.parametrize(
    'settings', [{'dtype': 'u1'}, {}, {'scale': 1.0}, {'mean': (0.4, 0.5, 0.6), 'std': (0.2,)}]
)
def test_stretched_image_and_its_padding_equal_those_of_the_8_bit_image(encoding, settings):
    wanted = model_input(image(RAMP, 'mono8'), fit=Fit.LETTERBOX, **settings)
    limits = {'stretch_range': True, 'stretch_limits': (7000.0, 9040.0)}
    got = model_input(image(COUNTS, encoding), fit=Fit.LETTERBOX, **limits, **settings)
    np.testing.assert_array_equal(got, wanted)


def test_values_beyond_the_limits_are_clipped_and_non_finite_ones_replaced():
    values = np.array([[-3e38, 9.0, 12.0, 21.0, 3e38, np.nan, np.inf]])
    got = levels(values, '32FC1', stretch_limits=(10.0, 20.0), nan_value=14.0)
    assert got.tolist() == [[0, 0, 51, 255, 255, 102, 102]]


@pytest.mark.parametrize(
    ('encoding', 'defects'), [('mono16', (0, 65535)), ('32FC1', (np.nan, np.inf, -1e30, 1e30))]
)
def test_automatic_limits_ignore_dead_pixels(encoding, defects):
    values = COUNTS.astype(np.float64)
    dead = np.random.default_rng(0).random(values.shape) < 0.01
    values[dead] = np.resize(defects, dead.sum())
    assert np.abs(levels(values, encoding) - RAMP)[~dead].max() <= 3


def test_automatic_limits_come_from_the_crop():
    settings = {'stretch_range': True, 'crop': (0.0, 0.0, 0.5, 1.0)}
    assert model_input(image(COUNTS, 'mono16'), **settings).max() == 1.0


@pytest.mark.parametrize(
    ('encoding', 'level', 'noise'),
    [
        ('mono16', 8000, 0.3),
        ('mono16', 8000, 40),
        ('32FC1', 21.5, 0.05),
        ('32FC1', 0, 0),
        ('mono16', 0, 0),
    ],
)
def test_uniform_image_stays_a_calm_gray(encoding, level, noise):
    got = levels(np.random.default_rng(0).normal(level, noise, RAMP.shape), encoding)
    assert abs(got.mean() - 127.5) < 5 and got.std() < 10


def test_small_warm_object_stands_out_of_a_uniform_image():
    values = np.random.default_rng(0).normal(8000, 5, RAMP.shape)
    values[50:56, 100:104] += 300
    assert levels(values, 'mono16')[50:56, 100:104].min() == 255


@pytest.mark.parametrize('values', [np.full((4, 4), np.nan), np.ones((1, 1)), np.ones((300, 1))])
def test_image_without_contrast_is_uniform(values):
    assert np.ptp(levels(values, '32FC1')) == 0


def test_8_bit_and_colour_images_are_not_stretched():
    for pixels in (image(RAMP // 4, 'mono8'), image(np.dstack([COUNTS] * 3), 'rgb16')):
        np.testing.assert_array_equal(model_input(pixels, stretch_range=True), model_input(pixels))
