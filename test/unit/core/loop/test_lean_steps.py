"""Tests that the steps of a decision leave out the work that can wait, and no other."""

from __future__ import annotations

from collections import Counter
from typing import Any

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, policy

from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.loop.robot import RobotRuntime

DECISIONS = 30


def work_per_decision(monkeypatch: pytest.MonkeyPatch) -> dict[str, float]:
    """Return how often five robots run the periodic work and the features, per decision."""
    swarm = VirtualSwarm(5, policies=[policy(5, quorum=5)])
    swarm.elect()
    swarm.run(1.0)
    calls: Counter[str] = Counter()
    for name in ('_on_tick', '_step_features'):
        method = getattr(RobotRuntime, name)

        def counted(*arguments: Any, name: str = name, run: Any = method) -> None:
            calls[name] += 1
            run(*arguments)

        monkeypatch.setattr(RobotRuntime, name, counted)
    for number in range(DECISIONS):
        for robot in swarm.robots:
            swarm.believe(robot, 0.8, 0.1, 0.1, subject=f'animal/{number}')
        swarm.run(0.033)
    assert {len(swarm.decisions(robot)) for robot in swarm.robots} == {DECISIONS}
    return {name: count / DECISIONS for name, count in calls.items()}


@pytest.mark.slow
def test_a_decision_needs_few_full_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    """With all work in every step, the counts are 7.5 and 48."""
    work = work_per_decision(monkeypatch)
    assert work['_on_tick'] < 4
    assert work['_step_features'] < 36


def test_follower_that_only_receives_evidence_enforces_deadline() -> None:
    swarm = VirtualSwarm(3, policies=[policy(3)], heartbeat_ticks=50, election_ticks=100)
    leader = swarm.elect()
    speaker, listener = (robot for robot in swarm.robots if robot != leader)
    swarm.run(1.0)
    swarm.believe(speaker, 0.8, 0.1, 0.1)
    swarm.run(1.05)
    assert [each.status for each in swarm.decisions(listener)] == [Status.UNDECIDED]
