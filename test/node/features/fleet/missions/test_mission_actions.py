"""Every goal outcome of activities that are ROS actions, with a real server over DDS."""

from __future__ import annotations

import asyncio
from collections import Counter
import sys

import pytest
from swarm_testing.action_server import BRAKE_S
from swarm_testing.mission_robots import PARAMETERS, begun, ended
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.robot_processes import SUPPORT, RobotProcesses
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.client import MissionStatus, SwarmClient

ROBOT = 'robot_1'


class Works:
    """One robot with a server for the action `work`, and helpers for its missions."""

    def __init__(self, processes):
        self.processes = processes
        # Each test has its own directory, in which the server and the steps log what they do.
        self.folder = None
        # A lease that expires during a stall would restart the activities.
        self.robots = RobotProcesses(processes, 1, {**PARAMETERS, 'mission_lease': 60.0})
        self.robots.start_all()
        self.serve()

    def serve(self):
        command = [sys.executable, '-m', 'swarm_testing.action_server', '--ros-args']
        command += ['-r', f'__ns:=/{ROBOT}']
        environment = {**self.processes.environment, 'PYTHONPATH': str(SUPPORT)}
        self.server = self.processes.start(command, 'server', environment)

    async def begin(self, client, mission, what, *, takes=0.5, times=0, retry=None, **options):
        goal = {
            'name': what,
            'mission': str(self.folder / mission),
            'timeout': takes,
            'input': str(times),
        }
        given = {'goal': goal, 'undo': {'folder': str(self.folder)}, 'options': options}
        await begun(client, mission, 'work', {**given, 'retry': retry or {}})

    async def until(self, mission, *words):
        """Wait until the server has logged exactly these words."""
        await until(lambda: self.said(mission), lambda said: said == list(words))

    def said(self, mission):
        file = self.folder / mission
        return file.read_text().split() if file.exists() else []

    @property
    def undone(self):
        """Number of missions that were compensated."""
        return len(list(self.folder.glob('effect *')))


@pytest.fixture(scope='module')
def shared_works(tmp_path_factory):
    with shared_processes(tmp_path_factory.mktemp('works')) as group:
        yield Works(group)


@pytest.fixture
def works(shared_works, tmp_path):
    """The robot and the server of this module, for a test that kills neither."""
    shared_works.folder = tmp_path
    return shared_works


@pytest.fixture
def own_works(processes, tmp_path):
    """A robot and a server that the test may kill."""
    it = Works(processes)
    it.folder = tmp_path
    return it


def kinds_of(found):
    """Count the events of a history by kind."""
    return Counter(event.kind for event in found.history)


def run(works, go):
    async def main():
        async with SwarmClient.connect(ROBOT) as client:
            await go(client)

    asyncio.run(main())
    assert works.robots[ROBOT].alive
    assert 'Traceback' not in works.robots[ROBOT].output


def test_action_result_is_returned_and_failed_goal_is_retried_then_compensated(works):
    """The action's result is returned; a failed goal is retried and then compensated."""

    async def go(client):
        await works.begin(client, 'well', 'well')
        await works.begin(client, 'rejected', 'rejected', times=2)
        await works.begin(client, 'aborted', 'aborted', times=2)
        await works.begin(client, 'hopeless', 'aborted', times=99, retry={'attempts_max': 3})
        await works.begin(client, 'final', 'aborted', times=99, retry={'final_kinds': ['Aborted']})
        for mission in ('well', 'rejected', 'aborted'):
            found = await ended(client, mission)
            report = found.missions[0]
            assert report.status is MissionStatus.COMPLETED, report
            assert report.result['begun'] and report.result['state']['reason'] == 'well'
            assert kinds_of(found)['ActivityFailed'] == (0 if mission == 'well' else 2)
        assert works.said('rejected') == ['rejected', 'rejected', 'begun', 'succeeded']
        assert works.said('aborted') == ['begun', 'aborted'] * 2 + ['begun', 'succeeded']
        for mission, attempts in (('hopeless', 3), ('final', 1)):
            report = (await ended(client, mission)).missions[0]
            assert (report.status, report.error) == (MissionStatus.FAILED, 'Aborted'), report
            assert "ended Aborted: {'status': 0" in report.reason and 'blocked' in report.reason
            assert works.said(mission) == ['begun', 'aborted'] * attempts
        assert works.undone == 2, 'and no other one'

    run(works, go)


def test_all_attempts_of_a_step_carry_the_same_token(works):
    """All attempts of a step carry the same token, and another mission gets a different one."""

    async def go(client):
        for mission in ('one', 'two'):
            goal = {'name': 'token', 'mission': str(works.folder / mission)}
            given = {'activity': 'once', 'goal': goal, 'undo': {'folder': str(works.folder)}}
            await begun(client, mission, 'work', given)
            assert (await ended(client, mission)).missions[0].status is MissionStatus.COMPLETED
        tokens = [set(works.said(mission)) - {'begun', 'succeeded'} for mission in ('one', 'two')]
        assert [len(each) for each in tokens] == [1, 1] and tokens[0] != tokens[1]
        assert works.said('one').count('begun') == 3

    run(works, go)


