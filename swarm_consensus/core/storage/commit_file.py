"""
The newest commit index, in a file that is never synced.

It survives a killed process, and a power failure once the kernel has written it. The reader checks
the index and its term against the log, so a stale, torn or missing file is harmless.
"""

from __future__ import annotations

import os
from pathlib import Path
import struct

from swarm_consensus.core.storage.database import COMMITTED_SUFFIX, companion
from swarm_consensus.core.storage.rows import Row, committed_row

_ROW = struct.Struct('<QQI')


class CommitFile:
    """
    The file beside a database; created by the first write. Any call may raise OSError.

    :param database: path of the database.
    """

    def __init__(self, database: Path) -> None:
        self.path = companion(database, COMMITTED_SUFFIX)
        self._descriptor = -1

    def rows(self) -> list[Row]:
        """Return the content like the rows of the table `committed`, unchecked."""
        data = self.path.read_bytes() if self.path.exists() else b''
        return [_ROW.unpack_from(data)] if len(data) >= _ROW.size else []

    def write(self, index: int, term: int) -> None:
        """Replace the content with a committed entry, which must be durable already."""
        if self._descriptor < 0:
            self._descriptor = os.open(self.path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o644)
        os.pwrite(self._descriptor, _ROW.pack(*committed_row(index, term)), 0)

    def close(self) -> None:
        """Close the file; safe to call twice."""
        if self._descriptor >= 0:
            os.close(self._descriptor)
            self._descriptor = -1
