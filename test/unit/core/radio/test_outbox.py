"""Tests that the outbox batches messages by class, within size limits, each exactly once."""

from __future__ import annotations

from dataclasses import dataclass, fields
from pathlib import Path
import re
from typing import Any

from hypothesis import given
from hypothesis import strategies as st
import pytest

from swarm_consensus.core.radio.guard import Guard
from swarm_consensus.core.radio.outbox import EnqueueResult, Outbox
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.radio.wire.errors import EncodeError
from swarm_consensus.core.radio.wire.frame import (
    AGREEMENT_BYTES_MAX,
    VERSION,
    ClassTraffic,
    FrameCounters,
    FrameHeader,
    TrafficClass,
    batch_bytes_max,
)
from swarm_consensus.core.radio.wire.schema import Limits


@dataclass(frozen=True, slots=True)
class Data:
    number: int
    data: bytes = b''


CODEC: Codec[Any] = Codec({1: Data}, Limits(batch_messages_max=20))
BYTES_MAX = 200


def outbox(**changes: Any) -> Outbox[Any]:
    settings: dict[str, Any] = {
        'robot': 'r1', 'swarm': 7, 'incarnation': 5, 'nonce': 6, 'codec': CODEC,
        'frame_bytes_max': BYTES_MAX, 'counters': FrameCounters(), **changes,
    }  # fmt: skip
    return Outbox(**settings)


def test_messages_of_one_class_share_a_frame() -> None:
    box = outbox()
    for number in range(3):
        assert box.offer(Data(number)) is EnqueueResult.QUEUED
    [(header, batch, signature)] = box.flush()
    assert signature == b''
    assert header == FrameHeader(VERSION, TrafficClass.LOG, 7, 'r1', '', 5, 6, 1)
    assert CODEC.decode_batch(batch) == (Data(0), Data(1), Data(2))
    assert box.flush() == []
    assert (box.counters.sent, box.counters.sent_bytes) == (1, len(batch))


def test_frames_are_sent_in_class_order_with_increasing_sequence() -> None:
    box = outbox()
    for traffic_class in (3, 1, 4, 0, 2, 0):
        box.offer(Data(traffic_class), traffic_class=TrafficClass(traffic_class))
    frames = box.flush()
    assert [frame.header.traffic_class for frame in frames] == [0, 1, 2, 3, 4]
    assert [frame.header.sequence for frame in frames] == [1, 2, 3, 4, 5]
    box.offer(Data(0))
    assert box.flush()[0].header.sequence == 6


def test_single_receiver_is_named_in_frame_header() -> None:
    box = outbox()
    box.offer(Data(1), ['r2'])
    box.offer(Data(2), ['r2'])
    [frame] = box.flush()
    assert frame.header.to == 'r2'
    for receivers in ([['r2'], ['r3']], [['r2', 'r3']], [['r2'], []]):
        for to in receivers:
            box.offer(Data(1), to)
        [frame] = box.flush()
        assert frame.header.to == ''
        assert [list(item.to) for item in CODEC.inspect_batch(frame.batch)] == receivers


def test_oversized_message_is_refused_and_counted() -> None:
    box = outbox()
    assert box.offer(Data(1, bytes(BYTES_MAX))) is EnqueueResult.OVERSIZE
    assert not EnqueueResult.OVERSIZE.taken and EnqueueResult.QUEUED.taken
    assert box.flush() == [] and box.counters.refused_to_send == 1
    fits = next(n for n in range(BYTES_MAX, 0, -1) if box.offer(Data(1, bytes(n))).taken)
    [frame] = box.flush()
    assert BYTES_MAX - 3 <= len(frame.batch) <= BYTES_MAX and fits > BYTES_MAX - 12


