"""
Exactly-once writer of a stream's records to a Kafka topic.

Each message has its stream and offset in headers, so the topic itself records the export's progress
and no separate checkpoint can diverge after a crash. Messages are written in transactions (KIP-98)
with one id per stream: a new exporter aborts the previous one's open transaction and fences it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
import threading
import time
from typing import Any, TypeVar
import zlib

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from swarm_consensus.core.base.json_text import valid_json
from swarm_consensus.core.base.values import value
from swarm_consensus.core.loop.values.client_errors import SwarmClientError
from swarm_consensus.features.event_log.client.values import LogRecord

# Number of messages in the first scan; each further scan doubles it.
WINDOW = 100
# Transactions of dead producers block readers until Kafka aborts them after a minute.
OPEN_TRANSACTION_S = 90.0
POLL_S = 0.2
# The client's default of 1 MB would reject messages that the broker accepts. This is just below the
# request size at which a broker closes the connection.
MESSAGE_BYTES_MAX = 100_000_000
# Errors caused by the message itself, so a retry would fail again.
_PERMANENT = (
    KafkaError.MSG_SIZE_TOO_LARGE,
    KafkaError.RECORD_LIST_TOO_LARGE,
    KafkaError.INVALID_RECORD,
    KafkaError.INVALID_TIMESTAMP,
)
# A broker that creates a topic on demand answers with these until the partitions have leaders.
_TOPIC_NOT_READY = (
    KafkaError.UNKNOWN_TOPIC_OR_PART,
    KafkaError.LEADER_NOT_AVAILABLE,
    KafkaError.NOT_LEADER_FOR_PARTITION,
    KafkaError._UNKNOWN_PARTITION,
)

T = TypeVar('T')


class KafkaExportError(SwarmClientError):
    """Kafka is unreachable or rejects a request. A restart loses and duplicates nothing."""


class RecordRefusedError(KafkaExportError):
    """Kafka permanently rejects a record or a batch of records."""


@value
class Exported:
    """Stream offset and write time of the last record exported to Kafka."""

    offset: int
    time_ns: int


class KafkaTopic:
    """
    Writer of one stream to one partition; each call blocks and may raise KafkaExportError.

    :param settings: librdkafka settings, including `bootstrap.servers`.
    :param source: robot and stream, such as 'robot_1/orders'.
    :param timeout_s: timeout for each response from Kafka, and for the creation of the topic.
    :ivar last: last exported record; None if the topic has none from the stream.
    :ivar expired: whether Kafka has deleted old messages, which may have included this stream's.
    """

    def __init__(
        self, settings: Mapping[str, str], topic: str, source: str, timeout_s: float
    ) -> None:
        self._settings: dict[str, Any] = {'log_level': 3, **settings}
        self._topic = topic
        self._source = source
        self._timeout_s = timeout_s
        self._id = f'swarm/{topic}/{source}'
        self.last: Exported | None = None
        self.expired = False
        # After Ctrl-C, a write may still be running in its thread.
        self._in_use = threading.Lock()
        with self._doing('the export cannot begin'):
            self._producer = self._new_producer()
            partitions = self._when_topic_is_ready(self._count_partitions)
            self._producer.init_transactions(timeout_s)
            self._partition = self._when_topic_is_ready(lambda: self._resume(partitions))

    def write(
        self, records: Sequence[LogRecord], encode: Callable[[LogRecord], bytes] | None
    ) -> None:
        """
        Write one or more records in a transaction.

        :param encode: converts a record to JSON; None sends the data unchanged.
        :raises RecordRefusedError: no record was written; the topic remains usable.
        """
        first, last = records[0].offset, records[-1].offset
        with self._doing(f'records {first} to {last} are not confirmed'):
            self._producer.begin_transaction()
            refusal = self._commit(records, encode)
            if refusal is not None:
                # The refused batch has left a gap in the producer's sequence numbers, which fails
                # its next transaction. A new producer aborts this one and starts a new epoch.
                failed, self._producer = self._producer, self._new_producer()
                failed.purge()
                failed.close()
                self._producer.init_transactions(self._timeout_s)
                raise RecordRefusedError(refusal.str())
        self.last = Exported(last, records[-1].time_ns)

    def _new_producer(self) -> Producer:
        defaults = {'message.max.bytes': MESSAGE_BYTES_MAX}
        return Producer(defaults | self._settings | {'transactional.id': self._id})

    def _commit(
        self, records: Sequence[LogRecord], encode: Callable[[LogRecord], bytes] | None
    ) -> KafkaError | None:
        """Send and commit records; return the error if Kafka rejects one permanently."""
        errors: list[KafkaError | None] = []
        try:
            for record in records:
                self._producer.produce(
                    self._topic,
                    _value(record, encode),
                    # Prefix the source, or compaction could remove another robot's last record.
                    f'{self._source}/{record.key}' if record.key else self._source,
                    partition=self._partition,
                    on_delivery=lambda error, _: errors.append(error),
                    # The timestamp is in ms; the client would replace 0 with the current time.
                    timestamp=max(1, record.time_ns // 1_000_000),
                    headers={
                        'source': self._source,
                        'offset': str(record.offset),
                        'time_ns': str(record.time_ns),
                        'encoding': record.encoding if encode is None else 'json',
                        'type': record.type,
                    },
                )
            self._producer.commit_transaction(self._timeout_s)
        except KafkaException as failure:
            if failure.args[0].code() == KafkaError._STATE:
                # An earlier message has failed the transaction; its delivery report has the cause.
                self._producer.flush(self._timeout_s)
            for error in (*errors, failure.args[0]):
                if error is not None and error.code() in _PERMANENT:
                    return error
            raise
        return None

    def close(self) -> None:
        """Discard unsent messages; Kafka or the next export aborts any open transaction."""
        with self._in_use:
            self._producer.purge()
            self._producer.close()

    @contextmanager
    def _doing(self, what: str) -> Iterator[None]:
        try:
            with self._in_use:
                yield
        except (KafkaException, BufferError, TimeoutError) as error:
            cause = error.args[0]
            reason = cause.str() if isinstance(cause, KafkaError) else cause
            where = f'Kafka at {self._settings["bootstrap.servers"]}, topic {self._topic}'
            raise KafkaExportError(f'{where}: {what}: {reason}') from None

    def _when_topic_is_ready(self, request: Callable[[], T]) -> T:
        """Repeat a request until the timeout, while the broker may be creating the topic."""
        deadline_s = time.monotonic() + self._timeout_s
        while True:
            try:
                return request()
            except KafkaException as failure:
                error = failure.args[0]
                if error.code() not in _TOPIC_NOT_READY:
                    raise
                if time.monotonic() >= deadline_s:
                    raise TimeoutError(
                        f'the topic is missing or has no leader after {self._timeout_s:g} s '
                        f'({error.str()}); check its name, or create it'
                    ) from None
            time.sleep(POLL_S)

    def _count_partitions(self) -> int:
        found = self._producer.list_topics(self._topic, timeout=self._timeout_s).topics[self._topic]
        if found.error is not None:
            raise KafkaException(found.error)
        return len(found.partitions)

    def _resume(self, partitions: int) -> int:
        """Find the stream's last record, and return the partition to continue in."""
        usual = zlib.crc32(self._source.encode()) % partitions
        with self._reader('read_uncommitted') as ends, self._reader('read_committed') as reader:
            # A stream stays in its original partition, even if partitions were added since.
            for partition in sorted(range(partitions), key=lambda each: each != usual):
                place = TopicPartition(self._topic, partition)
                start, end = ends.get_watermark_offsets(place, timeout=self._timeout_s)
                self.expired |= start > 0
                window = WINDOW
                while end > start:
                    begin = max(start, end - window)
                    self.last = self._last_between(reader, partition, begin, end)
                    if self.last is not None:
                        return partition
                    end, window = begin, 2 * window
        return usual

    def _reader(self, isolation: str) -> closing[Consumer]:
        own = {
            'group.id': self._id,
            'isolation.level': isolation,
            'enable.auto.commit': False,
            'enable.partition.eof': True,
            'auto.offset.reset': 'earliest',
            'fetch.wait.max.ms': 50,
        }
        return closing(Consumer(self._settings | own))

    def _last_between(
        self, reader: Consumer, partition: int, begin: int, end: int
    ) -> Exported | None:
        reader.assign([TopicPartition(self._topic, partition, begin)])
        last, heard_s = None, time.monotonic()
        # An early EOF marks an open transaction, and more messages follow it.
        while begin < end:
            message: Any = reader.poll(POLL_S)
            if message is None:
                if time.monotonic() > heard_s + self._timeout_s + OPEN_TRANSACTION_S:
                    raise TimeoutError(f'partition {partition} cannot be read from {begin} on')
                continue
            heard_s, begin = time.monotonic(), message.offset()
            if message.error() is None:
                headers = dict(message.headers() or ())
                if headers.get('source') == self._source.encode() and 'time_ns' in headers:
                    last = Exported(int(headers['offset']), int(headers['time_ns']))
            elif message.error().code() != KafkaError._PARTITION_EOF:
                raise KafkaException(message.error())
        return last


def _value(record: LogRecord, encode: Callable[[LogRecord], bytes] | None) -> bytes | None:
    """Return the value of the message for a record; None is a tombstone."""
    if record.key and not record.data:
        return None
    if encode is not None:
        return encode(record)
    return valid_json(record.data) if record.encoding == 'json' else record.data
