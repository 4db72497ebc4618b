"""Splitting batches into pieces on the sender and reassembling them on the receiver."""

from __future__ import annotations

from collections import OrderedDict

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.base.garbage import release_free_memory
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.base.values import value
from swarm_consensus.features.event_log.protocol import batches
from swarm_consensus.features.event_log.protocol.batches import checksum_of
from swarm_consensus.features.event_log.protocol.messages import MISSING_MAX, StreamPiece
from swarm_consensus.features.event_log.store.book import Key
from swarm_consensus.features.event_log.store.stream import Stream

# Timeout for the next piece. It grows when pieces are late, as the sender may be throttled.
PIECE_NS, PIECE_NS_MAX = SECOND, 16 * SECOND
# Number of batches cached for retransmission.
KEPT_MAX = 8
# A larger batch is cached only until it is acknowledged, or another batch is cut.
LARGE_BYTES = 4 << 20


class IncomingBatch:
    """
    A batch that is being received.

    :param source: the sending robot.
    :param offset: requested start offset.
    :ivar due_ns: time at which to request the missing pieces.
    """

    def __init__(self, source: str, offset: int, now_ns: int) -> None:
        self.source = source
        self.offset = offset
        self.due_ns = now_ns + PIECE_NS
        self._backoff_ns = Backoff(PIECE_NS, PIECE_NS_MAX)
        # End offset and piece count; a restarted sender may build a different batch.
        self._form = (0, 0)
        self._pieces: dict[int, bytes] = {}

    def take(self, piece: StreamPiece, now_ns: int) -> bytes | None:
        """Add a piece and return the batch once it is complete."""
        form = (piece.end, piece.count)
        if form != self._form:
            self._form = form
            self._pieces.clear()
        if piece.number < piece.count:
            self._pieces[piece.number] = piece.data
        self.due_ns = now_ns + self._backoff_ns.delay
        if len(self._pieces) < piece.count:
            return None
        data = b''.join([self._pieces.pop(number) for number in range(piece.count)])
        if len(data) > LARGE_BYTES:
            # The heap would keep the memory of the pieces while the batch is written.
            release_free_memory()
        return data

    def missing(self, now_ns: int) -> tuple[int, ...]:
        """Return the piece numbers to request again; () requests all of them."""
        self._backoff_ns.double()
        self.due_ns = now_ns + self._backoff_ns.delay
        if not self._pieces:
            return ()
        numbers = range(self._form[1])
        return tuple([each for each in numbers if each not in self._pieces])[:MISSING_MAX]


@value
class Cut:
    """
    A batch split into pieces.

    :param checksum: checksum of the last record.
    """

    pieces: tuple[StreamPiece, ...]
    end: int
    checksum: int


class OutgoingBatch:
    """
    Splitter and cache for outgoing batches.

    :param piece_bytes: maximum payload size of a piece.
    :param batch_bytes: a batch ends with the write that reaches this many bytes.
    """

    def __init__(self, piece_bytes: int, batch_bytes: int) -> None:
        self._piece_bytes = piece_bytes
        self._batch_bytes = batch_bytes
        self._kept: OrderedDict[tuple[Key, int], Cut] = OrderedDict()

    def cut(self, key: Key, stream: Stream, offset: int) -> Cut | None:
        """
        Return the batch that starts at an offset, or None if there are no records.

        :raises StreamError: the stream cannot be read now.
        """
        found = self._kept.get((key, offset))
        if found is not None:
            return found
        self.forget_large()
        batch = stream.batch(offset, self._batch_bytes)
        if batch is None:
            return None
        data, size = batches.encode(batch, key.stream), self._piece_bytes
        end, checksum = batch.end, checksum_of(batch.records[-1])
        # Free the records before the pieces are allocated.
        del batch
        parts = [bytes(data[at : at + size]) for at in range(0, len(data), size)]
        pieces = [
            StreamPiece(key.writer, key.stream, offset, end, number, len(parts), part)
            for number, part in enumerate(parts)
        ]
        found = Cut(tuple(pieces), end, checksum)
        self._kept[key, offset] = found
        if len(self._kept) > KEPT_MAX:
            self._kept.popitem(last=False)
        return found

    def forget_large(self) -> None:
        """Drop the large cached batches."""
        for kept in tuple(self._kept):
            if len(self._kept[kept].pieces) * self._piece_bytes > LARGE_BYTES:
                del self._kept[kept]
                release_free_memory()

    def forget(self, key: Key) -> None:
        """Drop the cached batches of a stream that was reset."""
        for kept in [each for each in self._kept if each[0] == key]:
            del self._kept[kept]
