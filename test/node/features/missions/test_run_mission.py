"""Running and awaiting missions through the client, with real robots over DDS."""

from __future__ import annotations

import asyncio
from itertools import pairwise

import pytest
from swarm_testing.mission_code import STEPS, mark_seen
from swarm_testing.mission_robots import PARAMETERS, ended
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.client import (
    MissionResultStatus,
    MissionStatus,
    NoAnswerError,
    Status,
    SwarmClient,
)
from swarm_consensus.core.client.calls import LastingGoalCall

pytestmark = pytest.mark.usefixtures('each_path')


@pytest.fixture
def swarm(processes):
    robots = RobotProcesses(processes, 3, PARAMETERS)
    robots.start_all()
    return robots


async def ran(client, *arguments, **more):
    """Run a mission, retrying while there is no leader."""
    while True:
        run = await asyncio.wait_for(client.run_mission(*arguments, **more), WAIT_S)
        if run.status is not Status.NO_QUORUM:
            return run


async def when(condition):
    """Wait until `condition` holds."""
    async with asyncio.timeout(WAIT_S):
        while not condition():
            await asyncio.sleep(0.05)


def test_run_mission_reports_progress_and_returns_the_result(swarm, tmp_path):
    """A mission reports every step, returns its result, and is not run again once ended."""
    goal = {'folder': str(tmp_path), 'takes': 0.05, 'paced': True}
    told = []

    def on_progress(report):
        told.append(report)
        mark_seen(tmp_path, report)

    async def go():
        async with SwarmClient.connect(swarm.names[0]) as client:
            run = await ran(client, 'm', 'ten_steps', goal, on_progress=on_progress)
            assert run.completed and run.mission.result == list(range(STEPS)), run
            assert run.raise_for_status() is run
            assert run.result is MissionResultStatus.DONE
            again = await ran(client, 'm', 'ten_steps', goal)
            assert again.mission == run.mission, 'it is the same mission'
            assert again.result is MissionResultStatus.EXISTS
            other = await ran(client, 'm', 'again', goal)
            assert (other.status, other.begun, other.mission) == (Status.REFUSED, False, None)
            assert "'m' already exists with the code 'ten_steps'" in other.reason
            assert other.result is MissionResultStatus.EXISTS
            with pytest.raises(NoAnswerError, match='already exists with the code'):
                other.raise_for_status()
            broken = await ran(client, 'broken', 'ten_steps', {})
            assert broken.status is Status.DECIDED and not broken.completed, 'it has ended'
            assert (broken.mission.status, broken.mission.error) == (
                MissionStatus.FAILED,
                'KeyError',
            )

    asyncio.run(go())
    lengths = [each.history_length for each in told]
    assert lengths == sorted(lengths) and len(set(lengths)) >= STEPS, lengths
    assert any('step, attempt 1' in way for each in told for way in each.under_way)


def test_cancelling_the_call_cancels_the_mission_but_a_timeout_does_not(swarm, tmp_path):
    """A timeout or a closed client does not cancel the mission, but cancelling the call does."""
    goal = {'folder': str(tmp_path), 'takes': 0.05}
    robot = swarm.names[0]

    async def go():
        async with SwarmClient.connect(robot) as client:
            early = []
            run = await ran(client, 'm', 'again', goal, timeout=3.0, on_progress=early.append)
            assert run.status is Status.UNKNOWN and 'within 3 s' in run.reason, run
            assert all(one != other for one, other in pairwise(early)), 'a repeat is no change'
            told = []
            waiting = asyncio.create_task(
                client.run_mission('m', 'again', goal, on_progress=told.append)
            )
            await when(lambda: told)
        with pytest.raises(Exception, match='closed'):
            await waiting
        async with SwarmClient.connect(robot) as client:
            await asyncio.sleep(1.0)
            report = (await client.mission('m')).missions[0]
            assert report.status is MissionStatus.RUNNING and not report.cancel_requested
            told.clear()
            waiting = asyncio.create_task(
                client.run_mission('m', 'again', goal, on_progress=told.append)
            )
            await when(lambda: told)
            waiting.cancel()
            found = await ended(client, 'm')
            assert found.missions[0].status is MissionStatus.CANCELLED
            assert 'run_mission was cancelled' in found.missions[0].reason
            # With `cancel_mission`, the call waits until compensation has finished.
            waiting = asyncio.create_task(client.run_mission('n', 'again', goal))
            while not (await client.mission('n')).missions:
                await asyncio.sleep(0.1)
            assert (await client.cancel_mission('n', 'enough')).done
            run = await asyncio.wait_for(waiting, WAIT_S)
            assert run.status is Status.DECIDED and not run.completed
            assert (run.mission.status, run.mission.reason) == (MissionStatus.CANCELLED, 'enough')

    asyncio.run(go())


