"""
Tests that a stream returns records once, in order, from any offset, and reports gaps.

These tests use an in-memory disk, because each append syncs; test_crash.py uses a real one.
"""

from __future__ import annotations

from io import BytesIO
import json
from random import Random
from typing import Any

from mcap.reader import make_reader
from mcap.stream_reader import StreamReader as McapRecords
import pytest
from swarm_testing.simulations.event_log.fragile_folder import FragileFolder

from swarm_consensus.core.storage.files import Files
from swarm_consensus.features.event_log.protocol.records import (
    Appended,
    Channel,
    Missing,
    NewRecord,
    Reason,
    RecordAppend,
)
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store import key_index
from swarm_consensus.features.event_log.store.age_clock import HOLD_NS, AgeClock
from swarm_consensus.features.event_log.store.errors import NoSuchOffsetError, RefusedError
from swarm_consensus.features.event_log.store.reading import StreamReader
from swarm_consensus.features.event_log.store.stream import Stream

SECOND = 1_000_000_000
NOTES = Channel('/notes', 'json')
WORDS = Channel('/words', 'cdr', 'std_msgs/msg/String', 'ros2msg', b'string data', '[{}]')


@pytest.fixture
def disk() -> FragileFolder:
    return FragileFolder({})


def opened(disk: Files, **settings: Any) -> Stream:
    return Stream(disk, 'notes', StreamSettings(**settings))


def add(
    stream: Stream, *texts: str, now_s: int = 1, key: str = '', producer: str = '', number: int = 0
) -> Appended:
    records = tuple(NewRecord(text.encode(), NOTES, key) for text in texts)
    (result,) = stream.append([RecordAppend(records, producer, number)], now_s * SECOND)
    return result


def texts(stream: Stream, offset: int = 0) -> list[str]:
    return [record.data.decode() for record in stream.read(offset).records]


def test_records_are_read_in_order_from_any_offset_after_restart(disk: FragileFolder) -> None:
    stream = opened(disk)
    assert add(stream, 'a', 'b') == Appended(0)
    assert add(stream, 'c', now_s=2) == Appended(2)
    for again in (stream, opened(disk)):
        assert (again.start, again.end) == (0, 3)
        assert texts(again) == ['a', 'b', 'c'] and texts(again, 1) == ['b', 'c']
        page = again.read(1, count_max=1)
        assert ([record.offset for record in page.records], page.next) == ([1], 2)
        assert again.read(3).records == ()
    stream.close()
    stream = opened(disk)
    assert stream.notices == [] and add(stream, 'd') == Appended(3)
    assert texts(stream) == ['a', 'b', 'c', 'd']


def test_seek_by_time_finds_first_record_at_or_after_timestamp(disk: FragileFolder) -> None:
    stream = opened(disk, bytes_max=8_000)
    for second in range(10, 60, 10):
        add(stream, 'x' * 400, 'y', now_s=second)
    assert len(disk.files) > 1
    for again in (stream, opened(disk)):
        found = [again.find(second * SECOND) for second in (0, 10, 11, 20, 45, 50, 51)]
        assert found == [0, 0, 2, 2, 8, 8, 10]


def test_read_beyond_stream_end_raises_no_such_offset(disk: FragileFolder) -> None:
    stream = opened(disk)
    add(stream, 'a')
    with pytest.raises(NoSuchOffsetError, match='offset 7 is out of range: the stream ends at 1'):
        stream.read(7)
    with pytest.raises(NoSuchOffsetError):
        stream.read(-1)


def test_producer_retries_are_deduplicated_across_restart(disk: FragileFolder) -> None:
    stream = opened(disk, bytes_max=8_000)
    add(stream, 'of somebody else')
    assert add(stream, 'a', 'b', producer='scanner', number=5) == Appended(1)
    for _ in range(2):
        assert add(stream, 'a', 'b', producer='scanner', number=5) == Appended(1, repeated=2)
        # A duplicate is also detected in a differently batched append.
        assert add(stream, 'b', producer='scanner', number=6) == Appended(2, repeated=1)
        stream = opened(disk, bytes_max=8_000)
    assert add(stream, 'b', 'c', producer='scanner', number=6) == Appended(2, repeated=1)
    # The producer's state outlives its expired records.
    while stream.start < 4:
        add(stream, 'x' * 900)
    stream = opened(disk, bytes_max=8_000)
    end = stream.end
    assert add(stream, 'c', producer='scanner', number=7) == Appended(3, repeated=1)
    assert add(stream, 'b', producer='scanner', number=6).repeated == 1
    assert add(stream, 'd', producer='scanner', number=20) == Appended(end)


