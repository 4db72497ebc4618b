"""Tests of exported and refused Kafka records, using librdkafka's mock cluster."""

from __future__ import annotations

import asyncio
from contextlib import closing
import ctypes
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.event_log.client import kafka_topic
from swarm_consensus.features.event_log.client.kafka_export import KafkaExport
from swarm_consensus.features.event_log.client.kafka_topic import (
    KafkaExportError,
    KafkaTopic,
    RecordRefusedError,
)
from swarm_consensus.features.event_log.client.values import LogPage, LogRecord

TIME_MS = 1_700_000_000_000
PRODUCE = 0
LIST_OFFSETS = 2


class Broker:
    """A mock broker with the topic `t`. Only the C API can make it answer with errors."""

    def __init__(self):
        loaded = Path('/proc/self/maps').read_text().split()
        self._c = c = ctypes.CDLL(next(each for each in loaded if '/librdkafka' in each))
        c.rd_kafka_new.restype = c.rd_kafka_mock_cluster_new.restype = ctypes.c_void_p
        c.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
        self._owner = ctypes.c_void_p(c.rd_kafka_new(0, None, None, ctypes.c_size_t(0)))
        self._cluster = ctypes.c_void_p(c.rd_kafka_mock_cluster_new(self._owner, 1))
        c.rd_kafka_mock_topic_create(self._cluster, b't', 1, 1)
        servers = c.rd_kafka_mock_cluster_bootstraps(self._cluster).decode()
        self.settings = {'bootstrap.servers': servers}

    def answer(self, *codes, request=PRODUCE):
        """Answer the next requests of a kind with these error codes; 0 accepts one."""
        self._c.rd_kafka_mock_push_request_errors_array(
            self._cluster, request, ctypes.c_size_t(len(codes)), (ctypes.c_int * len(codes))(*codes)
        )

    def set_topic_error(self, code):
        """Report this error code for the topic in all metadata; 0 ends that."""
        self._c.rd_kafka_mock_topic_set_error(self._cluster, b't', code)

    def messages(self):
        own = {'group.id': 'test', 'enable.partition.eof': True, 'fetch.wait.max.ms': 50}
        found = []
        with closing(Consumer(self.settings | own)) as reader:
            reader.assign([TopicPartition('t', 0, 0)])
            while not (message := reader.poll(WAIT_S)).error():
                found.append(message)
        return found

    def values(self):
        return [each.value() for each in self.messages()]

    def close(self):
        self._c.rd_kafka_mock_cluster_destroy(self._cluster)
        self._c.rd_kafka_destroy(self._owner)


@pytest.fixture
def broker():
    with closing(Broker()) as it:
        yield it


def record(offset, data, key='', encoding=''):
    return LogRecord(offset, (TIME_MS + offset) * 10**6, 0, data, key, '', encoding, '')


class Log:
    def __init__(self, records):
        self._records = tuple(records)

    async def read(self, _, *, offset, count_max, **__):
        page = self._records[offset:][:count_max]
        return LogPage(Status.DECIDED, '', page, (offset or 0) + len(page), len(self._records))


def export(broker, records, encode=None, *, skip=False):
    """Return how many records were exported, and the warnings."""
    warnings = []
    # With a long linger time, each transaction is a single produce request.
    settings = broker.settings | {'linger.ms': '5000'}
    with closing(KafkaTopic(settings, 't', 'r/s', WAIT_S)) as topic:
        it = KafkaExport(
            Log(records), 's', topic,
            follow=False, timeout_s=WAIT_S, warn=warnings.append, skip_refused=skip,
        )  # fmt: skip
        return asyncio.run(it.run(None, None, encode)), warnings


@pytest.mark.parametrize('encode', [None, lambda each: each.data])
def test_export_writes_tombstones_and_record_timestamps(broker, encode):
    export(broker, [record(0, b'a', 'k'), record(1, b''), record(2, b'', 'k')], encode)
    found = [(each.value(), each.timestamp()[1] - TIME_MS) for each in broker.messages()]
    assert found == [(b'a', 0), (b'', 1), (None, 2)]


def test_json_records_arrive_as_valid_json(broker):
    export(broker, [record(0, b'{"range": Infinity}', encoding='json'), record(1, b'NaN')])
    assert broker.values() == [b'{"range": null}', b'NaN']


def test_message_size_limit_is_left_to_the_broker(broker):
    assert export(broker, [record(0, bytes(2_000_000))]) == (1, [])


@pytest.mark.parametrize('code', [KafkaError.MSG_SIZE_TOO_LARGE, KafkaError.INVALID_RECORD])
def test_rejected_record_is_reported_and_can_be_skipped(broker, code):
    records = [record(offset, b'%d' % offset) for offset in range(4)]
    # The requests hold 0-3, 0-1, 2-3 and 2.
    broker.answer(code, 0, code, code)
    with pytest.raises(KafkaExportError, match='record 2 of s .*Broker.*--skip-refused'):
        export(broker, records)
    assert broker.values() == [b'0', b'1']
    broker.answer(code, code)
    count, (warning,) = export(broker, records, skip=True)
    assert count == 1 and 'record 2 of s' in warning
    assert broker.values() == [b'0', b'1', b'3']


def test_broker_rejection_is_detected_while_later_records_are_in_flight(broker):
    broker.answer(KafkaError.MSG_SIZE_TOO_LARGE)
    with closing(KafkaTopic(broker.settings, 't', 'r/s', WAIT_S)) as topic:

        def encode(each):
            # Waits for the broker's answer to the previous record.
            topic._producer.flush(WAIT_S)
            return each.data

        with pytest.raises(RecordRefusedError, match='too large'):
            topic.write([record(0, b'a'), record(1, b'b')], encode)


def test_transient_export_error_skips_no_record(broker):
    broker.answer(KafkaError.TOPIC_AUTHORIZATION_FAILED)
    with pytest.raises(KafkaExportError, match='not confirmed'):
        export(broker, [record(0, b'a')], skip=True)
    assert export(broker, [record(0, b'a')]) == (1, [])


def test_first_export_waits_for_topic_that_broker_creates_on_demand(broker, monkeypatch):
    # Kafka's AutoTopicCreationManager answers before the topic exists; the mock would not.
    answers = [KafkaError.UNKNOWN_TOPIC_OR_PART, KafkaError.LEADER_NOT_AVAILABLE, 0]

    class ProducerDuringCreation(Producer):
        def list_topics(self, *arguments, **options):
            broker.set_topic_error(answers.pop(0))
            return super().list_topics(*arguments, **options)

    monkeypatch.setattr(kafka_topic, 'Producer', ProducerDuringCreation)
    # The metadata names a leader before that broker has opened the partition.
    broker.answer(*[KafkaError.NOT_LEADER_FOR_PARTITION] * 2, request=LIST_OFFSETS)
    assert export(broker, [record(0, b'a')]) == (1, [])
    assert broker.values() == [b'a'] and not answers


def test_topic_that_is_never_created_fails_after_the_timeout(broker):
    broker.set_topic_error(KafkaError.UNKNOWN_TOPIC_OR_PART)
    with pytest.raises(KafkaExportError, match='topic t: .* missing .* after 2 s .* create it'):
        KafkaTopic(broker.settings, 't', 'r/s', 2.0)


def test_forbidden_topic_fails_without_waiting(broker):
    broker.set_topic_error(KafkaError.TOPIC_AUTHORIZATION_FAILED)
    with pytest.raises(KafkaExportError, match='cannot begin: Broker: Topic authorization failed'):
        KafkaTopic(broker.settings, 't', 'r/s', WAIT_S)
