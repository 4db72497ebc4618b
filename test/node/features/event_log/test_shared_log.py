"""A stream shared by three real robots continues intact when its leader is killed."""

import asyncio
import json

from mcap.reader import make_reader
import pytest
from swarm_testing.commands import swarm as command
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.client import SwarmClient

PARAMETERS = {'streams': ['orders'], 'stream.orders.copies': 3, 'stream.orders.acks': 2}
COUNT = 12


@pytest.fixture(scope='module')
def patient_clients():
    """Override the conftest.py fixture: clients need their own timeouts to fail over."""


@pytest.mark.soak
def test_shared_stream_has_each_record_once_after_the_leader_is_killed(processes, tmp_path):
    swarm = RobotProcesses(processes, 3, PARAMETERS)
    swarm.start_all()
    with SwarmProbe(swarm.names) as probe:
        probe.wait_until_ready()
    offsets = {}

    async def produce(robots):
        name = str(robots)
        async with SwarmClient.connect(robots, timeout=WAIT_S) as client:
            log = client.log.shared(swarm.names)
            for number in range(COUNT):
                order, answer = {'by': name, 'number': number}, None
                async with asyncio.timeout(WAIT_S):
                    # Robots briefly refuse records after they start.
                    while answer is None or not answer.done:
                        answer = await log.append('orders', order, producer=name, number=number)
                offsets[name, number] = answer.offset
                if len(offsets) == COUNT:
                    head = (await client.get('log/@shared/orders/head', timeout=WAIT_S)).item
                    killed.append(json.loads(head.value)[2])
                    swarm.kill(killed)

    async def play():
        await asyncio.gather(produce(swarm.names), produce(swarm.names[::-1]))

    killed = []
    asyncio.run(play())
    survivor = next(robot for robot in swarm.names if robot not in killed)
    where = ('--robot', survivor, '--shared', ','.join(swarm.names), '--timeout', str(WAIT_S))
    code, out, errors = command('log', 'read', 'orders', '--json', *where)
    assert (code, errors) == (0, '')
    records = [json.loads(line) for line in out.splitlines()]
    found = {(x['value']['by'], x['value']['number']): x['offset'] for x in records}
    assert len(records) == 2 * COUNT and found.keys() == offsets.keys()
    # The offset of a retried append may be unknown (-1).
    assert all(offset in (-1, found[order]) for order, offset in offsets.items())
    assert command('log', 'export', 'orders', str(tmp_path / 'orders.mcap'), *where)[0] == 0
    with (tmp_path / 'orders.mcap').open('rb') as file:
        messages = make_reader(file).iter_messages(log_time_order=False)
        assert [json.loads(x.data) for _, _, x in messages] == [x['value'] for x in records]
