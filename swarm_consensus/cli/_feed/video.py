"""Video file and webcam sources and video output, using PyAV (FFmpeg)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from fractions import Fraction
import os
from pathlib import Path
import threading
import time

import av
from av.container import InputContainer
from av.video.reformatter import VideoReformatter
from av.video.stream import VideoStream
import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageOps

from swarm_consensus.cli._feed.messages import image_message
from swarm_consensus.cli._feed.source import (
    IMAGE,
    FeedError,
    SensorRole,
    SourceMessage,
    SourceTopic,
)
from swarm_consensus.core.base.units import SECOND

# Assumed for a stream that has neither timestamps nor a frame rate.
DEFAULT_FPS = 25
# A file that ends this much before its declared duration is truncated.
MISSING_MAX_NS = SECOND
WEBCAM_TIMEOUT_S = 10.0
TIME_BASE = Fraction(1, 1000)
CODECS = {'.mp4': 'h264', '.mkv': 'h264', '.mov': 'h264', '.webm': 'vp9'}


@contextmanager
def _opened(name: str, device: str | None = None) -> Iterator[InputContainer]:
    """Open a file or a device, and turn the errors of FFmpeg into FeedError."""
    try:
        with av.open(name, format=device) as container:
            if not container.streams.video:
                raise FeedError(f'{name} has no video stream')
            yield container
    except av.FFmpegError as error:
        what = 'a webcam' if device else 'a video'
        raise FeedError(f'{name} cannot be read as {what}: {error.strerror}') from error


def _upright(frame: av.VideoFrame, reformatter: VideoReformatter) -> NDArray[np.uint8]:
    # PyAV's default reformatter is thread-local. A process forked by the supervisor would free it
    # and wait forever for its worker threads.
    rgb = np.asarray(reformatter.reformat(frame, format='rgb24').to_ndarray(), np.uint8)
    # Phones store the image in sensor orientation, along with a rotation angle.
    return np.rot90(rgb, round(frame.rotation / 90))


class VideoFile:
    """Plays the first video stream of a file; see `Source`."""

    def __init__(self, path: Path) -> None:
        # FFmpeg treats a relative name with a colon as a URL.
        self._name = str(path.absolute())
        self.streams: Sequence[SourceTopic] = [SourceTopic(str(path), IMAGE, SensorRole.IMAGE)]
        self.duration_ns: int | None = None
        with _opened(self._name) as container:
            stream = container.streams.video[0]
            self._period_ns = round(SECOND / (stream.guessed_rate or DEFAULT_FPS))
            if stream.duration and stream.time_base:
                self.duration_ns = round(stream.duration * stream.time_base * SECOND)
            elif container.duration:
                self.duration_ns = container.duration * SECOND // av.time_base
            # The duration of the container may be that of a longer audio stream.
            self._exact = bool(stream.duration) or len(container.streams) == 1

    def items(self, streams: Sequence[str]) -> Iterator[SourceMessage]:
        """See Source."""
        first_s = None
        end_ns = 0
        reformatter = VideoReformatter()
        with _opened(self._name) as container:
            for frame in container.decode(video=0):
                time_ns = end_ns
                if frame.time is not None:
                    first_s = frame.time if first_s is None else first_s
                    time_ns = round((frame.time - first_s) * SECOND)
                shown_ns = round((frame.duration or 0) * (frame.time_base or 0) * SECOND)
                end_ns = time_ns + (shown_ns or self._period_ns)
                yield SourceMessage(
                    streams[0], time_ns, image_message(_upright(frame, reformatter))
                )
        if self._exact and self.duration_ns and end_ns < self.duration_ns - MISSING_MAX_NS:
            raise FeedError(
                f'{self._name} is truncated: it ends after {end_ns / SECOND:.1f} s of '
                f'{self.duration_ns / SECOND:.1f} s'
            )


class Webcam:
    """
    Plays the newest image of a camera; see `Source`.

    :param device: FFmpeg input device that opens `name`.
    """

    def __init__(self, name: str, device: str = 'v4l2') -> None:
        self._name = name
        self._device = device
        self.streams: Sequence[SourceTopic] = [SourceTopic(name, IMAGE, SensorRole.IMAGE)]
        self.duration_ns: int | None = None
        self._changed = threading.Condition()
        self._newest: av.VideoFrame | FeedError | None = None
        with _opened(name, device):
            pass  # Report an invalid device before discovering robots.

    def items(self, streams: Sequence[str]) -> Iterator[SourceMessage]:
        """See Source."""
        # The driver queues images. A thread drains the queue, so a slow consumer gets no stale
        # ones.
        stop = threading.Event()
        thread = threading.Thread(target=self._capture, args=(stop,), name='webcam', daemon=True)
        thread.start()
        start_ns = time.monotonic_ns()
        reformatter = VideoReformatter()
        try:
            while True:
                with self._changed:
                    self._changed.wait_for(lambda: self._newest is not None, WEBCAM_TIMEOUT_S)
                    newest = self._newest
                    self._newest = None
                if newest is None:
                    raise FeedError(f'no image from {self._name} for {WEBCAM_TIMEOUT_S:g} s')
                if isinstance(newest, FeedError):
                    raise newest
                time_ns = time.monotonic_ns() - start_ns
                yield SourceMessage(
                    streams[0], time_ns, image_message(_upright(newest, reformatter))
                )
        finally:
            stop.set()
            thread.join(1.0)

    def _capture(self, stop: threading.Event) -> None:
        try:
            with _opened(self._name, self._device) as container:
                for frame in container.decode(video=0):
                    if stop.is_set():
                        return
                    self._offer(frame)
            self._offer(FeedError(f'{self._name} delivers no more images'))
        except FeedError as error:
            self._offer(error)

    def _offer(self, newest: av.VideoFrame | FeedError) -> None:
        with self._changed:
            self._newest = newest
            self._changed.notify()


def check_output(path: Path, source: Path) -> None:
    """Raise FeedError if no video can be written to this path."""
    if path.suffix.lower() not in CODECS:
        raise FeedError(f'{path}: the name of the output must end with {", ".join(CODECS)}')
    if path.exists() and path.samefile(source):
        raise FeedError(f'{path} is the source; give the output another name')
    if not path.absolute().parent.is_dir():
        raise FeedError(f'{path} cannot be written: there is no directory {path.parent}')
    # Check now, because the encoder opens the file only after many frames.
    if path.is_dir() or not os.access(path if path.exists() else path.parent, os.W_OK):
        raise FeedError(f'{path} cannot be written: it is a directory, or permission is denied')


class VideoWriter:
    """
    Writer for timestamped images. The first image creates the file and sets its size.

    :ivar frames: number of frames written.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.frames = 0
        self._stream: VideoStream | None = None
        self._pts = -1
        self._container = av.open(str(path.absolute()), 'w')

    def write(self, rgb: NDArray[np.uint8], time_ns: int) -> None:
        """Append an image [height, width, 3]; raises FeedError."""
        height, width = rgb.shape[:2]
        with self._errors():
            self._stream = self._stream or self._add_stream(width, height)
            stream = self._stream
            size = stream.codec_context.width, stream.codec_context.height
            if (width + width % 2, height + height % 2) == size:
                rgb = np.pad(rgb, ((0, height % 2), (0, width % 2), (0, 0)), 'edge')
            else:
                rgb = np.asarray(ImageOps.pad(Image.fromarray(rgb), size))
            frame = av.VideoFrame.from_ndarray(rgb, format='rgb24')
            self._pts = max(self._pts + 1, round(time_ns / SECOND / TIME_BASE))
            frame.pts = self._pts
            frame.time_base = TIME_BASE
            self._container.mux(stream.encode(frame))
        self.frames += 1

    def close(self) -> None:
        """Finish the file; raises FeedError."""
        with self._errors(), self._container:
            if self._stream is not None:
                self._container.mux(self._stream.encode(None))

    def _add_stream(self, width: int, height: int) -> VideoStream:
        stream = self._container.add_stream(CODECS[self.path.suffix.lower()])
        assert isinstance(stream, VideoStream)
        codec = stream.codec_context
        # Common players need yuv420p, which needs even sizes.
        codec.width = width + width % 2
        codec.height = height + height % 2
        codec.pix_fmt = 'yuv420p'
        codec.time_base = TIME_BASE
        codec.max_b_frames = 0  # With irregular times they spoil the duration.
        codec.options = {'crf': '20'}
        if codec.name == 'libx264':
            codec.options |= {'preset': 'veryfast'}
        return stream

    @contextmanager
    def _errors(self) -> Iterator[None]:
        try:
            yield
        except av.FFmpegError as error:
            raise FeedError(f'{self.path} cannot be written: {error.strerror}') from error
