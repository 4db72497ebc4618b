"""Exports a robot's stream to a Kafka topic, resuming after the last exported record."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import RobotNotFoundError
from swarm_consensus.features.event_log.client.consumers import PAUSE_S, WAIT_S, is_away
from swarm_consensus.features.event_log.client.kafka_topic import (
    Exported,
    KafkaExportError,
    KafkaTopic,
    RecordRefusedError,
)
from swarm_consensus.features.event_log.client.methods import AsyncioEventLog
from swarm_consensus.features.event_log.client.shared_log import SharedLog
from swarm_consensus.features.event_log.client.values import LogPage, LogRecord, RecordsGoneError
from swarm_consensus.features.event_log.protocol.records import Reason

# Exceeds the rounding error of a Unix time stored as a float.
_LATER_S = 1e-6


class KafkaExport:
    """
    The export of one stream.

    :param follow: keep exporting new records indefinitely, and wait for an unreachable robot.
    :param timeout_s: timeout for each response from the robot.
    :param warn: called with warnings for the user.
    :param skip_refused: warn about and skip records that Kafka rejects permanently.
    """

    def __init__(
        self,
        log: AsyncioEventLog | SharedLog,
        stream: str,
        topic: KafkaTopic,
        *,
        follow: bool,
        timeout_s: float,
        warn: Callable[[str], object],
        skip_refused: bool = False,
    ) -> None:
        self._log = log
        self._stream = stream
        self._topic = topic
        self._follow = follow
        self._timeout_s = timeout_s
        self._warn = warn
        self._skip_refused = skip_refused

    async def run(
        self, offset: int | None, since: float | None, encode: Callable[[LogRecord], bytes] | None
    ) -> int:
        """
        Export the records that the topic does not have yet; return their count.

        :param offset: start position; like `since`, used only if the topic has no records of the
            stream.
        :param encode: as in `KafkaTopic.write`.
        :raises SwarmClientError: Kafka or the robot rejects a request or does not respond.
        """
        topic, count, end = self._topic, 0, None
        if topic.last is not None:
            offset = topic.last.offset + 1
        elif topic.expired and offset is None and since is None:
            raise KafkaExportError(
                f'the topic has no record of {self._stream}, but Kafka may have deleted earlier '
                'ones; set the start with --offset or --since'
            )
        last = topic.last
        while True:
            page = await self._read(offset, since, wait=WAIT_S if self._follow else 0.0)
            # Check after reading the page, since it may already come from a replaced stream.
            if last is not None and await self._was_replaced(last):
                self._warn(
                    f'stream {self._stream} no longer has the record {last.offset} that Kafka '
                    'has, as after a new disk; the export goes on with what was written later'
                )
                offset, since, last = None, last.time_ns * 1e-9 + _LATER_S, None
                continue
            for gone in page.raise_for_status().missing:
                if gone.reason is not Reason.COMPACTED:
                    self._warn(str(RecordsGoneError(self._stream, gone)))
            if page.records:
                written = await self._write(page.records, encode)
                if written:
                    count, last = count + written, topic.last
            offset, end = page.next, page.end if end is None else end
            if not self._follow and offset >= end:
                return count

    async def _write(
        self, records: Sequence[LogRecord], encode: Callable[[LogRecord], bytes] | None
    ) -> int:
        """Write records, and return how many Kafka has accepted."""
        try:
            await asyncio.to_thread(self._topic.write, records, encode)
            return len(records)
        except RecordRefusedError as error:
            reason = str(error)
        if len(records) > 1:
            # A broker rejects a whole batch, so bisect it to find the record.
            half = len(records) // 2
            written = await self._write(records[:half], encode)
            return written + await self._write(records[half:], encode)
        (record,) = records
        size = len(record.data if encode is None else encode(record))
        text = f'Kafka refuses record {record.offset} of {self._stream} ({size:,} bytes): {reason}'
        if not self._skip_refused:
            raise RecordRefusedError(
                f'{text}. Change the limits of the topic, or add --skip-refused to go on without it'
            )
        self._warn(f'{text}. It is skipped')
        return 0

    async def _was_replaced(self, last: Exported) -> bool:
        """Return whether the offsets were reset, which can happen between any two responses."""
        page = await self._read(last.offset, count_max=1)
        if page.status is Status.REFUSED:
            if (await self._read(None, count_max=1)).raise_for_status().end <= last.offset:
                return True
            # Either the new stream has since reached the offset, or the refusal has another cause.
            page = await self._read(last.offset, count_max=1)
        return page.raise_for_status().end <= last.offset or any(
            x.offset == last.offset and x.time_ns != last.time_ns for x in page.records
        )

    async def _read(
        self,
        offset: int | None,
        since: float | None = None,
        *,
        count_max: int = 10_000,
        wait: float = 0.0,
    ) -> LogPage:
        warned = False
        while True:
            try:
                page = await self._log.read(
                    self._stream, offset=offset, since=since, count_max=count_max, wait=wait,
                    timeout=self._timeout_s,
                )  # fmt: skip
            except RobotNotFoundError as error:
                page = LogPage(Status.UNKNOWN, str(error))
            if not is_away(page):
                return page
            if not self._follow:
                page.raise_for_status()
            if not warned:
                warned = True
                self._warn(f'waiting for stream {self._stream}: {page.reason}')
            await asyncio.sleep(PAUSE_S)
