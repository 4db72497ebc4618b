"""Policies, wrong clocks, restores and changed files, on three robots in virtual time."""

from contextlib import closing
import sys

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.schedule_driver import ROBOTS, ROUND, ScheduleDriver, ids, robots_with
from swarm_testing.seeds import rest_in_soak

from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.core.log.founding import found_generation
from swarm_consensus.core.log.raft.entry import Membership
from swarm_consensus.core.log.state.snapshots import encode_state, restore_state
from swarm_consensus.core.storage.generation import restored_generation
from swarm_consensus.features.fleet.fleet_state.state import FleetState
from swarm_consensus.features.fleet.missions.messages import MissionRequest, MissionResponse
from swarm_consensus.features.fleet.missions.protocol.events import TimerStarted
from swarm_consensus.features.fleet.missions.protocol.operations import AppendCommands
from swarm_consensus.features.fleet.schedules import definition
from swarm_consensus.features.fleet.schedules.messages import (
    ScheduleListRequest,
    ScheduleListResponse,
)
from swarm_consensus.features.fleet.schedules.protocol import table
from swarm_consensus.features.fleet.site.settings import SiteSettings
from swarm_consensus.features.fleet.tasks.messages import TaskRequest, TaskResponse
from swarm_consensus.features.fleet.tasks.protocol.operations import CancelTask
from swarm_consensus.simulation.in_process import START_S

DAY_S = 86_400


def started(schedules=ROUND, **more):
    """Return a swarm at 25 s, in which the occurrence at 20 s was the first."""
    driver = ScheduleDriver(schedules, **more)
    driver.swarm.run_to(7)
    assert driver.change('PAUSE').status is Status.DECIDED
    driver.swarm.run_to(12)
    driver.change('RESUME')
    driver.swarm.run_to(25)
    assert driver.row().last == ids(20)[0]
    return driver


@pytest.mark.slow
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
    driver = started(ROUND.replace('allow_all', policy))
    driver.swarm.run_to(45)
    driver.ask(TaskRequest, TaskResponse, CancelTask(*ids(20)), '', SECOND)
    driver.swarm.run_to(55)
    assert (driver.tasks(), driver.row().skipped) == (ids(*begun), skipped)
    assert list(driver.state().tasks.live) == ids(*live)


@pytest.mark.slow
def test_cancel_other_waits_for_the_end_of_the_mission():
    driver = started("round: {every: 10 s, mission: m, input: '[1, 2]', overlap: cancel_other}")
    # Once a mission has issued a command, only its code can end it.
    sleep = AppendCommands(*ids(20), 0, 0, 1, (TimerStarted(1, 1000 * DAY_S),))
    driver.ask(MissionRequest, MissionResponse, sleep, '', SECOND)
    driver.swarm.run_to(45)
    (mission,) = driver.state().missions.rows()
    assert mission.cancel_asked and mission.history[0].event.input == b'[1,2]'
    assert (driver.row().buffered, driver.row().skipped) == (*ids(40), 1)


def test_new_schedule_needs_a_visible_name_and_warns_of_an_unknown_mission():
    driver = ScheduleDriver('')
    settings = definition.settings_from_json('{"every": "1 h", "mission": "inspekt"}')
    spec = definition.spec_of('round', settings, SiteSettings())
    for name in (' ', 'round '):
        response = driver.change(table.DefineSchedule(name, spec))
        assert response.status is Status.REFUSED and response.reason.startswith('the name ')
    response = driver.change(table.DefineSchedule('round', spec))
    assert response.status is Status.DECIDED and "has the code 'inspekt'" in response.reason


@pytest.mark.slow
def test_a_robot_with_the_code_runs_each_mission():
    async def double(mission, number):
        return 2 * number

    robots = robots_with("round: {every: 10 s, mission: double, input: '21'}")
    robots[2].missions.add_mission(double, 'double')
    driver = ScheduleDriver(robots=robots)
    driver.swarm.run_to(39)
    ends = {x.mission: x.history[-1].event.result for x in driver.state().missions.rows()}
    assert ends == dict.fromkeys(ids(10, 20, 30), b'42')