def test_batched_appends_get_consecutive_offsets_and_are_deduplicated(disk: FragileFolder) -> None:
    stream = opened(disk)
    note = (NewRecord(b'a', NOTES),)
    appends = [
        RecordAppend(note, 'one', 1),
        RecordAppend(note, 'two', 1),
        RecordAppend(note, 'one', 1),
    ]
    assert stream.append(appends, SECOND) == [Appended(0), Appended(1), Appended(0, repeated=1)]


@pytest.mark.parametrize(
    ('append', 'reason'),
    [
        (
            RecordAppend((NewRecord(bytes(101), NOTES),)),
            'record 1 of 1 has 101 bytes, and .* takes 100',
        ),
        (RecordAppend(()), 'no record'),
        (RecordAppend((NewRecord(b'', NOTES, 'k' * 501),)), 'key of record 1'),
        (RecordAppend((NewRecord(b'', NOTES),), '', 3), 'set producer too'),
        (RecordAppend((NewRecord(b'', NOTES),), 'p', -1), 'number is -1'),
        (RecordAppend((NewRecord(b'', NOTES),), 'p' * 101), 'at most 100 characters'),
    ],
)
def test_invalid_append_is_refused_atomically(
    disk: FragileFolder, append: RecordAppend, reason: str
) -> None:
    stream = opened(disk, record_bytes_max=100)
    with pytest.raises(RefusedError, match=reason):
        stream.append([RecordAppend((NewRecord(b'good', NOTES),)), append], SECOND)
    assert stream.end == 0


def test_retention_drops_oldest_records_and_reports_them_as_expired(disk: FragileFolder) -> None:
    stream = opened(disk, bytes_max=8_000, age_max_ns=100 * SECOND)
    for number in range(40):
        add(stream, f'{number} ' * 100, now_s=number)
    assert stream.size_bytes < 9_000 and stream.start > 20
    page = stream.read(3)
    gone = stream.start - 3
    assert page.missing == (Missing(Reason.EXPIRED, 3, stream.start, gone),)
    assert [record.offset for record in page.records] == list(range(stream.start, 40))
    stream.retain(100 * SECOND)
    assert stream.end - stream.start > 0
    stream.retain(1000 * SECOND)
    assert (stream.start, stream.end) == (40, 40)
    stream = opened(disk, bytes_max=8_000)
    assert add(stream, 'goes on') == Appended(40)


def test_compaction_keeps_newest_record_per_key(disk: FragileFolder) -> None:
    stream = opened(disk, bytes_max=16_000, compacted=True)
    with pytest.raises(RefusedError, match='has no key'):
        add(stream, 'a')
    add(stream, 'stays', key='rare')
    add(stream, 'goes', key='removed')
    add(stream, '', key='removed')
    for number in range(300):
        add(
            stream,
            f'{number:0100}',
            key=f'k{number % 3}',
            now_s=number,
            producer='p',
            number=number,
        )
    assert stream.size_bytes < 8_000 and stream.start == 0
    for again in (stream, opened(disk, bytes_max=16_000, compacted=True)):
        page = again.read(0)
        assert page.records[0].data == b'stays' and page.next == 303
        newest = {record.key: record.data for record in page.records}
        assert newest == {
            'rare': b'stays', 'removed': b'',
            'k0': b'%0100d' % 297, 'k1': b'%0100d' % 298, 'k2': b'%0100d' % 299,
        }  # fmt: skip
        (missing,) = page.missing
        assert missing.reason is Reason.COMPACTED
        assert missing.count == 303 - len(page.records)
        assert add(again, 'x', key='k1', producer='p', number=299).repeated == 1
    # The tombstone of a removed key is dropped after a day.
    for number in range(300):
        add(stream, f'{number:0100}', key='k0', now_s=100_000)
    assert 'removed' not in {record.key for record in stream.read(0).records}


def test_mcap_library_reads_open_and_closed_segments(disk: FragileFolder) -> None:
    stream = opened(disk)
    add(stream, '{"n": 1}', now_s=3)
    word = NewRecord(b'\0\1\0\0hello', WORDS, published_ns=7)
    stream.append([RecordAppend((word, NewRecord(b'{"n": 2}', NOTES)))], 4 * SECOND)
    for closed in (False, True):
        if closed:
            stream.close()
        (data,) = disk.files.values()
        assert list(McapRecords(BytesIO(data), validate_crcs=True).records)
        reader = make_reader(BytesIO(data), validate_crcs=True)
        found = list(reader.iter_messages())
        summary = reader.get_summary()
        notes = [json.loads(m.data) for _, channel, m in found if channel.topic == '/notes']
        assert notes == [{'n': 1}, {'n': 2}]
        # rosbag2 cannot open a file with a channel that has no schema.
        assert {schema and schema.encoding for schema, _, _ in found} == {'jsonschema', 'ros2msg'}
        schema, channel, message = next(each for each in found if each[1].topic == '/words')
        assert channel.metadata == {'offered_qos_profiles': WORDS.qos}
        assert schema is not None and schema.name == 'std_msgs/msg/String'
        assert (message.data, message.publish_time) == (word.data, 7)
        if closed:
            assert summary is not None and summary.statistics is not None
            assert summary.statistics.message_count == 3 and len(summary.chunk_indexes) == 2
            assert len(list(reader.iter_messages(topics=['/words']))) == 1
            assert next(reader.iter_metadata()).metadata['stream'] == 'notes'


