"""A lane delivers its batches whole and in order, and resends only what was lost."""

from __future__ import annotations

from dataclasses import replace
import heapq
import itertools
from random import Random

import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.radio.pacing.budget import TokenBucket
from swarm_consensus.core.radio.pieces import (
    BATCHES_MAX,
    WINDOW_PIECES,
    BatchPiece,
    IncomingLane,
    OutgoingLane,
    PieceAck,
)
from swarm_consensus.core.radio.wire.errors import MalformedError
from swarm_consensus.core.radio.wire.frame import TrafficClass

MS = 1_000_000
PIECE = 1_000


class Path:
    """Both ends of a lane, joined by a link with loss, duplication, jitter and a size limit."""

    def __init__(self, seed=1, loss=0.0, duplication=0.0, bytes_max=60_000, jitter_ms=2):
        self.random = Random(seed)
        self.loss, self.duplication, self.bytes_max = loss, duplication, bytes_max
        self.jitter_ms = jitter_ms
        self.sender = OutgoingLane(7, PIECE, 48, 4 << 20)
        self.receiver = IncomingLane(TrafficClass.LOG, 60_000)
        self.now_ns = MS
        self.sent, self.delivered = [], []
        self._under_way, self._order = [], itertools.count()

    def put(self, *sizes):
        batches = [self.random.randbytes(size) for size in sizes]
        assert all(map(self.sender.put, batches))
        return batches

    def run(self, seconds):
        for _ in range(int(seconds * 1000)):
            while self._under_way and self._under_way[0][0] <= self.now_ns:
                message = heapq.heappop(self._under_way)[2]
                if isinstance(message, PieceAck):
                    self.sender.on_ack(message, self.now_ns)
                else:
                    self.delivered += self.receiver.receive(message)
                    self._carry(self.receiver.ack())
            if self.sender and self.now_ns >= self.sender.due_ns:
                for piece in self.sender.take_due(self.now_ns, lossy=False):
                    self.sent.append(piece)
                    if len(piece.data) <= self.bytes_max:
                        self._carry(piece)
            self.now_ns += MS

    def _carry(self, message):
        for _ in range(1 + (self.random.random() < self.duplication)):
            if self.random.random() >= self.loss:
                at_ns = self.now_ns + MS + self.random.randint(0, self.jitter_ms * MS)
                heapq.heappush(self._under_way, (at_ns, next(self._order), message))

    @property
    def sent_bytes(self):
        return sum(len(piece.data) for piece in self.sent)


@seeds(40)
def test_batches_arrive_once_and_in_order_despite_loss_duplicates_and_reordering(seed):
    path = Path(seed, loss=0.2, duplication=0.1)
    batches = path.put(*(path.random.randint(8, 6_000) for _ in range(2 * BATCHES_MAX)))
    path.run(5)
    assert path.delivered == batches
    assert not path.sender


@seeds(20)
def test_only_lost_pieces_are_resent(seed):
    path = Path(seed, loss=0.2, jitter_ms=0)
    batches = path.put(48_000, 32_000)
    path.run(5)
    assert path.delivered == batches
    # With 20 % loss, at least 1.25 times the data must be sent on average.
    assert path.sent_bytes < 1.7 * 80_000


def test_datagram_size_grows_on_lossless_path():
    path = Path(jitter_ms=0)
    for _ in range(5):
        path.put(48_000)
        path.run(0.1)
    assert len(path.sent[0].data) == PIECE
    assert len(path.sent[-1].data) == 48_000
    assert path.sent_bytes == 5 * 48_000


def test_a_path_that_drops_large_datagrams_gets_single_pieces():
    path = Path(bytes_max=PIECE, jitter_ms=0)
    batches = []
    for _ in range(50):
        batches += path.put(20_000)
        path.run(0.2)
    assert path.delivered == batches
    assert path.sent_bytes < 1.1 * 50 * 20_000


def test_a_sender_backs_off_from_a_silent_peer_and_then_discards_its_batches():
    path = Path(loss=1.0)
    path.put(48_000, 48_000)
    path.run(10)
    assert not path.sender
    assert len(path.sent) <= WINDOW_PIECES + 10
    path.loss = 0.0
    later = path.put(5_000)
    path.run(1)
    assert path.delivered == later


def test_a_batch_that_is_already_queued_is_not_queued_again():
    lane = OutgoingLane(0, PIECE, 1, 10_000)
    assert lane.put(b'a' * 6_000) and lane.put(b'a' * 6_000)
    assert len(lane) == 1
    assert not lane.put(b'b' * 6_000)


@pytest.mark.parametrize('number', [0, 99])
def test_an_acknowledgement_for_another_boot_is_ignored(number):
    lane = OutgoingLane(7, PIECE, 1, 10_000)
    lane.put(b'a' * 2_000)
    lane.take_due(MS, lossy=False)
    lane.on_ack(PieceAck(TrafficClass.LOG, number, (b'\xff',), 1_000), 2 * MS)
    assert len(lane) == 1


@pytest.mark.parametrize(
    'changes',
    [
        {'size': 60_001},
        {'size': 4_000},
        {'piece_bytes': 500},
        {'index': 3},
        {'data': b''},
        {'data': b'x' * 999},
        {'number': 2**62},
    ],
)
def test_an_invalid_piece_is_refused_and_does_not_damage_its_batch(changes):
    lane = IncomingLane(TrafficClass.LOG, 60_000)
    pieces = [BatchPiece(0, 0, 3_000, PIECE, n, 1, bytes([n]) * PIECE) for n in range(3)]
    assert lane.receive(pieces[0]) == []
    with pytest.raises(MalformedError):
        lane.receive(replace(pieces[1], **changes))
    assert lane.receive(pieces[2]) == []
    assert lane.receive(pieces[1]) == [b''.join(piece.data for piece in pieces)]


def probes_in(lane, seconds, heard_s, round_trip_ms=1, allowance=None, start_s=0):
    """Return the number of datagrams for one batch that is never acknowledged."""
    lane.put(b'a' * PIECE)
    count = 0
    for ms in range(start_s * 1000, (start_s + seconds) * 1000):
        if ms < heard_s * 1000 and ms % 100 == 0:
            lane.on_peer_heard(ms * MS, round_trip_ms * MS)
        if lane and ms * MS >= lane.due_ns:
            count += len(lane.take_due(ms * MS, True, allowance))
    return count


def test_extra_probes_depend_on_peer_activity_rtt_and_allowance():
    def probes(**settings):
        return probes_in(OutgoingLane(0, PIECE, 1, 10_000), 3, **settings)

    silent = probes(heard_s=0)
    assert silent <= 11 and probes(heard_s=3) > 80
    assert probes(heard_s=0.1) < 50
    assert probes(heard_s=3, round_trip_ms=500) == silent
    assert probes(heard_s=3, allowance=TokenBucket(1_000, 1_000, 0)) <= silent + 4


def test_extra_probes_end_for_a_peer_that_is_heard_but_never_acknowledges():
    lane = OutgoingLane(0, PIECE, 1, 10_000)
    probes_in(lane, 10, heard_s=20)
    assert not lane
    assert probes_in(lane, 10, heard_s=20, start_s=10) <= 11
