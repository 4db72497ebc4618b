"""Every changing method of the client takes effect once, although the client resends it."""

from __future__ import annotations

import asyncio
from collections import Counter
import multiprocessing

import numpy as np
import pytest
from swarm_testing.client_paths import SERVICES, only_path
from swarm_testing.mission_robots import PARAMETERS, begun, ended
from swarm_testing.onnx_models import linear_model
from swarm_testing.patience import WAIT_S
from swarm_testing.retry_cases import WAIT, WEIGHTS, changes
from swarm_testing.robot_processes import IN_CONTACT, RobotProcesses

from swarm_consensus.client import ClientClosedError, Status, SwarmClient
from swarm_consensus.core.client import calls as client_calls
from swarm_consensus.core.client.calls import RESEND_S
from swarm_consensus.core.client.service_calls import ServiceCall


async def prepare(swarm):
    """Create what the changes need, and the client's endpoints; return two leases."""
    for mission in ('signalled', 'cancelled'):
        await begun(swarm, mission, 'code')
    await begun(swarm, 'forgotten', 'decide', {'missing': 1})
    await swarm.cancel_mission('forgotten', **WAIT)
    await ended(swarm, 'forgotten')
    for step in (
        swarm.put('old', 'x', **WAIT),
        swarm.transaction(put={'other': 'x'}, **WAIT),
        swarm.shared.add('discard', 'x', **WAIT),
        swarm.shared.put('remove', 'x', **WAIT),
        swarm.tasks.add('old', 1.0, 2.0, **WAIT),
        swarm.log.append('notes', 'first', **WAIT),
        swarm.memory.remember('awake', **WAIT),
        swarm.fleet.release(**WAIT),
    ):
        (await step).raise_for_status()
    await swarm.tasks.add('late', 1.0, 2.0, closes_in=0.01, **WAIT)
    while not (await swarm.tasks.list('late', ended=True, **WAIT)).tasks[0].status.ended:
        await asyncio.sleep(0.1)
    await swarm.acknowledge('missing', **WAIT)
    await swarm.fleet.motion(timeout=0.1)
    await swarm.tasks.cancel('missing', **WAIT)
    await swarm.transfer_leadership('robot_1', **WAIT)
    await swarm.change_membership(['robot_1'], **WAIT)
    await swarm.merge('merged', **WAIT)
    assert (await swarm.contribute('merged', WEIGHTS, **WAIT)).accepted
    return [(await swarm.grant(600.0, **WAIT)).lease for _ in range(2)]


async def during_pause(robot, calls, sent, *services):
    """Make calls, and pause the robot until the client has resent to each service twice."""
    sent.clear()
    robot.suspend()
    try:
        running = [asyncio.ensure_future(call()) for call in calls.values()]
        async with asyncio.timeout(WAIT_S):
            while min(sent[service] for service in services) < 3:  # noqa: ASYNC110
                await asyncio.sleep(0.05)
    finally:
        robot.resume()
    return dict(zip(calls, await asyncio.gather(*running), strict=True))


async def change_all(robot, steps, sent):
    async with SwarmClient.connect('robot_1', timeout=WAIT_S) as swarm:
        calls = changes(swarm, await prepare(swarm), steps)
        stop, release = ({x: calls.pop(x)} for x in ('swarm.fleet.stop', 'swarm.fleet.release'))
        resent = 'remember', 'merge_model', 'append_records'
        results = await during_pause(robot, calls, sent, *resent)
        assert sent['contribute_model'] == 1
        await during_pause(robot, stop, sent, 'stop')
        assert len((await swarm.fleet.motion(timeout=0.1)).stops) == 1
        results |= await during_pause(robot, release, sent, 'release_stop')

        assert results.pop('swarm.contribute').accepted
        results['swarm.merge'] = results['swarm.merge'].decision
        assert {name: x.reason for name, x in results.items() if x.status != Status.DECIDED} == {}
        for subject in ('door', 'model/merged'):
            assert (await swarm.read(subject, **WAIT)).decisions[0].revision == 1
        for key in ('put', 'transaction'):
            assert (await swarm.get(key, **WAIT)).item.version == 1
        assert (await swarm.shared.get('count', **WAIT)).count == 1
        assert len((await swarm.log.read('notes', **WAIT)).records) == 2
        assert len((await swarm.memory.recall(kinds=['spill'], **WAIT)).memories) == 1
        history = (await swarm.mission('signalled', **WAIT)).history
        assert sum('signal' in each.kind.lower() for each in history) == 1


