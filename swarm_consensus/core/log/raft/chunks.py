"""
Leader and follower state of a chunked snapshot transfer.

The follower acknowledges the contiguous prefix it has received and buffers out-of-order chunks, so
only lost chunks must be resent. The leader keeps a window of chunks in flight, which grows with
each response that shows progress. If heartbeat responses arrive without progress, it resends one
chunk from the last reported offset. The wait doubles each time, because heartbeats can overtake
chunks that are merely slow.
"""

from __future__ import annotations

from dataclasses import dataclass
from hashlib import blake2b

from swarm_consensus.core.log.raft.entry import Snapshot, SnapshotMark
from swarm_consensus.core.log.raft.messages import SnapshotChunk

DIGEST_BYTES = 16

# Maximum number of heartbeat responses without progress before a resend; starts at 1.
PATIENCE_MAX = 8


def new_digest(data: bytes = b'') -> blake2b:
    """Return the hash of `digest_of`, to which more data may be added."""
    return blake2b(data, digest_size=DIGEST_BYTES)


def digest_of(data: bytes) -> bytes:
    """Return the digest used to verify a snapshot's integrity."""
    return new_digest(data).digest()


class SnapshotSource:
    """A snapshot being sent to one or more followers."""

    __slots__ = ('data', 'digest', 'index', 'mark')

    def __init__(self, snapshot: Snapshot, digest: bytes = b'') -> None:
        self.mark = snapshot.mark
        self.index = snapshot.mark.index
        self.data = snapshot.data
        self.digest = digest or digest_of(snapshot.data)


@dataclass(slots=True, eq=False, repr=False)
class OutgoingSnapshot:
    """
    Leader-side state of a snapshot transfer to one follower.

    Invariant: 0 <= received <= sent <= snapshot size.
    """

    source: SnapshotSource
    received: int = 0  # number of contiguous bytes that the follower has acknowledged
    sent: int = 0  # offset of the next chunk
    all_sent: bool = False  # whether the last chunk was sent
    window: int = 1  # maximum number of chunks in flight
    _reported: int = 0  # the follower's last reported offset; less than `received` after it reboots
    _marked: int = 0
    _stalled_rounds: int = 0
    _stalled_rounds_max: int = 1

    def can_send(self, chunk_bytes: int) -> bool:
        """Return whether a chunk may be sent now."""
        return not self.all_sent and self.sent - self.received < self.window * chunk_bytes

    def on_chunk_sent(self, size: int) -> None:
        """Record that a chunk of this size was sent."""
        self.sent += size
        self.all_sent = self.sent >= len(self.source.data)

    def on_reply(self, received: int, window_max: int) -> None:
        """Record the offset that the follower reports."""
        self._reported = received
        if received <= self.received:
            # A late response, or the follower rebooted; stall detection handles a reboot.
            return
        self.received = received
        if self.sent < received:
            self.sent = received
            self.all_sent = received >= len(self.source.data)
        self.window = min(2 * self.window, window_max)
        self._stalled_rounds_max = max(1, self._stalled_rounds_max // 2)

    def on_heartbeat_sent(self) -> None:
        """Record the progress at the time a heartbeat is sent."""
        self._marked = self.received

    def rewind_if_stalled(self) -> bool:
        """Return whether the transfer has stalled and chunks must be resent."""
        if self.received > self._marked:
            self._stalled_rounds = 0
            return False
        self._stalled_rounds += 1
        if self._stalled_rounds < self._stalled_rounds_max:
            return False
        self._stalled_rounds = 0
        self._stalled_rounds_max = min(2 * self._stalled_rounds_max, PATIENCE_MAX)
        # A follower that has all the data but reports no install may have rebooted.
        self.received = self._reported if self._reported < len(self.source.data) else 0
        self.sent = self.received
        self.all_sent = False
        self.window = 1
        return True


class IncomingSnapshot:
    """
    A snapshot that a follower is receiving.

    :param chunk: any chunk of the snapshot; only its metadata is used here.
    :param ahead_max: maximum number of buffered out-of-order chunks; only these and the contiguous
        prefix use memory.
    """

    __slots__ = ('_ahead', '_ahead_max', '_data', 'digest', 'mark', 'size', 'term')

    def __init__(self, chunk: SnapshotChunk, ahead_max: int) -> None:
        self.term = chunk.term
        self.mark = SnapshotMark(chunk.index, chunk.index_term, chunk.membership)
        self.size = chunk.size
        self.digest = chunk.digest
        self._data = bytearray()
        self._ahead: dict[int, bytes] = {}
        self._ahead_max = ahead_max

    @property
    def received(self) -> int:
        """Number of contiguous bytes received from the start."""
        return len(self._data)

    @property
    def is_complete(self) -> bool:
        """Whether all bytes have arrived."""
        return len(self._data) == self.size

    def matches_chunk(self, chunk: SnapshotChunk) -> bool:
        """Return whether a chunk belongs to this snapshot, regardless of its sender."""
        mark = self.mark
        return (
            chunk.index == mark.index
            and chunk.digest == self.digest
            and chunk.size == self.size
            and chunk.index_term == mark.term
            and chunk.membership == mark.membership
        )

    def add_chunk(self, offset: int, data: bytes) -> None:
        """Accept a chunk that lies within the size; duplicates and overlaps are allowed."""
        have = self._data
        if offset > len(have):
            if len(self._ahead) < self._ahead_max or offset in self._ahead:
                self._ahead[offset] = max(data, self._ahead.get(offset, b''), key=len)
            return
        have += data[len(have) - offset :]
        while self._ahead and (first := min(self._ahead)) <= len(have):
            have += self._ahead.pop(first)[len(have) - first :]

    def snapshot(self) -> Snapshot | None:
        """Return the complete snapshot, or None if its digest does not match."""
        data = bytes(self._data)
        return Snapshot(self.mark, data) if digest_of(data) == self.digest else None
