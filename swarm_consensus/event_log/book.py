"""
The streams on the disk of a robot: those that it writes, and copies of those that others write.

Each is opened when it is first used.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
import shutil
from typing import Protocol

from swarm_consensus.event_log.errors import StreamError
from swarm_consensus.event_log.files import Files, Folder
from swarm_consensus.event_log.stream import Stream
from swarm_consensus.protocols.event_log.records import StreamSettings
from swarm_consensus.protocols.values import value
from swarm_consensus.storage.errors import StorageError
from swarm_consensus.storage.folder import (
    FolderLock,
    make_folder,
    sync_folder,
    unused,
    validate_name,
)

# No stream has a name that begins so: in these folders are copies, by who writes them.
COPIES = '@'
# A stream name cannot begin with a dot. Release 0.2.0 used a name that a stream can have.
LOCK_FILE, OLD_LOCK_FILE = '.lock', 'lock'


@value
class Key:
    """
    Names a stream in the whole swarm.

    :param writer: the robot that writes it.
    """

    writer: str
    stream: str


def key_of(name: str, robot: str) -> Key:
    """
    Return what a name means to a robot: a stream of its own, or a copy, as '@robot_1/orders'.

    The names are those of their folders.
    """
    if not name.startswith(COPIES):
        return Key(robot, name)
    writer, _, stream = name.removeprefix(COPIES).partition('/')
    return Key(writer, stream)


def name_of(key: Key, robot: str) -> str:
    """Return the name that a robot has for a stream."""
    return key.stream if key.writer == robot else f'{COPIES}{key.writer}/{key.stream}'


class Shelf(Protocol):
    """Where the files of streams are. Each call may raise StreamError."""

    def files(self, key: Key, make: bool) -> Files | None:
        """Return the files of a stream; None: it has none, and none are to be made."""

    def copies(self) -> list[Key]:
        """Return the streams of other robots that have files."""

    def remove(self, key: Key) -> None:
        """Remove the files of a stream."""

    def set_aside(self, key: Key) -> str:
        """Have a stream begin anew; returns where its files are now."""

    def close(self) -> None:
        """Let others have the files."""


class Folders:
    """
    Folders on the disk, for one process at a time.

    :param folder: of all streams; made when it is needed.
    :param robot: whose it is.
    """

    def __init__(self, folder: Path, robot: str) -> None:
        self._folder = folder
        self._robot = robot
        self._lock: FolderLock | None = None

    def files(self, key: Key, make: bool) -> Files | None:
        """Return the files of a stream."""
        folder = self._path(key)
        if not make and not folder.is_dir():
            return None
        try:
            if self._lock is None:
                make_folder(self._folder)
                self._lock = FolderLock(self._folder, self._robot, LOCK_FILE)
            if folder == self._folder / OLD_LOCK_FILE and folder.is_file():
                folder.unlink()
            make_folder(folder)
        except (StorageError, OSError) as error:
            raise StreamError(str(error)) from None
        return Folder(folder)

    def _path(self, key: Key) -> Path:
        if key.writer == self._robot:
            return self._folder / key.stream
        try:
            # They come from other robots.
            writer, stream = validate_name('robot', key.writer), validate_name('stream', key.stream)
        except ValueError as error:
            raise StreamError(str(error)) from None
        return self._folder / f'{COPIES}{writer}' / stream

    def copies(self) -> list[Key]:
        """Return the streams of other robots that have files."""
        return [
            Key(path.parent.name.removeprefix(COPIES), path.name)
            for path in sorted(self._folder.glob(f'{COPIES}*/*'))
            if path.is_dir() and ASIDE not in path.name
        ]

    def remove(self, key: Key) -> None:
        """Remove the files of a stream."""
        path = self._path(key)
        try:
            shutil.rmtree(path)
            sync_folder(path.parent)
        except OSError as error:
            raise StreamError(f'{path} cannot be removed: {error.strerror}') from error

    def set_aside(self, key: Key) -> str:
        """Have a stream begin anew; returns where its files are now."""
        path = self._path(key)
        aside = unused(path, ASIDE)
        try:
            path.rename(aside)
            sync_folder(path.parent)
        except OSError as error:
            raise StreamError(f'{path} cannot be renamed: {error.strerror}') from error
        return str(aside)

    def close(self) -> None:
        """Let other processes have the folder."""
        if self._lock is not None:
            self._lock.release()
            self._lock = None


# Between the name of a stream and the number of a copy that was set aside.
ASIDE = '@'


class StreamBook:
    """
    The streams that are open; one caller at a time.

    :param robot: who writes those that are its own.
    :param settings: of each stream, by its name; copies of others have those of the same name.
    :param profile: those of MCAP, by the names of the streams that have one.
    :param warn: told what people should know.
    """

    def __init__(
        self,
        shelf: Shelf,
        robot: str,
        settings: Mapping[str, StreamSettings],
        profile: Mapping[str, str],
        warn: Callable[[str], object],
    ) -> None:
        self.shelf = shelf
        self.robot = robot
        self._settings = settings
        self._profile = profile
        self._warn = warn
        self._streams: dict[Key, Stream] = {}

    def opened(self, key: Key, now_ns: int, make: bool = True) -> Stream | None:
        """
        Return a stream.

        :param make: have it begin where it is not there yet; else that is None.
        :raises StreamError: it cannot be opened.
        """
        stream = self._streams.get(key)
        if stream is not None:
            return stream
        files = self.shelf.files(key, make)
        if files is None:
            return None
        name = name_of(key, self.robot)
        settings = self._settings.get(key.stream, StreamSettings())
        stream = Stream(files, name, settings, self._profile.get(key.stream, ''))
        for notice in stream.notices:
            self._warn(notice)
        stream.retain(now_ns)
        self._streams[key] = stream
        return stream

    def is_usable(self, key: Key) -> bool:
        """Return whether a stream can go on; else it is opened again when it is next used."""
        stream = self._streams.get(key)
        if stream is None or not stream.failed:
            return True
        self._let_go(key)
        return False

    def remove(self, key: Key) -> None:
        """
        Remove a stream.

        :raises StreamError: its files are still there.
        """
        self._let_go(key)
        self.shelf.remove(key)

    def set_aside(self, key: Key) -> str:
        """
        Have a stream begin anew; returns where its files are now.

        :raises StreamError: they cannot be renamed.
        """
        self._let_go(key)
        return self.shelf.set_aside(key)

    def _let_go(self, key: Key) -> None:
        stream = self._streams.pop(key, None)
        if stream is not None:
            with suppress(StreamError):
                stream.close()

    def retain(self, now_ns: int, complain: Callable[[str, str], object]) -> None:
        """Remove what has become too old; `complain` is told streams, and what is wrong."""
        for key, stream in self._streams.items():
            try:
                stream.retain(now_ns)
            except StreamError as error:
                complain(key.stream, str(error))

    def close(self, complain: Callable[[str, str], object]) -> None:
        """Close all streams; `complain` as in `retain`."""
        for key, stream in self._streams.items():
            try:
                stream.close()
            except StreamError as error:
                complain(key.stream, str(error))
        self._streams.clear()
        self.shelf.close()
