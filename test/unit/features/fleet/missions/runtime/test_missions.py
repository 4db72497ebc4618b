"""Tests of missions on the real runtime with virtual time."""

from __future__ import annotations

from typing import Any

import pytest
from swarm_testing.mission_driver import MissionDriver
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.fleet.missions.messages import (
    ActivityHeartbeat,
    MissionNotification,
    MissionResponse,
    MissionsRequest,
    MissionsResponse,
    MissionWatchRequest,
)
from swarm_consensus.features.fleet.missions.protocol.events import (
    ActivityLost,
    ActivityStarted,
    Event,
    MissionCompleted,
    MissionFailed,
    MissionStatus,
    WorkerChanged,
)
from swarm_consensus.features.fleet.missions.protocol.operations import ForgetMission
from swarm_consensus.features.fleet.missions.runtime.feature import MissionFeature
from swarm_consensus.features.keyvalue.messages import KeyValueRequest
from swarm_consensus.features.keyvalue.protocol.operations import Put
from swarm_consensus.missions import (
    ANY_ROBOT,
    ActivityTimedOutError,
    Delivery,
    Mission,
    Registry,
    Retry,
)

COMPLETED = MissionStatus.COMPLETED


async def ten_steps(mission: Mission, delivery: Any) -> object:
    done: list[object] = []
    mission.on_query('done', lambda _: done)
    for number in range(10):
        done.append(
            await mission.activity(
                'step', number, delivery=Delivery(delivery or Delivery.IDEMPOTENT)
            )
        )
    return done


async def nap(mission: Mission, seconds: Any) -> object:
    began = mission.now()
    await mission.sleep(seconds)
    return mission.now() - began


async def listen(mission: Mission, _: Any) -> object:
    return [await mission.wait_signal('word') for _ in range(3)]


async def family(mission: Mission, count: Any) -> object:
    return await mission.gather(*[mission.child('nap', 0.1 * n) for n in range(count)])


async def anywhere(mission: Mission, robot: Any) -> object:
    return await mission.activity('where', robot=robot, schedule_to_start=5)


async def missing(mission: Mission, _: Any) -> object:
    return await mission.activity('nothing', retry=Retry(attempts_max=1))


def code(robot: str) -> Registry:
    def step(context: object, given: object) -> object:
        return given

    return Registry(
        {f.__name__: f for f in (ten_steps, nap, listen, family, anywhere, missing)},
        {'step': step, 'where': step},
    )


def result(events: list[Event]) -> bytes:
    last = events[-1]
    assert isinstance(last, MissionCompleted), last
    return last.result


@pytest.mark.parametrize('robots', [1, 3])
def test_mission_runs_to_completion(robots: int) -> None:
    swarm = VirtualSwarm(robots, missions=code)
    missions = MissionDriver(swarm)
    swarm.elect()
    key = missions.begin('r1', 'm', 'ten_steps')
    assert missions.finish('m') is COMPLETED
    assert missions.taken(key)
    assert result(missions.events('m')) == b'[0,1,2,3,4,5,6,7,8,9]'
    assert set(missions.runs.values()) == {1} and len(missions.runs) == 10
    # Committed time advances until the mission's lease has expired.
    swarm.run_until(lambda: not len(swarm.runtime('r1').state.keyvalue.leases))
    swarm.run(1.1)
    assert len(set(swarm.digests().values())) == 1
    again = missions.begin('r1', 'm', 'ten_steps')
    assert missions.taken(again), 'the same request has its first answer'
    other = missions.ask(swarm.robots[-1], ForgetMission('m'))
    swarm.run(0.5)
    assert missions.taken(other) and missions.row('m') is None