@pytest.mark.slow
def test_pause_trigger_and_resume():
    driver = started()
    driver.change('PAUSE')
    driver.restart()
    driver.swarm.run_to(45)
    first, retry = (driver.change('TRIGGER', 'once').outcome.started for _ in range(2))
    assert (
        first == retry
        and not driver.ask(ScheduleListRequest, ScheduleListResponse).schedules[0].upcoming
    )
    driver.change('RESUME')
    driver.swarm.run_to(55)
    assert driver.tasks() == [*ids(20), first, *ids(50)]
    (listed,) = driver.ask(ScheduleListRequest, ScheduleListResponse).schedules
    assert [each - START_S for each in listed.upcoming] == [60, 70, 80]


def test_refusals():
    driver = started(ROUND.replace('allow_all', 'skip'))
    assert 'overlap policy' in driver.change('TRIGGER').reason
    assert 'swarm.yaml defines' in driver.change('DELETE').reason
    assert 'no such schedule' in driver.change('PAUSE', name='other').reason
    assert 'exists' in driver.change(table.DefineSchedule('round', driver.row().spec)).reason
    stale = table.UpdateSchedule('round', table.ScheduleAction.OCCUR, driver.row().revision - 1, 1)
    assert driver.change(stale).outcome.status is table.ScheduleStatus.STALE


@pytest.mark.slow
@produces('schedule-failed')
def test_a_refused_task_is_reported_until_one_begins(monkeypatch):
    driver = started()
    with monkeypatch.context() as patch:
        patch.setattr('swarm_consensus.features.fleet.tasks.protocol.book.TASKS_MAX', 1)
        driver.swarm.run_to(35)
        assert 'was refused' in driver.change('TRIGGER').reason
    assert 'FULL' in driver.findings()['schedule-failed'] and driver.row().failed == 2
    driver.swarm.run_to(45)
    assert driver.tasks() == ids(20, 40) and not driver.findings()


@pytest.mark.slow
def test_downtime_is_caught_up_within_the_window():
    driver = started(ROUND.replace('}', ', catch_up: 30 s}'))
    driver.restart(down_s=77)
    driver.swarm.run_to(115)
    assert (driver.tasks(), driver.row().missed) == (ids(20, 80, 90, 100, 110), 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    'error_s', rest_in_soak([-45, 45, -2 * START_S, -DAY_S, DAY_S, 1e15], kept=2)
)
@pytest.mark.parametrize('leads', rest_in_soak([True, False]))
def test_one_wrong_clock_changes_nothing(error_s, leads):
    driver = started()
    wrong = next(x for x in ROBOTS if (x == driver.simulation.leader) == leads)
    driver.simulation.clock_errors_s[wrong] = error_s
    driver.swarm.run_to(39)
    assert driver.tasks() == ids(20, 30)
    driver.restart()
    driver.swarm.run_to(55)
    assert driver.tasks() == ids(20, 30, 40, 50)


@pytest.mark.slow
def test_without_a_majority_of_clocks_the_agreed_time_runs_on_until_a_restart():
    driver = started()
    first, second = (x for x in ROBOTS if x != driver.simulation.leader)
    driver.simulation.clock_errors_s |= {driver.simulation.leader: DAY_S, first: -DAY_S}
    driver.swarm.run_to(65)
    assert driver.tasks() == ids(20, 30, 40, 50, 60)
    assert 'last agreed time' in driver.findings(second)['schedule-clock']
    driver.restart()
    driver.swarm.run_to(105)
    assert len(driver.tasks()) == 5 and 'schedules wait' in driver.findings()['schedule-clock']
    del driver.simulation.clock_errors_s[first]
    driver.swarm.run_to(115)
    assert driver.tasks() == ids(*range(20, 120, 10)) and not driver.findings()


