"""Tests of the clock by which the observer ages the reports of simulated robots."""

from __future__ import annotations

import pytest

from swarm_consensus.views.paced_clock import PacedClock


@pytest.mark.parametrize(
    ('simulated', 'periods_s', 'pace'),
    [
        (True, [5.0], 0.2),
        (False, [5.0], 1.0),
        (True, [0.1], 1.0),
        (True, [100.0], 0.1),
        (True, [5.0, 1.0, 1.0], 0.2),
        (True, [5.0, *[1.0] * 20], 1.0),
    ],
)
def test_clock_uses_the_slowest_recent_pace_and_never_stops(
    simulated: bool, periods_s: list[float], pace: float
) -> None:
    steady_s = 0.0
    clock = PacedClock(lambda: steady_s)
    clock.simulated = simulated
    # The simulation is reset after this stamp.
    clock.tell_stamp('r1', 500.0)
    for stamp_s, period_s in enumerate([1.0, *periods_s]):
        steady_s += period_s
        clock.tell_stamp('r1', stamp_s)
    before_s = clock.now_s()
    steady_s += 100.0
    assert clock.now_s() - before_s == pytest.approx(100.0 * pace)
