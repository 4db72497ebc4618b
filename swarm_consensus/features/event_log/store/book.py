"""
The streams on a robot's disk: its own streams and copies of other robots' streams.

Each stream is opened on first use.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
import shutil
from typing import Protocol

from swarm_consensus.core.base.values import value
from swarm_consensus.core.storage.budget import DiskBudget
from swarm_consensus.core.storage.errors import StorageError
from swarm_consensus.core.storage.files import Files, Folder
from swarm_consensus.core.storage.folder import (
    FolderLock,
    make_folder,
    sync_folder,
    unused_path,
    validate_name,
)
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.errors import StreamError
from swarm_consensus.features.event_log.store.limits import fitted
from swarm_consensus.features.event_log.store.migrations import migrate
from swarm_consensus.features.event_log.store.stream import Stream

# Prefix of the per-writer directories that hold copies; no stream name starts with it.
COPIES = '@'
# A stream name cannot start with a dot.
LOCK_FILE = '.lock'


@value
class Key:
    """
    Swarm-wide identifier of a stream.

    :param writer: the robot that writes the stream.
    """

    writer: str
    stream: str


def key_of(name: str, robot: str) -> Key:
    """
    Parse the name of a robot's own stream or of a copy, such as '@robot_1/orders'.

    The name is also the stream's directory.
    """
    if not name.startswith(COPIES):
        return Key(robot, name)
    writer, _, stream = name.removeprefix(COPIES).partition('/')
    return Key(writer, stream)


def name_of(key: Key, robot: str) -> str:
    """Return the local name of a stream on a robot."""
    return key.stream if key.writer == robot else f'{COPIES}{key.writer}/{key.stream}'


class Shelf(Protocol):
    """Storage location of stream files. Any call may raise StreamError."""

    def files(self, key: Key, make: bool) -> Files | None:
        """Return a stream's files, or None if it has none and `make` is false."""

    def copies(self) -> list[Key]:
        """Return the keys of the stored copies of other robots' streams."""

    def remove(self, key: Key) -> None:
        """Remove the files of a stream."""

    def set_aside(self, key: Key) -> str:
        """Move a stream's files aside so that it restarts empty; return their new path."""

    def close(self) -> None:
        """Release the files for other processes."""


class Folders:
    """
    Stream directories on disk, locked by one process at a time.

    :param folder: root directory of all streams; created on demand.
    :param robot: the robot that owns the directory.
    :param recover: called once the directory is locked, before any stream is opened.
    """

    def __init__(
        self, folder: Path, robot: str, recover: Callable[[], object] = lambda: None
    ) -> None:
        self._recover = recover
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
                self._lock = self._locked()
            make_folder(folder)
        except (StorageError, OSError) as error:
            raise StreamError(str(error)) from None
        return Folder(folder)

    def _locked(self) -> FolderLock:
        lock = FolderLock(self._folder, self._robot, LOCK_FILE)
        try:
            migrate(self._folder)
            self._recover()
        except BaseException:
            lock.release()
            raise
        return lock

    def _path(self, key: Key) -> Path:
        if key.writer == self._robot:
            return self._folder / key.stream
        try:
            # These names come from other robots, so validate them.
            writer, stream = validate_name('robot', key.writer), validate_name('stream', key.stream)
        except ValueError as error:
            raise StreamError(str(error)) from None
        return self._folder / f'{COPIES}{writer}' / stream

    def copies(self) -> list[Key]:
        """Return the keys of the stored copies of other robots' streams."""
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
        """Move a stream's files aside so that it restarts empty; return their new path."""
        path = self._path(key)
        aside = unused_path(path, ASIDE)
        try:
            path.rename(aside)
            sync_folder(path.parent)
        except OSError as error:
            raise StreamError(f'{path} cannot be renamed: {error.strerror}') from error
        return str(aside)

    def close(self) -> None:
        """Release the directory lock."""
        if self._lock is not None:
            self._lock.release()
            self._lock = None


# Separator between the stream name and the number of a copy that was set aside.
ASIDE = '@'


class StreamBook:
    """
    The open streams; not thread-safe.

    :param robot: name of the local robot.
    :param settings: settings by stream name; they also apply to copies with the same name.
    :param profile: MCAP profile by stream name, for streams that have one.
    :param warn: callback for warnings.
    :param budget: of all streams; None for a shelf that is not on a disk.
    """

    def __init__(
        self,
        shelf: Shelf,
        robot: str,
        settings: Mapping[str, StreamSettings],
        profile: Mapping[str, str],
        warn: Callable[[str], object],
        budget: DiskBudget | None = None,
    ) -> None:
        self.shelf = shelf
        self.robot = robot
        self._configured = settings
        self._settings = settings
        self._budget = budget
        self._profile = profile
        self._warn = warn
        self._streams: dict[Key, Stream] = {}

    def opened(self, key: Key, now_ns: int, make: bool = True) -> Stream | None:
        """
        Return a stream, opening it if necessary.

        :param make: whether to create a missing stream; otherwise None is returned.
        :raises StreamError: the stream cannot be opened.
        """
        stream = self._streams.get(key)
        if stream is not None:
            return stream
        files = self.shelf.files(key, make)
        if files is None:
            return None
        name = name_of(key, self.robot)
        if not self._streams:
            self._fit_budget()
        settings = self._settings.get(key.stream, StreamSettings())
        stream = Stream(files, name, settings, self._profile.get(key.stream, ''), self._claim)
        for notice in stream.notices:
            self._warn(notice)
        stream.retain(now_ns)
        self._streams[key] = stream
        return stream

    def _claim(self, size_bytes: int) -> None:
        if self._budget is not None:
            self._budget.claim(size_bytes)

    def _fit_budget(self) -> None:
        """Adapt the size limits to the budget, which changes with the free space."""
        if self._budget is None:
            return
        try:
            used_bytes, bytes_max = self._budget.measure()
        except OSError as error:
            self._warn(f'the streams cannot be measured: {error}')
            return
        # If another program has filled the disk, writes are refused, and no history is deleted.
        if used_bytes <= bytes_max:
            self._settings = fitted(self._configured, bytes_max)
            for key, stream in self._streams.items():
                stream.settings = self._settings.get(key.stream, stream.settings)

    def is_usable(self, key: Key) -> bool:
        """Return whether a stream is usable; a failed one is reopened on its next use."""
        stream = self._streams.get(key)
        if stream is None or not stream.failed:
            return True
        self._let_go(key)
        return False

    def remove(self, key: Key) -> None:
        """
        Remove a stream.

        :raises StreamError: its files could not be removed.
        """
        self._let_go(key)
        self.shelf.remove(key)

    def set_aside(self, key: Key) -> str:
        """
        Move a stream's files aside so that it restarts empty; return their new path.

        :raises StreamError: the files cannot be renamed.
        """
        self._let_go(key)
        return self.shelf.set_aside(key)

    def _let_go(self, key: Key) -> None:
        stream = self._streams.pop(key, None)
        if stream is not None:
            with suppress(StreamError):
                stream.close()

    def retain(self, now_ns: int, complain: Callable[[str, str], object]) -> None:
        """Remove expired records; call `complain(stream, message)` on errors."""
        self._fit_budget()
        for key, stream in self._streams.items():
            try:
                stream.retain(now_ns)
            except StreamError as error:
                complain(key.stream, str(error))

    def close(self, complain: Callable[[str, str], object]) -> None:
        """Close all streams; call `complain(stream, message)` on errors."""
        for key, stream in self._streams.items():
            try:
                stream.close()
            except StreamError as error:
                complain(key.stream, str(error))
        self._streams.clear()
        self.shelf.close()
