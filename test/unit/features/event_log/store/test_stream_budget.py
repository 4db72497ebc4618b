"""Streams on a disk with 12 MB."""

import pytest
from swarm_testing.small_disk import SmallDisk

from swarm_consensus.core.storage.budget import DataKind
from swarm_consensus.features.event_log.protocol.records import Channel, NewRecord, RecordAppend
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.book import Folders, Key, StreamBook
from swarm_consensus.features.event_log.store.errors import StreamFullError

SETTINGS = dict.fromkeys(('decisions', 'orders'), StreamSettings())


@pytest.fixture
def disk(tmp_path):
    return SmallDisk(tmp_path, 12_000_000)


@pytest.fixture
def book(tmp_path, disk):
    budget = disk.budget(DataKind.STREAMS, tmp_path)
    book = StreamBook(Folders(tmp_path, 'r'), 'r', SETTINGS, {}, pytest.fail, budget)
    yield book
    book.close(pytest.fail)


def append(book, name, count):
    stream = book.opened(Key('r', name), 0)
    for _ in range(count):
        stream.append([RecordAppend((NewRecord(bytes(50_000), Channel('')),))], 1)
    return stream


def test_built_in_stream_stays_level_and_a_program_is_refused_at_the_budget(book, disk):
    assert append(book, 'decisions', 40).start > 0
    orders = append(book, 'orders', 10)
    with pytest.raises(StreamFullError, match='nothing was written: the disk has no room'):
        append(book, 'orders', 20)
    assert orders.start == 0 and disk.used_bytes() <= 1_500_000


def test_disk_that_another_program_fills_costs_no_history(book, disk):
    decisions = append(book, 'decisions', 10)
    disk.size_bytes = 600_000
    book.retain(0, pytest.fail)
    with pytest.raises(StreamFullError):
        append(book, 'decisions', 1)
    assert decisions.start == 0
