"""Effects of the blob transfer protocol."""

from __future__ import annotations

from dataclasses import dataclass, field

from swarm_consensus.core.base.blobs import Blob
from swarm_consensus.core.base.values import value
from swarm_consensus.features.models.protocol.messages import ChunksNotHeld, ChunksWanted


@value
class KeepChunk:
    """A verified chunk to store."""

    hash: bytes
    data: bytes


@value
class ExchangeSend:
    """A message for one robot."""

    to: str
    message: ChunksWanted | ChunksNotHeld


@value
class Serve:
    """A stored chunk to read and send to a robot as a Chunk message."""

    to: str
    hash: bytes


@value
class Arrived:
    """Notification that all chunks of a blob are stored."""

    blob: Blob


@value
class MalformedBlob:
    """Notification that a blob is inconsistent and its fetch was aborted."""

    blob: Blob


@value
class ExchangeEffects:
    """
    Effects to execute in this order: `keep`, then `send` and `serve`, then `tell`.

    A blob reported as arrived is complete only once everything in `keep` is stored.
    """

    keep: tuple[KeepChunk, ...] = ()
    send: tuple[ExchangeSend, ...] = ()
    serve: tuple[Serve, ...] = ()
    tell: tuple[Arrived | MalformedBlob, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.keep or self.send or self.serve or self.tell)


@dataclass(slots=True)
class TransferCounters:
    """
    Chunk transfer counters since this boot.

    :param received: requested chunks that arrived and were valid.
    :param served: chunks sent to others.
    :param wrong_hash: chunks dropped for a hash mismatch, caused by a faulty peer or corrupt
        storage.
    :param unasked: unsolicited chunks, dropped unread.
    :param not_served: requested chunks dropped because the send queue was full.
    :param timeouts: chunk requests that timed out and were retried.
    :param malformed: blobs discarded as inconsistent.
    """

    received: int = 0
    served: int = 0
    wrong_hash: int = 0
    unasked: int = 0
    not_served: int = 0
    timeouts: int = 0
    malformed: int = 0
    by_robot: dict[str, int] = field(default_factory=dict)
