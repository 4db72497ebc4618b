"""
Reads and writes one shared stream across leader changes (`epochs.py`).

An append is written to the leader's stream, and then the epoch is extended to cover it. If the
leader does not respond, the records go to the next robot and start a new epoch. Each record's key
is prefixed with its epoch, producer and number. This lets readers skip the robot's other records,
and lets a producer find out how much of an unacknowledged append a former leader stored.
"""

from __future__ import annotations

from collections.abc import Awaitable, Sequence
from dataclasses import replace
import secrets
from typing import Any, Protocol

from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.client.loops import Deadline, Loop
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import NoAnswerError, RobotNotFoundError
from swarm_consensus.features.event_log.client import consumers as log_consumers
from swarm_consensus.features.event_log.client.consumers import PAUSE_S, Sources, is_away
from swarm_consensus.features.event_log.client.epochs import Epoch, Epochs, ProducerProgress
from swarm_consensus.features.event_log.client.values import AppendedRecords, LogPage, LogRecord
from swarm_consensus.features.event_log.protocol.records import Missing

SCAN_COUNT = 10_000


class RobotLog(log_consumers.ConsumerLog, Protocol):
    """The event log methods that a shared stream needs."""

    def of(self, robot: str) -> RobotLog: ...
    def append(
        self, stream: str, data: Any, *, key: Sequence[str], producer: str, number: int
    ) -> Awaitable[AppendedRecords]: ...


class SharedStream:
    """
    One shared stream. Calls raise NoAnswerError if no robot can serve them.

    :param robots: robots that may lead the stream or hold copies of it.
    """

    def __init__(self, log: RobotLog, epochs: Epochs, name: str, robots: Sequence[str]) -> None:
        self.epochs = epochs
        self._log = log
        self._name = name
        self.robots = robots
        self._sources: dict[str, Sources] = {}
        self._exists = False

    async def refusal(self) -> str:
        """Return why the stream does not exist; '' if it exists or no robot responds."""
        for robot in () if self._exists else self.robots:
            try:
                page = await self._log.of(robot).read(self._name, count_max=1)
            except RobotNotFoundError:
                continue
            if not is_away(page):
                self._exists = page.status is Status.DECIDED
                return page.reason
        return ''

    def successor(self, robot: str) -> str:
        """Return the next leader after a robot, or the first candidate for ''."""
        place = self.robots.index(robot) if robot in self.robots else -1
        return self.robots[(place + 1) % len(self.robots)]

    async def write(
        self, epoch: Epoch, producer: str, number: int, records: Sequence[tuple[Any, str]]
    ) -> AppendedRecords:
        """Write (data, key) records to the leader, without committing them."""
        keys = [
            f'{epoch.token}/{producer}/{number + place}/{key}'
            for place, (_, key) in enumerate(records)
        ]
        try:
            return await self._log.of(epoch.robot).append(
                self._name,
                [data for data, _ in records],
                key=keys,
                producer=f'{epoch.token}/{producer}',
                number=number,
            )
        except RobotNotFoundError as error:
            return AppendedRecords(Status.UNKNOWN, str(error))

    async def page(self, head: Epoch, offset: int, count_max: int) -> LogPage:
        """Return the page at an offset before the end, with keys as `write` prefixed them."""
        epoch = await self.epochs.at(offset, head)
        shift, end = epoch.shift, epoch.end
        page = await self._read(epoch, offset + shift, None, min(count_max, end - offset))
        records = [
            replace(record, offset=record.offset - shift)
            for record in page.records
            if record.offset - shift < end and record.key.startswith(f'{epoch.token}/')
        ]
        missing = []
        for gone in page.missing:
            first, behind = gone.first - shift, min(gone.end - shift, end)
            if first < behind:
                missing.append(Missing(gone.reason, first, behind, min(gone.count, behind - first)))
        following = min(page.next - shift, end)
        return LogPage(Status.DECIDED, '', tuple(records), following, head.end, tuple(missing))

    async def find(self, head: Epoch, since: float) -> int:
        """Return the offset of the first record written at or after `since`."""
        found = end = head.end
        older = 0
        # One epoch that begins before `since` may have had a wrong clock, so look for a second.
        while end and older < 2:
            epoch = await self.epochs.at(end - 1, head)
            try:
                page = await self._read(epoch, None, since, 1)
            except NoAnswerError:
                if not older:
                    raise
                # The loss of an earlier leader must not block reads of later times.
                break
            first = page.records[0].offset - epoch.shift if page.records else epoch.end
            if first < epoch.end:
                found = max(first, epoch.first)
            older += first > epoch.first
            end = epoch.first
        return found

    async def _read(
        self, epoch: Epoch, offset: int | None, since: float | None, count_max: int
    ) -> LogPage:
        """Return a page of a leader's stream from a robot whose copy is complete enough."""
        sources = self._sources.get(epoch.robot)
        if sources is None:
            sources = Sources(self._log, self._name, epoch.robot, self.robots)
            self._sources[epoch.robot] = sources
        for _ in (epoch.robot, *self.robots):
            page = await sources.read(offset, since=since, count_max=count_max, wait=0.0)
            if page.status is not Status.DECIDED:
                raise NoAnswerError(self._name, Status.UNKNOWN, page.reason)
            if page.records or page.missing or page.end >= epoch.end + epoch.shift:
                return page
        reason = f'no reachable robot has records {epoch.first} to {epoch.end - 1}'
        raise NoAnswerError(self._name, Status.UNKNOWN, f'{reason}, which {epoch.robot} wrote')


