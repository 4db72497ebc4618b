"""
A file that makes a small write durable at the cost of one page.

A database or a growing file needs several pages for each sync. Its owner therefore appends small
writes to a journal, moves them to their final place in bulk, and then restarts the journal.

The file has a fixed size, so a sync changes no metadata. Each record has its own blocks, so a torn
write cannot harm an earlier record. A restart writes nothing: it raises the generation, and only
the blocks of the newest generation count.
"""

from __future__ import annotations

import os
from pathlib import Path
import struct
import zlib

from swarm_consensus.core.base.values import value
from swarm_consensus.core.storage.files import Folder, write_at

BLOCK_BYTES = 4096
# A larger record saves too little to justify writing its data twice.
_RECORD_BLOCKS_MAX = 4
_CHECKSUM = struct.Struct('<I')
# Generation, and the record's first block, size and checksum.
_HEAD = struct.Struct('<QIII')
_DATA_AT = _CHECKSUM.size + _HEAD.size
BLOCK_DATA_BYTES = BLOCK_BYTES - _DATA_AT


@value
class JournalContents:
    """
    The newest generation in a journal.

    :param generation: 0 if no block is intact.
    :param records: the intact records, oldest first.
    :param damaged_at: offset of the first synced record that is unreadable, or None. Damage to the
        last record cannot be told from a torn write.
    """

    generation: int
    records: tuple[bytes, ...]
    damaged_at: int | None


def read_journal(path: Path) -> JournalContents:
    """
    Return the contents of a journal.

    :raises OSError: the file is missing or cannot be read.
    """
    data = path.read_bytes()
    # The parts of each record, by its head.
    parts: dict[tuple[int, ...], list[bytes]] = {}
    for number in range(len(data) // BLOCK_BYTES):
        block = data[number * BLOCK_BYTES : (number + 1) * BLOCK_BYTES]
        if block[: _CHECKSUM.size] == _checksum(number, block[_CHECKSUM.size :]):
            parts.setdefault(_HEAD.unpack_from(block, _CHECKSUM.size), []).append(block[_DATA_AT:])
    newest = max([head[0] for head in parts], default=0)
    records = []
    end = 0
    damaged_at = None
    for (generation, first, size, checksum), found in parts.items():
        if generation != newest:
            continue
        # Each record is synced before the next is written.
        if first > end and damaged_at is None:
            damaged_at = end * BLOCK_BYTES
        record = b''.join(found)[:size]
        if len(record) == size and zlib.crc32(record) == checksum:
            records.append(record)
            end = first + len(found)
    return JournalContents(newest, tuple(records), damaged_at)


def drop_cached_pages(descriptor: int) -> None:
    """Evict a synced file from the page cache, which may hold it in units larger than a page."""
    # A small write would mark a whole unit as dirty.
    os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)


class Journal:
    """
    An empty journal, open for writing; its first record invalidates those already in the file.

    :param path: the file; created if it is missing.
    :param blocks: size of the file.
    :raises OSError: the file cannot be created or read.
    :ivar generation: number of the current generation.
    """

    def __init__(self, path: Path, blocks: int) -> None:
        if not path.exists() or path.stat().st_size != blocks * BLOCK_BYTES:
            Folder(path.parent).create(path.name, bytes(blocks * BLOCK_BYTES))
        self.generation = read_journal(path).generation + 1
        self._blocks = blocks
        self._next = 0
        self._descriptor = os.open(path, os.O_WRONLY | os.O_CLOEXEC)
        drop_cached_pages(self._descriptor)

    def append(self, record: bytes) -> bool:
        """
        Make a record durable; return False if it is too large or the journal is full.

        :param record: at least one byte.
        :raises OSError: the disk failed; the record may have been written.
        """
        first = self._next
        starts = range(0, len(record), BLOCK_DATA_BYTES)
        if len(starts) > min(_RECORD_BLOCKS_MAX, self._blocks - first):
            return False
        head = _HEAD.pack(self.generation, first, len(record), zlib.crc32(record))
        parts = []
        for number, at in enumerate(starts, first):
            body = head + record[at : at + BLOCK_DATA_BYTES].ljust(BLOCK_DATA_BYTES, b'\0')
            parts += [_checksum(number, body), body]
        write_at(self._descriptor, b''.join(parts), first * BLOCK_BYTES)
        os.fdatasync(self._descriptor)
        self._next += len(starts)
        return True

    def restart(self) -> None:
        """Begin the next generation; all records must be durable elsewhere."""
        self.generation += 1
        self._next = 0

    def close(self) -> None:
        """Close the file; call it only once."""
        os.close(self._descriptor)


def _checksum(number: int, body: bytes) -> bytes:
    # The block number detects a write that went to the wrong place.
    return _CHECKSUM.pack(zlib.crc32(body, number))
