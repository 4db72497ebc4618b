"""
One sync for the small writes of all streams.

A chunk is written to its segment without a sync, and a copy goes into a journal that the streams
share. After a power failure, the copies repair the segments. That is safe only while a chunk stays
where it was written, so compacted and replicated streams do not use the journal.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
import zlib

import msgspec

from swarm_consensus.core.storage.files import Folder, sync_file
from swarm_consensus.core.storage.journal import BLOCK_DATA_BYTES, Journal, read_journal
from swarm_consensus.features.event_log.protocol.mcap import END
from swarm_consensus.features.event_log.store.errors import StreamError

# A stream name cannot start with a dot.
JOURNAL_FILE = '.journal'
_BLOCKS = 256
# A larger chunk costs less with a sync of its own than with a copy.
_CHUNK_BYTES_MAX = 2 * BLOCK_DATA_BYTES
# Stream, segment, position and chunk.
_Write = tuple[str, str, int, bytes]


class StreamJournal:
    """
    The journal of a robot's streams; not thread-safe. The file exists only while it is needed.

    :param folder: root directory of all streams.
    :param warn: callback for warnings.
    """

    def __init__(self, folder: Path, warn: Callable[[str], object]) -> None:
        self._path = folder / JOURNAL_FILE
        self._warn = warn
        self._journal: Journal | None = None
        self._pending: list[_Write] = []
        self._unsynced: set[Path] = set()
        self._failed = False

    def recover(self) -> None:
        """
        Repair the segments after a crash; the streams must be locked and not yet open.

        :raises OSError: a file cannot be read or written; the journal is kept.
        """
        if not self._path.exists():
            return
        if (damaged_at := read_journal(self._path).damaged_at) is not None:
            self._warn(
                f'{self._path} is damaged at offset {damaged_at}: streams may lack records from '
                'the last minute before a power failure'
            )
        for path, writes in _writes_by_segment(self._path.parent).items():
            if (data := _repaired(path, writes)) is None:
                # After a killed process, the chunks may be only in the page cache.
                sync_file(path)
            else:
                Folder(path.parent).create(path.name, data)
        Folder(self._path.parent).remove(JOURNAL_FILE)

    def take(self, stream: str, segment: str, at: int, chunk: memoryview) -> bool:
        """Return whether the next `flush` makes a written chunk durable; if not, sync it."""
        if self._failed or len(chunk) > _CHUNK_BYTES_MAX:
            return False
        self._pending.append((stream, segment, at, bytes(chunk)))
        self._unsynced.add(self._path.parent / stream / segment)
        return True

    def flush(self) -> None:
        """Make the chunks from `take` durable, or warn."""
        if not self._pending:
            return
        record, self._pending = zlib.compress(msgspec.msgpack.encode(self._pending), 1), []
        try:
            self._journal = self._journal or Journal(self._path, _BLOCKS)
            if self._journal.append(record):
                return
        except OSError as error:
            self._fail(self._path, error)
        self._sync_segments()

    def close(self) -> None:
        """Sync the segments and remove the journal."""
        self._sync_segments()
        journal, self._journal = self._journal, None
        if journal is None:
            return
        journal.close()
        if not self._unsynced:
            try:
                self._path.unlink()
            except OSError as error:
                self._fail(self._path, error)

    def _sync_segments(self) -> None:
        """Make the journal's records unnecessary; a segment that fails stays in `_unsynced`."""
        for path in sorted(self._unsynced):
            try:
                sync_file(path)
            except FileNotFoundError:
                pass  # removed by retention
            except OSError as error:
                self._fail(path, error)
                continue
            self._unsynced.remove(path)
        if self._journal is not None and not self._unsynced:
            self._journal.restart()

    def _fail(self, path: Path, error: OSError) -> None:
        self._failed = True
        self._warn(f'{path}: {error.strerror}; each stream is now synced on its own')


class RecoveredFolder(Folder):
    """
    A stream's directory for reading, as it will be after the robot's next boot.

    :raises StreamError: the journal or a segment cannot be read.
    """

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        try:
            self._segments = {
                segment.name: data
                for segment, writes in _writes_by_segment(path.parent).items()
                if segment.parent == path and (data := _repaired(segment, writes)) is not None
            }
        except OSError as error:
            raise StreamError(f'{error.filename} cannot be read: {error.strerror}') from error

    def size(self, name: str) -> int:
        """Return the size of a file in bytes."""
        return len(self._segments[name]) if name in self._segments else super().size(name)

    def read(self, name: str, at: int = 0, size: int = -1) -> bytes:
        """Read bytes from position `at`."""
        if name not in self._segments:
            return super().read(name, at, size)
        return self._segments[name][at : None if size < 0 else at + size]


def _writes_by_segment(folder: Path) -> dict[Path, list[tuple[int, bytes]]]:
    """Return the positions and chunks in a directory's journal, for the segments that exist."""
    try:
        records = read_journal(folder / JOURNAL_FILE).records
    except FileNotFoundError:
        return {}
    found: dict[Path, list[tuple[int, bytes]]] = {}
    for record in records:
        writes = msgspec.msgpack.decode(zlib.decompress(record), type=list[_Write])
        for stream, segment, at, chunk in writes:
            found.setdefault(folder / stream / segment, []).append((at, chunk))
    return {path: writes for path, writes in found.items() if path.exists()}


def _repaired(segment: Path, writes: list[tuple[int, bytes]]) -> bytes | None:
    """Return the content of a segment with these chunks, or None if it has them already."""
    stored = segment.read_bytes()
    data = bytearray(stored)
    for at, chunk in writes:
        end = at + len(chunk)
        if len(data) > end + len(END):
            # Later chunks may have been synced and acknowledged, so they stay.
            data[at:end] = chunk
        else:
            data = data[:at].ljust(at, b'\0') + chunk + END
    return None if data == stored else bytes(data)
