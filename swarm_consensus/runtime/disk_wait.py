"""
What goes on while the disk of a robot works on a write.

The thread of a runtime writes by itself, as to hand each write to another thread would make every
decision wait for two threads to wake. But a card that clears its blocks may take seconds, and the
others would take the robot for dead: a leader whose followers all stall so for an election timeout
would step down, though it is well. So a second thread stands by. Where a write lasts longer than a
heartbeat, it speaks for the robot, and takes in what comes so that nothing is lost, until the
write is done. Meanwhile the first thread touches nothing, and the second does only this.
"""

from __future__ import annotations

from collections.abc import Callable
import threading

from swarm_consensus.storage import Storage
from swarm_consensus.storage.wrapper import Arguments, StorageWrapper


class AttendedStorage(StorageWrapper):
    """
    A storage that lets another thread do something while it writes.

    :ivar writing: set when a write begins; whoever waits for it clears it.
    """

    def __init__(self, storage: Storage) -> None:
        super().__init__(storage)
        self._turn = threading.Lock()
        self._write = 0
        self._under_way = False
        self.writing = threading.Event()

    @property
    def write_number(self) -> int:
        """Return the number of the write under way; 0: none is."""
        return self._write if self._under_way else 0

    def meanwhile(self, number: int, act: Callable[[], None]) -> bool:
        """Do something, unless a write is over; returns whether it was not. It ends only later."""
        with self._turn:
            if self.write_number != number:
                return False
            act()
            return True

    def _around(self, write: Callable[[*Arguments], None], *arguments: *Arguments) -> None:
        self._write += 1
        self._under_way = True
        if not self.writing.is_set():
            self.writing.set()
        try:
            write(*arguments)
        finally:
            with self._turn:
                self._under_way = False
