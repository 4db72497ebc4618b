"""Repairs a recording that lost its footer in a power failure during a write."""

from __future__ import annotations

from contextlib import suppress
import os
from pathlib import Path
import shutil

from swarm_consensus.core.base.private_files import create_private
from swarm_consensus.core.loop.recording.growing_file import END, MAGIC
from swarm_consensus.core.loop.recording.journal import McapInput


def mend(path: Path) -> Path | None:
    """
    Write a footer after the last readable record of an MCAP file, if it has none.

    :returns: path of a new file with the removed trailing bytes; None if the file had a footer.
    :raises ValueError: if the file is not MCAP or has no readable records.
    :raises OSError: if the file cannot be read or written; it is left unchanged.
    """
    with open(path, 'r+b') as file:
        size = file.seek(0, os.SEEK_END)
        file.seek(max(0, size - len(MAGIC)))
        if size > len(MAGIC) and file.read() == MAGIC:
            return None
        whole = 0
        with McapInput(path) as reader, suppress(ValueError):
            for _ in reader.records(validate_crcs=True):
                whole = reader.tell()
        if not whole:
            raise ValueError(f'{path}: not a recording, or it has no readable data')
        rest = path.with_name(f'{path.name}.rest')
        with create_private(rest) as behind:
            file.seek(whole)
            shutil.copyfileobj(file, behind)
            behind.flush()
            os.fsync(behind.fileno())
        file.seek(whole)
        file.truncate()
        file.write(END)
        file.flush()
        os.fsync(file.fileno())
        return rest
