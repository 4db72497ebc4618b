"""
The tables of the database and the checksums of their rows.

Each row has its own checksum. The `state` row also stores the log's bounds, its checksum chain at
both ends (`chain_checksum`), and the checksums of the snapshot and of all records (record_rows.py).
This detects a row that is intact but stale because the disk lost a write.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import fields
import json
import struct
import zlib

from swarm_consensus.core.base.values import value
from swarm_consensus.core.log.raft.entry import Entry, HardState, Membership, Snapshot, SnapshotMark

CHAIN_START = 0
_ENTRY = struct.Struct('<QQBI')


def chain_checksum(before: int, entry: Entry) -> int:
    """
    Return the 32-bit checksum of an entry, given that of the previous entry.

    Unlike per-entry checksums, a chain detects an entry that is intact but stale, or missing, after
    the disk lost a write. It continues across a snapshot, whose mark stores the value there, so no
    entry is rewritten. Only a snapshot that replaces the whole log restarts the chain, from its own
    checksum, so old entries cannot be mistaken for part of the new log.
    """
    head = _ENTRY.pack(entry.index, entry.term, entry.kind, len(entry.data))
    return zlib.crc32(entry.data, zlib.crc32(head, before))


SCHEMA_VERSION = 3
# The same schema, while the newest entries are in a journal (tail.py).
TAIL_VERSION = 4
SCHEMA = """
CREATE TABLE identity (
  swarm TEXT NOT NULL, robot TEXT NOT NULL, version INTEGER NOT NULL, checksum INTEGER NOT NULL
);
CREATE TABLE boot (
  id INTEGER PRIMARY KEY CHECK (id = 0), incarnation INTEGER NOT NULL, checksum INTEGER NOT NULL
);
CREATE TABLE state (
  id INTEGER PRIMARY KEY CHECK (id = 0), term INTEGER NOT NULL, vote TEXT NOT NULL,
  lost TEXT NOT NULL, mark_index INTEGER NOT NULL, mark_chain INTEGER NOT NULL,
  last_index INTEGER NOT NULL, chain INTEGER NOT NULL, snapshot INTEGER NOT NULL,
  records INTEGER NOT NULL, checksum INTEGER NOT NULL
);
CREATE TABLE snapshot (
  id INTEGER PRIMARY KEY CHECK (id = 0), idx INTEGER NOT NULL, term INTEGER NOT NULL,
  membership TEXT NOT NULL, data BLOB NOT NULL, checksum INTEGER NOT NULL
);
CREATE TABLE entry (
  idx INTEGER PRIMARY KEY, term INTEGER NOT NULL, kind INTEGER NOT NULL, data BLOB NOT NULL,
  chain INTEGER NOT NULL
);
CREATE TABLE record (
  slot INTEGER PRIMARY KEY, key TEXT NOT NULL, data BLOB NOT NULL, checksum INTEGER NOT NULL
);
"""
# Not part of the schema: releases that do not know this table ignore it.
COMMITTED_TABLE = """
CREATE TABLE IF NOT EXISTS committed (
  id INTEGER PRIMARY KEY CHECK (id = 0), idx INTEGER NOT NULL, term INTEGER NOT NULL,
  checksum INTEGER NOT NULL
)
"""
TAIL_TABLE = """
CREATE TABLE IF NOT EXISTS tail (
  id INTEGER PRIMARY KEY CHECK (id = 0), generation INTEGER NOT NULL, checksum INTEGER NOT NULL
)
"""
_STATE = struct.Struct('<QQIQIIIII')
_SNAPSHOT = struct.Struct('<QQIQ')
_COMMITTED = struct.Struct('<QQ')
_IDENTITY = struct.Struct('<QI')
# The keys of every stored membership. The other fields are stored only if they are set.
_KEYS = ('voters', 'learners', 'outgoing', 'learners_next', 'readmitted')
_FIELDS = tuple(field.name for field in fields(Membership))

Row = tuple[object, ...]


class RowError(Exception):
    """A row is corrupt; the message describes the problem."""


@value
class StateRow:
    """
    The row of `state`.

    :param hard_state: term, vote and loss token.
    :param mark_index: last entry that the snapshot covers; 0 without one.
    :param mark_chain: checksum at that entry, from which the stored log continues.
    :param last_index: last index of the stored log; mark_index if it is empty.
    :param chain: checksum at the last entry.
    :param snapshot: checksum of the stored snapshot; 0 without one.
    :param records: checksum of the record table; 0 if it is empty.
    """

    hard_state: HardState = HardState()
    mark_index: int = 0
    mark_chain: int = CHAIN_START
    last_index: int = 0
    chain: int = CHAIN_START
    snapshot: int = 0
    records: int = 0

    def row(self) -> Row:
        """Return the columns after `id`, with the checksum last."""
        vote = self.hard_state.vote.encode()
        lost = self.hard_state.lost.encode()
        numbers = (self.mark_index, self.mark_chain, self.last_index, self.chain, self.snapshot,
                   self.records)  # fmt: skip
        head = _STATE.pack(self.hard_state.term, *numbers, len(vote), len(lost))
        checksum = zlib.crc32(lost, zlib.crc32(vote, zlib.crc32(head)))
        return (self.hard_state.term, self.hard_state.vote, self.hard_state.lost, *numbers,
                checksum)  # fmt: skip


def read_state(rows: Sequence[Row]) -> StateRow:
    """
    Return the state.

    :param rows: all rows of the table, without `id`.
    :raises RowError: the rows are corrupt.
    """
    (row,) = _single_row(rows)
    term, vote, lost, *numbers, _ = row
    try:
        state = StateRow(HardState(term, vote, lost), *numbers)  # type: ignore[arg-type]
        intact = state.row() == row
    except (struct.error, AttributeError, TypeError):
        intact = False
    if not intact:
        raise RowError('the checksum of the vote is wrong')
    return state


def boot_row(incarnation: int) -> tuple[int, int]:
    """Return the columns of `boot` after `id`."""
    return incarnation, zlib.crc32(b'boot' + incarnation.to_bytes(8, 'little', signed=True))


def read_boot(rows: Sequence[Row]) -> int:
    """
    Return the number of the last boot.

    :raises RowError: the row is corrupt.
    """
    return _read_number(rows, boot_row)


def tail_row(generation: int) -> tuple[int, int]:
    """Return the columns of `tail` after `id`."""
    return generation, zlib.crc32(b'tail' + generation.to_bytes(8, 'little', signed=True))


def read_tail(rows: Sequence[Row]) -> int:
    """
    Return the generation of the journal.

    :raises RowError: the row is corrupt.
    """
    return _read_number(rows, tail_row)


def _read_number(rows: Sequence[Row], row_of: Callable[[int], Row]) -> int:
    (row,) = _single_row(rows)
    number = row[0]
    if not isinstance(number, int) or row_of(number) != row:
        raise RowError('the checksum is wrong')
    return number


def committed_row(index: int, term: int) -> tuple[int, int, int]:
    """Return the columns of `committed` after `id`."""
    return index, term, zlib.crc32(b'committed' + _COMMITTED.pack(index, term))


def identity_row(swarm: str, robot: str, version: int) -> Row:
    """Return the columns of `identity`."""
    head = _IDENTITY.pack(version, len(swarm.encode()))
    return swarm, robot, version, zlib.crc32(f'{swarm}{robot}'.encode(), zlib.crc32(head))


def read_identity(rows: Sequence[Row]) -> tuple[str, str, int]:
    """
    Return swarm, robot and version.

    :raises RowError: the row is corrupt.
    """
    (row,) = _single_row(rows)
    swarm, robot, version, _ = row
    if (
        not isinstance(swarm, str)
        or not isinstance(robot, str)
        or not isinstance(version, int)
        or not 0 <= version < 2**63
        or identity_row(swarm, robot, version) != row
    ):
        raise RowError('the checksum is wrong')
    return swarm, robot, version


def snapshot_row(snapshot: Snapshot) -> Row:
    """Return the columns of `snapshot` after `id`, with the checksum last."""
    mark = snapshot.mark
    values = {key: getattr(mark.membership, key) for key in _FIELDS}
    members = {key: each for key, each in values.items() if each or key in _KEYS}
    membership = json.dumps(members, ensure_ascii=False, separators=(',', ':'))
    head = _SNAPSHOT.pack(mark.index, mark.term, len(membership.encode()), len(snapshot.data))
    checksum = zlib.crc32(snapshot.data, zlib.crc32(membership.encode(), zlib.crc32(head)))
    return mark.index, mark.term, membership, snapshot.data, checksum


def read_snapshot(rows: Sequence[Row], state: StateRow) -> Snapshot | None:
    """
    Return the snapshot that belongs to a state.

    :raises RowError: the snapshot is corrupt, missing, or does not match the state.
    """
    if not rows and not state.mark_index:
        return None
    (row,) = _single_row(rows)
    index, term, text, data, checksum = row
    try:
        members = json.loads(text)  # type: ignore[arg-type]
        if not set(_KEYS) <= set(members) <= set(_FIELDS):
            raise RowError('the stored membership is unreadable')
        log_id = members.pop('log_id', 0)
        lists = {key: tuple(names) for key, names in members.items()}
        membership = Membership(**lists, log_id=log_id)
        snapshot = Snapshot(SnapshotMark(index, term, membership), data)  # type: ignore[arg-type]
        intact = snapshot_row(snapshot) == row
    except (struct.error, ValueError, TypeError, AttributeError) as error:
        raise RowError('the stored content is unreadable') from error
    if not intact:
        raise RowError("the snapshot's checksum does not match its content")
    if (index, checksum) != (state.mark_index, state.snapshot):
        raise RowError('the snapshot is intact, but not the one that was written last')
    return snapshot


def _single_row(rows: Sequence[Row]) -> Sequence[Row]:
    if len(rows) != 1:
        raise RowError(f'{len(rows)} rows, not 1')
    return rows
