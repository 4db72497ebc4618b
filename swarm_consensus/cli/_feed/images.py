"""Image files as a source."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
import re

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.cli._feed.messages import image_message
from swarm_consensus.cli._feed.source import (
    IMAGE,
    FeedError,
    SensorRole,
    SourceMessage,
    SourceTopic,
)
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.inference.compressed import decode_file
from swarm_consensus.inference.errors import FrameError

# Just below the size at which Pillow refuses a file.
PIXELS_MAX = 178_000_000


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
        pixels = decode_file(file.read_bytes(), PIXELS_MAX)
    except (OSError, FrameError) as error:
        raise FeedError(f'{file} cannot be read as an image: {error}') from error
    values = pixels.rows()
    if values.itemsize == 2:
        values = values >> 8
    return np.broadcast_to(values.astype(np.uint8), (*values.shape[:2], 3))
