"""
MCAP file that always has a valid footer and is synced to disk within two seconds.

Recordings must survive killed processes, power loss and full disks. Each write therefore appends
the shortest valid footer, which the next write overwrites. A background thread syncs the file, so
that a slow disk does not block the writer from running a robot or receiving frames.
"""

from __future__ import annotations

import errno
import os
from pathlib import Path
import struct
import threading

from swarm_consensus.core.base.private_files import open_private
from swarm_consensus.core.storage.folder import sync_folder

# Minimum interval between disk syncs.
SYNC_S = 1.0
MAGIC = b'\x89MCAP0\r\n'
# DataEnd and Footer without checksums and without a summary: opcode, length, content.
END = struct.pack('<BQI', 0x0F, 4, 0) + struct.pack('<BQQQI', 0x02, 20, 0, 0, 0) + MAGIC


class GrowingFile:
    """
    A new private file for a `mcap.writer.Writer`; never overwrites an existing file.

    :raises OSError: if the file cannot be created.
    """

    def __init__(self, path: Path) -> None:
        flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC
        self._descriptor = open_private(path, flags)
        try:
            sync_folder(path.parent)
        except OSError as error:
            # Some network file systems persist names on their own and do not support directory
            # sync.
            if error.errno != errno.EINVAL:
                os.close(self._descriptor)
                raise
        # Offset of the footer, which the next write overwrites.
        self._size = 0
        self._parts: list[bytes] = []
        self._waiting = 0
        self._error: OSError | None = None
        self._has_unsynced_data = threading.Event()
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._sync, name='recording', daemon=True)
        self._thread.start()

    @property
    def closed(self) -> bool:
        """Return whether the file is closed."""
        return self._closing.is_set()

    def write(self, data: bytes) -> int:
        """Buffer bytes until the next `flush`."""
        self._parts.append(data)
        self._waiting += len(data)
        return len(data)

    def tell(self) -> int:
        """Return the number of bytes written, including buffered ones."""
        return self._size + self._waiting

    def flush(self) -> None:
        """
        Write the buffer; it survives a crash immediately and a power loss once synced.

        :raises OSError: if the disk is full, now or during an earlier sync. The file ends before
            the data that could not be written.
        """
        self._write_buffer(END)
        self._has_unsynced_data.set()

    def close(self) -> None:
        """
        Write any buffered data, which must include its own footer, then sync and close.

        :raises OSError: see `flush`.
        """
        self._closing.set()
        self._has_unsynced_data.set()
        self._thread.join()
        try:
            self._write_buffer(b'')
            os.fdatasync(self._descriptor)
        finally:
            os.close(self._descriptor)

    def _write_buffer(self, end: bytes) -> None:
        data = b''.join(self._parts)
        self._parts.clear()
        self._waiting = 0
        if self._error is not None:
            raise self._error
        if not data:
            return
        left = memoryview(data + end)
        at = self._size
        try:
            while left:
                written = os.pwrite(self._descriptor, left, at)
                left = left[written:]
                at = at + written
        except OSError:
            # Restoring the footer needs no new disk space.
            end = END if self._size else b''
            os.pwrite(self._descriptor, end, self._size)
            os.ftruncate(self._descriptor, self._size + len(end))
            raise
        self._size += len(data)

    def _sync(self) -> None:
        """Sync written data to disk, at most once every `SYNC_S`."""
        while not self._closing.wait(SYNC_S):
            self._has_unsynced_data.wait()
            self._has_unsynced_data.clear()
            try:
                os.fdatasync(self._descriptor)
            except OSError as error:
                self._error = error
                return
