"""Tests that a gate's own holds reach the worker and other robots, and are cleared."""

from __future__ import annotations

import math

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.features.stop.messages import (
    ButtonUpdate,
    GateUpdate,
    StopNotification,
    StopRequest,
    StopResponse,
)
from swarm_consensus.features.stop.protocol.gate import VelocityGate


class GateLoop:
    """Three robots; r1 has a real gate, in a closed loop with its runtime."""

    def __init__(self, **changes: object) -> None:
        self.swarm = VirtualSwarm(3, **changes)
        self.swarm.elect()
        self.gate = VelocityGate(1000, 0.01, 0.01)
        self.fault = ''
        self.run(10.0)

    @property
    def now_ms(self) -> int:
        return self.swarm.world.now_ns // MILLISECOND

    @property
    def state(self) -> StopNotification:
        return self.swarm.latest('r1', StopNotification)

    def run(self, seconds: float, deaf: bool = False) -> None:
        for _ in range(round(seconds * 10)):
            order, motion = self.gate.order, self.gate.motion(self.now_ms)
            fault = self.fault or self.gate.fault(self.now_ms)
            update = GateUpdate(order.incarnation, order.hold, motion, SECOND, fault)
            self.swarm.world.put('r1', update)
            self.swarm.run(0.1)
            if not deaf:
                self.gate.obey(self.state.order, self.now_ms)

    def reason_at(self, robot: str) -> str:
        """Return the reason that `robot` reports for r1."""
        self.run(1.1)
        key = self.swarm.request(robot, StopRequest, False, SECOND // 2)
        self.run(0.6)
        return self.swarm.wait_for(key, StopResponse, 0).robots[0].reason


@pytest.mark.slow
def test_gate_hold_is_relayed_and_cleared_with_its_cause() -> None:
    gated = GateLoop()
    gated.swarm.world.network.miss([('r1', 'r3'), ('r3', 'r1')])
    gated.fault = 'bypass' * 100
    assert gated.reason_at('r3').startswith('held by velocity_gate: bypass')
    assert gated.state.order.held and not gated.state.stops
    gated.fault = ''
    assert gated.reason_at('r3').startswith('no stop holds')
    assert gated.gate.is_open(gated.now_ms)


def test_invalid_velocity_hold_clears_when_controller_stops_publishing() -> None:
    gated = GateLoop()
    gated.gate.command(math.nan, 0.0, gated.now_ms)
    gated.run(0.5)
    assert 'not finite' in gated.state.reason
    gated.run(1.0)
    assert gated.gate.is_open(gated.now_ms)


@pytest.mark.slow
def test_unresponsive_gate_holds_worker_until_it_recovers() -> None:
    gated = GateLoop()
    gated.run(2.0, deaf=True)
    assert 'silent for 1 s' in gated.state.reason
    gated.run(1.0)
    assert gated.gate.is_open(gated.now_ms)
    gated.swarm.run(3.2)
    assert gated.state.reason == 'held because velocity_gate no longer reports'
    gated.run(1.0)
    assert gated.gate.is_open(gated.now_ms)


@pytest.mark.slow
def test_robot_without_majority_reports_hold() -> None:
    gated = GateLoop()
    gated.swarm.world.network.split([['r1'], ['r2', 'r3']])
    assert gated.reason_at('r1').startswith('held because no majority')


@pytest.mark.slow
def test_robot_is_held_until_first_stop_button_message() -> None:
    gated = GateLoop()
    for awaited in (True, False):
        gated.swarm.world.put('r1', ButtonUpdate(awaited))
        gated.run(0.2)
        assert gated.state.order.held is awaited
