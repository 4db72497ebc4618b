"""
A simulated stream directory that can suffer a power failure or process crash at any step.

Each call of the port consists of steps, and the crash occurs before a given step. Unsynced data may
survive fully, partly or not at all, independently for each 512-byte sector.
"""

from __future__ import annotations

import errno
from random import Random

from swarm_consensus.core.storage.files import UNFINISHED
from swarm_consensus.core.storage.memory import SimulatedCrash

SECTOR = 512


class FragileFolder:
    """
    An in-memory directory with crash injection.

    :param crash_at: number of the step before which to crash, starting at 1; 0 disables it.
    :param room: disk capacity in bytes.
    :ivar steps: number of steps so far.
    """

    def __init__(self, files: dict[str, bytes], crash_at: int = 0, room: int = 1 << 40) -> None:
        self.files = dict(files)
        self.room = room
        self.steps = 0
        self.crash_at = crash_at
        # File contents known to be durable.
        self._synced = dict(files)

    def _step(self) -> None:
        self.steps += 1
        if self.steps == self.crash_at:
            raise SimulatedCrash

    def _require_room(self, name: str, size: int) -> None:
        others = sum(len(data) for other, data in self.files.items() if other != name)
        if others + size > self.room:
            raise OSError(errno.ENOSPC, 'No space left on device')

    def names(self) -> list[str]:
        """Return the names of all files, sorted."""
        return sorted(self.files)

    def size(self, name: str) -> int:
        """Return the size of a file in bytes."""
        return len(self.files[name])

    def read(self, name: str, at: int = 0, size: int = -1) -> bytes:
        """Return the contents of a file from an offset."""
        if name not in self.files:
            raise OSError(errno.ENOENT, 'No such file or directory')
        return self.files[name][at:] if size < 0 else self.files[name][at : at + size]

    def create(self, name: str, data: bytes) -> None:
        """Create or replace a file."""
        self._step()
        self._require_room(name, len(data))
        self.files[name + UNFINISHED] = data[: len(data) // 2]
        self._step()
        del self.files[name + UNFINISHED]
        self.files[name] = self._synced[name] = data
        self._step()

    def write(self, name: str, at: int, data: bytes) -> None:
        """Overwrite a file from an offset."""
        self._step()
        self.files[name] = self.files[name][:at] + self.files[name][at : at + len(data)]
        if len(data) > 1:
            # A killed process leaves behind the part that the OS had accepted.
            self.files[name] = self.files[name][:at] + data[: len(data) // 2]
        self._step()
        self._require_room(name, at + len(data))
        self.files[name] = self.files[name][:at] + data

    def sync(self, name: str) -> None:
        """Flush a file to disk."""
        self._step()
        self._synced[name] = self.files[name]
        self._step()

    def remove(self, name: str) -> None:
        """Remove a file."""
        self._step()
        del self.files[name]
        self._synced.pop(name, None)
        self._step()

    def close(self) -> None:
        """Release open files."""

    def after_power_failure(self, random: Random) -> dict[str, bytes]:
        """Return the disk contents after a power failure."""
        found = {}
        for name, data in self.files.items():
            old = self._synced.get(name, b'')
            size = random.choice([len(old), len(data), (len(old) + len(data)) // 2])
            parts = []
            for at in range(0, size, SECTOR):
                chosen = random.choice([old, data])[at : at + SECTOR]
                parts.append(chosen.ljust(min(SECTOR, size - at), b'\0')[: size - at])
            # A sector without pending writes is unchanged.
            found[name] = b''.join(parts) if old != data else data
        return found
