"""One end of a session: its two lanes, and the clocks that show whether the other end is there."""

from __future__ import annotations

from collections.abc import Collection

from swarm_consensus.core.base.units import MICROSECOND
from swarm_consensus.core.radio.pacing.budget import TokenBucket
from swarm_consensus.core.radio.pieces import BatchPiece, IncomingLane, OutgoingLane, PieceAck
from swarm_consensus.core.radio.wire.chunks import (
    CHUNK_BYTES_MAX,
    UnitAssembler,
    UnitFragment,
    UnitQueue,
    read_chunk,
)
from swarm_consensus.core.radio.wire.frame import TrafficClass
from swarm_consensus.features.admin.stations.protocol.calls import CALL_BOUNDS
from swarm_consensus.features.admin.stations.protocol.messages import SessionData

NEVER_NS = 1 << 62
# With all headers, one piece fits a packet of `links.PACKET_BYTES`.
PIECE_BYTES = 832
# Short runs keep a lane's window at 27 kB, which is all that the log can wait behind in a radio.
RUN_PIECES_MAX = 4
CHUNK_BYTES = 8 * PIECE_BYTES
# Chunks are made late, so that a newer item can still replace an older one.
CHUNKS_AHEAD = 8
# About 13 s, which is longer than any lease: only a path that loses all large frames gets here.
TIMEOUTS_MAX = 20
STALLED = 'the link carries keep-alives, but no data: check its MTU and its load'


def pace(urgent: bool, now_ns: int) -> TokenBucket:
    """Return a bucket that limits the rate of a lane."""
    rate = CALL_BOUNDS[urgent].bytes_per_second
    return TokenBucket(rate, max(2 * CHUNK_BYTES, rate // 20), now_ns)


def traffic_class(urgent: bool) -> TrafficClass:
    """Return the traffic class of a lane."""
    return TrafficClass.ELECTION if urgent else TrafficClass.BULK


def class_of(message: object) -> TrafficClass:
    """Return the traffic class of a message between a station and a robot."""
    return traffic_class(not isinstance(message, SessionData) or message.urgent)


class CallLane:
    """
    Both directions of one lane.

    :ivar served_ns: when the lane last took bytes from its bucket.
    :ivar stalled: whether it has given up resending; the session must then end.
    """

    def __init__(self, urgent: bool, bucket: TokenBucket) -> None:
        self.queue = UnitQueue()
        self.assembler = UnitAssembler()
        self.served_ns = 0
        self.stalled = False
        self._bucket = bucket
        self._out = OutgoingLane(
            0, PIECE_BYTES, RUN_PIECES_MAX, CHUNKS_AHEAD * CHUNK_BYTES, TIMEOUTS_MAX
        )
        self._in = IncomingLane(traffic_class(urgent), CHUNK_BYTES_MAX)
        self._chunks_read = 0
        self._ack_due = False

    def receive(self, message: SessionData, now_ns: int) -> list[UnitFragment]:
        """
        Return the fragments that a message completes, in order and each only once.

        :raises MalformedError: a piece or chunk is invalid.
        """
        if message.ack is not None:
            self._out.on_ack(message.ack, now_ns)
        if message.piece is None:
            return []
        self._ack_due = True
        fragments = []
        for chunk in self._in.receive(message.piece):
            fragments += read_chunk(chunk, self._chunks_read)
            self._chunks_read += 1
        return fragments

    def take(self, now_ns: int) -> tuple[PieceAck | None, list[BatchPiece]]:
        """Return the acknowledgement and the pieces to send now."""
        while self._fillable and self._bucket.level(now_ns) > 0:
            chunk = self.queue.take_chunk(CHUNK_BYTES)
            self._bucket.borrow(len(chunk))
            self._out.put(chunk)
            self.served_ns = now_ns
        pieces = []
        if self._out and now_ns >= self._out.due_ns:
            pieces = self._out.take_due(now_ns, lossy=False)
            self.stalled |= not self._out
        ack = self._in.ack() if self._ack_due else None
        self._ack_due = False
        return ack, pieces

    def due_ns(self, now_ns: int) -> int:
        """Return when `take` has something to return."""
        if self._ack_due:
            return now_ns
        due_ns = self._out.due_ns if self._out else NEVER_NS
        return min(due_ns, now_ns + self._bucket.wait_ns(1, now_ns)) if self._fillable else due_ns

    @property
    def _fillable(self) -> bool:
        return bool(self.queue) and len(self._out) < CHUNKS_AHEAD


class CallSession:
    """
    The state that both ends of a session have; `SessionData` explains the parameters.

    :param bucket: limits the lane that is not urgent.
    :ivar lanes: by urgency, the urgent one first.
    :ivar echoed_ns: the newest time of this side's clock that the other side has repeated.
    :ivar other_us: the newest time of the other side's clock.
    :ivar keep_alive: whether the next `take` returns a message even if there is no data.
    """

    def __init__(
        self, token: int, boot: int, offered_us: int, bucket: TokenBucket, now_ns: int
    ) -> None:
        self.token = token
        self.offered_us = offered_us
        self.lanes = {True: CallLane(True, pace(True, now_ns)), False: CallLane(False, bucket)}
        self.echoed_ns = 0
        self.other_us = 0
        self.keep_alive = False
        self._boot = boot

    @property
    def stalled(self) -> bool:
        """Return whether a lane has given up."""
        return self.lanes[True].stalled or self.lanes[False].stalled

    def note_clocks(self, clock_us: int, echo_us: int, now_ns: int) -> None:
        """Record the clocks in a message."""
        self.other_us = max(self.other_us, clock_us)
        self.echoed_ns = max(self.echoed_ns, min(echo_us * MICROSECOND, now_ns))

    def receive(self, message: SessionData, now_ns: int) -> list[UnitFragment]:
        """
        Process a message, and return the new fragments of its lane.

        :raises MalformedError: the data is invalid; the session must end.
        """
        self.note_clocks(message.clock_us, message.echo_us, now_ns)
        return self.lanes[message.urgent].receive(message, now_ns)

    def take(self, now_ns: int, held: Collection[bool] = ()) -> list[SessionData]:
        """
        Return the messages to send now.

        :param held: the lanes, by urgency, that have to wait for the carrier.
        """
        messages = []
        head = (self.token, self._boot, self.offered_us, now_ns // MICROSECOND, self.other_us)
        if self.keep_alive:
            self.keep_alive = False
            messages.append(SessionData(*head))
        for urgent, lane in self.lanes.items():
            if urgent not in held:
                ack, pieces = lane.take(now_ns)
                if ack is not None or pieces:
                    messages.append(SessionData(*head, urgent, ack, pieces[0] if pieces else None))
                    messages += [SessionData(*head, urgent, None, piece) for piece in pieces[1:]]
        return messages

    def due_ns(self, now_ns: int, held: Collection[bool] = ()) -> int:
        """Return when `take` has data to return."""
        due = (lane.due_ns(now_ns) for urgent, lane in self.lanes.items() if urgent not in held)
        return min(due, default=NEVER_NS)
