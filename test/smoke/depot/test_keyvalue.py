"""The key-value store: linearizable writes, watches, leases, transactions and locks."""

from __future__ import annotations

import asyncio
import io
import sys

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.cli.main import main
from swarm_consensus.client import KeyEventKind, ResultStatus, Status
from swarm_consensus.srv import KeyValue, Range, SharedRead

PUT = KeyEventKind.PUT
DELETED = KeyEventKind.DELETED
EXPIRED = KeyEventKind.EXPIRED
LONGEST = 'k' * 256
TOO_LONG = 'k' * 257


async def taken(events, count):
    """Return the next events of an iterator as (kind, key, value)."""
    found = [await anext(events) for _ in range(count)]
    return [(event.kind, event.key, event.value) for event in found]


async def test_put_compare_and_set_and_watch_work_across_robots(robot_1, robot_2, robot_3):
    watch = robot_3.key_events('map/')
    made = await robot_1.put('map/a', b'1')
    assert (made.status, made.result, made.version) == (Status.DECIDED, ResultStatus.DONE, 1)
    # The client rejects the first request; only the robot knows the limit for the second.
    large = await robot_1.put('map/a', bytes(600_000))
    assert large.status is Status.REFUSED and 'has 600,000 bytes' in large.reason
    large = await robot_1.transaction({'a': bytes(30_000), 'b': bytes(30_000)})
    assert large.status is Status.REFUSED and 'has 60,002 bytes' in large.reason
    read = await robot_2.get('map/a')
    assert read.item.value == b'1'
    assert (read.item.version, read.item.modified_index) == (1, made.index)

    swapped = await robot_2.put('map/a', b'\0\xff', expected_version=1, expected_value=b'1')
    assert (swapped.done, swapped.version) == (True, 2)
    late = await robot_1.put('map/a', b'3', expected_version=1)
    assert (late.status, late.result) == (Status.REFUSED, ResultStatus.CONFLICT)
    assert (late.version, late.modified_index) == (2, swapped.index)
    assert 'precondition failed' in late.reason
    by_index = await robot_1.put('map/a', b'4', expected_index=swapped.index)
    assert by_index.version == 3

    again = [await robot_1.put('map/b', b'b', request_id='map/b') for _ in range(2)]
    assert again[0] == again[1]
    gone = await robot_2.delete('map/b')
    assert (gone.done, gone.version) == (True, 0)
    assert (await robot_2.delete('map/b')).result is ResultStatus.NOT_FOUND
    assert (await robot_1.get('map/b')).item is None

    changes = [
        (PUT, 'map/a', b'1'),
        (PUT, 'map/a', b'\0\xff'),
        (PUT, 'map/a', b'4'),
        (PUT, 'map/b', b'b'),
        (DELETED, 'map/b', b''),
    ]
    assert await taken(watch, 5) == changes
    # A late watcher can also start from a given index.
    assert await taken(robot_3.key_events('map/', from_index=again[0].index), 2) == changes[3:]


async def test_a_range_is_paginated(robot_2):
    keys = [f'page/{number}' for number in range(7)]
    for number, key in enumerate(keys):
        await robot_2.put(key, b'x' * number)
    pages = [await robot_2.range('page/', count_max=3)]
    while pages[-1].more:
        pages.append(await robot_2.range('page/', after=pages[-1].items[-1].key, count_max=3))
    assert [[item.key for item in page.items] for page in pages] == [keys[:3], keys[3:6], keys[6:]]
    part = await robot_2.range(first='page/2', last='page/4', linearizable=False)
    assert [item.key for item in part.items] == ['page/2', 'page/3']
    assert (await robot_2.range('page/', first='page/5')).items[0].key == 'page/5'
    assert not (await robot_2.range('nothing/')).items


async def test_keys_end_with_their_lease(robot_1, robot_2):
    events = robot_2.key_events('lease/')
    # The TTL is long enough for the next steps, even on a busy machine.
    lease = (await robot_1.grant(10.0)).lease
    assert (await robot_1.put('lease/a', b'', lease=lease)).done
    assert (await robot_1.put('lease/b', b'', lease=lease)).done
    kept = await robot_1.keep_alive(lease)
    assert (kept.lease, kept.ttl) == (lease, 10.0)
    assert (await robot_1.get('lease/a')).item.lease == lease
    assert await taken(events, 4) == [
        (PUT, 'lease/a', b''),
        (PUT, 'lease/b', b''),
        (EXPIRED, 'lease/a', b''),
        (EXPIRED, 'lease/b', b''),
    ]
    assert (await robot_1.keep_alive(lease)).result is ResultStatus.LEASE_NOT_FOUND

    assert (await robot_1.grant(60.0, lease=7)).lease == 7
    await robot_1.put('lease/c', b'c', lease=7)
    assert (await robot_1.revoke(7)).done
    assert (await robot_1.get('lease/c')).item is None
    assert await taken(events, 2) == [(PUT, 'lease/c', b'c'), (DELETED, 'lease/c', b'')]


