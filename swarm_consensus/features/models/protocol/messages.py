"""Messages for exchanging chunks between robots."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.models.protocol.blobs import CHUNK_BYTES, Hash

# Maximum number of chunk hashes per message.
HASHES_MAX = 64

Hashes = Annotated[tuple[Hash, ...], Bounds(length_max=HASHES_MAX)]


@value
class ChunksWanted:
    """Request for chunks; the receiver sends a Chunk for each one it holds."""

    hashes: Hashes


@value
class Chunk:
    """
    A requested chunk.

    :param hash: hash from the request; the receiver verifies it.
    """

    hash: Hash
    data: Annotated[bytes, Bounds(length_max=CHUNK_BYTES)]


@value
class ChunksNotHeld:
    """Response listing chunks the sender lacks, so that other peers are asked immediately."""

    hashes: Hashes


Message = ChunksWanted | Chunk | ChunksNotHeld
