"""
The chunks of pushed files, each stored once.

A chunk is *loose*, in a file of its own, only until it is written into the model's files. From then
on it is read from there, so that a model takes its own size on the disk.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from swarm_consensus.core.base.blobs import chunk_hash
from swarm_consensus.features.models.chunks import FolderChunks
from swarm_consensus.features.rollout.content import read_leaf


@dataclass(slots=True)
class PlacedChunks:
    """
    The chunks in the files of one model.

    :ivar sizes: the files, in the order of the content.
    :ivar offsets: the position of each leaf in the content.
    :ivar nodes: the nodes of the hash tree, which have a thousandth of its size.
    """

    sizes: Mapping[Path, int]
    offsets: dict[bytes, int] = field(default_factory=dict)
    nodes: dict[bytes, bytes] = field(default_factory=dict)

    def __contains__(self, chunk: bytes) -> bool:
        return chunk in self.offsets or chunk in self.nodes

    def read(self, chunk: bytes) -> bytes | None:
        """Return a verified chunk. A damaged one is forgotten, so that it can be fetched again."""
        if (offset := self.offsets.get(chunk)) is None:
            return self.nodes.get(chunk)
        try:
            data = read_leaf(self.sizes, offset)
        except FileNotFoundError:
            data = b''
        if chunk_hash(data, leaf=True) == chunk:
            return data
        self.offsets.pop(chunk, None)
        return None


class PushedChunks:
    """
    The `Chunks` of the rollout. Any thread may use them, but only one changes `placed`.

    :ivar placed: by the directory of the files. A chunk is added there before it ceases to be
        loose, and readers look in the opposite order, so that they never miss it.
    """

    def __init__(self, loose: FolderChunks) -> None:
        self.loose = loose
        self.placed: dict[Path, PlacedChunks] = {}

    def held(self, chunk: bytes) -> bool:
        return self.loose.held(chunk) or any(chunk in x for x in tuple(self.placed.values()))

    def read(self, chunk: bytes) -> bytes | None:
        if (data := self.loose.read(chunk)) is not None:
            return data
        return next(filter(None, (x.read(chunk) for x in tuple(self.placed.values()))), None)

    def keep(self, chunk: bytes, data: bytes) -> bool:
        return self.held(chunk) or self.loose.keep(chunk, data)

    def collect(self, used: Iterable[bytes]) -> int:
        """Remove the loose chunks that are not used, but none that arrives while `used` is read."""
        gone = set(self.loose.sizes())
        if gone:
            gone.difference_update(used)
        for chunk in gone:
            self.loose.remove(chunk)
        return len(gone)
