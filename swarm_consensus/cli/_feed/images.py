"""Image files as a source."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
import re

import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageOps

from swarm_consensus.cli._feed.messages import image_message
from swarm_consensus.cli._feed.source import (
    IMAGE,
    SECOND,
    FeedError,
    SensorRole,
    SourceMessage,
    SourceTopic,
)


class ImageFiles:
    """Source that plays files in natural order, `2.png` before `10.png`; see `Source`."""

    def __init__(self, path: Path, files: Sequence[Path], fps: float) -> None:
        self._files = sorted(files, key=_natural_order)
        self._period_ns = round(SECOND / fps)
        self.streams: Sequence[SourceTopic] = [SourceTopic(str(path), IMAGE, SensorRole.IMAGE)]
        self.duration_ns: int | None = len(files) * self._period_ns

    def items(self, streams: Sequence[str]) -> Iterator[SourceMessage]:
        """See Source."""
        for number, file in enumerate(self._files):
            yield SourceMessage(streams[0], number * self._period_ns, image_message(_read(file)))


def _natural_order(file: Path) -> list[str | float]:
    # Data sets also name images by their time, such as 1305031102.175304.png.
    parts = re.split(r'([0-9]+(?:\.[0-9]+)?)', file.name)
    return [float(part) if index % 2 else part for index, part in enumerate(parts)]


def _read(file: Path) -> NDArray[np.uint8]:
    try:
        with Image.open(file) as stored:
            image = ImageOps.exif_transpose(stored)
            if image.mode.startswith('I'):
                # Pillow would clip 16-bit gray to white.
                image = Image.fromarray((np.asarray(image) >> 8).astype(np.uint8))
            return np.asarray(image.convert('RGB'))
    except (OSError, SyntaxError, ValueError, Image.DecompressionBombError) as error:
        raise FeedError(f'{file} cannot be read as an image: {error}') from error
