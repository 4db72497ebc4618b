"""Connects a `BlobTransfer` to a robot's chunks and to its sender."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from random import Random

from swarm_consensus.core.base.blobs import CHUNK_BYTES, Blob
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.loop.interface.core import Core
from swarm_consensus.core.radio.pacing.budget import TokenBucket
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.features.models.chunks import Chunks
from swarm_consensus.features.models.protocol.effects import Arrived, MalformedBlob
from swarm_consensus.features.models.protocol.messages import Chunk, Message
from swarm_consensus.features.models.protocol.transfer import BlobTransfer, TransferConfig

# Timeout of a chunk request.
ANSWER_NS = SECOND // 2


class ChunkCourier:
    """
    Fetches and serves the chunks of one store.

    :param wrap: returns the peer message that carries a message of the transfer.
    :param pace: limits the bytes that this robot fetches; its burst is at least one chunk.
    :ivar no_room: number of chunks that arrived and could not be stored.
    """

    def __init__(
        self,
        core: Core,
        chunks: Chunks,
        random: Random,
        wrap: Callable[[Message], object] = lambda x: x,
        pace: TokenBucket | None = None,
    ) -> None:
        self._core = core
        self._chunks = chunks
        self._wrap = wrap
        self._pace = pace
        self.no_room = 0
        tick_ns = core.config.tick_ns
        config = TransferConfig(
            answer_ticks=max(1, ANSWER_NS // tick_ns),
            lacking_ticks=max(1, 2 * ANSWER_NS // tick_ns),
        )
        self.transfer = BlobTransfer(config, random, chunks.held, chunks.read)

    def tick(self, ticks: int, now_ns: int) -> None:
        """Advance the transfer."""
        core = self._core
        if ticks and not self.transfer.idle:
            self.transfer.tick(
                ticks,
                self._others(now_ns),
                may_serve=not core.sender.overload_reason(TrafficClass.BULK),
                in_flight_max=self._pace.level(now_ns) // CHUNK_BYTES if self._pace else None,
            )

    def denied_chunk(self, blob: Blob, now_ns: int) -> bytes | None:
        """Return a chunk of a wanted blob that every other live robot lacks, if one is known."""
        return self.transfer.denied_chunk(blob, self._others(now_ns))

    def _others(self, now_ns: int) -> list[str]:
        core = self._core
        return [name for name in core.members.configured_alive(now_ns) if name != core.config.robot]

    def carry_out(self) -> Sequence[Arrived | MalformedBlob]:
        """Store and send what the transfer has produced; return the fetches that have ended."""
        sender = self._core.sender
        batch = self.transfer.take()
        for keep in batch.keep:
            if self._pace is not None:
                self._pace.borrow(len(keep.data))
            if not self._chunks.keep(keep.hash, keep.data):
                self.no_room += 1
        for send in batch.send:
            sender.offer(self._wrap(send.message), (send.to,))
        for serve in batch.serve:
            data = self._chunks.read(serve.hash)
            if data is not None:
                # The key deduplicates repeated requests for a chunk that is still queued.
                key = f'chunk {serve.to} {serve.hash.hex()}'
                sender.offer(self._wrap(Chunk(serve.hash, data)), (serve.to,), key)
        return batch.tell
