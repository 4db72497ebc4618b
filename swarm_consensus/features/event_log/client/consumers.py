"""
Named consumers that resume from their stored position, in any program on any host.

A consumer's position is a key in the committed key-value store. Each write requires the version of
the previous one, which fences a consumer that has been replaced. Programs that use the same name
divide the robots among themselves: each registers with an ephemeral key, and all derive the
assignment from these keys.
"""

from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Awaitable, Sequence
from functools import partial
from types import TracebackType
from typing import Any, Protocol, Self
import uuid

from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.client.loops import Job, Loop, wait_for_all
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.client_errors import LockLostError, RobotNotFoundError
from swarm_consensus.features.event_log.client.values import LogPage, LogRecord, RecordsGoneError
from swarm_consensus.features.event_log.protocol.records import Reason
from swarm_consensus.features.keyvalue.client.locks import HANG_TIMEOUT_S, Lock
from swarm_consensus.features.keyvalue.client.values import KeyChange, KeyRange
from swarm_consensus.features.keyvalue.protocol.operations import ResultStatus

# Must be shorter than the client's resend interval.
WAIT_S = 0.8
PAUSE_S = 0.5
# Interval for polling the consumer's membership.
LOOK_S = 0.5


def is_away(page: LogPage) -> bool:
    """Return whether the robot is temporarily unavailable: silent, starting or stopping."""
    return page.status is Status.UNKNOWN or page.reason == INACTIVE


class ConsumerKeys(Protocol):
    """The key-value store methods that a consumer needs."""

    def get(self, key: str) -> Awaitable[KeyRange]: ...
    def range(self, prefix: str = '', *, linearizable: bool = True) -> Awaitable[KeyRange]: ...
    def put(
        self, key: str, value: str, *, expected_version: int, request_id: str
    ) -> Awaitable[KeyChange]: ...
    def lock(self, key: str, *, ttl: float, hang_timeout: float) -> Lock: ...


class ConsumerLog(Protocol):
    """The event log methods that a consumer needs."""

    def of(self, robot: str) -> ConsumerLog: ...
    def read(
        self,
        stream: str,
        *,
        offset: int | None = None,
        since: float | None = None,
        count_max: int = 1000,
        wait: float = 0.0,
    ) -> Awaitable[LogPage]: ...


class Sources:
    """
    Reads a robot's records from that robot, or from another that has a copy.

    :param log: event log of the client's robot.
    :param others: robots that may have a copy; '' is the client's robot.
    """

    def __init__(self, log: ConsumerLog, stream: str, robot: str, others: Sequence[str]) -> None:
        self._log = log
        self._stream = stream
        self._robot = robot
        self._robots = deque(dict.fromkeys([robot, *others]))

    async def read(self, offset: int | None, **options: Any) -> LogPage:
        """Return a page from any robot that has it; the status is UNKNOWN if none responds."""
        for _ in range(len(self._robots)):
            robot = self._robots[0]
            own = robot == self._robot
            stream = self._stream if own else f'@{self._robot}/{self._stream}'
            try:
                page = await self._log.of(robot).read(stream, offset=offset, **options)
            except RobotNotFoundError:
                page = None
            if page is not None and not is_away(page):
                if own or page.status is not Status.REFUSED:
                    if not own and not (page and page.records):
                        # This copy may be stale, so try another one next time.
                        self._robots.rotate(-1)
                    return page
            self._robots.rotate(-1)
        return LogPage(Status.UNKNOWN, f'no reachable robot has the records of {self._robot}')


class ConsumerPosition:
    """
    A consumer's position in the stream of one robot.

    :ivar next: offset after the last delivered record; None if there was none yet.
    """

    def __init__(self, keys: ConsumerKeys, loop: Loop, key: str) -> None:
        self._keys = keys
        self._loop = loop
        self._key = key
        self._version = 0
        self._saved: int | None = None
        self.next: int | None = None

    async def take(self) -> None:
        """Load the stored position and fence the previous writer."""
        found = await self._keys.get(self._key)
        while found.status in (Status.UNKNOWN, Status.NO_QUORUM):
            await self._loop.sleep(PAUSE_S)
            found = await self._keys.get(self._key)
        item = found.raise_for_status().item
        text = ''
        if item is not None:
            self._version, text = item.version, item.value.decode()
        self._saved = self.next = int(text) if text else None
        await self._put(text)

    async def save(self) -> None:
        """
        Commit the position after the last delivered record.

        :raises LockLostError: another program has taken over.
        """
        if self.next != self._saved:
            place = self.next
            try:
                await self._put(str(place))
            except LockLostError:
                # Raise only once for these records.
                self._saved = place
                raise
            self._saved = place

    async def _put(self, text: str) -> None:
        # Retries reuse the request id, so the write is applied once.
        request_id = uuid.uuid4().hex
        while True:
            change = await self._keys.put(
                self._key, text, expected_version=self._version, request_id=request_id
            )
            if change.done:
                self._version = change.version
                return
            if change.result is ResultStatus.CONFLICT:
                raise LockLostError(self._key, 'another consumer of this name has taken over')
            if change.status is Status.REFUSED:
                change.raise_for_status()
            await self._loop.sleep(PAUSE_S)


