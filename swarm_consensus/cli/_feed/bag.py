"""
Reads the serialized messages of a rosbag2: a directory, or one of its storage files.

The message definitions in a bag are ignored. rosbag2 leaves them empty or `unknown` for some types,
and the played types are installed anyway.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path, PurePath
import sqlite3
import tempfile
from typing import Any

from mcap.reader import NonSeekingReader, SeekingReader
import yaml
import zstandard

from swarm_consensus.cli._feed.signatures import MCAP_MAGIC, is_mcap

ZSTD_MAGIC = b'\x28\xb5\x2f\xfd'

# The name of a topic and its type.
Topic = tuple[str, str]
# The topic, the recorder's time in ns, and the serialized message.
Record = tuple[Topic, int, bytes]


class BagReader:
    """
    The storage files of a recording, in order.

    :ivar counts: number of messages of each topic.
    :ivar start_ns: the recorder's time of the first message.
    """

    def __init__(self, files: list[_Mcap | _Sqlite]) -> None:
        self._files = files
        self.counts: Counter[Topic] = Counter()
        for file in files:
            self.counts.update(file.counts)
        times = [time_ns for file in files if file.counts.total() for time_ns in file.span_ns]
        self.start_ns = min(times, default=0)
        self.duration_ns = max(times) + 1 - self.start_ns if times else 0

    def records(self, topics: Collection[Topic]) -> Iterator[Record]:
        """Yield the messages of the topics; each call has its own position."""
        for file in self._files:
            for topic, logged_ns, data in file.records([t for t in topics if file.counts[t]]):
                # `--compression-mode message`. CDR begins with a zero byte.
                if data.startswith(ZSTD_MAGIC):
                    data = zstandard.ZstdDecompressor().decompressobj().decompress(data)
                yield topic, logged_ns, data


@contextmanager
def open_bag(path: Path) -> Iterator[BagReader]:
    """Open a recording; a damaged one raises the errors of SQLite, mcap, YAML or zstandard."""
    with ExitStack() as stack:
        files: list[_Mcap | _Sqlite] = []
        for file in _storage_files(path):
            if _begins_with(file, ZSTD_MAGIC):
                # `--compression-mode file`
                unpacked = Path(stack.enter_context(tempfile.TemporaryDirectory())) / 'storage'
                with file.open('rb') as source, unpacked.open('wb') as target:
                    zstandard.ZstdDecompressor().copy_stream(source, target)
                file = unpacked
            files.append(_Mcap(file) if is_mcap(file) else _Sqlite(file))
        yield BagReader(files)


def _storage_files(path: Path) -> list[Path]:
    if not path.is_dir():
        return [path]
    metadata = yaml.safe_load((path / 'metadata.yaml').read_bytes())
    try:
        names = metadata['rosbag2_bagfile_information']['relative_file_paths']
    except (KeyError, TypeError):
        raise ValueError('the metadata.yaml of the bag has no relative_file_paths') from None
    # Before version 4, the paths include the name of the directory.
    return [path / PurePath(name).name for name in names]


def _begins_with(file: Path, magic: bytes) -> bool:
    with file.open('rb') as stream:
        return stream.read(len(magic)) == magic


class _Mcap:
    def __init__(self, path: Path) -> None:
        self._path = path
        with path.open('rb') as stream:
            stream.seek(-len(MCAP_MAGIC), 2)
            if stream.read() != MCAP_MAGIC:
                raise ValueError(f'{path.name} is truncated; repair it with `mcap recover`')
            stream.seek(0)
            summary = SeekingReader(stream).get_summary()
        chunks = summary.chunk_indexes if summary else []
        # The preset `fastwrite` writes no index. Such a file is read in the order of writing.
        self._indexed = bool(chunks) and all(chunk.message_index_offsets for chunk in chunks)
        self.counts: Counter[Topic] = Counter()
        if summary and summary.statistics and summary.channels and summary.schemas:
            statistics = summary.statistics
            for number, channel in summary.channels.items():
                topic = _topic(summary.schemas.get(channel.schema_id), channel)
                self.counts[topic] += statistics.channel_message_counts.get(number, 0)
            self.span_ns = (statistics.message_start_time, statistics.message_end_time)
            return
        self._indexed = False
        first_ns = 2**64
        last_ns = 0
        for topic, logged_ns, _ in self._read(None):
            self.counts[topic] += 1
            first_ns = min(first_ns, logged_ns)
            last_ns = max(last_ns, logged_ns)
        self.span_ns = (first_ns, last_ns)

    def records(self, topics: Collection[Topic]) -> Iterator[Record]:
        if topics:
            yield from (each for each in self._read({t[0] for t in topics}) if each[0] in topics)

    def _read(self, names: Collection[str] | None) -> Iterator[Record]:
        with self._path.open('rb') as stream:
            kind = SeekingReader if self._indexed else NonSeekingReader
            reader = kind(stream, validate_crcs=True)
            for schema, channel, each in reader.iter_messages(names, log_time_order=self._indexed):
                yield _topic(schema, channel), each.log_time, each.data


def _topic(schema: Any, channel: Any) -> Topic:
    return channel.topic, schema.name if schema and channel.message_encoding == 'cdr' else ''


class _Sqlite:
    def __init__(self, path: Path) -> None:
        # The preset `resilient` can leave messages in a write-ahead log, which `immutable` ignores.
        mode = 'mode=ro' if Path(f'{path}-wal').exists() else 'immutable=1'
        self._uri = f'{path.absolute().as_uri()}?{mode}'
        self._topics: dict[int, Topic] = {
            number: (name, kind if serialization == 'cdr' else '')
            for number, name, kind, serialization in self._query(
                'SELECT id, name, type, serialization_format FROM topics'
            )
        }
        rows = list(
            self._query(
                'SELECT topic_id, count(*), min(timestamp), max(timestamp) FROM messages GROUP BY 1'
            )
        )
        counts = {row[0]: row[1] for row in rows}
        self.counts: Counter[Topic] = Counter()
        for number, topic in self._topics.items():
            self.counts[topic] += counts.get(number, 0)
        self.span_ns = (min((r[2] for r in rows), default=0), max((r[3] for r in rows), default=0))

    def records(self, topics: Collection[Topic]) -> Iterator[Record]:
        numbers = [number for number, topic in self._topics.items() if topic in topics]
        for number, logged_ns, data in self._query(
            'SELECT topic_id, timestamp, data FROM messages '
            f'WHERE topic_id IN ({",".join("?" * len(numbers))}) ORDER BY timestamp',
            *numbers,
        ):
            yield self._topics[number], logged_ns, data

    def _query(self, query: str, *values: int) -> Iterator[Any]:
        with closing(sqlite3.connect(self._uri, uri=True)) as database:
            rows = database.execute(query, values)
            while (row := rows.fetchone()) is not None:
                yield row
