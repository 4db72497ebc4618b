"""Tests of the simulation's real-time pacing and its timers."""

from __future__ import annotations

import threading
import time
from typing import Any, cast

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until

from swarm_consensus.simulation.node.pace import BEHIND_S_MAX, Pace
from swarm_consensus.simulation.node.world import Timer, WorldThread


class WallClock:
    """Fake clock that the test advances manually."""

    def __init__(self) -> None:
        self.now_s = 1000.0

    def __call__(self) -> float:
        return self.now_s


@pytest.mark.parametrize('factor', [0.5, 1.0, 4.0])
def test_simulation_is_paced_by_the_wall_clock(factor: float) -> None:
    wall = WallClock()
    pace = Pace(factor, wall)
    assert pace.wait_s(7.0) == 0.0
    assert pace.wait_s(8.0) == pytest.approx(1.0 / factor)
    wall.now_s += 0.25 / factor
    assert pace.wait_s(8.0) == pytest.approx(0.75 / factor)
    assert pace.reached(7.0) == factor
    wall.now_s += 2.0
    assert pace.reached(8.0) == pytest.approx(0.5)


def test_unpaced_simulation_never_waits() -> None:
    pace = Pace(0.0, WallClock())
    assert [pace.wait_s(each) for each in (0.0, 1.0, 1e6)] == [0.0] * 3


def test_pacing_catches_up_after_a_short_delay_but_not_a_long_one() -> None:
    wall = WallClock()
    pace = Pace(1.0, wall)
    assert pace.wait_s(0.0) == 0.0
    wall.now_s += 1.0 + BEHIND_S_MAX / 2
    assert pace.wait_s(1.0) == 0.0
    assert pace.wait_s(1.0 + BEHIND_S_MAX) == pytest.approx(BEHIND_S_MAX / 2)
    wall.now_s += 60.0
    assert pace.wait_s(1.1) == 0.0
    # After a long delay, pacing restarts from the current time.
    assert pace.wait_s(2.1) == pytest.approx(1.0)


def test_real_time_factor_change_applies_from_the_current_time() -> None:
    wall = WallClock()
    pace = Pace(1.0, wall)
    pace.wait_s(0.0)
    wall.now_s += 10.0
    pace.factor = 2.0
    assert pace.wait_s(10.0) == 0.0
    assert pace.wait_s(14.0) == pytest.approx(2.0)


def test_alarm_fires_at_its_configured_rate() -> None:
    for rate_hz, count in ((10.0, 10), (30.0, 30), (0.0, 0), (200.0, 100)):
        alarm = Timer(rate_hz)
        # The timer is polled 100 times per second; ticks between polls are dropped.
        assert sum(alarm.due(step / 100) for step in range(1, 101)) == count


class Standing:
    """Fake `Physics` that only advances time, with the methods that `WorldThread` needs."""

    def __init__(self) -> None:
        self.time_s = 0.0
        self.calls: list[Any] = []
        self.fails = False

    def drive(self, *command: Any) -> None:
        self.calls.append(command)

    def run(self, seconds: float) -> None:
        if self.fails:
            raise RuntimeError('no more')
        self.time_s += seconds

    def close(self) -> None:
        self.calls.append('closed')


def thread_of(
    physics: Standing, factor: float, failed: Any = None
) -> tuple[WorldThread, threading.Event]:
    passed = threading.Event()
    thread = WorldThread(cast(Any, physics), Pace(factor), 100.0, passed.set, failed)
    return thread, passed


def test_paused_simulation_resumes_at_its_configured_pace() -> None:
    physics = Standing()
    thread, passed = thread_of(physics, 1.0)
    thread.drive('a', 0.1, 0.2)
    thread.start()
    assert passed.wait(WAIT_S)
    thread.stop()
    stood_s = physics.time_s
    assert physics.calls == [('a', 0.1, 0.2), 'closed']
    time.sleep(0.3)
    assert physics.time_s == stood_s
    passed.clear()
    began_s = time.monotonic()
    thread.start()
    assert passed.wait(WAIT_S)
    thread.stop()
    # The simulation does not catch up on the time that it was paused.
    assert 0.0 < physics.time_s - stood_s <= time.monotonic() - began_s + 0.02


def test_simulation_error_is_reported_and_graphics_are_released() -> None:
    physics = Standing()
    physics.fails = True
    told: list[Exception] = []
    thread, _ = thread_of(physics, 0.0, told.append)
    thread.start()
    wait_until(lambda: told)
    thread.stop()
    assert [str(each) for each in told] == ['no more']
    assert physics.calls == ['closed']
