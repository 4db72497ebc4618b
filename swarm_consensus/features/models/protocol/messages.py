"""Peer messages for sharing models and exchanging their chunks."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.blobs import CHUNK_BYTES, Hash
from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value

# Maximum number of chunk hashes per message.
HASHES_MAX = 64
NAME_CHARACTERS_MAX = 128
MANIFEST_BYTES_MAX = 1024
# Frame overhead in addition to a chunk.
CHUNK_OVERHEAD_BYTES = 500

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


@value
class ContributionNotification:
    """
    Announcement of the sender's latest contribution to a model.

    :param manifest: the result of `ContributionManifest.encoded`.
    """

    model: Annotated[str, Bounds(length_max=NAME_CHARACTERS_MAX)]
    manifest: Annotated[bytes, Bounds(length_max=MANIFEST_BYTES_MAX)]


Message = ChunksWanted | Chunk | ChunksNotHeld
ModelMessage = Message | ContributionNotification
