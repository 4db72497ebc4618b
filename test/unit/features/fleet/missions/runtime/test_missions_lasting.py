"""Tests of mission guarantees on the real runtime while workers crash."""

from __future__ import annotations

from collections import Counter
from typing import Any

import pytest
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.features.fleet.missions.protocol.events import (
    ActivityCompleted,
    ActivityFailed,
    ActivityScheduled,
    ActivityStarted,
    MissionCompleted,
    MissionFailed,
    MissionStarted,
    MissionStatus,
    SignalReceived,
    WorkerChanged,
)
from swarm_consensus.missions import Delivery, Mission, Registry, Retry

COMPLETED = MissionStatus.COMPLETED


def missions_of(
    act: Any = lambda name, given: given, takes_ms: int = 50, **missions: Any
) -> MissionDriver:
    """Create a swarm with the given missions and three activities."""

    def registry(robot: str) -> Registry:
        nothing = dict.fromkeys(('step', 'do', 'undo'), lambda context, given: given)
        return Registry(missions, nothing)

    swarm = VirtualSwarm(missions=registry)
    driver = MissionDriver(swarm, act=act, takes_ms=takes_ms)
    swarm.elect()
    return driver


def replace_worker(missions: MissionDriver, mission: str) -> str:
    """Crash a mission's worker, restart it once it is replaced, and return its name."""
    swarm = missions.swarm
    row = missions.row(mission)
    assert row is not None
    worker, epoch = row.worker, row.epoch
    swarm.world.crash(worker)
    swarm.run_until(lambda: (r := missions.row(mission)) is not None and r.epoch > epoch)
    swarm.world.start(worker)
    return worker


def test_continue_as_new_keeps_unread_signals_across_worker_crash() -> None:
    """Each run has a short history, inherits unread signals and survives a worker crash."""

    async def rounds(mission: Mission, given: Any) -> object:
        mission.on_query('round', lambda _: given['round'])
        step = await mission.activity('step', given['round'], delivery=Delivery.IDEMPOTENT)
        word = await mission.wait_signal('word')
        heard = [*given['heard'], [step, word]]
        if given['round'] < 4:
            mission.continue_as_new({'round': given['round'] + 1, 'heard': heard})
        return heard

    missions = missions_of(rounds=rounds)
    swarm = missions.swarm
    missions.begin('r1', 'm', 'rounds', {'round': 1, 'heard': []})
    swarm.run(0.5)
    missions.signal('r2', 'm', 'word', 'a')
    missions.signal('r2', 'm', 'word', 'b')
    swarm.run_until(lambda: (row := missions.row('m')) is not None and row.run == 3)
    swarm.run(0.5)
    row = missions.row('m')
    assert row is not None and len(row.history) < 10
    assert isinstance(row.history[0].event, MissionStarted) and row.history[0].event.run == 3
    replace_worker(missions, 'm')
    swarm.run(0.5)
    assert missions.query('r3', 'm', 'round') == 3
    missions.signal('r2', 'm', 'word', 'c')
    missions.signal('r2', 'm', 'word', 'd')
    assert missions.finish('m') is COMPLETED
    last = missions.events('m')[-1]
    assert isinstance(last, MissionCompleted)
    assert last.result == b'[[1,"a"],[2,"b"],[3,"c"],[4,"d"]]'
    assert missions.runs == Counter({f'm/{run}.1': 1 for run in (1, 2, 3, 4)})
    assert sum(isinstance(event, SignalReceived) for event in missions.events('m')) <= 1


@pytest.mark.slow
def test_running_mission_keeps_old_version_and_new_mission_uses_new_one() -> None:
    async def before(mission: Mission, _: Any) -> object:
        first = await mission.activity('step', 'old')
        return [first, await mission.wait_signal('go')]

    async def after(mission: Mission, _: Any) -> object:
        better = mission.version('better step', 0, 1)
        first = await mission.activity('step', 'new' if better else 'old')
        return [first, await mission.wait_signal('go')]

    codes = {'job': before}

    def registry(robot: str) -> Registry:
        return Registry(dict(codes), {'step': lambda context, given: given})

    swarm = VirtualSwarm(missions=registry)
    missions = MissionDriver(swarm)
    swarm.elect()
    missions.begin('r1', 'old', 'job')
    swarm.run(1.0)
    codes['job'] = after
    # Roll out the new code one robot at a time, as in a real deployment.
    for robot in swarm.robots:
        swarm.world.crash(robot)
        swarm.run(8.0)
        swarm.world.start(robot)
        swarm.run(4.0)
    missions.begin('r1', 'new', 'job')
    swarm.run(1.0)
    for mission in ('old', 'new'):
        missions.signal('r2', mission, 'go', 1)
        assert missions.finish(mission) is COMPLETED
        last = missions.events(mission)[-1]
        assert isinstance(last, MissionCompleted) and last.result == f'["{mission}",1]'.encode()
    assert sum(isinstance(event, WorkerChanged) for event in missions.events('old')) >= 2
    assert missions.runs == Counter({'old/1.1': 1, 'new/1.1': 1})


