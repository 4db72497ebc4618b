"""Deadlines of one robot's pending requests."""

from __future__ import annotations

from typing import Generic, TypeVar

WaitingT = TypeVar('WaitingT')


class Deadlines(Generic[WaitingT]):
    """
    Pending requests, indexed by the tick at which they expire.

    A request that finishes early is removed immediately. Its deadline may be an hour away, and tens
    of thousands may finish per second.

    :ivar _due: requests by deadline; never contains an empty tick.
    """

    __slots__ = ('_due',)

    def __init__(self) -> None:
        self._due: dict[int, dict[str, WaitingT]] = {}

    def __bool__(self) -> bool:
        return bool(self._due)

    def add(self, tick: int, request_id: str, waiting: WaitingT) -> None:
        """Schedule a request to expire at a tick."""
        due = self._due.get(tick)
        if due is None:
            self._due[tick] = {request_id: waiting}
        else:
            due[request_id] = waiting

    def remove(self, tick: int, request_id: str) -> None:
        """
        Remove a finished request.

        :raises KeyError: the request is not scheduled for this tick.
        """
        due = self._due[tick]
        del due[request_id]
        if not due:
            del self._due[tick]

    def due_at(self, tick: int) -> tuple[WaitingT, ...]:
        """Return the requests due at a tick, in insertion order, without removing them."""
        due = self._due.get(tick)
        return () if due is None else tuple(due.values())