@pytest.mark.slow
@pytest.mark.parametrize('step', range(10))
@pytest.mark.parametrize('moment', ['begun', 'done'])
def test_mission_fails_over_after_worker_crash_at_any_step(step: int, moment: str) -> None:
    """Each token takes effect once, and no completed activity runs again."""
    swarm = VirtualSwarm(missions=code, seed=step)
    missions = MissionDriver(swarm, takes_ms=200)
    swarm.elect()
    missions.begin('r2', 'm', 'ten_steps')

    def reached() -> bool:
        begun = [job for _, _, job in missions.jobs if job.attempt.activity == step + 1]
        ended = [e for e in missions.events('m') if getattr(e, 'activity', 0) == step + 1]
        return bool(begun) and (moment == 'begun' or len(ended) == 2)

    swarm.run_until(reached)
    row = missions.row('m')
    assert row is not None
    worker = row.worker
    swarm.world.crash(worker)
    assert missions.finish('m') is COMPLETED
    assert result(missions.events('m')) == b'[0,1,2,3,4,5,6,7,8,9]'
    assert len(missions.runs) == 10
    lost = [e for e in missions.events('m') if isinstance(e, ActivityLost)]
    repeated = {token for token, runs in missions.runs.items() if runs > 1}
    # An attempt that was started in the log but never ran is also reported as lost.
    assert repeated <= {f'm/1.{e.activity}' for e in lost} and len(lost) <= 1
    workers = [e.robot for e in missions.events('m') if isinstance(e, WorkerChanged)]
    # The last step may have been reported before the robot went down.
    assert workers[0] == worker and (len(workers) == 2 or step == 9)


def test_restarted_robot_resumes_its_missions_immediately() -> None:
    swarm = VirtualSwarm(1, missions=code)
    missions = MissionDriver(swarm, takes_ms=500)
    swarm.elect()
    missions.begin('r1', 'm', 'ten_steps', int(Delivery.AT_LEAST_ONCE))
    swarm.run_until(lambda: len(missions.jobs) == 3)
    swarm.world.crash('r1')
    swarm.run(0.5)
    swarm.world.start('r1')
    began_ns = swarm.world.now_ns
    swarm.run_until(lambda: len(missions.jobs) == 4)
    assert swarm.world.now_ns - began_ns < 4_000_000_000, 'its own old lease is not waited for'
    assert missions.finish('m') is COMPLETED
    assert missions.jobs[3][2].repeated and missions.jobs[3][2].token == missions.jobs[2][2].token


@pytest.mark.slow
def test_at_most_once_activity_is_not_rerun_after_crash() -> None:
    swarm = VirtualSwarm(missions=code)
    missions = MissionDriver(swarm, takes_ms=300)
    swarm.elect()
    missions.begin('r1', 'm', 'ten_steps', int(Delivery.AT_MOST_ONCE))
    swarm.run_until(lambda: len(missions.jobs) == 4)
    swarm.world.crash(missions.jobs[-1][1])
    assert missions.finish('m') is MissionStatus.FAILED
    last = missions.events('m')[-1]
    assert isinstance(last, MissionFailed) and last.kind == 'ActivityUnknownError'
    assert set(missions.runs.values()) == {1}


@pytest.mark.slow
def test_partitioned_worker_is_replaced_and_fenced() -> None:
    swarm = VirtualSwarm(missions=code)
    missions = MissionDriver(swarm, takes_ms=400)
    swarm.elect()
    missions.begin('r1', 'm', 'ten_steps')
    swarm.run_until(lambda: len(missions.jobs) == 3)
    row = missions.row('m')
    assert row is not None
    worker = row.worker
    rest = [robot for robot in swarm.robots if robot != worker]
    swarm.world.network.split([[worker], rest])
    assert missions.finish('m') is COMPLETED
    # The worker was asked to stop its activity before another robot could start it.
    stopped = [stop for robot, stop in missions.stops if robot == worker]
    assert len(stopped) <= 1
    swarm.world.network.heal()
    swarm.run(3)
    # The time in the log advances, so statuses of different moments would differ.
    assert len({swarm.runtime(robot).state.digest for robot in swarm.robots}) == 1
    assert result(missions.events('m')) == b'[0,1,2,3,4,5,6,7,8,9]'
    started = [e for e in missions.events('m') if isinstance(e, ActivityStarted)]
    assert len(started) - 10 == len(
        [e for e in missions.events('m') if isinstance(e, ActivityLost)]
    )


