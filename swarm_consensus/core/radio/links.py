"""
The direct links of one robot, which turn a batch into datagrams for each receiver.

A small batch is one frame, sent once. A large one goes through a lane (pieces.py), and so does an
urgent one on a lossy link, unless the channel is congested (pacing/repair.py). Acknowledgements and
link reports are piggybacked on other frames when possible.

Sending every frame twice would be faster against independent losses, but a burst loses both copies.
Repeating before a full round trip mostly resends frames that have arrived, and delays the others.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from typing import Any

from swarm_consensus.core.radio.framer import Framer
from swarm_consensus.core.radio.link_meter import (
    CLEAN,
    LOSSY,
    VERY_LOSSY,
    VOTERS_CLEAN,
    VOTERS_LOSSY,
    LinkMeter,
    LinkReport,
)
from swarm_consensus.core.radio.pacing.budget import TokenBucket, least_wire_bytes
from swarm_consensus.core.radio.pacing.queue import CONGESTED_NS, QueueEstimate
from swarm_consensus.core.radio.pacing.repair import RepairGate
from swarm_consensus.core.radio.pieces import (
    PIECE_BYTES_MIN,
    PIECE_OVERHEAD_BYTES,
    BatchPiece,
    IncomingLane,
    OutgoingLane,
    PieceAck,
)
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.frame import (
    DIRECT_MARK,
    SIGNATURE_BYTES,
    Frame,
    TrafficClass,
    batch_bytes_max,
)

LINK_MESSAGES = (BatchPiece, PieceAck, LinkReport)
# IP packet size by `least_wire_bytes`. With the rest of Fast DDS's headers, it stays below the
# smallest common MTU, 1,280. Encryption adds up to 89 bytes, which fit WireGuard's MTU of 1,420.
PACKET_BYTES = 1_200
# Maximum size of a report in a batch.
_REPORT_BYTES = 44
_ELECTION = TrafficClass.ELECTION
_LOG = TrafficClass.LOG
_BULK = TrafficClass.BULK
_AGREEMENT = TrafficClass.AGREEMENT
# In these classes a small batch must not overtake a large one, or it would look like a loss.
_ORDERED = (_LOG, _BULK)
# Maximum bytes queued in a lane. Data of the other classes goes stale quickly.
_QUEUE_BYTES = dict.fromkeys(TrafficClass, 128 << 10) | {_LOG: 4 << 20, _BULK: 1 << 20}
# First bytes of uncompressed batches whose one-byte header can count another message.
_EXTENSIBLE = range(0x90, 0x9F)
# Urgent batches outside the log expire, because the age of evidence omits its time in a lane.
EXPIRY_NS = 150_000_000
# How long an acknowledgement of a lossy link waits for a frame that can carry it.
ACK_DELAY_NS = 1_000_000
# An agreement is a rapid exchange of all with all. Its frames and acknowledgements are this far
# apart, or their repeats would fill the channel.
AGREEMENT_SPACING_NS = 4_000_000
# Repeats are timed by the shortest of this many round trips, so that they overtake a slow frame.
ROUND_TRIPS = 4
# Frames of fast repair that one short round trip earns. A full channel may return nothing at all.
CREDIT_FRAMES = 5


@dataclass(slots=True)
class _Link:
    meter: LinkMeter
    outgoing: dict[TrafficClass, OutgoingLane] = field(default_factory=dict)
    incoming: dict[int, IncomingLane] = field(default_factory=dict)
    round_trips_ns: deque[int] = field(default_factory=lambda: deque(maxlen=ROUND_TRIPS))
    credit: int = 0
    ack_at_ns: int = 0


class Links:
    """
    The links to all peers.

    :param name_bytes: length of the longest robot name.
    :param outage_ns: see `LinkMeter`.
    :param applied: returns the index up to which this robot has applied the log.
    :param dropped: counter of batches dropped because their lane was full.
    :ivar batch_bytes: the largest batch that fits into one packet.
    :ivar probe_allowance: limits the bytes of the extra probes on lossy links; None sets no limit.
    :ivar repair: whether urgent batches may be repeated on lossy links.
    :ivar credit_max: maximum number of frames of fast repair that a link sends without a response.
    :ivar lossy: peers whose link loses datagrams.
    :ivar repairs_beliefs: whether urgent beliefs get fast repair, however many robots there are.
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
        outage_ns: int,
        applied: Callable[[], int],
        dropped: Counter[str],
        probe_allowance: TokenBucket | None,
        queue: QueueEstimate,
        repair: RepairGate,
        credit_max: int,
    ) -> None:
        self._framer = framer
        self._codec = codec
        self._frame_bytes_max = frame_bytes_max
        self._outage_ns = outage_ns
        self._applied = applied
        self._dropped = dropped
        self._signature_bytes = SIGNATURE_BYTES if framer.has_keys else 0
        self._header_bytes = least_wire_bytes(name_bytes, name_bytes + 1, 0, self._signature_bytes)
        room = PACKET_BYTES - self._header_bytes - PIECE_OVERHEAD_BYTES
        self._piece_bytes = max(PIECE_BYTES_MIN, room)
        self.batch_bytes = self._piece_bytes + PIECE_OVERHEAD_BYTES
        self.probe_allowance = probe_allowance
        self._queue = queue
        self.repair = repair
        self.credit_max = credit_max
        self.lossy: set[str] = set()
        self.repairs_beliefs = False
        self.voters: Collection[str] = ()
        self._links: dict[str, _Link] = {}
        self._active: dict[tuple[str, TrafficClass], OutgoingLane] = {}
        self._acks_due: dict[str, dict[IncomingLane, None]] = {}
        # Higher than every batch number so far, for a new lane to a forgotten peer.
        self._number = framer.nonce % (1 << 30)

    def meter(self, robot: str) -> LinkMeter:
        """Return the statistics of the link to a peer."""
        return self._link(robot).meter

    @property
    def is_very_lossy(self) -> bool:
        """Return whether any link loses so much that more periodic messages pay off."""
        return any(self._links[robot].meter.loss >= VERY_LOSSY for robot in self.lossy)

    def has_pieces_in_flight(self, robot: str, traffic_class: TrafficClass) -> bool:
        """Return whether pieces of a class are in flight to a peer."""
        return bool(self._active.get((robot, traffic_class)))

    def due_ns(self, held: Collection[TrafficClass]) -> int | None:
        """Return when `take_due` is next due, or None if no timer is pending."""
        if not self._active and not self._acks_due:
            return None
        times = [lane.due_ns for (_, kind), lane in self._active.items() if kind not in held]
        if _ELECTION not in held:
            times += filter(None, (self._links[robot].ack_at_ns for robot in self._acks_due))
        return min(times, default=None)

    def retry(self, robot: str) -> None:
        """End the backoff of the lanes to a peer that is reachable again."""
        for lane in self._link(robot).outgoing.values():
            lane.retry()

    def forget(self, robot: str) -> None:
        """Discard the state of a link: the peer has rebooted, or is gone."""
        self._links.pop(robot, None)
        self._acks_due.pop(robot, None)
        self.lossy.discard(robot)
        for traffic_class in TrafficClass:
            self._active.pop((robot, traffic_class), None)

    def _link(self, robot: str) -> _Link:
        link = self._links.get(robot)
        if link is None:
            link = _Link(LinkMeter(self._outage_ns))
            self._links[robot] = link
        return link

    # -- sending --------------------------------------------------------------------------------

    def send(
        self,
        traffic_class: TrafficClass,
        batch: bytes,
        receivers: Sequence[str],
        now_ns: int,
        urgent: bool = False,
    ) -> list[Frame]:
        """Return the frames of a batch to send immediately; `take_due` returns its pieces."""
        frames = []
        large = len(batch) > self.batch_bytes
        whole = b''
        ordered = bool(self._active) and traffic_class in _ORDERED
        expires_ns = None if large or traffic_class in _ORDERED else now_ns + EXPIRY_NS
        for robot in receivers:
            acknowledged = robot in self.lossy and self._needs_ack(robot, traffic_class, urgent)
            if (
                large
                or acknowledged
                or (ordered and self.has_pieces_in_flight(robot, traffic_class))
            ):
                whole = whole or self._framer.sign_batch(traffic_class, batch)
                self._enqueue(robot, traffic_class, whole, expires_ns)
            else:
                frames.append(self._frame(robot, traffic_class, batch, now_ns))
        return frames

    def _needs_ack(self, robot: str, traffic_class: TrafficClass, urgent: bool) -> bool:
        """Return whether a small batch on a lossy link goes through the lane."""
        urgent = urgent and self._links[robot].credit > 0
        if traffic_class is _LOG:
            return urgent or robot in self.voters
        lane = self._active.get((robot, traffic_class))
        return urgent and (lane is None or lane.all_batches_expire)

    def take_due(self, now_ns: int, held: Collection[TrafficClass], acks: bool) -> list[Frame]:
        """
        Return the pieces that are due.

        :param held: classes that have to wait.
        :param acks: whether to also return acknowledgements that could not be piggybacked.
        """
        frames: list[Frame] = []
        if not self._active and not self._acks_due:
            return frames
        for (robot, traffic_class), lane in tuple(self._active.items()):
            if lane and now_ns >= lane.due_ns and traffic_class not in held:
                for batch in self._due_batches(robot, traffic_class, lane, now_ns):
                    frames.append(self._frame(robot, traffic_class, batch, now_ns))
            if not lane:
                del self._active[robot, traffic_class]
        for robot in reversed(tuple(self._acks_due)) if acks and self._acks_due else ():
            if now_ns >= self._links[robot].ack_at_ns:
                batch = self._codec.encode_batch([lane.ack() for lane in self._acks_due.pop(robot)])
                frames.append(self._frame(robot, _ELECTION, batch, now_ns))
        return frames

    def _due_batches(
        self, robot: str, traffic_class: TrafficClass, lane: OutgoingLane, now_ns: int
    ) -> list[bytes]:
        """Return the batches with a lane's due pieces. Repeated ones share a packet."""
        link = self._links[robot]
        repeat_ns = 0
        if self._uses_fast_repair(robot, traffic_class, now_ns):
            if traffic_class is _AGREEMENT and lane.defer(AGREEMENT_SPACING_NS, now_ns):
                return []
            repeat_ns = min(link.round_trips_ns) * 5 // 4 + _ack_delay_ns(traffic_class)
        batches: list[bytes] = []
        for piece in lane.take_due(now_ns, robot in self.lossy, self.probe_allowance, repeat_ns):
            data = self._codec.encode(piece)
            if repeat_ns and batches and self._fits(batches[-1], len(data)):
                batches[-1] = _extended(batches[-1], data)
            else:
                batches.append(self._codec.join([data]))
        if repeat_ns:
            link.credit = max(0, link.credit - len(batches))
            self.repair.on_sent(sum(self._header_bytes + len(each) for each in batches), now_ns)
        return batches

    def _uses_fast_repair(self, robot: str, traffic_class: int, now_ns: int) -> bool:
        if robot not in self.lossy or traffic_class == _BULK:
            return False
        return self._links[robot].credit > 0 and self.repair.is_allowed(now_ns)

    def _enqueue(
        self, robot: str, traffic_class: TrafficClass, whole: bytes, expires_ns: int | None
    ) -> None:
        lanes = self._link(robot).outgoing
        if traffic_class not in lanes:
            room = batch_bytes_max(traffic_class, self._frame_bytes_max) - PIECE_OVERHEAD_BYTES
            size = self._piece_bytes
            lanes[traffic_class] = OutgoingLane(
                self._number, size, room // size, _QUEUE_BYTES[traffic_class]
            )
        self._number += 1
        self._active[robot, traffic_class] = lanes[traffic_class]
        if not lanes[traffic_class].put(whole, expires_ns):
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
                self._on_measurement(
                    robot, link.meter.receive(message, self._applied(), now_ns), now_ns
                )
                if link.meter.loss >= self._loss_limit(robot, now_ns):
                    self.lossy.add(robot)
                else:
                    self.lossy.discard(robot)
            elif type(message) is PieceAck:
                if message.traffic_class in link.outgoing:
                    lane = link.outgoing[message.traffic_class]
                    self._on_measurement(robot, lane.on_ack(message, now_ns), now_ns)
            elif type(message) is BatchPiece:
                if traffic_class not in link.incoming:
                    size = batch_bytes_max(traffic_class, self._frame_bytes_max)
                    size += self._signature_bytes
                    link.incoming[traffic_class] = IncomingLane(TrafficClass(traffic_class), size)
                wholes += link.incoming[traffic_class].receive(message)
                delayed = self._uses_fast_repair(robot, traffic_class, now_ns)
                at_ns = now_ns + _ack_delay_ns(traffic_class) if delayed else 0
                link.ack_at_ns = min(at_ns, link.ack_at_ns) if robot in self._acks_due else at_ns
                self._acks_due.setdefault(robot, {})[link.incoming[traffic_class]] = None
        if self._queue.is_overloaded(now_ns):
            # This also ends the log's acknowledgements and the extra heartbeats of learners.
            self.lossy.clear()
        if robot in self.lossy and link.meter.round_trip_ns is not None:
            for lane in link.outgoing.values():
                lane.on_peer_heard(now_ns, link.meter.round_trip_ns)
        return wholes

    def _loss_limit(self, robot: str, now_ns: int) -> float:
        """Return the loss rate from which a link counts as lossy."""
        repairing = self._uses_fast_repair(robot, _LOG, now_ns)
        between_voters = robot in self.voters and self._framer.robot in self.voters
        if between_voters and self.repair.is_allowed(now_ns):
            return VOTERS_CLEAN if repairing else VOTERS_LOSSY
        return CLEAN if repairing else LOSSY

    def _on_measurement(self, robot: str, round_trip_ns: int | None, now_ns: int) -> None:
        if round_trip_ns is not None:
            link = self._links[robot]
            self.repair.on_round_trip(robot, round_trip_ns, now_ns)
            if round_trip_ns < CONGESTED_NS:
                link.credit = min(link.credit + CREDIT_FRAMES, self.credit_max)
            link.round_trips_ns.append(round_trip_ns)


def _ack_delay_ns(traffic_class: int) -> int:
    return AGREEMENT_SPACING_NS if traffic_class == _AGREEMENT else ACK_DELAY_NS


def _extended(batch: bytes, message: bytes) -> bytes:
    return b''.join((bytes((batch[0] + 1,)), batch[1:], message))
