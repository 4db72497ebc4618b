"""Policies, wrong clocks, restores and changed files, on three robots in virtual time."""

from contextlib import closing
import sys

import pytest
from swarm_testing.scheduled_swarm import ROBOTS, ROUND, ScheduledSwarm, ids, robots_with

from swarm_consensus.core.decisions.types import Status
from swarm_consensus.core.raft.entry import Membership
from swarm_consensus.core.recovery.founding import found_generation
from swarm_consensus.core.recovery.generation import restored_generation
from swarm_consensus.core.runtime_types.config import SECOND
from swarm_consensus.core.state.replicated import ReplicatedState
from swarm_consensus.core.state.snapshots import encode_state, restore_state
from swarm_consensus.features.schedules import definition
from swarm_consensus.features.schedules.messages import ScheduleListRequest
from swarm_consensus.features.schedules.protocol import table
from swarm_consensus.features.tasks.messages import TaskRequest
from swarm_consensus.features.tasks.protocol.operations import CancelTask
from swarm_consensus.simulation.in_process import START_S

DAY_S = 86_400


def started(schedules=ROUND, **more):
    """Return a swarm at 25 s, in which the occurrence at 20 s was the first."""
    swarm = ScheduledSwarm(schedules, **more)
    swarm.until(7)
    assert swarm.change('PAUSE').status is Status.DECIDED
    swarm.until(12)
    swarm.change('RESUME')
    swarm.until(25)
    assert swarm.row().last == ids(20)[0]
    return swarm


@pytest.mark.parametrize(
    ('policy', 'begun', 'live', 'skipped'),
    [
        ('skip', (20, 50), (50,), 2),
        ('buffer_one', (20, 30), (30,), 1),
        ('cancel_other', (20, 30, 40, 50), (50,), 0),
        ('allow_all', (20, 30, 40, 50), (30, 40, 50), 0),
    ],
)
def test_overlap_policies(policy, begun, live, skipped):
    swarm = started(ROUND.replace('allow_all', policy))
    swarm.until(45)
    swarm.ask(TaskRequest, CancelTask(*ids(20)), '', SECOND)
    swarm.until(55)
    assert (swarm.tasks(), swarm.row().skipped) == (ids(*begun), skipped)
    assert list(swarm.state().tasks.live) == ids(*live)


def test_cancel_other_waits_for_the_end_of_the_mission():
    swarm = started("round: {every: 10 s, mission: m, input: '[1, 2]', overlap: cancel_other}")
    swarm.until(45)
    (mission,) = swarm.state().missions.rows()
    assert mission.cancel_asked and mission.history[0].event.input == b'[1,2]'
    assert (swarm.row().buffered, swarm.row().skipped) == (*ids(40), 1)


def test_a_robot_with_the_code_runs_each_mission():
    async def double(mission, number):
        return 2 * number

    robots = robots_with("round: {every: 10 s, mission: double, input: '21'}")
    robots[2].missions.add_mission(double, 'double')
    swarm = ScheduledSwarm(robots=robots)
    swarm.until(39)
    ends = {x.mission: x.history[-1].event.result for x in swarm.state().missions.rows()}
    assert ends == dict.fromkeys(ids(10, 20, 30), b'42')


def test_pause_trigger_and_resume():
    swarm = started()
    swarm.change('PAUSE')
    swarm.restart()
    swarm.until(45)
    first, retry = (swarm.change('TRIGGER', 'once').outcome.started for _ in range(2))
    assert first == retry and not swarm.ask(ScheduleListRequest).schedules[0].upcoming
    swarm.change('RESUME')
    swarm.until(55)
    assert swarm.tasks() == [*ids(20), first, *ids(50)]
    (listed,) = swarm.ask(ScheduleListRequest).schedules
    assert [each - START_S for each in listed.upcoming] == [60, 70, 80]


def test_refusals():
    swarm = started(ROUND.replace('allow_all', 'skip'))
    assert 'overlap policy' in swarm.change('TRIGGER').reason
    assert 'swarm.yaml defines' in swarm.change('DELETE').reason
    assert 'no such schedule' in swarm.change('PAUSE', name='other').reason
    assert 'exists' in swarm.change(table.DefineSchedule('round', swarm.row().spec)).reason
    stale = table.UpdateSchedule('round', table.ScheduleAction.OCCUR, swarm.row().revision - 1, 1)
    assert swarm.change(stale).outcome.status is table.ScheduleStatus.STALE


def test_a_refused_task_is_reported_until_one_begins(monkeypatch):
    swarm = started()
    with monkeypatch.context() as patch:
        patch.setattr('swarm_consensus.features.tasks.protocol.book.TASKS_MAX', 1)
        swarm.until(35)
        assert 'was refused' in swarm.change('TRIGGER').reason
    assert 'FULL' in swarm.findings()['schedule-failed'] and swarm.row().failed == 2
    swarm.until(45)
    assert swarm.tasks() == ids(20, 40) and not swarm.findings()


