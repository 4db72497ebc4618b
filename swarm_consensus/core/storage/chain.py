"""
Chained checksums of the log: each covers its entry and, through its predecessor, all earlier ones.

Unlike per-entry checksums, a chain detects an entry that is intact but stale, or missing, after the
disk lost a write.

The chain continues across a snapshot: entries after its mark keep their links and the value at the
mark is stored, so a snapshot rewrites no entry. Only when the whole log is discarded, because the
snapshot comes from a log that this robot did not have, does the chain restart from the snapshot's
checksum. Old entries thus cannot be mistaken for part of the new log.
"""

from __future__ import annotations

import struct
import zlib

from swarm_consensus.core.raft.entry import Entry

CHAIN_START = 0
_ENTRY = struct.Struct('<QQBI')


def link(before: int, entry: Entry) -> int:
    """Return the 32-bit checksum of an entry, given that of the previous entry."""
    head = _ENTRY.pack(entry.index, entry.term, entry.kind, len(entry.data))
    return zlib.crc32(entry.data, zlib.crc32(head, before))
