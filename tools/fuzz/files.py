"""The files of streams, in memory."""

from __future__ import annotations

from swarm_consensus.features.event_log.store.book import Key


class MemoryFiles(dict[str, bytes]):
    """Implements `Files`."""

    def names(self) -> list[str]:
        return sorted(self)

    def size(self, name: str) -> int:
        return len(self[name])

    def read(self, name: str, at: int = 0, size: int = -1) -> bytes:
        return self[name][at : None if size < 0 else at + size]

    def create(self, name: str, data: bytes) -> None:
        self[name] = data

    def write(self, name: str, at: int, data: bytes | bytearray) -> None:
        self[name] = self[name][:at].ljust(at, b'\0') + data

    def remove(self, name: str) -> None:
        del self[name]

    def sync(self, name: str) -> None:
        """Do nothing: memory needs no sync."""

    def close(self) -> None:
        """Do nothing: no file is open."""


class MemoryShelf(dict[Key, MemoryFiles]):
    """Implements `Shelf`."""

    def files(self, key: Key, make: bool) -> MemoryFiles | None:
        return self.setdefault(key, MemoryFiles()) if make else self.get(key)

    def copies(self) -> list[Key]:
        return list(self)

    def remove(self, key: Key) -> None:
        self.pop(key, None)

    def set_aside(self, key: Key) -> str:
        self.remove(key)
        return 'aside'

    def close(self) -> None:
        """Do nothing: nothing is locked."""