def test_downtime_is_caught_up_within_the_window():
    swarm = started(ROUND.replace('}', ', catch_up: 30 s}'))
    swarm.restart(down_s=77)
    swarm.until(115)
    assert (swarm.tasks(), swarm.row().missed) == (ids(20, 80, 90, 100, 110), 1)


@pytest.mark.parametrize('error_s', [-2 * START_S, -DAY_S, -45, 45, DAY_S, 1e15])
@pytest.mark.parametrize('leads', [True, False])
def test_one_wrong_clock_changes_nothing(error_s, leads):
    swarm = started()
    wrong = next(x for x in ROBOTS if (x == swarm.leader) == leads)
    swarm.clock_errors_s[wrong] = error_s
    swarm.until(39)
    assert swarm.tasks() == ids(20, 30)
    swarm.restart()
    swarm.until(55)
    assert swarm.tasks() == ids(20, 30, 40, 50)


def test_without_a_majority_of_clocks_the_agreed_time_runs_on_until_a_restart():
    swarm = started()
    first, second = (x for x in ROBOTS if x != swarm.leader)
    swarm.clock_errors_s |= {swarm.leader: DAY_S, first: -DAY_S}
    swarm.until(65)
    assert swarm.tasks() == ids(20, 30, 40, 50, 60)
    assert 'last agreed time' in swarm.findings(second)['schedule-clock']
    swarm.restart()
    swarm.until(105)
    assert len(swarm.tasks()) == 5 and 'schedules wait' in swarm.findings()['schedule-clock']
    del swarm.clock_errors_s[first]
    swarm.until(115)
    assert swarm.tasks() == ids(*range(20, 120, 10)) and not swarm.findings()


def test_clocks_that_all_go_back_repeat_nothing():
    swarm = started()
    swarm.clock_errors_s = dict.fromkeys(ROBOTS, -DAY_S)
    swarm.until(65)
    assert swarm.tasks() == ids(20) and 'went back' in swarm.findings()['schedule-clock']
    swarm.clock_errors_s = {}
    swarm.until(75)
    assert swarm.tasks() == ids(*range(20, 80, 10))


def test_clocks_that_all_jump_ahead_begin_only_the_window_and_resume_turns_back():
    swarm = started(ROUND.replace('}', ', catch_up: 10 s}'))
    swarm.clock_errors_s = dict.fromkeys(ROBOTS, DAY_S)
    swarm.until(35)
    swarm.clock_errors_s = {}
    swarm.until(42)
    swarm.change('PAUSE')
    swarm.change('RESUME')
    swarm.until(55)
    assert swarm.tasks() == ids(20, DAY_S + 20, DAY_S + 30, 50)


def test_a_restore_does_not_repeat_what_began_after_the_backup():
    swarm = started()
    backup = encode_state(swarm.state())
    swarm.until(41)
    assert swarm.tasks() == ids(20, 30, 40)
    for name in ROBOTS:
        swarm.crash(name)
        swarm.world.replace_disk(name, clock_ms=100)
        restore_state(state := ReplicatedState(), backup)
        with closing(swarm.world.disk(name).open()) as storage:
            found_generation(storage, state, restored_generation(b'a'), Membership(ROBOTS))
    swarm.restart()
    swarm.until(65)
    assert swarm.tasks() == ids(20, 50, 60)


def test_a_changed_file_counts_once_most_voters_have_it():
    swarm = started()
    swarm.change('PAUSE')
    for text, every_ms in ((ROUND.replace('10 s', '7 s'), [7000]), ('', [])):
        before = [x.spec.every_ms for x in swarm.state().of(table.ScheduleTable).rows.values()]
        for robot, expected in zip(robots_with(text), (before, None, every_ms), strict=True):
            swarm.crash(name := robot.config.robot)
            swarm.world._hosts[name].config = robot.config
            swarm.world.start(name)
            swarm.run(8)
            rows = swarm.state().of(table.ScheduleTable).rows.values()
            assert expected in (None, [x.spec.every_ms for x in rows])
            assert all(x.phase is table.SchedulePhase.PAUSED for x in rows)


def test_replicas_need_no_cron_library(monkeypatch):
    swarm = ScheduledSwarm("round: {cron: '1 7 * * *', time_zone: Europe/Berlin, at: '1, 2'}")
    swarm.until(55)
    follower = next(x for x in ROBOTS if x != swarm.leader)
    swarm.crash(follower)
    swarm.until(65)
    monkeypatch.setitem(sys.modules, 'croniter', None)
    definition._next_cron.cache_clear()
    swarm.world.start(follower)
    swarm.until(70)
    assert list(swarm.state(follower).tasks.live) == ids(60)
    assert 'needs croniter' in swarm.findings(follower)['schedule-failed']


def test_schedules_wait_for_their_format():
    swarm = ScheduledSwarm(robots=[*robots_with(ROUND)[:2], robots_with('', 'format_max: 21')[2]])
    swarm.until(40)
    assert not swarm.tasks() and 'format 22' in swarm.change('PAUSE').reason
    assert 'format 22' in swarm.findings('robot_1')['schedules-inactive']