def test_action_without_feedback_times_out(works):
    """An action that sends no feedback for too long times out, and its goal is cancelled."""

    async def go(client):
        # The heartbeat timeout is far longer than any delay of 10 Hz feedback on a busy machine.
        await works.begin(client, 'talkative', 'well', takes=12.0, heartbeat=8.0)
        await works.begin(client, 'loud', 'loud', takes=12.0, heartbeat=8.0)
        await works.begin(
            client, 'silent', 'silent', takes=60.0, heartbeat=8.0, retry={'attempts_max': 1}
        )
        for mission in ('talkative', 'loud'):
            found = await ended(client, mission)
            assert found.missions[0].status is MissionStatus.COMPLETED, found.missions
            assert not kinds_of(found)['ActivityTimedOut']
        found = await ended(client, 'silent')
        assert found.missions[0].status is MissionStatus.FAILED
        assert found.missions[0].error == 'ActivityTimedOutError'
        assert kinds_of(found)['ActivityTimedOut'] == 1
        await works.until('silent', 'begun', 'cancelled')

    run(works, go)


def test_mission_cancellation_waits_for_the_action_to_end(works):
    """Compensation waits for the action to end; an action that succeeds anyway completes."""

    async def go(client):
        cases = {
            # Feedback counts as a heartbeat even while the action is being cancelled.
            'well': (MissionStatus.CANCELLED, ['begun', 'cancelled'], {'heartbeat': BRAKE_S - 2.0}),
            'late': (MissionStatus.COMPLETED, ['begun', 'succeeded'], {}),
            'stubborn': (MissionStatus.COMPLETED, ['begun', 'succeeded'], {}),
        }
        for what, (_, _, options) in cases.items():
            takes = 6.0 if what == 'stubborn' else 60.0
            await works.begin(client, f'cancel_{what}', what, takes=takes, **options)
            await works.until(f'cancel_{what}', 'begun')
            assert (await client.cancel_mission(f'cancel_{what}', 'enough')).done
        while True:
            # Count before reading the server's log, which records the end before it is reported.
            undone = works.undone
            if works.said('cancel_well') != ['begun']:
                break
            assert undone == 0, 'the action is still under way'
            await asyncio.sleep(0.05)
        for what, (status, said, _) in cases.items():
            found = await ended(client, f'cancel_{what}')
            assert (found.missions[0].status, works.said(f'cancel_{what}')) == (status, said), found
            kinds = [event.kind for event in found.history]
            if status is MissionStatus.CANCELLED:
                end = kinds.index('ActivityCancelled')
                assert 'ActivityTimedOut' not in kinds
                # The action is compensated only after it has ended.
                assert kinds.index('ActivityScheduled', end) > end
            else:
                assert kinds.count('ActivityCompleted') >= 1
        assert works.undone == 1

    run(works, go)


def test_invalid_action_goals_are_rejected_with_a_reason(works):
    """Invalid goals are rejected with a reason before anything runs."""

    async def go(client):
        for number, (goal, reason) in enumerate(
            (
                ([1], 'the fields of the goal, by name'),
                ({'nothing': 1}, "no field 'nothing'; there are: mission, name"),
                ({'timeout': 'long'}, "the field 'timeout'"),
            )
        ):
            given = {'goal': goal, 'undo': {'folder': str(works.folder)}}
            given['retry'] = {'attempts_max': 1}
            await begun(client, f'm{number}', 'work', given)
            report = (await ended(client, f'm{number}')).missions[0]
            assert (report.status, report.error) == (MissionStatus.FAILED, 'BadGoal')
            assert reason in report.reason

    run(works, go)


def test_activity_is_retried_after_action_server_crash_only_if_allowed(own_works):
    """After the server dies, the activity is retried only if allowed, and the retry is recorded."""

    async def go(client):
        await own_works.begin(client, 'again', 'dies', takes=1.0, times=1)
        await own_works.until('again', 'begun', 'dies')
        own_works.server.wait()
        own_works.serve()
        found = await ended(client, 'again')
        assert found.missions[0].status is MissionStatus.COMPLETED, found
        assert kinds_of(found)['ActivityLost'] == 1 and not kinds_of(found)['ActivityFailed']
        assert own_works.said('again') == ['begun', 'dies', 'begun', 'succeeded']
        await own_works.begin(client, 'once', 'dies', takes=1.0, times=1, delivery='AT_MOST_ONCE')
        await own_works.until('once', 'begun', 'dies')
        own_works.server.wait()
        own_works.serve()
        found = await ended(client, 'once')
        assert found.missions[0].status is MissionStatus.FAILED, found
        assert found.missions[0].error == 'ActivityUnknownError'
        assert own_works.said('once') == ['begun', 'dies'] and own_works.undone == 1

    run(own_works, go)


def test_a_goal_is_cancelled_at_a_stop_after_a_crash_and_at_shutdown(own_works):
    """A stop, crash or shutdown cancels the running goal before the next one starts."""
    ran = ('begun', 'cancelled')

    async def go():
        async with SwarmClient.connect(ROBOT) as client:
            await own_works.begin(
                client, 'm', 'well', takes=10 * WAIT_S, retry={'attempts_max': 20}
            )
            await own_works.until('m', 'begun')
            stop = await client.fleet.stop(timeout=0.1)
            await own_works.until('m', *ran)
            await client.fleet.release(stop.stops, timeout=30.0)
        await own_works.until('m', *ran, 'begun')
        own_works.robots.kill([ROBOT])
        own_works.robots.start(ROBOT)
        await own_works.until('m', *ran, *ran, 'begun')
        assert own_works.robots[ROBOT].interrupt() == 0
        await own_works.until('m', *ran, *ran, *ran)

    asyncio.run(go())
    assert 'Traceback' not in own_works.robots[ROBOT].output
