"""A program that reads the stream `orders` with the client's `Consumer`, in virtual time."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Callable

from swarm_consensus.core.client.loops import AsyncioLoop
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.event_log.client.consumers import Consumer
from swarm_consensus.features.event_log.client.methods import _page_from, _read_request
from swarm_consensus.features.event_log.client.values import LogPage
from swarm_consensus.features.keyvalue.client.values import (
    KeyChange,
    KeyEvent,
    KeyEventKind,
    KeyRange,
)
from swarm_consensus.features.keyvalue.messages import (
    KeyValueResponse,
    RangeResponse,
    WatchCancelled,
)
from swarm_consensus.features.keyvalue.protocol.operations import Operation, prefix_end
from swarm_testing.local_keys import LocalKeys
from swarm_testing.simulations.months.swarm import PATIENCE_S, STEP_S, NightlySwarm

TTL_S = 4.0
# Iterations of the event loop in each step of the swarm; a chain of awaits needs several.
LOOP_TURNS = 8


async def _until(condition: Callable[[], object]):
    while not (found := condition()):
        await asyncio.sleep(STEP_S / 2)
    return found


class RobotKeys(LocalKeys):
    """The key-value calls of a client, sent to one robot of the swarm."""

    def __init__(self, swarm: NightlySwarm, robot: str) -> None:
        super().__init__()
        self._virtual = swarm.virtual
        self._robot = robot

    async def _ask(self, operation: Operation) -> KeyChange:
        if self.cut_off:
            return await super()._ask(operation)
        key = self._virtual.change(self._robot, operation, timeout=PATIENCE_S)
        response = await _until(lambda: self._virtual.response(key, KeyValueResponse))
        result = response.result
        assert result is not None, response
        fields = result.status, result.index, result.version, result.modified_index, result.lease
        return KeyChange(response.status, response.reason, *fields)

    async def _read(self, first: str, last: str, linearizable: bool) -> KeyRange:
        key = self._virtual.range(self._robot, first, last, linearizable)
        found = await _until(lambda: self._virtual.response(key, RangeResponse))
        return KeyRange(found.status, found.reason, found.items, False, found.applied_index)

    async def get(self, key: str, *, linearizable: bool = True) -> KeyRange:
        return await self._read(key, f'{key}\0', linearizable)

    async def range(self, prefix: str = '', *, linearizable: bool = True) -> KeyRange:
        return await self._read(prefix, prefix_end(prefix), linearizable)

    async def key_events(self, prefix: str = '', *, from_index: int = 1) -> AsyncIterator[KeyEvent]:
        key = self._virtual.watch(self._robot, prefix, prefix_end(prefix), from_index)
        count = 0
        try:
            while True:
                for event in await _until(lambda seen=count: self._virtual.watched(key)[seen:]):
                    count += 1
                    kind = KeyEventKind(int(event.kind))
                    yield KeyEvent(kind, event.key, event.value, event.version, event.index)
        finally:
            self._virtual.world.put(self._robot, WatchCancelled(key))


class RobotLog:
    """The event log of a client, read from the stores of the robots."""

    def __init__(self, swarm: NightlySwarm, robot: str) -> None:
        self._swarm = swarm
        self._robot = robot

    def of(self, robot: str) -> RobotLog:
        return RobotLog(self._swarm, robot or self._robot)

    async def read(self, stream: str, *, offset=None, count_max=1000, wait=0.0) -> LogPage:
        robot = self._swarm.robots[self._robot]
        request = _read_request(stream, offset, None, False, count_max, wait)
        responses = robot.call(robot.streams.read, request)
        page = _page_from((await _until(lambda: responses))[0])
        assert page.status == Status.DECIDED, page
        return page


class BillingProgram:
    """Runs once a day, and resumes from the positions that it has committed."""

    def __init__(self, swarm: NightlySwarm, crew: tuple[str, ...]) -> None:
        self._swarm = swarm
        self._crew = crew
        self._loop = asyncio.new_event_loop()
        self._loop.time = swarm.clocks.monotonic
        self._next_offsets: dict[str, int] = defaultdict(int)

    def consume(self, robot: str, count: int, *, crashes: bool) -> None:
        """Process `count` records. A crash leaves the program's leases and locks in the store."""
        task = self._loop.create_task(self._consume(robot, count, crashes))

        def has_ended() -> bool:
            for _ in range(LOOP_TURNS):
                self._loop.call_soon(self._loop.stop)
                self._loop.run_forever()
            return task.done()

        self._swarm.wait(f'{count} records are consumed', has_ended)
        task.result()

    async def _consume(self, robot: str, count: int, crashes: bool) -> None:
        keys = RobotKeys(self._swarm, robot)
        log = RobotLog(self._swarm, robot)
        consumer = Consumer(log, keys, AsyncioLoop(), 'orders', 'billing', self._crew, TTL_S)
        async with consumer:
            for _ in range(count):
                record = await anext(consumer)
                expected = self._next_offsets[consumer.robot]
                assert record.offset == expected, (
                    f'{consumer.robot}: {record.offset}, not {expected}'
                )
                self._next_offsets[consumer.robot] += 1
            await consumer.done()
            keys.cut_off = crashes