@pytest.mark.slow
@produces('schedule-clock')
def test_clocks_that_all_go_back_repeat_nothing():
    driver = started()
    driver.simulation.clock_errors_s = dict.fromkeys(ROBOTS, -DAY_S)
    driver.swarm.run_to(65)
    assert driver.tasks() == ids(20) and 'went back' in driver.findings()['schedule-clock']
    driver.simulation.clock_errors_s = {}
    driver.swarm.run_to(75)
    assert driver.tasks() == ids(*range(20, 80, 10))


@pytest.mark.slow
def test_clocks_that_all_jump_ahead_begin_only_the_window_and_resume_turns_back():
    driver = started(ROUND.replace('}', ', catch_up: 10 s}'))
    driver.simulation.clock_errors_s = dict.fromkeys(ROBOTS, DAY_S)
    driver.swarm.run_to(35)
    driver.simulation.clock_errors_s = {}
    driver.swarm.run_to(42)
    driver.change('PAUSE')
    driver.change('RESUME')
    driver.swarm.run_to(55)
    assert driver.tasks() == ids(20, DAY_S + 20, DAY_S + 30, 50)


@pytest.mark.slow
def test_a_restore_does_not_repeat_what_began_after_the_backup():
    driver = started()
    backup = encode_state(driver.state())
    driver.swarm.run_to(41)
    assert driver.tasks() == ids(20, 30, 40)
    for name in ROBOTS:
        driver.simulation.crash(name)
        driver.swarm.world.replace_disk(name, clock_ms=100)
        restore_state(state := FleetState(), backup)
        with closing(driver.swarm.world.disk(name).open()) as storage:
            found_generation(storage, state, restored_generation(b'a'), Membership(ROBOTS))
    driver.restart()
    driver.swarm.run_to(65)
    assert driver.tasks() == ids(20, 50, 60)


@pytest.mark.slow
def test_a_changed_file_counts_once_most_voters_have_it():
    driver = started()
    driver.change('PAUSE')
    for text, every_ms in ((ROUND.replace('10 s', '7 s'), [7000]), ('', [])):
        before = [x.spec.every_ms for x in driver.state().of(table.ScheduleTable).rows.values()]
        for robot, expected in zip(robots_with(text), (before, None, every_ms), strict=True):
            driver.simulation.crash(name := robot.config.robot)
            driver.swarm.world._hosts[name].config = robot.config
            driver.swarm.world.start(name)
            driver.swarm.run(8)
            rows = driver.state().of(table.ScheduleTable).rows.values()
            assert expected in (None, [x.spec.every_ms for x in rows])
            assert all(x.phase is table.SchedulePhase.PAUSED for x in rows)


@pytest.mark.slow
def test_replicas_need_no_cron_library(monkeypatch):
    driver = ScheduleDriver("round: {cron: '1 7 * * *', time_zone: Europe/Berlin, at: '1, 2'}")
    driver.swarm.run_to(55)
    follower = next(x for x in ROBOTS if x != driver.simulation.leader)
    driver.simulation.crash(follower)
    driver.swarm.run_to(65)
    monkeypatch.setitem(sys.modules, 'croniter', None)
    definition._next_cron.cache_clear()
    driver.swarm.world.start(follower)
    driver.swarm.run_to(70)
    assert list(driver.state(follower).tasks.live) == ids(60)
    assert 'needs croniter' in driver.findings(follower)['schedule-failed']


@pytest.mark.slow
@produces('schedules-inactive')
def test_robot_reports_schedules_that_only_its_own_file_has():
    driver = ScheduleDriver(robots=[robots_with(ROUND)[0], *robots_with('')[1:]])
    driver.swarm.run_to(40)
    assert not driver.tasks() and 'schedules-inactive' not in driver.findings('robot_2')
    assert 'not in force' in driver.findings('robot_1')['schedules-inactive']
