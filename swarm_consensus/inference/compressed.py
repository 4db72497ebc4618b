"""Decoding of image files and compressed image messages; checks the size before decompressing."""

from __future__ import annotations

from collections.abc import Callable
import io

import numpy as np
from PIL import Image, ImageOps

from swarm_consensus.core.base.values import replace
from swarm_consensus.inference.errors import FrameError
from swarm_consensus.inference.images.raw_colors import RAW_ENCODINGS
from swarm_consensus.inference.pixels import Buffer, Pixels, pixels_of, view_pixels
from swarm_consensus.inference.spec import Color

# Messages come from the network, so they reach as few decoders as possible.
FORMATS = ('JPEG', 'PNG')
FILE_FORMATS = (*FORMATS, 'BMP', 'GIF', 'PPM', 'TIFF', 'WEBP')
# Factors by which a JPEG decoder can shrink an image.
JPEG_REDUCTIONS = (8, 4, 2)
# A reduced image keeps this many pixels a side, so that the camera check sees enough of it.
REDUCED_SIDE_MIN = 96

# Takes the height and width of an image, and returns the factor by which it may be shrunk.
ReductionMax = Callable[[int, int], float]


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


def decode_message(
    data: Buffer, format_: str, pixels_max: int, reduction_max: ReductionMax | None = None
) -> Pixels:
    """
    Decode the `data` of a sensor_msgs/CompressedImage according to its `format`.

    EXIF orientation is ignored, because the camera's calibration refers to the stored pixels.

    :param reduction_max: allows a JPEG to be decoded at a reduced scale, which is faster.
    :raises FrameError: see `decode`.
    """
    if 'compressedDepth' in format_:
        raise FrameError(
            'the format is compressedDepth, which is a depth image and not JPEG or PNG'
        )
    _, stored = _encodings(format_)
    is_mosaic = stored.startswith('bayer_')
    # Shrinking a mosaic would mix its colours.
    pixels = _decode(
        data, pixels_max, FORMATS, upright=False, reduction_max=None if is_mosaic else reduction_max
    )
    shape = pixels.geometry
    if shape.color is Color.RGB and stored in ('rgb8', 'rgb16'):
        # The format names the order given to OpenCV's encoder, which assumes BGR.
        return replace(pixels, geometry=replace(shape, color=Color.BGR))
    if shape.color is Color.GRAY and is_mosaic:
        size = pixels.stored.itemsize
        return view_pixels(
            pixels.stored.astype(f'<u{size}').tobytes(),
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


def _decode(
    data: Buffer,
    pixels_max: int,
    formats: tuple[str, ...],
    upright: bool,
    reduction_max: ReductionMax | None = None,
) -> Pixels:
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
            reduction = _reduce(image, reduction_max(height, width)) if reduction_max else 1
            pixels = _pixels(image)
            if reduction == 1:
                return pixels
            full = replace(pixels.geometry, height=height, width=width, reduction=reduction)
            return replace(pixels, geometry=full)
    except FrameError:
        raise
    except Exception as error:
        # Pillow's decoders raise many different exception types for invalid data.
        names = f'{", ".join(formats[:-1])} or {formats[-1]}'
        raise FrameError(f'no {names} that can be decoded: {error}') from error


def _reduce(image: Image.Image, reduction_max: float) -> int:
    """Set the decoder to the smallest scale that is allowed; return the factor that it applies."""
    width, height = image.size
    allowed = min(reduction_max, min(width, height) / REDUCED_SIDE_MIN)
    reduction = next((each for each in JPEG_REDUCTIONS if each <= allowed), 1)
    # Formats other than JPEG ignore this call.
    image.draft(image.mode, (width // reduction, height // reduction))
    return round(width / image.width)


def _pixels(image: Image.Image) -> Pixels:
    if image.mode.startswith('I'):
        # Pillow's modes for 16-bit gray.
        return pixels_of(np.asarray(image).astype(np.uint16), Color.GRAY)
    mode, color = ('L', Color.GRAY) if image.mode in ('1', 'L', 'LA') else ('RGB', Color.RGB)
    return pixels_of(np.asarray(image if image.mode == mode else image.convert(mode)), color)
