"""JPEG encoding and downscaling of camera images for language models."""

from __future__ import annotations

import io

from swarm_consensus.inference.pixels import Pixels
from swarm_consensus.inference.thumbnails import image_of

# Most models use no higher resolution, and assistants reject large answers.
SIDE_MAX = 1024
QUALITY = 85


def jpeg(pixels: Pixels, side_max: int = SIDE_MAX) -> tuple[bytes, tuple[int, int]]:
    """
    Return an image as JPEG, with the resulting width and height.

    :param side_max: maximum length of the longer side, pixels.
    """
    image = image_of(pixels)
    image.thumbnail((side_max, side_max))
    file = io.BytesIO()
    image.save(file, 'JPEG', quality=QUALITY)
    return file.getvalue(), image.size
