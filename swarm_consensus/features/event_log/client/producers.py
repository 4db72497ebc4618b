"""Automatic producers, which number the records that a program does not number itself."""

from __future__ import annotations

import uuid


class Lane:
    """A producer with at most one append in flight."""

    def __init__(self) -> None:
        self.producer = uuid.uuid4().hex
        self._number = 1

    def count(self, records: int) -> int:
        """Reserve numbers for `records` records and return the first."""
        first, self._number = self._number, self._number + records
        return first


class Lanes:
    """Pool of reusable producers, since a robot remembers only a limited number."""

    def __init__(self) -> None:
        self._free: list[Lane] = []

    def take(self) -> Lane:
        """Return an unused producer; thread-safe."""
        try:
            return self._free.pop()
        except IndexError:
            return Lane()

    def give_back(self, lane: Lane) -> None:
        """Return a producer to the pool."""
        self._free.append(lane)
