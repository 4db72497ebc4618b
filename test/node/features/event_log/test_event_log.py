"""The event log of real robots over DDS: services, client, command line, and captured topics."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
import json
import time

from mcap.reader import make_reader
import pytest
from rosbags.interfaces import QosDurability
from rosbags.rosbag2 import Reader
from std_msgs.msg import Bool, String
from swarm_testing.patience import WAIT_S
from swarm_testing.polling import until
from swarm_testing.processes import ProcessGroup
from swarm_testing.robot_processes import RobotProcesses
from swarm_testing.swarm_probe import LATCHED, SwarmProbe
from swarm_testing.swarm_processes import shared_processes

from swarm_consensus.cli.main import main
from swarm_consensus.client import Status, SwarmClient
from swarm_consensus.core.ros.definitions import definition
from swarm_consensus.msg import Decision

# All tests share one swarm. Each uses its own streams, and the last one kills a robot.
PARAMETERS = {
    'streams': ['orders', 'words', 'notes', 'lines', 'shared', 'song', 'maps'],
    'stream.maps.topic': 'map',
    'stream.maps.play': 'old_map',
    'stream.song.topic': 'sung',
    'stream.song.record_bytes_max': 100,
    'stream.song.play': 'echo',
    'stream.song.play_speed': 0.5,
    'stream.words.topic': 'words',
    'stream.lines.topic': 'lines',
    'stream.orders.record_bytes_max': 1000,
    'stream.shared.copies': 2,
    'stream.shared.acks': 2,
}


@pytest.fixture(scope='module')
def group(tmp_path_factory) -> Iterator[ProcessGroup]:
    with shared_processes(tmp_path_factory.mktemp('event_log')) as processes:
        yield processes


@pytest.fixture(scope='module')
def swarm(group) -> RobotProcesses:
    robots = RobotProcesses(group, 2, PARAMETERS)
    robots.start_all()
    return robots


@pytest.fixture(scope='module')
def probe(swarm) -> Iterator[SwarmProbe]:
    with SwarmProbe(swarm.names) as it:
        it.wait_until_ready()
        yield it


@pytest.fixture(autouse=True)
def patient_playback(monkeypatch) -> None:
    """Let `swarm log play` wait for its subscriber, however long discovery takes."""
    monkeypatch.setattr('swarm_consensus.features.event_log.client.export.MATCH_S', WAIT_S)


async def found(client, stream: str, count: int) -> list:
    """Wait until a stream has `count` records, and return its first records."""
    page = await until(
        lambda: client.log.read(stream, wait=0.5),
        lambda page: len(page.raise_for_status().records) >= count,
    )
    return list(page.records)


def test_records_are_appended_once_can_be_followed_and_survive_a_restart(swarm, probe, tmp_path):
    async def everything() -> None:
        async with SwarmClient.connect('robot_1') as client:
            following = client.log('orders')
            first = await client.log.append('orders', [{'n': 1}, {'n': 2}], key=['a', ''])
            assert (first.done, first.offset) == (True, 0)
            assert [(await anext(following)).value for _ in range(2)] == [{'n': 1}, {'n': 2}]
            for repeated in (0, 1):
                answer = await client.log.append('orders', 'three', producer='scanner', number=7)
                assert (answer.offset, answer.repeated) == (2, repeated)
            refused = await client.log.append('orders', bytes(1001))
            assert refused.status is Status.REFUSED and '1,001 bytes' in refused.reason
            answers = await asyncio.gather(*[client.log.append('orders', 'x') for _ in range(50)])
            assert sorted(answer.offset for answer in answers) == list(range(3, 53))
            # Each decision is recorded once, without any configuration.
            assert (await client.propose('animal', 'cat', timeout=WAIT_S)).choice == 'cat'
            (decision,) = (await client.log.read('decisions')).records
            assert isinstance(decision.value, Decision) and decision.value.choice == 'cat'
            assert 'transient_local' in decision.qos
            publisher = probe.node.create_publisher(String, '/robot_1/words', 10)
            probe.wait_for(lambda: publisher.get_subscription_count() > 0)
            publisher.publish(String(data='hello'))
            (word,) = await found(client, 'words', 1)
            assert (word.value, word.topic) == (String(data='hello'), '/robot_1/words')
            swarm.kill(['robot_1'])
            swarm.start('robot_1')
            answer = await client.log.append(
                'orders', 'three', producer='scanner', number=7, timeout=WAIT_S
            )
            assert (answer.offset, answer.repeated) == (2, 1)
            assert (await client.log.append('orders', 'after')).offset == 53
            records = [record async for record in client.log('orders', offset=51, follow=False)]
            assert [record.data for record in records] == [b'x', b'x', b'after']
            assert (await client.propose('animal', 'dog', timeout=WAIT_S)).choice == 'dog'
            decisions = [each async for each in client.log('decisions', follow=False)]
            assert [each.value.choice for each in decisions] == ['cat', 'dog']
            # A consumer resumes at the offset stored under its name.
            for wanted in ({'n': 1}, {'n': 2}):
                async with client.log.consume('orders', 'billing', ['robot_1']) as orders:
                    assert (await asyncio.wait_for(anext(orders), WAIT_S)).value == wanted
                    await orders.done()
            for missing in ('nothing', 'orders'):
                answer = await client.log.read(missing, offset=99)
                assert answer.status is Status.REFUSED
                assert 'no stream' in answer.reason or 'is out of range' in answer.reason

    asyncio.run(everything())


def test_log_commands_append_export_and_play_records(swarm, probe, capfd, tmp_path):
    def log(*words: str):
        code = main(['log', *words, '--robot', 'robot_1', '--timeout', str(WAIT_S)])
        return (code, *capfd.readouterr())

    assert log('append', 'notes', 'first', '--key', 'a') == (0, 'record 0\n', '')
    assert log('append', 'notes', 'second') == (0, 'record 1\n', '')
    code, out, error = log('read', 'notes')
    assert (code, error) == (0, '')
    assert [each.split()[3:] for each in out.splitlines()] == [['[a]', 'first'], ['second']]
    code, out, _ = log('tail', 'notes', '--last', '1', '--count', '1', '--json')
    assert (code, json.loads(out)['value']) == (0, 'second')
    code, out, _ = log('list')
    assert code == 0 and '0..1' in next(x for x in out.splitlines() if 'notes' in x)
    file = tmp_path / 'notes.mcap'
    assert log('export', 'notes', str(file)) == (0, f'2 records in {file}\n', '')
    with file.open('rb') as opened:
        messages = list(make_reader(opened).iter_messages())
    assert [message.data for _, _, message in messages] == [b'first', b'second']
    assert all(schema is not None for schema, _, _ in messages)
    code, _, error = log('export', 'notes', str(file))
    assert (code, error) == (1, f'{file}: File exists\n')
    assert log('read', 'nothing')[0] == 1

    publisher = probe.node.create_publisher(String, '/robot_1/lines', 10)
    probe.wait_for(lambda: publisher.get_subscription_count() > 0)
    publisher.publish(String(data='again'))
    heard = []
    probe.node.create_subscription(String, '/played', heard.append, 10)

    async def captured() -> None:
        async with SwarmClient.connect('robot_1') as client:
            await found(client, 'lines', 1)

    asyncio.run(captured())
    assert log('play', 'lines', '--topic', '/played') == (0, '1 messages\n', '')
    probe.wait_for(lambda: bool(heard))
    assert heard == [String(data='again')]


def test_a_latched_topic_is_latched_in_files_and_in_playback(swarm, probe, tmp_path):
    probe.node.create_publisher(String, '/robot_1/map', LATCHED).publish(String(data='hall'))

    async def captured() -> None:
        async with SwarmClient.connect('robot_1') as client:
            await found(client, 'maps', 1)

    asyncio.run(captured())
    # A latched subscription does not match a volatile publisher.
    by_robot = probe.collect(String, '/robot_1/old_map', LATCHED)
    by_command = probe.collect(String, '/played_map', LATCHED)
    robot, file = ('--robot', 'robot_1', '--timeout', str(WAIT_S)), tmp_path / 'maps.mcap'
    assert main(['log', 'play', 'maps', '--topic', '/played_map', *robot]) == 0
    probe.wait_for(lambda: by_robot == by_command == [String(data='hall')])
    assert main(['log', 'export', 'maps', str(file), *robot]) == 0
    with Reader(file) as bag:
        (connection,) = bag.connections
        (qos,) = connection.ext.offered_qos_profiles
        assert qos.durability is QosDurability.TRANSIENT_LOCAL
        assert connection.msgdef.data.endswith(definition('std_msgs/msg/String'))


def test_stream_playback_sends_history_to_a_late_subscriber_then_new_records(swarm, probe):
    publisher = probe.node.create_publisher(String, '/robot_2/sung', 10)
    probe.wait_for(lambda: publisher.get_subscription_count() > 0)
    for text in ('do', 'too long' * 100, 're'):
        time.sleep(0.25)
        publisher.publish(String(data=text))
    # A message that is queued for capture is kept after its publisher is destroyed.
    publisher.wait_for_all_acked()
    probe.node.destroy_publisher(publisher)

    async def play() -> None:
        async with SwarmClient.connect('robot_2') as client:
            await found(client, 'song', 2)
            begun_s = time.monotonic()
            heard = probe.collect(String, '/robot_2/echo')
            for data in ('no message', Bool(), String(data='mi')):
                await client.log.append('song', data, timeout=WAIT_S)
            probe.wait_for(lambda: len(heard) >= 2)
            # Playback runs at half speed; a slow machine only makes it take longer.
            assert time.monotonic() - begun_s > 0.9
            probe.wait_for(lambda: len(heard) == 3)
            assert [each.data for each in heard] == ['do', 're', 'mi']

    asyncio.run(play())
    swarm['robot_2'].wait_for_output('skipping records that are not ROS messages')
    swarm['robot_2'].wait_for_output('the topic has type std_msgs/msg/String')


@pytest.mark.parametrize(('topic', 'text'), [('sung', 'another topic'), ('a b', 'Invalid topic')])
def test_invalid_playback_topic_is_rejected_at_startup(group, topic, text):
    robot = RobotProcesses(group, 3, {**PARAMETERS, 'stream.song.play': topic}).start('robot_3')
    assert text in robot.wait_for_output('stream.song.play: ')
    assert robot.wait() == 2


def test_records_replicated_on_two_robots_survive_loss_of_the_writer(swarm, probe, capfd):
    async def write() -> None:
        async with SwarmClient.connect('robot_1') as client:
            for number in range(20):
                answer = None
                while answer is None or answer.status is Status.UNKNOWN:
                    answer = await client.log.append(
                        'shared', f'{number}', producer='p', number=number + 1, timeout=WAIT_S
                    )
                assert (answer.done, answer.offset) == (True, number), answer.reason

    async def read() -> None:
        async with SwarmClient.connect('robot_2') as client:
            copy = client.log('@robot_1/shared', follow=False)
            assert [record.data async for record in copy] == [b'%d' % n for n in range(20)]
            missing = await client.log.read('@robot_1/orders', timeout=WAIT_S)
            assert missing.status is Status.REFUSED and "no copy of 'orders'" in missing.reason
        # With several robots too, a consumer falls back to the robot that the client is using.
        async with SwarmClient.connect(['robot_1', 'robot_2']) as client:
            # DDS may still list the robot that was killed.
            async with asyncio.timeout(WAIT_S):
                while (await client.status()).robot != 'robot_2':
                    await asyncio.sleep(0.1)
            page = await client.log.of('').read('@robot_1/shared', timeout=WAIT_S)
            assert len(page.records) == 20

    asyncio.run(write())
    swarm.kill(['robot_1'])
    asyncio.run(read())
    assert main(['log', 'list', '--robot', 'robot_2', '--timeout', str(WAIT_S)]) == 0
    assert '0..19' in next(x for x in capfd.readouterr().out.splitlines() if '@robot_1/shared' in x)
