"""Tests that missions finish without duplicate effects under loss, partitions and crashes."""

from __future__ import annotations

from collections import Counter
from functools import lru_cache
from typing import Any

import pytest
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.mission_storm import storm
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.features.fleet.missions.protocol.events import (
    ActivityCompleted,
    ActivityLost,
    ActivityScheduled,
    ActivityStarted,
    ActivityTimedOut,
    MissionStatus,
    WorkerChanged,
)
from swarm_consensus.missions import Mission, Registry


@lru_cache(maxsize=6)
def finished_storm(seed: int) -> MissionDriver:
    """Return a storm whose six missions have ended. Several tests inspect the same run."""
    driver = storm(seed, 6)
    for number in range(6):
        assert driver.finish(f'm{number}', 120) is MissionStatus.COMPLETED, f'seed {seed}'
    # Committed time advances until the last lease has expired.
    driver.swarm.run(8)
    return driver


@pytest.mark.slow
@seeds(6, costly=True)
def test_missions_complete_under_faults_and_repeats_are_reported(seed: int) -> None:
    driver = finished_storm(seed)
    assert len(set(driver.swarm.digests().values())) == 1, f'seed {seed}'
    reported: Counter[str] = Counter()
    names: dict[str, str] = {}
    epochs: dict[str, list[int]] = {}
    missions = [f'm{n}' for n in range(6)]
    children = [f'{m}/1.{n}' for m in missions for n in range(1, 40) if driver.row(f'{m}/1.{n}')]
    assert len(children) == 2
    for mission in missions + children:
        for event in driver.events(mission):
            token = f'{mission}/1.{getattr(event, "activity", 0)}'
            if isinstance(event, ActivityStarted):
                reported[token] += 1
            elif isinstance(event, ActivityScheduled):
                names[f'{mission}/1.{event.number}'] = event.name
            elif isinstance(event, WorkerChanged):
                epochs.setdefault(mission, []).append(event.epoch)
    for mission, found in epochs.items():
        assert found == sorted(set(found)), f'seed {seed}: epochs of {mission}: {found}'
    assert set(driver.runs) <= set(reported), f'seed {seed}: not every run is in the history'
    # An at-most-once activity may never run if its robot crashed just after the start was
    # committed.
    worked = [token for token in driver.runs if names[token] == 'work']
    assert len(worked) == 6 * 11 + len(children), f'seed {seed}: {len(worked)} activities have run'
    for token, runs in driver.runs.items():
        allowed = 1 if names[token] == 'once' else reported[token]
        assert runs <= allowed, f'seed {seed}: {token} ran {runs} times'


@seeds(6)
def test_each_activity_completes_once_under_faults(seed: int) -> None:
    missions = finished_storm(seed)
    for number in range(6):
        ended: Counter[int] = Counter()
        started: Counter[int] = Counter()
        for event in missions.events(f'm{number}'):
            if isinstance(event, ActivityCompleted):
                ended[event.activity] += 1
            elif isinstance(event, ActivityLost | ActivityTimedOut) and event.final:
                ended[event.activity] += 1
            elif isinstance(event, ActivityStarted):
                started[event.activity] += 1
                assert event.attempt == started[event.activity], 'an attempt is begun once'
        assert ended and set(ended.values()) == {1}, f'seed {seed}: {ended}'


@pytest.mark.slow
@pytest.mark.soak
def test_injected_faults_affect_missions() -> None:
    """The injected faults really affect missions, so the other tests are meaningful."""
    lost, workers, twice = 0, 0, 0
    for seed in range(6):
        missions = finished_storm(seed)
        for number in range(6):
            events = missions.events(f'm{number}')
            lost += sum(isinstance(event, ActivityLost) for event in events)
            workers += sum(isinstance(event, WorkerChanged) for event in events) - 1
        twice += sum(runs > 1 for runs in missions.runs.values())
    assert lost >= 5 and workers >= 10 and twice >= 3, (lost, workers, twice)


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize('parallel', [64, 16])
def test_two_hundred_concurrent_missions_run_each_activity_once(parallel: int) -> None:
    """All missions finish and run each activity once, with the default or a higher limit."""

    async def three(mission: Mission, number: Any) -> object:
        return [await mission.activity('work', [number, step]) for step in range(3)]

    def only(robot: str) -> Registry:
        return Registry({'three': three}, {'work': lambda context, given: given})

    swarm = VirtualSwarm(missions=only, mission_activities_max=parallel)
    missions = MissionDriver(swarm, takes_ms=20)
    swarm.elect()
    for number in range(200):
        missions.begin(swarm.robots[number % 3], f'n{number}', 'three', number)
    most = 0

    def ended() -> bool:
        nonlocal most
        for robot in swarm.robots:
            most = max(most, sum(each[0] == robot for each in missions._open))
        return all(missions.status_of(f'n{n}') is MissionStatus.COMPLETED for n in range(200))

    swarm.run_until(ended)
    assert len(missions.runs) == 600 and set(missions.runs.values()) == {1}
    assert 1 < most <= parallel
    for number in range(200):
        kinds = Counter(type(event) for event in missions.events(f'n{number}'))
        assert kinds[ActivityStarted] == kinds[ActivityCompleted] == 3
        assert not kinds[ActivityLost] and not kinds[ActivityTimedOut]
    workers = {row.worker for n in range(200) if (row := missions.row(f'n{n}')) is not None}
    assert workers == set(swarm.robots), 'each robot has its share'