class Consumer(AsyncIterator[LogRecord]):
    """
    Named reader of a stream on one or more robots; see `swarm.log.consume`.

    :ivar robot: the robot whose record was delivered last.
    """

    def __init__(
        self,
        log: ConsumerLog,
        keys: ConsumerKeys,
        loop: Loop,
        stream: str,
        name: str,
        robots: Sequence[str],
        ttl: float,
        hang_timeout: float = HANG_TIMEOUT_S,
    ) -> None:
        if not robots or not name:
            raise ValueError('give the name of the consumer, and the robots whose stream it reads')
        self._log = log
        self._keys = keys
        self._loop = loop
        self._stream = stream
        self._prefix = f'log/{name}/{stream}/'
        self._robots = sorted(set(robots))
        self._lock = partial(keys.lock, ttl=ttl, hang_timeout=hang_timeout)
        self._own = f'{self._prefix}@members/{uuid.uuid4().hex}'
        self._member = self._lock(self._own)
        self._jobs: list[Job[None]] = []
        self._assigned: frozenset[str] = frozenset()
        self._places: dict[str, ConsumerPosition] = {}
        # Pending deliveries: robot, record or error, and a future that is set once it is processed.
        self._ready: deque[tuple[str, LogRecord | Exception, Any]] = deque()
        self._taken: Any = None
        self._waiting: Any = None
        self.robot = ''

    async def __aenter__(self) -> Self:
        await self._member.__aenter__()
        self._jobs = [self._loop.spawn(self._share())]
        self._jobs += [self._loop.spawn(self._serve(robot)) for robot in self._robots]
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        for job in self._jobs:
            job.cancel()
        if kind is not GeneratorExit:
            await wait_for_all(self._loop, *self._jobs)
        await self._member.__aexit__(kind, error, trace)

    async def __anext__(self) -> LogRecord:
        """
        Return the next record and mark the previous one as processed.

        :raises RecordsGoneError: the next records no longer exist; continue iterating for the rest.
        """
        taken, self._taken = self._taken, None
        _resolve(taken)
        while not self._ready:
            self._waiting = self._loop.future()
            await self._waiting
        robot, found, self._taken = self._ready.popleft()
        if isinstance(found, Exception):
            raise found
        self.robot = robot
        self._places[robot].next = found.offset + 1
        return found

    async def done(self) -> None:
        """
        Commit all delivered records, so that they are not delivered again.

        :raises LockLostError: another program has taken over a robot, and will reread its records
            since the last call.
        """
        lost = None
        for place in tuple(self._places.values()):
            try:
                await place.save()
            except LockLostError as error:
                # Keep saving: this program still owns the other robots.
                lost = error
        if lost is not None:
            raise lost

    # -- background jobs ---------------------------------------------------------------------------

    async def _share(self) -> None:
        """Periodically update the set of robots assigned to this program."""
        while True:
            try:
                found = await self._keys.range(f'{self._prefix}@members/', linearizable=False)
            except RobotNotFoundError:
                # The assignment stays valid as long as the locks are held.
                continue
            members = [item.key for item in found.items] if found else []
            if self._own in members:
                mine = self._robots[members.index(self._own) :: len(members)]
                self._assigned = frozenset(mine)
            await self._loop.sleep(LOOK_S)

    async def _serve(self, robot: str) -> None:
        """Deliver a robot's records while it is assigned to this program."""
        while True:
            if robot not in self._assigned:
                await self._loop.sleep(LOOK_S)
                continue
            try:
                async with self._lock(f'{self._prefix}{robot}/holder'):
                    await self._read(robot)
            except (LockLostError, RobotNotFoundError):
                # Another program has taken over, or the robot is off; the other robots continue.
                await self._loop.sleep(PAUSE_S)
            except Exception as error:  # noqa: BLE001 -- told to whoever takes the records
                await self._hand_out(robot, error)

    async def _read(self, robot: str) -> None:
        sources = Sources(self._log, self._stream, robot, ['', *self._robots])
        place = ConsumerPosition(self._keys, self._loop, self._prefix + robot)
        await place.take()
        self._places[robot] = place
        offset = place.next
        while robot in self._assigned:
            page = await sources.read(offset, wait=WAIT_S)
            if page.status is Status.UNKNOWN:
                await self._loop.sleep(PAUSE_S)
                continue
            for gone in page.raise_for_status().missing:
                if gone.reason is not Reason.COMPACTED:
                    await self._hand_out(robot, RecordsGoneError(self._stream, gone))
            for record in page.records:
                await self._hand_out(robot, record)
                if robot not in self._assigned:
                    return
            offset = page.next

    async def _hand_out(self, robot: str, found: LogRecord | Exception) -> None:
        """Queue a record or error, and wait until it has been processed."""
        taken = self._loop.future()
        entry = (robot, found, taken)
        self._ready.append(entry)
        waiting, self._waiting = self._waiting, None
        _resolve(waiting)
        try:
            await taken
        finally:
            if entry in self._ready:
                self._ready.remove(entry)


def _resolve(future: Any) -> None:
    if future is not None and not (future.done() or future.cancelled()):
        future.set_result(None)