def test_two_agreement_batches_fit_in_one_frame() -> None:
    box = outbox()
    limit = batch_bytes_max(TrafficClass.AGREEMENT, BYTES_MAX)
    assert 2 * limit < BYTES_MAX
    fits = bytes(limit - 12)
    result = box.offer(Data(1, bytes(limit)), traffic_class=TrafficClass.AGREEMENT)
    assert result is EnqueueResult.OVERSIZE
    for number in (1, 2):
        assert box.offer(Data(number, fits), traffic_class=TrafficClass.AGREEMENT).taken
    frames = box.flush()
    assert [len(frame.batch) <= limit for frame in frames] == [True, True]
    # Agreement batches are capped, so that a proof of any of them fits into one frame.
    assert batch_bytes_max(TrafficClass.AGREEMENT, 10**6) == AGREEMENT_BYTES_MAX == 20_000
    assert {batch_bytes_max(c, 999) for c in TrafficClass} == {333, 999}


def test_offering_invalid_message_raises_encode_error() -> None:
    with pytest.raises(EncodeError):
        outbox().offer(Data(-1))


def test_newer_message_replaces_queued_one() -> None:
    box = outbox()
    box.offer(Data(1), key='sign', traffic_class=TrafficClass.BELIEF)
    box.offer(Data(2), traffic_class=TrafficClass.BELIEF)
    result = box.offer(Data(3), key='sign', traffic_class=TrafficClass.BELIEF)
    assert result is EnqueueResult.REPLACED
    assert box.offer(Data(4), key='sign', traffic_class=TrafficClass.LOG) is EnqueueResult.QUEUED
    log, belief = box.flush()
    assert CODEC.decode_batch(belief.batch) == (Data(3), Data(2))
    assert CODEC.decode_batch(log.batch) == (Data(4),)
    assert box.offer(Data(5), key='sign', traffic_class=TrafficClass.BELIEF) is EnqueueResult.QUEUED
    assert box.classes[TrafficClass.BELIEF].coalesced == 1


def test_full_class_queue_refuses_without_affecting_other_classes() -> None:
    box = outbox(class_messages_max=3)
    results = [box.offer(Data(n)) for n in range(4)]
    assert results == [EnqueueResult.QUEUED] * 3 + [EnqueueResult.FULL]
    assert box.offer(Data(9), traffic_class=TrafficClass.ELECTION) is EnqueueResult.QUEUED
    box.flush()
    assert box.offer(Data(4)) is EnqueueResult.QUEUED
    box = outbox(class_bytes_max=120)
    assert box.offer(Data(1, bytes(100)), key='a') is EnqueueResult.QUEUED
    assert box.offer(Data(2, bytes(100))) is EnqueueResult.FULL
    assert box.offer(Data(3, bytes(90)), key='a') is EnqueueResult.REPLACED
    assert box.waiting(TrafficClass.LOG) == 1
    assert CODEC.decode_batch(box.flush()[0].batch) == (Data(3, bytes(90)),)


def test_first_message_is_sent_immediately_and_later_ones_are_batched() -> None:
    box = outbox(linger_ns={TrafficClass.BELIEF: 100, TrafficClass.BULK: 0})
    box.offer(Data(1), traffic_class=TrafficClass.BELIEF)
    assert len(box.flush(1_000)) == 1 and box.due_ns is None
    for number in (2, 3):
        box.offer(Data(number), traffic_class=TrafficClass.BELIEF)
        box.offer(Data(number), traffic_class=TrafficClass.BULK)
        box.offer(Data(number))
        # Only the class with a linger time is delayed.
        assert [frame.header.traffic_class for frame in box.flush(1_010)] == [1, 4]
        assert box.due_ns == 1_100
    assert box.flush(1_099) == [] and box.waiting(TrafficClass.BELIEF) == 2
    [frame] = box.flush(1_100)
    assert CODEC.decode_batch(frame.batch) == (Data(2), Data(3)) and box.due_ns is None


def test_the_linger_time_can_be_skipped_for_one_frame() -> None:
    box = outbox(linger_ns={TrafficClass.BULK: 100})
    sent = []
    for now_ns in (1_000, 1_001, 1_002):
        box.offer(Data(1), traffic_class=TrafficClass.BULK)
        if now_ns == 1_001:
            box.skip_linger(TrafficClass.BULK)
        sent.append(len(box.flush(now_ns)))
    assert sent == [1, 1, 0]


