"""
`swarm log export` from a real robot to the mock cluster of librdkafka (`test.mock.num.brokers`).

The mock speaks the Kafka protocol on loopback, but neither fences producers nor hides aborted
transactions.
"""

from __future__ import annotations

import asyncio
from contextlib import closing
import json
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition
from geometry_msgs.msg import PoseWithCovariance
import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.cli.main import main
from swarm_consensus.client import SwarmClient
from swarm_consensus.features.event_log.client.kafka_topic import (
    WINDOW,
    KafkaExportError,
    KafkaTopic,
)

ROBOT = ('--robot', 'robot_1', '--timeout', str(WAIT_S))


class Kafka:
    def __init__(self) -> None:
        self.owner = Producer({'test.mock.num.brokers': 1, 'log_level': 3})
        (broker,) = self.owner.list_topics(timeout=WAIT_S).brokers.values()
        self.servers = f'{broker.host}:{broker.port}'

    def partitions(self, topic: str) -> list[int]:
        return list(self.owner.list_topics(topic, timeout=WAIT_S).topics[topic].partitions)

    def fill(self, topic: str, count: int, size: int = 1) -> None:
        """Write unrelated messages to each partition."""
        for partition in self.partitions(topic) * count:
            self.owner.produce(topic, bytes(size), partition=partition)
        assert not self.owner.flush(WAIT_S)

    def exported(self, topic: str, count_min: int = 0) -> list:
        """Wait for `count_min` exported messages, and return all of them."""
        settings = {'group.id': 'test', 'enable.partition.eof': True, 'fetch.wait.max.ms': 50}
        found, unread, end_s = [], set(self.partitions(topic)), time.monotonic() + WAIT_S
        with closing(Consumer({'bootstrap.servers': self.servers, **settings})) as reader:
            reader.assign([TopicPartition(topic, each, 0) for each in unread])
            while unread or len(found) < count_min:
                message = reader.poll(max(0, end_s - time.monotonic()))
                assert message is not None, f'{len(found)} of {count_min}'
                if message.error():
                    unread.discard(message.partition())
                elif message.headers():
                    found.append(message)
        return found


def append(stream: str, data: list, **options) -> None:
    async def write() -> None:
        async with SwarmClient.connect('robot_1', timeout=WAIT_S) as client:
            async with asyncio.timeout(WAIT_S):
                while not (await client.log.append(stream, data, timeout=WAIT_S, **options)).done:
                    await asyncio.sleep(0.1)

    asyncio.run(write())


def test_each_record_reaches_kafka_once(processes, tmp_path, capfd):
    kafka = Kafka()
    swarm = RobotProcesses(processes, 1, {'streams': ['orders', 'poses']})
    swarm.start_all()

    def command(topic: str, *more: str, stream: str = 'orders') -> list[str]:
        return ['log', 'export', stream, f'kafka://{kafka.servers}/{topic}', *more, *ROBOT]

    def export(*words: str, **options: str) -> tuple[int, str]:
        return main(command(*words, **options)), ''.join(capfd.readouterr())

    values = [b'%d' % number for number in range(25_000)]
    append('orders', values[:2], key=['a', ''])
    code, text = export('site')
    assert code == 0 and text.startswith('2 records')
    keys = [each.key() for each in kafka.exported('site')]
    assert keys == [b'robot_1/orders/a', b'robot_1/orders']

    # The exporter finds its position among unrelated messages, and is killed mid-export.
    kafka.fill('site', 4 * WINDOW)
    follow = [sys.executable, '-m', 'swarm_consensus.cli.main', *command('site', '--follow')]
    exporter = processes.start(follow, 'export')
    append('orders', values[2:-1])
    kafka.exported('site', 3)
    exporter.kill()
    exporter = processes.start([*follow, '--offset', '0'], 'export')
    append('orders', values[-1:])
    kafka.exported('site', len(values))

    # The robot restarts with a new disk, so its offsets restart at 0.
    swarm.kill(['robot_1'])
    swarm.start('robot_1', {'storage_folder': str(tmp_path / 'new')})
    append('orders', [b'anew'])
    exporter.wait_for_output('as after a new disk')
    kafka.exported('site', len(values) + 1)
    assert exporter.interrupt() == 0
    found = kafka.exported('site')
    assert [each.value() for each in found] == [*values, b'anew']
    assert [int(dict(each.headers())['offset']) for each in found] == [*range(len(values)), 0]

    append('poses', [PoseWithCovariance()])
    append('poses', [b'\xff'])
    assert export('json', '--json', stream='poses')[0] == 0
    pose, raw = [json.loads(each.value()) for each in kafka.exported('json')]
    assert (pose['value']['covariance'], raw['base64']) == ([0.0] * 36, '/w==')

    # The mock cluster retains 5 MB per partition.
    kafka.fill('old', 7, 900_000)
    code, text = export('old')
    assert code == 1 and 'set the start with --offset or --since' in text

    settings = tmp_path / 'kafka.conf'
    settings.write_text('# small\nmessage.max.bytes = 1000\n')
    append('orders', [bytes(2_000)])
    code, text = export('site', '--kafka-config', str(settings))
    assert code == 1 and 'record 1 of orders (2,000 bytes)' in text and 'too large' in text
    code, text = export('site', '--kafka-config', str(settings), '--skip-refused')
    assert code == 0 and text.startswith('0 records') and 'It is skipped' in text
    assert export('site')[1].startswith('1 records')


def test_unknown_kafka_setting_is_named_in_the_error():
    kafka = Kafka()
    with pytest.raises(KafkaExportError, match='cannot begin.*colour'):
        KafkaTopic({'bootstrap.servers': kafka.servers, 'colour': 'red'}, 't', 'r/s', WAIT_S)
