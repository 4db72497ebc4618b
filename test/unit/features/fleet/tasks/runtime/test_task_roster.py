"""Tests of retries on other robots, suspect robots, and the explanations of work."""

from __future__ import annotations

import pytest
from swarm_testing.scripted_workers import ScriptedWorkers
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.tasks.messages import (
    WorkerConditionUpdate,
    WorkerPause,
    WorkerUpdate,
)
from swarm_consensus.features.fleet.tasks.protocol import roster
from swarm_consensus.features.fleet.tasks.protocol.allocation.config import Method
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Worker
from swarm_consensus.features.fleet.tasks.protocol.itinerary import TRANSPORT
from swarm_consensus.features.fleet.tasks.protocol.operations import ReportKind
from swarm_consensus.features.fleet.tasks.settings import TaskSettings

FAILED, STOPPED = ReportKind.FAILED, ReportKind.STOPPED


def failing(count, kind=FAILED):
    return {f'r{number + 1}': kind for number in range(count)}


@pytest.mark.slow
@pytest.mark.parametrize('method', rest_in_soak(list(Method)))
def test_three_broken_robots_do_not_fail_a_task(method):
    site = ScriptedWorkers(5, failing(3), tasks=TaskSettings(method=method))
    assert site.add('t', 8) == 'DONE'
    assert site.tried == ['r1', 'r2', 'r3', 'r4']


@pytest.mark.slow
@pytest.mark.parametrize(
    ('robots', 'attempts', 'tries'),
    rest_in_soak([(2, 3, 3), (5, 2, 4), (1, 3, 3), (5, 3, 5), (3, 1, 1)], kept=2),
)
def test_impossible_tasks_fail_and_make_no_robot_suspect(robots, attempts, tries):
    site = ScriptedWorkers(robots, failing(robots))
    assert [site.add(name, 7, attempts) for name in 'ab'] == ['FAILED'] * 2
    assert len(site.tried) == 2 * tries
    site.ends = {'r1': FAILED} if robots > 1 and attempts > 1 else {}
    assert site.add('c', 3, attempts) == 'DONE'
    assert site.states() == ['idle'] * robots
    assert not site.state.roster.failures and not site.state.roster.awards


@pytest.mark.slow
@pytest.mark.parametrize('returns', [True, False])
def test_task_waits_a_limited_time_for_a_paused_robot(monkeypatch, returns):
    monkeypatch.setattr(roster, 'ABSENCE_MS', 15_000)
    site = ScriptedWorkers(2, failing(1))
    on_duty, site.says['r2'] = site.says['r2'], [WorkerPause()]
    assert site.add('t', 8) == 'OPEN'
    assert site.explain().tasks[0].text == 'r2 is paused; it has failed on r1'
    if returns:
        site.says['r2'] = on_duty
    site.work(10)
    assert site.record('t').status.name == ('DONE' if returns else 'FAILED')
    assert site.tried.count('r1') == 3


@pytest.mark.slow
@pytest.mark.parametrize('kind', rest_in_soak([FAILED, STOPPED]))
def test_suspect_survives_restarts_backs_off_and_returns_when_repaired(monkeypatch, kind):
    monkeypatch.setattr(roster, 'SUSPENSION_MS', 12_000)
    site = ScriptedWorkers(3, {'r2': kind})
    assert site.add('a', 4, x=10.0) == 'DONE'
    assert site.states() == ['idle'] * 3
    assert site.add('b', 3, x=10.0) == 'DONE'
    assert site.states() == ['idle', 'suspect', 'idle']
    copy = FleetState()
    restore_state(copy, encode_state(site.state))
    assert copy.roster.suspended('r2') and copy.image() == site.state.image()
    site.swarm.world.crash('r2')
    site.swarm.world.start('r2')
    site.work(3)
    for name, wait_s, tries in (('c', 0, 0), ('d', 6, 1), ('e', 12, 0)):
        site.work(wait_s)
        site.tried.clear()
        assert (site.add(name, 3, x=10.0), site.tried.count('r2')) == ('DONE', tries)
    site.ends.clear()
    site.work(9)
    assert 'probation' in site.explain().workers[1].reason
    assert site.add('f', 2, x=10.0) == 'DONE'
    assert site.states() == ['idle'] * 3


@pytest.mark.parametrize(('code', 'setbacks'), [('stop', 0), ('localization', 1)])
def test_hand_back_counts_against_a_robot_except_in_a_stop(code, setbacks):
    site = ScriptedWorkers(1, {'r1': None})
    site.add('t', 2)
    site.says['r1'] = [WorkerConditionUpdate(code=code), WorkerPause()]
    site.work(2)
    assert site.record('t').status.name == 'OPEN'
    assert len(site.state.roster.rows['r1'].setbacks) == setbacks


