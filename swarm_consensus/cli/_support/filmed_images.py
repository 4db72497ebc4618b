"""The images of one camera in a video or a recording, from the readers of `swarm feed`."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from pathlib import Path
import sys

from rich.progress import Progress

from swarm_consensus.cli._feed.formats import Format, format_of, open_source
from swarm_consensus.cli._feed.routes import parse_choices
from swarm_consensus.cli._feed.source import FeedError, FeedSource, SensorRole
from swarm_consensus.cli._support.live_console import live_console
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.inference.node.image_messages import pixels_of
from swarm_consensus.operations.calibration.scoring import TimedImage


class FilmedImages:
    """
    One camera of a file.

    :param topic: chooses among the cameras of a recording.
    :raises FeedError: the file is damaged, or its camera is not clear.
    """

    def __init__(self, path: Path, topic: str | None) -> None:
        if topic is not None and format_of(path) is not Format.RECORDING:
            raise FeedError(f'--topic is for a recording, but {path} is a video')
        # The rate applies only to a directory of images.
        self._source = open_source(path, fps=1.0)
        self._stream = _camera(path, self._source, topic)

    @property
    def duration_s(self) -> float | None:
        """Return the length that the file states, if any."""
        return self._source.duration_ns / SECOND if self._source.duration_ns else None

    def read(self) -> Iterator[TimedImage]:
        """Yield the images from the start, and show the progress."""
        with Progress(console=live_console(sys.stderr)) as progress:
            task = progress.add_task('running the model', total=self.duration_s)
            for item in self._source.items([self._stream]):
                progress.update(task, completed=item.time_ns / SECOND)
                yield item.time_ns / SECOND, partial(pixels_of, item.message)
            progress.update(task, completed=self.duration_s)


def _camera(path: Path, source: FeedSource, topic: str | None) -> str:
    cameras = [stream for stream in source.streams if stream.role is SensorRole.IMAGE]
    if not cameras:
        raise FeedError(f'{path} has no camera images')
    if topic is not None:
        return parse_choices([topic], cameras)[0][0].name
    # The same images may be there raw and compressed.
    if len({camera.name.removesuffix('/compressed') for camera in cameras}) > 1:
        names = ', '.join(camera.name for camera in cameras)
        raise FeedError(f'{path} has several cameras; choose one with --topic: {names}')
    return cameras[0].name
