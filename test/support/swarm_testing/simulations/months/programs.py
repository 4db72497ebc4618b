"""Runs the asyncio code of clients against the robots, in virtual time."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Coroutine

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

# Iterations of the event loop in each step of the swarm; a chain of awaits needs several.
LOOP_TURNS = 8


async def until(condition: Callable[[], object]):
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
        response = await until(lambda: self._virtual.response(key, KeyValueResponse))
        result = response.result
        assert result is not None, response
        fields = result.status, result.index, result.version, result.modified_index, result.lease
        return KeyChange(response.status, response.reason, *fields)

    async def _read(self, first: str, last: str, linearizable: bool) -> KeyRange:
        key = self._virtual.range(self._robot, first, last, linearizable)
        found = await until(lambda: self._virtual.response(key, RangeResponse))
        return KeyRange(found.status, found.reason, found.items, False, found.applied_index)

    async def get(self, key: str, *, linearizable: bool = True, timeout=None) -> KeyRange:
        return await self._read(key, f'{key}\0', linearizable)

    async def range(self, prefix: str = '', *, linearizable: bool = True, timeout=None) -> KeyRange:
        return await self._read(prefix, prefix_end(prefix), linearizable)

    async def key_events(self, prefix: str = '', *, from_index: int = 1) -> AsyncIterator[KeyEvent]:
        key = self._virtual.watch(self._robot, prefix, prefix_end(prefix), from_index)
        count = 0
        try:
            while True:
                for event in await until(lambda seen=count: self._virtual.watched(key)[seen:]):
                    count += 1
                    kind = KeyEventKind(int(event.kind))
                    yield KeyEvent(kind, event.key, event.value, event.version, event.index)
        finally:
            self._virtual.world.put(self._robot, WatchCancelled(key))


class ProgramLoop:
    """An event loop on the clock of the swarm."""

    def __init__(self, swarm: NightlySwarm) -> None:
        self._loop = asyncio.new_event_loop()
        self._loop.time = swarm.clocks.monotonic

    def start(self, program: Coroutine) -> Callable[[], bool]:
        """Return a function that advances the program, and is true once it has succeeded."""
        task = self._loop.create_task(program)

        def has_ended() -> bool:
            for _ in range(LOOP_TURNS):
                self._loop.call_soon(self._loop.stop)
                self._loop.run_forever()
            if task.done():
                task.result()
            return task.done()

        return has_ended
