"""Stream compaction: keep only the newest record of each key, and only if it has data."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from swarm_consensus.features.event_log.protocol import chunks
from swarm_consensus.features.event_log.protocol.records import StreamRecord

# A record without data is a tombstone. It is kept this long so that readers see it.
REMOVED_NS = 24 * 3600 * 1_000_000_000
# Chunk size; reading one record reads its entire chunk.
_CHUNK_BYTES = 1 << 18


def newest_of(records: Iterable[StreamRecord]) -> dict[str, int]:
    """Return the offset of the newest record of each key."""
    return {record.key: record.offset for record in records}


def kept(
    records: Iterable[StreamRecord], newest: dict[str, int], now_ns: int
) -> Iterator[StreamRecord]:
    """Yield the records that survive compaction."""
    for record in records:
        if newest.get(record.key) != record.offset:
            continue
        if record.data or record.time_ns + REMOVED_NS > now_ns:
            yield record


def compacted_chunks(records: Sequence[StreamRecord], at: int, epoch: int) -> Iterator[bytes]:
    """
    Encode records as file chunks.

    :param at: file position of the first chunk.
    """
    new = list(dict.fromkeys([each.channel for each in records]))
    numbers = {channel: place + 1 for place, channel in enumerate(new)}
    begin = size = 0
    for place, record in enumerate(records):
        size += len(record.data)
        if size >= _CHUNK_BYTES or place + 1 == len(records):
            chunk = chunks.encode(records[begin : place + 1], at, epoch, numbers, new)
            yield chunk
            at, begin, size, new = at + len(chunk), place + 1, 0, []
