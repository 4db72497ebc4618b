"""An in-memory table with one numpy array per column."""

from __future__ import annotations

from typing import Any

import numpy as np

Array = np.ndarray[Any, np.dtype[Any]]
_MOVED_ROWS = 1024


class Columns:
    """
    Column-oriented table whose rows are appended at the end.

    :param empty: an empty array for each column.
    """

    def __init__(self, **empty: Array) -> None:
        self._columns = empty
        self._count = 0

    def __len__(self) -> int:
        return self._count

    def __getitem__(self, name: str) -> Array:
        return self._columns[name][: self._count]

    def add(self, count: int, **values: Any) -> None:
        """Add rows, with values for every column."""
        if not count:
            return
        begin, self._count = self._count, self._count + count
        for name, column in self._columns.items():
            if len(column) < self._count:
                larger = np.empty((max(1024, 2 * self._count), *column.shape[1:]), column.dtype)
                larger[:begin] = column[:begin]
                self._columns[name] = larger
            self[name][begin:] = np.asarray(values[name], column.dtype)

    def keep(self, stays: Array) -> None:
        """Keep only the rows selected by a mask."""
        places = np.flatnonzero(stays)
        # Move the rows in place and in parts, since a copy of all vectors would double the RAM.
        for column in self._columns.values():
            for begin in range(0, len(places), _MOVED_ROWS):
                part = places[begin : begin + _MOVED_ROWS]
                column[begin : begin + len(part)] = column[part]
        self._count = len(places)
