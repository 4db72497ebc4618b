"""Tests that the stream worker batches writes, keeps their order and answers every request."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from queue import Queue
import time
from typing import Any

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.storage.files import Folder
from swarm_consensus.core.storage.turns import Turns
from swarm_consensus.features.event_log.protocol.records import (
    Appended,
    Channel,
    NewRecord,
    RecordAppend,
    StreamPage,
)
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store import worker
from swarm_consensus.features.event_log.store.worker import (
    StreamRefusal,
    StreamReport,
    StreamWorker,
)

NOTES = Channel('/notes')
SETTINGS = {'notes': StreamSettings(record_bytes_max=100), 'other': StreamSettings()}


class Streams:
    """A stream worker with its responses and warnings."""

    def __init__(self, folder: Path) -> None:
        self.warnings: list[str] = []
        self._told: Queue[Any] = Queue()
        self.worker = StreamWorker(
            folder, 'robot_1', SETTINGS, {}, self.warnings.append, self._told.put
        )

    def ask(self, method: str, *arguments: Any) -> Any:
        getattr(self.worker, method)(*arguments, self._told.put)
        return self._told.get(timeout=WAIT_S)

    def read(self, offset: int, wait_s: float = 0.0) -> Any:
        self.worker.read('notes', lambda _: offset, 1000, self._told.put, wait_s)
        return self._told.get(timeout=WAIT_S)


@pytest.fixture
def streams(tmp_path: Path) -> Iterator[Streams]:
    it = Streams(tmp_path)
    yield it
    it.worker.close()


def notes(*texts: str, producer: str = '', number: int = 0) -> RecordAppend:
    return RecordAppend(tuple(NewRecord(x.encode(), NOTES) for x in texts), producer, number)


def test_append_queued_during_worker_wakeup_is_not_lost(
    streams: Streams, monkeypatch: pytest.MonkeyPatch
) -> None:
    put = Turns.put

    def put_after_a_turn(*arguments: Any) -> None:
        monkeypatch.undo()
        streams.ask('reports')
        put(*arguments)

    monkeypatch.setattr(Turns, 'put', put_after_a_turn)
    streams.worker.keep('notes', lambda: notes('a'))
    assert streams.ask('append', 'notes', notes('b')) == Appended(1)


def test_worker_thread_error_is_propagated(streams: Streams) -> None:
    assert isinstance(streams.ask('read', 'notes', lambda _: 1 // 0, 1), ZeroDivisionError)


def test_acknowledged_appends_are_readable(streams: Streams) -> None:
    assert streams.ask('append', 'notes', notes('a', 'b')) == Appended(0)
    assert [record.data for record in streams.read(0).records] == [b'a', b'b']
    refused = streams.ask('append', 'notes', notes('x' * 101))
    assert isinstance(refused, StreamRefusal) and 'has 101 bytes' in refused.reason
    refused = streams.ask('append', 'nots', notes('a'))
    assert refused.reason == "this robot has no stream 'nots'; there are: notes, other"
    assert 'is out of range' in streams.read(7).reason
    reports = {each.name: each for each in streams.ask('reports')}
    assert reports['other'] == StreamReport('other', 0, 0, 0)
    assert (reports['notes'].end, reports['notes'].size_bytes > 0) == (2, True)


def test_queued_appends_are_written_in_batches(
    streams: Streams, monkeypatch: pytest.MonkeyPatch
) -> None:
    written: list[int] = []
    append = worker.Stream.append

    def slow(self: Any, appends: Any, *more: Any) -> Any:
        written.append(len(appends))
        time.sleep(0.05)
        return append(self, appends, *more)

    monkeypatch.setattr(worker.Stream, 'append', slow)
    told: Queue[Any] = Queue()
    for number in range(200):
        streams.worker.append('notes', notes(str(number)), told.put)
    assert [told.get(timeout=WAIT_S).offset for _ in range(200)] == list(range(200))
    assert len(written) < 20


def test_blocking_read_waits_for_next_record(streams: Streams) -> None:
    assert streams.read(0, wait_s=0.01) == StreamPage((), 0, 0)
    told: Queue[Any] = Queue()
    streams.worker.read('notes', lambda stream: stream.end, 10, told.put, WAIT_S)
    streams.ask('append', 'notes', notes('now'))
    (record,) = told.get(timeout=WAIT_S).records
    assert record.data == b'now'


def test_fire_and_forget_appends_are_flushed_on_shutdown(tmp_path: Path) -> None:
    streams = Streams(tmp_path)
    for number in range(3):
        streams.worker.keep('notes', lambda number=number: notes(f'event {number}'))  # type: ignore[misc]
    streams.worker.keep('notes', lambda: notes('x' * 101))
    streams.worker.close()
    assert [warning.partition(' has ')[0] for warning in streams.warnings] == [
        'stream notes: record 1 of 1'
    ]
    again = Streams(tmp_path)
    assert len(again.read(0).records) == 3
    again.worker.close()


def test_second_writer_on_same_directory_is_refused(streams: Streams, tmp_path: Path) -> None:
    streams.ask('append', 'notes', notes('a'))
    other = Streams(tmp_path)
    refused = other.ask('append', 'notes', notes('b'))
    assert 'uses this directory' in refused.reason
    other.worker.close()


def test_worker_recovers_after_disk_error(
    streams: Streams, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert streams.ask('append', 'notes', notes('a', producer='p', number=1)) == Appended(0)

    def fail(*_: object) -> None:
        raise OSError(5, 'Input/output error')

    with monkeypatch.context() as broken:
        broken.setattr(Folder, 'sync', fail)
        refused = streams.ask('append', 'notes', notes('b', producer='p', number=2))
    assert refused == StreamRefusal(
        'stream notes: the disk failed: Input/output error', certain=False
    )
    # The record may have been written; only a retry by the same producer resolves that.
    assert streams.ask('append', 'notes', notes('b', producer='p', number=2)).offset == 1
    assert [record.data for record in streams.read(0).records] == [b'a', b'b']


def test_end_offset_is_unknown_for_partly_duplicate_append(streams: Streams) -> None:
    """An append is acknowledged only when the copies hold all records up to its end."""
    assert streams.ask('append', 'notes', notes('a', producer='p', number=1)).end(1) == 1
    assert streams.ask('append', 'notes', notes('a', producer='p', number=1)).end(1) == 1
    streams.ask('append', 'notes', notes('between'))
    assert streams.ask('append', 'notes', notes('a', 'b', producer='p', number=1)).end(2) == 0