def test_a_full_frame_does_not_linger() -> None:
    box = outbox(linger_ns={TrafficClass.BELIEF: 100})
    box.offer(Data(1), traffic_class=TrafficClass.BELIEF)
    box.flush(1_000)
    for number in (2, 3):
        box.offer(Data(number, bytes(120)), traffic_class=TrafficClass.BELIEF)
    assert len(box.flush(1_001)) == 2 and box.due_ns is None


offers = st.tuples(
    st.binary(max_size=BYTES_MAX + 20),
    st.lists(st.sampled_from(['r2', 'r3']), max_size=2, unique=True),
    st.sampled_from(TrafficClass),
    st.none() | st.sampled_from(['a', 'b']),
    st.booleans(),
)


@given(st.lists(offers, max_size=80))
def test_every_message_arrives_once_and_the_counters_add_up(history: list[Any]) -> None:
    box = outbox(class_messages_max=15)
    guards = {
        robot: Guard(
            robot=robot, nonce=1, swarm=7, robots=['r1', 'r2', 'r3'], codec=CODEC,
            frame_bytes_max=BYTES_MAX, counters=FrameCounters(),
        )
        for robot in ('r2', 'r3')
    }  # fmt: skip
    expected: dict[str, list[list[Data]]] = {r: [[] for _ in TrafficClass] for r in guards}
    arrived: dict[str, list[list[Data]]] = {r: [[] for _ in TrafficClass] for r in guards}
    waiting: dict[tuple[TrafficClass, object], tuple[Data, list[str]]] = {}
    last_sequence = 0

    def flush() -> None:
        nonlocal last_sequence
        for (traffic_class, _), (message, to) in waiting.items():
            for robot in guards:
                if not to or robot in to:
                    expected[robot][traffic_class].append(message)
        waiting.clear()
        for header, batch, _ in box.flush():
            assert len(batch) <= batch_bytes_max(header.traffic_class, BYTES_MAX)
            assert header.sequence == last_sequence + 1
            last_sequence = header.sequence
            for robot, guard in guards.items():
                arrived[robot][header.traffic_class] += guard.receive(header, batch).messages

    for number, (data, to, traffic_class, key, then_flush) in enumerate(history):
        message = Data(number, data)
        offer = box.offer(message, to, traffic_class, key)
        slot = (traffic_class, object() if key is None else key)
        assert (offer is EnqueueResult.REPLACED) == (offer.taken and slot in waiting)
        if offer.taken:
            waiting[slot] = (message, to)
        if then_flush:
            flush()
    flush()
    assert arrived == expected
    for robot, guard in guards.items():
        counters = guard.counters
        assert counters.received == box.counters.sent == last_sequence
        assert counters.accepted + counters.not_for_us == counters.received, robot
    for count in box.classes.values():
        assert count.offered == count.sent + count.coalesced + count.dropped
        assert count.waiting == 0
    assert sum(count.bytes for count in box.classes.values()) == box.counters.sent_bytes


def field_names(path: Path) -> list[str]:
    return re.findall(r'^\w+(?:\[\])? ([a-z_]+)\b', path.read_text(), re.M)


def test_counter_dataclasses_match_ros_message_fields(repository: Path) -> None:
    """The dataclasses have the same fields as the ROS interfaces, in the same order."""
    counters = field_names(repository / 'msg' / 'FrameCounters.msg')
    assert [field.name for field in fields(FrameCounters)] == counters
    frame = field_names(repository / 'msg' / 'Frame.msg')
    assert [*(field.name for field in fields(FrameHeader)), 'batch', 'signature'] == frame
    traffic = field_names(repository / 'msg' / 'ClassTraffic.msg')
    assert [field.name for field in fields(ClassTraffic)] == traffic
    text = (repository / 'msg' / 'Frame.msg').read_text()
    for name, value in re.findall(r'uint8 CLASS_(\w+)=(\d)', text):
        assert TrafficClass[name] == int(value)
    assert re.findall(r'VERSION=(\d+)', text) == [str(VERSION)]


def test_counters_copy_is_independent_of_original() -> None:
    counters = FrameCounters(sent=3)
    copy = counters.copy()
    counters.sent += 1
    assert (copy.sent, counters.sent) == (3, 4)
