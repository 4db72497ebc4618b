"""The Wi-Fi workload reports what happened, and an answer that never came is not hidden."""

from __future__ import annotations

from dataclasses import replace
import math

from swarm_testing.wifi.figures import nearest_rank
from swarm_testing.wifi.run import Run, measure
from swarm_testing.wifi.workload import Workload

SMALL = Workload(robots=3, seconds=2, warm=0.4, drain=0.3, stop=True)


def test_small_swarm_answers_everything_and_one_seed_repeats_it():
    figures = measure(SMALL)
    assert len(figures.decisions_ms) == 4
    assert 0 < figures.p50_ms <= figures.p95_ms < 50
    assert 0 < figures.stop_ms < 10
    assert 0 < figures.scene_p95_ms < 300
    assert 0 < figures.airtime_percent < 10
    assert (figures.unanswered_percent, figures.quorum_losses, figures.not_alive) == (0, 0, 0)
    assert measure(SMALL) == figures


def test_one_unreachable_robot_makes_every_time_infinite():
    run = Run(replace(SMALL, drain=2))
    robots = run.world.robots
    run.world.network.split([robots[:1], robots[1:]])
    figures = run.measure()
    assert figures.p50_ms == figures.stop_ms == math.inf
    assert figures.unanswered_percent >= 33
    assert figures.quorum_losses and figures.not_alive and figures.suspected
    assert 'no-quorum' in figures.findings


def test_percentile_counts_infinite_times():
    assert nearest_rank([1.0] * 95 + [math.inf] * 5, 95) == 1
    assert nearest_rank([1.0] * 94 + [math.inf] * 6, 95) == math.inf
