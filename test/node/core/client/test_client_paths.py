"""
The local channel and the services under faults.

test/smoke/test_client_paths.py compares the results of every request on a healthy robot.
"""

from __future__ import annotations

import asyncio
from random import Random
from typing import Any

import msgspec
import pytest
from std_msgs.msg import String
from swarm_testing.bare_channel import BareChannel
from swarm_testing.client_paths import PATHS, SERVICES, only_path, start_channel_robot
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import BASE, TIMES

from fuzz.examples import examples
from swarm_consensus.client import AsyncioSwarmClient, Status, SwarmClient
from swarm_consensus.core.base.calls import CallStatus
from swarm_consensus.core.client import calls as client_calls
from swarm_consensus.core.client.channel.endpoint import channel_endpoints
from swarm_consensus.core.client.channel.wire import ChannelOffer
from swarm_consensus.core.ros.qos import latched_qos

EXTREMES = {
    bool: (False, True),
    int: (0, 1, 2, 7, 2**31, 2**32 - 1, 2**63 - 1, -1),
    float: (0.0, -1.0, 5e-324, 1e9, 1e308),
    str: ('', ' ', '/', 'a\0', '"', 'robot_1', 'near', '\U0001f916' * 128, 'x' * 256),
    bytes: (b'', b'\xff', b'null', b'[' * 10_000, bytes(400_000)),
}


def extreme(part: Any, random: Random) -> Any:
    """Replace some of the leaves of a decoded payload."""
    if isinstance(part, list):
        return [extreme(each, random) for each in part]
    is_replaced = part is not None and random.random() < 0.2
    return random.choice(EXTREMES[type(part)]) if is_replaced else part


@pytest.mark.seeds
def test_invalid_channel_requests_do_not_crash_the_robot(processes: ProcessGroup, tmp_path) -> None:
    """Requests on the channel bypass ROS, so the channel must validate them itself."""
    robot = start_channel_robot(processes, tmp_path / 'robot')
    random = Random(BASE)
    calls = []
    for endpoint in channel_endpoints().values():
        codec = endpoint.requests
        valid = [each for kind in codec.table.values() for each in examples(codec, kind, 10)]
        for payload in random.choices(valid, k=40 * TIMES):
            kind, fields = msgspec.msgpack.decode(payload)
            calls.append((endpoint.number, msgspec.msgpack.encode([kind, extreme(fields, random)])))
    random.shuffle(calls)
    with NodeProbe('/robot_1') as probe:
        offers = probe.collect(String, 'local_channel', latched_qos(1))
        offer = ChannelOffer.from_text(probe.wait_for(lambda: offers)[0].data)
    statuses = set()
    for first in range(0, len(calls), 40):
        with BareChannel(offer) as client:
            # Some calls wait for a day. An invalid call at the end shows that all were read.
            client.send([*calls[first : first + 40], (0, b'')])
            for status, _ in client.responses():
                statuses.add(status)
                if status is CallStatus.UNAVAILABLE:
                    break

    async def still_serves() -> None:
        async with SwarmClient.connect('robot_1') as swarm:
            assert (await swarm.put('key', 'value')).done, f'seed {BASE}'
            assert (await swarm.memory.recall('box')).status is Status.DECIDED, f'seed {BASE}'

    asyncio.run(still_serves())
    assert robot.alive and {CallStatus.OK, CallStatus.REFUSED} <= statuses, f'seed {BASE}'


def test_requests_without_a_quorum_have_the_same_status_on_both_paths(processes, monkeypatch):
    # The robot answers only at the timeout, so the client must allow for busy cores.
    monkeypatch.setattr(client_calls, 'GRACE_S', WAIT_S)
    RobotProcesses(processes, 2).start('robot_1')

    async def statuses() -> list[Status]:
        async with SwarmClient.connect('robot_1') as swarm:
            assert (await swarm.read('door', linearizable=False)).status is Status.DECIDED
            answers = await asyncio.gather(
                swarm.propose('door', 'open', timeout=1.0),
                swarm.read('door', timeout=1.0),
                swarm.put('key', 'value', timeout=1.0),
                swarm.get('key', timeout=1.0),
                swarm.tasks.add('task', 1.0, 2.0, timeout=1.0),
                swarm.begin_mission('mission', 'code', timeout=1.0),
            )
        assert all(each.reason for each in answers)
        return [each.status for each in answers]

    for path in PATHS:
        with only_path(path):
            assert asyncio.run(statuses()) == [Status.NO_QUORUM] * 6, path


def test_requests_on_the_services_are_applied_once_through_a_restart(processes):
    robots = RobotProcesses(processes, 1, {'streams': ['orders']})
    robots.start_all()

    async def write(swarm: AsyncioSwarmClient) -> None:
        answers = await asyncio.gather(
            swarm.put('key', 'value', request_id='put'),
            swarm.shared.increment('count', 5, request_id='increment'),
            swarm.log.append('orders', 'first', producer='scanner', number=1),
        )
        assert all(each.done for each in answers), answers

    async def main() -> None:
        async with SwarmClient.connect('robot_1') as swarm:
            await write(swarm)
            robots.kill(['robot_1'])
            dead = await swarm.put('other', 'value', timeout=1.0)
            assert dead.status is Status.UNKNOWN and 'no answer within 1 s' in dead.reason
            retries = asyncio.create_task(write(swarm))
            robots.start('robot_1')
            await retries
            assert (await swarm.get('key')).item.version == 1
            assert (await swarm.shared.get('count')).count == 5
            assert len((await swarm.log.read('orders')).records) == 1

    with only_path(SERVICES):
        asyncio.run(main())
