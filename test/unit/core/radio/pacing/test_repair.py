"""The congestion signals of fast repair, and the repeats of a lane."""

from __future__ import annotations

from swarm_consensus.core.base.units import MILLISECOND as MS
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.radio.pacing.queue import QueueEstimate
from swarm_consensus.core.radio.pacing.repair import RepairGate
from swarm_consensus.core.radio.pieces import IncomingLane, OutgoingLane
from swarm_consensus.core.radio.wire.frame import TrafficClass


def enabled(tick_ns=20 * MS):
    queue = QueueEstimate(tick_ns, detects_overload=True)
    return RepairGate(queue, enabled=True), queue


def test_a_long_tail_is_no_congestion_but_a_standing_queue_is():
    gate, _ = enabled()
    for step in range(100):
        gate.on_round_trip('r2', 250 * MS if step % 2 else 5 * MS, step * 100 * MS)
        assert gate.is_allowed(step * 100 * MS)
    for step in range(100, 108):
        gate.on_round_trip('r2', 50 * MS, step * 100 * MS)
    assert not gate.is_allowed(20 * SECOND)
    for step in range(200, 208):
        gate.on_round_trip('r2', 5 * MS, step * 100 * MS)
    assert not gate.is_allowed(21 * SECOND) and gate.is_allowed(23 * SECOND)


def test_one_slow_peer_is_no_congestion_but_two_overload_the_channel():
    gate, queue = enabled()
    for ms in range(0, 6000, 20):
        if ms % 500 == 0:
            gate.on_round_trip('r2', 2 * MS if ms < 3000 else 300 * MS, ms * MS)
        gate.on_round_trip('r3', 300 * MS, ms * MS)
        assert gate.is_allowed(ms * MS) or ms >= 3000
    assert queue.is_overloaded(6 * SECOND) and not queue.is_overloaded(9 * SECOND)


def test_one_long_queue_overloads_only_a_crowded_swarm():
    for is_crowded in (False, True):
        gate, queue = enabled()
        queue.is_crowded = is_crowded
        gate.on_round_trip('r2', 5 * MS, 0)
        gate.on_round_trip('r3', 400 * MS, SECOND // 2)
        assert not queue.is_overloaded(SECOND // 2)
        gate.on_round_trip('r3', 400 * MS, 2 * SECOND)
        assert queue.is_overloaded(2 * SECOND) == is_crowded
        gate.on_round_trip('r2', 30 * MS, 3 * SECOND)
        assert not queue.is_overloaded(3 * SECOND)


def test_a_path_that_is_always_slow_is_not_overloaded():
    gate, queue = enabled()
    for ms in range(0, 3000, 100):
        gate.on_round_trip('r2', 300 * MS, ms * MS)
    assert not gate.is_allowed(3 * SECOND) and not queue.is_overloaded(3 * SECOND)


def test_the_queue_that_overloads_a_channel_grows_with_the_tick():
    gate, queue = enabled(tick_ns=200 * MS)
    gate.on_round_trip('r2', 50 * MS, 0)
    for second, round_trip_ms, overloaded in ((2, 400, False), (4, 900, True), (6, 200, False)):
        for ms in range(0, 1000, 100):
            gate.on_round_trip('r2', round_trip_ms * MS, second * SECOND + ms * MS)
        assert queue.is_overloaded((second + 1) * SECOND) == overloaded


def test_repeated_excess_traffic_suspends_repair_for_longer_each_time():
    gate, _ = enabled()
    on = []
    for second in range(105):
        if gate.is_allowed(second * SECOND):
            on.append(second)
            gate.on_sent(300_000, second * SECOND)
    assert on == [0, 2, 6, 14, 30, 62, 94]
    gate.on_congestion(200 * SECOND)
    assert gate.is_allowed(202 * SECOND)


def test_a_lane_repeats_on_its_timer_and_with_a_new_batch_until_the_acknowledgement():
    lane, peer = OutgoingLane(0, 900, 1, 10_000), IncomingLane(TrafficClass.LOG, 1000)
    lane.put(b'first')
    assert len(lane.take_due(0, True, None, 3 * MS)) == 1
    assert lane.due_ns == 3 * MS and not lane.take_due(2 * MS, True, None, 3 * MS)
    assert len(lane.take_due(3 * MS, True, None, 3 * MS)) == 1
    lane.put(b'second')
    pieces = lane.take_due(4 * MS, True, None, 3 * MS)
    assert [batch for each in pieces for batch in peer.receive(each)] == [b'first', b'second']
    assert lane.on_ack(peer.ack(), 6 * MS) == 2 * MS
    assert not lane


def test_an_expired_batch_is_not_sent_and_does_not_block_the_next():
    lane, peer = OutgoingLane(0, 900, 1, 10_000), IncomingLane(TrafficClass.BELIEF, 1000)
    lane.put(b'stale', 10 * MS)
    lane.take_due(0, True, None, 3 * MS)
    lane.put(b'fresh', 20 * MS)
    (piece,) = lane.take_due(10 * MS, True, None, 3 * MS)
    assert peer.receive(piece) == [b'fresh']
    assert not lane.take_due(20 * MS, True, None, 3 * MS) and not lane
