"""
Records of a large write, created one at a time from their packed form.

As objects, small records would take several times the memory of their data.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any, TypeVar

T = TypeVar('T')

# Writes up to this size are unpacked once, which is faster than unpacking them in each pass.
UNPACKED_BYTES_MAX = 1 << 18


class LazyRecords(Sequence[T]):
    """
    A sequence that is cheap to iterate over; indexing takes linear time.

    :param starting_at: returns an iterator over the records from an index on.
    """

    def __init__(self, count: int, starting_at: Callable[[int], Iterator[T]]) -> None:
        self._count = count
        self._starting_at = starting_at

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Iterator[T]:
        return self._starting_at(0)

    def __getitem__(self, index: Any) -> Any:
        """Return a record, or the records of a slice with step 1 that reaches the end."""
        found = range(self._count)[index]
        if isinstance(found, int):
            return next(self._starting_at(found))
        if (found.stop, found.step) != (self._count, 1):
            raise ValueError('only a slice to the end is supported')
        return LazyRecords(len(found), lambda at: self._starting_at(found.start + at))


def joined(parts: Sequence[Sequence[T]]) -> Sequence[T]:
    """Concatenate sequences without unpacking the lazy ones."""
    if not any(isinstance(part, LazyRecords) for part in parts):
        return tuple([record for part in parts for record in part])

    def starting_at(index: int) -> Iterator[T]:
        for part in parts:
            if index < len(part):
                yield from part[index:]
            index = max(0, index - len(part))

    return LazyRecords(sum(map(len, parts)), starting_at)
