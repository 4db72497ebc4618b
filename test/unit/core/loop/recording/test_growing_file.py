"""A recording's file is always readable, is synced promptly, and stays valid on a full disk."""

from __future__ import annotations

from collections.abc import Iterator
import os
from pathlib import Path
import resource
import signal
import struct
import time
from typing import IO, cast

from mcap.exceptions import McapError
from mcap.reader import make_reader
from mcap.records import Message
from mcap.stream_reader import StreamReader
from mcap.writer import Writer
import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.loop.recording.growing_file import END, SYNC_S, GrowingFile
from swarm_consensus.core.loop.recording.mending import mend


class Notes:
    """A recording of notes, each flushed before the next is written."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.file = GrowingFile(path)
        self.writer = Writer(cast(IO[bytes], self.file))
        self.writer.start()
        self.channel = self.writer.register_channel('/notes', 'text', 0)

    def add(self, text: bytes) -> None:
        self.writer.add_message(self.channel, 1, text, 1)
        self.writer.flush()

    def read(self) -> list[bytes]:
        """Return the messages that a standard MCAP reader finds."""
        with self.path.open('rb') as file:
            return [message.data for _, _, message in make_reader(file).iter_messages()]


@pytest.fixture
def notes(tmp_path: Path) -> Iterator[Notes]:
    it = Notes(tmp_path / 'notes.mcap')
    yield it
    if not it.file.closed:
        it.file.close()


def test_recording_is_readable_while_being_written(notes: Notes) -> None:
    for count in range(1, 4):
        notes.add(b'%d' % count)
        assert notes.read() == [b'1', b'2', b'3'][:count]
    notes.writer.finish()
    notes.file.close()
    assert notes.read() == [b'1', b'2', b'3']
    with notes.path.open('rb') as file:
        summary = make_reader(file).get_summary()
    assert summary is not None and summary.statistics is not None
    assert summary.statistics.message_count == 3


def test_truncated_recording_is_readable_and_repairable(notes: Notes) -> None:
    notes.add(b'first')
    size = notes.path.stat().st_size
    notes.add(b'second' * 100)
    os.truncate(notes.path, size + 20)
    found = []
    with notes.path.open('rb') as file, pytest.raises((McapError, struct.error)):
        for record in StreamReader(file).records:
            found.append(record)
    assert [each.data for each in found if isinstance(each, Message)] == [b'first']
    # Readers that seek to the footer first need the file to be repaired.
    data = notes.path.read_bytes()
    rest = mend(notes.path)
    assert notes.read() == [b'first'] and mend(notes.path) is None
    assert rest is not None and notes.path.read_bytes()[: -len(END)] + rest.read_bytes() == data


def test_recording_is_synced_within_two_seconds(
    notes: Notes, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Data is synced at the next periodic check, however slow the machine is."""
    assert SYNC_S < 2.0
    synced = []
    sync = os.fdatasync

    def fdatasync(descriptor: int) -> None:
        size = os.fstat(descriptor).st_size
        sync(descriptor)
        synced.append(size)

    monkeypatch.setattr(os, 'fdatasync', fdatasync)
    notes.add(b'before the power went')
    size = notes.path.stat().st_size
    deadline = time.monotonic() + WAIT_S
    while size not in synced:
        assert time.monotonic() < deadline
        time.sleep(0.01)


def test_recording_stays_valid_on_full_disk(notes: Notes) -> None:
    notes.add(b'kept')
    limit = resource.getrlimit(resource.RLIMIT_FSIZE)
    before = signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (notes.path.stat().st_size + 100, limit[1]))
    try:
        with pytest.raises(OSError, match='too large'):
            notes.add(os.urandom(5_000))
        assert notes.read() == [b'kept']
        notes.writer.finish()
        with pytest.raises(OSError, match='too large'):
            notes.file.close()
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limit)
        signal.signal(signal.SIGXFSZ, before)
    assert notes.read() == [b'kept']
