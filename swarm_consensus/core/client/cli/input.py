"""Reads files and standard input without reading past a size limit."""

from __future__ import annotations

import os
from pathlib import Path
from typing import IO

from swarm_consensus.core.settings.size_limits import SizeLimit

# Enough for an uncompressed PNG of 50 million pixels with four 16-bit channels.
PICTURE_FILE = SizeLimit(500_000_000)
SETTINGS_FILE = SizeLimit(1_000_000)

_CHUNK_BYTES = 1 << 16


def read_file(path: Path, limit: SizeLimit) -> bytes:
    """
    Return the content of a file, which may be a pipe or a device.

    :raises ValueError: it cannot be read, or is too large.
    """
    try:
        with path.open('rb') as file:
            size = os.fstat(file.fileno()).st_size
            if size > limit.maximum:
                raise ValueError(limit.exceeded(str(path), size))
            return read_stream(file, str(path), limit)
    except OSError as error:
        raise ValueError(f'{path}: {error.strerror}') from None


def read_stream(stream: IO[bytes], what: str, limit: SizeLimit) -> bytes:
    """
    Return the rest of a stream.

    :param what: names the stream in the error.
    :raises ValueError: it is too large.
    """
    data = bytearray()
    while True:
        chunk = stream.read(_CHUNK_BYTES)
        data += chunk
        if len(data) > limit.maximum:
            raise ValueError(limit.exceeded(what, None))
        # A buffered stream returns less only at its end. A terminal reports that end only once.
        if len(chunk) < _CHUNK_BYTES:
            return bytes(data)
