"""Tests that streams which share one sync lose nothing in a power failure."""

from __future__ import annotations

from contextlib import closing
import os
from pathlib import Path
from queue import Queue
from random import Random
import shutil
from typing import Any

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.storage.files import UNFINISHED
from swarm_consensus.features.event_log.protocol.records import Channel, NewRecord, RecordAppend
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store import journal
from swarm_consensus.features.event_log.store.journal import JOURNAL_FILE, RecoveredFolder
from swarm_consensus.features.event_log.store.reading import StreamReader
from swarm_consensus.features.event_log.store.worker import StreamWorker

SETTINGS = {'a': StreamSettings(), 'b': StreamSettings()}


class SyncedFiles:
    """Records the content of each file at its last sync."""

    def __init__(self) -> None:
        self.contents: dict[Path, bytes] = {}
        self.names: list[str] = []

    def sync(self, descriptor: int) -> None:
        path = Path(os.readlink(f'/proc/self/fd/{descriptor}'))
        self.contents[path] = path.read_bytes()
        self.names.append(path.name)

    def after_power_failure(self, folder: Path, random: Random) -> Path:
        """Return a copy in which each unsynced sector, and each size, is old or new."""
        copy = folder.with_name('copy')
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(folder, copy)
        for path, old in list(self.contents.items()):
            if path.is_relative_to(folder):
                new = path.read_bytes()
                both = [old.ljust(len(new), b'\0'), new]
                parts = [random.choice(both)[at : at + 512] for at in range(0, len(new), 512)]
                size = random.choice([len(old), len(new)])
                (copy / path.relative_to(folder)).write_bytes(b''.join(parts)[:size])
        return copy


@pytest.fixture
def synced(monkeypatch: pytest.MonkeyPatch) -> SyncedFiles:
    files = SyncedFiles()
    monkeypatch.setattr(os, 'fdatasync', files.sync)
    monkeypatch.setattr(journal, '_BLOCKS', 8)
    return files


def started(folder: Path, warnings: list[Any]) -> StreamWorker:
    return StreamWorker(folder, 'r', SETTINGS, {}, warnings.append, warnings.append)


def append_of(data: bytes) -> RecordAppend:
    return RecordAppend((NewRecord(data, Channel('/x', 'json')),))


def read(worker: StreamWorker, stream: str) -> list[bytes]:
    """Return a stream's records once all that were queued are written."""
    pages: Queue[Any] = Queue()
    # A turn answers reads before it writes.
    for _ in range(2):
        worker.read(stream, lambda opened: opened.start, 1000, pages.put)
        page = pages.get(timeout=WAIT_S)
    assert not page.missing
    return [record.data for record in page.records]


def keep_in_both(worker: StreamWorker, data: bytes) -> None:
    for stream in SETTINGS:
        worker.keep(stream, lambda: append_of(data))
    read(worker, 'a')


def test_streams_share_one_sync(tmp_path: Path, synced: SyncedFiles) -> None:
    with closing(started(tmp_path, [])) as worker:
        keep_in_both(worker, b'first')
        synced.names.clear()
        keep_in_both(worker, b'second')
        assert synced.names == [JOURNAL_FILE]
    assert not (tmp_path / JOURNAL_FILE).exists()


@pytest.mark.slow
def test_a_power_failure_loses_no_record_that_was_readable(
    tmp_path: Path, synced: SyncedFiles
) -> None:
    random, folder = Random(3), tmp_path / 'streams'
    warnings: list[Any] = []
    with closing(started(folder, warnings)) as worker:
        for step in range(30):
            keep_in_both(worker, random.randbytes(random.choice([5, 700, 700, 3000, 9000])))
            if step % 7 == 6:
                worker.append('a', append_of(b'acknowledged'), lambda _: None)
            expected = {stream: read(worker, stream) for stream in SETTINGS}
            copy = synced.after_power_failure(folder, random)
            offline = StreamReader(RecoveredFolder(copy / 'b')).read(0)
            assert [record.data for record in offline.records] == expected['b'], step
            with closing(started(copy, warnings)) as again:
                assert {stream: read(again, stream) for stream in SETTINGS} == expected, step
    assert not warnings


def test_a_damaged_journal_is_reported(tmp_path: Path, synced: SyncedFiles) -> None:
    warnings: list[Any] = []
    with closing(started(tmp_path / 'streams', warnings)) as worker:
        for _ in range(4):
            keep_in_both(worker, b'record')
        copy = shutil.copytree(tmp_path / 'streams', tmp_path / 'copy')
    (copy / JOURNAL_FILE).write_bytes(b'rot' + (copy / JOURNAL_FILE).read_bytes()[3:])
    with closing(started(copy, warnings)) as again:
        assert len(read(again, 'a')) == 4
    assert len(warnings) == 1 and 'damaged at offset 0' in warnings[0]


def test_segments_are_synced_individually_if_journal_is_unavailable(
    tmp_path: Path, synced: SyncedFiles
) -> None:
    (tmp_path / f'{JOURNAL_FILE}{UNFINISHED}').mkdir()
    warnings: list[Any] = []
    with closing(started(tmp_path, warnings)) as worker:
        for _ in range(3):
            keep_in_both(worker, b'record')
            assert all(path.read_bytes() == data for path, data in synced.contents.items())
    assert len(warnings) == 1 and 'synced on its own' in warnings[0]