def as_written(record: LogRecord) -> LogRecord:
    """Strip the internal key prefix from a record of `SharedStream.page`."""
    return replace(record, key=record.key.split('/', 3)[3])


class SharedAppend:
    """
    One append to a shared stream, retried until its records are committed.

    :param producer: producer name, without a '/'.
    :param number: number of the first record.
    :param records: (data, key) pairs.
    :param lasting: whether another program may have written under this producer name.
    """

    def __init__(
        self,
        stream: SharedStream,
        producer: str,
        number: int,
        records: Sequence[tuple[Any, str]],
        lasting: bool,
    ) -> None:
        self._stream = stream
        self._epochs = stream.epochs
        self._producer = producer
        self._number = number
        self._records = records
        self._lasting = lasting
        self._progress: ProducerProgress | None = None
        # Leader of the next epoch, by the token of the epoch that it replaces.
        self._successors = {Epoch().token: stream.successor('')}
        self._refused: set[str] = set()
        self._may_be_written = False
        # Failure reasons by robot; '' stands for the swarm.
        self._reasons: dict[str, str] = {}
        self._offset = -1

    async def run(self, loop: Loop, timeout: float) -> AppendedRecords:
        """Retry until the records are committed, all robots reject them, or time runs out."""
        deadline = Deadline(timeout)
        # Try every robot, even if an unreachable one uses up the whole timeout.
        attempts_min = len(self._stream.robots)
        while True:
            attempts_min -= 1
            try:
                answer = await self._attempt(loop)
            except (NoAnswerError, RobotNotFoundError) as error:
                answer, self._reasons[''], attempts_min = None, str(error), 0
                await loop.sleep(PAUSE_S)
            if answer is not None:
                return answer
            if attempts_min <= 0 and not deadline.remaining_s:
                reason = (
                    '; '.join(self._reasons.values())
                    or 'every attempt conflicted with another writer'
                )
                return AppendedRecords(Status.UNKNOWN, f'{reason}; it may yet be done')

    async def _attempt(self, loop: Loop) -> AppendedRecords | None:
        head, version = await self._epochs.head()
        successor = self._successors.get(head.token, '')
        # The leader detects duplicates within its own epoch, but not from earlier ones.
        progress = await self._catch_up(head, head.end if successor else head.first)
        there = min(max(progress.next - self._number, 0), len(self._records))
        if there == len(self._records):
            return AppendedRecords(Status.DECIDED, '', self._offset, there)
        epoch = head
        if successor:
            epoch = Epoch(head.number + 1, secrets.token_hex(4), successor, head.end, head.end)
        left = self._records[there:]
        answer = await self._stream.write(epoch, self._producer, self._number + there, left)
        if not answer.done:
            return await self._failed(loop, head, epoch.robot, answer)
        self._may_be_written = True
        if successor:
            epoch = replace(epoch, shift=answer.offset - epoch.first)
        first = answer.offset - epoch.shift
        is_new = not answer.repeated
        if (
            answer.offset < 0
            or first < (epoch.end if is_new else epoch.first)
            or not (is_new or answer.repeated == len(left))
        ):
            # The records are scattered or the robot has a new disk; a new epoch resolves this.
            self._successors[head.token] = epoch.robot
            return None
        if not await self._commit(head, version, replace(epoch, end=first + len(left))):
            if head.number:
                # If the epoch has grown, its leader is still working.
                self._successors.pop(head.token, None)
            return None
        if self._lasting:
            done = ProducerProgress(self._number + len(self._records), first + len(left))
            await self._epochs.note(self._producer, done)
        offset = self._offset if there else first
        return AppendedRecords(Status.DECIDED, '', offset, there + answer.repeated)

    async def _commit(self, head: Epoch, version: int, grown: Epoch) -> bool:
        """Extend the epoch over the records; return False if another epoch has replaced it."""
        while head.token != grown.token or head.end < grown.end:
            if await self._epochs.replace(head, version, grown):
                break
            head, version = await self._epochs.head()
            if head.token != grown.token:
                return False
        return True

    async def _catch_up(self, head: Epoch, end: int) -> ProducerProgress:
        """Return the producer's progress in the records before offset `end`."""
        if self._progress is None and self._lasting:
            self._progress = await self._epochs.progress(self._producer)
            if self._progress is None:
                # Store a start position, in case the producer dies during its first append.
                await self._epochs.note(self._producer, ProducerProgress(0, head.end))
        self._progress = self._progress or ProducerProgress(0, head.end)
        while self._progress.seen < end:
            page = await self._stream.page(head, self._progress.seen, SCAN_COUNT)
            following = self._progress.next
            for record in page.records:
                _, producer, number, _ = record.key.split('/', 3)
                if producer == self._producer:
                    following = max(following, int(number) + 1)
                    if int(number) == self._number:
                        self._offset = record.offset
            self._progress = ProducerProgress(following, page.next)
        return self._progress

    async def _failed(
        self, loop: Loop, head: Epoch, robot: str, answer: AppendedRecords
    ) -> AppendedRecords | None:
        """Fail over to the next robot; return the refusal once all robots have refused."""
        self._reasons[robot] = f'{robot}: {answer.reason}'
        successor = self._successors[head.token] = self._stream.successor(robot)
        if answer.status is not Status.REFUSED:
            self._may_be_written = True
        elif answer.reason != INACTIVE:
            self._refused.add(robot)
        if self._refused.issuperset(self._stream.robots) and not self._may_be_written:
            return answer
        if successor == self._stream.successor(''):
            await loop.sleep(PAUSE_S)
        return None
