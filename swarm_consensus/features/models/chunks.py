"""
Storage for model chunks: a port, with in-memory and directory implementations.

Chunks are content-addressed, so a damaged or torn one is detected on read, removed and fetched
again. Nothing is synced to disk, since peers can supply lost chunks. All methods are thread-safe.
"""

from __future__ import annotations

from collections.abc import Collection
import os
from pathlib import Path
import threading
import time
from typing import Protocol

from swarm_consensus.core.base.blobs import CHUNK_BYTES, HASH_BYTES, chunk_hash
from swarm_consensus.core.storage.budget import DiskBudget
from swarm_consensus.core.storage.files import UNFINISHED, atomic_write

# Younger chunks are never collected, because their model may not be known yet.
YOUNG_S = 120.0


class Chunks(Protocol):
    """The chunks that one robot holds."""

    def held(self, chunk: bytes) -> bool:
        """Return whether the chunk with this hash is stored."""

    def read(self, chunk: bytes) -> bytes | None:
        """Return a verified chunk, or None if it is missing or corrupt."""

    def keep(self, chunk: bytes, data: bytes) -> bool:
        """Store a chunk; return False if there is no space."""

    def collect(self, used: Collection[bytes]) -> int:
        """Remove all chunks that are neither used nor recent, and return how many."""


class MemoryChunks:
    """Chunks in memory."""

    def __init__(self) -> None:
        self._chunks: dict[bytes, bytes] = {}

    def held(self, chunk: bytes) -> bool:
        return chunk in self._chunks

    def read(self, chunk: bytes) -> bytes | None:
        return self._chunks.get(chunk)

    def keep(self, chunk: bytes, data: bytes) -> bool:
        self._chunks[chunk] = data
        return True

    def collect(self, used: Collection[bytes]) -> int:
        gone = [chunk for chunk in self._chunks if chunk not in used]
        for chunk in gone:
            del self._chunks[chunk]
        return len(gone)


class FolderChunks:
    """
    Chunks stored as files in a directory, which is created if missing.

    :param bytes_max: maximum total size of the chunks.
    :param budget: asked before each write.
    :raises OSError: the directory cannot be created or read.
    """

    def __init__(self, folder: Path, bytes_max: int, budget: DiskBudget) -> None:
        self._budget = budget
        self._folder = folder
        self._bytes_max = bytes_max
        self._lock = threading.Lock()
        # By the first byte of the hash, so that a long `collect` does not block `keep`.
        self._file_locks = [threading.Lock() for _ in range(256)]
        self._sizes: dict[bytes, int] = {}
        self._came: dict[bytes, float] = {}
        folder.mkdir(parents=True, exist_ok=True)
        # There may be 50,000 chunks, for which pathlib is several times slower.
        with os.scandir(folder) as entries:
            for entry in entries:
                try:
                    chunk = bytes.fromhex(entry.name)
                except ValueError:
                    chunk = b''
                if len(chunk) == HASH_BYTES:
                    self._sizes[chunk] = entry.stat().st_size
                elif entry.name.endswith(UNFINISHED):
                    # Left over from a write interrupted by a power failure.
                    os.unlink(entry)
        self._bytes = sum(self._sizes.values())

    def held(self, chunk: bytes) -> bool:
        return chunk in self._sizes

    def read(self, chunk: bytes) -> bytes | None:
        if chunk not in self._sizes:
            return None
        try:
            with self._path(chunk).open('rb') as file:
                data = file.read(CHUNK_BYTES + 1)
        except FileNotFoundError:
            data = b''
        if chunk == chunk_hash(data, leaf=True) or chunk == chunk_hash(data, leaf=False):
            return data
        self.remove(chunk)
        return None

    def keep(self, chunk: bytes, data: bytes) -> bool:
        with self._file_locks[chunk[0]], self._lock:
            if chunk in self._sizes:
                return True
            if self._bytes + len(data) > self._bytes_max:
                return False
            try:
                self._budget.claim(len(data))
                with atomic_write(self._path(chunk), durable=False) as file:
                    file.write(data)
            except OSError:
                # For example a full disk; the caller reports that the chunk was not stored.
                return False
            self._sizes[chunk] = len(data)
            self._bytes += len(data)
            self._came[chunk] = time.monotonic()
            return True

    def collect(self, used: Collection[bytes]) -> int:
        now = time.monotonic()
        with self._lock:
            self._came = {chunk: came for chunk, came in self._came.items() if now - came < YOUNG_S}
            gone = [chunk for chunk in self._sizes if chunk not in used and chunk not in self._came]
        for chunk in gone:
            self.remove(chunk)
        return len(gone)

    def sizes(self) -> dict[bytes, int]:
        """Return the size of each chunk."""
        with self._lock:
            return dict(self._sizes)

    def remove(self, chunk: bytes) -> None:
        """Remove a chunk, if it is stored."""
        with self._file_locks[chunk[0]]:
            with self._lock:
                self._bytes -= self._sizes.pop(chunk, 0)
            self._path(chunk).unlink(missing_ok=True)

    def _path(self, chunk: bytes) -> Path:
        return self._folder / chunk.hex()
