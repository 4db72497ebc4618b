"""Decoding of image files and compressed image messages; checks the size before decompressing."""

from __future__ import annotations

import io

import numpy as np
from PIL import Image, ImageOps

from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.pixels import RAW_ENCODINGS, Buffer, Pixels, pixels_of, view_pixels
from swarm_consensus.inference.spec import Color

# Messages come from the network, so they reach as few decoders as possible.
FORMATS = ('JPEG', 'PNG')
FILE_FORMATS = (*FORMATS, 'BMP', 'GIF', 'PPM', 'TIFF', 'WEBP')


def decode(data: Buffer, pixels_max: int) -> Pixels:
    """
    Decode a JPEG or PNG, as it is stored, to 8-bit gray, 16-bit gray or RGB.

    :param pixels_max: larger images are rejected before decoding, since a tiny file can claim any
        size.
    :raises FrameError: the image has another format, or is corrupt, truncated or too large.
    """
    return _decode(data, pixels_max, FORMATS, upright=False)


def decode_file(data: Buffer, pixels_max: int) -> Pixels:
    """Decode a user's image file like `decode`, and apply its EXIF orientation."""
    return _decode(data, pixels_max, FILE_FORMATS, upright=True)


def decode_message(data: Buffer, format_: str, pixels_max: int) -> Pixels:
    """
    Decode the `data` of a sensor_msgs/CompressedImage according to its `format`.

    EXIF orientation is ignored, because the camera's calibration refers to the stored pixels.

    :raises FrameError: see `decode`.
    """
    if 'compressedDepth' in format_:
        raise FrameError(
            'the format is compressedDepth, which is a depth image and not JPEG or PNG'
        )
    pixels = decode(data, pixels_max)
    _, stored = _encodings(format_)
    shape = pixels.geometry
    if shape.color is Color.RGB and stored in ('rgb8', 'rgb16'):
        # The format names the order given to OpenCV's encoder, which assumes BGR.
        return pixels_of(pixels.items.reshape(shape.height, shape.width, 3), Color.BGR)
    if shape.color is Color.GRAY and stored.startswith('bayer_'):
        size = pixels.items.itemsize
        return view_pixels(
            pixels.items.astype(f'<u{size}').tobytes(),
            # JPEG stores a 16-bit mosaic with 8 bits.
            encoding=f'{stored.rstrip("0123456789")}{8 * size}',
            height=shape.height,
            width=shape.width,
            step=shape.width * size,
            is_bigendian=False,
            pixels_max=pixels_max,
        )
    return pixels


def lost_color(format_: str) -> str:
    """Return a warning if the publisher converted a Bayer or YUV image to gray, or ''."""
    original, stored = _encodings(format_)
    if original not in RAW_ENCODINGS or not stored.startswith('mono'):
        return ''
    return (
        f'the publisher converts its {original} images to gray before it compresses them, but the '
        'model takes colour: use the raw topic, or compress a colour topic of image_proc'
    )


def _encodings(format_: str) -> tuple[str, str]:
    """Return the original and the stored encoding in `ORIGINAL; CODEC compressed [STORED]`."""
    original, separator, rest = format_.lower().partition(';')
    if not separator:
        return '', ''
    original = original.strip()
    stored = rest.partition('compressed')[2].strip()
    return original, stored or (original if original.startswith('bayer_') else '')


def _decode(data: Buffer, pixels_max: int, formats: tuple[str, ...], upright: bool) -> Pixels:
    try:
        with Image.open(io.BytesIO(data), formats=formats) as image:
            width, height = image.size
            if width * height > pixels_max:
                raise FrameError(
                    f'an image of {width} x {height} pixels is more than image_pixels_max '
                    f'{pixels_max}'
                )
            if upright:
                ImageOps.exif_transpose(image, in_place=True)
            if image.mode.startswith('I'):
                # Pillow's modes for 16-bit gray.
                return pixels_of(np.asarray(image).astype(np.uint16), Color.GRAY)
            if image.mode in ('1', 'L', 'LA'):
                return pixels_of(np.asarray(image.convert('L')), Color.GRAY)
            return pixels_of(np.asarray(image.convert('RGB')), Color.RGB)
    except FrameError:
        raise
    except Exception as error:
        # Pillow's decoders raise many different exception types for invalid data.
        names = f'{", ".join(formats[:-1])} or {formats[-1]}'
        raise FrameError(f'no {names} that can be decoded: {error}') from error
