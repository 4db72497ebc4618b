"""Client interface of the key-value store, backed by an in-process state machine."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Mapping

from swarm_consensus.core.client.loops import AsyncioLoop, Job
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.keyvalue.client.locks import Lock, Renewal
from swarm_consensus.features.keyvalue.client.values import (
    KeyChange,
    KeyEvent,
    KeyEventKind,
    KeyRange,
)
from swarm_consensus.features.keyvalue.protocol.operations import (
    ANY,
    Delete,
    Event,
    Expected,
    Grant,
    KeepAlive,
    Operation,
    Put,
    ResultStatus,
    Revoke,
    Transaction,
)
from swarm_consensus.features.keyvalue.protocol.store import KeyValueStore

# Time that a disconnected client waits for a response.
TIMEOUT_S = 0.1


class LocalKeys:
    """Fake robot with an in-process store; writes time out while `cut_off` is set."""

    def __init__(self, store: LocalKeys | None = None) -> None:
        self.store = KeyValueStore() if store is None else store.store
        self.index = 0
        self.events: list[Event] = []
        self.cut_off = False
        self.last_time = 0

    def apply(self, operation: Operation) -> KeyChange:
        self.index += 1
        if isinstance(operation, Transaction):
            result, events = self.store.transact(self.index, operation.operations)
        else:
            result, events = self.store.apply(self.index, operation)
        self.events += events
        done = result.status is ResultStatus.DONE
        return KeyChange(
            Status.DECIDED if done else Status.REFUSED,
            result.status.name,
            result.status,
            result.index,
            result.version,
            result.modified_index,
            result.lease,
        )

    def pass_time(self, seconds: float) -> None:
        """Advance the committed time, which expires leases."""
        for _ in range(2):
            self.index += 1
            _, events = self.store.elapse(self.index, self.last_time, int(seconds * 1000))
            self.last_time = self.index
            self.events += events

    async def _ask(self, operation: Operation) -> KeyChange:
        await asyncio.sleep(0)
        if self.cut_off:
            await asyncio.sleep(TIMEOUT_S)
            return KeyChange(Status.NO_QUORUM, 'cut off')
        return self.apply(operation)

    async def grant(self, ttl: float, *, request_id: str = '', timeout: float = 2.0) -> KeyChange:
        return await self._ask(Grant(int(ttl * 1000)))

    async def keep_alive(self, lease: int, *, timeout: float = 2.0) -> KeyChange:
        return await self._ask(KeepAlive(lease))

    async def revoke(self, lease: int, *, timeout: float = 2.0) -> KeyChange:
        return await self._ask(Revoke(lease))

    async def put(
        self,
        key: str,
        value: str | bytes,
        *,
        lease: int = 0,
        expected_version: int = ANY,
        expected_index: int = ANY,
        request_id: str = '',
        timeout: float = 2.0,
    ) -> KeyChange:
        data = value.encode() if isinstance(value, str) else value
        return await self._ask(Put(key, data, lease, Expected(expected_version, expected_index)))

    async def delete(self, key: str, *, expected_index: int, timeout: float = 2.0) -> KeyChange:
        return await self._ask(Delete(key, Expected(ANY, expected_index)))

    async def transaction(
        self, put: Mapping[str, str], *, expected_versions: Mapping[str, int]
    ) -> KeyChange:
        puts = [
            Put(key, value.encode(), 0, Expected(expected_versions.get(key, ANY)))
            for key, value in put.items()
        ]
        return await self._ask(Transaction(tuple(puts)))

    async def get(self, key: str, *, linearizable: bool = True) -> KeyRange:
        item = self.store.get(key)
        return KeyRange(Status.DECIDED, '', () if item is None else (item,), False, self.index)

    async def range(self, prefix: str = '', *, linearizable: bool = True) -> KeyRange:
        found = self.store.range(prefix, '', 1_000, 1 << 20).items
        items = [item for item in found if item.key.startswith(prefix)]
        return KeyRange(Status.DECIDED, '', tuple(items), False, self.index)

    def lock(self, key: str, *, ttl: float, hang_timeout: float) -> Lock:
        return Lock(self, AsyncioLoop(), key, '', ttl, hang_timeout)

    def _spawn_on_node(self, renewal: Renewal) -> Job[None]:
        return asyncio.create_task(renewal(self, AsyncioLoop()))

    async def key_events(self, prefix: str = '', *, from_index: int = 1) -> AsyncIterator[KeyEvent]:
        told = 0
        while True:
            while told < len(self.events):
                event = self.events[told]
                told += 1
                if event.index >= from_index and event.key.startswith(prefix):
                    kind = KeyEventKind(int(event.kind))
                    yield KeyEvent(kind, event.key, event.value, event.version, event.index)
            await asyncio.sleep(0.001)
