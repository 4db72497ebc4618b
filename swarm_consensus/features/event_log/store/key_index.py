"""The offset of the newest record of each key, for the last part of a stream."""

from __future__ import annotations

from collections.abc import Callable

from swarm_consensus.features.event_log.protocol.records import StreamPage

RECORDS_MAX = 50_000
PAGE_RECORDS = 200

# Returns a page, given its offset and the number of its records.
_Read = Callable[[int, int], StreamPage]


class KeyIndex:
    """An index in memory that reads only as far back as a search needs; writes do not pay."""

    def __init__(self) -> None:
        self._newest: dict[str, int] = {}
        # The offsets that have been read.
        self._first = 0
        self._end = 0

    def find(self, key: str, read: _Read, start: int, end: int) -> int:
        """Return the offset of a key's newest record, or else the stream's `end`."""
        start = max(start, end - RECORDS_MAX)
        if not start < self._end <= end or len(self._newest) > RECORDS_MAX:
            self._newest = {}
            self._first = end
            self._end = end
        self._newest |= _newest_between(read, self._end, end)
        self._end = end
        while key not in self._newest and self._first > start:
            first = max(start, self._first - PAGE_RECORDS)
            for older_key, offset in _newest_between(read, first, self._first).items():
                self._newest.setdefault(older_key, offset)
            self._first = first
        offset = self._newest.get(key, end)
        return offset if offset >= start else end


def _newest_between(read: _Read, first: int, end: int) -> dict[str, int]:
    newest: dict[str, int] = {}
    while first < end:
        page = read(first, min(PAGE_RECORDS, end - first))
        newest |= {each.key: each.offset for each in page.records if each.offset < end}
        first = page.next
    return newest
