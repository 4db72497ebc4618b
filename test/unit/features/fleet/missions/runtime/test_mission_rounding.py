"""Tests of missions on robots that compute different numbers with the same code."""

from __future__ import annotations

from collections.abc import Callable
import itertools
import json
import math
from random import Random
from typing import Any

import pytest
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.mission_play import Play
from swarm_testing.seeds import seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.features.fleet.missions.protocol.events import MissionStatus, Recorded
from swarm_consensus.features.fleet.missions.runtime import feature
from swarm_consensus.missions import Interpreter, Mission, MissionFunction, Registry

HALTED = MissionStatus.NONDETERMINISTIC
ROUNDED_TWO = math.nextafter(2.0, 3.0)

STEPS: dict[str, Callable[[Mission, float], Any]] = {
    'activity': lambda mission, x: mission.activity('drive', {'to': [x, x - 2.0]}),
    'deadline': lambda mission, x: mission.activity('drive', schedule_to_close=x),
    'child': lambda mission, x: mission.child('row', x),
    'sleep': lambda mission, x: mission.sleep(x),
    'within': lambda mission, x: mission.within(x, mission.wait_signal('go')),
    'robot': lambda mission, x: mission.robot(at=(x, 1.0), payload=x).__aenter__(),
    'task': lambda mission, x: mission.task((x, 1.0), work=x),
    'task_data': lambda mission, x: mission.task((1.0, 1.0), data=json.dumps([x])),
}


def single_step(step: Callable[[Mission, float], Any], x: float) -> MissionFunction:
    async def job(mission: Mission, _: Any) -> None:
        await step(mission, x)

    return job


def history_of(function: MissionFunction) -> list[Recorded]:
    play = Play(function)
    play.settle()
    assert not play.closed
    play.worker.close()
    return play.history


def replays(recorded: MissionFunction, replayed: MissionFunction) -> bool:
    interpreter = Interpreter(replayed, 'm')
    interpreter.advance(history_of(recorded))
    interpreter.close()
    return interpreter.problem is None


@pytest.mark.parametrize('name', STEPS)
def test_command_may_differ_only_by_rounding(name: str) -> None:
    recorded = single_step(STEPS[name], 2.0)
    assert replays(recorded, single_step(STEPS[name], ROUNDED_TWO))
    assert history_of(recorded) != history_of(single_step(STEPS[name], ROUNDED_TWO))
    assert not replays(recorded, single_step(STEPS[name], 2.002))


def test_rounded_input_does_not_excuse_another_command() -> None:
    recorded = single_step(lambda mission, x: mission.activity('drive', x), 2.0)
    for step in (
        lambda mission, x: mission.activity('push', x),
        lambda mission, x: mission.activity('drive', x, robot='r2'),
        lambda mission, x: mission.child('drive', x),
    ):
        assert not replays(recorded, single_step(step, ROUNDED_TWO))


def after_failure_of_r1(compute: Callable[[str], float], seed: int = 1) -> MissionDriver:
    """Return a swarm with one fingerprint of the code, whose worker r1 died in an activity."""
    equipped = {'r1'}

    def registry(robot: str) -> Registry:
        async def job(mission: Mission, _: Any) -> None:
            await mission.activity('drive', compute(robot))
            await mission.wait_signal('go')

        code = {'job': job} if robot in equipped else {}
        return Registry(code, {'drive': lambda context, given: given})

    swarm = VirtualSwarm(seed=seed, missions=registry, mission_lease_ns=10**9)
    missions = MissionDriver(swarm)
    swarm.elect()
    missions.begin('r1', 'm', 'job')
    swarm.run_until(lambda: missions.jobs)
    equipped.update(swarm.robots)
    for robot in swarm.robots:
        swarm.world.crash(robot)
    swarm.world.start('r2')
    swarm.world.start('r3')
    return missions


def complete(missions: MissionDriver) -> None:
    missions.swarm.run_until(lambda: missions.status_of('m') is MissionStatus.RUNNING)
    missions.signal(missions.swarm.elect(), 'm', 'go')
    assert missions.finish('m') is MissionStatus.COMPLETED


def test_other_processor_repeats_the_activity_with_the_recorded_input() -> None:
    missions = after_failure_of_r1(lambda robot: 2.0 if robot == 'r1' else ROUNDED_TWO)
    complete(missions)
    assert [job.input for _, _, job in missions.jobs] == [b'2.0', b'2.0']


def test_halted_mission_resumes_when_its_robot_is_back(monkeypatch) -> None:
    # The trial then takes several steps.
    monkeypatch.setattr(feature, 'REPLAY_EVENTS_MAX', 1)
    missions = after_failure_of_r1(lambda robot: 2.0 if robot == 'r1' else 7.0)
    missions.swarm.run_until(lambda: missions.status_of('m') is HALTED)
    missions.swarm.run(2.0)
    assert missions.row('m').epoch == 2, 'a failed trial must not lead to a claim'
    missions.swarm.world.start('r1')
    complete(missions)
    assert (missions.row('m').worker, missions.row('m').epoch) == ('r1', 3)


def test_code_that_passes_only_its_trials_is_claimed_once_per_robot() -> None:
    results = {'r1': itertools.repeat(2.0)}

    def compute(robot: str) -> float:
        # The first robot to replay is the worker; the next one begins with a trial.
        order = (7.0, 2.0) if len(results) == 1 else (2.0, 7.0)
        return next(results.setdefault(robot, itertools.cycle(order)))

    missions = after_failure_of_r1(compute)
    missions.swarm.run(8.0)
    assert (missions.status_of('m'), missions.row('m').epoch) == (HALTED, 3)


@seeds(8)
def test_mission_completes_after_random_restarts_if_one_robot_can_replay_it(seed: int) -> None:
    random = Random(seed)
    results = {'r1': 2.0, 'r2': 7.0, 'r3': random.choice((7.0, ROUNDED_TWO))}
    missions = after_failure_of_r1(results.__getitem__, seed=seed)
    swarm = missions.swarm
    off = 'r1'
    for _ in range(4):
        swarm.run(random.uniform(0.1, 3.0))
        swarm.world.start(off)
        off = random.choice(swarm.robots)
        swarm.run(random.uniform(0.0, 1.0))
        swarm.world.crash(off)
    swarm.world.start(off)
    swarm.run(3.0)
    complete(missions)
    assert {job.input for _, _, job in missions.jobs} == {b'2.0'}
