"""Tests of every service that the local channel carries, on a real robot."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import asdict
from random import Random
import re
from typing import Any

import msgspec
import pytest
from std_msgs.msg import String
from swarm_testing.bare_channel import BareChannel
from swarm_testing.client_paths import CHANNEL, SERVICES, only_path
from swarm_testing.mission_robots import PARAMETERS, ended
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import SWARM, RobotProcesses
from swarm_testing.seeds import BASE, TIMES

from fuzz.examples import examples
from swarm_consensus.client import AsyncioSwarmClient, LoadResolution, Status, SwarmClient
from swarm_consensus.core.base.calls import CallStatus
from swarm_consensus.core.channel.endpoint import channel_endpoints
from swarm_consensus.core.channel.wire import ChannelOffer
from swarm_consensus.core.client import calls as client_calls
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.core.transport.dealing import deal
from swarm_consensus.core.transport.key_files import write_keys
from swarm_consensus.features.access.history.messages import KeyringChange

# These depend on the time, or on the entries that a robot writes by itself.
VARYING = {
    *('index', 'applied_index', 'applied_digest', 'modified_index', 'created_index', 'term'),
    *('stamp_ns', 'time_ns', 'published_ns', 'latency_s', 'size', 'format'),
}
# The numbers of boots and of leases.
LONG_NUMBER = re.compile(r'\d{10,}')
EXTREMES = {
    bool: (False, True),
    int: (0, 1, 2, 7, 2**31, 2**32 - 1, 2**63 - 1, -1),
    float: (0.0, -1.0, 5e-324, 1e9, 1e308),
    str: ('', ' ', '/', 'a\0', '"', 'robot_1', 'near', '\U0001f916' * 128, 'x' * 256),
    bytes: (b'', b'\xff', b'null', b'[' * 10_000, bytes(400_000)),
}


def start_robot(processes: ProcessGroup, directory) -> Any:
    """Start a swarm of one robot that has every service of the channel."""
    if not (keys := directory.parent / 'keys').exists():
        write_keys(keys, deal(SWARM, ['robot_1'], 0))
    parameters = {
        **PARAMETERS,
        # A lease that expires on busy cores would add events to the history.
        'mission_lease': 60.0,
        'streams': ['notes'],
        'event_streams': False,
        'memory': True,
        'keys_folder': str(keys),
        'storage_folder': str(directory),
    }
    robot = RobotProcesses(processes, 1, parameters).start('robot_1')
    # Transactions and tasks with data are refused until then.
    robot.wait_for_output('all robots support format')
    return robot


def requests(swarm: AsyncioSwarmClient, steps: str) -> list[Callable[[], Awaitable[Any]]]:
    log, shared, tasks, memory = swarm.log, swarm.shared, swarm.tasks, swarm.memory
    unsigned = KeyringChange(1, b'', 'robot_2', bytes(32), 'robot', b'', 'robot_1')
    return [
        lambda: swarm.propose('door', 'open', b'\0\xff', request_id='a'),
        lambda: swarm.propose('door', 'open', b'\0\xff', request_id='a'),
        lambda: swarm.propose('door', 'shut', expected_revision=7),
        lambda: swarm.propose('door', 'shut', expected_revision=-2),
        lambda: swarm.propose('door', 'x' * 300),
        lambda: swarm.propose('a\0', 'open'),
        lambda: swarm.read('door'),
        lambda: swarm.read_log(count_max=2**32),
        lambda: swarm.put('key', 'value'),
        lambda: swarm.transaction(put={'other': 'value'}, expected_versions={'key': 1}),
        lambda: swarm.get('other'),
        lambda: shared.increment('count', -3, request_id='b'),
        lambda: shared.increment('count', -3, request_id='b'),
        lambda: shared.add('set', 'element'),
        lambda: shared.add('set', 'x' * 2000),
        lambda: shared.remove('missing'),
        lambda: shared.list(count_max=1),
        lambda: shared.get('set'),
        lambda: tasks.add('plain', 1.0, 2.0, request_id='c'),
        lambda: tasks.add('plain', 1.0, 2.0, request_id='c'),
        lambda: tasks.add('plain', 1.0, 2.0),
        lambda: tasks.add('worthless', 1.0, 2.0, worth=0.0),
        lambda: tasks.add('order', 1.0, 2.0, data='17'),
        lambda: tasks.add('visit', at='object_1'),
        lambda: tasks.data('order'),
        lambda: tasks.cancel('order', 'late'),
        lambda: tasks.cancel('missing'),
        lambda: tasks.add('team', 1.0, 2.0, robots=-1),
        lambda: tasks.add('large', 1.0, 2.0, data=bytes(600_000)),
        lambda: tasks.list(ended=True),
        lambda: tasks.list(count_max=1),
        lambda: tasks.list('order'),
        lambda: tasks.list(count_max=2**32),
        lambda: tasks.add('carry', 1.0, 2.0, to=(3.0, 4.0), data='17'),
        lambda: tasks.add('carry', 1.0, 2.0, to=(3.0, 4.0)),
        lambda: tasks.resolve('carry', LoadResolution.DELIVERED, why='by hand'),
        lambda: tasks.resolve('missing', LoadResolution.AT_PLACE, (5.0, 6.0)),
        lambda: tasks.explain('carry'),
        lambda: tasks.explain(count_max=0),
        lambda: swarm.begin_mission('tour', 'code', {'rooms': 3}, request_id='d'),
        lambda: swarm.begin_mission('tour', 'code'),
        lambda: swarm.signal_mission('tour', 'go', [1]),
        lambda: swarm.cancel_mission('tour', 'x' * 10_000),
        lambda: swarm.forget_mission('missing'),
        lambda: swarm.begin_mission('walk', 'ten_steps', {'folder': steps, 'takes': 0.0}),
        lambda: ended(swarm, 'walk'),
        lambda: swarm.mission('walk', history_from=3, count_max=2),
        lambda: swarm.mission('missing'),
        lambda: swarm.missions(first=2),
        lambda: swarm.missions('a\0'),
        lambda: swarm.query_mission('walk', 'done'),
        lambda: swarm.query_mission('walk', 'missing', {'a': 1}),
        lambda: swarm.transfer_leadership('robot_1'),
        lambda: swarm.transfer_leadership('missing'),
        lambda: swarm.change_membership(['robot_1']),
        lambda: swarm.change_membership([]),
        lambda: swarm.fleet.stop(timeout=0.3),
        lambda: swarm.fleet.motion(timeout=0.3),
        lambda: swarm.fleet.release(['invalid']),
        swarm.fleet.release,
        swarm.keys.read,
        lambda: swarm.keys.read(10**9),
        lambda: swarm.keys.commit(unsigned),
        lambda: memory.remember(
            'red box', time=1.7e9 + 0.123, place=(1, 2), about='box', relations=[('on', 'shelf')]
        ),
        lambda: memory.recall('boxes', kinds='note', near=(1.0, 2.0), since=1.5),
        lambda: memory.recall(steps=['under(box)']),
        lambda: memory.recall(steps=['on']),
        lambda: memory.recall(robots=['missing']),
        lambda: log.append('notes', [{'a': 1}, {'b': 2}], key=['a', 'b'], producer='p', number=1),
        lambda: log.append('notes', [b'', b'\0'], producer='p', number=2),
        lambda: log.append('notes', b'', key='ä' * 251),
        lambda: log.append('notes', b'', producer='p', number=-1),
        lambda: log.append('missing', b''),
        lambda: log.read('notes'),
        lambda: log.read('notes', offset=1, count_max=1),
        lambda: log.read('notes', offset=9),
        lambda: log.read('notes', since=1.5),
        lambda: log.read('notes', since=2.0**31),
        lambda: log.read('notes', new=True, wait=0.01),
        log.list,
    ]


def comparable(result: Any) -> Any:
    """Reduce the fields that vary to whether they are set."""
    if isinstance(result, dict):
        # The committed time of a mission's event may still be 0.
        if 'number' in result:
            result.pop('time', None)
        # Committed time, which may be 0, or a log index.
        if 'since' in result:
            result['since'] = type(result['since'])
        return {k: bool(v) if k in VARYING else comparable(v) for k, v in result.items()}
    if isinstance(result, tuple):
        return tuple(map(comparable, result))
    return type(result), LONG_NUMBER.sub('', result) if isinstance(result, str) else result


async def results(steps: str) -> list[Any]:
    found = []
    async with SwarmClient.connect('robot_1') as swarm:
        for request in requests(swarm, steps):
            try:
                found.append(comparable(asdict(await request())))
            except ValueError as error:
                found.append(str(error))
    return found


def test_local_channel_and_ros_services_give_identical_results(
    processes, tmp_path, monkeypatch
) -> None:
    # The robot answers a stop only at its timeout, so the client must allow for busy cores.
    monkeypatch.setattr(client_calls, 'GRACE_S', WAIT_S)
    found = {}
    for path in (CHANNEL, SERVICES):
        robot = start_robot(processes, tmp_path / path)
        with only_path(path) as answered:
            found[path] = asyncio.run(results(str(tmp_path)))
        assert answered == set(channel_endpoints())
        assert found[path][0]['status'] == (Status, Status.DECIDED)
        robot.end()
    for on_channel, on_services in zip(found[CHANNEL], found[SERVICES], strict=True):
        assert on_channel == on_services


def extreme(part: Any, random: Random) -> Any:
    """Replace some of the leaves of a decoded payload."""
    if isinstance(part, list):
        return [extreme(each, random) for each in part]
    is_replaced = part is not None and random.random() < 0.2
    return random.choice(EXTREMES[type(part)]) if is_replaced else part


@pytest.mark.seeds
def test_invalid_channel_requests_do_not_crash_the_robot(processes: ProcessGroup, tmp_path) -> None:
    """Requests on the channel bypass ROS, so the channel must validate them itself."""
    robot, random, calls = start_robot(processes, tmp_path / 'robot'), Random(BASE), []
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
