"""Tests that the steps of a decision leave out the work that can wait, and no other."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from pathlib import Path
import sys
from types import FrameType
from typing import Any

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm, policy

from swarm_consensus import core, features
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.raft.messages import AppendEntries, Heartbeat
from swarm_consensus.core.log.runtime.log_applier import LogApplier
from swarm_consensus.core.loop.robot import RobotRuntime
from swarm_consensus.core.radio.runtime.message_kinds import MESSAGES
from swarm_consensus.features.keyvalue.protocol.operations import Put

DECISIONS = 30
COUNTED = tuple(str(Path(package.__file__).parent) for package in (core, features))
CALLS_MAX = {'idle second': 10_000, 'write': 1_700, 'decision': 3_750}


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


def core_calls(work: Callable[[int], None], times: int) -> float:
    """Return the calls of named functions of `core/` and `features/` for each unit of work."""
    calls = 0

    def count(frame: FrameType, event: str, _: object) -> None:
        nonlocal calls
        code = frame.f_code
        # Comprehensions are functions only in some versions of Python.
        if event == 'call' and code.co_name[0] != '<' and code.co_filename.startswith(COUNTED):
            calls += 1

    work(times)
    before = sys.getprofile()
    sys.setprofile(count)
    try:
        for number in range(times):
            work(number)
    finally:
        sys.setprofile(before)
    return calls / times


def test_function_calls_of_three_robots_stay_within_their_budgets() -> None:
    """The budgets are 3 % above the counts. Raise one only for work that cannot be avoided."""
    swarm = VirtualSwarm(3, overhear=False, record=False)
    swarm.run(10.0)

    def write(number: int) -> None:
        swarm.change(swarm.robots[number % 3], Put('key', bytes(100)))
        swarm.run(0.01)

    def decide(number: int) -> None:
        for robot in swarm.robots:
            swarm.believe(robot, 0.8, 0.1, 0.1, subject=f'animal/{number}')
        swarm.run(0.02)

    calls = {
        'idle second': core_calls(lambda number: swarm.run(1.0), 5),
        'write': core_calls(write, 60),
        'decision': core_calls(decide, 60),
    }
    assert len(swarm.runtime('r1').state.ledger.in_force) == 61
    assert all(calls[work] <= CALLS_MAX[work] for work in calls), calls


def test_leader_sends_a_followers_commit_before_it_applies_the_entry(monkeypatch) -> None:
    swarm = VirtualSwarm(3)
    leader = swarm.elect()
    swarm.run(1.0)
    swarm.record_frames()
    sent_before_apply = []
    apply_entries = LogApplier.apply_entries

    def recording(*arguments: Any) -> Any:
        frames = [each.frame for each in swarm.frames if each.place == leader]
        sent_before_apply.append([type(x) for f in frames for x in MESSAGES.decode_batch(f.batch)])
        return apply_entries(*arguments)

    monkeypatch.setattr(LogApplier, 'apply_entries', recording)
    swarm.change(next(robot for robot in swarm.robots if robot != leader), Put('key', b''))
    swarm.run(0.01)
    kinds = sent_before_apply[0]
    assert Heartbeat in kinds[kinds.index(AppendEntries) :]


def test_follower_that_only_receives_evidence_enforces_deadline() -> None:
    swarm = VirtualSwarm(3, policies=[policy(3)], heartbeat_ticks=50, election_ticks=100)
    leader = swarm.elect()
    speaker, listener = (robot for robot in swarm.robots if robot != leader)
    swarm.run(1.0)
    swarm.believe(speaker, 0.8, 0.1, 0.1)
    swarm.run(1.05)
    assert [each.status for each in swarm.decisions(listener)] == [Status.UNDECIDED]
