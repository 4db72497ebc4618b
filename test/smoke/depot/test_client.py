"""The Python client: connecting, the status of a robot, cancelling and closing."""

from __future__ import annotations

import asyncio
import threading
import time

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.client import ClientClosedError, RobotNotFoundError, RobotStatus, SwarmClient


async def test_status_reports_the_leader_and_streams_updates(swarm, robot_1):
    status = await robot_1.status()
    assert (status.swarm, status.robot) == ('depot', 'robot_1')
    assert status.leader in swarm.names and status.has_quorum and status.quorum_size == 2
    assert {peer.robot for peer in status.peers} == {'robot_2', 'robot_3'}
    watch = robot_1.statuses()
    before = await anext(watch)
    index = (await robot_1.propose('tick', '1')).index
    while (after := await anext(watch)).applied_index < index:
        pass
    assert isinstance(after, RobotStatus) and after.applied_digest != before.applied_digest


async def test_clients_of_several_robots_coexist_in_one_process():
    async with (
        SwarmClient.connect(robot='robot_1') as one,
        SwarmClient.connect(namespace='/robot_2') as two,
    ):
        watch = two.decisions('side')
        made = await one.propose('side', 'by side')
        assert (await anext(watch)).index == made.index


async def test_connect_to_a_missing_robot_raises_robot_not_found():
    begin_s = time.monotonic()
    with pytest.raises(RobotNotFoundError, match='no consensus_node answers in /robot_9'):
        async with SwarmClient.connect(robot='robot_9', timeout=1.0):
            pytest.fail('connected to a robot that does not exist')
    # The call used its own timeout, not the default.
    assert time.monotonic() - begin_s < WAIT_S / 2


async def test_cancelling_decide_cancels_the_action_goal(robot_1):
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(robot_1.decide('nothing'), 0.3)
    assert (await robot_1.propose('after', 'cancel')).answered


async def test_close_aborts_pending_calls_and_leaves_no_thread():
    async with SwarmClient.connect(robot='robot_1', node_name='leaver') as client:
        waiting = asyncio.create_task(client.decide('nothing'))
        iterating = asyncio.ensure_future(anext(client.decisions('nothing')))
        await asyncio.sleep(0.3)
    with pytest.raises(ClientClosedError):
        await waiting
    with pytest.raises(StopAsyncIteration):
        await iterating
    with pytest.raises(ClientClosedError):
        await client.read('map')
    assert 'leaver' not in {thread.name for thread in threading.enumerate()}