def test_new_channel_gets_unused_id_despite_duplicate_channels(disk: FragileFolder) -> None:
    # The placeholder schema is read back as NOTES, so the file defines that channel twice.
    placeholder = Channel('/notes', 'json', '', 'jsonschema', b'{}')
    for channels in ((placeholder, NOTES), (WORDS,)):
        stream = Stream(disk, 'notes', StreamSettings())
        stream.append([RecordAppend(tuple(NewRecord(b'{}', each) for each in channels))], SECOND)
        stream.close()
    records = Stream(disk, 'notes', StreamSettings()).read(0).records
    assert [each.channel for each in records] == [NOTES, NOTES, WORDS]


def test_cached_newest_batch_equals_batch_on_disk(disk: FragileFolder) -> None:
    stream = opened(disk, copies=2, bytes_max=8_000)
    for number in range(1, 60):
        offset = stream.end
        # The first record is a duplicate, except in the first append.
        add(stream, 'a' * number, 'b', key='key', producer='robot', number=number)
        assert stream.batch(offset, 1) == StreamReader(disk).batch(offset, 1) is not None
    assert stream.start > 0


@pytest.mark.parametrize('size', [1, 400, 1_000])
def test_each_crossing_of_a_time_is_found_after_a_wrong_clock(
    disk: FragileFolder, size: int
) -> None:
    stream = opened(disk, bytes_max=24_000)
    for second in (10, 900, 20, 30, 40, 1, 2, 50, 60, 70):
        add(stream, 'x' * size, now_s=second)
    for again in (stream, opened(disk)):
        assert again.find(35 * SECOND) == 1
        found = [again.find_crossing(offset, 35 * SECOND) for offset in (0, 1, 2, 4, 5, 7, 10)]
        assert found == [1, 2, 4, 5, 7, 10, 10]


def test_newest_record_of_a_key_is_found_while_the_stream_grows_and_expires(
    disk: FragileFolder, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(key_index, 'PAGE_RECORDS', 7)
    monkeypatch.setattr(key_index, 'RECORDS_MAX', 60)
    stream = opened(disk, bytes_max=24_000)
    random = Random(1)
    newest: dict[str, int] = {}
    for _ in range(600):
        key = str(int(random.expovariate(0.03)))
        newest[key] = stream.end
        add(stream, 'x' * random.choice([1, 900]), key=key)
        if random.random() < 0.3:
            key = str(random.randrange(60))
            is_kept = newest.get(key, -1) >= max(stream.start, stream.end - 60)
            assert stream.find_key(key) == (newest[key] if is_kept else stream.end)
    assert stream.start > 0


@pytest.mark.parametrize('wrong_s', [1, 10**6])
@pytest.mark.parametrize('wrong', range(4))
def test_wrong_date_neither_stops_nor_hastens_expiry(
    disk: FragileFolder, wrong: int, wrong_s: int
) -> None:
    stream = opened(disk, bytes_max=24_000, age_max_ns=100 * SECOND)
    for number in range(12):
        add(stream, 'x' * 900, now_s=wrong_s if number == wrong else 1_000 + 10 * number)
    stream.retain(1_099 * SECOND)
    assert stream.start == 0
    stream.retain(1_195 * SECOND)
    assert 6 <= stream.start <= 10
    stream.retain(2_000 * SECOND)
    assert stream.start == 12


def test_records_do_not_expire_by_a_brief_leap_of_the_clock() -> None:
    clock, leap_ns = AgeClock(SECOND, 0), 10**7 * SECOND
    assert clock.time_ns(leap_ns + 2 * SECOND, SECOND) == 2 * SECOND
    assert clock.time_ns(3 * SECOND, 2 * SECOND) == 3 * SECOND
    assert clock.time_ns(leap_ns + SECOND + HOLD_NS, HOLD_NS) == SECOND + HOLD_NS
    assert clock.time_ns(leap_ns + 2 * HOLD_NS, 2 * HOLD_NS) == leap_ns + 2 * HOLD_NS