@pytest.mark.slow
def test_open_tasks_say_why_they_wait():
    site = ScriptedWorkers(3, dict.fromkeys(('r1', 'r2', 'r3')))
    site.says['r1'] = [WorkerUpdate(Worker('r1', 0, 0, capabilities=('gripper',), payload_kg=5))]
    site.says['r2'] = [WorkerUpdate(Worker('r2', 0, 0, capabilities=('arm',), range_m=50))]
    site.says['r3'] = [WorkerUpdate(Worker('r3', 0, 0, capabilities=('lift',)))]
    site.work(1)
    site.says['r3'] = [WorkerConditionUpdate(0.1, 'battery', 'low battery'), WorkerUpdate(None)]
    site.add('first', 2, capabilities=('gripper',), group='g')
    arm = {'capabilities': ('arm',)}
    table = [
        ('no_capability', {'capabilities': ('griper',)}, "the nearest name is 'gripper'"),
        ('no_capability', {'capabilities': ('arm', 'lift')}, 'no single robot has arm, lift'),
        ('payload', {'payload_kg': 9}, 'the most is 5 kg'),
        ('team_too_small', {'robots': 2, **arm}, 'only r2'),
        ('blocked', {'group': 'g', 'order': 1}, "group 'g'"),
        ('not_open', {'opens_ms': 900_000, 'capabilities': ('gripper',)}, 'it opens in'),
        ('out_of_range', {'x': 80.0, **arm}, 'r2 is 80 m away with a range of 50 m'),
        ('too_late', {'x': 40.0, 'closes_ms': 30_000, **arm}, 'r2 cannot'),
        ('unavailable', {'capabilities': ('lift',)}, 'r3 is off duty (low battery)'),
        ('busy', {'capabilities': ('gripper',)}, 'r1 is busy'),
    ]
    for number, (code, fields, text) in enumerate(table):
        site.add(f't{number}', 1, **fields)
        (found,) = site.explain(f't{number}', 'r3').tasks
        assert (found.code, text in found.text) == (code, True), found


@pytest.mark.slow
def test_award_and_hand_back_are_explained():
    # The runner-up is the best bid that the winner has heard. With this seed, r2 sends its own.
    site = ScriptedWorkers(3, dict.fromkeys(('r1', 'r2', 'r3')), seed=2)
    site.add('t', 2, x=3.0)
    (found,) = site.explain(robot='r3').tasks
    assert (found.robots, found.distance, found.runner_up) == (('r1',), 3.0, 'r2')
    assert found.bid > found.runner_up_bid > 0
    site.says = dict.fromkeys(site.says, (WorkerPause(),))
    site.says['r1'] = [WorkerConditionUpdate(0.1, 'battery', 'low battery'), WorkerPause()]
    site.work(2)
    assert site.record('t').reason == 'low battery'
    worker = site.explain(robot='r3').workers[0]
    assert (worker.state, worker.code, worker.battery) == ('paused', 'battery', 0.1)


@pytest.mark.slow
def test_silent_workers_are_known_even_after_a_restart():
    site = ScriptedWorkers(5)
    site.says |= {'r3': [WorkerPause()], 'r4': [WorkerUpdate(None)]}
    site.work(1)
    site.says |= {'r2': [], 'r3': [], 'r4': []}
    for robot in ('r3', 'r5'):
        site.swarm.world.crash(robot)
    site.swarm.world.start('r3')
    site.work(12)
    assert site.states() == ['idle', 'silent', 'silent', 'off_duty', 'silent']


@pytest.mark.slow
def test_idle_worker_proposes_no_description_for_small_changes():
    site = ScriptedWorkers(1)
    rows = []
    for step in range(12):
        condition = WorkerConditionUpdate(0.5 + 0.01 * (-1) ** step)
        site.says['r1'] = [condition, WorkerUpdate(Worker('r1', 5.0 * step, 0))]
        site.work(2)
        rows.append(site.state.roster.rows['r1'].description)
    assert rows[3].battery > 0 and len(set(rows[3:])) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ('has', 'needs', 'text'),
    [
        ((TRANSPORT,), ('transport',), 'no robot has any'),
        (('arm',), ('arm', TRANSPORT), 'no single robot has arm, a worker that takes transports'),
    ],
)
def test_explanations_do_not_name_the_internal_capability(has, needs, text):
    site = ScriptedWorkers(3, dict.fromkeys(('r1', 'r2', 'r3')))
    for robot in ('r1', 'r2', 'r3'):
        site.says[robot] = [WorkerUpdate(Worker(robot, 0, 0, capabilities=has))]
    site.work(1)
    site.add('t', 2, capabilities=needs)
    site.work(2)
    answer = site.explain('t', 'r3')
    assert text in answer.tasks[0].text
    assert TRANSPORT not in repr(answer)
