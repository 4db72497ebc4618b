"""A chunked snapshot arrives intact over a link that loses, duplicates and reorders."""

from __future__ import annotations

from random import Random

from swarm_consensus.core.log.raft.chunks import (
    PATIENCE_MAX,
    IncomingSnapshot,
    OutgoingSnapshot,
    SnapshotSource,
    digest_of,
)
from swarm_consensus.core.log.raft.entry import Membership, Snapshot, SnapshotMark
from swarm_consensus.core.log.raft.messages import SnapshotChunk

MARK = SnapshotMark(7, 3, Membership(('a', 'b', 'c')))


def chunk(data: bytes, offset: int = 0, piece: bytes = b'', **changes: object) -> SnapshotChunk:
    fields = {
        'term': 4,
        'leader': 'a',
        'index': MARK.index,
        'index_term': MARK.term,
        'membership': MARK.membership,
        'size': len(data),
        'digest': digest_of(data),
        'offset': offset,
        'data': piece,
    }
    return SnapshotChunk(**fields | changes)


def test_chunks_in_any_order_reassemble_snapshot() -> None:
    random = Random(31)
    for _ in range(300):
        data = random.randbytes(random.randint(0, 60))
        ahead_max = random.choice([1, 3, 50])
        incoming = IncomingSnapshot(chunk(data), ahead_max)
        twin: set[int] = set()
        while not incoming.is_complete:
            offset = random.randint(0, len(data) - 1)
            piece = data[offset : offset + random.randint(1, 9)]
            incoming.add_chunk(offset, piece)
            twin.update(range(offset, offset + len(piece)))
            gap = next((i for i in range(len(data)) if i not in twin), len(data))
            assert incoming.received <= gap
            if ahead_max == 50:
                # Of two chunks at the same offset the longer is kept, so no data is lost.
                assert incoming.received == gap
            assert len(incoming._ahead) <= ahead_max
        assert incoming.snapshot() == Snapshot(MARK, data)


def test_snapshot_with_wrong_digest_is_discarded() -> None:
    incoming = IncomingSnapshot(chunk(b'abcd'), 3)
    incoming.add_chunk(0, b'abXd')
    assert incoming.is_complete and incoming.snapshot() is None


def test_chunks_of_different_snapshot_are_detected() -> None:
    incoming = IncomingSnapshot(chunk(b'abcd'), 3)
    assert incoming.matches_chunk(chunk(b'abcd', term=9, leader='c', offset=2, piece=b'cd'))
    for changes in (
        {'index': 8},
        {'index_term': 2},
        {'size': 5},
        {'digest': b'x' * 16},
        {'membership': Membership(('a',))},
    ):
        assert not incoming.matches_chunk(chunk(b'abcd', **changes))


def test_transfer_completes_despite_loss_duplicates_and_reordering() -> None:
    random = Random(32)
    for _ in range(150):
        data = random.randbytes(random.choice([0, 1, 40, 400]))
        size, window = random.choice([7, 10, 64]), random.choice([1, 3, 8])
        loss = random.choice([0, 0.2, 0.5])
        outgoing = OutgoingSnapshot(SnapshotSource(Snapshot(MARK, data)))
        incoming, reboots = IncomingSnapshot(chunk(data), window), random.choice([0, 0, 2])
        pieces: list[int] = []
        answers: list[int] = []
        for _ in range(20_000):
            while outgoing.can_send(size):
                pieces.append(outgoing.sent)
                outgoing.on_chunk_sent(len(data[outgoing.sent : outgoing.sent + size]))
            assert outgoing.sent - outgoing.received < (window + 1) * size
            outgoing.on_heartbeat_sent()
            random.shuffle(pieces)
            while pieces and random.random() < 0.8:
                offset = pieces.pop()
                if random.random() >= loss:
                    incoming.add_chunk(offset, data[offset : offset + size])
                    answers.append(incoming.received)
            if reboots and random.random() < 0.05:
                reboots -= 1
                incoming = IncomingSnapshot(chunk(data), window)
            while answers and random.random() < 0.8:
                answer = answers.pop(random.randrange(len(answers)))
                if random.random() >= loss:
                    outgoing.on_reply(answer, window)
            if incoming.is_complete:
                break
            if random.random() >= loss:
                outgoing.rewind_if_stalled()
        assert incoming.snapshot() == Snapshot(MARK, data)


def test_only_lost_chunk_is_retransmitted() -> None:
    data = bytes(80)
    outgoing, incoming = (
        OutgoingSnapshot(SnapshotSource(Snapshot(MARK, data))),
        IncomingSnapshot(chunk(data), 8),
    )
    sent = []
    for _ in range(20):
        while outgoing.can_send(10):
            offset = outgoing.sent
            outgoing.on_chunk_sent(10)
            sent.append(offset)
            if (offset, sent.count(offset)) != (30, 1):
                incoming.add_chunk(offset, data[offset : offset + 10])
        if incoming.is_complete:
            break
        before = outgoing.received
        outgoing.on_heartbeat_sent()
        outgoing.on_reply(incoming.received, 8)
        if outgoing.received == before:
            outgoing.rewind_if_stalled()
    assert incoming.is_complete
    assert sorted(sent) == sorted([*range(0, 80, 10), 30])


def test_unacknowledged_chunks_are_retransmitted_with_backoff() -> None:
    outgoing = OutgoingSnapshot(SnapshotSource(Snapshot(MARK, bytes(100))))
    again = []
    for beat in range(64):
        while outgoing.can_send(10):
            outgoing.on_chunk_sent(10)
        outgoing.on_heartbeat_sent()
        if outgoing.rewind_if_stalled():
            again.append(beat)
            assert (outgoing.sent, outgoing.window) == (0, 1)
    gaps = [later - earlier for earlier, later in zip(again, again[1:], strict=False)]
    assert gaps[:4] == [2, 4, 8, 8] and max(gaps) == PATIENCE_MAX


def test_complete_but_uninstalled_snapshot_is_retransmitted() -> None:
    outgoing = OutgoingSnapshot(SnapshotSource(Snapshot(MARK, bytes(20))))
    outgoing.on_chunk_sent(10)
    outgoing.on_reply(20, 8)
    assert outgoing.all_sent and not outgoing.can_send(10)
    outgoing.on_heartbeat_sent()
    assert outgoing.rewind_if_stalled() and outgoing.can_send(10) and outgoing.sent == 0
