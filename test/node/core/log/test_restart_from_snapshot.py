"""What a real robot shows after it has started from a snapshot."""

from __future__ import annotations

import asyncio

from swarm_testing.monitoring import free_ports, get, samples
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import wait_until
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.client import Status, SwarmClient
from swarm_consensus.views.live.listener import Listener


def test_decisions_restored_from_a_snapshot_are_readable_but_emit_no_events(processes):
    port = free_ports()
    agreed = {
        'subjects': ['lane'],
        'subject.lane.labels': ['a', 'b'],
        'subject.lane.level': 'agreed',
    }
    robots = RobotProcesses(processes, 1, {'snapshot_entries': 20, 'metrics_port': port, **agreed})

    async def fill():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            for subject, choice in (('mode', 'night'), ('lane', 'a')):
                assert (await client.propose(subject, choice, timeout=WAIT_S)).choice == choice
            for _ in range(50):
                assert (await client.put('busy', b'', timeout=WAIT_S)).done

    async def decide_and_read_stream():
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            assert (await client.propose('goal', 'dock', timeout=WAIT_S)).status is Status.DECIDED
            found = []
            async for record in client.log('decisions'):
                found.append(record.value.subject)
                if found[-1] == 'goal':
                    return found

    # Without records of the first boot, deduplication cannot hide a decision that is stored anew.
    robots.start('robot_1', {'event_streams': False})
    asyncio.run(fill())
    robots.kill(['robot_1'])
    robots.start('robot_1')
    assert 'mode' not in asyncio.run(asyncio.wait_for(decide_and_read_stream(), WAIT_S))
    with Listener() as listener:
        wait_until(lambda: len(listener.look().subjects) == 3)
        wait_until(lambda: listener.look().decisions)
        seen = listener.look()
    assert [each.answer.choice for each in seen.subjects] == ['dock', 'a', 'night']
    assert [line.subject for line in seen.decisions] == ['goal']
    counts = samples(get(port, '/metrics')[1])
    assert sum(n for name, n in counts.items() if name.startswith('decisions_total')) == 1
