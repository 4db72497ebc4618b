"""
Slot allocation and checksums of the record table.

A record keeps its slot, the row number, for its lifetime; a new record takes a free slot. Rows are
overwritten in place, and records written together share pages. Measured without the sync, on 300
records of 500 bytes: a batch of 8 takes 42 us, against 88 us in a keyed table (WITHOUT ROWID); a
batch of 32 takes 137 us against 218 us.

Each row has a checksum over its slot and content. The `state` row stores a checksum over all of
these in slot order, which detects missing or stale rows.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
import struct
import zlib

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.base.values import value
from swarm_consensus.core.storage.rows import Row, RowError

_HEAD = struct.Struct('<QII')
_CHECKSUM = struct.Struct('<I')


def record_checksum(slot: int, key: str, data: bytes) -> int:
    """Return the checksum of a row, 32 bits."""
    # Include the slot, although its position implies it, so that a corrupt slot cannot determine
    # the table size.
    name = key.encode()
    return zlib.crc32(data, zlib.crc32(name, zlib.crc32(_HEAD.pack(slot, len(name), len(data)))))


@value
class RecordChange:
    """
    The planned changes of a batch to the record table.

    :param rows: rows to insert, each replacing the row in its slot.
    :param emptied: slots to delete, as statement parameters.
    :param checksum: table checksum after the change.
    :param added: slots of the new keys.
    :param removed: keys to remove.
    :param free: free slots after the change.
    :param checksums: row checksums after the change.
    """

    rows: list[tuple[int, str, bytes, int]]
    emptied: list[tuple[int]]
    checksum: int
    added: dict[str, int]
    removed: list[str]
    free: list[int]
    checksums: bytearray


@dataclass(slots=True)
class RecordRows:
    """The slots of the records, in memory."""

    _slots: dict[str, int] = field(default_factory=dict)
    _free: list[int] = field(default_factory=list)
    # Row checksums by slot, 4 bytes each; 0 for a free slot.
    _checksums: bytearray = field(default_factory=bytearray)

    def plan(self, records: Iterable[Record]) -> RecordChange:
        """
        Return the changes for a batch; the last record for a key wins.

        :raises UnicodeEncodeError: a key is not valid text (contains a lone surrogate).
        """
        batch = {record.key: record.data for record in records}
        # All keys must be valid text, including those to remove.
        ''.join(batch).encode()
        slots = self._slots
        checksums = bytearray(self._checksums)
        free = self._free.copy()
        # Reuse emptied slots first: replacing a removed record touches only one page.
        removed = [key for key, data in batch.items() if data is None and key in slots]
        kept = len(free)
        for key in removed:
            free.append(slots[key])
            _CHECKSUM.pack_into(checksums, 4 * slots[key], 0)
        rows = []
        added = {}
        for key, data in batch.items():
            if data is None:
                continue
            slot = slots.get(key, -1)
            if slot < 0:
                if free:
                    slot = free.pop()
                else:
                    slot = len(checksums) // 4
                    checksums += bytes(4)
                added[key] = slot
            checksum = record_checksum(slot, key, data)
            _CHECKSUM.pack_into(checksums, 4 * slot, checksum)
            rows.append((slot, key, data, checksum))
        emptied = [(slot,) for slot in free[kept:]]
        count = len(slots) - len(removed) + len(added)
        whole = _table_checksum(count, checksums)
        return RecordChange(
            rows=rows,
            emptied=emptied,
            checksum=whole,
            added=added,
            removed=removed,
            free=free,
            checksums=checksums,
        )

    def apply(self, change: RecordChange) -> None:
        """Apply a change after it has become durable."""
        for key in change.removed:
            del self._slots[key]
        self._slots.update(change.added)
        self._free = change.free
        self._checksums = change.checksums


def is_intact(row: Row) -> bool:
    """Return whether a row of the table, with `id`, matches its own checksum."""
    slot, key, data, stored = row
    try:
        return record_checksum(slot, key, data) == stored  # type: ignore[arg-type]
    except (struct.error, AttributeError, TypeError, UnicodeError):
        return False


def read_records(rows: Sequence[Row], checksum: int) -> tuple[RecordRows, list[Record]]:
    """
    Return the slot table and all records, sorted by key.

    :param rows: all rows of the table, with `id`.
    :param checksum: table checksum from the `state` row.
    :raises RowError: the rows are corrupt; the message names the key if it is readable.
    """
    records = []
    slots = {}
    checksums = {}
    for slot, key, data, stored in rows:
        if not is_intact((slot, key, data, stored)):
            raise RowError(f'the checksum of row {slot!r}, key {key!r}, does not match its content')
        assert isinstance(slot, int) and isinstance(key, str) and isinstance(data, bytes)
        assert isinstance(stored, int)
        slots[key] = slot
        checksums[slot] = stored
        records.append(Record(key, data))
    found = bytearray(4 * (max(checksums, default=-1) + 1))
    for slot, stored in checksums.items():
        _CHECKSUM.pack_into(found, 4 * slot, stored)
    if _table_checksum(len(rows), found) != checksum:
        raise RowError('the rows of the table are intact, but not those that were written last')
    free = [slot for slot in range(len(found) // 4) if slot not in checksums]
    return RecordRows(slots, free, found), sorted(records, key=lambda record: record.key)


def _table_checksum(count: int, checksums: bytearray) -> int:
    # Ignore trailing free slots, which are unknown after a reboot.
    return zlib.crc32(checksums.rstrip(b'\0'), count)
