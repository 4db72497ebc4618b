"""A storage wrapper that delegates all calls and runs a hook around each write."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from typing import TypeVarTuple

from swarm_consensus.core.base.records import Record
from swarm_consensus.core.log.raft.effects import Persist
from swarm_consensus.core.storage.port import RecordsCopy, Recovered, Storage

Arguments = TypeVarTuple('Arguments')


class StorageWrapper(ABC):
    """Base class of wrappers that implement the `Storage` port."""

    def __init__(self, storage: Storage) -> None:
        self._storage = storage

    @abstractmethod
    def _around(self, write: Callable[[*Arguments], None], *arguments: *Arguments) -> None:
        """Call a write method of the wrapped storage."""

    @property
    def last_boot(self) -> int:
        """See the port."""
        return self._storage.last_boot

    def boot(self, now_ms: int) -> int:
        """See the port."""
        return self._storage.boot(now_ms)

    def load(self) -> Recovered:
        """See the port."""
        return self._storage.load()

    def copy_records(self) -> RecordsCopy:
        """See the port."""
        return self._storage.copy_records()

    def write(self, persist: Persist, records: Sequence[Record] = ()) -> None:
        """See the port."""
        self._around(self._storage.write, persist, records)

    def write_records(self, records: Sequence[Record]) -> None:
        """See the port."""
        self._around(self._storage.write_records, records)

    def note_committed(self, index: int, term: int) -> None:
        """See the port."""
        self._storage.note_committed(index, term)

    def close(self) -> None:
        """See the port."""
        self._storage.close()
