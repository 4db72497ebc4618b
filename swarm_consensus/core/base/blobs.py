"""
Large values as content-addressed chunks in a hash tree of fixed shape.

A blob is split into chunks of `CHUNK_BYTES`. Their concatenated hashes form nodes, which are chunks
themselves, up to a single root. The root hash and size identify the blob, so each chunk can be
verified on its own regardless of its sender, and equal chunks are deduplicated. Leaves and nodes
are hashed with different prefix bytes (RFC 6962, 2.1), so neither can pass for the other.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
import hashlib
from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.problems import ParametersError
from swarm_consensus.core.base.values import value

CHUNK_BYTES = 32_768
HASH_BYTES = 32
FANOUT = CHUNK_BYTES // HASH_BYTES
BLOB_BYTES_MAX = 64 << 20

Hash = Annotated[bytes, Bounds(length_max=HASH_BYTES)]
# Callback that returns a stored chunk's bytes, or None if it is missing.
Read = Callable[[bytes], bytes | None]
# Callback that takes the hash and the bytes of a chunk.
Keep = Callable[[bytes, bytes], object]


@value
class Blob:
    """
    Reference to a large value.

    :param size: bytes, 1 to BLOB_BYTES_MAX.
    :param root: hash of the root chunk.
    :raises ParametersError: the size or hash length is invalid.
    """

    size: int
    root: Hash

    def __post_init__(self) -> None:
        if not 0 < self.size <= BLOB_BYTES_MAX or len(self.root) != HASH_BYTES:
            raise ParametersError(
                f'invalid blob: {self.size} bytes, with a hash of {len(self.root)} bytes'
            )

    @property
    def root_part(self) -> BlobPart:
        """Return the root part, which covers the whole blob."""
        height = 0
        span = CHUNK_BYTES
        while span < self.size:
            height = height + 1
            span = span * FANOUT
        return BlobPart(self.root, self.size, height)


@value
class BlobPart:
    """
    A chunk of a blob together with its subtree.

    :param size: number of blob bytes in the subtree.
    :param height: 0 for a leaf, which holds bytes of the blob.
    """

    hash: bytes
    size: int
    height: int

    @property
    def chunk_bytes(self) -> int:
        """Return the size of the chunk itself in bytes."""
        if self.height == 0:
            return self.size
        return -(-self.size // self._span) * HASH_BYTES

    @property
    def _span(self) -> int:
        """Number of blob bytes under each child except the last."""
        span: int = CHUNK_BYTES * FANOUT ** (self.height - 1)
        return span

    def matches_hash(self, data: bytes) -> bool:
        """Return whether the data matches the chunk's hash."""
        return chunk_hash(data, leaf=self.height == 0) == self.hash

    def children(self, data: bytes) -> Iterator[BlobPart]:
        """Yield a node's child parts, given the chunk_bytes bytes of its chunk."""
        left = self.size
        for at in range(0, len(data), HASH_BYTES):
            size = min(left, self._span)
            left -= size
            yield BlobPart(data[at : at + HASH_BYTES], size, self.height - 1)


def chunk_hash(data: bytes, *, leaf: bool) -> bytes:
    """Return the hash that identifies a chunk."""
    return hashlib.sha256((b'\x00' if leaf else b'\x01') + data).digest()


def cut(data: bytes) -> tuple[Blob, dict[bytes, bytes]]:
    """
    Split bytes into the chunks of a blob.

    :returns: the blob reference, and all chunks by hash, including nodes.
    :raises ParametersError: the data is empty or too large for a blob.
    """
    chunks: dict[bytes, bytes] = {}
    if not data or len(data) > BLOB_BYTES_MAX:
        raise ParametersError(f'the blob has {len(data)} bytes; a blob holds 1 to {BLOB_BYTES_MAX}')
    return cut_leaves(_pieces(data), chunks.__setitem__, chunks.__setitem__), chunks


def cut_leaves(leaves: Iterable[bytes], keep_leaf: Keep, keep_node: Keep) -> Blob:
    """
    Return the blob of a stream, of which only the hashes are held.

    :param leaves: at least one; all but the last have `CHUNK_BYTES`.
    :raises ParametersError: the stream is too large for a blob.
    """
    size = 0
    hashes = []
    for leaf in leaves:
        size += len(leaf)
        hashes.append(chunk_hash(leaf, leaf=True))
        keep_leaf(hashes[-1], leaf)
    while len(hashes) > 1:
        nodes = list(_pieces(b''.join(hashes)))
        hashes = [chunk_hash(node, leaf=False) for node in nodes]
        for chunk, node in zip(hashes, nodes, strict=True):
            keep_node(chunk, node)
    return Blob(size, hashes[0])


def _pieces(data: bytes) -> Iterator[bytes]:
    return (data[at : at + CHUNK_BYTES] for at in range(0, len(data), CHUNK_BYTES))


class BadChunkError(ValueError):
    """A chunk is missing, corrupt, or does not fit its place in a blob."""


def leaves_of(blob: Blob, read: Read) -> Iterator[bytes]:
    """Yield the verified content of a blob, chunk by chunk; raise BadChunkError at a bad one."""
    parts = [blob.root_part]
    while parts:
        part = parts.pop()
        data = read(part.hash)
        if data is None or len(data) != part.chunk_bytes or not part.matches_hash(data):
            raise BadChunkError(f'chunk {part.hash.hex()} is missing or invalid')
        if part.height:
            parts.extend(reversed(list(part.children(data))))
        else:
            yield data


def join(blob: Blob, read: Read) -> bytes | None:
    """Reassemble and verify a blob; return None if a chunk is missing or corrupt."""
    try:
        return b''.join(leaves_of(blob, read))
    except BadChunkError:
        return None


def chunks_of(blob: Blob, read: Read) -> Iterator[bytes]:
    """Yield the hashes of a blob's chunks, as far as its nodes are stored locally."""
    parts = [blob.root_part]
    while parts:
        part = parts.pop()
        yield part.hash
        data = read(part.hash) if part.height else None
        if data is not None and len(data) == part.chunk_bytes:
            parts.extend(part.children(data))
