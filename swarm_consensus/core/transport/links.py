"""
The direct links of one robot, which turn a batch into datagrams for each receiver.

A small batch is one frame, sent once. A large one goes through a lane (pieces.py). Acknowledgements
and link reports are piggybacked on other frames when possible.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from typing import Any

from swarm_consensus.core.transport.budget import TokenBucket, wire_bytes
from swarm_consensus.core.transport.codec import Codec
from swarm_consensus.core.transport.frame import DIRECT_MARK, Frame, TrafficClass, batch_bytes_max
from swarm_consensus.core.transport.framer import Framer
from swarm_consensus.core.transport.link_meter import LinkMeter, LinkReport
from swarm_consensus.core.transport.pieces import (
    PIECE_BYTES_MIN,
    PIECE_OVERHEAD_BYTES,
    BatchPiece,
    IncomingLane,
    OutgoingLane,
    PieceAck,
)

LINK_MESSAGES = (BatchPiece, PieceAck, LinkReport)
# IP packet size; it leaves space for DDS overhead below the smallest common MTU, 1,280.
PACKET_BYTES = 1_200
# Maximum size of a report in a batch.
_REPORT_BYTES = 44
_ELECTION, _LOG, _BULK = TrafficClass.ELECTION, TrafficClass.LOG, TrafficClass.BULK
# In these classes a small batch must not overtake a large one, or it would look like a loss.
_ORDERED = (_LOG, _BULK)
# Maximum bytes queued in a lane. Data of the other classes goes stale quickly.
_QUEUE_BYTES = dict.fromkeys(TrafficClass, 128 << 10) | {_LOG: 4 << 20, _BULK: 1 << 20}
# First bytes of uncompressed batches whose one-byte header can count another message.
_EXTENSIBLE = range(0x90, 0x9F)


@dataclass(slots=True)
class _Link:
    meter: LinkMeter = field(default_factory=LinkMeter)
    outgoing: dict[TrafficClass, OutgoingLane] = field(default_factory=dict)
    incoming: dict[int, IncomingLane] = field(default_factory=dict)


class Links:
    """
    The links to all peers.

    :param name_bytes: length of the longest robot name.
    :param applied: returns the index up to which this robot has applied the log.
    :param dropped: counter of batches dropped because their lane was full.
    :ivar batch_bytes: the largest batch that fits into one packet.
    :ivar probes: whether lanes send extra probes to a peer that is heard on a lossy link.
    :ivar probe_allowance: limits the bytes of those probes; None sets no limit.
    :ivar lossy: peers whose link loses datagrams.
    :ivar voters: peers for which, on a lossy link, small log batches are also acknowledged and
        resent, so recovery takes a few round trips instead of a heartbeat period.
    """

    def __init__(
        self,
        framer: Framer,
        codec: Codec[Any],
        *,
        frame_bytes_max: int,
        name_bytes: int,
        applied: Callable[[], int],
        dropped: Counter[str],
    ) -> None:
        self._framer = framer
        self._codec = codec
        self._frame_bytes_max = frame_bytes_max
        self._applied = applied
        self._dropped = dropped
        header_bytes = wire_bytes(name_bytes, name_bytes + 1, 0, framer.signature_bytes)
        room = PACKET_BYTES - header_bytes - PIECE_OVERHEAD_BYTES
        self._piece_bytes = max(PIECE_BYTES_MIN, room)
        self.batch_bytes = self._piece_bytes + PIECE_OVERHEAD_BYTES
        self.probes = True
        self.probe_allowance: TokenBucket | None = None
        self.lossy: set[str] = set()
        self.voters: Collection[str] = ()
        self._links: dict[str, _Link] = {}
        self._active: dict[tuple[str, TrafficClass], OutgoingLane] = {}
        self._acks_due: dict[str, dict[IncomingLane, None]] = {}
        # Higher than every batch number so far, for a new lane to a forgotten peer.
        self._number = framer.nonce % (1 << 30)

    def meter(self, robot: str) -> LinkMeter:
        """Return the statistics of the link to a peer."""
        return self._link(robot).meter

    def busy(self, robot: str, traffic_class: TrafficClass) -> bool:
        """Return whether pieces of a class are in flight to a peer."""
        return bool(self._active.get((robot, traffic_class)))

    def due_ns(self, held: Collection[TrafficClass]) -> int | None:
        """Return when `take` is next due, or None if no timer is pending."""
        if not self._active:
            return None
        lanes = self._active.items()
        return min((lane.due_ns for (_, kind), lane in lanes if kind not in held), default=None)

    def forget(self, robot: str) -> None:
        """Discard the state of a link: the peer has rebooted, or is gone."""
        self._links.pop(robot, None)
        self._acks_due.pop(robot, None)
        self.lossy.discard(robot)
        for traffic_class in TrafficClass:
            self._active.pop((robot, traffic_class), None)

    def _link(self, robot: str) -> _Link:
        return self._links.get(robot) or self._links.setdefault(robot, _Link())

    # -- sending --------------------------------------------------------------------------------

    def send(
        self, traffic_class: TrafficClass, batch: bytes, receivers: Sequence[str], now_ns: int
    ) -> list[Frame]:
        """Return the frames of a batch to send immediately; `take` returns its pieces."""
        frames = []
        large, whole = len(batch) > self.batch_bytes, b''
        ordered = bool(self._active) and traffic_class in _ORDERED
        for robot in receivers:
            urgent = robot in self.lossy and traffic_class is _LOG and robot in self.voters
            if large or urgent or (ordered and self.busy(robot, traffic_class)):
                whole = whole or self._framer.whole(traffic_class, batch)
                self._enqueue(robot, traffic_class, whole)
            else:
                frames.append(self._frame(robot, traffic_class, batch, now_ns))
        return frames

    def take(self, now_ns: int, held: Collection[TrafficClass], acks: bool) -> list[Frame]:
        """
        Return the pieces that are due.

        :param held: classes that have to wait.
        :param acks: whether to also return acknowledgements that could not be piggybacked.
        """
        frames: list[Frame] = []
        for (robot, traffic_class), lane in tuple(self._active.items()):
            if lane and now_ns >= lane.due_ns and traffic_class not in held:
                for piece in lane.take(now_ns, robot in self.lossy, self.probe_allowance):
                    batch = self._codec.encode_batch((piece,))
                    frames.append(self._frame(robot, traffic_class, batch, now_ns))
            if not lane:
                del self._active[robot, traffic_class]
        while acks and self._acks_due:
            robot, lanes = self._acks_due.popitem()
            batch = self._codec.encode_batch([lane.ack() for lane in lanes])
            frames.append(self._frame(robot, _ELECTION, batch, now_ns))
        return frames

    def _enqueue(self, robot: str, traffic_class: TrafficClass, whole: bytes) -> None:
        lanes = self._link(robot).outgoing
        if traffic_class not in lanes:
            room = batch_bytes_max(traffic_class, self._frame_bytes_max) - PIECE_OVERHEAD_BYTES
            size = self._piece_bytes
            lanes[traffic_class] = OutgoingLane(
                self._number, size, room // size, _QUEUE_BYTES[traffic_class]
            )
        self._number += 1
        self._active[robot, traffic_class] = lanes[traffic_class]
        if not lanes[traffic_class].put(whole):
            self._dropped['NOT_SENT_FULL'] += 1

    def _frame(self, robot: str, traffic_class: TrafficClass, batch: bytes, now_ns: int) -> Frame:
        meter = self._link(robot).meter
        meter.sent += 1
        if robot in self._acks_due:
            lanes = self._acks_due[robot]
            for lane in tuple(lanes):
                ack = self._codec.encode(lane.ack())
                if self._fits(batch, len(ack)):
                    batch = _extended(batch, ack)
                    del lanes[lane]
            if not lanes:
                del self._acks_due[robot]
        if now_ns >= meter.due_ns and self._fits(batch, _REPORT_BYTES):
            batch = _extended(batch, self._codec.encode(meter.report(self._applied(), now_ns)))
        return self._framer.frame(traffic_class, DIRECT_MARK + robot, batch)

    def _fits(self, batch: bytes, size: int) -> bool:
        return batch[0] in _EXTENSIBLE and len(batch) + size <= self.batch_bytes

    # -- receiving ------------------------------------------------------------------------------

    def receive(
        self, robot: str, traffic_class: int, messages: Sequence[object], now_ns: int
    ) -> list[bytes]:
        """
        Process the link messages of a direct frame and return the batches it completes.

        :raises MalformedError: a piece is invalid.
        """
        link = self._link(robot)
        link.meter.received += 1
        wholes: list[bytes] = []
        for message in messages:
            if type(message) is LinkReport:
                link.meter.receive(message, self._applied(), now_ns)
                (self.lossy.add if link.meter.lossy else self.lossy.discard)(robot)
            elif type(message) is PieceAck:
                if message.traffic_class in link.outgoing:
                    link.outgoing[message.traffic_class].acknowledged(message, now_ns)
            elif type(message) is BatchPiece:
                if traffic_class not in link.incoming:
                    size = batch_bytes_max(traffic_class, self._frame_bytes_max)
                    size += self._framer.signature_bytes
                    link.incoming[traffic_class] = IncomingLane(TrafficClass(traffic_class), size)
                wholes += link.incoming[traffic_class].receive(message)
                self._acks_due.setdefault(robot, {})[link.incoming[traffic_class]] = None
        if self.probes and robot in self.lossy and link.meter.round_trip_ns is not None:
            for lane in link.outgoing.values():
                lane.heard(now_ns, link.meter.round_trip_ns)
        return wholes


def _extended(batch: bytes, message: bytes) -> bytes:
    return b''.join((bytes((batch[0] + 1,)), batch[1:], message))
