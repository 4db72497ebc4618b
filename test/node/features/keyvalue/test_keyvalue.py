"""The key-value store and its watches while robots are killed or catch up."""

from __future__ import annotations

import asyncio

from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.client import KeyEventKind, Status, SwarmClient

PUT = KeyEventKind.PUT


async def taken(events, count):
    """Return the next events of an iterator as (kind, key, value)."""
    found = [await asyncio.wait_for(anext(events), WAIT_S) for _ in range(count)]
    return [(event.kind, event.key, event.value) for event in found]


def test_put_survives_a_leader_kill(swarm, probe):
    """A put survives the leader's death, and a watch there resumes without duplicates."""
    leader = probe.leader()
    other = next(robot for robot in swarm.names if robot != leader)

    async def everything():
        async with SwarmClient.connect(leader) as at_leader, SwarmClient.connect(other) as there:
            events = at_leader.key_events()
            assert (await at_leader.put('k', b'1')).done
            assert await taken(events, 1) == [(PUT, 'k', b'1')]
            swarm.kill([leader])
            read = await there.get('k', timeout=WAIT_S)
            assert (read.status, read.value) == (Status.DECIDED, b'1')
            assert (await there.put('k', b'2', expected_version=1, timeout=WAIT_S)).done
            swarm.start(leader)
            assert await taken(events, 1) == [(PUT, 'k', b'2')]

    asyncio.run(everything())


def test_watch_reports_compaction_after_catch_up_by_snapshot(processes):
    """A robot that catches up by snapshot reports COMPACTED, then the later changes."""
    swarm = RobotProcesses(processes, 3, {'snapshot_entries': 20, 'trailing_entries': 5})
    *rest, away = swarm.names
    for robot in rest:
        swarm.start(robot)

    async def fill():
        # The robots have only just started, so allow a long timeout.
        async with SwarmClient.connect(rest[0], timeout=WAIT_S) as client:
            assert (await client.put('k', b'1', timeout=WAIT_S)).done
            for n in range(60):
                await client.put('busy', bytes([n]), timeout=WAIT_S)
            swarm.start(away)
            async with SwarmClient.connect(away, timeout=WAIT_S) as late:
                events = late.key_events()
                compacted = await asyncio.wait_for(anext(events), WAIT_S)
                assert compacted.kind is KeyEventKind.COMPACTED
                await client.put('k', b'2', timeout=WAIT_S)
                told = await asyncio.wait_for(anext(events), WAIT_S)
                while told.key != 'k':
                    assert (told.key, told.kind) == ('busy', PUT)
                    told = await asyncio.wait_for(anext(events), WAIT_S)
                assert (told.kind, told.value) == (PUT, b'2')
                assert told.index >= compacted.index
                assert (await late.get('busy', timeout=WAIT_S)).value == bytes([59])

    asyncio.run(fill())