def test_retried_writes_are_applied_once_by_a_paused_robot(processes, tmp_path, monkeypatch):
    model = str(linear_model(tmp_path / 'model.onnx', [1, 4], np.ones((4, 2), np.float32)))
    parameters = {
        **PARAMETERS,
        'mission_lease': 60.0,
        'streams': ['notes'],
        'memory': True,
        'models': ['trained', 'merged'],
        'model_files': [model, model],
    }
    robot = RobotProcesses(processes, 1, parameters).start('robot_1')
    robot.wait_for_output('in contact with a quorum')
    # The robot answers a stop only at its timeout, so the client must allow for busy cores.
    monkeypatch.setattr(client_calls, 'GRACE_S', WAIT_S)
    sent, send = Counter(), ServiceCall._send_to_service

    def counted(call, *arguments):
        sent[call._routes.clients[0].srv_name.rpartition('/')[2]] += 1
        return send(call, *arguments)

    monkeypatch.setattr(ServiceCall, '_send_to_service', counted)
    # The local channel loses nothing, so the client resends only at the services.
    with only_path(SERVICES):
        asyncio.run(change_all(robot, str(tmp_path), sent))


async def propose_past_a_paused_robot(robots):
    async with SwarmClient.connect(robots.names, timeout=WAIT_S) as swarm:
        while not (await swarm.put('ready', 'yes', **WAIT)).done:
            await asyncio.sleep(0.1)
        connection = swarm._bridge._thread.client._connection
        while not all(
            each.service_is_ready() for each in connection.service_clients(None, 'propose')
        ):
            await asyncio.sleep(0.1)
        paused = robots[connection.namespace.strip('/')]
        paused.suspend()
        try:
            agreed = asyncio.ensure_future(swarm.propose('goal', 'home', **WAIT))
            committed = await swarm.propose('door', 'open', **WAIT)
            await asyncio.sleep(2 * RESEND_S)
            assert committed.status is Status.DECIDED and not agreed.done()
        finally:
            paused.resume()
        assert (await agreed).status is Status.DECIDED


def test_proposal_fails_over_only_if_its_subject_is_committed(processes):
    parameters = {'subjects': ['animal', 'goal'], 'subject.goal.level': 'agreed'}
    robots = RobotProcesses(processes, 3, {**parameters, 'subject.goal.support': 1}, steady=False)
    robots.start_all()
    asyncio.run(propose_past_a_paused_robot(robots))


def use_in_child(swarm):
    async def use():
        with pytest.raises(ClientClosedError, match='parent process'):
            await swarm.put('child', 'x')
        with pytest.raises(ClientClosedError, match='parent process'):
            await anext(swarm.statuses())
        assert not swarm.is_open
        await swarm.close()

    client = swarm._bridge._thread.client
    with pytest.raises(ClientClosedError, match='parent process'):
        client.put('child', 'x')
    client.close()
    asyncio.run(use())


@pytest.mark.filterwarnings('ignore:.*fork.*:DeprecationWarning')
def test_client_raises_in_a_forked_child_and_stays_usable_in_the_parent(processes):
    async def main():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as swarm:
            (await swarm.put('parent', 'x', **WAIT)).raise_for_status()
            child = multiprocessing.get_context('fork').Process(target=use_in_child, args=(swarm,))
            child.start()
            await asyncio.to_thread(child.join, WAIT_S)
            child.kill()
            assert child.exitcode == 0
            assert (await swarm.put('parent', 'y', **WAIT)).version == 2

    RobotProcesses(processes, 1).start('robot_1').wait_for_output(IN_CONTACT)
    asyncio.run(main())
