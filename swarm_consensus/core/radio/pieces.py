"""
Splitting of large batches into pieces that need no IP fragmentation (docs/wire.md, "Pieces").

A *lane* carries the batches of one traffic class to one peer, in order. The receiver acknowledges
selectively, and a piece counts as lost once a later one has arrived (RACK, RFC 8985). A timeout
sends a single piece as a probe, at growing intervals. A lane that gets no answer discards its
batches: the protocols tolerate the loss of any message.

The backoff is meant for a peer that is silent or slow. On a lossy link whose peer is still heard,
the lane sends extra probes between its timeouts, at a constant interval.

Small batches that somebody waits for are *repeated*: after about a round trip, and with every new
batch, the lane sends all that are not acknowledged, as far as one packet holds them (like the
probe timeout of QUIC, RFC 9002).

A datagram carries a *run* of consecutive pieces. Runs grow while nothing is lost, and reset to one
piece at the first loss.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from itertools import islice
from typing import Annotated

from swarm_consensus.core.base.backoff import Backoff
from swarm_consensus.core.base.bounds import Bounds
from swarm_consensus.core.base.values import value
from swarm_consensus.core.radio.pacing.budget import TokenBucket, wire_bytes
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.frame import TrafficClass

PIECE_BYTES_MIN = 256
# Maximum overhead of a `BatchPiece` in a batch, excluding its data.
PIECE_OVERHEAD_BYTES = 48
# Maximum number of incomplete batches per lane at the receiver.
BATCHES_MAX = 32
# Maximum unacknowledged pieces per lane; with long runs, the limit is in runs instead.
WINDOW_PIECES = 32
WINDOW_RUNS = 8
RUN_GROWTH = 4
TIMEOUT_NS_MIN = 15_000_000
TIMEOUT_NS_MAX = 1_000_000_000
# Consecutive timeouts after which the sender backs off, and after which it discards its batches.
BACKOFF_TIMEOUTS = 3
TIMEOUTS_MAX = 10
# Interval of extra probes. It includes many round trips, so that a congested link gets none.
PROBE_NS = 20_000_000
PROBE_ROUND_TRIPS = 8
# Extra probes end when the peer has been silent for this long.
SILENCE_NS = 1_000_000_000
# The interval of repeats grows by an eighth of the waiting time, up to this value.
REPEAT_BACKOFF_NS_MAX = 25_000_000
# How long runs stay short after a loss; doubled whenever a longer run is lost.
HOLD_NS_MIN = 1_000_000_000
HOLD_NS_MAX = 64_000_000_000

_Mask = Annotated[bytes, Bounds(length_max=512)]


@value
class BatchPiece:
    """
    Consecutive pieces of one batch.

    :param number: number of the batch in its lane.
    :param behind: number of earlier batches that the sender still holds; older ones will never
        arrive.
    :param size: size of the whole batch in bytes, including its signature.
    :param piece_bytes: size of each piece but the last.
    :param index: index of the first piece in `data`.
    :param stamp_us: the sender's clock.
    """

    number: int
    behind: Annotated[int, Bounds(maximum=BATCHES_MAX - 1)]
    size: Annotated[int, Bounds(minimum=1)]
    piece_bytes: Annotated[int, Bounds(minimum=PIECE_BYTES_MIN)]
    index: int
    stamp_us: int
    data: bytes


@value
class PieceAck:
    """
    Acknowledgement of the pieces received on one lane.

    :param number: the first incomplete batch; all earlier ones are complete.
    :param masks: little-endian bitmaps of received pieces, for that batch and the following ones.
    :param stamp_us: the newest timestamp received.
    """

    traffic_class: TrafficClass
    number: int
    masks: Annotated[tuple[_Mask, ...], Bounds(length_max=BATCHES_MAX)]
    stamp_us: int


@dataclass(slots=True)
class _Transfer:
    """
    One batch at the sender. Masks have a bit for each piece.

    :ivar flights: (mask, stamp) of the datagrams that are neither acknowledged nor lost.
    :ivar expires_ns: when the batch is discarded; None if it does not expire.
    """

    data: bytes
    unacked: int
    unsent: int
    expires_ns: int | None
    flights: list[tuple[int, int]] = field(default_factory=list)


class OutgoingLane:
    """
    The sending end of a lane.

    :param number: number of the first batch. It must differ between boots, because acks do not
        identify the boot.
    :param run_max: maximum number of pieces per datagram.
    :param queue_bytes_max: maximum queue size; further batches are dropped.
    :param timeouts_max: consecutive timeouts after which the lane discards its batches.
    :ivar due_ns: when `take_due` is next due, unless the lane is empty.
    """

    def __init__(
        self,
        number: int,
        piece_bytes: int,
        run_max: int,
        queue_bytes_max: int,
        timeouts_max: int = TIMEOUTS_MAX,
    ) -> None:
        self._first = number
        self._piece_bytes = piece_bytes
        self._run_max = run_max
        self._queue_bytes_max = queue_bytes_max
        self._timeouts_max = timeouts_max
        self._transfers: deque[_Transfer] = deque()
        self._queue_bytes = 0
        self._run = 1
        self._hold_ns = Backoff(HOLD_NS_MIN, HOLD_NS_MAX)
        self._grow_from_ns = 0
        self._round_trip_ns = 0
        self._arrived_us = -1
        self._timeouts = 0
        self._timeout_at_ns = 0
        self._probed_ns = 0
        self._heard_until_ns = 0
        self._link_round_trip_ns = 0
        # Set until the next acknowledgement: the peer may be heard without hearing this robot.
        self._gave_up = False
        self._sent_ns = 0
        self._waits_since_ns = 0
        self.due_ns = 0

    def __len__(self) -> int:
        return len(self._transfers)

    @property
    def all_batches_expire(self) -> bool:
        """Return whether all batches expire, so that none can hold up a later one for long."""
        return all(each.expires_ns is not None for each in self._transfers)

    def put(self, data: bytes, expires_ns: int | None = None) -> bool:
        """Queue a batch, unless an equal one is queued; returns False if the lane is full."""
        if any(each.data == data for each in self._transfers):
            return True
        if self._transfers and self._queue_bytes + len(data) > self._queue_bytes_max:
            return False
        pieces = (1 << -(-len(data) // self._piece_bytes)) - 1
        self._transfers.append(_Transfer(data, pieces, pieces, expires_ns))
        self._queue_bytes += len(data)
        self.due_ns = 0
        return True

    def clear(self) -> None:
        """Discard all batches."""
        self._first += len(self._transfers)
        self._transfers.clear()
        self._queue_bytes = 0
        self._timeouts = min(self._timeouts, BACKOFF_TIMEOUTS)
        self._run = 1

    def retry(self) -> None:
        """End the backoff, and probe at once."""
        self._timeouts = 0
        self._timeout_at_ns = 0
        self.due_ns = 0

    def on_peer_heard(self, now_ns: int, round_trip_ns: int) -> None:
        """Record a frame from the peer of a lossy link, which enables extra probes."""
        self._heard_until_ns = now_ns + SILENCE_NS
        self._link_round_trip_ns = round_trip_ns
        self.due_ns = min(self.due_ns, self._probe_at_ns())

    def take_due(
        self, now_ns: int, lossy: bool, allowance: TokenBucket | None = None, repeat_ns: int = 0
    ) -> list[BatchPiece]:
        """
        Return the datagrams to send now.

        :param lossy: whether the link is known to lose datagrams, which limits runs to one piece.
        :param allowance: limits the bytes of extra probes; None sets no limit.
        :param repeat_ns: time until small batches are first repeated; 0 sends no repeats.
        """
        if lossy:
            self._run = 1
        self._expire(now_ns)
        transfers = list(islice(self._transfers, BATCHES_MAX))
        waiting = any(each.flights for each in transfers)
        if not waiting:
            self._waits_since_ns = now_ns
        timed_out = waiting and now_ns >= self._timeout_at_ns
        if timed_out:
            self._timeouts += 1
            if self._timeouts > self._timeouts_max:
                self.clear()
                self._gave_up = True
                return []
            self._mark_lost(self._arrived_us + 1, now_ns)
        pieces = self._fill_window(transfers, now_ns)
        if timed_out and not pieces:
            pieces = [self._datagram(0, _lowest_set_bit(transfers[0].unacked), 1, now_ns)]
        if timed_out or not waiting:
            self._start_timer(now_ns)
        elif now_ns >= self._probe_at_ns():
            self._probed_ns = now_ns
            if not pieces and (allowance is None or allowance.level(now_ns) > 0):
                pieces = [self._datagram(0, _lowest_set_bit(transfers[0].unacked), 1, now_ns)]
                if allowance is not None:
                    allowance.borrow(
                        wire_bytes(0, 0, PIECE_OVERHEAD_BYTES + len(pieces[0].data), 0)
                    )
        self.due_ns = self._probe_at_ns()
        if repeat_ns and not self._gave_up:
            self._repeat(transfers, pieces, repeat_ns, now_ns)
        return pieces

    def defer(self, spacing_ns: int, now_ns: int) -> bool:
        """Postpone `take_due` if unacknowledged batches were just sent; return whether it was."""
        if len(self._transfers) < 2 or now_ns >= self._sent_ns + spacing_ns:
            return False
        self.due_ns = self._sent_ns + spacing_ns
        return True

    def _expire(self, now_ns: int) -> None:
        transfers = self._transfers
        while transfers:
            expires_ns = transfers[0].expires_ns
            if transfers[0].unacked and (expires_ns is None or now_ns < expires_ns):
                return
            self._first += 1
            self._queue_bytes -= len(transfers.popleft().data)

    def _repeat(
        self, transfers: list[_Transfer], pieces: list[BatchPiece], repeat_ns: int, now_ns: int
    ) -> None:
        """Add the repeats that are due to `pieces`, and set their timer."""
        if not transfers or len(transfers[0].data) > self._piece_bytes:
            return
        if pieces or now_ns >= self._repeat_at_ns(repeat_ns):
            self._sent_ns = now_ns
            self._probed_ns = now_ns
            sent = {each.number for each in pieces}
            room = self._piece_bytes - sum(len(each.data) + PIECE_OVERHEAD_BYTES for each in pieces)
            for place, transfer in enumerate(transfers):
                if transfer.unacked and self._first + place not in sent:
                    if len(transfer.data) > room:
                        break
                    room -= len(transfer.data) + PIECE_OVERHEAD_BYTES
                    transfer.flights.clear()
                    pieces.append(self._datagram(place, 0, 1, now_ns))
        self.due_ns = min(self.due_ns, self._repeat_at_ns(repeat_ns))

    def _repeat_at_ns(self, repeat_ns: int) -> int:
        backoff_ns = max(0, self._sent_ns - self._waits_since_ns) // 8
        return self._sent_ns + repeat_ns + min(backoff_ns, REPEAT_BACKOFF_NS_MAX)

    def on_ack(self, ack: PieceAck, now_ns: int) -> int | None:
        """
        Process an acknowledgement; ignores one that is outdated or for another boot.

        :returns: the round-trip time that it measures, if any.
        """
        transfers = self._transfers
        complete = ack.number - self._first
        sample_ns = now_ns - ack.stamp_us * 1000
        if complete > len(transfers) or sample_ns < 0:
            return None
        if complete < 0:
            # On a full channel, all batches expire before their acknowledgement arrives.
            return sample_ns if ack.stamp_us > self._arrived_us else None
        fresh = ack.stamp_us > self._arrived_us
        if fresh:
            self._arrived_us = ack.stamp_us
            self._round_trip_ns += (sample_ns - self._round_trip_ns) // 4
        for transfer, mask in zip(islice(transfers, complete, None), ack.masks, strict=False):
            transfer.unacked &= ~int.from_bytes(mask, 'little')
            transfer.unsent &= transfer.unacked
        grow = False
        while transfers and (self._first < ack.number or not transfers[0].unacked):
            size = len(transfers.popleft().data)
            self._first += 1
            self._queue_bytes -= size
            grow |= size > self._run * self._piece_bytes
        if grow and now_ns >= self._grow_from_ns:
            self._run = min(self._run * RUN_GROWTH, self._run_max)
        # Allow half a round trip for reordered datagrams.
        self._mark_lost(self._arrived_us - self._round_trip_ns // 2000, now_ns)
        self._timeouts = 0
        self.due_ns = 0
        self._gave_up = False
        self._waits_since_ns = now_ns
        self._start_timer(now_ns)
        return sample_ns if fresh else None

    def _start_timer(self, now_ns: int) -> None:
        timeout_ns = TIMEOUT_NS_MIN + 2 * self._round_trip_ns
        timeout_ns <<= max(0, self._timeouts - BACKOFF_TIMEOUTS + 1)
        self._timeout_at_ns = now_ns + min(timeout_ns, TIMEOUT_NS_MAX)
        self._probed_ns = now_ns

    def _probe_at_ns(self) -> int:
        """Return the time of the next extra probe, or of the timeout if that comes first."""
        if self._timeouts < BACKOFF_TIMEOUTS or self._gave_up:
            return self._timeout_at_ns
        round_trip_ns = max(self._round_trip_ns, self._link_round_trip_ns)
        at_ns = self._probed_ns + PROBE_NS + PROBE_ROUND_TRIPS * round_trip_ns
        return (
            at_ns if at_ns < min(self._heard_until_ns, self._timeout_at_ns) else self._timeout_at_ns
        )

    def _mark_lost(self, before_us: int, now_ns: int) -> None:
        """Schedule the unacknowledged pieces that were sent before a time for resending."""
        for transfer in islice(self._transfers, BATCHES_MAX):
            flights = [(mask, at_us) for mask, at_us in transfer.flights if mask & transfer.unacked]
            transfer.flights = [(mask, at_us) for mask, at_us in flights if at_us >= before_us]
            for mask, stamp_us in flights:
                if stamp_us < before_us:
                    transfer.unsent |= mask & transfer.unacked
                    self._grow_from_ns = now_ns + self._hold_ns.delay
                    if self._run > 1:
                        self._run = 1
                        self._hold_ns.double()

    def _fill_window(self, transfers: list[_Transfer], now_ns: int) -> list[BatchPiece]:
        silent = self._timeouts >= BACKOFF_TIMEOUTS
        room = 1 if silent else max(WINDOW_PIECES, WINDOW_RUNS * self._run)
        room -= sum((each.unacked & ~each.unsent).bit_count() for each in transfers)
        pieces = []
        for place, transfer in enumerate(transfers):
            while transfer.unsent and room > 0:
                index = _lowest_set_bit(transfer.unsent)
                count = min(self._run, room, _lowest_set_bit(~(transfer.unsent >> index)))
                pieces.append(self._datagram(place, index, count, now_ns))
                room -= count
        return pieces

    def _datagram(self, place: int, index: int, count: int, now_ns: int) -> BatchPiece:
        transfer = self._transfers[place]
        size = self._piece_bytes
        stamp_us = now_ns // 1000
        mask = (1 << count) - 1 << index
        transfer.unsent &= ~mask
        transfer.flights.append((mask, stamp_us))
        data = transfer.data[index * size : (index + count) * size]
        number = self._first + place
        return BatchPiece(
            number=number,
            behind=place,
            size=len(transfer.data),
            piece_bytes=size,
            index=index,
            stamp_us=stamp_us,
            data=data,
        )


@dataclass(slots=True)
class _Assembly:
    """One batch at the receiver; `mask` has a bit for each piece that has arrived."""

    data: bytearray
    piece_bytes: int
    mask: int = 0

    @property
    def complete(self) -> bool:
        return self.mask.bit_count() * self.piece_bytes >= len(self.data)


class IncomingLane:
    """
    The receiving end of a lane. It holds at most BATCHES_MAX batches.

    :param bytes_max: maximum batch size, including the signature.
    """

    def __init__(self, traffic_class: TrafficClass, bytes_max: int) -> None:
        self._traffic_class = traffic_class
        self._bytes_max = bytes_max
        self._next = 0
        self._assemblies: dict[int, _Assembly] = {}
        self._stamp_us = 0

    def receive(self, piece: BatchPiece) -> list[bytes]:
        """
        Return the batches that a piece completes, in order.

        :raises MalformedError: the piece does not fit its batch.
        """
        start = piece.index * piece.piece_bytes
        end = start + len(piece.data)
        partial = end < piece.size and end % piece.piece_bytes
        if partial or not start < end <= piece.size <= self._bytes_max or piece.number >> 62:
            raise MalformedError('the offset, size or number of a batch piece is out of range')
        self._stamp_us = max(self._stamp_us, piece.stamp_us)
        if piece.number - piece.behind > self._next:
            self._next = piece.number - piece.behind
            self._assemblies = {n: each for n, each in self._assemblies.items() if n >= self._next}
        if piece.number < self._next:
            return []
        assemblies = self._assemblies
        if piece.number not in assemblies:
            assemblies[piece.number] = _Assembly(bytearray(piece.size), piece.piece_bytes)
        assembly = assemblies[piece.number]
        if (len(assembly.data), assembly.piece_bytes) != (piece.size, piece.piece_bytes):
            raise MalformedError('the pieces of a batch disagree about its size')
        assembly.data[start:end] = piece.data
        assembly.mask |= (1 << -(-len(piece.data) // piece.piece_bytes)) - 1 << piece.index
        batches = []
        while self._next in assemblies and assemblies[self._next].complete:
            batches.append(bytes(assemblies.pop(self._next).data))
            self._next += 1
        return batches

    def ack(self) -> PieceAck:
        """Return the acknowledgement of all received pieces."""
        masks = [
            self._assemblies[number].mask if number in self._assemblies else 0
            for number in range(self._next, max(self._assemblies, default=-1) + 1)
        ]
        packed = tuple(mask.to_bytes(-(-mask.bit_length() // 8), 'little') for mask in masks)
        return PieceAck(self._traffic_class, self._next, packed, self._stamp_us)


def _lowest_set_bit(mask: int) -> int:
    """Return the position of the lowest bit that is set."""
    return (mask & -mask).bit_length() - 1
