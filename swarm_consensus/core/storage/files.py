"""A directory of files, with explicit durability guarantees."""

from __future__ import annotations

from contextlib import suppress
import os
from pathlib import Path
from typing import Protocol

from swarm_consensus.core.storage.folder import sync_folder

# Suffix of a temporary file before it is renamed.
UNFINISHED = '.new'


class Files(Protocol):
    """
    Files of one directory; not thread-safe. Any call may raise OSError.

    Only the effects of `create` and `remove`, and synced writes, survive a power failure.
    """

    def names(self) -> list[str]:
        """Return the names of all files, sorted."""

    def size(self, name: str) -> int:
        """Return the size of a file in bytes."""

    def read(self, name: str, at: int = 0, size: int = -1) -> bytes:
        """Read `size` bytes from position `at`; by default, read to the end."""

    def create(self, name: str, data: bytes) -> None:
        """Create or replace a file atomically and durably."""

    def write(self, name: str, at: int, data: bytes | bytearray) -> None:
        """Write data at a position and truncate the file after it."""

    def sync(self, name: str) -> None:
        """Flush a file's writes to disk."""

    def remove(self, name: str) -> None:
        """Remove a file, durably."""

    def close(self) -> None:
        """Close any open files."""


class Folder:
    """
    A directory on disk.

    :param path: an existing directory.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        # The file being written stays open between writes.
        self._name = ''
        self._descriptor = -1

    def names(self) -> list[str]:
        """Return the names of all files, sorted."""
        return sorted(os.listdir(self.path))

    def size(self, name: str) -> int:
        """Return the size of a file in bytes."""
        return (self.path / name).stat().st_size

    def read(self, name: str, at: int = 0, size: int = -1) -> bytes:
        """Read bytes from position `at`."""
        with open(self.path / name, 'rb', buffering=0) as file:
            if size < 0:
                size = max(0, os.fstat(file.fileno()).st_size - at)
            parts = []
            while size > 0 and (part := os.pread(file.fileno(), size, at)):
                parts.append(part)
                at = at + len(part)
                size = size - len(part)
            return parts[0] if len(parts) == 1 else b''.join(parts)

    def create(self, name: str, data: bytes) -> None:
        """Write a temporary file and rename it."""
        unfinished = self.path / (name + UNFINISHED)
        try:
            with open(unfinished, 'wb', buffering=0) as file:
                write_at(file.fileno(), data, 0)
                os.fsync(file.fileno())
            os.replace(unfinished, self.path / name)
        except OSError:
            with suppress(OSError):
                unfinished.unlink()
            raise
        if name == self._name:
            self.close()
        sync_folder(self.path)

    def write(self, name: str, at: int, data: bytes | bytearray) -> None:
        """Overwrite a file from position `at`."""
        descriptor = self._open(name)
        if os.fstat(descriptor).st_size > at + len(data):
            os.ftruncate(descriptor, at)
        write_at(descriptor, data, at)

    def sync(self, name: str) -> None:
        """Flush a file's writes to disk."""
        os.fdatasync(self._open(name))

    def remove(self, name: str) -> None:
        """Remove a file."""
        if name == self._name:
            self.close()
        os.unlink(self.path / name)
        sync_folder(self.path)

    def close(self) -> None:
        """Close the most recently written file."""
        if self._descriptor >= 0:
            os.close(self._descriptor)
        self._name = ''
        self._descriptor = -1

    def _open(self, name: str) -> int:
        if name != self._name:
            self.close()
            self._descriptor = os.open(self.path / name, os.O_RDWR | os.O_CLOEXEC)
            self._name = name
        return self._descriptor


def sync_file(path: Path) -> None:
    """Flush a file's writes to disk."""
    with path.open('rb', buffering=0) as file:
        os.fdatasync(file.fileno())


def write_at(descriptor: int, data: bytes | bytearray, at: int) -> None:
    """Write all of `data` at a position."""
    left = memoryview(data)
    while left:
        written = os.pwrite(descriptor, left, at)
        left = left[written:]
        at = at + written
