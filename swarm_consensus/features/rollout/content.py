"""Converts between the files of a model and their blobs, one chunk at a time."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import chain, islice
import os
from pathlib import Path

from swarm_consensus.core.base.blobs import BLOB_BYTES_MAX, CHUNK_BYTES, Blob, Keep, cut_leaves

# A sync of much more data would delay the syncs of the log on the same disk.
SYNC_BYTES = 8 << 20


def read_leaves(sizes: Mapping[Path, int]) -> Iterator[bytes]:
    """Yield files as one stream of chunks; raise ValueError if one is shorter than its size."""
    leaf = b''
    for path, size in sizes.items():
        left = size
        with path.open('rb') as file:
            while left:
                data = file.read(min(left, CHUNK_BYTES - len(leaf)))
                if not data:
                    raise ValueError(f'{path} has changed while it was read')
                left -= len(data)
                leaf += data
                if len(leaf) == CHUNK_BYTES:
                    yield leaf
                    leaf = b''
    if leaf:
        yield leaf


def cut_files(sizes: Mapping[Path, int], keep_leaf: Keep, keep_node: Keep) -> Iterator[Blob]:
    """Yield the blobs of files, and pass on their chunks."""
    leaves = read_leaves(sizes)
    for first in leaves:
        others = islice(leaves, BLOB_BYTES_MAX // CHUNK_BYTES - 1)
        yield cut_leaves(chain([first], others), keep_leaf, keep_node)


def read_leaf(sizes: Mapping[Path, int], offset: int) -> bytes:
    """Return the chunk at a position in the stream of the files; it is short if a file is."""
    leaf = b''
    for path, size in sizes.items():
        if offset < size and len(leaf) < CHUNK_BYTES:
            with path.open('rb') as file:
                file.seek(offset)
                leaf += file.read(min(size - offset, CHUNK_BYTES - len(leaf)))
        offset = max(0, offset - size)
    return leaf


def write_files(sizes: Mapping[Path, int], leaves: Iterator[bytes]) -> None:
    """
    Write a stream into files of these sizes, in place, and sync them.

    Each leaf can be read from the files by the time the next one is taken.
    """
    pending = b''
    for path, size in sizes.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
        with path.open('r+b') as file:
            synced = 0
            while left := size - file.tell():
                pending = pending or next(leaves)
                file.write(pending[:left])
                file.flush()
                pending = pending[left:]
                if file.tell() - synced >= SYNC_BYTES:
                    os.fsync(file.fileno())
                    synced = file.tell()
            file.truncate()
            os.fsync(file.fileno())
