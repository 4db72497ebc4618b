"""
Keeps a robot responsive during a slow disk write.

The runtime thread does its own writes, since handing them to another thread would add two thread
wake-ups to every decision. But a flash card that erases blocks can stall for seconds, and peers
would consider the robot dead: a healthy leader whose followers all stall for an election timeout
would step down. So if a write lasts longer than a heartbeat, a standby thread sends heartbeats and
buffers incoming frames until it completes. The runtime thread touches no state meanwhile, and the
standby thread does nothing else.
"""

from __future__ import annotations

from collections.abc import Callable
import threading

from swarm_consensus.core.storage.port import Storage
from swarm_consensus.core.storage.wrapper import Arguments, StorageWrapper

# If one write takes longer, the disk counts as broken and the standby thread stops covering for it.
STAND_IN_S_MAX = 10.0


class WatchedStorage(StorageWrapper):
    """
    Storage wrapper that lets another thread run a callback during a write.

    :ivar writing: set when a write starts; the waiting thread clears it.
    """

    def __init__(self, storage: Storage) -> None:
        super().__init__(storage)
        self._lock = threading.Lock()
        self._write_count = 0
        self._is_writing = False
        self.writing = threading.Event()

    @property
    def write_number(self) -> int:
        """Return the number of the write in progress, or 0 if there is none."""
        return self._write_count if self._is_writing else 0

    def run_during_write(self, number: int, act: Callable[[], None]) -> bool:
        """Run `act` within write `number`; return False if that write has finished."""
        with self._lock:
            if self.write_number != number:
                return False
            act()
            return True

    def _around(self, write: Callable[[*Arguments], None], *arguments: *Arguments) -> None:
        self._write_count += 1
        self._is_writing = True
        if not self.writing.is_set():
            self.writing.set()
        try:
            write(*arguments)
        finally:
            with self._lock:
                self._is_writing = False