@pytest.mark.slow
@pytest.mark.parametrize('delivery', [Delivery.AT_MOST_ONCE, Delivery.AT_LEAST_ONCE])
def test_activity_interrupted_by_partition_is_retried_as_possible_repeat(
    delivery: Delivery,
) -> None:
    swarm = VirtualSwarm(missions=code)
    missions = MissionDriver(swarm, takes_ms=8000)
    swarm.elect()
    missions.begin('r1', 'm', 'ten_steps', int(delivery))
    swarm.run_until(lambda: bool(missions.jobs))
    [(_, worker, job)] = missions.jobs
    swarm.world.network.split([[worker], [each for each in swarm.robots if each != worker]])
    swarm.run_until(lambda: bool(missions.stops))
    # The lease expires by committed time, which is paused until a new leader is elected.
    swarm.world.network.heal()
    ended = missions.finish('m', 200)
    events = missions.events('m')
    workers = [event.robot for event in events if isinstance(event, WorkerChanged)]
    assert workers == [worker], 'its lease has ended'
    lost = [event.attempt for event in events if isinstance(event, ActivityLost)]
    assert lost == [1], 'it is no failure'
    if delivery is Delivery.AT_MOST_ONCE:
        assert ended is MissionStatus.FAILED and missions.runs[job.token] == 1
        last = events[-1]
        assert isinstance(last, MissionFailed) and last.kind == 'ActivityUnknownError'
    else:
        assert ended is COMPLETED and missions.runs[job.token] == 2
        assert missions.jobs[1][2].repeated and not missions.jobs[2][2].repeated


@pytest.mark.slow
def test_timers_never_fire_early_and_survive_worker_crash() -> None:
    swarm = VirtualSwarm(missions=code)
    missions = MissionDriver(swarm)
    swarm.elect()
    for number, robot in enumerate(swarm.robots):
        missions.begin(robot, f'm{number}', 'nap', 3)
    swarm.run(1)
    swarm.world.crash('r2')
    for number in range(3):
        assert missions.finish(f'm{number}', 20) is COMPLETED
        assert float(result(missions.events(f'm{number}'))) >= 3


def test_signals_queries_and_cancellation_reach_a_mission_from_any_robot() -> None:
    swarm = VirtualSwarm(missions=code)
    missions = MissionDriver(swarm)
    swarm.elect()
    missions.begin('r1', 'm', 'listen')
    swarm.run(1)
    for robot in swarm.robots:
        assert not missions.taken(missions.signal(robot, 'm', 'word', robot))
        swarm.run(0.3)
    assert missions.finish('m') is COMPLETED
    assert result(missions.events('m')) == b'["r1","r2","r3"]'
    late = missions.signal('r1', 'm', 'word')
    swarm.run(0.3)
    answer = swarm.response(late, MissionResponse)
    assert answer is not None and answer.reason == 'the mission has ended'
    missions.begin('r2', 'n', 'ten_steps')
    swarm.run_until(lambda: len(missions.jobs) == 3)
    swarm.run(0.3)
    answers = [missions.query(robot, 'n', 'done') for robot in swarm.robots]
    assert all(isinstance(each, list) and len(each) >= 2 for each in answers)
    assert 'there is no query' in str(missions.query('r1', 'n', 'nothing'))
    assert 'no mission' in str(missions.query('r1', 'none', 'done'))
    missions.cancel('r3', 'n', 'enough')
    assert missions.finish('n') is MissionStatus.CANCELLED
    assert missions.stops, 'what ran was asked to end'


def test_child_missions_are_spread_across_robots() -> None:
    swarm = VirtualSwarm(missions=code)
    missions = MissionDriver(swarm)
    swarm.elect()
    missions.begin('r1', 'm', 'family', 8)
    assert missions.finish('m', 30) is COMPLETED
    workers = set()
    for number in range(1, 9):
        row = missions.row(f'm/1.{number}')
        assert row is not None and row.status is COMPLETED
        workers.add(row.worker)
    assert len(workers) > 1


