"""
Replication of streams to other robots.

The writer of a stream and its holders (`features/event_log/protocol/holders.py`) exchange their
offsets. A robot that lacks records fetches them, preferably from the writer, and persists them; its
next request acknowledges them. The writer immediately sends new records to all holders that are up
to date.

Offsets are never reused. Before writing its first record, a robot therefore asks its peers what
they hold of its streams and fetches any records that its own disk has lost.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.event_log.protocol import batches
from swarm_consensus.features.event_log.protocol.holders import ReplicationView, holders
from swarm_consensus.features.event_log.protocol.messages import (
    HOLDINGS_MAX,
    Holding,
    Letter,
    StreamFetch,
    StreamHoldings,
    StreamMessage,
    StreamPiece,
)
from swarm_consensus.features.event_log.store.book import Key, StreamBook
from swarm_consensus.features.event_log.store.errors import StreamError
from swarm_consensus.features.event_log.store.partition import NEVER, Partition
from swarm_consensus.features.event_log.store.question import ASK_NS, CopyQuery
from swarm_consensus.features.event_log.store.stream import Stream
from swarm_consensus.features.event_log.store.transfers import IncomingBatch, OutgoingBatch

# Total timeout for restoring lost records, and timeout without any progress.
RESTORE_NS = 60 * SECOND
PATIENCE_NS = 10 * SECOND
# Holdings are announced with backoff while a peer lacks records, and periodically otherwise.
TELL_NS, TELL_NS_MAX, CALM_NS = SECOND // 5, 5 * SECOND, 30 * SECOND
# Retry delay after writing a copy to disk failed.
PAUSE_NS = 2 * SECOND
# Maximum number of other robots' streams that one robot stores.
COPIES_MAX = 1_000


class Copies:
    """
    Stream replication on one robot; not thread-safe.

    :param copies: replication factor of each of this robot's streams, by name.
    :param floor: an offset above all records of earlier boots.
    :param wall_ns: returns the Unix time in nanoseconds.
    :param complain: error callback that takes a stream name and a message.
    :ivar due_ns: time of the next `tick` call.
    :ivar sent: outgoing messages.
    """

    def __init__(
        self,
        book: StreamBook,
        copies: Mapping[str, int],
        floor: int,
        outgoing: OutgoingBatch,
        wall_ns: Callable[[], int],
        complain: Callable[[str, str], object],
        now_ns: int,
    ) -> None:
        self._book = book
        self._robot = book.robot
        self._floor = floor
        self._outgoing = outgoing
        self._wall_ns = wall_ns
        self._complain = complain
        self._view = ReplicationView()
        self._question = CopyQuery(floor + 1, now_ns)
        self._tell_ns = now_ns
        self._backoff_ns = Backoff(TELL_NS, TELL_NS_MAX)
        self.due_ns = now_ns
        self.sent: list[Letter] = []
        self._partitions = {
            key: Partition(key, copies.get(key.stream, 2)) for key in book.shelf.copies()
        }
        for stream, count in copies.items():
            if count > 1:
                key = Key(self._robot, stream)
                self._partitions[key] = Partition(key, count)

    # -- queries -----------------------------------------------------------------------------------

    def is_open(self, stream: str) -> bool:
        """Return whether this robot may write to one of its streams."""
        found = self._partitions.get(Key(self._robot, stream))
        return found is None or found.is_open

    def count(self, stream: str, end: int) -> int:
        """Return how many robots have persisted a local stream up to an offset."""
        found = self._partitions.get(Key(self._robot, stream))
        return 1 if found is None else 1 + sum(acked >= end for acked in found.acked.values())

    def holders(self, key: Key) -> tuple[str, ...]:
        """Return the robots assigned to hold a stream, as far as this robot knows."""
        found = self._partitions.get(key)
        return () if found is None else self._chosen(found)

    def _chosen(self, partition: Partition) -> tuple[str, ...]:
        key = partition.key
        return holders(key.writer, key.stream, partition.copies, self._view.members)

    def _is_own(self, partition: Partition) -> bool:
        return partition.key.writer == self._robot

    def _stream(self, partition: Partition, make: bool = False) -> Stream | None:
        return self._book.opened(partition.key, self._wall_ns(), make)

    def _send(self, to: tuple[str, ...], message: StreamMessage) -> None:
        self.sent.append(Letter(to, message))

    @contextmanager
    def _minding(self, partition: Partition, now_ns: int) -> Iterator[None]:
        """Report disk errors and schedule a retry."""
        try:
            yield
        except StreamError as error:
            self._complain(partition.key.stream, str(error))
            self._book.is_usable(partition.key)
            partition.incoming = None
            partition.pause_ns = now_ns + PAUSE_NS

    # -- events ------------------------------------------------------------------------------------

    def see(self, view: ReplicationView, now_ns: int) -> None:
        """Update the view of the swarm."""
        gone = set(self._view.heard).difference(view.heard)
        for partition in self._partitions.values():
            for robot in gone:
                partition.known.pop(robot, None)
                partition.waiting.pop(robot, None)
            if partition.incoming is not None and partition.incoming.source in gone:
                partition.incoming = None
        self._view = view
        self._tell_soon(now_ns, 0)

    def wrote(self, stream: str, now_ns: int) -> None:
        """Forward newly written records to the waiting holders."""
        partition = self._partitions.get(Key(self._robot, stream))
        if partition is None:
            return
        partition.is_written = True
        waiting, partition.waiting = partition.waiting, {}
        with self._minding(partition, now_ns):
            for offset in sorted(set(waiting.values())):
                robots = tuple([robot for robot, at in waiting.items() if at == offset])
                self._serve(partition, offset, robots)
        self._tell_soon(now_ns, TELL_NS)

    def receive(self, sender: str, message: StreamMessage, now_ns: int) -> None:
        """Handle a message from another robot."""
        if isinstance(message, StreamHoldings):
            self._on_holdings(sender, message, now_ns)
            return
        partition = self._partitions.get(Key(message.writer, message.stream))
        if partition is None:
            return
        with self._minding(partition, now_ns):
            if isinstance(message, StreamFetch):
                self._on_fetch(partition, sender, message, now_ns)
            else:
                self._on_piece(partition, sender, message, now_ns)

    def tick(self, now_ns: int) -> None:
        """Run the work that is due."""
        closed = self._take_stock(now_ns)
        for partition in tuple(self._partitions.values()):
            with self._minding(partition, now_ns):
                self._look_at(partition, now_ns)
        if now_ns >= self._tell_ns and self._view.members:
            self._tell(now_ns)
        self.due_ns = min([self._tell_ns, *map(self._due_ns, self._partitions.values())])
        if closed or not self._view.members:
            self.due_ns = now_ns + ASK_NS

    def _due_ns(self, partition: Partition) -> int:
        if partition.incoming is not None:
            return partition.incoming.due_ns
        return partition.pause_ns or NEVER

    def _look_at(self, partition: Partition, now_ns: int) -> None:
        incoming = partition.incoming
        if incoming is not None:
            if now_ns >= incoming.due_ns:
                self._request(partition, incoming.source, incoming.missing(now_ns))
        elif partition.pause_ns and now_ns >= partition.pause_ns:
            partition.pause_ns = 0
            self._go_on(partition, now_ns, ack=True)

    # -- announcing holdings -----------------------------------------------------------------------

    def _tell_soon(self, now_ns: int, within_ns: int) -> None:
        self._backoff_ns.reset()
        self._tell_ns = min(self._tell_ns, now_ns + within_ns)
        self.due_ns = min(self.due_ns, self._tell_ns)

    def _tell(self, now_ns: int) -> None:
        """Broadcast this robot's holdings."""
        self._drop_unneeded(now_ns)
        found = self._holdings(self._partitions.values(), now_ns)
        for at in range(0, len(found), HOLDINGS_MAX // 4):
            part = found[at : at + HOLDINGS_MAX // 4]
            self._send((), StreamHoldings(tuple(part)))
        if any(map(self._is_missed, self._partitions.values())):
            self._tell_ns = now_ns + self._backoff_ns.delay
            self._backoff_ns.double()
        else:
            self._tell_ns = now_ns + CALM_NS

    def _is_missed(self, partition: Partition) -> bool:
        """Return whether a reachable holder lacks records that this robot has written."""
        if not (self._is_own(partition) and partition.is_open):
            return False
        there = set(self._chosen(partition)).intersection(self._view.heard)
        return not there <= partition.waiting.keys()

    def _holdings(self, partitions: Iterable[Partition], now_ns: int) -> list[Holding]:
        found = []
        for partition in partitions:
            if self._is_own(partition) and not partition.is_open:
                continue
            with self._minding(partition, now_ns):
                stream = self._stream(partition)
                if stream is not None:
                    key, copies = partition.key, partition.copies
                    found.append(Holding(key.writer, key.stream, copies, stream.start, stream.end))
        return found

    def _on_holdings(self, sender: str, message: StreamHoldings, now_ns: int) -> None:
        if message.question:
            asked = [each for each in self._partitions.values() if each.key.writer == sender]
            answer = tuple(self._holdings(asked, now_ns)[:HOLDINGS_MAX])
            self._send((sender,), StreamHoldings(answer, answer=message.question))
        for holding in message.holdings:
            partition = self._partition_of(holding)
            if partition is None:
                continue
            partition.known[sender] = holding
            if sender == holding.writer:
                partition.copies = holding.copies
            with self._minding(partition, now_ns):
                self._go_on(partition, now_ns, ack=sender == holding.writer)
        if message.answer == self._question.number:
            self._question.answered(sender)
            self.due_ns = now_ns

    def _partition_of(self, holding: Holding) -> Partition | None:
        """Return the partition for a peer's holding, or None if this robot is not a holder."""
        key = Key(holding.writer, holding.stream)
        found = self._partitions.get(key)
        if found is None and key.writer != self._robot and len(self._partitions) < COPIES_MAX:
            new = Partition(key, holding.copies)
            if self._robot in self._chosen(new):
                found = self._partitions[key] = new
        return found

    def _drop_unneeded(self, now_ns: int) -> None:
        """Remove copies that were reassigned, once the new holders have caught up."""
        for key, partition in tuple(self._partitions.items()):
            chosen = self._chosen(partition)
            if self._is_own(partition) or not chosen or self._robot in chosen:
                continue
            with self._minding(partition, now_ns):
                stream = self._stream(partition)
                if stream is not None:
                    theirs = [(robot, partition.known.get(robot)) for robot in chosen]
                    if not all(
                        held is not None
                        and held.end >= stream.end
                        and (held.start <= stream.start or robot == key.writer)
                        for robot, held in theirs
                    ):
                        continue
                    self._book.remove(key)
                    self._outgoing.forget(key)
                del self._partitions[key]

    # -- fetching ---------------------------------------------------------------------------------

    def _go_on(self, partition: Partition, now_ns: int, ack: bool) -> None:
        """
        Fetch missing records.

        :param ack: if nothing is missing, notify the writer so that it sends new records.
        """
        if partition.incoming is not None or now_ns < partition.pause_ns:
            return
        writer, own = partition.key.writer, self._is_own(partition)
        if (
            (partition.is_open or partition.target < 0)
            if own
            else (self._robot not in self._chosen(partition))
        ):
            return
        stream = self._stream(partition)
        end = 0 if stream is None else stream.end
        source = self._source(partition, end)
        if source:
            partition.incoming = IncomingBatch(source, end, now_ns)
            self.due_ns = min(self.due_ns, partition.incoming.due_ns)
        elif ack and not own and writer in self._view.heard:
            source = writer
        if source:
            self._request(partition, source)

    def _source(self, partition: Partition, end: int) -> str:
        """Return the robot to fetch records from after an offset, or '' if none has them."""
        # Prefer a robot with no gap after the offset, then prefer the writer.
        found = [
            (max(0, held.start - end), robot != partition.key.writer, -held.end, robot)
            for robot, held in partition.known.items()
            if held.end > end and robot in self._view.heard
        ]
        return min(found)[3] if found else ''

    def _request(self, partition: Partition, source: str, missing: tuple[int, ...] = ()) -> None:
        key, stream = partition.key, self._stream(partition)
        end = 0 if stream is None else stream.end
        checksum = 0 if stream is None else partition.checksum_before(stream, end)
        self._send((source,), StreamFetch(key.writer, key.stream, end, checksum, missing))

    def _on_piece(self, partition: Partition, sender: str, piece: StreamPiece, now_ns: int) -> None:
        if partition.is_open or now_ns < partition.pause_ns:
            return
        if not piece.count:
            self._differ(partition, sender, piece, now_ns)
            return
        incoming = partition.incoming
        if incoming is None:
            stream = self._stream(partition)
            if piece.offset != (0 if stream is None else stream.end):
                return
            incoming = partition.incoming = IncomingBatch(sender, piece.offset, now_ns)
        if (incoming.source, incoming.offset) != (sender, piece.offset):
            return
        data = incoming.take(piece, now_ns)
        self.due_ns = min(self.due_ns, incoming.due_ns)
        if data is None:
            return
        partition.incoming = None
        try:
            batch = batches.decode(data)
        except batches.BatchError as error:
            raise StreamError(f'{sender} sent invalid records: {error}') from None
        stream = self._stream(partition, make=True)
        assert stream is not None
        if batch.first < stream.end:
            return
        stream.copy(batch, self._wall_ns())
        partition.mark = (batch.end, batches.checksum_of(batch.records[-1]))
        partition.patience_ns = now_ns + PATIENCE_NS
        self._tell_ns = min(self._tell_ns, now_ns + TELL_NS_MAX)
        self._go_on(partition, now_ns, ack=True)

    def _differ(self, partition: Partition, sender: str, piece: StreamPiece, now_ns: int) -> None:
        """Handle a peer whose record differs from this robot's last record."""
        stream = self._stream(partition)
        partition.incoming = None
        partition.known.pop(sender, None)
        if stream is None or piece.offset != stream.end:
            return
        if self._is_own(partition):
            # This robot continued from an older disk image; its own records take precedence.
            partition.is_written = True
            self._open(partition)
        elif sender == partition.key.writer:
            aside = self._book.set_aside(partition.key)
            self._outgoing.forget(partition.key)
            text = f'the records of {sender} differ from the local copy, which was moved to {aside}'
            self._complain(partition.key.stream, text)
            self._request(partition, sender)

    # -- serving ----------------------------------------------------------------------------------

    def _on_fetch(self, partition: Partition, sender: str, fetch: StreamFetch, now_ns: int) -> None:
        stream = self._stream(partition)
        own = self._is_own(partition)
        if stream is None or (own and not partition.is_open):
            return
        key, offset = partition.key, fetch.offset
        if offset > stream.end and not own:
            return
        if offset > stream.end and not partition.is_written:
            # This robot's disk lost the end of the stream, and no peer reported that in time.
            partition.is_open = False
            held = Holding(key.writer, key.stream, partition.copies, 0, offset)
            partition.known[sender] = held
            self._restore(partition, now_ns)
            return
        checksum = partition.checksum_before(stream, min(offset, stream.end))
        if offset > stream.end or (checksum and fetch.checksum and checksum != fetch.checksum):
            self._send((sender,), StreamPiece(key.writer, key.stream, offset, 0, 0, 0, b''))
            return
        if partition.acked.get(sender, offset) < offset == stream.end:
            self._outgoing.forget_large()
        partition.acked[sender] = offset
        self._serve(partition, offset, (sender,), fetch.missing)

    def _serve(
        self,
        partition: Partition,
        offset: int,
        robots: tuple[str, ...],
        missing: tuple[int, ...] = (),
    ) -> None:
        """Send the records from an offset, now or as soon as they are written."""
        stream = self._stream(partition)
        cut = None
        if stream is not None and offset < stream.end:
            cut = self._outgoing.cut(partition.key, stream, offset)
        if cut is not None:
            partition.mark = (cut.end, cut.checksum)
        if cut is None:
            partition.waiting.update(dict.fromkeys(robots, offset))
            return
        for piece in cut.pieces:
            if not missing or piece.number in missing:
                self._send(robots, piece)

    # -- before the first record -------------------------------------------------------------------

    def _take_stock(self, now_ns: int) -> bool:
        """
        Open this robot's streams once the peers' offsets are known.

        :returns: whether any stream was still closed.
        """
        closed = [
            each for each in self._partitions.values() if self._is_own(each) and not each.is_open
        ]
        asking = [each for each in closed if each.target < 0]
        if asking:
            if self._question.is_due(self._view, now_ns):
                self._send((), StreamHoldings((), question=self._question.number))
            chosen = {robot for each in asking for robot in self._chosen(each)} - {self._robot}
            certain = self._question.verdict(self._view, chosen, now_ns)
            for partition in asking if certain is not None else ():
                partition.may_be_lost = not certain
                self._restore(partition, now_ns)
        for partition in closed:
            if partition.target < 0:
                continue
            with self._minding(partition, now_ns):
                stream = self._stream(partition, make=True)
                assert stream is not None
                until_ns = min(partition.restore_until_ns, partition.patience_ns)
                if stream.end >= partition.target or now_ns >= until_ns:
                    self._open(partition)
                else:
                    self._go_on(partition, now_ns, ack=False)
        return bool(closed)

    def _restore(self, partition: Partition, now_ns: int) -> None:
        """Start restoring records that this robot's disk has lost from its peers."""
        partition.target = max([held.end for held in partition.known.values()], default=0)
        partition.restore_until_ns = now_ns + RESTORE_NS
        partition.patience_ns = now_ns + PATIENCE_NS
        self.due_ns = now_ns

    def _open(self, partition: Partition) -> None:
        """Enable writing, starting at an offset that no other robot holds."""
        stream = self._stream(partition, make=True)
        assert stream is not None
        partition.incoming = None
        if partition.may_be_lost and not stream.end:
            stream.skip(self._floor)
        stream.skip(partition.target)
        partition.is_open = True
        self._tell_ns = 0
