"""Converts between the files of a model and their blobs, one chunk at a time."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import chain, islice
import os
from pathlib import Path

from swarm_consensus.core.base.blobs import BLOB_BYTES_MAX, CHUNK_BYTES, Blob, Keep, cut_leaves
from swarm_consensus.core.storage.files import atomic_write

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


def write_files(sizes: Mapping[Path, int], leaves: Iterator[bytes]) -> None:
    """Write a stream into files of these sizes, each atomically and durably."""
    pending = b''
    for path, size in sizes.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        with atomic_write(path) as file:
            synced = 0
            while left := size - file.tell():
                pending = pending or next(leaves)
                file.write(pending[:left])
                pending = pending[left:]
                if file.tell() - synced >= SYNC_BYTES:
                    file.flush()
                    os.fsync(file.fileno())
                    synced = file.tell()
