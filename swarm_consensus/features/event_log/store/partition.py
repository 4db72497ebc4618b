"""One robot's replication state for a stream."""

from __future__ import annotations

from swarm_consensus.features.event_log.protocol.messages import Holding
from swarm_consensus.features.event_log.store.book import Key
from swarm_consensus.features.event_log.store.stream import Stream
from swarm_consensus.features.event_log.store.transfers import IncomingBatch

NEVER = 1 << 62


class Partition:
    """
    Local state of a replicated stream.

    :ivar known: holdings that peers have reported.
    :ivar acked: offset up to which each peer has persisted this robot's records.
    :ivar waiting: peers waiting for new records, with their start offsets.
    :ivar mark: end offset of the last locally written batch, and checksum of its last record.
    :ivar is_open: whether records may be written; only for this robot's own streams.
    :ivar is_written: whether records were written during this boot.
    :ivar target: highest end offset among the peers at startup; -1 if not yet known.
    :ivar restore_until_ns: deadline for restoring lost records; `patience_ns` is the deadline
        without any progress.
    :ivar may_be_lost: whether a peer that may hold records from an earlier disk has not responded.
    """

    def __init__(self, key: Key, copies: int) -> None:
        self.key = key
        self.copies = copies
        self.known: dict[str, Holding] = {}
        self.acked: dict[str, int] = {}
        self.waiting: dict[str, int] = {}
        self.incoming: IncomingBatch | None = None
        self.pause_ns = 0
        self.mark = (0, 0)
        self.is_open = False
        self.is_written = False
        self.target = -1
        self.restore_until_ns = NEVER
        self.patience_ns = NEVER
        self.may_be_lost = False

    def checksum_before(self, stream: Stream, offset: int) -> int:
        """
        Return the checksum of the record before an offset, or 0 if it is not stored.

        :raises StreamError: a file cannot be read now.
        """
        if self.mark[0] != offset:
            self.mark = (offset, stream.checksum_before(offset))
        return self.mark[1]
