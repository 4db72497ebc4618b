"""The peer message of the rollout."""

from __future__ import annotations

from typing import Annotated

from swarm_consensus.core.base.bounds import Kinds
from swarm_consensus.core.base.values import value
from swarm_consensus.features.models.protocol.messages import (
    Chunk,
    ChunksNotHeld,
    ChunksWanted,
    Message,
)


@value
class FileChunks:
    """A message of the transfer of pushed files, which have a store of their own."""

    message: Annotated[Message, Kinds(((1, ChunksWanted), (2, Chunk), (3, ChunksNotHeld)))]
