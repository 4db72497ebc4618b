"""
Stores a large snapshot in parts, so that no single write takes long.

The parts are written first and have no meaning by themselves. The transaction that replaces the
snapshot stores a reference to them in place of the data. To a release that knows no parts, the
reference is a snapshot of a newer version.
"""

from __future__ import annotations

import sqlite3
import struct
import zlib

from swarm_consensus.core.base.values import replace, value
from swarm_consensus.core.log.raft.entry import Snapshot, SnapshotPart
from swarm_consensus.core.storage.rows import RowError

_TABLE = """
CREATE TABLE IF NOT EXISTS snapshot_part (
  idx INTEGER NOT NULL, start INTEGER NOT NULL, data BLOB NOT NULL, UNIQUE (idx, start)
)
"""
_MAGIC = b'SWCS\xffparts'
# magic, size, checksum
_REFERENCE = struct.Struct(f'<{len(_MAGIC)}sQI')
# More than one, so that obsolete parts go faster than new ones come.
_SWEEP_PARTS = 2


@value
class WrittenParts:
    """The start of the snapshot of entry `index`, as far as this boot has written it."""

    index: int = 0
    size: int = 0
    checksum: int = 0

    def stored_form(self, snapshot: Snapshot) -> Snapshot:
        """Return the snapshot with a reference as its data, if all its parts are written."""
        if not self.size or (self.index, self.size) != (snapshot.mark.index, len(snapshot.data)):
            return snapshot
        return replace(snapshot, data=_REFERENCE.pack(_MAGIC, self.size, self.checksum))


def put_part(
    connection: sqlite3.Connection, written: WrittenParts, part: SnapshotPart, mark_index: int
) -> WrittenParts:
    """
    Store a part within a transaction, if it begins or continues a new snapshot.

    :param mark_index: last entry of the stored snapshot, whose parts must stay.
    """
    if part.offset == 0:
        written = WrittenParts(part.index)
    if part.index <= mark_index or (part.index, part.offset) != (written.index, written.size):
        return WrittenParts()
    end = part.offset + len(part.data)
    connection.execute(_TABLE)
    connection.execute(
        'DELETE FROM snapshot_part WHERE rowid IN '
        '(SELECT rowid FROM snapshot_part WHERE idx NOT IN (?, ?) LIMIT ?)',
        (mark_index, part.index, _SWEEP_PARTS),
    )
    # An earlier boot may have begun the same snapshot.
    connection.execute(
        'DELETE FROM snapshot_part WHERE idx = ? AND start >= ? AND start < ?',
        (part.index, part.offset, end),
    )
    connection.execute(
        'INSERT INTO snapshot_part VALUES (?, ?, ?)', (part.index, part.offset, part.data)
    )
    return WrittenParts(part.index, end, zlib.crc32(part.data, written.checksum))


def with_parts(connection: sqlite3.Connection, stored: Snapshot) -> Snapshot:
    """
    Return the whole snapshot, given its stored form.

    :raises RowError: a part is missing or corrupt.
    """
    if len(stored.data) != _REFERENCE.size or not stored.data.startswith(_MAGIC):
        return stored
    _, size, checksum = _REFERENCE.unpack(stored.data)
    rows = connection.execute(
        'SELECT data FROM snapshot_part WHERE idx = ? AND start < ? ORDER BY start',
        (stored.mark.index, size),
    )
    data = b''.join([part for (part,) in rows if isinstance(part, bytes)])
    if (len(data), zlib.crc32(data)) != (size, checksum):
        raise RowError('a part of the snapshot is missing or corrupt')
    return replace(stored, data=data)
