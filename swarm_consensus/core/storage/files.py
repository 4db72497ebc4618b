"""A directory of files, with explicit durability guarantees."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
import os
from pathlib import Path
import secrets
from typing import BinaryIO, Protocol

from swarm_consensus.core.storage.folder import sync_folder

# Suffix of a temporary file before it is renamed.
UNFINISHED = '.part'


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
        if name == self._name:
            self.close()
        with atomic_write(self.path / name) as file:
            file.write(data)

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


@contextmanager
def atomic_write(
    path: Path, *, mode: int | None = None, durable: bool = True, shared: bool = False
) -> Iterator[BinaryIO]:
    """
    Yield a temporary file that replaces `path` if the block succeeds, and is removed otherwise.

    :param mode: exact permissions, set before any content is written; by default the umask decides.
    :param durable: whether the new file survives a power failure after the block.
    :param shared: whether other writers use the directory, so that the temporary name must be
        unique. Otherwise it is fixed, and the next write removes a file that a crash left.
    """
    unique = f'.{secrets.token_hex(4)}' if shared else ''
    unfinished = path.with_name(f'{path.name}{unique}{UNFINISHED}')

    def create(name: str, flags: int) -> int:
        return os.open(name, flags, 0o666 if mode is None else mode)

    unfinished.unlink(missing_ok=True)
    try:
        with open(unfinished, 'x+b', opener=create) as file:
            if mode is not None:
                # FAT has no permissions. Elsewhere, this only adds what the umask removed.
                with suppress(PermissionError):
                    os.fchmod(file.fileno(), mode)
            yield file
            if durable:
                file.flush()
                os.fsync(file.fileno())
        os.replace(unfinished, path)
    except BaseException:
        with suppress(OSError):
            unfinished.unlink()
        raise
    if durable:
        sync_folder(path.parent)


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
