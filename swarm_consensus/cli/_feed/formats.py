"""Detects and opens sources: recordings, videos, image directories and webcams."""

from __future__ import annotations

from enum import Enum
from importlib.util import find_spec
from pathlib import Path

from swarm_consensus.cli._feed.signatures import is_ros1_bag, is_rosbag2
from swarm_consensus.cli._feed.source import FeedError, FeedSource
from swarm_consensus.core.ros.processes.installation import install_command

IMAGE_SUFFIXES = ('.bmp', '.jpeg', '.jpg', '.pgm', '.png', '.ppm', '.tif', '.tiff', '.webp')
RECORDING_SUFFIXES = ('.db3', '.db3.zstd', '.mcap', '.mcap.zstd')
VIDEO_SUFFIXES = ('.avi', '.m4v', '.mkv', '.mov', '.mp4', '.mpeg', '.mpg', '.ts', '.webm')


class Format(Enum):
    """The kinds of sources."""

    RECORDING = 'a ROS recording'
    VIDEO = 'a video'
    IMAGES = 'an image or a directory of images'
    WEBCAM = 'a webcam'


def format_of(path: Path) -> Format | None:
    """Guess the format from a path's name or contents; return None if it is unknown."""
    if path.is_char_device():
        return Format.WEBCAM
    if is_rosbag2(path):
        return Format.RECORDING
    if image_files(path):
        return Format.IMAGES
    # A damaged or compressed recording is known only by its name.
    is_named = path.name.lower().endswith(RECORDING_SUFFIXES) and not path.is_dir()
    if is_named or (path / 'metadata.yaml').is_file():
        return Format.RECORDING
    return Format.VIDEO if path.suffix.lower() in VIDEO_SUFFIXES else None


def image_files(path: Path) -> list[Path]:
    """Return the images in a directory, or the path itself if it is an image."""
    return [
        each
        for each in (path.iterdir() if path.is_dir() else [path])
        if each.suffix.lower() in IMAGE_SUFFIXES and not each.name.startswith('.')
    ]


def require(module: str, purpose: str) -> None:
    """Raise FeedError if a module of the `feed` extra is not installed."""
    if find_spec(module) is None:
        command = install_command('av', 'mcap')
        raise FeedError(f'{purpose} needs {module}, of the extra `feed`: {command}')


def open_source(path: Path, fps: float) -> FeedSource:
    """
    Open a source.

    :param fps: frame rate of a directory of images.
    :raises FeedError: the source is missing or damaged, or its library is not installed.
    """
    try:
        found = format_of(path)
        is_ros1 = is_ros1_bag(path)
    except OSError as error:
        raise FeedError(f'{path} cannot be read: {error.strerror}') from error
    if not path.exists():
        raise FeedError(f'{path}: no such file or directory')
    if is_ros1:
        raise FeedError(
            f'{path} is a ROS 1 bag; convert it first: rosbags-convert --src {path} --dst DIRECTORY'
            + ('' if find_spec('rosbags') else f', after {install_command("rosbags")}')
        )
    if found is Format.RECORDING or (path.suffix.lower() == '.bag' and path.is_file()):
        require('mcap', 'reading a recording')
        from swarm_consensus.cli._feed.recording import Recording

        return Recording(path)
    if found is Format.IMAGES:
        from swarm_consensus.cli._feed.images import ImageFiles

        return ImageFiles(path, image_files(path), fps)
    if path.is_dir():
        raise FeedError(
            f'{path} has neither images nor the metadata.yaml of a rosbag2; to play an .mcap or '
            '.db3 file in it, name that file'
        )
    require('av', 'reading a video')
    from swarm_consensus.cli._feed.video import VideoFile, Webcam

    # FFmpeg reads many more formats than VIDEO_SUFFIXES lists.
    return Webcam(str(path)) if found is Format.WEBCAM else VideoFile(path)
