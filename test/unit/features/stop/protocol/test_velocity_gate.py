"""Tests that the gate stays closed until ordered open and reports rest correctly."""

from __future__ import annotations

import math

from swarm_consensus.features.stop.protocol.gate import GateOrder, VelocityGate
from swarm_consensus.features.stop.protocol.messages import Motion

FREE, HELD = GateOrder(False, 1, 1), GateOrder(True, 1, 2)


def test_gate_opens_on_order_and_closes_on_stop_or_timeout() -> None:
    gate = VelocityGate(1000, 0.01, 0.01)
    assert not gate.is_open(0)
    gate.obey(FREE, 0)
    assert gate.is_open(1000) and not gate.is_open(1001)
    gate.obey(HELD, 1100)
    assert not gate.is_open(1100)
    alone = VelocityGate(0, 0.01, 0.01)
    assert not alone.is_open(0)
    alone.obey(FREE, 0)
    assert alone.is_open(10**9)


def test_gate_ignores_orders_sent_before_it_started() -> None:
    gate = VelocityGate(1000, 0.01, 0.01)
    gate.obey(GateOrder(False, 0, 1), 0)
    assert not gate.is_open(0)


def test_rest_requires_sustained_low_speed_under_current_order() -> None:
    gate = VelocityGate(1000, 0.01, 0.01)
    assert gate.motion(0) is Motion.UNKNOWN
    for now_ms in range(0, 500, 50):
        gate.measure(0.0, 0.0, now_ms)
    assert gate.motion(450) is Motion.AT_REST
    gate.obey(HELD, 460)
    assert gate.motion(460) is Motion.STOPPING
    for now_ms in range(500, 1000, 50):
        gate.measure(0.0, 0.0, now_ms)
    assert gate.motion(950) is Motion.AT_REST
    gate.measure(math.nan, 0.0, 1000)
    assert gate.motion(1000) is Motion.STOPPING
    assert gate.motion(2000) is Motion.UNKNOWN


def test_input_that_ends_in_motion_needs_one_zero() -> None:
    gate = VelocityGate(0, 0.01, 0.01)
    for at_ms, speeds, ends in ((0, (0.5, 0), True), (2000, (0, 0), False), (4000, (0, 1), True)):
        gate.command(*speeds, at_ms)
        assert [gate.input_ended(at_ms + ms) for ms in (499, 500, 900)] == [False, ends, False]


def test_requested_hold_ends_only_after_the_controller_has_stopped() -> None:
    gate = VelocityGate(0, 0.01, 0.01)
    gate.obey(FREE, 0)
    for start_ms, released, quiet_ms in ((0, True, 1000), (100_000, False, 10_000)):
        gate.hold('runaway', start_ms)
        if released:
            gate.hold('', start_ms + 10)
        for now_ms in range(start_ms, start_ms + 30_001, 500):
            gate.command(0.5, 0.0, now_ms)
            assert gate.fault(now_ms) == 'runaway'
        gate.command(0.0, 0.0, now_ms + 500)
        assert not gate.is_open(now_ms + quiet_ms - 1) and gate.is_open(now_ms + quiet_ms)
        gate.hold('', now_ms + quiet_ms)
        gate.command(0.5, 0.0, now_ms + quiet_ms)
        assert gate.is_open(now_ms + quiet_ms)