@pytest.mark.slow
@pytest.mark.parametrize('killed', range(4))
def test_compensations_run_once_in_reverse_despite_worker_crash(killed: int) -> None:
    """Each compensation step takes effect once, even if the worker is killed during it."""
    undone: list[int] = []

    def act(name: str, given: Any) -> object:
        if name == 'undo':
            undone.append(given)
        if given == 'fail':
            raise ValueError('jammed')
        return given

    async def saga(mission: Mission, _: Any) -> object:
        async def part(number: int) -> None:
            await mission.activity('do', number, delivery=Delivery.IDEMPOTENT)
            mission.compensate('undo', number, delivery=Delivery.IDEMPOTENT)

        await mission.gather(part(1), part(2))
        await part(3)
        return await mission.activity('do', 'fail', retry=Retry(attempts_max=1))

    missions = missions_of(act, takes_ms=300, saga=saga)
    swarm = missions.swarm
    missions.begin('r1', 'm', 'saga')
    if killed:

        def undoing() -> bool:
            names = [job.name for _, _, job in missions.jobs]
            return names.count('undo') >= killed

        swarm.run_until(undoing)
        replace_worker(missions, 'm')
    assert missions.finish('m') is MissionStatus.FAILED
    last = missions.events('m')[-1]
    assert isinstance(last, MissionFailed) and last.kind == 'ValueError'
    assert 'jammed' in last.message and 'not compensated' not in last.message
    assert [job.name for _, _, job in missions.jobs][:4] == ['do'] * 4
    # An effect may repeat with the same token if its robot crashed before reporting it.
    assert list(dict.fromkeys(undone)) in ([3, 2, 1], [3, 1, 2])
    assert len(undone) == 3


@pytest.mark.slow
def test_retry_backoff_grows_and_survives_worker_crash() -> None:
    failures = iter(range(3))

    def act(name: str, given: Any) -> object:
        if next(failures, None) is not None:
            raise ValueError('slipped')
        return given

    async def stubborn(mission: Mission, _: Any) -> object:
        return await mission.activity(
            'step', 5, retry=Retry(attempts_max=4, first_ms=1000, factor_percent=300)
        )

    missions = missions_of(act, stubborn=stubborn)
    swarm = missions.swarm
    missions.begin('r1', 'm', 'stubborn')
    swarm.run_until(lambda: len(missions.jobs) == 3)
    swarm.run(0.5)
    # Replace the worker during the longest backoff (9 s).
    replace_worker(missions, 'm')
    assert missions.finish('m') is COMPLETED
    row = missions.row('m')
    assert row is not None
    history = row.history
    failed = [each.time_ms for each in history if isinstance(each.event, ActivityFailed)]
    started = [each.time_ms for each in history if isinstance(each.event, ActivityStarted)]
    waits = [b - a for a, b in zip(failed, started[1:], strict=True)]
    for wait_ms, least_ms in zip(waits, (1000, 3000, 9000), strict=True):
        assert least_ms <= wait_ms <= least_ms + 2500, waits
    assert [job.attempt.attempt for _, _, job in missions.jobs] == [1, 2, 3, 4]


@pytest.mark.slow
def test_children_and_parallel_steps_survive_crash_of_every_worker() -> None:
    async def parent(mission: Mission, _: Any) -> object:
        return await mission.gather(
            *[mission.child('part', number) for number in range(3)],
            mission.activity('step', 'own', delivery=Delivery.IDEMPOTENT),
        )

    async def part(mission: Mission, number: Any) -> object:
        found = await mission.gather(
            *[mission.activity('step', [number, n], delivery=Delivery.IDEMPOTENT) for n in range(3)]
        )
        return len(found) + number

    missions = missions_of(takes_ms=1000, parent=parent, part=part)
    swarm = missions.swarm
    missions.begin('r1', 'm', 'parent')
    swarm.run_until(lambda: len(missions.jobs) >= 8)
    for robot in swarm.robots:
        swarm.world.crash(robot)
        swarm.run(1.5)
        swarm.world.start(robot)
        swarm.run(1.5)
    assert missions.finish('m') is COMPLETED
    last = missions.events('m')[-1]
    assert isinstance(last, MissionCompleted) and last.result == b'[3,4,5,"own"]'
    for mission in ('m', 'm/1.1', 'm/1.2', 'm/1.3'):
        kinds = Counter(type(event) for event in missions.events(mission))
        assert kinds[ActivityCompleted] == kinds[ActivityScheduled]