@pytest.mark.slow
def test_activities_run_on_requested_robot() -> None:
    swarm = VirtualSwarm(missions=code)
    missions = MissionDriver(swarm)
    swarm.elect()
    for robot in swarm.robots:
        missions.begin('r1', robot, 'anywhere', robot)
    missions.begin('r1', 'any', 'anywhere', ANY_ROBOT)
    missions.begin('r1', 'none', 'anywhere', 'r9')
    missions.begin('r1', 'missing', 'missing')
    for mission in (*swarm.robots, 'any'):
        assert missions.finish(mission) is COMPLETED
    assert {job.attempt.mission: robot for _, robot, job in missions.jobs if robot in swarm.robots}
    for robot in swarm.robots:
        assert [r for _, r, job in missions.jobs if job.attempt.mission == robot] == [robot]
    assert missions.finish('none') is MissionStatus.FAILED
    assert missions.finish('missing') is MissionStatus.FAILED
    last = missions.events('missing')[-1]
    assert isinstance(last, MissionFailed) and "has no activity 'nothing'" in last.message


@pytest.mark.slow
@pytest.mark.parametrize(('heartbeat', 'most'), [(0, 12), (0.9, 30)])
def test_frequent_heartbeats_cause_few_commits(heartbeat: float, most: int) -> None:
    """Progress reported 100 times per second causes only a few commits."""

    async def long(mission: Mission, _: Any) -> object:
        return await mission.activity('step', 7, heartbeat=heartbeat, retry=Retry(attempts_max=1))

    def only(robot: str) -> Registry:
        return Registry({'long': long}, {'step': lambda context, given: given})

    swarm = VirtualSwarm(missions=only)
    missions = MissionDriver(swarm, takes_ms=6000)
    swarm.elect()
    missions.begin('r1', 'm', 'long')
    swarm.run_until(lambda: bool(missions.jobs))
    _, robot, job = missions.jobs[0]

    def index() -> int:
        runtime = swarm.world.runtime(robot)
        assert runtime is not None
        return runtime.state.index

    before = index()
    for beat in range(500):
        swarm.world.put(robot, ActivityHeartbeat(job.attempt, b'%d' % beat))
        swarm.run(0.01)
    # The count includes commits for time and for the robot's lease.
    assert index() - before <= most + 15
    row = missions.row('m')
    assert row is not None and int(row.activities[1].beat) > 380
    swarm.run(0.5)
    assert (missions.row('m') or row).activities[1].beat == b'499', 'the newest is not left out'
    swarm.world.put(robot, ActivityHeartbeat(job.attempt, b'500'))
    assert missions.finish('m') is COMPLETED
    assert result(missions.events('m')) == b'7'


@pytest.mark.slow
def test_nondeterministic_code_halts_mission_and_fixed_code_resumes_it() -> None:
    async def right(mission: Mission, _: Any) -> object:
        await mission.activity('step', 1)
        await mission.activity('step', 2)
        return await mission.wait_signal('go')

    async def wrong(mission: Mission, _: Any) -> object:
        await mission.activity('step', 7)
        return None

    codes: dict[str, Any] = dict.fromkeys(('r1', 'r2', 'r3'), right)

    def registry(robot: str) -> Registry:
        return Registry({'job': codes[robot]}, {'step': lambda context, given: given})

    swarm = VirtualSwarm(missions=registry)
    missions = MissionDriver(swarm)
    swarm.elect()
    missions.begin('r1', 'm', 'job')
    swarm.run_until(lambda: len(missions.jobs) == 2)
    swarm.run(0.5)
    codes.update(dict.fromkeys(codes, wrong))
    for robot in swarm.robots:
        swarm.world.crash(robot)
    for robot in swarm.robots:
        swarm.world.start(robot)
    swarm.run_until(lambda: missions.status_of('m') is MissionStatus.NONDETERMINISTIC)
    swarm.run(10)
    row = missions.row('m')
    assert row is not None and row.status is MissionStatus.NONDETERMINISTIC
    assert 'test_missions.py:' in row.reason and "'step' with 7" in row.reason
    assert row.epoch == 2, 'they do not hand it on among themselves'
    assert set(missions.runs.values()) == {1}
    codes['r2'] = right
    swarm.world.crash('r2')
    swarm.world.start('r2')
    swarm.run_until(lambda: missions.status_of('m') is MissionStatus.RUNNING)
    missions.signal('r1', 'm', 'go', 'on')
    assert missions.finish('m') is COMPLETED
    assert set(missions.runs.values()) == {1}


