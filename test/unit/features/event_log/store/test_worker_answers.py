"""Reads include earlier records, and a refusal is certain only if no record can be read."""

from __future__ import annotations

from contextlib import contextmanager
import errno
import math
from queue import Queue
from random import Random
import threading

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.simulations.event_log.fragile_folder import FragileFolder

from swarm_consensus.core.storage.files import Folder
from swarm_consensus.core.storage.memory import SimulatedCrash
from swarm_consensus.features.event_log.protocol.records import (
    Appended,
    Channel,
    NewRecord,
    PackedRecords,
    RecordAppend,
)
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store import worker
from swarm_consensus.features.event_log.store.stream import Stream

NOTES = Channel('/notes')


class Opening:
    """Replication that keeps the streams closed until `opened` is set."""

    due_ns, sent, opened = math.inf, (), False

    def is_open(self, _stream):
        return self.opened

    def wrote(self, *_):
        pass


class Streams:
    def __init__(self, folder, copies=None):
        settings = {'notes': StreamSettings()}
        copying = copies and (lambda *_: copies)
        self.worker = worker.StreamWorker(folder, 'a', settings, {}, print, print, copying)

    def start(self, method, *arguments, **options):
        answers = Queue()
        getattr(self.worker, method)(*arguments, answers.put, **options)
        return lambda: answers.get(timeout=WAIT_S)

    def append(self, append, **options):
        return self.start('append', 'notes', append, **options)

    def read(self, begin=lambda _: 0, **options):
        return self.start('read', 'notes', begin, 100, **options)

    @contextmanager
    def paused(self):
        """Make the requests of the block arrive in one turn."""
        entered, resume = threading.Event(), threading.Event()
        self.worker.reports(lambda _: (entered.set(), resume.wait(WAIT_S)))
        assert entered.wait(WAIT_S)
        yield
        resume.set()


@pytest.fixture
def make(tmp_path):
    made = []
    yield lambda copies=None: made.append(Streams(tmp_path, copies)) or made[-1]
    for each in made:
        each.worker.close()


def note(text, producer='', number=0):
    return RecordAppend((NewRecord(text.encode(), NOTES),), producer, number)


def texts(page):
    return [record.data.decode() for record in page.records]


def no_space(*_):
    raise OSError(errno.ENOSPC, 'No space left on device')


def test_read_and_list_include_earlier_records(make):
    streams = make()
    streams.worker.keep('notes', lambda: note('kept'))
    assert texts(streams.read()()) == ['kept']
    with streams.paused():
        streams.append(note('without acks'), copies=0)()
        reports = streams.start('reports')
    assert reports()[0].end == 2


def test_read_of_new_records_starts_at_its_queue_position(make):
    streams = make()
    with streams.paused():
        streams.worker.keep('notes', lambda: note('before'))
        page = streams.read(lambda stream: stream.end, wait_s=WAIT_S)
        streams.worker.keep('notes', lambda: note('after'))
    assert texts(page()) == ['after']


def test_read_waits_for_records_of_a_stream_that_is_not_open(make, monkeypatch):
    streams = make(Opening())
    streams.worker.keep('notes', lambda: note('early'))
    monkeypatch.setattr(worker, 'OPEN_WAIT_S', 0.01)
    assert not streams.read()().certain and not streams.start('reports')().certain
    monkeypatch.setattr(worker, 'OPEN_WAIT_S', WAIT_S)
    page = streams.read()
    streams.worker.hear(lambda copies, _: setattr(copies, 'opened', True))
    assert texts(page()) == ['early']


def test_append_that_expires_before_its_retry_is_not_refused(make):
    streams = make(Opening())
    retry = streams.append(note('a', 'p', 1), wait_s=WAIT_S)
    assert not streams.append(note('a', 'p', 1))().certain
    assert streams.append(note('no producer'))().certain
    streams.worker.hear(lambda copies, _: setattr(copies, 'opened', True))
    assert retry() == Appended(0)


def test_retries_of_an_append_in_progress_are_written_once(make, monkeypatch):
    streams, batches, write = make(), [], Stream.append
    monkeypatch.setattr(Stream, 'append', lambda *x: batches.append(len(x[1])) or write(*x))
    large = RecordAppend(PackedRecords(memoryview(b'ab'), (1, 1), (), NOTES), 'large', 1)
    with streams.paused():
        answers = [streams.append(x) for x in (large, note('c', 'small', 1)) for _ in range(2)]
    assert [each() for each in answers] == [
        *(Appended(0), Appended(0, 2), Appended(2), Appended(2, 1))
    ]
    assert streams.append(large)() == Appended(0, 2)
    # The retry of the large append was not queued.
    assert batches == [3, 1]
    assert texts(streams.read()()) == ['a', 'b', 'c']


def test_duplicate_in_a_batch_that_fails_is_not_refused(make, monkeypatch):
    streams, write = make(), Folder.write
    streams.append(note('a', 'p', 1))()
    monkeypatch.setattr(Folder, 'write', lambda *x: (no_space if b'new' in x[3] else write)(*x))
    with streams.paused():
        duplicate, new = streams.append(note('a', 'p', 1)), streams.append(note('new', 'q', 1))
    assert (duplicate().certain, new().certain) == (False, True)


def test_write_that_cannot_be_undone_is_not_refused(make, monkeypatch):
    streams = make()
    streams.append(note('a'))()
    with monkeypatch.context() as full:
        full.setattr(Folder, 'sync', no_space)
        assert not streams.append(note('b'))().certain


def test_append_is_refused_if_both_write_and_rollback_fail(make, monkeypatch):
    streams = make()
    streams.append(note('a'))()
    with monkeypatch.context() as full:
        full.setattr(Folder, 'write', no_space)
        assert streams.append(note('b', 'p', 1))().certain


def test_retry_is_not_refused_if_the_stream_cannot_be_opened(make):
    make().append(note('a', 'p', 1))()
    locked_out = make().append(note('a', 'p', 1))()
    assert 'uses this directory' in locked_out.reason and not locked_out.certain


def test_acknowledged_duplicate_survives_a_power_failure(monkeypatch):
    def kill(_name):
        raise SimulatedCrash

    disk = FragileFolder({})
    with monkeypatch.context() as killed, pytest.raises(SimulatedCrash):
        killed.setattr(disk, 'sync', kill)
        Stream(disk, 'notes', StreamSettings()).append([note('a', 'p', 1)], 1)
    restarted = Stream(disk, 'notes', StreamSettings())
    assert restarted.append([note('a', 'p', 1)], 2) == [Appended(0, 1)]
    for seed in range(10):
        after = FragileFolder(disk.after_power_failure(Random(seed)))
        assert texts(Stream(after, 'notes', StreamSettings()).read(0)) == ['a']
