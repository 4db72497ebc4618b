"""
Random stops under faults: a robot reported at rest is at rest, and only a committed release ends a
stop.

The seed determines the whole run.
"""

from __future__ import annotations

import pytest
from swarm_testing.seeds import seeds
from swarm_testing.simulations.stops import StopStorm

from swarm_consensus.features.fleet.missions.runtime.activities import ActivityHost
from swarm_consensus.features.fleet.missions.runtime.goal_journal import GoalJournal
from swarm_consensus.features.stop.protocol.fleet_stop import FleetStop
from swarm_consensus.features.stop.protocol.messages import Motion, Stop
from swarm_consensus.features.stop.runtime import feature
from swarm_consensus.simulation.checks.facts import InvariantBroken


@seeds(10, soak=10, costly=True)
def test_moving_robot_is_never_reported_at_rest_and_only_release_ends_a_stop(seed: int) -> None:
    report = StopStorm(seed).run()
    assert report.stops > 0 and report.at_rest > 0
    assert report.goals > 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ('owner', 'method', 'mistake', 'finding'),
    [
        (ActivityHost, 'may_start', lambda *_: True, 'starts a goal'),
        (ActivityHost, 'moving', lambda _: [], 'at rest with a goal'),
        (GoalJournal, 'orphans', lambda _: {}, 'outlives its mission|not at rest in time'),
    ],
)
def test_stop_simulation_detects_injected_goal_handling_bugs(
    monkeypatch, owner, method, mistake, finding
) -> None:
    monkeypatch.setattr(owner, method, mistake)
    with pytest.raises(InvariantBroken, match=finding):
        for seed in range(30):
            StopStorm(seed).run()


@pytest.mark.slow
@pytest.mark.parametrize(
    ('owner', 'name', 'mistake'),
    [
        (Stop, 'series', property(lambda stop: (stop.robot, stop.owner, None))),
        (feature, 'release_refusal', lambda owner, named: ''),
        (feature, 'stops_of', lambda owner, active: active),
    ],
)
def test_stop_simulation_detects_the_release_of_another_callers_stop(
    monkeypatch, owner, name, mistake
) -> None:
    monkeypatch.setattr(owner, name, mistake)
    with pytest.raises(InvariantBroken, match='owner has not released|still holds'):
        for seed in range(30):
            StopStorm(seed).run()


def test_stop_simulation_detects_rest_before_the_stop_is_on_disk(monkeypatch) -> None:
    def motion(fleet: FleetStop) -> Motion:
        if not fleet.active.is_stopped:
            return Motion.RELEASED
        return Motion.STOPPING if fleet._is_busy() else fleet._base_motion

    monkeypatch.setattr(FleetStop, 'motion', property(motion))
    with pytest.raises(InvariantBroken, match='is on disk'):
        StopStorm(0).run()
