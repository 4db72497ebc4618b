"""Creates the files and directories of recordings and exports, which only their owner may read."""

from __future__ import annotations

import os
from pathlib import Path
from typing import BinaryIO

PRIVATE_FILE_MODE = 0o600
_FOLDER_MODE = 0o700


def open_private(path: str | Path, flags: int) -> int:
    """Like `os.open`; a new file is private from its first moment."""
    return os.open(path, flags, PRIVATE_FILE_MODE)


def create_private(path: Path, *, overwrite: bool = False) -> BinaryIO:
    """
    Return a new private file, open for writing and reading.

    :param overwrite: remove an existing file first, so that its permissions do not carry over.
    :raises OSError: the file exists, or cannot be created.
    """
    if overwrite:
        path.unlink(missing_ok=True)
    return open(path, 'x+b', opener=open_private)


def make_private_folder(folder: Path) -> None:
    """
    Create a directory and its missing parents; existing ones keep their permissions.

    :raises OSError: a directory cannot be created.
    """
    missing_parents = [each for each in folder.parents if not each.exists()]
    for each in (*reversed(missing_parents), folder):
        each.mkdir(mode=_FOLDER_MODE, exist_ok=True)