async def test_transactions_are_atomic_and_a_lock_is_exclusive(robot_2, robot_3):
    """Of two conflicting transactions at different robots, the later one changes nothing."""
    inside = []

    async def sell(client, order):
        async with client.lock('till', owner=order) as till:
            inside.append(order)
            # The other robot gets time to enter, if the lock lets it.
            await client.get('stock')
            assert till.held and inside == [order]
            inside.remove(order)
        versions = {'stock': 1, order: 0}
        sold = await client.transaction({'stock': '4', order: 'cup'}, expected_versions=versions)
        return sold.result

    assert (await robot_2.put('stock', '5')).done
    results = await asyncio.gather(sell(robot_2, 'order/1'), sell(robot_3, 'order/2'))
    assert sorted(results) == [ResultStatus.DONE, ResultStatus.CONFLICT]
    orders = await robot_2.range('order/')
    assert len(orders.items) == 1 and (await robot_2.get('stock')).value == b'4'


async def test_reads_and_watches_refuse_a_key_that_is_too_long(robot_1):
    assert (await robot_1.put(LONGEST, b'1')).done
    for read in (robot_1.get, robot_1.range, robot_1.shared.get, robot_1.shared.list):
        assert (await read(LONGEST)).status is Status.DECIDED
        answer = await read(TOO_LONG)
        assert answer.status is Status.REFUSED and 'has 257 characters' in answer.reason
    assert (await robot_1.range(after=LONGEST)).status is Status.DECIDED
    assert (await robot_1.read('s' * 2000)).status is Status.REFUSED
    for watch in (robot_1.key_events, robot_1.shared.changes):
        with pytest.raises(ValueError, match='has 257 characters'):
            await anext(watch(TOO_LONG))


def test_services_give_the_reason_for_a_refusal(probe):
    client = probe.node.create_client(KeyValue, '/robot_1/key_value')
    probe.wait_for(client.service_is_ready)

    def refused(**fields):
        answer = probe.insist(lambda: client.call_async(KeyValue.Request(**fields)))
        assert (answer.status, answer.result) == (Status.REFUSED, KeyValue.Response.NOT_ASKED)
        return answer.reason

    assert refused(operation=0) == '0 is not an operation of the key-value store'
    assert 'the key has 0 characters' in refused(operation=KeyValue.Request.PUT)
    assert 'the key has 257 characters' in refused(operation=2, key=TOO_LONG)
    assert 'expected version -2' in refused(operation=1, key='k', expected_version=-2)
    for ttl in (0.0, -1.0, float('nan'), 1e9):
        assert 'the ttl is' in refused(operation=KeyValue.Request.GRANT, ttl=ttl)
    assert '0 is not a valid lease id' in refused(operation=KeyValue.Request.KEEP_ALIVE)
    assert 'value_bytes_max' in refused(operation=1, key='k', value=bytes(40_000))
    assert 'timeout' in refused(operation=1, key='k', timeout=0.0)
    assert refused(operation=5, lease=2**64 - 1)
    for kind, name in ((Range, 'range'), (SharedRead, 'shared_read')):
        answer = probe.call(kind, f'/robot_1/{name}', kind.Request(key=TOO_LONG), again=True)
        assert 'has 257 characters' in answer.reason


def test_kv_commands_write_read_and_watch(capfd, monkeypatch):
    def kv(line):
        code = main(['kv', *line.split(), '--timeout', str(WAIT_S)])
        return (code, *capfd.readouterr())

    code, out, error = kv('put cli/a text --robot robot_1')
    assert (code, error) == (0, '') and out.startswith('v1 at index ')
    monkeypatch.setattr(sys, 'stdin', io.TextIOWrapper(io.BytesIO(b'\xff\n')))
    code, out, error = kv('put cli/b - --robot robot_2')
    assert (code, error) == (0, '')
    code, out, error = kv('put cli/a x --if-version 0 --robot robot_2')
    assert (code, out) == (1, '')
    assert error == (
        'CONFLICT: precondition failed: the version, index or value of the key differs '
        '(it has version 1)\n'
    )
    assert kv('get cli/a --robot robot_3') == (0, 'text', '')
    assert kv('get cli/c --local --robot robot_3') == (1, '', "there is no key 'cli/c'\n")
    code, out, error = kv('list cli/ --robot robot_3')
    assert [row.split(maxsplit=3) for row in out.splitlines()] == [
        ['v1', '-', 'cli/a', 'text'],
        ['v1', '-', 'cli/b', '<2 bytes>'],
    ]
    code, out, error = kv('delete cli/b --robot robot_1')
    assert (code, error) == (0, '')
    code, out, error = kv('watch cli/ --past --count 3 --robot robot_2')
    assert (code, error) == (0, '')
    assert [row.split()[1:] for row in out.splitlines()] == [
        ['PUT', 'cli/a', 'v1', 'text'],
        ['PUT', 'cli/b', 'v1', '<2', 'bytes>'],
        ['DELETED', 'cli/b'],
    ]
