"""Tests of which robots hold copies of a stream, and that batches transfer atomically."""

from __future__ import annotations

from random import Random

import pytest

from swarm_consensus.features.event_log.protocol import batches
from swarm_consensus.features.event_log.protocol.batches import BatchError, RecordBatch
from swarm_consensus.features.event_log.protocol.holders import holders
from swarm_consensus.features.event_log.protocol.producers import ProducerRun
from swarm_consensus.features.event_log.protocol.records import Channel, StreamRecord

ROBOTS = tuple(f'robot_{number}' for number in range(1, 9))


def test_leaving_robot_reassigns_only_its_own_copies() -> None:
    load = dict.fromkeys(ROBOTS, 0)
    for number in range(400):
        writer, stream = ROBOTS[number % 8], f's{number}'
        before = holders(writer, stream, 3, ROBOTS)
        assert before[0] == writer and len(set(before)) == 3
        assert before == holders(writer, stream, 3, reversed(ROBOTS))
        gone = ROBOTS[(number + 1) % 8]
        after = holders(writer, stream, 3, [robot for robot in ROBOTS if robot != gone])
        assert set(before) - {gone} <= set(after) and len(after) == 3
        for robot in before[1:]:
            load[robot] += 1
    assert min(load.values()) > 70
    assert holders('gone', 's', 2, ROBOTS[:1]) == ROBOTS[:1]


def batch() -> RecordBatch:
    channels = (Channel('/a', 'json'), Channel('/b', 'cdr', 'std_msgs/msg/String', 'ros2msg', b'x'))
    records = [
        StreamRecord(offset, 5 * offset, 7, b'%d' % offset * 50, channels[offset % 2], f'k{offset}')
        for offset in (102, 103, 107)
    ]
    runs = (ProducerRun('p', 12, 102, 2),)
    return RecordBatch(100, 110, tuple(records), runs, (ProducerRun('q', 3, 40, 2),))


def test_record_batch_round_trips() -> None:
    assert batches.decode(batches.encode(batch(), 'notes')) == batch()


def test_corrupt_batch_raises_batch_error() -> None:
    data = batches.encode(batch(), 'notes')
    random = Random(1)
    for _ in range(2_000):
        broken = bytearray(data)
        for _ in range(random.randint(1, 3)):
            broken[random.randrange(len(data))] = random.randrange(256)
        cut = bytes(broken[: random.choice((len(data), random.randrange(len(data))))])
        try:
            found = batches.decode(cut)
        except BatchError:
            continue
        # The damage hit unused bytes: the informational metadata or the trailing index.
        assert found == batch()
    with pytest.raises(BatchError, match='checksums'):
        batches.decode(b'')
