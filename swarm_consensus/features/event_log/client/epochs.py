"""
Leader and committed range of a shared stream, kept in the committed key-value store.

A shared stream is a chain of epochs. Each epoch is a range of its leader's own stream. A record is
committed once the range covers it. Each update requires the previous version, so a closed epoch
cannot grow: its leader is fenced. This follows the virtual log of Delos (Balakrishnan et al.,
2020), which chains logs in the same way.

The keys under `log/@shared/<stream>/` hold JSON arrays: `head` is the current `Epoch`,
`epochs/<number>` a former one, and `producers/<name>` a `ProducerProgress`. On disk, a record's key
is `token/producer/number/key`; records without their epoch's token are ignored.
"""

from __future__ import annotations

from collections.abc import Awaitable, Mapping
import json
from typing import Any, Protocol

from swarm_consensus.core.base.values import value
from swarm_consensus.features.keyvalue.client.values import KeyChange, KeyRange
from swarm_consensus.features.keyvalue.protocol.operations import ResultStatus

# Used in place of a robot name; real names never start with '@'.
SHARED = '@shared'


class EpochKeys(Protocol):
    """The key-value store methods that a shared stream needs."""

    def get(self, key: str) -> Awaitable[KeyRange]: ...
    def put(self, key: str, value: str) -> Awaitable[KeyChange]: ...
    def transaction(
        self, put: Mapping[str, str], *, expected_versions: Mapping[str, int]
    ) -> Awaitable[KeyChange]: ...


@value
class Epoch:
    """
    The part of a shared stream that one leader wrote.

    :param number: epoch number, starting at 1; 0 if the stream has no epoch yet.
    :param token: identifies the epoch's records in the robot's stream.
    :param first: offset of its first record in the shared stream.
    :param end: offset after its last record in the shared stream.
    :param shift: offset in the robot's stream minus offset in the shared stream.
    """

    number: int = 0
    token: str = ''
    robot: str = ''
    first: int = 0
    end: int = 0
    shift: int = 0

    @property
    def text(self) -> str:
        """Return the epoch serialized as a key value."""
        return json.dumps([self.number, self.token, self.robot, self.first, self.end, self.shift])


@value
class ProducerProgress:
    """
    Progress of a producer in a shared stream.

    :param next: all records numbered below this are in the stream.
    :param seen: the stream has no other records of this producer before this offset.
    """

    next: int
    seen: int


class Epochs:
    """The keys of one shared stream. Calls raise NoAnswerError if the swarm does not answer."""

    def __init__(self, keys: EpochKeys, stream: str) -> None:
        self._keys = keys
        self._prefix = f'log/{SHARED}/{stream}/'
        self._head = f'{self._prefix}head'
        self._ended: dict[int, Epoch] = {}

    async def head(self) -> tuple[Epoch, int]:
        """Return the current epoch and the version of its key."""
        numbers, version = await self._get(self._head)
        return Epoch(*numbers), version

    async def at(self, offset: int, head: Epoch) -> Epoch:
        """Return the epoch that contains an offset."""
        epoch = head
        while offset < epoch.first:
            number = epoch.number - 1
            if number not in self._ended:
                key = f'{self._prefix}epochs/{number}'
                fields, version = await self._get(key)
                if not version:
                    raise ValueError(f"the key '{key}' of a shared stream was deleted")
                self._ended[number] = Epoch(*fields)
            epoch = self._ended[number]
        return epoch

    async def replace(self, head: Epoch, version: int, new: Epoch) -> bool:
        """Extend the current epoch or start a new one; return False on a concurrent change."""
        changes = {self._head: new.text}
        if head.number and new.number != head.number:
            changes[f'{self._prefix}epochs/{head.number}'] = head.text
        change = await self._keys.transaction(changes, expected_versions={self._head: version})
        if change.result is ResultStatus.CONFLICT:
            return False
        return change.raise_for_status().done

    async def progress(self, producer: str) -> ProducerProgress | None:
        """Return a producer's stored progress, or None if it has never written."""
        fields, version = await self._get(f'{self._prefix}producers/{producer}')
        return ProducerProgress(*fields) if version else None

    async def note(self, producer: str, progress: ProducerProgress) -> None:
        """Store a producer's progress."""
        text = json.dumps([progress.next, progress.seen])
        (await self._keys.put(f'{self._prefix}producers/{producer}', text)).raise_for_status()

    async def _get(self, key: str) -> tuple[list[Any], int]:
        item = (await self._keys.get(key)).raise_for_status().item
        return ([], 0) if item is None else (json.loads(item.value), item.version)
