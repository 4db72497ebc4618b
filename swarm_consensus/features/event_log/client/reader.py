"""Iterates over the records of a stream, page by page."""

from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Awaitable
from typing import Any, Protocol

from swarm_consensus.core.client.loops import Loop
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.event_log.client.consumers import PAUSE_S, WAIT_S, is_away
from swarm_consensus.features.event_log.client.values import LogPage, LogRecord, RecordsGoneError
from swarm_consensus.features.event_log.protocol.records import Reason


class ReaderClient(Protocol):
    """The client method that `LogReader` needs."""

    def read(
        self,
        stream: str,
        *,
        offset: int | None = None,
        since: float | None = None,
        new: bool = False,
        wait: float = 0.0,
    ) -> Awaitable[LogPage]: ...


class LogReader(AsyncIterator[LogRecord]):
    """
    Lazy iterator over the records of a stream, for either client.

    :ivar next: offset of the next read; -1 before the first read.
    """

    def __init__(
        self,
        calls: ReaderClient,
        loop: Loop,
        stream: str,
        offset: int | None,
        since: float | None,
        new: bool,
        follow: bool,
    ) -> None:
        if (offset is not None) + (since is not None) + new > 1:
            raise ValueError('give one of offset, since and new')
        self._calls = calls
        self._loop = loop
        self._stream = stream
        self._begin = {'offset': offset, 'since': since, 'new': new}
        self._follow = follow
        self._held: deque[LogRecord | RecordsGoneError] = deque()
        self._closed = False
        self._end = -1
        self.next = -1

    async def aclose(self) -> None:
        """Stop the iteration."""
        self._closed = True

    async def __anext__(self) -> LogRecord:
        while not self._held:
            if self._closed:
                raise StopAsyncIteration
            begin: Any = self._begin if self.next < 0 else {'offset': self.next}
            wait = WAIT_S if self._follow else 0.0
            page = await self._calls.read(self._stream, wait=wait, **begin)
            if page.status is Status.UNKNOWN or (self._follow and is_away(page)):
                # The robot may be restarting.
                await self._loop.sleep(PAUSE_S)
                continue
            page.raise_for_status()
            if self._end < 0 and not self._follow:
                self._end = page.end
            self.next = page.next
            self._hold(page)
            if not self._follow and self.next >= self._end:
                self._closed = True
        found = self._held.popleft()
        if isinstance(found, RecordsGoneError):
            raise found
        return found

    def _hold(self, page: LogPage) -> None:
        """Buffer a page, with an error in place of each missing range."""
        gone = deque(each for each in page.missing if each.reason is not Reason.COMPACTED)
        for record in page.records:
            while gone and gone[0].first < record.offset:
                self._held.append(RecordsGoneError(self._stream, gone.popleft()))
            self._held.append(record)
        self._held.extend(RecordsGoneError(self._stream, each) for each in gone)
