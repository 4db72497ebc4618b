"""A disk of any size for the budgets, without a mount."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from swarm_consensus.core.storage.budget import RobotDisk


class SmallDisk(RobotDisk):
    """
    A disk of `size_bytes` that holds the files below `root`. Its clock is `time_s`.

    :ivar peak_bytes: the most that it held whenever a budget looked at it.
    """

    def __init__(self, root: Path, size_bytes: int) -> None:
        super().__init__(lambda _: self.size_bytes - self.used_bytes(), lambda: self.time_s)
        self.size_bytes = size_bytes
        self.time_s = 0.0
        self.peak_bytes = 0
        self._root = root

    def used_bytes(self) -> int:
        """Return the size of all files."""
        used = 0
        for path in self._root.rglob('*'):
            with suppress(FileNotFoundError):
                used += path.stat().st_size if path.is_file() else 0
        self.peak_bytes = max(self.peak_bytes, used)
        return used
