"""Times the disk writes of a robot, for its findings and its metrics."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
import time

from swarm_consensus.core.storage.port import Storage
from swarm_consensus.core.storage.wrapper import Arguments, StorageWrapper

WRITES_KEPT = 20


class DiskWrites:
    """
    The writes of one storage. Other threads than the runtime's may read only `is_writing`.

    :ivar recent: the end on the monotonic clock and the duration of the last writes, in s.
    :ivar observers: called with the duration of each successful write, in s.
    """

    def __init__(self) -> None:
        self.recent: deque[tuple[float, float]] = deque(maxlen=WRITES_KEPT)
        self.observers: list[Callable[[float], None]] = []
        self.is_writing = False

    def wrap_storage(self, storage: Storage) -> Storage:
        """Return a storage whose writes are measured, and forget those of an earlier one."""
        self.recent.clear()
        return _TimedStorage(storage, self)


class _TimedStorage(StorageWrapper):
    def __init__(self, storage: Storage, writes: DiskWrites) -> None:
        super().__init__(storage)
        self._writes = writes

    def _around(self, write: Callable[[*Arguments], None], *arguments: *Arguments) -> None:
        writes = self._writes
        start_s = time.monotonic()
        writes.is_writing = True
        try:
            write(*arguments)
        finally:
            writes.is_writing = False
        end_s = time.monotonic()
        writes.recent.append((end_s, end_s - start_s))
        for observe in writes.observers:
            observe(end_s - start_s)
