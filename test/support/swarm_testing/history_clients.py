"""Clients that change keys and append records, and record every result (history_checks.py)."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from itertools import count
from random import Random

from swarm_consensus.client import AsyncioSwarmClient
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.keyvalue.client.values import KeyChange
from swarm_consensus.features.keyvalue.protocol.operations import Item, ResultStatus
from swarm_testing.history_checks import (
    Effect,
    Operation,
    Reply,
    Violation,
    check_counter,
    check_operations,
)
from swarm_testing.patience import WAIT_S

STREAM = 'notes'
COUNTER = 'counter'
# Prefix of the key that only one operation writes. Its version counts the operation's effects.
MARK = 'mark/'
# The client resends after 1 s, so calls with the longer timeouts have several attempts.
TIMEOUTS_S = (0.3, 1.5, 4.0)
THINK_S = 0.3
CALLS_MAX = 4

Call = Callable[[float], Awaitable[Reply]]


def _reply(change: KeyChange) -> Reply:
    index = change.index if change.status is Status.DECIDED else None
    return Reply(change.status.name, change.reason, index, change.result is ResultStatus.CONFLICT)


class HistoryRecorder:
    """
    Runs the workloads until `stopped` is set. Each has one operation in flight.

    :ivar operations: all operations, by kind.
    """

    def __init__(self, random: Random) -> None:
        self.operations: dict[str, list[Operation]] = {'put': [], 'increment': [], 'append': []}
        self.stopped = False
        self._random = random
        self._names = count(1)
        self._repeatable: list[tuple[Operation, Call]] = []

    async def put(self, client: AsyncioSwarmClient) -> None:
        """Put keys."""
        ids = self._request_ids()
        while not self.stopped:
            name, request_id = f'put{next(self._names)}', next(ids)

            async def call(timeout: float, name: str = name, id_: str = request_id) -> Reply:
                return _reply(await client.put(MARK + name, '', request_id=id_, timeout=timeout))

            await self._run('put', name, call, bool(request_id))

    async def increment(self, client: AsyncioSwarmClient) -> None:
        """Increment the counter with transactions."""
        ids = self._request_ids()
        while not self.stopped:
            # A local read also works without a quorum. If it is stale, the transaction conflicts.
            read = await client.get(COUNTER, linearizable=False, timeout=1.5)
            item = read.item if read else None
            version, value = (0, 0) if item is None else (item.version, int(item.value))
            name, request_id = f'increment{next(self._names)}', next(ids)
            call = _transaction(client, name, request_id, version, value + 1)
            await self._run('increment', name, call, bool(request_id))

    async def append(self, client: AsyncioSwarmClient) -> None:
        """Append records to the stream of the client's robot."""
        producer = f'producer{next(self._names)}'
        while not self.stopped:
            number = next(self._names)
            numbered = self._random.random() < 0.7
            call = _append(
                client, f'append{number}', *((producer, number) if numbered else ('', 0))
            )
            operation = await self._run('append', f'append{number}', call, numbered, late=False)
            # After a higher number, any record counts as a duplicate, even if it was never written.
            if numbered and operation.acknowledged:
                self._repeatable.append((operation, call))

    def _request_ids(self) -> Iterator[str]:
        """Yield the ids of short sessions, and '' for ids that the client generates."""
        while True:
            session = f'session{next(self._names)}'
            for sequence in range(1, self._random.randint(2, 10)):
                yield f'{session}#{sequence}'
            yield from [''] * self._random.randrange(5)

    async def _run(
        self, kind: str, name: str, call: Call, has_id: bool, late: bool = True
    ) -> Operation:
        operation, random = Operation(name), self._random
        self.operations[kind].append(operation)
        for _ in range(CALLS_MAX):
            reply = await call(random.choice(TIMEOUTS_S))
            operation.replies.append(reply)
            await asyncio.sleep(random.uniform(0.0, THINK_S))
            if not has_id or random.random() > (0.8 if reply.status == 'UNKNOWN' else 0.1):
                break
        # A successful repetition of a refused operation would hide a false refusal.
        if has_id and late and not operation.refused:
            self._repeatable.append((operation, call))
        return operation

    def repetitions(self, count_max: int) -> Callable[[], Awaitable[None]]:
        """Select some of the operations so far; return a function that repeats their ids."""
        chosen = self._random.sample(self._repeatable, min(count_max, len(self._repeatable)))

        async def repeat() -> None:
            for operation, call in chosen:
                operation.replies.append(await call(max(TIMEOUTS_S)))

        return repeat

    async def check(self, clients: list[AsyncioSwarmClient]) -> list[Violation]:
        """Compare the history with the state of every robot, given a client of each."""
        found: list[Violation] = []
        records: dict[str, Effect] = {}
        for client in clients:
            async for record in client.log(STREAM, follow=False):
                name = record.data.decode()
                before = records.get(name, Effect(0, 0))
                records[name] = Effect(before.count + 1, record.offset)
            items = await _items(client)
            counter = items.pop(COUNTER)
            marks = {key.removeprefix(MARK): item for key, item in items.items()}
            effects = {name: Effect(x.version, x.modified_index) for name, x in marks.items()}
            found += check_operations(
                self.operations['put'] + self.operations['increment'], effects
            )
            numbers = {name: int(item.value) for name, item in marks.items() if item.value}
            found += check_counter(int(counter.value), numbers)
        return list(dict.fromkeys(found + check_operations(self.operations['append'], records)))


def _transaction(
    client: AsyncioSwarmClient, name: str, request_id: str, version: int, value: int
) -> Call:
    async def call(timeout: float) -> Reply:
        put = {COUNTER: str(value), MARK + name: str(value)}
        change = await client.transaction(
            put, expected_versions={COUNTER: version}, request_id=request_id, timeout=timeout
        )
        return _reply(change)

    return call


def _append(client: AsyncioSwarmClient, name: str, producer: str, number: int) -> Call:
    async def call(timeout: float) -> Reply:
        result = await client.log.append(
            STREAM, name.encode(), producer=producer, number=number, timeout=timeout
        )
        known = result.status is Status.DECIDED and result.offset >= 0
        return Reply(result.status.name, result.reason, result.offset if known else None)

    return call


async def _items(client: AsyncioSwarmClient) -> dict[str, Item]:
    """Read the counter and all marks."""
    items: dict[str, Item] = {}
    for prefix in (COUNTER, MARK):
        after, more = '', True
        while more:
            page = (await client.range(prefix, after=after, timeout=WAIT_S)).raise_for_status()
            items |= {item.key: item for item in page.items}
            after, more = page.items[-1].key, page.more
    return items
