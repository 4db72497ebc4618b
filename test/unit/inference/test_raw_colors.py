"""Tests of raw camera colour formats against a per-pixel reference."""

from __future__ import annotations

import random

import numpy as np
import pytest

from swarm_consensus.inference.images.raw_colors import RAW_ENCODINGS
from swarm_consensus.inference.pixels import view_pixels
from swarm_consensus.inference.preprocess import ImagePreprocessor
from swarm_consensus.inference.spec import Color, InputKind, Layout, Spec

BAYER = sorted(name for name in RAW_ENCODINGS if name.startswith('bayer'))
# Sizes with even and odd sides, including the smallest that contains all colours.
SIZES = [(4, 6), (5, 7), (2, 2), (3, 2)]


def as_model_input(
    rows: np.ndarray,
    encoding: str,
    size: tuple[int, int],
    *,
    color: Color = Color.RGB,
    layout: Layout = Layout.NHWC,
    padding: int = 0,
    big: bool = False,
) -> np.ndarray:
    """Preprocess raw rows as if they came from a message, and return the model input."""
    height, width = size
    row = rows.astype(rows.dtype.newbyteorder('>' if big else '<'))
    data = b''.join(line.tobytes() + b'\xee' * padding for line in row)
    pixels = view_pixels(
        data,
        encoding=encoding,
        height=height,
        width=width,
        step=row[0].nbytes + padding,
        is_bigendian=big,
        pixels_max=1000,
    )
    spec = Spec(
        input=InputKind.IMAGE, model='m', labels=('a', 'b'), color=color, layout=layout, scale=1.0
    )
    channels = color.channels
    shape = (height, width, channels) if layout is Layout.NHWC else (channels, height, width)
    preprocessor = ImagePreprocessor(spec, (1, *shape), np.dtype(np.float32))
    preprocessor.write(pixels)
    return preprocessor.buffer[0].copy()


def rgb(y: int, cb: int, cr: int) -> list[float]:
    """Convert YCbCr to RGB according to ITU-R BT.601, studio range."""
    # OpenCV treats a luma below the range as black.
    bright = 255 / 219 * max(y - 16, 0)
    red = bright + 255 / 224 * 1.402 * (cr - 128)
    green = bright - 255 / 224 * (0.344136 * (cb - 128) + 0.714136 * (cr - 128))
    blue = bright + 255 / 224 * 1.772 * (cb - 128)
    return [min(max(value, 0.0), 255.0) for value in (red, green, blue)]


@pytest.mark.parametrize('size', SIZES)
@pytest.mark.parametrize(
    ('encoding', 'order'),
    [('uyvy', 'UYVY'), ('yuv422', 'UYVY'), ('yuyv', 'YUYV'), ('yuv422_yuy2', 'YUYV')],
)
def test_yuv422_conversion_matches_the_reference(encoding, order, size):
    height, width = size
    dice = np.random.default_rng(1)
    rows = dice.integers(0, 256, (height, width * 2), np.uint8)
    got = as_model_input(rows, encoding, size, padding=3)
    for y in range(height):
        for x in range(width):
            pair = min(x // 2, width // 2 - 1) * 4
            cb, cr = rows[y, pair + order.index('U')], rows[y, pair + order.index('V')]
            wanted = rgb(int(rows[y, 2 * x + order.index('Y')]), int(cb), int(cr))
            assert np.abs(got[y, x] - wanted).max() <= 1.5, (y, x)


@pytest.mark.parametrize('size', SIZES)
@pytest.mark.parametrize(('encoding', 'first'), [('nv12', 0), ('nv21', 1)])
def test_yuv420_conversion_matches_the_reference(encoding, first, size):
    height, width = size
    dice = np.random.default_rng(2)
    rows = dice.integers(0, 256, (height + height // 2, width), np.uint8)
    got = as_model_input(rows, encoding, size, padding=3)
    for y in range(height):
        for x in range(width):
            row = height + min(y // 2, height // 2 - 1)
            pair = min(x // 2, width // 2 - 1) * 2
            cb, cr = int(rows[row, pair + first]), int(rows[row, pair + 1 - first])
            assert np.abs(got[y, x] - rgb(int(rows[y, x]), cb, cr)).max() <= 1.5, (y, x)


@pytest.mark.parametrize('size', SIZES)
@pytest.mark.parametrize('encoding', BAYER)
def test_bayer_demosaicing_averages_the_nearest_neighbours(encoding, size):
    height, width = size
    deep = encoding.endswith('16')
    order = encoding.removeprefix('bayer_')[:4]
    dice = np.random.default_rng(3)
    rows = dice.integers(0, 65536 if deep else 256, size, np.uint16 if deep else np.uint8)
    got = as_model_input(rows, encoding, size, padding=3, big=deep)

    def mirrored(place: int, side: int) -> int:
        return -place if place < 0 else 2 * (side - 1) - place if place >= side else place

    for y in range(height):
        for x in range(width):
            for channel, name in enumerate('rgb'):
                near: dict[int, list[int]] = {}
                for v in (-1, 0, 1):
                    for u in (-1, 0, 1):
                        if order[(y + v) % 2 * 2 + (x + u) % 2] == name:
                            at = mirrored(y + v, height), mirrored(x + u, width)
                            near.setdefault(v * v + u * u, []).append(int(rows[at]))
                wanted = np.mean(near[min(near)])
                assert abs(got[y, x, channel] - wanted) <= 0.5, (y, x, name)


@pytest.mark.parametrize('layout', [Layout.NCHW, Layout.NHWC])
def test_raw_formats_convert_to_the_channel_order_and_layout_of_the_model(layout):
    dice = random.Random(4)
    rows = np.array([[dice.randrange(256) for _ in range(6)] for _ in range(4)], np.uint8)
    plain = as_model_input(rows, 'bayer_grbg8', (4, 6))
    turned = as_model_input(rows, 'bayer_grbg8', (4, 6), color=Color.BGR, layout=layout)
    turned = turned.transpose(1, 2, 0) if layout is Layout.NCHW else turned
    assert (turned == plain[:, :, ::-1]).all()
    gray = as_model_input(rows, 'bayer_grbg8', (4, 6), color=Color.GRAY)
    assert np.allclose(gray[:, :, 0], plain @ [0.299, 0.587, 0.114], atol=1e-3)


def test_opencv_8uc3_encoding_is_read_as_bgr():
    rows = np.array([[1, 2, 3]], np.uint8)
    assert as_model_input(rows, '8UC3', (1, 1)).tolist() == [[[3, 2, 1]]]
    # The conversion to gray also uses the BGR order.
    gray = as_model_input(rows, '8UC3', (1, 1), color=Color.GRAY)
    assert gray.item() == pytest.approx(0.114 * 1 + 0.587 * 2 + 0.299 * 3)


def test_raw_formats_are_resized_like_other_images():
    rows = np.random.default_rng(5).integers(0, 256, (5, 7), np.uint8)
    plain = as_model_input(rows, 'bayer_gbrg8', (5, 7)).astype(np.uint8)
    spec = Spec(input=InputKind.IMAGE, model='m', labels=('a', 'b'))
    results = []
    for data, encoding, step in ((rows, 'bayer_gbrg8', 7), (plain, 'rgb8', 21)):
        preprocessor = ImagePreprocessor(spec, (1, 3, 3, 4), np.dtype(np.float32))
        preprocessor.write(
            view_pixels(
                data.tobytes(),
                encoding=encoding,
                height=5,
                width=7,
                step=step,
                is_bigendian=False,
                pixels_max=35,
            )
        )
        results.append(preprocessor.buffer)
    assert np.array_equal(*results)
