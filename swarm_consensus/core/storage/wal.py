"""
Validation of SQLite's write-ahead log before SQLite opens it.

SQLite accepts frames up to the first bad checksum and silently ignores the rest. That is correct
for a torn tail, the last transaction before a power failure. After disk corruption, however, it
would drop synced and acknowledged transactions, possibly including a vote. Each transaction is
synced before the next is written, so a bad frame with two commits of the same log in or after it is
damage; with one commit it is indistinguishable from a torn last transaction. A commit is hidden if
its own frame header is bad. In that case page numbers decide: a transaction writes each page once,
so a page that occurs twice before the last commit implies two transactions.

The format is https://www.sqlite.org/fileformat2.html#the_write_ahead_log.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from pathlib import Path
import struct

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.values import value
from swarm_consensus.core.storage.errors import StorageDamaged

HEADER_BYTES = 32
FRAME_HEADER_BYTES = 24
_MAGIC = 0x377F0682
_HEADER = struct.Struct('>8I')  # magic, format, page bytes, checkpoint, 2 salts, 2 checksums
_FRAME = struct.Struct('>6I')  # page, pages after commit or 0, 2 salts, 2 checksums
_WORD_MASK = 0xFFFFFFFF


@value
class _Frame:
    offset: int
    page: int
    commits: bool
    intact: bool


def check_wal(database: Path) -> None:
    """
    Check that no synced transaction in a closed database's write-ahead log is damaged.

    A log that is missing, empty or all zeros (preallocated) holds no transaction.

    :param database: the database file; its log has the same name with the suffix '-wal'.
    :raises StorageDamaged: the log is damaged; the message gives the offset of the first bad frame.
    :raises OSError: the log cannot be read.
    """
    path = database.with_name(database.name + '-wal')
    try:
        data = path.read_bytes()
    except FileNotFoundError:
        return
    if not data.strip(b'\0'):
        return
    if not database.exists() or not database.stat().st_size:
        raise StorageDamaged(
            database, 'offset 0', f'the file is empty or missing, but {path} is not'
        )
    if len(data) < HEADER_BYTES or not _header_intact(data):
        raise StorageDamaged(path, 'offset 0', 'the header of the write-ahead log is unreadable')
    bad: _Frame | None = None
    commits = 0
    # Pages since the last readable commit. Frames after the next commit may be left over from an
    # aborted transaction, and are ignored.
    pages: set[int] = set()
    twice = False
    for frame in _frames(data):
        if bad is None and not frame.intact:
            bad = frame
        if bad is not None:
            commits += frame.commits
        if bad is None and frame.commits:
            pages.clear()
        elif not commits:
            # A commit frame may repeat a page: SQLite may spill it early to free memory, and then
            # rewrites the last page.
            twice = twice or frame.page in pages
            if frame.page:
                pages.add(frame.page)
    if bad is not None and (commits > 1 or (commits and twice)):
        raise StorageDamaged(
            path,
            f'offset {bad.offset}',
            f'{max(commits, 2)} synced transactions can no longer be read',
        )


def merge_wal(database: Path) -> bytes:
    """
    Return the bytes of a closed database merged with its log's readable transactions.

    The result is not validated and may be damaged. It is no longer in write-ahead mode.

    :raises OSError: the database cannot be read.
    """
    image = bytearray(database.read_bytes())
    path = database.with_name(database.name + '-wal')
    data = path.read_bytes() if path.exists() else b''
    if len(data) >= HEADER_BYTES and _header_intact(data):
        page_bytes = _HEADER.unpack_from(data)[2]
        pending: list[int] = []
        for frame in _frames(data):
            if not frame.intact:
                break
            pending.append(frame.offset)
            if frame.commits:
                for offset in pending:
                    start = (_FRAME.unpack_from(data, offset)[0] - 1) * page_bytes
                    body = offset + FRAME_HEADER_BYTES
                    image.extend(bytes(max(0, start + page_bytes - len(image))))
                    image[start : start + page_bytes] = data[body : body + page_bytes]
                pending.clear()
    image[18:20] = b'\x01\x01'  # write and read versions: rollback journal
    return bytes(image)


def _header_intact(data: bytes) -> bool:
    magic, _, page_bytes, _, _, _, sum_0, sum_1 = _HEADER.unpack_from(data)
    if magic & ~1 != _MAGIC or page_bytes < 512 or page_bytes & (page_bytes - 1):
        return False
    return _checksum(data[:24], _byte_order(magic), 0, 0) == (sum_0, sum_1)


def _byte_order(magic: int) -> str:
    return '>' if magic & 1 else '<'


def _frames(data: bytes) -> Iterator[_Frame]:
    """Yield the frames that claim to belong to this log, and every frame that is not intact."""
    magic, _, page_bytes, _, *salts, sum_0, sum_1 = _HEADER.unpack_from(data)
    order = _byte_order(magic)
    size = FRAME_HEADER_BYTES + page_bytes
    intact = True
    for offset in range(HEADER_BYTES, len(data) - size + 1, size):
        page, pages, salt_0, salt_1, check_0, check_1 = _FRAME.unpack_from(data, offset)
        ours = page > 0 and [salt_0, salt_1] == salts
        if intact and ours:
            body = data[offset + FRAME_HEADER_BYTES : offset + size]
            sum_0, sum_1 = _checksum(data[offset : offset + 8], order, sum_0, sum_1)
            sum_0, sum_1 = _checksum(body, order, sum_0, sum_1)
            intact = (sum_0, sum_1) == (check_0, check_1)
        else:
            # Either the end of the log, followed by stale frames or zeros, or a frame with a
            # damaged header; the following frames show which.
            intact = False
        yield _Frame(offset, page if ours else 0, ours and pages > 0, intact)


def _checksum(data: bytes, order: str, sum_0: int, sum_1: int) -> tuple[int, int]:
    """Return SQLite's checksum: each sum adds the next word to the previous two, mod 2**32."""
    words = np.frombuffer(data, f'{order}u4').astype(np.uint32)
    words[:2] += np.array([(sum_0 + sum_1) & _WORD_MASK, sum_1], np.uint32)
    weights = _weights(len(words))
    return int(words[:-1] @ weights[1:]), int(words @ weights)


@cache
def _weights(count: int) -> NDArray[np.uint32]:
    """Return each word's weight in the final sum: descending Fibonacci numbers."""
    numbers = [1, 1]
    while len(numbers) < count:
        numbers.append((numbers[-2] + numbers[-1]) & _WORD_MASK)
    return np.array(numbers[::-1], np.uint32)
