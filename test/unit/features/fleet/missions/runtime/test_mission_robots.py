"""Tests of `mission.robot()` blocks: robot selection, restarts and lost robots."""

from __future__ import annotations

from collections import defaultdict
from random import Random
from typing import Any

import pytest
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.seeds import rest_in_soak, seeds
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.missions.engine.payload import unpack
from swarm_consensus.features.fleet.missions.messages import MissionsRequest, MissionsResponse
from swarm_consensus.features.fleet.missions.protocol.events import MissionCompleted, MissionStatus
from swarm_consensus.features.fleet.tasks.messages import (
    TaskEnded,
    TaskGo,
    TaskRequest,
    TaskStop,
    WorkerPause,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, ReportKind
from swarm_consensus.features.stop.messages import ReleaseRequest, StopRequest
from swarm_consensus.missions import Delivery, Mission, Registry, RobotLostError, TimedOutError

STEPS = 5


async def carry(mission: Mission, given: Any) -> object:
    """Run the steps on one robot; start over on another if that robot is lost."""
    tried = []
    while True:
        try:
            async with mission.robot(**given) as robot:
                tried.append(robot.name)
                for number in range(STEPS):
                    await robot.activity('step', number, delivery=Delivery.IDEMPOTENT)
                return tried
        except RobotLostError as error:
            tried.append(error.reason)


async def impossible(mission: Mission, given: Any) -> object:
    try:
        async with mission.robot(at=(0, 0), capabilities=['fly'], schedule_to_start=3):
            return 'it flies'
    except TimedOutError as error:
        return str(error)


async def stubborn(mission: Mission, given: Any) -> object:
    """Run a cleanup step that must terminate even if its robot is gone."""
    async with mission.robot(at=(0, 0), patience=5) as robot:
        try:
            await robot.activity('step', 1)
            await mission.wait_signal('never')
        finally:
            with mission.shield():
                await robot.activity('step', 2)


async def borrow(mission: Mission, given: Any) -> object:
    async with mission.robot(**given) as robot:
        await mission.sleep(20)
        return robot.name


def code(robot: str) -> Registry:
    def step(context: object, given: object) -> object:
        return given

    return Registry({f.__name__: f for f in (carry, impossible, stubborn, borrow)}, {'step': step})


class Crew:
    """Robots in a row, 10 m apart, that report their position every second."""

    def __init__(
        self,
        robots: int = 3,
        seed: int = 1,
        takes_ms: int = 50,
        workers: int | None = None,
        **more: Any,
    ) -> None:
        self._workers = workers
        self.swarm = VirtualSwarm(robots, seed, **{'missions': code} | more)
        self.missions = MissionDriver(self.swarm, takes_ms=takes_ms)
        self.off_duty: set[str] = set()
        self.paused: set[str] = set()
        self.swarm.every(1, self._tell)
        self.swarm.elect()
        self.swarm.run(2)

    def _tell(self) -> None:
        for place, robot in enumerate(self.swarm.robots[: self._workers]):
            if self.swarm.world.up(robot):
                worker = None if robot in self.off_duty else Worker(robot, 10.0 * place, 0.0)
                update = WorkerPause() if robot in self.paused else WorkerUpdate(worker)
                self.swarm.world.put(robot, update)

    def result(self, mission: str) -> Any:
        last = self.missions.events(mission)[-1]
        assert isinstance(last, MissionCompleted), last
        return unpack(last.result, 'the result')

    def ran(self, mission: str) -> list[str]:
        """Return the robots that ran steps of a mission, in order."""
        jobs = [robot for _, robot, job in self.missions.jobs if job.attempt.mission == mission]
        return list(dict.fromkeys(jobs))


@pytest.mark.slow
@pytest.mark.parametrize('place', [0, 1, 2])
def test_robot_block_runs_all_steps_on_nearest_robot(place: int) -> None:
    crew = Crew()
    crew.missions.begin('r1', 'm', 'carry', {'at': [10.0 * place + 1, 0]})
    assert crew.missions.finish('m') is MissionStatus.COMPLETED
    assert crew.result('m') == [f'r{place + 1}'] == crew.ran('m')


@pytest.mark.slow
def test_reserved_robot_serves_one_mission_and_no_tasks() -> None:
    crew = Crew(takes_ms=300)
    for number in range(6):
        crew.missions.begin('r1', f'm{number}', 'carry', {'at': [0, 0]})
    crew.swarm.world.put('r2', TaskRequest(1, AddTask(Task('t', 0.0, 0.0, worth=9.0)), 't', SECOND))
    for number in range(6):
        assert crew.missions.finish(f'm{number}') is MissionStatus.COMPLETED
    spans: dict[str, list[tuple[int, int]]] = defaultdict(list)
    for number in range(6):
        (robot,) = crew.ran(f'm{number}')
        times = [t for t, _, job in crew.missions.jobs if job.attempt.mission == f'm{number}']
        spans[robot].append((min(times), max(times)))
    assert len(spans) == 3, 'all of them help'
    for robot, found in spans.items():
        found += [(t, t) for t, r, o in crew.swarm.told if r == robot and isinstance(o, TaskGo)]
        found.sort()
        assert all(one[1] < two[0] for one, two in zip(found, found[1:], strict=False)), found


@pytest.mark.slow
@pytest.mark.parametrize('victim', ['robot', 'leader', 'worker'])
def test_robot_assignment_survives_restart_of_any_robot(victim: str) -> None:
    crew = Crew(seed=3, takes_ms=400)
    crew.missions.begin('r1', 'm', 'carry', {'at': [21, 0]})
    crew.swarm.run_until(lambda: len(crew.missions.jobs) == 2)
    row = crew.missions.row('m')
    assert row is not None and crew.ran('m') == ['r3']
    fallen = {'robot': 'r3', 'leader': crew.swarm.leader, 'worker': row.worker}[victim]
    crew.swarm.world.crash(fallen)
    crew.swarm.run(2)
    crew.swarm.world.start(fallen)
    assert crew.missions.finish('m') is MissionStatus.COMPLETED
    assert crew.result('m') == ['r3'] == crew.ran('m')


@pytest.mark.slow
def test_absent_robot_is_replaced_after_timeout() -> None:
    crew = Crew(takes_ms=400)
    crew.missions.begin('r1', 'm', 'carry', {'at': [21, 0], 'patience': 10})
    crew.swarm.run_until(lambda: len(crew.missions.jobs) == 2)
    crew.swarm.world.crash('r3')
    assert crew.missions.finish('m') is MissionStatus.COMPLETED
    assert crew.result('m') == ['r3', 'it has been away for 10 s', 'r2']


def test_off_duty_robot_is_released_and_replaced() -> None:
    crew = Crew(takes_ms=400)
    crew.missions.begin('r1', 'm', 'carry', {'at': [21, 0]})
    crew.swarm.run_until(lambda: len(crew.missions.jobs) == 2)
    crew.off_duty.add('r3')
    assert crew.missions.finish('m') is MissionStatus.COMPLETED
    assert crew.result('m') == ['r3', 'it is off duty', 'r2']


def paused_in_a_mission(patience: float) -> Crew:
    crew = Crew(takes_ms=5000)
    crew.swarm.run(5)
    crew.missions.begin('r1', 'm', 'carry', {'at': [21, 0], 'patience': patience})
    crew.swarm.run_until(lambda: crew.missions.jobs)
    crew.paused.add('r3')
    return crew


@pytest.mark.slow
@pytest.mark.parametrize(
    ('pause_s', 'off_duty', 'result'),
    rest_in_soak(
        [
            (8, {'r3'}, ['r3', 'it is off duty', 'r2']),
            (20, set(), ['r3', 'it has been away for 10 s', 'r2']),
            (8, set(), ['r3']),
        ],
        kept=2,
    ),
)
def test_mission_waits_for_paused_robot_until_patience_expires(
    pause_s: float, off_duty: set[str], result: list[str]
) -> None:
    crew = paused_in_a_mission(10)
    crew.swarm.run(pause_s)
    crew.paused, crew.off_duty = set(), off_duty
    assert crew.missions.finish('m') is MissionStatus.COMPLETED
    assert crew.result('m') == result


@pytest.mark.slow
@pytest.mark.parametrize(('patience', 'before_s'), rest_in_soak([(0.1, 0.1), (10, 6)]))
def test_fleet_stop_does_not_count_against_patience_timeout(
    patience: float, before_s: float
) -> None:
    crew = paused_in_a_mission(patience)
    crew.swarm.run(before_s)
    crew.swarm.world.put('r1', StopRequest(1, True, 0))
    crew.swarm.run(20)
    crew.swarm.world.put('r1', ReleaseRequest(2, (), '', 2 * SECOND))
    crew.swarm.run(1)
    crew.paused.clear()
    assert crew.missions.finish('m') is MissionStatus.COMPLETED
    assert crew.result('m') == ['r3']


@pytest.mark.slow
def test_paused_robot_keeps_task_until_it_reports_stopped() -> None:
    crew = Crew()
    crew.swarm.world.put('r2', TaskRequest(1, AddTask(Task('t', 0.0, 0.0)), 't', SECOND))
    crew.swarm.run_until(lambda: crew.swarm.outputs('r1', TaskGo))
    crew.paused.add('r1')
    crew.swarm.run(15)
    assert not crew.swarm.outputs('r2', TaskGo)
    (stop,) = crew.swarm.outputs('r1', TaskStop)
    crew.swarm.world.put('r1', TaskEnded('t', stop.award, ReportKind.STOPPED))
    crew.swarm.run(3)
    assert crew.swarm.outputs('r2', TaskGo)


@pytest.mark.slow
def test_robot_search_reports_waiting_and_times_out() -> None:
    """A mission reports that it is waiting for a robot, then times out."""
    crew = Crew()
    crew.missions.begin('r1', 'm', 'impossible')
    crew.swarm.run(1)
    crew.swarm.world.put('r2', MissionsRequest(1, 'm', '', 0, 10))
    (answer,) = crew.swarm.outputs('r2', MissionsResponse)
    assert answer.missions[0].reason == (
        'the mission looks for a robot; those that take tasks: r1, r2, r3; '
        'one without `activities` is taken only if none has any'
    )
    assert crew.missions.finish('m') is MissionStatus.COMPLETED
    assert crew.result('m') == 'no robot was found in time'


@pytest.mark.slow
def test_cancelled_mission_releases_its_robot() -> None:
    crew = Crew(takes_ms=400)
    crew.missions.begin('r1', 'm', 'carry', {'at': [21, 0]})
    crew.swarm.run_until(lambda: len(crew.missions.jobs) == 2)
    crew.missions.cancel('r2', 'm')
    assert crew.missions.finish('m') is MissionStatus.CANCELLED
    crew.missions.begin('r1', 'n', 'carry', {'at': [21, 0]})
    assert crew.missions.finish('n') is MissionStatus.COMPLETED
    assert crew.result('n') == ['r3']


@pytest.mark.slow
def test_cleanup_does_not_wait_for_lost_robot() -> None:
    crew = Crew()
    crew.missions.begin('r2', 'm', 'stubborn')
    crew.swarm.run_until(lambda: len(crew.missions.jobs) == 1)
    crew.swarm.run(1)
    crew.swarm.world.crash('r1')
    crew.swarm.run(1)
    crew.missions.cancel('r2', 'm')
    assert crew.missions.finish('m') is MissionStatus.FAILED
    crew.swarm.run(1)


@pytest.mark.slow
@pytest.mark.soak
@seeds(3)
def test_robot_blocks_use_only_assigned_robots_despite_crashes(seed: int) -> None:
    """Despite crashes, every mission completes and steps run only on its assigned robots."""
    crew = Crew(4, seed, takes_ms=200)
    random = Random(seed)
    for number in range(8):
        crew.missions.begin(
            'r1', f'm{number}', 'carry', {'at': [10 * (number % 4), 1], 'patience': 8}
        )
    for _ in range(12):
        crew.swarm.run(random.uniform(0.2, 2.0))
        victim = random.choice(crew.swarm.robots)
        if crew.swarm.world.up(victim) and all(map(crew.swarm.world.up, crew.swarm.robots)):
            crew.swarm.world.crash(victim)
            crew.swarm.run(random.uniform(0.2, 6.0))
            crew.swarm.world.start(victim)
    for number in range(8):
        mission = f'm{number}'
        assert crew.missions.finish(mission, 200) is MissionStatus.COMPLETED, f'seed {seed}'
        robots = [each for each in crew.result(mission) if each in crew.swarm.robots]
        assert set(crew.ran(mission)) <= set(robots), f'seed {seed}: {mission}'


def crew_with_code_on(coded: str, workers: int = 3) -> Crew:
    return Crew(
        missions=lambda robot: code(robot) if robot == coded else Registry(), workers=workers
    )


@pytest.mark.slow
def test_mission_reserves_a_robot_that_has_only_a_worker() -> None:
    crew = crew_with_code_on('r3', workers=2)
    crew.missions.begin('r3', 'm', 'borrow', {'at': [11, 0]})
    crew.swarm.run(15)
    crew.swarm.world.put('r2', TaskRequest(1, AddTask(Task('t', 10.0, 0.0)), 't', SECOND))
    assert crew.missions.finish('m') is MissionStatus.COMPLETED and crew.result('m') == 'r2'
    assert not crew.swarm.outputs('r2', TaskGo)


@pytest.mark.slow
def test_step_on_a_robot_that_has_only_a_worker_names_what_is_missing() -> None:
    crew = crew_with_code_on('r3', workers=2)
    for name in ('first', 'second'):
        crew.missions.begin('r3', name, 'carry', {'at': [11, 0]})
        assert crew.missions.finish(name) is MissionStatus.FAILED
        assert "robot r2 has no activity 'step'" in crew.missions.events(name)[-1].message


@pytest.mark.slow
def test_mission_waits_for_a_robot_with_code_although_one_without_is_free() -> None:
    crew = crew_with_code_on('r1')
    crew.missions.begin('r1', 'long', 'borrow', {'at': [20, 0]})
    crew.swarm.run(2)
    crew.missions.begin('r1', 'm', 'carry', {'at': [20, 0]})
    assert crew.missions.finish('m') is MissionStatus.COMPLETED and crew.result('m') == ['r1']


@pytest.mark.slow
def test_mission_waits_for_a_busy_robot_that_has_never_run_its_activities() -> None:
    only_activities = Registry({}, {'step': code('r1').activity('step')})
    registries = {'r1': only_activities, 'r2': Registry(), 'r3': code('r3')}
    crew = Crew(missions=registries.__getitem__, workers=2)
    crew.missions.begin('r3', 'long', 'borrow', {'at': [0, 0]})
    crew.swarm.run(2)
    crew.missions.begin('r3', 'm', 'carry', {'at': [10, 0]})
    assert crew.missions.finish('m') is MissionStatus.COMPLETED and crew.result('m') == ['r1']