@pytest.mark.slow
def test_only_robots_with_active_missions_keep_a_lease() -> None:
    """A waiting mission costs one lease and the time commits; a finished one costs nothing."""
    swarm = VirtualSwarm(missions=code)
    missions = MissionDriver(swarm)
    swarm.elect()
    missions.begin('r1', 'm', 'listen')
    swarm.run(10)
    row = missions.row('m')
    state = swarm.world.runtime('r1').state  # type: ignore[union-attr]
    assert row is not None
    assert [lease for lease, _, _ in state.keyvalue.leases.rows()] == [row.lease]
    for _ in range(3):
        missions.signal('r2', 'm', 'word')
    assert missions.finish('m') is COMPLETED
    swarm.run(10)
    assert not len(state.keyvalue.leases)
    index = state.index
    swarm.run(10)
    assert state.index == index, 'nothing is committed any more'


@pytest.mark.slow
def test_missions_continue_after_snapshot_catch_up() -> None:
    """A robot learns from a snapshot which missions have ended and notifies its watchers."""
    swarm = VirtualSwarm(missions=code, snapshot_entries=40, trailing_entries=5)
    missions = MissionDriver(swarm)
    swarm.elect()
    missions.begin('r1', 'm', 'ten_steps')
    missions.begin('r2', 'n', 'listen')
    swarm.run_until(lambda: len(missions.jobs) >= 4)
    away = next(robot for robot in swarm.robots if robot != swarm.leader)
    swarm.world.put(away, MissionWatchRequest(7, 'm'))
    swarm.world.network.split([[away], [r for r in swarm.robots if r != away]])
    assert missions.finish('m') is COMPLETED
    rest = next(robot for robot in swarm.robots if robot != away)
    missions.ask(rest, ForgetMission('m'))
    for number in range(60):
        missions.signal(rest, 'n', 'other', number)
    swarm.run(2)
    swarm.world.network.heal()
    swarm.run(5)
    assert missions.row('m', away) is None
    told = [output for output in swarm.outputs(away, MissionNotification) if output.key == 7]
    assert told[-1].view is None, 'it was forgotten'
    for number in range(3):
        missions.signal(away, 'n', 'word', number)
    assert missions.finish('n') is COMPLETED
    swarm.run(10)
    state = swarm.world.runtime(away).state  # type: ignore[union-attr]
    assert not len(state.keyvalue.leases)


@pytest.mark.slow
@pytest.mark.parametrize('reboots', [False, True])
def test_first_mission_received_by_snapshot_wakes_dormant_feature(reboots) -> None:
    swarm = VirtualSwarm(missions=code, snapshot_entries=10, trailing_entries=0)
    missions = MissionDriver(swarm)
    leader = swarm.elect()
    away = next(robot for robot in swarm.robots if robot != leader)
    swarm.world.network.split([[away], [r for r in swarm.robots if r != away]])
    missions.begin(leader, 'm', 'ten_steps')
    assert missions.finish('m') is COMPLETED
    swarm.run(15)
    for number in range(20):
        swarm.world.put(leader, KeyValueRequest(1_000 + number, Put('k', b''), '', SECOND))
    swarm.run(1)
    assert swarm.world.runtime(away).feature(MissionFeature).dormant
    swarm.world.network.heal()
    swarm.run(3)
    if reboots:
        swarm.world.crash(away, 'the power fails')
        swarm.world.start(away)
    assert not swarm.world.runtime(away).feature(MissionFeature).dormant


def test_robot_without_mission_code_serves_requests_but_claims_nothing() -> None:
    swarm = VirtualSwarm(missions=lambda robot: code(robot) if robot == 'r2' else Registry())
    missions = MissionDriver(swarm)
    swarm.elect()
    key = missions.begin('r1', 'm', 'ten_steps')
    assert missions.finish('m') is COMPLETED
    assert missions.taken(key)
    assert {robot for _, robot, _ in missions.jobs} == {'r2'}
    assert 'no code' in str(missions.query('r3', 'm', 'done'))
    assert missions.query('r2', 'm', 'done') == list(range(10))


