"""A large append is written, read and copied without an object for each record."""

from __future__ import annotations

from io import BytesIO
import tracemalloc

from mcap.reader import make_reader
import pytest
from swarm_testing.simulations.event_log.fragile_folder import FragileFolder

from swarm_consensus.core.client.channel.endpoint import channel_endpoints
from swarm_consensus.core.storage.files import Folder
from swarm_consensus.features.event_log.channel import APPEND, RECORD, AppendRecordsRequest
from swarm_consensus.features.event_log.node.convert import append_from_request
from swarm_consensus.features.event_log.protocol import batches
from swarm_consensus.features.event_log.protocol.records import Appended, RecordAppend
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.book import Key
from swarm_consensus.features.event_log.store.stream import Stream
from swarm_consensus.features.event_log.store.transfers import OutgoingBatch


def request(parts, keys=(), number=1):
    sizes = tuple(map(len, parts))
    return AppendRecordsRequest('s', b''.join(parts), sizes, tuple(keys), '', '', '', 'p', number)


def peak_bytes(work):
    tracemalloc.start()
    try:
        return work(), tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.slow
@pytest.mark.parametrize(('count', 'size'), [(10_000, 100), (4, 250_000)])
def test_large_append_memory_use_is_proportional_to_data_size(tmp_path, count, size):
    (tmp_path / 'copy').mkdir()
    stream = Stream(Folder(tmp_path), 's', StreamSettings())
    copy = Stream(Folder(tmp_path / 'copy'), 's', StreamSettings())
    given = request([bytes(size)] * count)

    _, writing = peak_bytes(lambda: stream.append([append_from_request(given)], 1))
    page, reading = peak_bytes(lambda: stream.read(1, count_max=1))
    cut, sending = peak_bytes(lambda: OutgoingBatch(16_000, 1).cut(Key('a', 's'), stream, 0))
    sent = b''.join(piece.data for piece in cut.pieces)
    _, copying = peak_bytes(lambda: copy.copy(batches.decode(sent), 1))

    assert (page.next, stream.end, copy.end) == (2, count, count)
    assert max(writing, reading, copying) < 2.2 * len(given.data)
    assert sending < 3.7 * len(given.data)
    stream.close()
    copy.close()


@pytest.mark.slow
def test_packed_records_are_stored_and_copied_like_unpacked_ones():
    parts = [b'%d' % number * (number % 7) for number in range(9_000)]
    keys = ['' if number < 5 else f'é{number}' for number in range(9_000)]
    first = append_from_request(request(parts[:6_000], keys[:6_000]))
    overlapping = append_from_request(request(parts[100:], keys[100:], number=101))
    files = []
    for change in (lambda records: records, tuple):
        disk, other = FragileFolder({}), FragileFolder({})
        stream, copy = Stream(disk, 's', StreamSettings()), Stream(other, 's', StreamSettings())
        appends = [RecordAppend(change(x.records), 'p', x.number) for x in (first, overlapping)]
        assert stream.append(appends, 1) == [Appended(0), Appended(100, 5_900)]
        copy.copy(batches.decode(bytes(batches.encode(stream.batch(0, 1), 's'))), 1)
        for each in (stream, copy):
            found = each.read(3, count_max=10_000).records
            assert [(x.data, x.key) for x in found] == list(zip(parts, keys, strict=True))[3:]
            each.close()
        files += [*disk.files.values(), *other.files.values()]
    assert len(set(files)) == 1
    messages = make_reader(BytesIO(files[0]), validate_crcs=True).iter_messages()
    assert [message.data for _, _, message in messages] == parts


def test_local_channel_carries_appends_up_to_the_limit():
    endpoint = channel_endpoints()['append_records']
    for legal in (request([b'x'] * 100_000), request([bytes(RECORD.maximum)] * 4)):
        assert endpoint.decode_request(endpoint.encode_request(legal)) == legal
    with pytest.raises(ValueError, match='the append'):
        request([bytes(APPEND.maximum // 4)] * 4, 'abcd').validate()
    with pytest.raises(ValueError, match='a record'):
        request([bytes(RECORD.maximum + 1)]).validate()
