"""
State images: the replicated state as stored in snapshots.

An image is a frozen dataclass of plain values in canonical order, so equal states have equal images
regardless of their history.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any, cast

# Makes the rows of an image from a conversion and immutable items.
RowMaker = Callable[[Callable[[Any], Any], Iterable[Any]], tuple[Any, ...]]


class ImageError(ValueError):
    """An image is inconsistent: it is corrupt or was not written by this package."""


def rows_now(convert: Callable[[Any], Any], items: Iterable[Any]) -> tuple[Any, ...]:
    """Return the row of each item."""
    return tuple(map(convert, items))


def rows_later(convert: Callable[[Any], Any], items: Iterable[Any]) -> tuple[Any, ...]:
    """Return rows that are converted when they are read; they only support `len` and iteration."""
    return cast('tuple[Any, ...]', _LazyRows(convert, list(items)))


class _LazyRows:
    def __init__(self, convert: Callable[[Any], Any], items: list[Any]) -> None:
        self._convert = convert
        self._items = items

    def __len__(self) -> int:
        return len(self._items)

    def __iter__(self) -> Iterator[Any]:
        return map(self._convert, self._items)
