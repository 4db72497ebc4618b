"""Every request that has both paths gives the same results on the channel and on the services."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import asdict
from typing import Any

from swarm_testing.client_paths import CHANNEL, SERVICES, only_path
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_processes import IN_CONTACT

from swarm_consensus.client import AsyncioSwarmClient, Status, SwarmClient

ON_THE_CHANNEL = {
    *('propose', 'read', 'key_value', 'transaction', 'range', 'shared_change', 'shared_read'),
    *('add_task', 'add_task_with_data', 'cancel_task', 'change_mission'),
    *('append_records', 'read_records'),
}
# These depend on the time, or on the entries that a robot writes by itself.
VARYING = {
    *('index', 'applied_index', 'applied_digest', 'modified_index', 'created_index', 'term'),
    *('stamp_ns', 'time_ns', 'published_ns', 'latency_s', 'size'),
}


def requests(swarm: AsyncioSwarmClient) -> list[Callable[[], Awaitable[Any]]]:
    log, shared, tasks = swarm.log, swarm.shared, swarm.tasks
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
        lambda: swarm.begin_mission('tour', 'code', {'rooms': 3}, request_id='d'),
        lambda: swarm.begin_mission('tour', 'code'),
        lambda: swarm.signal_mission('tour', 'go', [1]),
        lambda: swarm.cancel_mission('tour', 'x' * 10_000),
        lambda: swarm.forget_mission('missing'),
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
        return {k: bool(v) if k in VARYING else comparable(v) for k, v in result.items()}
    if isinstance(result, tuple):
        return tuple(map(comparable, result))
    return type(result), result


async def results() -> list[Any]:
    found = []
    async with SwarmClient.connect('robot_1') as swarm:
        for request in requests(swarm):
            try:
                found.append(comparable(asdict(await request())))
            except ValueError as error:
                found.append(str(error))
    return found


def test_results_refusals_and_request_ids_are_the_same(processes: ProcessGroup, tmp_path) -> None:
    found = {}
    for path in (CHANNEL, SERVICES):
        parameters = {
            'streams': ['notes'],
            'event_streams': False,
            'storage_folder': str(tmp_path / path),
        }
        robot = RobotProcesses(processes, 1, parameters).start('robot_1')
        robot.wait_for_output(IN_CONTACT)
        with only_path(path) as answered:
            found[path] = asyncio.run(results())
        assert answered == ON_THE_CHANNEL
        assert found[path][0]['status'] == (Status, Status.DECIDED)
        robot.end()
    assert found[CHANNEL] == found[SERVICES]
