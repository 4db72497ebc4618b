"""
The disk space that each kind of data may take. What remains is reserved for the log.

A kind's budget is a share of the free space plus its own size, as with the dynamic thresholds of a
shared buffer (Choudhury and Hahne 1998). So the kinds need not know each other, none can starve
another, and all budgets shrink when the log or another program grows. Together, the five kinds
leave at least 512 MiB free, or half of the space if there was less than 1 GiB.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from enum import Enum
import errno
import math
import os
from pathlib import Path
import stat
import threading
import time

# A kind may take half of the space beyond this, or an eighth of all space if that is more.
RESERVE_BYTES = 1 << 30
_LARGE_SHARE = 2
_SMALL_SHARE = 8
# After a refusal, the files are not measured again for this long.
REMEASURE_S = 1.0
# A refusal is reported for this long. A later, smaller write that fits does not undo its loss.
REPORT_S = 600.0


class DataKind(Enum):
    """The kinds of data that have a budget."""

    STREAMS = 'streams'
    MEMORIES = 'memories'
    PUSHED_MODELS = 'pushed models'
    SHARED_MODELS = 'shared models'
    RECORDINGS = 'recordings'


class NoRoomError(OSError):
    """A write exceeds its budget. It has the errno of a full disk, and is handled like one."""

    def __init__(self, text: str) -> None:
        super().__init__(errno.ENOSPC, text)

    def __str__(self) -> str:
        return str(self.strerror)


def free_bytes_at(path: Path) -> int:
    """Return the free space of the disk on which a path is, or would be created."""
    while True:
        try:
            disk = os.statvfs(path)
        except FileNotFoundError:
            if path == path.parent:
                raise
            path = path.parent
        else:
            return disk.f_bavail * disk.f_frsize


class DiskBudget:
    """The budget of one kind; see `RobotDisk.budget`. It is thread-safe, and may raise OSError."""

    def __init__(
        self, disk: RobotDisk, kind: DataKind, folder: Path, patterns: tuple[str, ...]
    ) -> None:
        self._disk = disk
        self._kind = kind
        self._folder = folder
        self._patterns = patterns
        self._lock = threading.Lock()
        # The last measurement plus all claims since; None before the first.
        self._used_bytes: int | None = None
        self._refused_s = -math.inf
        self._refusal = ''

    @property
    def refusal(self) -> str:
        """Why a write was refused in the last `REPORT_S`, or ''."""
        return self._refusal if self._disk.now_s() - self._refused_s < REPORT_S else ''

    def measure(self) -> tuple[int, int]:
        """Return the bytes that the kind has, and those that it may have."""
        with self._lock:
            used_bytes = self._size_of_files()
            self._used_bytes = used_bytes
        return used_bytes, self._bytes_max(used_bytes)

    def require(self, size_bytes: int) -> None:
        """Raise NoRoomError unless the kind may grow by this much. It measures all its files."""
        used_bytes, bytes_max = self.measure()
        if used_bytes + size_bytes > bytes_max:
            self._refusal = (
                f'the disk has no room for {_in_mb(size_bytes)} more of {self._kind.value}: '
                f'they have {_in_mb(used_bytes)} of their {_in_mb(bytes_max)}, and the remaining '
                'space is reserved for the log'
            )
            self._refused_s = self._disk.now_s()
            raise NoRoomError(self._refusal)

    def claim(self, size_bytes: int) -> None:
        """Count a write before it is made, or raise NoRoomError. It rarely measures the files."""
        used_bytes = self._used_bytes
        if used_bytes is None or used_bytes + size_bytes > self._bytes_max(used_bytes):
            is_known = self._disk.now_s() - self._refused_s < REMEASURE_S
            if is_known:
                raise NoRoomError(self._refusal)
            self.require(size_bytes)
        with self._lock:
            self._used_bytes = (self._used_bytes or 0) + size_bytes

    def _bytes_max(self, used_bytes: int) -> int:
        space = self._disk.free_bytes(self._folder) + used_bytes
        return max((space - RESERVE_BYTES) // _LARGE_SHARE, space // _SMALL_SHARE)

    def _size_of_files(self) -> int:
        return sum(_size(path) for each in self._patterns for path in self._folder.glob(each))


class RobotDisk:
    """
    The budgets of one robot.

    :param free_bytes: returns the free space at a path; a test can simulate a small disk.
    :param now_s: returns a monotonic time.
    """

    def __init__(
        self,
        free_bytes: Callable[[Path], int] = free_bytes_at,
        now_s: Callable[[], float] = time.monotonic,
    ) -> None:
        self.free_bytes = free_bytes
        self.now_s = now_s
        self._budgets: dict[DataKind, DiskBudget] = {}

    def budget(self, kind: DataKind, folder: Path, *patterns: str) -> DiskBudget:
        """
        Return the budget of a kind, which replaces that of an earlier activation.

        :param patterns: match its files and directories in `folder`; by default all.
        """
        budget = self._budgets[kind] = DiskBudget(self, kind, folder, patterns or ('*',))
        return budget

    def refusals(self) -> list[str]:
        """Return the recent refusal of each kind that has one."""
        return [text for budget in tuple(self._budgets.values()) if (text := budget.refusal)]


def _size(path: Path | str) -> int:
    """Return the bytes of a file or a tree; its owner may delete files meanwhile."""
    with suppress(FileNotFoundError):
        status = os.stat(path)
        if not stat.S_ISDIR(status.st_mode):
            return status.st_size
        with os.scandir(path) as entries:
            return sum(_size(entry.path) for entry in entries)
    return 0


def _in_mb(size_bytes: int) -> str:
    return f'{math.ceil(size_bytes / 100_000) / 10:,.1f} MB'
