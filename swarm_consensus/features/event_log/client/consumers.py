"""
Named consumers that resume from their stored position, in any program on any host.

A consumer's position is a key in the committed key-value store. Each write requires the version of
the previous one, which fences a consumer that has been replaced. Programs that use the same name
divide the robots among themselves: each registers with an ephemeral key, and all derive the
assignment from these keys.

Leases cost log entries, so a program holds them only while there are records to process. An idle
program just waits for a record beyond the stored positions, and needs no successor if it dies.
"""

from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Awaitable, Sequence
from functools import partial
from types import TracebackType
from typing import Any, Protocol, Self
import uuid

from swarm_consensus.core.base.reasons import INACTIVE
from swarm_consensus.core.client.loops import (
    Deadline,
    Interruption,
    Job,
    Loop,
    wait_for_all,
    wait_for_first,
)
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

    def get(self, key: str, *, linearizable: bool = True) -> Awaitable[KeyRange]: ...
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

    @property
    def is_saved(self) -> bool:
        """Whether `save` has nothing to commit."""
        return self.next == self._saved

    async def take(self) -> None:
        """Load the stored position and fence the previous writer."""
        found = await self._keys.get(self._key)
        while found.status in (Status.UNKNOWN, Status.NO_QUORUM):
            await self._loop.sleep(PAUSE_S)
            found = await self._keys.get(self._key)
        item = found.raise_for_status().item
        self._version = 0 if item is None else item.version
        self._saved = self.next = _position_in(found)
        await self._put('' if self.next is None else str(self.next))

    async def save(self) -> None:
        """
        Commit the position after the last delivered record.

        :raises LockLostError: another program has taken over.
        """
        if not self.is_saved:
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
        self._ttl = ttl
        # The program stays a member while it holds a robot, or has lately seen unprocessed records.
        self._held: set[str] = set()
        self._active = Deadline(ttl)
        self._woken: Any = None
        # Futures that are set when the assignment changes, by robot.
        self._reassigned: dict[str, Any] = {}
        # By robot: a stored position, and the offset up to which no records follow it.
        self._passed: dict[str, tuple[int | None, int]] = {}
        self._interruption: Interruption | None = None
        self._lost: LockLostError | None = None
        self._jobs: list[Job[None]] = []
        self._assigned: frozenset[str] = frozenset()
        self._places: dict[str, ConsumerPosition] = {}
        # Pending deliveries: robot, record or error, and a future that is set once it is processed.
        self._ready: deque[tuple[str, LogRecord | Exception, Any]] = deque()
        self._taken: Any = None
        self._waiting: Any = None
        self.robot = ''

    async def __aenter__(self) -> Self:
        self._interruption = self._loop.interruption()
        self._active.reset(self._ttl)
        self._jobs = [self._loop.spawn(self._take_part())]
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
        interruption = self._interruption
        self._interruption = None
        assert interruption is not None
        cancelled = interruption.end(error)
        if kind is not GeneratorExit:
            await wait_for_all(self._loop, *self._jobs)
        if self._lost is not None and (error is None or cancelled):
            raise self._lost from error

    async def __anext__(self) -> LogRecord:
        """
        Return the next record and mark the previous one as processed.

        :raises RecordsGoneError: the next records no longer exist; continue iterating for the rest.
        """
        taken, self._taken = self._taken, None
        _resolve(taken)
        while True:
            while not self._ready:
                self._waiting = self._loop.future()
                await self._waiting
            robot, found, taken = self._ready.popleft()
            if isinstance(found, Exception) or self._keeps(robot):
                break
            _resolve(taken)
        self._taken = taken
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

    async def _take_part(self) -> None:
        """Be a member whenever there is work; the loss of the lease cancels the user's block."""
        while True:
            try:
                async with self._member:
                    await self._share()
            except LockLostError as error:
                self._lost = error
                if self._interruption is not None:
                    self._interruption.interrupt()
                await self._hand_out('', error)
            except Exception as error:  # noqa: BLE001 -- told to whoever takes the records
                await self._hand_out('', error)
            self._member = self._lock(self._own)
            while not self._active.remaining_s:
                self._woken = self._loop.future()
                await self._woken

    async def _share(self) -> None:
        """Periodically update the set of robots assigned to this program, until it is idle."""
        try:
            while self._held or self._active.remaining_s:
                try:
                    found = await self._keys.range(f'{self._prefix}@members/', linearizable=False)
                except RobotNotFoundError:
                    # The assignment stays valid as long as the locks are held.
                    continue
                members = [item.key for item in found.items] if found else []
                if self._own in members:
                    mine = self._robots[members.index(self._own) :: len(members)]
                    self._assigned = frozenset(mine)
                    for robot in mine:
                        _resolve(self._reassigned.pop(robot, None))
                await self._loop.sleep(LOOK_S)
        finally:
            self._assigned = frozenset()

    async def _serve(self, robot: str) -> None:
        """Deliver a robot's records while it has some and is assigned to this program."""
        sources = Sources(self._log, self._stream, robot, ['', *self._robots])
        while True:
            try:
                await self._wait_for_records(robot, sources)
                if await self._join(robot):
                    self._held.add(robot)
                    try:
                        async with self._lock(f'{self._prefix}{robot}/holder'):
                            await self._read(robot, sources)
                    finally:
                        self._held.remove(robot)
            except (LockLostError, RobotNotFoundError):
                # Another program has taken over, or the robot is off; the other robots continue.
                await self._loop.sleep(PAUSE_S)
            except Exception as error:  # noqa: BLE001 -- told to whoever takes the records
                await self._hand_out(robot, error)

    async def _wait_for_records(self, robot: str, sources: Sources) -> None:
        """Wait until a stream goes on after the stored position; this writes nothing."""
        while True:
            found = await self._keys.get(self._prefix + robot, linearizable=False)
            if found.status not in (Status.UNKNOWN, Status.NO_QUORUM):
                offset = self._resume_at(robot, _position_in(found))
                page = await sources.read(offset, count_max=1, wait=WAIT_S)
                if page.status is not Status.UNKNOWN:
                    if page.raise_for_status().records or page.missing:
                        return
                    continue
            await self._loop.sleep(PAUSE_S)

    async def _join(self, robot: str) -> bool:
        """Become or stay a member; return whether a robot is assigned in good time."""
        self._active.reset(self._ttl)
        _resolve(self._woken)
        if robot not in self._assigned:
            assigned = self._reassigned[robot] = self._loop.future()
            timer = self._loop.spawn(Deadline(self._ttl / 2).wait(self._loop))
            try:
                await wait_for_first(self._loop, [assigned, timer])
            finally:
                timer.cancel()
        return robot in self._assigned

    def _resume_at(self, robot: str, position: int | None) -> int | None:
        """Return where to read from, without the missing records that were reported already."""
        passed = self._passed.get(robot)
        return passed[1] if passed is not None and passed[0] == position else position

    def _keeps(self, robot: str) -> bool:
        """Return whether to go on with a robot; a handover before `done` would repeat records."""
        return robot in self._assigned or not self._places[robot].is_saved

    async def _read(self, robot: str, sources: Sources) -> None:
        """Deliver records until the robot is reassigned, or has had none for the `ttl`."""
        place = ConsumerPosition(self._keys, self._loop, self._prefix + robot)
        await place.take()
        self._places[robot] = place
        offset = self._resume_at(robot, place.next)
        busy = Deadline(self._ttl)
        while self._keeps(robot) and (busy.remaining_s or not place.is_saved):
            page = await sources.read(offset, wait=WAIT_S)
            if page.status is Status.UNKNOWN:
                await self._loop.sleep(PAUSE_S)
                continue
            for gone in page.raise_for_status().missing:
                if gone.reason is not Reason.COMPACTED:
                    await self._hand_out(robot, RecordsGoneError(self._stream, gone))
            for record in page.records:
                await self._hand_out(robot, record)
                if place.next != record.offset + 1:
                    return
                busy.reset(self._ttl)
            offset = page.next
            self._passed[robot] = place.next, offset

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


def _position_in(found: KeyRange) -> int | None:
    item = found.raise_for_status().item
    return int(item.value) if item is not None and item.value else None


def _resolve(future: Any) -> None:
    if future is not None and not (future.done() or future.cancelled()):
        future.set_result(None)
