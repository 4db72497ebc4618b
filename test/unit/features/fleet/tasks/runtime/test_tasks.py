"""Tests of tasks in the runtime: awarding, stopping in time, reopening and ending."""

from __future__ import annotations

from dataclasses import replace
import itertools
import sys
from types import SimpleNamespace

import pytest
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.loop.values.events import Notice, StatusReport
from swarm_consensus.features.fleet.tasks.messages import (
    DrainRequest,
    DrainResponse,
    TaskEnded,
    TaskGo,
    TaskRenewal,
    TaskRequest,
    TaskResponse,
    TasksRequest,
    TasksResponse,
    TaskStop,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.config import Method
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker
from swarm_consensus.features.fleet.tasks.protocol.operations import AddTask, CancelTask, ReportKind
from swarm_consensus.features.fleet.tasks.protocol.record import TaskStatus
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

# The user's nodes in these tests report their position only once.
PATIENT = TaskSettings(silence_ns=3600 * SECOND)
_keys = itertools.count(1)


def ask(
    swarm: VirtualSwarm, robot: str, operation, request_id: str = '', timeout: float = 2.0
) -> int:
    key = next(_keys)
    swarm.world.put(robot, TaskRequest(key, operation, request_id, int(timeout * SECOND)))
    return key


def add(swarm: VirtualSwarm, robot: str, name: str, x: float = 0.0, **settings) -> int:
    return ask(swarm, robot, AddTask(Task(name, x, 0.0, **settings)))


def answer(swarm: VirtualSwarm, key: int) -> TaskResponse:
    (found,) = [o for _, _, o in swarm.told if isinstance(o, TaskResponse) and o.key == key]
    return found


def on_duty(swarm: VirtualSwarm, *robots: str, spread: float = 100.0) -> None:
    """Put robots on duty, in a row."""
    for robot in robots or swarm.robots:
        place = spread * swarm.robots.index(robot)
        swarm.world.put(robot, WorkerUpdate(Worker(robot, place, 0.0)))


def goes(swarm: VirtualSwarm, robot: str) -> list[str]:
    return [go.record.name for go in swarm.outputs(robot, TaskGo)]


def who_goes(swarm: VirtualSwarm, name: str) -> list[str]:
    return [r for _, r, o in swarm.told if isinstance(o, TaskGo) and o.record.name == name]


def report(
    swarm: VirtualSwarm, robot: str, name: str, kind=ReportKind.DONE, reason: str = ''
) -> None:
    go = [go for go in swarm.outputs(robot, TaskGo) if go.record.name == name][-1]
    swarm.world.put(robot, TaskEnded(name, go.record.award, kind, reason))


def stands(swarm: VirtualSwarm, robot: str, name: str) -> tuple[str, tuple[str, ...], str]:
    key = next(_keys)
    swarm.world.put(robot, TasksRequest(key, name, ended=True))
    swarm.run(0.01)
    (found,) = [o for _, _, o in swarm.told if isinstance(o, TasksResponse) and o.key == key]
    (record,) = found.records
    return record.status.name, record.holders, record.reason


@pytest.mark.slow
def test_each_task_is_awarded_to_nearest_robot_and_completed() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    keys = [add(swarm, leader, f't{n}', 100.0 * n) for n in range(3)]
    swarm.run(2.0)
    assert [answer(swarm, key).status for key in keys] == [Status.DECIDED] * 3
    assert [goes(swarm, robot) for robot in swarm.robots] == [['t0'], ['t1'], ['t2']]
    for number, robot in enumerate(swarm.robots):
        assert stands(swarm, leader, f't{number}')[:2] == ('STARTED', (robot,))
        report(swarm, robot, f't{number}', reason='all well')
    swarm.run(1.0)
    for number in range(3):
        assert stands(swarm, leader, f't{number}') == ('DONE', (), 'all well')


@pytest.mark.slow
def test_burst_of_tasks_is_completed_exactly_once_each() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    for number in range(7):
        add(swarm, swarm.robots[number % 3], f't{number}', 40.0 * number)
    done = set()
    for _ in range(30):
        swarm.run(0.5)
        for _, robot, output in tuple(swarm.told):
            if isinstance(output, TaskGo) and (robot, output.record.name) not in done:
                done.add((robot, output.record.name))
                report(swarm, robot, output.record.name)
    assert sorted(name for _, name in done) == [f't{n}' for n in range(7)]
    assert {stands(swarm, leader, f't{n}')[0] for n in range(7)} == {'DONE'}


def test_duplicate_add_request_adds_task_once() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    first = ask(swarm, leader, AddTask(Task('t', 0, 0)), 'mine')
    swarm.run(0.5)
    again = ask(swarm, swarm.robots[0], AddTask(Task('t', 0, 0)), 'mine')
    other = ask(swarm, leader, AddTask(Task('t', 0, 0)), 'other')
    swarm.run(0.5)
    assert answer(swarm, first).status is answer(swarm, again).status is Status.DECIDED
    assert answer(swarm, other).reason == 'there is a task of this name already'


@pytest.mark.slow
@pytest.mark.parametrize('how', ['killed', 'cut off'])
def test_task_of_lost_robot_is_reassigned_after_it_has_stopped(how: str) -> None:
    swarm = VirtualSwarm(5, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    lost = next(robot for robot in swarm.robots if robot != leader)
    add(swarm, leader, 't', 100.0 * swarm.robots.index(lost))
    swarm.run(1.5)
    assert who_goes(swarm, 't') == [lost]
    began_ns = swarm.world.now_ns
    if how == 'killed':
        swarm.world.crash(lost)
    else:
        swarm.world.network.split([[lost], [r for r in swarm.robots if r != lost]])
    swarm.run(9.0)
    assert len(who_goes(swarm, 't')) == 2
    times = [(at, o) for at, r, o in swarm.told if isinstance(o, (TaskGo, TaskStop))]
    (went_on_ns,) = [at for at, o in times[1:] if isinstance(o, TaskGo)]
    # Allow for the 5 s duty, two 0.5 s steps of committed time and a claim.
    assert went_on_ns - began_ns < 7 * SECOND
    if how == 'cut off':
        (stop_ns,) = [at for at, o in times if isinstance(o, TaskStop)]
        settings = TaskSettings()
        assert stop_ns + settings.stop_ns <= went_on_ns
        (stop,) = swarm.outputs(lost, TaskStop)
        assert stop.reason == 'its duty could not be renewed in time'


@pytest.mark.slow
def test_off_duty_robot_stops_before_returning_its_task() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    add(swarm, leader, 't', 0.0)
    swarm.run(1.5)
    swarm.world.put('r1', WorkerUpdate(None))
    swarm.run(1.0)
    (stop,) = swarm.outputs('r1', TaskStop)
    assert stop.reason == 'the robot goes off duty'
    assert who_goes(swarm, 't') == ['r1']
    report(swarm, 'r1', 't', ReportKind.STOPPED, 'parked')
    swarm.run(1.5)
    # The task is reassigned immediately, without waiting for the duty to expire.
    assert who_goes(swarm, 't') == ['r1', 'r2']


def handed_back(swarm: VirtualSwarm, robot: str) -> list[bool]:
    return [told.done for told in swarm.outputs(robot, DrainResponse)]


@pytest.mark.slow
def test_shutdown_hands_task_back_after_worker_has_stopped() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    add(swarm, leader, 't', 0.0)
    swarm.run(1.5)
    swarm.world.put('r1', DrainRequest())
    swarm.run(0.5)
    (stop,) = swarm.outputs('r1', TaskStop)
    assert stop.reason == 'the robot goes off duty'
    # Sending STOP does not prove that the robot has stopped.
    assert handed_back(swarm, 'r1') == [] and who_goes(swarm, 't') == ['r1']
    report(swarm, 'r1', 't', ReportKind.STOPPED, 'parked')
    # A worker update during the shutdown does not put the robot back on duty.
    on_duty(swarm, 'r1')
    swarm.run(0.3)
    assert handed_back(swarm, 'r1') == [True]
    swarm.world.crash('r1')
    swarm.run(1.5)
    assert who_goes(swarm, 't') == ['r1', 'r2']


@pytest.mark.slow
def test_task_completed_during_shutdown_is_not_repeated() -> None:
    for seed in range(8):
        swarm = VirtualSwarm(3, seed, tasks=PATIENT)
        leader = swarm.elect()
        on_duty(swarm)
        swarm.run(1.5)
        add(swarm, leader, 't', 0.0)
        swarm.run(1.5)
        swarm.world.put('r1', DrainRequest())
        report(swarm, 'r1', 't')
        swarm.run(1.0)
        assert handed_back(swarm, 'r1') == [True], f'seed {seed}'
        assert stands(swarm, leader, 't')[0] == 'DONE', f'seed {seed}'


def test_a_robot_without_tasks_shuts_down_at_once() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    swarm.world.put('r1', DrainRequest())
    swarm.run(0.02)
    assert handed_back(swarm, 'r1') == [True]
    on_duty(swarm, 'r2', 'r3')
    swarm.run(1.5)
    swarm.world.put('r2', DrainRequest())
    swarm.run(0.3)
    assert handed_back(swarm, 'r2') == [True]
    add(swarm, leader, 't', 100.0)
    swarm.run(1.5)
    assert who_goes(swarm, 't') == ['r3']


@pytest.mark.slow
@pytest.mark.parametrize('why', ['no quorum', 'no report', 'full disk'])
def test_shutdown_handback_times_out(why: str) -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    add(swarm, leader, 't', 0.0)
    swarm.run(1.5)
    if why == 'no quorum':
        swarm.world.crash('r2')
        swarm.world.crash('r3')
    elif why == 'full disk':
        swarm.world.disk('r1').full = True
    swarm.world.put('r1', DrainRequest())
    swarm.run(0.1)
    if why != 'no report':
        report(swarm, 'r1', 't', ReportKind.STOPPED)
    swarm.run(2.7)
    assert handed_back(swarm, 'r1') == []
    swarm.run(0.4)
    assert handed_back(swarm, 'r1') == [False]
    if why == 'no report':
        # The duty then expires, as for a robot that was killed.
        swarm.world.crash('r1')
        swarm.run(7.0)
        assert who_goes(swarm, 't') == ['r1', 'r2']


@pytest.mark.slow
def test_shutdown_does_not_wait_if_worker_is_unreachable() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    add(swarm, leader, 't', 0.0)
    swarm.run(1.5)
    for robot in swarm.robots:
        swarm.world.put(robot, DrainRequest(heard=False))
    swarm.run(0.02)
    assert handed_back(swarm, 'r1') == [False]
    assert len(swarm.outputs('r1', TaskStop)) == 1
    swarm.run(0.3)
    # The other robots hold no tasks that could still be running.
    assert handed_back(swarm, 'r2') == handed_back(swarm, 'r3') == [True]


@pytest.mark.slow
def test_a_cancelled_task_is_stopped_and_then_ends() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    add(swarm, leader, 't', 0.0)
    swarm.run(1.5)
    ask(swarm, leader, CancelTask('t', 'not needed'))
    swarm.run(0.5)
    assert stands(swarm, leader, 't') == ('STOPPING', ('r1',), 'not needed')
    (stop,) = swarm.outputs('r1', TaskStop)
    assert stop.reason == 'not needed'
    report(swarm, 'r1', 't', ReportKind.STOPPED)
    swarm.run(0.5)
    assert stands(swarm, leader, 't') == ('CANCELLED', (), 'not needed')


@pytest.mark.slow
def test_failed_task_is_retried_until_attempts_are_exhausted() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    ask(swarm, leader, AddTask(Task('t', 0, 0), attempts_max=2))
    swarm.run(1.5)
    # The attempts are used up only once every robot has tried.
    for _ in range(3):
        robot = who_goes(swarm, 't')[-1]
        report(swarm, robot, 't', ReportKind.FAILED, 'the door is locked')
        swarm.run(2.0)
    assert stands(swarm, leader, 't') == ('FAILED', (), 'the door is locked')


@pytest.mark.slow
def test_team_task_starts_on_all_members() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    add(swarm, leader, 't', 0.0, robots=2)
    swarm.run(2.0)
    assert sorted(who_goes(swarm, 't')) == ['r1', 'r2']
    for robot in ('r1', 'r2'):
        report(swarm, robot, 't')
    swarm.run(0.5)
    assert stands(swarm, leader, 't')[0] == 'DONE'


@pytest.mark.slow
def test_future_task_is_not_awarded_until_departure_time() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    # Another free robot would take the task while r1 is busy.
    on_duty(swarm, 'r1')
    swarm.run(1.5)
    # The task is 5 s away from r1, which moves at 1 m/s.
    asked_ns = swarm.world.now_ns
    add(swarm, leader, 'later', -5.0, opens_ms=20_000)
    swarm.run(3.0)
    # Meanwhile r1 does another task.
    add(swarm, leader, 'now', -1.0)
    swarm.run(2.0)
    assert goes(swarm, 'r1') == ['now']
    report(swarm, 'r1', 'now')
    swarm.run(20.0)
    ((at_ns, record),) = [
        (at, o.record) for at, r, o in swarm.told if isinstance(o, TaskGo) and r == 'r1'
    ][1:]
    assert record.name == 'later' and 14 * SECOND < at_ns - asked_ns < 17 * SECOND
    told = [(at, o) for at, _, o in swarm.told if isinstance(o, TaskRenewal)]
    for at_ns, going in told:
        if going.record.name == 'later':
            # The tolerance is one step of committed time.
            opens_s = (going.record.task.opens_ms - going.clock_ms) / 1000
            assert opens_s >= 20 - (at_ns - asked_ns) / SECOND - 0.6


@pytest.mark.slow
def test_awards_respect_capabilities_and_group_order() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    swarm.world.put('r1', WorkerUpdate(Worker('r1', 0.0, 0.0)))
    swarm.world.put('r2', WorkerUpdate(Worker('r2', 100.0, 0.0, capabilities=('lift',))))
    swarm.world.put('r3', WorkerUpdate(Worker('r3', 200.0, 0.0, payload_kg=5.0)))
    swarm.run(1.5)
    add(swarm, leader, 'lifted', 0.0, capabilities=('lift',), group='g', order=1)
    add(swarm, leader, 'carried', 0.0, payload_kg=4.0, group='g')
    add(swarm, leader, 'flown', 0.0, capabilities=('fly',))
    swarm.run(3.0)
    assert [goes(swarm, robot) for robot in swarm.robots] == [[], [], ['carried']]
    report(swarm, 'r3', 'carried')
    swarm.run(2.0)
    assert [goes(swarm, robot) for robot in swarm.robots] == [[], ['lifted'], ['carried']]


def test_missing_capability_is_reported_immediately_and_once() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    swarm.elect()
    add(swarm, 'r1', 'before', capabilities=('weld',))
    swarm.run(0.5)
    on_duty(swarm)
    for number in range(2):
        add(swarm, 'r1', f'task_{number}', capabilities=('weld', 'lift'), payload_kg=5.0)
        # The network may reorder requests that are under way together.
        swarm.run(0.2)
    add(swarm, 'r1', 'easy')
    swarm.run(0.5)
    told = [notice.text for notice in swarm.outputs('r2', Notice) if 'cannot do' in notice.text]
    assert told == [
        "task 'before' needs 'weld', which this robot cannot do",
        "task 'task_0' needs 'lift' and to carry 5 kg, which this robot cannot do",
    ]


@pytest.mark.slow
@pytest.mark.parametrize('method', Method)
def test_every_method_respects_deadlines_and_expires_infeasible_tasks(method: Method) -> None:
    swarm = VirtualSwarm(3, tasks=replace(PATIENT, method=method))
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    add(swarm, leader, 'near', 103.0, deadline_ms=9_000, work=2.0)
    add(swarm, leader, 'far', 5_000.0, deadline_ms=9_000)
    add(swarm, leader, 'team', 50.0, robots=2)
    add(swarm, leader, 'crowd', 50.0, robots=4)
    swarm.run(3.0)
    assert goes(swarm, 'r2') == ['near']
    report(swarm, 'r2', 'near')
    swarm.run(12.0)
    assert stands(swarm, leader, 'far') == ('EXPIRED', (), 'nobody could begin it in time')
    # The task for four robots cannot be staffed, but it does not block the three.
    assert len(who_goes(swarm, 'team')) == 2 and who_goes(swarm, 'crowd') == []


@pytest.mark.slow
@pytest.mark.parametrize('answers', [True, False], ids=['answers', 'silent'])
def test_tasks_resume_after_full_swarm_restart(answers: bool) -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    for number in range(3):
        add(swarm, leader, f't{number}', 100.0 * number)
    # Crash while only some of the tasks have been awarded.
    swarm.run(0.4)
    for robot in swarm.robots:
        swarm.world.crash(robot)
    swarm.run(0.5)
    for robot in swarm.robots:
        swarm.world.start(robot)
    before = len(swarm.told)
    swarm.elect()
    on_duty(swarm)
    # Restarted programs do not know the earlier tasks and may not respond at all.
    stops = [(r, o) for _, r, o in swarm.told[before:] if isinstance(o, TaskStop)]
    assert stops
    for robot, stop in stops if answers else ():
        swarm.world.put(robot, TaskEnded(stop.task, stop.award, ReportKind.STOPPED))
    swarm.run(4.0 if answers else 13.0)
    goes = [(r, o.record.name) for _, r, o in swarm.told[before:] if isinstance(o, TaskGo)]
    assert sorted(goes) == [('r1', 't0'), ('r2', 't1'), ('r3', 't2')]


@pytest.mark.slow
def test_task_finished_during_partition_is_not_repeated_unless_reassigned() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    swarm.elect()
    on_duty(swarm, 'r1')
    add(swarm, 'r2', 't')
    swarm.run(1.5)
    swarm.world.network.split([['r1'], ['r2', 'r3']])
    report(swarm, 'r1', 't')
    swarm.run(8.0)
    assert stands(swarm, 'r2', 't')[0] == 'OPEN'
    swarm.world.network.split([])
    swarm.run(4.0)
    assert stands(swarm, 'r2', 't')[0] == 'DONE'
    assert who_goes(swarm, 't') == ['r1']


@pytest.mark.slow
def test_a_robot_whose_disk_is_full_stops_in_time() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    full = next(robot for robot in swarm.robots if robot != leader)
    add(swarm, leader, 't', 100.0 * swarm.robots.index(full))
    swarm.run(1.5)
    assert who_goes(swarm, 't') == [full]
    swarm.world.disk(full).full = True
    swarm.run(8.0)
    assert len(swarm.outputs(full, TaskStop)) == 1
    assert len(who_goes(swarm, 't')) == 2


@pytest.mark.slow
def test_robot_with_silent_worker_loses_task_and_gets_no_new_one() -> None:
    swarm = VirtualSwarm(3, tasks=TaskSettings())
    leader = swarm.elect()
    for step in range(40):
        on_duty(swarm, *(swarm.robots if step < 8 else ('r2', 'r3')))
        swarm.run(0.5)
        if step == 4:
            add(swarm, leader, 't', 0.0)
    assert who_goes(swarm, 't') == ['r1', 'r2']
    assert len(swarm.outputs('r1', TaskStop)) == 1


@pytest.mark.slow
def test_stop_order_is_resent_to_restarted_worker() -> None:
    """STOP is resent to a restarted program; otherwise the robot would hold the task forever."""
    swarm = VirtualSwarm(3, tasks=PATIENT)
    swarm.elect()
    on_duty(swarm, 'r1')
    add(swarm, 'r1', 't')
    swarm.run(1.5)
    swarm.world.put('r1', WorkerUpdate(None))
    swarm.run(0.5)
    assert len(swarm.outputs('r1', TaskStop)) == 1
    on_duty(swarm, 'r1')
    swarm.run(0.5)
    assert len(swarm.outputs('r1', TaskStop)) == 2
    report(swarm, 'r1', 't', ReportKind.STOPPED)
    swarm.run(1.5)
    assert len(goes(swarm, 'r1')) == 2


@pytest.mark.slow
def test_go_order_is_renewed_before_it_expires() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    add(swarm, leader, 't', 0.0)
    swarm.run(1.5)
    swarm.world.network.split([['r1'], ['r2', 'r3']])
    swarm.run(8.0)
    told = [(at, o) for at, r, o in swarm.told if isinstance(o, TaskRenewal) and r == 'r1']
    assert len(told) >= 6
    (stop_ns,) = [at for at, _, o in swarm.told if isinstance(o, TaskStop)]
    # The end of validity never moves earlier, and no renewal is sent after the stop.
    ends = [at + going.valid_ns for at, going in told]
    assert ends == sorted(ends) and told[-1][0] <= stop_ns < ends[-1]
    (again_ns,) = [at for at, r, o in swarm.told if isinstance(o, TaskGo) and r != 'r1']
    assert ends[-1] <= again_ns


@pytest.mark.slow
def test_go_order_is_renewed_in_time_with_short_duty_ttl() -> None:
    short = TaskSettings(
        duty_ns=SECOND // 2, renew_ns=SECOND // 10, stop_ns=SECOND // 10, silence_ns=3600 * SECOND
    )
    swarm = VirtualSwarm(3, tasks=short)
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    add(swarm, leader, 't', 0.0)
    swarm.run(5.0)
    assert who_goes(swarm, 't') == ['r1']
    told = [(at, o.valid_ns) for at, _, o in swarm.told if isinstance(o, TaskRenewal)]
    assert len(told) > 20
    for (at, valid_ns), (next_at, _) in itertools.pairwise(told):
        assert next_at < at + valid_ns


@pytest.mark.slow
def test_longer_settle_time_delays_award() -> None:
    began = []
    for settle_ns in (0, SECOND):
        swarm = VirtualSwarm(3, tasks=TaskSettings(settle_ns=settle_ns, silence_ns=3600 * SECOND))
        leader = swarm.elect()
        on_duty(swarm)
        swarm.run(1.5)
        asked_ns = swarm.world.now_ns
        add(swarm, leader, 't', 0.0)
        swarm.run(3.0)
        (at,) = [at for at, _, o in swarm.told if isinstance(o, TaskGo)]
        began.append(at - asked_ns)
    assert began[0] < SECOND // 2 and SECOND <= began[1] < 3 * SECOND // 2


@pytest.mark.slow
def test_paging_lists_thousands_of_tasks_despite_cancellations() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    leader = swarm.elect()
    names = [f't{number:04}' for number in range(2100)]
    for start in range(0, len(names), 100):
        for name in names[start : start + 100]:
            add(swarm, leader, name)
        swarm.run(0.2)
    swarm.run(1.0)

    def page(**more) -> TasksResponse:
        key = next(_keys)
        swarm.world.put(leader, TasksRequest(key, **more))
        swarm.run(0.01)
        (found,) = [o for _, _, o in swarm.told if isinstance(o, TasksResponse) and o.key == key]
        return found

    listed: list[str] = []
    more = True
    while more:
        # Cancel one task that has already been listed and one that has not.
        for name in (names[len(listed) // 2], names[-1 - len(listed) // 4]):
            ask(swarm, leader, CancelTask(name))
        swarm.run(0.3)
        found = page(ended=True, after=listed[-1] if listed else '', count_max=5_000)
        assert len(found.records) <= 1000
        listed += [record.name for record in found.records]
        more = found.more
    assert listed == names
    few = page(prefix='t20', count_max=3)
    assert [record.name for record in few.records] == ['t2000', 't2001', 't2002'] and few.more
    # Ended tasks are listed only with `ended=True` or when requested by name.
    ended = {r.name for r in page(ended=True).records} - {r.name for r in page().records}
    assert names[0] in ended
    assert [r.status.name for r in page(name=names[0]).records] == ['CANCELLED']
    assert page(name='unknown').records == ()


def test_non_diminishing_scoring_is_reported_once_with_gains(monkeypatch) -> None:
    mine = SimpleNamespace(score=lambda robot, path: float(len(path) ** 2))
    monkeypatch.setitem(sys.modules, 'mine', mine)
    swarm = VirtualSwarm(1, tasks=TaskSettings(scoring='mine:score', silence_ns=3600 * SECOND))
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    for number in range(6):
        add(swarm, leader, f't{number}', 10.0 * number)
    swarm.run(6.0)
    warned = [o for o in swarm.outputs(leader, Notice) if 'diminish' in o.text]
    (notice,) = warned
    assert notice.warning and notice.text.startswith(
        "gains do not diminish with the scoring 'mine:score': task 't"
    )
    assert 'gains 3 after other tasks were added, but an earlier task gains 1. ' in notice.text
    assert swarm.outputs(leader, StatusReport)[-1].status.bids_bent >= 3


@pytest.mark.slow
def test_mismatched_bid_settings_are_reported_with_robot_and_setting() -> None:
    other = TaskSettings(
        silence_ns=3600 * SECOND,
        discount=0.9,
        # This setting is irrelevant when robots bid for themselves.
        bundle_max=2,
    )
    swarm = VirtualSwarm(3, tasks=PATIENT, own={'r3': {'tasks': other}})
    leader = swarm.elect()
    on_duty(swarm)
    swarm.run(6.0)
    add(swarm, leader, 't', 0.0)
    swarm.run(6.0)
    warned = {
        robot: [notice.text for notice in swarm.outputs(robot, Notice) if 'bids' in notice.text]
        for robot in swarm.robots
    }
    for robot in ('r1', 'r2'):
        (text,) = warned[robot]
        assert text.startswith(
            "'r3' bids for tasks by other settings than this robot: tasks_discount is 0.9 there "
            'and 0.999 here. Tasks'
        )
        status = swarm.outputs(robot, StatusReport)[-1].status
        assert status.task_problems == (text,)
    assert sorted(text.split(' here')[0] for text in warned['r3']) == [
        f"'{robot}' bids for tasks by other settings than this robot: tasks_discount is 0.999 "
        'there and 0.9'
        for robot in ('r1', 'r2')
    ]
    # The mismatch is only a warning: the log awards each task to one robot regardless.
    assert who_goes(swarm, 't') == ['r1']


@pytest.mark.slow
def test_settings_mismatch_clears_when_robot_returns_with_equal_settings() -> None:
    swarm = VirtualSwarm(
        3, tasks=PATIENT, own={'r3': {'tasks': TaskSettings(method=Method.GREEDY)}}
    )
    swarm.elect()
    on_duty(swarm)
    swarm.run(4.0)
    status = swarm.outputs('r1', StatusReport)[-1].status
    (problem,) = status.task_problems
    assert 'tasks_method is greedy there and cbba here. Tasks' in problem
    swarm.world.crash('r3')
    swarm.world.configure('r3', lambda config: config.having(PATIENT))
    swarm.world.start('r3')
    on_duty(swarm)
    swarm.run(8.0)
    assert swarm.outputs('r1', StatusReport)[-1].status.task_problems == ()
    texts = [notice.text for notice in swarm.outputs('r1', Notice)]
    assert texts[-1] == "'r3' now bids for tasks with the same settings as this robot"


@pytest.mark.slow
def test_idle_task_feature_adds_few_wakeups() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    swarm.elect()
    swarm.run(5.0)
    before = swarm.world.steps
    swarm.run(10.0)
    idle = swarm.world.steps - before
    on_duty(swarm)
    swarm.run(1.0)
    for robot in swarm.robots:
        swarm.world.put(robot, WorkerUpdate(None))
    swarm.run(5.0)
    before = swarm.world.steps
    swarm.run(10.0)
    assert swarm.world.steps - before < 1.5 * idle


@pytest.mark.slow
def test_idle_on_duty_robots_wake_rarely() -> None:
    swarm = VirtualSwarm(3, tasks=PATIENT)
    swarm.elect()
    on_duty(swarm)
    swarm.run(3.0)
    tick_ns, awake = swarm.world.config('r1').tick_ns, 0
    for _ in range(100):
        swarm.run(0.033)
        awake += sum(swarm.world.runtime(robot).sleep_ns() <= tick_ns for robot in swarm.robots)
    assert awake < 200
    add(swarm, 'r1', 'late', 100.0)
    swarm.run(0.5)
    assert who_goes(swarm, 'late') == ['r2']


@pytest.mark.parametrize(
    ('settings', 'text'),
    [
        ({'duty_ns': 2 * SECOND}, 'duty \\(2 s\\) must be longer'),
        ({'renew_ns': 0}, 'must be above 0 s'),
        ({'settle_ns': -1}, 'must not be negative'),
        ({'relay_ns': -1}, 'must not be negative'),
        ({'leave_ns': -1}, 'must not be negative'),
        ({'drift_percent': 60}, 'drift_percent is 60'),
        ({'duty_ns': 4000 * SECOND}, 'the maximum is one hour'),
    ],
)
def test_invalid_task_settings_are_rejected(settings, text: str) -> None:
    with pytest.raises(ValueError, match=text):
        TaskSettings(**settings)


def test_task_status_values_are_stable() -> None:
    assert [status.value for status in TaskStatus] == list(range(1, 9))


def swarm_with_busy_r2(**settings) -> VirtualSwarm:
    swarm = VirtualSwarm(2, tasks=replace(PATIENT, **settings))
    swarm.elect()
    on_duty(swarm)
    swarm.run(1.5)
    add(swarm, 'r1', 'first', 100.0, work=10.0)
    swarm.run(1.5)
    assert who_goes(swarm, 'first') == ['r2']
    return swarm


@pytest.mark.parametrize('method', Method)
def test_busy_robot_leaves_a_near_task_to_a_free_robot(method) -> None:
    swarm = swarm_with_busy_r2(method=method)
    add(swarm, 'r1', 'second', 99.0)
    swarm.run(1.5)
    assert who_goes(swarm, 'second') == ['r1']


@pytest.mark.parametrize('method', Method)
def test_busy_robot_joins_a_team(method) -> None:
    swarm = swarm_with_busy_r2(method=method)
    add(swarm, 'r1', 'lift', 0.0, robots=2)
    swarm.run(1.5)
    assert set(stands(swarm, 'r1', 'lift')[1]) == {'r1', 'r2'}
