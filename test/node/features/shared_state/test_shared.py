"""The shared state of real robots, through kills and a partition."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
import itertools
import time

import pytest
from swarm_testing import shared_checks
from swarm_testing.fleet import Fleet, on_hosts
from swarm_testing.namespaces import Namespaces
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.client import SharedEvent, SharedItem, SharedKind, Status, SwarmClient
from swarm_consensus.srv import SharedChange

CUT_S = 20.0
# The robots are not queried for this long; their own stamps show when they learned each change.
ALONE_S = 4.0


def test_shared_state_writes_replicate_and_survive_a_kill(swarm, probe):
    """Writes reach readers and watchers, and survive a kill even on an isolated robot."""

    async def everything():
        async with SwarmClient.connect('robot_1') as one, SwarmClient.connect('robot_2') as two:
            changes = two.shared.changes('map/')
            # A robot's first write waits until it has checked the state of its peers.
            assert (await one.shared.put('other', b'', timeout=WAIT_S)).done
            # Reuse one future for all attempts, because cancelling it would end the iterator.
            first = asyncio.ensure_future(anext(changes))

            async def heard():
                # Changes are not delivered until DDS has matched the watch.
                await one.shared.put('map/first', b'', timeout=WAIT_S)
                return first.done()

            await until(heard)
            assert first.result().key == 'map/first'
            assert (await one.shared.put('map/dock', b'east')).done
            while (told := await asyncio.wait_for(anext(changes), WAIT_S)).key == 'map/first':
                pass
            dock = SharedItem('map/dock', SharedKind.REGISTER, (b'east',))
            assert told == SharedEvent('map/dock', (dock,))
            assert told.value == b'east'
            assert (await two.shared.get('map/dock')).value == b'east'
            await two.shared.add('map/seen', b'x')
            await two.shared.grow('map/seen', b'\0\xff')
            await two.shared.assign('map/name', b'a')
            again = [await two.shared.increment('count', 5, request_id='mine') for _ in range(3)]
            assert all(answer.done for answer in again)

            async def arrived():
                # Check every write, because one from a lost frame arrives after later ones.
                return (
                    (await one.shared.get('count')).count == 5
                    and (await one.shared.get('map/seen')).elements == {b'x', b'\0\xff'}
                    and (await one.shared.get('map/name')).values == (b'a',)
                )

            await until(arrived)
            assert (await one.shared.discard('map/seen', b'x')).found
            assert not (await one.shared.discard('map/seen', b'x')).found
            keys, after, more = [], '', True
            while more:
                page = await one.shared.list('map/', after=after, count_max=1)
                keys += [item.key for item in page.items]
                after, more = page.items[-1].key, page.more
            assert keys == ['map/dock', 'map/first', 'map/name', 'map/seen']
            refused = await one.shared.put('k', bytes(40_000))
            assert (refused.status, 'the value has 40000 bytes' in refused.reason) == (
                Status.REFUSED,
                True,
            )
            # An acknowledged write survives a crash, even if no other robot has it.
            swarm.kill(['robot_2', 'robot_3'])
            assert (await one.shared.put('alone', b'1')).done
            swarm.kill(['robot_1'])
            swarm.start('robot_1')

            async def back():
                return (await one.shared.get('alone', timeout=WAIT_S)).value == b'1'

            await until(back)
            assert (await one.shared.get('count')).count == 5
            # A request that is retried after its robot restarts is not applied twice.
            swarm.start('robot_2')
            answer = await two.shared.increment('count', 5, request_id='mine', timeout=WAIT_S)
            assert answer.done and (await two.shared.get('count')).count == 5
            assert (await two.shared.remove('map/')).found

            async def gone():
                found = await one.shared.list('map/')
                return not found.items and (await two.shared.get('alone')).value == b'1'

            await until(gone)

    asyncio.run(everything())


# -- networks --------------------------------------------------------------------------------------


@pytest.fixture
def fleet(processes) -> Iterator[Fleet]:
    """Six robots on six hosts."""
    with on_hosts(processes, Namespaces(6)) as hosts:
        robots = RobotProcesses(processes, 6)
        with Fleet(hosts, robots, processes) as fleet:
            yield fleet


@pytest.mark.soak
@pytest.mark.alone
def test_shared_state_converges_after_a_partition_heals(fleet, figure):
    """
    No write from either half is lost during a partition of 20 s.

    Each robot timestamps its change events. It has converged at the stamp of the last event that
    contributes to the final state. That time is only reported here; protocol/test_sync.py limits
    it to 2 s of virtual time.
    """
    fleet.wait_until_ready(fleet.names)
    for robot in fleet.names:
        fleet.at(robot, shared_checks.listen)
    for robot in fleet.names:
        fleet.at(robot, shared_checks.change, SharedChange.Request.PUT, f'home/{robot}', b'1')
    homes = 2 * len(fleet.names)
    for robot in fleet.names:
        fleet.at(robot, shared_checks.wait_for_registers, homes)
    sides = [(one, other) for half in (fleet.names[:3], fleet.names[3:])
             for one, other in itertools.permutations(half, 2)]  # fmt: skip

    def found() -> int:
        return sum(fleet.printed(one).count(f'{other} is reachable') for one, other in sides)

    before = found()
    fleet.hosts.cut_off([0, 1, 2])
    writing = [fleet.begin(robot, shared_checks.write_on, 'cut', CUT_S) for robot in fleet.names]
    written = [future.result(CUT_S + WAIT_S) for future in writing]
    total = sum(written)
    assert min(written) > 20
    # Each half converges on all of its own writes and on no others.
    for robot, own in (('robot_1', sum(written[:3])), ('robot_6', sum(written[3:]))):
        end = time.monotonic() + WAIT_S
        while fleet.at(robot, shared_checks.size) != (own + homes, own, own):
            assert time.monotonic() < end, f'{robot} does not know the {own} of its half'
    # Unreachable robots block no one, so no robot was lost within its own half. Allow for one stall
    # of the machine, in which a robot and its two peers lose each other.
    assert found() - before <= 4
    healed = time.time()
    fleet.hosts.heal()
    time.sleep(ALONE_S)
    end = time.monotonic() + WAIT_S
    while {fleet.at(robot, shared_checks.size) for robot in fleet.names} != {
        (total + homes, total, total)
    }:
        assert time.monotonic() < end, f'they do not know all {total}'
    everything = [fleet.at(robot, shared_checks.contents) for robot in fleet.names]
    assert all(each == everything[0] for each in everything)
    # Ignore the `heard/` keys, which may have arrived before a robot's watch was active.
    since = {key: it for key, it in everything[0].items() if not key[0].startswith('heard/')}
    took = {
        robot: fleet.at(robot, shared_checks.told_all_at, since) - healed for robot in fleet.names
    }
    figure(f'{total} writes of each kind; converged {max(took.values()):.2f} s after the heal')
