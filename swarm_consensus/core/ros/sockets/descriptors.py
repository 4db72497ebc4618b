"""The open file descriptors of this process, as Linux lists them in /proc."""

from __future__ import annotations

from contextlib import suppress
import os
from pathlib import Path

_DIRECTORY = Path('/proc/self/fd')


def open_descriptors() -> list[int]:
    """Return the file descriptors of this process; none on systems other than Linux."""
    return [int(each.name) for each in _DIRECTORY.glob('*')]


def descriptor_target(descriptor: int) -> str:
    """Return the file of a descriptor, ending in ' (deleted)' if it was; '' if it is closed."""
    with suppress(FileNotFoundError):
        return os.readlink(_DIRECTORY / str(descriptor))
    return ''
