"""
Numbered steps that update a directory of streams once it is locked.

The directory has no version, so all steps run at each start, and each can be repeated.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path


def _remove_old_lock_file(folder: Path) -> None:
    """Remove the lock file of release 0.2, which has a valid name of a stream."""
    if (path := folder / 'lock').is_file():
        path.unlink()


def _remove_old_unfinished_files(folder: Path) -> None:
    """Remove the half-written files that a crash of a release up to 0.5 has left."""
    for path in list(folder.rglob('*.new')):
        # A stream may have such a name too.
        if path.is_file():
            path.unlink()


_STEPS: dict[int, Callable[[Path], None]] = {
    1: _remove_old_lock_file,
    2: _remove_old_unfinished_files,
}


def migrate(folder: Path) -> None:
    """
    Run all steps in order.

    :raises OSError: a file cannot be removed.
    """
    for step in _STEPS.values():
        step(folder)
