"""Reads and watches refuse a key that no write accepts."""

from __future__ import annotations

import asyncio

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import SwarmProbe

from swarm_consensus.client import Status, SwarmClient
from swarm_consensus.srv import Range, SharedRead

LONGEST, TOO_LONG = 'k' * 256, 'k' * 257


def test_reads_and_watches_refuse_a_key_that_is_too_long(processes):
    robots = RobotProcesses(processes, 1)
    robots.start_all()

    async def ask():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            assert (await client.put(LONGEST, b'1', timeout=WAIT_S)).done
            for read in (client.get, client.range, client.shared.get, client.shared.list):
                assert (await read(LONGEST, timeout=WAIT_S)).status is Status.DECIDED
                answer = await read(TOO_LONG, timeout=WAIT_S)
                assert answer.status is Status.REFUSED and 'has 257 characters' in answer.reason
            assert (await client.range(after=LONGEST, timeout=WAIT_S)).status is Status.DECIDED
            assert (await client.read('s' * 2000, timeout=WAIT_S)).status is Status.REFUSED
            for watch in (client.key_events, client.shared.changes):
                with pytest.raises(ValueError, match='has 257 characters'):
                    await asyncio.wait_for(anext(watch(TOO_LONG)), WAIT_S)

    asyncio.run(ask())
    with SwarmProbe(robots.names) as probe:
        for kind, name in ((Range, 'range'), (SharedRead, 'shared_read')):
            answer = probe.call(kind, f'/robot_1/{name}', kind.Request(key=TOO_LONG), again=True)
            assert 'has 257 characters' in answer.reason
