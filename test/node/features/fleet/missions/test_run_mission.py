"""Calls of `run_mission` that are cancelled, lose their robot, or reach a guest."""

from __future__ import annotations

import asyncio
from itertools import pairwise

import pytest
from swarm_testing.mission_robots import PARAMETERS, ended
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.client import MissionStatus, Status, SwarmClient
from swarm_consensus.core.client.calls import LastingGoalCall


@pytest.fixture(scope='module')
def swarm(tmp_path_factory):
    """Three robots that admit guests. A test that kills one starts it again."""
    with shared_processes(tmp_path_factory.mktemp('missions')) as group:
        robots = RobotProcesses(group, 3, {**PARAMETERS, 'membership': 'open'})
        robots.start_all()
        yield robots


async def ran(client, *arguments, **more):
    """Run a mission, retrying while there is no leader."""
    while True:
        run = await asyncio.wait_for(client.run_mission(*arguments, **more), WAIT_S)
        if run.status is not Status.NO_QUORUM:
            return run


@pytest.mark.soak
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
            await until(lambda: told)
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
            await until(lambda: told)
            waiting.cancel()
            found = await ended(client, 'm')
            assert found.missions[0].status is MissionStatus.CANCELLED
            assert 'run_mission was cancelled' in found.missions[0].reason
            # With `cancel_mission`, the call waits until compensation has finished.
            waiting = asyncio.create_task(client.run_mission('n', 'again', goal))
            while not await client.mission('n'):
                await asyncio.sleep(0.1)
            assert (await client.cancel_mission('n', 'enough')).done
            run = await asyncio.wait_for(waiting, WAIT_S)
            assert run.status is Status.DECIDED and not run.completed
            assert (run.mission.status, run.mission.reason) == (MissionStatus.CANCELLED, 'enough')

    asyncio.run(go())


def test_cancelled_call_cancels_the_mission_if_the_acceptance_is_lost(swarm, tmp_path, monkeypatch):
    lost = []
    monkeypatch.setattr(LastingGoalCall, '_on_goal_response', lambda _, sent: lost.append(sent))

    async def go():
        async with SwarmClient.connect(swarm.names[0]) as client:
            goal = {'folder': str(tmp_path), 'takes': 0.05}
            waiting = asyncio.create_task(
                client.run_mission('unconfirmed', 'again', goal, begin_timeout=WAIT_S)
            )
            await until(lambda: lost)
            waiting.cancel()
            assert (await ended(client, 'unconfirmed')).missions[
                0
            ].status is MissionStatus.CANCELLED

    asyncio.run(go())


def test_run_mission_survives_a_restart_of_the_connected_robot(swarm, tmp_path):
    """The mission continues on another robot, and the call still receives its result."""
    goal = {'folder': str(tmp_path), 'takes': 0.05}
    robot, other = swarm.names[:2]
    told = []

    async def go():
        async with SwarmClient.connect(robot) as client, SwarmClient.connect(other) as second:
            run = await ran(client, 'restarted', 'again', goal, timeout=2.0)
            assert run.begun or run.status is Status.UNKNOWN
            waiting = asyncio.create_task(
                client.run_mission('restarted', 'again', goal, on_progress=told.append)
            )
            await until(lambda: told)
            swarm[robot].kill()
            await asyncio.sleep(0.5)
            swarm.start(robot)
            change = await second.signal_mission('restarted', 'go', 7, timeout=WAIT_S)
            assert change.done, change
            run = await asyncio.wait_for(waiting, WAIT_S)
            assert run.completed and run.mission.result == 7, run

    asyncio.run(go())


def test_guest_robot_refuses_mission_requests(swarm, tmp_path):
    """A guest has the same mission code as the other robots, but refuses requests immediately."""
    scout = swarm.start('scout')

    async def go():
        async with SwarmClient.connect('scout') as guest, SwarmClient.connect('robot_1') as client:
            goal = {'folder': str(tmp_path), 'takes': 0.05}
            run = await ran(client, 'guest/member', 'ten_steps', goal)
            assert run.completed and run.mission.worker in swarm.names, run
            answers = [
                await guest.run_mission('guest/own', 'ten_steps', goal),
                await guest.begin_mission('guest/own', 'ten_steps', goal),
                await guest.cancel_mission('guest/member'),
                await guest.missions(),
                await guest.mission('guest/member'),
                await guest.put('k', b'v'),
                await guest.tasks.add('t', 0.0, 0.0),
            ]
            for answer in answers:
                assert answer.status is Status.REFUSED, answer
                assert 'is a guest of swarm' in answer.reason, answer
            query = await guest.query_mission('guest/member', 'done')
            assert 'is a guest of swarm' in query.reason
            assert [each.mission for each in (await client.missions('guest/')).missions] == [
                'guest/member'
            ]

    asyncio.run(go())
    assert 'runs no missions and no activities' in scout.output
    scout.end()
