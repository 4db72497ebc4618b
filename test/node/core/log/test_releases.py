"""Real nodes start on the directories that each release left; see test/stored/README.md."""

from __future__ import annotations

import asyncio
from itertools import product
from typing import Any

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import rest_in_soak
from swarm_testing.stored import RELEASES, unpack

from swarm_consensus.client import Status, SwarmClient

# The newest release, and the oldest with streams. unit/test_stored_data.py opens every case in CI.
CASES_IN_CI = [(RELEASES[-1], 'killed'), ('0.2.0', 'stopped')]
CASES = dict.fromkeys([*CASES_IN_CI, *product(RELEASES, ('stopped', 'killed'))])


async def check_streams_and_memories(client: Any, content: dict[str, Any]) -> None:
    """The node opens these files itself, so the tests in virtual time do not write to them."""
    ends = {each.name: each.end for each in (await client.log.list()).streams}
    assert all(ends[stream['name']] >= stream['end'] for stream in content['streams']), ends
    assert (await client.log.append('orders', b'new order')).status is Status.DECIDED
    records = (await client.log.read('orders', offset=0)).records
    stored = [each['data'] for each in content['orders']]
    assert [each.data.decode() for each in records] == [*stored, 'new order']

    assert (await client.memory.remember('new oil')).status is Status.DECIDED
    recalled = {each.text for each in (await client.memory.recall('oil')).memories}
    assert recalled == {'new oil', *(each['text'] for each in content['memories'])}


@pytest.mark.parametrize(('release', 'state'), rest_in_soak(CASES, kept=len(CASES_IN_CI)))
def test_nodes_serve_and_extend_the_data_of_a_release(processes, tmp_path, release, state):
    stored = unpack(release, tmp_path)
    content = stored['content']
    parameters = {**stored['parameters'], 'storage_folder': str(tmp_path / state)}
    swarm = RobotProcesses(processes, 2, parameters)
    swarm.start_all()
    swarm.wait_for_quorum()

    async def use() -> None:
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            items = (await client.range()).items
            assert {each.key: each.value.decode() for each in items} == {
                each['key']: each['value'] for each in content['keys']
            }
            assert (await client.put('new', 'value')).done
            assert list((await client.fleet.motion(timeout=0.1)).stops) == content.get('stops', [])
            if 'streams' in content:
                await check_streams_and_memories(client, content)

    asyncio.run(use())
    for robot in swarm.names:
        assert swarm[robot].interrupt() == 0
        assert 'damage' not in swarm[robot].output
