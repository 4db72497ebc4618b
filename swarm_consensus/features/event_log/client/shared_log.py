"""Swarm-wide streams, as `swarm.log.shared(robots)`; works with either client."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
import re
from typing import Any

from swarm_consensus.core.client.given import checked_text
from swarm_consensus.core.client.loops import Deadline, Loop
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import NoAnswerError, RobotNotFoundError
from swarm_consensus.features.event_log.client.consumers import Consumer
from swarm_consensus.features.event_log.client.epochs import SHARED, Epochs
from swarm_consensus.features.event_log.client.producers import Lanes
from swarm_consensus.features.event_log.client.reader import LogReader
from swarm_consensus.features.event_log.client.shared_streams import (
    RobotLog,
    SharedAppend,
    SharedStream,
    as_written,
)
from swarm_consensus.features.event_log.client.values import AppendedRecords, LogPage, keys_of
from swarm_consensus.features.event_log.node.convert import channel_of
from swarm_consensus.features.event_log.protocol.records import Reason, StreamPage, StreamRecord
from swarm_consensus.features.keyvalue.client.locks import HANG_TIMEOUT_S

# Interval at which a waiting reader polls for new records.
POLL_S = 0.1
# Robots accept 100 characters, including the epoch prefix.
_PRODUCER = re.compile(r'[^/]{0,90}')


class SharedLog:
    """
    Streams that have a single swarm-wide order and survive the loss of their leader.

    The methods match those of `swarm.log`. Each requires a majority of the swarm.
    """

    def __init__(self, log: RobotLog, keys: Any, loop: Loop, robots: Sequence[str]) -> None:
        if isinstance(robots, str) or not robots or not all(robots):
            raise ValueError(f'robots is {robots!r}, give a list of the robots of the streams')
        self._log = log
        self._keys = keys
        self._loop = loop
        self._robots = tuple(dict.fromkeys(robots))
        self._streams: dict[str, SharedStream] = {}
        self._lanes = Lanes()

    def __call__(
        self,
        stream: str,
        *,
        offset: int | None = None,
        since: float | None = None,
        new: bool = False,
        follow: bool = True,
    ) -> LogReader:
        """Iterate over the records of a stream, and then over each new one; see `swarm.log`."""
        return LogReader(self, self._loop, stream, offset, since, new, follow)

    def consume(
        self, stream: str, name: str, *, ttl: float = 10.0, hang_timeout: float = HANG_TIMEOUT_S
    ) -> Consumer:
        """
        Return a consumer; see `swarm.log.consume`.

        Among the programs that use the same name, one reads and the others are on standby.
        """
        stream, name = checked_text(stream), checked_text(name)
        return Consumer(
            _OneSource(self), self._keys, self._loop, stream, name, [SHARED], ttl, hang_timeout
        )

    async def append(
        self,
        stream: str,
        data: Any,
        *,
        key: str | Sequence[str] = '',
        producer: str = '',
        number: int = 0,
        timeout: float = 30.0,
    ) -> AppendedRecords:
        """
        Append one record or a batch; see `swarm.log.append`.

        :param timeout: seconds until retries stop and the status becomes UNKNOWN.
        :raises ValueError: the producer name contains a '/' or exceeds 90 characters.
        """
        parts = list(data) if isinstance(data, list | tuple) else [data]
        records = list(zip(parts, keys_of(key, len(parts)) or [''] * len(parts), strict=True))
        if not _PRODUCER.fullmatch(producer):
            raise ValueError(f"producer is '{producer}', give up to 90 characters without a '/'")
        if not records:
            return AppendedRecords(Status.REFUSED, 'there is no record to write')
        if number < 0 or (number and not producer):
            raise ValueError(f'number is {number}, give a producer and a number from 0 on')
        lane = None if producer else self._lanes.take()
        if lane is not None:
            producer, number = lane.producer, lane.count(len(records))
        append = SharedAppend(self._stream(stream), producer, number, records, lane is None)
        answer = await append.run(self._loop, timeout)
        if lane is not None:
            self._lanes.give_back(lane)
        return answer

    async def read(
        self,
        stream: str,
        *,
        offset: int | None = None,
        since: float | None = None,
        new: bool = False,
        count_max: int = 1000,
        wait: float = 0.0,
        timeout: float = 5.0,
    ) -> LogPage:
        """
        Read a page of a stream; see `swarm.log.read`.

        :param timeout: seconds until retries stop and the status becomes UNKNOWN.
        """
        waiting, deadline = Deadline(wait), Deadline(wait + timeout)
        while True:
            try:
                page = await self._page(self._stream(stream), offset, since, new, count_max)
            except (NoAnswerError, RobotNotFoundError) as error:
                if not deadline.remaining_s:
                    return LogPage(Status.UNKNOWN, str(error))
            else:
                if not page or page.records or page.missing or not waiting.remaining_s:
                    return page
                offset = page.next
            await self._loop.sleep(POLL_S)

    async def _page(
        self, stream: SharedStream, offset: int | None, since: float | None, new: bool, count: int
    ) -> LogPage:
        head, _ = await stream.epochs.head()
        if not head.number and (reason := await stream.refusal()):
            return LogPage(Status.REFUSED, reason)
        is_oldest = offset is None and not new
        if offset is None:
            offset = head.end if new else 0 if since is None else await stream.find(head, since)
        if not 0 <= offset <= head.end:
            return LogPage(
                Status.REFUSED, f'offset {offset} is out of range; the end is {head.end}'
            )
        while offset < head.end:
            page = await stream.page(head, offset, count or 1000)
            missing = [x for x in page.missing if not (is_oldest and x.reason is Reason.EXPIRED)]
            if page.records or missing:
                records = tuple(map(as_written, page.records))
                return replace(page, records=records, missing=tuple(missing))
            offset = page.next
        return LogPage(Status.DECIDED, '', (), head.end, head.end)

    async def _raw(
        self, stream: str, *, offset: int | None = None, since: float | None = None
    ) -> StreamPage:
        """Read a page with all the record data that an MCAP file stores; see `EventLog._raw`."""
        page = (await self.read(stream, offset=offset, since=since)).raise_for_status()
        kinds = {(x.topic, x.encoding, x.type) for x in page.records}
        channels = {kind: channel_of(*kind) for kind in kinds}
        records = [
            StreamRecord(
                *(x.offset, x.time_ns, x.published_ns, x.data),
                *(channels[x.topic, x.encoding, x.type], x.key),
            )
            for x in page.records
        ]
        return StreamPage(tuple(records), page.next, page.end, page.missing)

    def _stream(self, name: str) -> SharedStream:
        if name not in self._streams:
            epochs = Epochs(self._keys, checked_text(name))
            self._streams[name] = SharedStream(self._log, epochs, name, self._robots)
        return self._streams[name]


class _OneSource:
    """Adapter that lets a consumer read shared streams like those of one robot."""

    def __init__(self, shared: SharedLog) -> None:
        self.read = shared.read

    def of(self, robot: str) -> _OneSource:
        return self
