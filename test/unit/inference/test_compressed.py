"""Tests of decoding JPEG and PNG, and of refusing corrupt, unknown or oversized images."""

from __future__ import annotations

import io
import random
import struct
import zlib

import numpy as np
from PIL import Image
import pytest
from rclpy.serialization import serialize_message
from sensor_msgs.msg import CompressedImage
from swarm_testing.seeds import seeds

from swarm_consensus.inference.compressed import decode, decode_file, decode_message, lost_color
from swarm_consensus.inference.detection.drawing import as_rgb
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.node.image_messages import pixels_from_serialized, pixels_of
from swarm_consensus.inference.spec import Color

PIXELS_MAX = 100_000


def encoded(image: Image.Image, kind: str = 'PNG') -> bytes:
    buffer = io.BytesIO()
    image.save(buffer, kind)
    return buffer.getvalue()


def picture(shape, largest=256, dtype=np.uint8) -> np.ndarray:
    return np.random.default_rng(0).integers(0, largest, shape).astype(dtype)


@pytest.mark.parametrize(
    ('mode', 'color', 'dtype'),
    [
        ('RGB', Color.RGB, '|u1'),
        ('RGBA', Color.RGB, '|u1'),
        ('L', Color.GRAY, '|u1'),
        ('LA', Color.GRAY, '|u1'),
        ('1', Color.GRAY, '|u1'),
        ('P', Color.RGB, '|u1'),
    ],
)
def test_png_decodes_in_every_mode(mode, color, dtype):
    image = Image.fromarray(picture((20, 30, 3))).convert(mode)
    pixels = decode(encoded(image), PIXELS_MAX)
    assert (pixels.geometry.height, pixels.geometry.width) == (20, 30)
    assert (pixels.geometry.color, pixels.geometry.dtype) == (color, dtype)
    wanted = np.asarray(image.convert('RGB' if color is Color.RGB else 'L'))
    assert (pixels.rows().reshape(-1) == wanted.reshape(-1)).all()


def test_16_bit_png_keeps_its_bit_depth():
    values = picture((6, 5), 65536, np.uint16)
    pixels = decode(encoded(Image.fromarray(values)), PIXELS_MAX)
    assert pixels.geometry.dtype in ('<u2', '>u2')
    assert (pixels.rows().reshape(-1) == values.reshape(-1)).all()


@pytest.mark.parametrize('mode', ['RGB', 'L', 'CMYK'])
def test_jpeg_decodes_in_every_mode(mode):
    data = encoded(Image.new(mode, (16, 8)), 'JPEG')
    geometry = decode(data, PIXELS_MAX).geometry
    assert (geometry.height, geometry.width) == (8, 16)


def test_oversized_image_is_rejected_before_decoding():
    # A header that claims 60,000 x 60,000 pixels, 10 GB unpacked, in a few bytes.
    header = struct.pack('>IIBBBBB', 60_000, 60_000, 8, 2, 0, 0, 0)
    chunk = b'IHDR' + header
    data = (
        b'\x89PNG\r\n\x1a\n'
        + struct.pack('>I', len(header))
        + chunk
        + struct.pack('>I', zlib.crc32(chunk))
    )
    with pytest.raises(FrameError):
        decode(data, PIXELS_MAX)
    with pytest.raises(FrameError, match='more than image_pixels_max 100'):
        decode(encoded(Image.new('L', (11, 10))), 100)


@pytest.mark.parametrize('kind', ['BMP', 'GIF', 'TIFF', 'PPM'])
def test_formats_other_than_jpeg_and_png_are_rejected(kind):
    with pytest.raises(FrameError, match='no JPEG or PNG'):
        decode(encoded(Image.new('RGB', (4, 4)), kind), PIXELS_MAX)


@pytest.mark.parametrize('kind', ['PNG', 'JPEG'])
def test_truncated_images_are_rejected(kind):
    data = encoded(Image.fromarray(picture((40, 40, 3))), kind)
    for length in (0, 1, 8, 20, len(data) // 2):
        with pytest.raises(FrameError):
            decode(data[:length], PIXELS_MAX)


@seeds(100)
def test_corrupt_data_raises_only_frame_error(seed):
    dice = random.Random(seed)
    data = bytearray(encoded(Image.new('RGB', (24, 24), 'red'), dice.choice(['PNG', 'JPEG'])))
    for _ in range(dice.randint(1, 8)):
        data[dice.randrange(len(data))] = dice.randrange(256)
    try:
        decode(bytes(data), PIXELS_MAX)
    except FrameError:
        pass  # the only allowed outcome besides an image


def mosaic(dtype=np.uint8) -> Image.Image:
    values = np.zeros((8, 8), dtype)
    values[::2, ::2] = np.iinfo(dtype).max
    return Image.fromarray(values)


RED, BLUE = (255, 0, 0), (0, 0, 255)


@pytest.mark.parametrize(
    ('format_', 'image', 'mean'),
    [
        ('bayer_rggb8; jpeg compressed ', mosaic(), RED),
        ('bayer_bggr8; jpeg compressed bayer_bggr8', mosaic(), BLUE),
        ('bayer_rggb16; png compressed ', mosaic(np.uint16), RED),
        ('bayer_rggb16; jpeg compressed bayer_rggb16', mosaic(), RED),
        ('bayer_rggb8; jpeg compressed mono8', mosaic(), (64, 64, 64)),
        ('bayer_rggb8; jpeg compressed bgr8', Image.new('RGB', (8, 8), BLUE), BLUE),
        ('rgb8; png compressed bgr8', Image.new('RGB', (8, 8), RED), RED),
        ('rgb8; png compressed rgb8', Image.new('RGB', (8, 8), RED), BLUE),
        ('rgb8', Image.new('RGB', (8, 8), RED), RED),
        ('', mosaic(), (64, 64, 64)),
    ],
)
def test_the_format_of_a_message_determines_its_colours(format_, image, mean):
    message = CompressedImage(format=format_, data=encoded(image))
    for pixels in (
        pixels_of(message),
        pixels_from_serialized(CompressedImage, serialize_message(message)),
    ):
        assert as_rgb(pixels).mean(axis=(0, 1)) == pytest.approx(mean, abs=1)


@pytest.mark.parametrize(
    ('format_', 'named'),
    [('16UC1; compressedDepth png', 'compressedDepth'), ('bayer_xyz8; png compressed ', 'xyz8')],
)
def test_an_unsupported_format_is_named(format_, named):
    with pytest.raises(FrameError, match=named):
        decode_message(encoded(mosaic()), format_, PIXELS_MAX)


def test_colour_loss_warning_appears_only_if_the_publisher_dropped_colour():
    assert 'yuv422' in lost_color('yuv422; jpeg compressed mono8')
    for format_ in ('mono8; jpeg compressed mono8', 'bayer_rggb8; png compressed ', 'jpeg'):
        assert not lost_color(format_)


@pytest.mark.parametrize('kind', ['JPEG', 'PNG', 'TIFF', 'WEBP'])
def test_exif_orientation_applies_to_files(kind):
    exif, file = Image.Exif(), io.BytesIO()
    exif[0x0112] = 6
    stored = np.zeros((16, 32, 3), np.uint8)
    stored[:, :16] = 255
    Image.fromarray(stored).save(file, kind, exif=exif)
    upright = as_rgb(decode_file(file.getvalue(), PIXELS_MAX))
    assert upright.shape == (32, 16, 3) and upright[:12].min() > 200 > upright[20:].max()
    if kind == 'JPEG':
        assert decode_message(file.getvalue(), 'jpeg', PIXELS_MAX).geometry.width == 32
