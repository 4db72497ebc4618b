"""
A Kafka topic that gets each record of a stream once.

Each message names its stream and offset in headers, so the topic itself says how far the export has
come, and no second place can disagree after a crash. Messages are written in transactions (KIP-98)
under an id of the stream: a new exporter ends what the last one left open, and fences it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
import threading
import time
from typing import Any
import zlib

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from swarm_consensus.client.errors import SwarmClientError
from swarm_consensus.client.event_log_values import LogRecord
from swarm_consensus.protocols.json_text import valid_json
from swarm_consensus.protocols.values import value

# Messages that are looked through at first; each further look takes twice as many.
WINDOW = 100
# Transactions of others that have died hold readers up until Kafka ends them, after a minute.
OPEN_TRANSACTION_S = 90.0
POLL_S = 0.2
# The client's default of 1 MB would refuse messages that the broker accepts. This is just below
# the size of a request at which a broker closes the connection.
MESSAGE_BYTES_MAX = 100_000_000
# Errors that are caused by the messages, so that a retry fails again.
_PERMANENT = (
    KafkaError.MSG_SIZE_TOO_LARGE,
    KafkaError.RECORD_LIST_TOO_LARGE,
    KafkaError.INVALID_RECORD,
    KafkaError.INVALID_TIMESTAMP,
)


class KafkaExportError(SwarmClientError):
    """Kafka cannot be reached, or refuses. Starting the export again loses and doubles nothing."""


class RecordRefusedError(KafkaExportError):
    """Kafka refuses a record permanently, or several records as one batch."""


@value
class Exported:
    """The last record that Kafka has of a stream: its offset there, and when it was written."""

    offset: int
    time_ns: int


class KafkaTopic:
    """
    One stream in one partition of a topic; each call blocks, and may raise KafkaExportError.

    :param settings: of librdkafka, with `bootstrap.servers`.
    :param source: robot and stream, as 'robot_1/orders'.
    :param timeout_s: for each answer of Kafka.
    :ivar last: None: the topic has nothing of the stream.
    :ivar expired: Kafka has removed old messages, so it may have had something.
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
        # After Ctrl-C a write may still be under way in its thread.
        self._in_use = threading.Lock()
        with self._doing('the export cannot begin'):
            self._producer = self._new_producer()
            found = self._producer.list_topics(topic, timeout=timeout_s).topics[topic]
            if found.error is not None:
                raise KafkaException(found.error)
            self._producer.init_transactions(timeout_s)
            self._partition = self._resume(len(found.partitions))

    def write(
        self, records: Sequence[LogRecord], encode: Callable[[LogRecord], bytes] | None
    ) -> None:
        """
        Write records, at least one, in a transaction.

        :param encode: makes JSON of a record; None: its data go as they are.
        :raises RecordRefusedError: none was written, and the topic can be written again.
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
        """Send records and commit them; returns the error if Kafka refuses one permanently."""
        errors: list[KafkaError | None] = []
        try:
            for record in records:
                self._producer.produce(
                    self._topic,
                    _value(record, encode),
                    # With the source, or compaction could take the last record of another robot.
                    f'{self._source}/{record.key}' if record.key else self._source,
                    partition=self._partition,
                    on_delivery=lambda error, _: errors.append(error),
                    # In ms. The client replaces 0 with the current time.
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
        """Drop what has not left; Kafka, or the next export, aborts a transaction that is open."""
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

    def _resume(self, partitions: int) -> int:
        """Find the last record of the stream, and return the partition to go on in."""
        usual = zlib.crc32(self._source.encode()) % partitions
        with self._reader('read_uncommitted') as ends, self._reader('read_committed') as reader:
            # The stream stays where it began, also if the topic has got more partitions since.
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
        # An end that is reported earlier is that of an open transaction, with more behind it.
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
