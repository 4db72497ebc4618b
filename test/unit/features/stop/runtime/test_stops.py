"""Tests that a stop holds until released and no robot is wrongly reported at rest."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest
from swarm_testing.virtual_gates import run_gates
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.stop.messages import (
    GateUpdate,
    ReleaseRequest,
    ReleaseResponse,
    StopNotification,
    StopRequest,
    StopResponse,
)
from swarm_consensus.features.stop.protocol.fleet_stop import FleetStop, StopConfig
from swarm_consensus.features.stop.protocol.gate import VelocityGate
from swarm_consensus.features.stop.protocol.messages import Motion, Stop
from swarm_consensus.features.stop.runtime.feature import StopFeature
from swarm_consensus.simulation.network import Faults


class Fleet:
    """Robots whose gates report rest as soon as they are ordered to hold."""

    def __init__(
        self, robots: int = 3, loss: float = 0.0, absent: tuple[str, ...] = (), **changes: object
    ) -> None:
        self.swarm = VirtualSwarm(robots, faults=Faults(loss=loss), **changes)
        for robot in absent:
            self.swarm.world.crash(robot)
        self.swarm.elect()
        self.run(10.0)

    def run(self, seconds: float, gates: Callable[[str], bool] = lambda robot: True) -> None:
        run_gates(self.swarm, seconds, gates)

    def held(self) -> list[bool]:
        return [
            self.swarm.outputs(robot, StopNotification)[-1].order.held
            for robot in self.swarm.robots
        ]

    def ask(self, robot: str, stop: bool = True, timeout: float = 2.0) -> int:
        return self.swarm.request(robot, StopRequest, stop, int(timeout * SECOND))

    def answer(self, key: int) -> dict[str, Motion | None]:
        found = self.swarm.wait_for(key, StopResponse, 0)
        return {each.robot: each.motion for each in found.robots}

    def stops(self, robot: str) -> tuple[Stop, ...]:
        runtime = self.swarm.world.runtime(robot)
        assert runtime is not None
        return runtime.feature(StopFeature).fleet.stops

    def release(self, robot: str, *stops: Stop, alone: bool = False) -> ReleaseResponse:
        key = self.swarm.request(robot, ReleaseRequest, stops, '', 2 * SECOND, alone)
        self.run(2.5)
        return self.swarm.wait_for(key, ReleaseResponse, 0)


@pytest.mark.slow
def test_a_stop_reaches_all_robots_and_ends_when_it_is_released() -> None:
    fleet = Fleet(loss=0.3)
    assert fleet.held() == [False] * 3
    key = fleet.ask('r2')
    fleet.run(0.3)
    assert fleet.held() == [True] * 3
    fleet.run(2.0)
    assert set(fleet.answer(key).values()) == {Motion.AT_REST}
    assert fleet.release('r3').status is Status.DECIDED
    fleet.run(2.0)
    assert fleet.held() == [False] * 3


@pytest.mark.slow
def test_stop_is_relayed_around_missing_link() -> None:
    fleet = Fleet()
    fleet.swarm.world.network.miss([('r1', 'r3'), ('r3', 'r1')])
    key = fleet.ask('r1')
    fleet.run(2.1)
    assert fleet.answer(key)['r3'] is Motion.AT_REST


@pytest.mark.slow
def test_isolated_robot_holds_itself_and_is_reported_unreachable() -> None:
    fleet = Fleet()
    fleet.swarm.world.network.split([['r1', 'r2'], ['r3']])
    fleet.run(1.5)
    assert fleet.held() == [False, False, True]
    key = fleet.ask('r1')
    fleet.run(2.1)
    assert fleet.answer(key) == {'r1': Motion.AT_REST, 'r2': Motion.AT_REST, 'r3': None}
    # r3 learns of the stop before it is allowed to move.
    fleet.swarm.world.network.heal()
    before = len(fleet.swarm.outputs('r3', StopNotification))
    fleet.run(3.0)
    assert all(each.order.held for each in fleet.swarm.outputs('r3', StopNotification)[before:])
    assert fleet.stops('r3') == fleet.stops('r1') != ()


@pytest.mark.slow
def test_stop_survives_restart_of_all_robots() -> None:
    fleet = Fleet()
    fleet.ask('r1')
    fleet.run(1.0)
    stops = fleet.stops('r1')
    for robot in fleet.swarm.robots:
        fleet.swarm.world.crash(robot)
    for robot in fleet.swarm.robots:
        fleet.swarm.world.start(robot)
    fleet.run(8.0)
    assert fleet.held() == [True] * 3
    assert fleet.stops('r3') == stops


@pytest.mark.slow
def test_stop_survives_restart_while_a_robot_has_never_started() -> None:
    fleet = Fleet(absent=('r3',))
    fleet.ask('r1')
    fleet.run(1.0)
    stops = fleet.stops('r1')
    fleet.swarm.world.crash('r1')
    fleet.swarm.world.start('r1')
    fleet.run(5.0)
    assert fleet.stops('r1') == stops != ()
    fleet.swarm.world.start('r3')
    fleet.run(10.0)
    assert fleet.held() == [True] * 3
    assert fleet.release('r3').status is Status.DECIDED
    fleet.run(2.0)
    assert fleet.held() == [False] * 3


@pytest.mark.slow
def test_release_clears_only_the_listed_stops() -> None:
    fleet = Fleet()
    fleet.ask('r1')
    fleet.run(0.5)
    seen = fleet.stops('r2')
    fleet.ask('r1')
    fleet.ask('r3')
    answer = fleet.release('r2', *seen)
    assert answer.outcome is not None and answer.outcome.stops == seen
    assert fleet.held() == [True] * 3
    assert [stop.robot for stop in fleet.stops('r2')] == ['r1', 'r3']


@pytest.mark.slow
def test_only_local_override_releases_stop_without_majority() -> None:
    fleet = Fleet()
    fleet.ask('r1')
    fleet.run(1.0)
    assert fleet.release('r3', alone=True).status is Status.REFUSED
    fleet.swarm.world.network.split([['r1', 'r2'], ['r3']])
    fleet.run(2.0)
    assert fleet.release('r3').status in (Status.NO_QUORUM, Status.UNKNOWN)
    assert fleet.held() == [True] * 3
    assert fleet.release('r3', alone=True).status is Status.DECIDED
    assert fleet.held() == [True, True, False]
    # The fleet-wide stop was not released, so it applies again once r3 rejoins.
    fleet.swarm.world.network.heal()
    fleet.run(3.0)
    assert fleet.held() == [True] * 3


@pytest.mark.slow
@pytest.mark.parametrize('valid_s', [1, 30])
def test_at_rest_report_expires_before_robot_may_move(valid_s: int, monkeypatch) -> None:
    """An at-rest report expires before the robot may move; a 30 s validity would be unsafe."""
    monkeypatch.setattr('swarm_consensus.features.stop.runtime.feature.VALID_NS', valid_s * SECOND)
    fleet = Fleet()
    fleet.ask('r1')
    fleet.run(1.0)
    fleet.swarm.world.network.split([['r1'], ['r2', 'r3']])
    fleet.run(1.0)
    fleet.release('r2')
    fleet.run(2.0)
    assert fleet.held() == [True, False, False]
    key = fleet.ask('r1', stop=False, timeout=0.0)
    fleet.run(0.1)
    wrong = fleet.answer(key)['r2'] is Motion.AT_REST
    assert wrong == (valid_s > 1)


@pytest.mark.slow
def test_robot_without_gate_stops_but_reports_unknown_motion() -> None:
    fleet = Fleet()
    key = fleet.ask('r1')
    fleet.run(2.5, gates=lambda robot: robot != 'r2')
    assert fleet.answer(key)['r2'] is Motion.UNKNOWN


@pytest.mark.slow
def test_stop_is_relayed_and_saved_in_a_new_swarm_that_never_had_a_quorum() -> None:
    swarm = VirtualSwarm(5)
    for robot in swarm.robots[2:]:
        swarm.world.crash(robot)
    swarm.run(1.0)
    swarm.request('r1', StopRequest, True, SECOND)
    swarm.run(0.3)
    stops = swarm.latest('r1', StopNotification).stops
    assert swarm.latest('r2', StopNotification).stops == stops != ()
    swarm.world.crash('r1')
    swarm.world.crash('r2')
    swarm.world.start('r2')
    swarm.run(1.0)
    assert swarm.runtime('r2').feature(StopFeature).fleet.stops == stops


@pytest.mark.slow
@pytest.mark.parametrize('up_s', [0.0, 10.0])
def test_status_query_does_not_hold_robot_without_gate(up_s: float) -> None:
    """A status query does not hold a gateless robot, which would stop clients like nav_worker."""
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.run(up_s)
    swarm.world.put('r1', StopRequest(1, stop=False, timeout_ns=SECOND // 2))
    swarm.run(10.0)
    assert swarm.outputs('r1', StopResponse)
    for robot in swarm.robots:
        told = [each.order.held for each in swarm.outputs(robot, StopNotification)]
        # A robot that has just started cannot know yet whether a stop is active.
        assert not any(told[-1:] if up_s < 3.0 else told), robot


@pytest.mark.slow
@pytest.mark.parametrize('before', [False, True])
def test_late_starting_gate_opens_only_after_majority_contact(before: bool) -> None:
    swarm = VirtualSwarm(3)
    swarm.elect()
    swarm.run(10.0)
    swarm.world.put('r3', StopRequest(1, stop=False, timeout_ns=0))
    for _ in range(20):
        if before:
            swarm.world.put('r3', GateUpdate(0, 0, Motion.STOPPING, SECOND))
        swarm.run(0.1)
    assert not swarm.outputs('r3', StopNotification)[-1].order.held
    swarm.world.network.split([['r1', 'r2'], ['r3']])
    swarm.run(5.0)
    gate = VelocityGate(1000, 0.01, 0.01)
    for frame in range(50):
        # DDS delivers the order published before the gate started; then the gate reports.
        told = swarm.outputs('r3', StopNotification)[-1].order
        gate.obey(told, frame * 100)
        assert not gate.is_open(frame * 100)
        report = GateUpdate(told.incarnation, told.hold, Motion.AT_REST, SECOND)
        swarm.world.put('r3', report)
        swarm.run(0.1)
    swarm.world.network.heal()
    swarm.run(1.0)
    swarm.world.put('r3', report)
    gate.obey(swarm.outputs('r3', StopNotification)[-1].order, 6000)
    assert gate.is_open(6000)


@pytest.mark.slow
def test_guest_gate_opens_and_guest_is_never_reported_at_rest() -> None:
    swarm = VirtualSwarm(3, open_membership=True)
    swarm.elect()
    swarm.world.add(replace(swarm.world.config('r1'), robot='scout'))
    swarm.run(5.0)
    for _ in range(50):
        for robot in (*swarm.robots, 'scout'):
            swarm.world.put(robot, GateUpdate(0, 0, Motion.AT_REST, SECOND))
        swarm.run(0.1)
    assert not swarm.outputs('scout', StopNotification)[-1].order.held
    for key, robot in enumerate(('r1', 'scout')):
        swarm.world.put(robot, StopRequest(key, stop=True, timeout_ns=SECOND))
    swarm.run(1.5)
    [of_member] = swarm.outputs('r1', StopResponse)
    [of_guest] = swarm.outputs('scout', StopResponse)
    assert of_member.robots[-1].robot == 'scout' and of_member.robots[-1].motion is None
    assert 'guest' in of_member.robots[-1].reason and not of_member.all_at_rest
    assert of_guest.robots[-1].motion is not None
    assert swarm.outputs('scout', StopNotification)[-1].order.held
    # The guest hears a majority, but no release of the log reaches it.
    key = swarm.request('scout', ReleaseRequest, (), '', SECOND, True)
    assert swarm.wait_for(key, ReleaseResponse).status is Status.DECIDED
    swarm.run(3.0)
    assert not swarm.outputs('scout', StopNotification)[-1].order.held


def test_new_stop_reaches_gate_before_it_is_persisted() -> None:
    fleet = Fleet()
    runtime = fleet.swarm.world.runtime('r1')
    # Make a tick due, since stops are written to disk on a tick.
    fleet.swarm.world.now_ns += SECOND // 20
    outputs = runtime.step([StopRequest(1, True, SECOND)])
    assert [each.order.held for each in outputs if isinstance(each, StopNotification)] == [True]
    assert runtime.feature(StopFeature).fleet.active.has_unsaved_changes
    fleet.run(0.1)
    assert not runtime.feature(StopFeature).fleet.active.has_unsaved_changes


@pytest.mark.parametrize('absent', [(), ('r3',)])
def test_robot_is_not_at_rest_before_the_stop_is_on_disk(absent: tuple[str, ...]) -> None:
    fleet = Fleet(absent=absent)
    for is_full, motion in ((True, Motion.STOPPING), (False, Motion.AT_REST)):
        fleet.swarm.world.disk('r1').full = is_full
        key = fleet.ask('r1', timeout=0.5)
        fleet.run(0.6)
        assert fleet.answer(key)['r1'] is motion


@pytest.mark.parametrize(
    ('case', 'motion'),
    [
        ('declared', Motion.AT_REST),
        ('undeclared', Motion.UNKNOWN),
        ('had a gate', Motion.UNKNOWN),
        ('full disk', Motion.STOPPING),
        ('unreachable', None),
    ],
)
def test_member_without_gate_is_at_rest_only_if_stationary(
    case: str, motion: Motion | None
) -> None:
    swarm = VirtualSwarm(3, own={'r3': {'stationary': case != 'undeclared'}})
    swarm.elect()
    run_gates(swarm, 9.0, lambda robot: robot != 'r3' or case == 'had a gate')
    run_gates(swarm, 1.0, lambda robot: robot != 'r3')
    swarm.world.disk('r3').full = case == 'full disk'
    if case == 'unreachable':
        swarm.world.crash('r3')
    key = swarm.request('r1', StopRequest, True, SECOND)
    run_gates(swarm, 1.2, lambda robot: robot != 'r3')
    response = swarm.wait_for(key, StopResponse, 0)
    assert [robot.motion for robot in response.robots] == [Motion.AT_REST, Motion.AT_REST, motion]
    assert response.all_at_rest == (case == 'declared')


def test_stationary_member_is_not_at_rest_while_a_mission_step_moves() -> None:
    goals = ['wave']
    config = StopConfig('arm', 1, is_stationary=True)
    fleet = FleetStop(config, [Stop('r1', 1, 1)], lambda: bool(goals))
    assert fleet.motion is Motion.STOPPING
    goals.clear()
    assert fleet.motion is Motion.AT_REST


def test_stationary_member_keeps_its_grace_period_over_a_reboot() -> None:
    config = StopConfig('arm', 2, is_stationary=True)
    fleet = FleetStop(config)
    fleet.update_majority_contact(0, ('arm',))
    assert not fleet.may_start_mission_step()
    fleet.pass_time(config.grace_ticks)
    assert fleet.may_start_mission_step()


def test_robot_publishes_its_motion_without_being_asked() -> None:
    fleet = Fleet()

    def motions() -> list[Motion]:
        return [fleet.swarm.latest(robot, StopNotification).motion for robot in fleet.swarm.robots]

    assert motions() == [Motion.RELEASED] * 3
    fleet.ask('r1')
    fleet.run(3.0)
    assert motions() == [Motion.AT_REST] * 3
    fleet.run(1.0, gates=lambda robot: robot != 'r2')
    assert motions() == [Motion.AT_REST, Motion.UNKNOWN, Motion.AT_REST]
