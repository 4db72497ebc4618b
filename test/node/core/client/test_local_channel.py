"""The local channel between the Python client and real robots."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path
from random import Random
import threading
import time

from lifecycle_msgs.msg import Transition
import pytest
import rclpy
from rclpy.executors import MultiThreadedExecutor, SingleThreadedExecutor
from std_msgs.msg import String
from swarm_testing.bare_channel import BareChannel
from swarm_testing.node_probe import NodeProbe
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.seeds import BASE

from swarm_consensus.client import Status, SwarmClient
from swarm_consensus.core.base.calls import CallStatus
from swarm_consensus.core.client import calls as client_calls
from swarm_consensus.core.client.channel.endpoint import channel_endpoints
from swarm_consensus.core.client.channel.server import OPEN_CALLS_MAX
from swarm_consensus.core.client.channel.wire import ChannelOffer
from swarm_consensus.core.client.channels import Channels
from swarm_consensus.core.client.service_calls import ServiceCall
from swarm_consensus.core.radio.wire.codec import Codec
from swarm_consensus.core.ros.qos import latched_qos
from swarm_consensus.features.keyvalue.messages import KeyValueRequest, RangeRequest
from swarm_consensus.features.keyvalue.protocol.operations import Expected, Grant, Put, Revoke

QUICK = {'name_probe': 0.0}
NODE = '/robot_1/consensus_node'
TIMEOUT_NS = 30 * 10**9
KEY_VALUE, RANGE = channel_endpoints()['key_value'], channel_endpoints()['range']


def is_open(swarm, place=0):
    client = swarm._bridge._running_thread().client if hasattr(swarm, '_bridge') else swarm
    return bool(client._connection.channels.robots[place].services)


async def opened(swarm, place=0):
    """Make requests until the channel to a robot is open."""
    async with asyncio.timeout(WAIT_S):
        while not is_open(swarm, place):
            await swarm.get('k', linearizable=False)
            await asyncio.sleep(0.02)


def start_puts(swarm, count):
    return asyncio.gather(*(swarm.put('counted', str(n)) for n in range(count)))


def without_services(patch):
    """Make every request fail that takes a service."""
    patch.setattr(ServiceCall, '_send_to_service', lambda *_: 1 / 0)


async def everything(swarm, prefix):
    """Make valid and invalid requests; return the outcomes without their log indices."""
    key = f'{prefix}/k'
    lease = (await swarm.grant(60)).lease
    requests = [
        lambda: swarm.put(key, bytearray(b'\0\xff'), lease=lease, timeout=30),
        lambda: swarm.put(key, 'é', expected_version=1, expected_value=b'\0\xff'),
        lambda: swarm.put(key, b'', expected_version=1),
        *(lambda size=size: swarm.put(key, bytes(size)) for size in (32_768, 40_000, 600_000)),
        *(lambda bad=bad: swarm.put(bad, b'') for bad in ('', 'k' * 257, 'a\0', 3)),
        *(lambda bad=bad: swarm.put(key, b'', lease=bad) for bad in (-1, 2**63, 1.0, 999)),
        *(lambda bad=bad: swarm.put(key, b'', timeout=bad) for bad in (0, 'long', None)),
        *(lambda bad=bad: swarm.put(key, b'', request_id=bad) for bad in ('a\0', 'i' * 300)),
        lambda: swarm.put(key, b'', expected_version=-2),
        lambda: swarm.put('swarm_consensus/k', b''),
        *(lambda ttl=ttl: swarm.grant(ttl) for ttl in (0.0, float('nan'), 1e12, 'long', True)),
        *(lambda each=each: swarm.keep_alive(each) for each in (lease, 0)),
        lambda: swarm.transaction({key: b'1'}, delete=['none'], lease=lease),
        lambda: swarm.transaction({key: b'2'}, expected_versions={'none': 1}),
        *(lambda n=n: swarm.transaction(dict.fromkeys('ab', bytes(n))) for n in (30_000, 300_000)),
        lambda: swarm.transaction(dict.fromkeys(map(str, range(129)), b'')),
        swarm.transaction,
        *(lambda each=each: swarm.get(each) for each in (key, 'k' * 256, 'k' * 300)),
        *(lambda n=n: swarm.range(prefix, count_max=n) for n in (0, 5, -1, 2**32)),
        lambda: swarm.delete(key, expected_value='other'),
        lambda: swarm.revoke(lease),
        lambda: swarm.delete(key),
    ]
    outcomes = []
    for request in requests:
        try:
            answer = await request()
        except (ValueError, TypeError) as error:
            outcomes.append(repr(error).replace(prefix, ''))
            continue
        is_read = hasattr(type(answer), 'items')
        if is_read and not answer:
            outcomes.append(answer)
        elif is_read:
            items = [(each.value, each.version, each.lease == lease) for each in answer.items]
            outcomes.append((replace(answer, items=(), applied_index=0), items))
        else:
            outcomes.append(replace(answer, index=0, modified_index=0, lease=answer.lease == lease))
    return outcomes


def check_bad_clients(offer, pid):
    """Invalid calls are refused, and a client that does not read cannot bloat the robot."""
    with BareChannel(offer, bytes(16)) as stranger:
        assert stranger.socket.recv(16) == b''
    unchecked = Codec({0: KeyValueRequest})
    invalid = (Put('', b''), Put('a\0', b''), Put('k', b'', 0, Expected(-2)), Grant(0), Revoke(0))
    with BareChannel(offer) as client:
        assert client.call(7, b'')[0] == CallStatus.UNAVAILABLE
        for operation in invalid:
            payload = unchecked.encode(KeyValueRequest(0, operation, '', TIMEOUT_NS))
            assert client.call(KEY_VALUE.number, payload)[0] == CallStatus.REFUSED
        # A valid put of a key of the package: the runtime refuses it, whatever the field `key` is.
        put = KeyValueRequest(5, Put('swarm_consensus/format', b'1'), '', 2**63 - 1)
        _, payload = client.call(KEY_VALUE.number, KEY_VALUE.encode_request(put))
        assert KEY_VALUE.responses.decode(payload).status is Status.REFUSED
        put = KeyValueRequest(0, Put('changed', b'value', 0, Expected(0, 0, b'')), '', TIMEOUT_NS)
        read = RangeRequest(0, 'a', 'b', 10, True, TIMEOUT_NS)
        random, statuses = Random(BASE), set()
        for _ in range(200):
            endpoint, request = random.choice(((KEY_VALUE, put), (RANGE, read)))
            payload = bytearray(endpoint.encode_request(request))
            at = random.randrange(len(payload))
            payload[at : at + random.choice((0, 1, 1, 9))] = random.randbytes(1)
            statuses.add(client.call(endpoint.number, bytes(payload))[0])
        assert statuses == {CallStatus.OK, CallStatus.REFUSED}, f'seed {BASE}'

    def peak_mb():
        return int(Path(f'/proc/{pid}/status').read_text().split('VmHWM:')[1].split()[0]) >> 10

    before = peak_mb()
    with BareChannel(offer) as stuck, BareChannel(offer) as client:
        # The responses would have 450 MB.
        payload = RANGE.encode_request(RangeRequest(0, 'large/', 'large0', 100, False, 0))
        stuck.send([(RANGE.number, payload)] * 500)
        for _ in range(3):
            assert client.call(RANGE.number, payload)[0] == CallStatus.OK
        assert list(stuck.responses()) == []
    assert peak_mb() - before < 150


def test_channel_matches_ros_services_and_ignores_invalid_clients(processes, monkeypatch):
    robot = RobotProcesses(processes, 1, QUICK).start('robot_1')

    async def main(offer):
        with monkeypatch.context() as patch:
            patch.setattr(Channels, 'subscribe_to_offers', lambda _: None)
            async with SwarmClient.connect('robot_1') as swarm:
                # Transactions need the format that the robot puts in force after its start.
                while not (await swarm.transaction({'k': b''})).done:
                    await asyncio.sleep(0.05)
                expected = await everything(swarm, 'service')
        async with SwarmClient.connect('robot_1') as swarm:
            await opened(swarm)
            assert await everything(swarm, 'channel') == expected
            without_services(monkeypatch)
            large = [swarm.put(f'large/{n}', bytes(30_000)) for n in range(30)]
            assert all(each.done for each in await asyncio.gather(*large))
            await asyncio.to_thread(check_bad_clients, offer, robot.pid)
            assert [each.version for each in await start_puts(swarm, 200)] == [*range(1, 201)]

            # The client's thread receives the response while the loop is blocked.
            put = asyncio.create_task(swarm.put('k', b''))
            await asyncio.sleep(0)
            calls = swarm._bridge._running_thread().client._connection.channels.robots[0].calls
            deadline = time.monotonic() + WAIT_S
            while calls:
                assert time.monotonic() < deadline
                time.sleep(0.01)  # noqa: ASYNC251
            assert (await put).done

    with NodeProbe('/robot_1') as probe:
        offers = probe.collect(String, 'local_channel', latched_qos(1))
        asyncio.run(main(ChannelOffer.from_text(probe.wait_for(lambda: offers)[0].data)))


def test_channel_works_with_every_executor(processes, monkeypatch):
    RobotProcesses(processes, 1, QUICK).start('robot_1')
    # An earlier test that failed may have left its client, and the client's thread, open.
    earlier_threads = set(threading.enumerate())
    with NodeProbe('/') as probe:
        for kind in (SingleThreadedExecutor, MultiThreadedExecutor):
            node, executor = (
                rclpy.create_node('user', context=probe.context),
                kind(context=probe.context),
            )
            swarm = SwarmClient(node, robot='robot_1')

            def result(future, node=node, executor=executor):
                rclpy.spin_until_future_complete(node, future, executor, WAIT_S)
                return future.result()

            deadline = time.monotonic() + WAIT_S
            while not is_open(swarm):
                assert result(swarm.get('k')).status is Status.DECIDED
                assert time.monotonic() < deadline
            with monkeypatch.context() as patch:
                without_services(patch)
                threads = []
                puts = [swarm.put(kind.__name__, b'') for _ in range(50)]
                puts[0].add_done_callback(
                    lambda _, threads=threads: threads.append(threading.current_thread().name)
                )
                assert [result(each).version for each in puts] == [*range(1, 51)]
            swarm.close()
            executor.shutdown()
            node.destroy_node()
            remaining = [thread.name for thread in set(threading.enumerate()) - earlier_threads]
            assert 'swarm_channel' not in [*threads, *remaining]


def test_requests_keep_their_order_when_the_channel_opens(processes):
    RobotProcesses(processes, 1, QUICK).start('robot_1')

    async def main():
        async with SwarmClient.connect('robot_1') as swarm:
            await opened(swarm)
            channels = swarm._bridge._running_thread().client._connection.channels
            # An invalid request takes the service, which loses nothing once it has answered.
            assert (await swarm.put('', b'')).status is Status.REFUSED
            puts = []
            for number in range(600):
                puts.append(asyncio.create_task(swarm.put('counted', str(number))))
                await asyncio.sleep(0)
                if number == 200:
                    channels.robots[0].socket._socket.shutdown(2)
                elif number == 400:
                    channels._connect(channels.robots[0])
            assert [(await each).version for each in puts] == [*range(1, 601)]
            await opened(swarm)

    asyncio.run(main())


def test_pending_requests_apply_once_after_a_kill_and_restart(processes):
    robots = RobotProcesses(processes, 1, QUICK)
    robots.start('robot_1')

    async def main():
        async with SwarmClient.connect('robot_1') as swarm:
            await opened(swarm)
            first = await swarm.put('k', b'')
            puts = start_puts(swarm, 500)
            await swarm.get('k', linearizable=False)
            robots.kill(['robot_1'])
            robots.start('robot_1')
            assert sorted(each.version for each in await puts) == [*range(1, 501)]
            await opened(swarm)
            assert (await swarm.get('k')).item.modified_index == first.index
            assert (await swarm.get('counted')).item.version == 500

    asyncio.run(main())


def test_pending_requests_fail_over_to_the_next_robot(swarm, probe):
    async def main():
        async with SwarmClient.connect(swarm.names) as client:
            await opened(client)
            await opened(client, 1)
            assert (await client.put('k', b'')).done
            swarm['robot_1'].suspend()
            puts = start_puts(client, 50)
            await asyncio.sleep(0.1)
            swarm.kill(['robot_1'])
            assert sorted(each.version for each in await puts) == [*range(1, 51)]

    asyncio.run(main())


@pytest.mark.parametrize('local_channel', [True, False])
def test_write_interrupted_by_deactivation_returns_unknown(processes, local_channel):
    """The robot has no quorum, so the change waits. It must not be reported as refused."""
    RobotProcesses(processes, 2, {**QUICK, 'local_channel': local_channel}).start('robot_1')

    async def main(probe):
        async with SwarmClient.connect('robot_1') as swarm:
            await swarm.put('', b'')
            if local_channel:
                await opened(swarm)
            put = asyncio.create_task(swarm.put('k', b''))
            await swarm.get('k', linearizable=False)
            await asyncio.sleep(0.3)
            assert is_open(swarm) == local_channel
            assert probe.change_state(NODE, Transition.TRANSITION_DEACTIVATE)
            interrupted = await put
            assert interrupted.status is Status.UNKNOWN
            # The robot says so on the service; on the channel, the client's retry is refused.
            assert 'deactivated' in interrupted.reason or 'not active' in interrupted.reason
            refused = await swarm.put('k', b'')
            assert (refused.status, refused.reason) == (Status.REFUSED, 'the node is not active')
            assert probe.change_state(NODE, Transition.TRANSITION_ACTIVATE)
            if local_channel:
                await opened(swarm)
            assert (await swarm.put('k', b'', timeout=0.1)).status is not Status.DECIDED

    with NodeProbe('/') as probe:
        asyncio.run(main(probe))


def test_a_stop_does_not_wait_behind_other_calls(processes, monkeypatch):
    """The robot has no quorum, so it keeps even cancelled puts open and stops reading."""
    # Allow for busy cores, but end the stop before the puts time out.
    monkeypatch.setattr(client_calls, 'GRACE_S', WAIT_S / 2)
    RobotProcesses(processes, 2, QUICK).start('robot_1')

    async def main():
        async with SwarmClient.connect('robot_1') as swarm:
            await opened(swarm)
            connection = swarm._bridge._running_thread().client._connection
            await swarm.fleet.motion(timeout=0.1)
            async with asyncio.timeout(WAIT_S):
                while not connection.service_clients(None, 'stop')[0].service_is_ready():  # noqa: ASYNC110
                    await asyncio.sleep(0.02)
            puts = [asyncio.create_task(swarm.put('k', b'')) for _ in range(2 * OPEN_CALLS_MAX)]
            await asyncio.sleep(0)
            for put in puts:
                put.cancel()
            async with asyncio.timeout(WAIT_S):
                while connection.channels.robots[0].calls:  # noqa: ASYNC110
                    await asyncio.sleep(0.02)
            assert (await swarm.fleet.stop(timeout=3.0)).stops

    asyncio.run(main())


def test_client_falls_back_to_services_for_a_remapped_service(processes):
    RobotProcesses(processes, 1, QUICK).start('robot_1')
    RobotProcesses(processes, 1, {**QUICK, 'swarm': 'other', 'robots': ['other']}).start('other')

    async def main():
        remap = ['-r', '/robot_1/key_value:=/other/key_value']
        async with (
            SwarmClient.connect('robot_1', ros_arguments=remap) as swarm,
            SwarmClient.connect('other') as at_other,
        ):
            await opened(swarm)
            assert (await swarm.put('k', b'v')).done
            assert (await swarm.get('k')).value is None
            assert (await at_other.get('k')).value == b'v'

    asyncio.run(main())
