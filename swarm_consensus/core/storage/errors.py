"""
Errors of a robot's log storage.

Each error names the file or directory and the remedy. None is handled by silently restarting with
an empty log, because a robot that forgets its vote can vote twice.
"""

from __future__ import annotations

from pathlib import Path


class StorageError(Exception):
    """
    Base storage error; raised directly if a disk failure leaves the contents unknown.

    :param path: the affected file or directory.
    :param text: the problem and its remedy, shown after the path.
    """

    def __init__(self, path: Path | str, text: str) -> None:
        """Store the path; the message is `<path>: <text>`."""
        self.path = Path(path)
        super().__init__(f'{path}: {text}')


class StorageDamaged(StorageError):
    """
    The data read differs from the data written.

    :param where: location in the file, e.g. 'log entry 17' or 'offset 4152'.
    :param text: description of the damage.
    """

    def __init__(self, path: Path | str, where: str, text: str) -> None:
        """Store the location; the message includes the remedy, `finding` does not."""
        self.where = where
        self.finding = f'{path}: damaged at {where}: {text}'
        super().__init__(
            path,
            f'damaged at {where}: {text}; this robot must not vote with it. Restore the directory '
            'from this disk, or let the robot come back without its log (storage: {on_damage: '
            'rejoin})',
        )


class StorageFull(StorageError):
    """The disk is full. The write had no effect, earlier data is intact; retry later."""


class StorageForeign(StorageError):
    """The directory belongs to another robot, swarm or program."""


class StorageLocked(StorageError):
    """
    Another process is using the directory.

    :param pid: its process id; 0 if it could not be read.
    """

    def __init__(self, path: Path | str, pid: int, text: str) -> None:
        """Store the process id."""
        self.pid = pid
        super().__init__(path, text)


class StorageVersionError(StorageError):
    """Another version of this package wrote the directory in an incompatible format."""