def test_blocked_mission_reports_missing_code_or_robot() -> None:
    """A mission with a misspelled code name or an unknown robot reports why it is waiting."""
    swarm = VirtualSwarm(missions=code)
    missions = MissionDriver(swarm)
    swarm.elect()
    missions.begin('r1', 'misspelt', 'ten_stops')
    missions.begin('r1', 'lost', 'anywhere', 'r9')
    swarm.run(1)
    swarm.world.put('r2', MissionsRequest(1, '', '', 0, 10))
    (answer,) = swarm.outputs('r2', MissionsResponse)
    lost, misspelt = answer.missions
    assert misspelt.reason.startswith(
        "the mission waits for a robot that has the code 'ten_stops'; robot r"
    )
    assert lost.reason == "activity 'where' waits for 'r9', which swarm.yaml does not name"
    # The mission list is also paginated.
    for first in (0, 1):
        swarm.world.put('r2', MissionsRequest(2, '', '', first, 1))
        page = swarm.outputs('r2', MissionsResponse)[-1]
        assert page.missions == answer.missions[first : first + 1] and page.more is (first == 0)


async def hurried(mission: Mission, robot: Any) -> object:
    """Run two steps with `schedule_to_close`, the second on a robot that crashes."""
    done = await mission.activity('step', 1, schedule_to_close=5)
    try:
        await mission.activity('step', 2, robot=robot, schedule_to_close=5)
    except ActivityTimedOutError as error:
        return [done, str(error), mission.now()]
    return 'it came'


@pytest.mark.slow
def test_step_on_lost_robot_hits_schedule_to_close_timeout() -> None:
    def more(robot: str) -> Registry:
        registry = code(robot)
        registry.add_mission(hurried)
        return registry

    swarm = VirtualSwarm(missions=more)
    missions = MissionDriver(swarm, takes_ms=3000)
    swarm.elect()
    missions.begin('r1', 'm', 'hurried', 'r3')
    # Wait until the second step has started on r3.
    swarm.run_until(lambda: len(missions.jobs) == 2)
    swarm.world.crash('r3')
    assert missions.finish('m', 30) is COMPLETED
    assert b'ran out of schedule-to-close time, 5 s' in result(missions.events('m'))


async def waits_again(mission: Mission, robot: Any) -> object:
    """Run a step on a robot that crashes after starting it."""
    try:
        await mission.activity('step', 1, robot=robot, schedule_to_start=4)
    except ActivityTimedOutError as error:
        return error.started
    return 'it came'


@pytest.mark.slow
def test_schedule_to_start_timeout_applies_to_every_attempt() -> None:
    """A step does not wait forever for a robot that started it and then crashed."""

    def more(robot: str) -> Registry:
        registry = code(robot)
        registry.add_mission(waits_again)
        return registry

    swarm = VirtualSwarm(missions=more)
    missions = MissionDriver(swarm, takes_ms=3000)
    swarm.elect()
    swarm.run(10)
    missions.begin('r1', 'm', 'waits_again', 'r3')
    swarm.run_until(lambda: len(missions.jobs) == 1)
    swarm.world.crash('r3')
    assert missions.finish('m', 30) is COMPLETED
    assert result(missions.events('m')) == b'true', 'nobody knows how far it came'


@pytest.mark.parametrize('registry', [code, lambda robot: Registry()])
def test_mission_without_code_can_be_cancelled_and_forgotten(registry: Any) -> None:
    swarm = VirtualSwarm(missions=registry)
    missions = MissionDriver(swarm)
    swarm.elect()
    missions.begin('r1', 'misspelt', 'ten_stops')
    missions.begin('r1', 'waits', 'ten_stops')
    refused = [missions.begin('r1', *each) for each in ((' ', 'nap'), ('m ', 'nap'), ('m', 'nap '))]
    swarm.run(1)
    assert [swarm.response(key, MissionResponse).reason for key in refused] == [
        'the name is blank',
        'the name begins or ends with a space',
        'the name of the code begins or ends with a space',
    ]
    missions.cancel('r2', 'misspelt', 'a typo')
    assert missions.finish('misspelt', 10) is MissionStatus.CANCELLED
    assert missions.events('misspelt')[-1].message == 'a typo'
    missions.ask('r1', ForgetMission('misspelt'))
    swarm.run(1)
    assert missions.row('misspelt') is None
    assert missions.status_of('waits') is MissionStatus.RUNNING