def test_cancelled_call_cancels_the_mission_if_the_acceptance_is_lost(swarm, tmp_path, monkeypatch):
    lost = []
    monkeypatch.setattr(LastingGoalCall, '_accepted', lambda _, sent: lost.append(sent))

    async def go():
        async with SwarmClient.connect(swarm.names[0]) as client:
            goal = {'folder': str(tmp_path), 'takes': 0.05}
            waiting = asyncio.create_task(
                client.run_mission('m', 'again', goal, begin_timeout=WAIT_S)
            )
            await when(lambda: lost)
            waiting.cancel()
            assert (await ended(client, 'm')).missions[0].status is MissionStatus.CANCELLED

    asyncio.run(go())


def test_run_mission_survives_a_restart_of_the_connected_robot(swarm, tmp_path):
    """The mission continues on another robot, and the call still receives its result."""
    goal = {'folder': str(tmp_path), 'takes': 0.05}
    robot, other = swarm.names[:2]
    told = []

    async def go():
        async with SwarmClient.connect(robot) as client, SwarmClient.connect(other) as second:
            run = await ran(client, 'm', 'again', goal, timeout=2.0)
            assert run.begun or run.status is Status.UNKNOWN
            waiting = asyncio.create_task(
                client.run_mission('m', 'again', goal, on_progress=told.append)
            )
            await when(lambda: told)
            swarm[robot].kill()
            await asyncio.sleep(0.5)
            swarm.start(robot)
            change = await second.signal_mission('m', 'go', 7, timeout=WAIT_S)
            assert change.done, change
            run = await asyncio.wait_for(waiting, WAIT_S)
            assert run.completed and run.mission.result == 7, run

    asyncio.run(go())


def test_guest_robot_refuses_mission_requests(processes, tmp_path):
    """A guest has the same mission code as the other robots, but refuses requests immediately."""
    robots = RobotProcesses(processes, 1, {**PARAMETERS, 'membership': 'open'})
    robots.start_all()
    robots.start('scout')

    async def go():
        async with SwarmClient.connect('scout') as guest, SwarmClient.connect('robot_1') as client:
            goal = {'folder': str(tmp_path), 'takes': 0.05}
            run = await ran(client, 'm', 'ten_steps', goal)
            assert run.completed and run.mission.worker == 'robot_1', run
            answers = [
                await guest.run_mission('n', 'ten_steps', goal),
                await guest.begin_mission('n', 'ten_steps', goal),
                await guest.cancel_mission('m'),
                await guest.missions(),
                await guest.mission('m'),
                await guest.put('k', b'v'),
                await guest.tasks.add('t', 0.0, 0.0),
            ]
            for answer in answers:
                assert answer.status is Status.REFUSED, answer
                assert 'is a guest of swarm' in answer.reason, answer
            query = await guest.query_mission('m', 'done')
            assert 'is a guest of swarm' in query.reason
            assert [each.mission for each in (await client.missions()).missions] == ['m']

    asyncio.run(go())
    assert 'runs no missions and no activities' in robots['scout'].output
