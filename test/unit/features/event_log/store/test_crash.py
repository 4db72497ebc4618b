"""
Tests that crashes, power failures, a full disk and damage neither lose nor duplicate acknowledged
records.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
import os
from pathlib import Path
from random import Random
import resource
import signal
import subprocess
import sys
import time

import pytest
from swarm_testing.simulations.event_log.fragile_folder import FragileFolder

from swarm_consensus.core.storage.files import Folder
from swarm_consensus.core.storage.memory import SimulatedCrash
from swarm_consensus.features.event_log.protocol.records import (
    Channel,
    NewRecord,
    Reason,
    RecordAppend,
)
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.errors import StreamFullError
from swarm_consensus.features.event_log.store.stream import Stream

SECOND = 1_000_000_000
NOTES = Channel('/notes', 'json')
COUNT = 40


def opened(files: FragileFolder | Folder, compacted: bool, bytes_max: int = 24_000) -> Stream:
    return Stream(files, 'notes', StreamSettings(bytes_max=bytes_max, compacted=compacted))


def data_of(number: int) -> bytes:
    return b'%d ' % number * 150


def write(stream: Stream, first: int, acknowledged: list[int]) -> None:
    """Append numbered records of one producer, one or two at a time."""
    number = first
    while number < COUNT:
        count = min(1 + number % 2, COUNT - number)
        records = tuple(
            NewRecord(data_of(each), NOTES, f'k{each % 5}')
            for each in range(number, number + count)
        )
        stream.append([RecordAppend(records, 'p', number + 1)], number * SECOND)
        acknowledged += range(number, number + count)
        number += count
    stream.close()


def check(stream: Stream, acknowledged: list[int], where: str) -> int:
    """Assert that the stream holds the acknowledged records; return its end offset."""
    assert stream.end >= len(acknowledged), where
    # The append that was in flight is stored completely or not at all.
    assert stream.end <= len(acknowledged) + 2, where
    page = stream.read(0)
    for record in page.records:
        assert record.data == data_of(record.offset), where
    assert not [each for each in page.missing if each.reason is Reason.DAMAGED], where
    if stream.settings.compacted:
        newest = {f'k{number % 5}': number for number in range(stream.end)}
        assert newest == {record.key: record.offset for record in page.records}, where
    else:
        found = [record.offset for record in page.records]
        assert found == list(range(stream.start, stream.end)), where
    return stream.end


@pytest.mark.slow
@pytest.mark.parametrize('compacted', [False, True])
def test_crash_at_any_step_neither_loses_nor_duplicates_records(compacted: bool) -> None:
    whole = FragileFolder({})
    write(opened(whole, compacted), 0, [])
    assert whole.steps > 100 and len(whole.files) > 1
    for step in range(1, whole.steps + 1):
        disk = FragileFolder({}, crash_at=step)
        acknowledged: list[int] = []
        with suppress(SimulatedCrash):
            write(opened(disk, compacted), 0, acknowledged)
            pytest.fail('it did not crash')
        left = [('killed', disk.files)]
        left += [(f'seed {seed}', disk.after_power_failure(Random(seed))) for seed in range(4)]
        for what, files in left:
            where = f'step {step}, {what}'
            again = FragileFolder(files)
            stream = opened(again, compacted)
            check(stream, acknowledged, where)
            # The producer does not know the result of its last append, and retries it.
            write(stream, len(acknowledged), acknowledged_again := acknowledged[:])
            end = check(opened(again, compacted), acknowledged_again, where)
            assert end == len(acknowledged_again), where


@pytest.mark.slow
def test_full_disk_refuses_append_without_data_loss_and_recovers() -> None:
    for room in range(500, 14_000, 97):
        disk = FragileFolder({}, room=room)
        acknowledged: list[int] = []
        with pytest.raises(StreamFullError, match='No space left'):
            write(opened(disk, False), 0, acknowledged)
        with suppress(StreamFullError):
            stream = opened(disk, False)
            check(stream, acknowledged, f'room {room}')
            assert stream.end == len(acknowledged)
        disk.room = 1 << 20
        stream = opened(disk, False)
        write(stream, len(acknowledged), acknowledged)
        assert check(stream, acknowledged, f'room {room}') == COUNT


def test_append_beyond_real_file_size_limit_is_refused_and_rolled_back(tmp_path: Path) -> None:
    stream = opened(Folder(tmp_path), False)
    stream.append([RecordAppend((NewRecord(b'kept', NOTES),))], SECOND)
    (path,) = tmp_path.iterdir()
    before = path.read_bytes()
    limit = resource.getrlimit(resource.RLIMIT_FSIZE)
    handler = signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (len(before) + 100, limit[1]))
    try:
        with pytest.raises(StreamFullError, match='nothing was written: File too large'):
            stream.append([RecordAppend((NewRecord(bytes(2_000), NOTES),))], SECOND)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limit)
        signal.signal(signal.SIGXFSZ, handler)
    assert path.read_bytes() == before
    stream.append([RecordAppend((NewRecord(b'fits now', NOTES),))], SECOND)
    assert [record.data for record in stream.read(0).records] == [b'kept', b'fits now']


def damaged(files: dict[str, bytes], name: str, at: int, size: int = 1) -> FragileFolder:
    data = files[name]
    rotten = bytes(each ^ 0xFF for each in data[at : at + size])
    return FragileFolder({**files, name: data[:at] + rotten + data[at + size :]})


def readable(stream: Stream) -> tuple[set[int], set[int]]:
    """Return the readable offsets and those that are reported as damaged."""
    page = stream.read(stream.start)
    assert page.next == stream.end
    for record in page.records:
        assert record.data == data_of(record.offset)
    gone = {
        offset
        for each in page.missing
        if each.reason is Reason.DAMAGED
        for offset in range(each.first, each.end)
    }
    return {record.offset for record in page.records}, gone


@pytest.mark.slow
def test_corruption_is_reported_and_intact_records_are_served() -> None:
    disk = FragileFolder({})
    write(opened(disk, False), 0, [])
    start = opened(FragileFolder(disk.files), False).start
    everything = set(range(start, COUNT))
    lost = 0
    for name, data in disk.files.items():
        for at in range(0, len(data), 53):
            again = damaged(disk.files, name, at)
            # Leave space for one more record, so that none expires.
            stream = opened(again, False, bytes_max=26_000)
            served, gone = readable(stream)
            assert served | gone == everything and not served & gone, f'{name} at {at}'
            # Each write is one chunk, and only the damaged chunk is lost.
            assert len(gone) <= 2, f'{name} at {at}'
            lost += len(gone)
            # New records never get the offset of one that was lost.
            (result,) = stream.append([RecordAppend((NewRecord(data_of(COUNT), NOTES),))], SECOND)
            assert result.offset == COUNT
            assert readable(opened(again, False)) == (served | {COUNT}, gone)
    assert lost > 100


def test_missing_or_truncated_segment_is_reported_as_gap(tmp_path: Path) -> None:
    disk = FragileFolder({})
    write(opened(disk, False), 0, [])
    first, second, *_ = sorted(disk.files)
    begin, end = int(second.partition('.')[0]), int(sorted(disk.files)[2].partition('.')[0])
    files = {name: data for name, data in disk.files.items() if name != second}
    assert readable(opened(FragileFolder(files), False))[1] == set(range(begin, end))
    files = {**disk.files, second: disk.files[second][:1000]}
    assert readable(opened(FragileFolder(files), False))[1] <= set(range(begin, end))
    stream = opened(FragileFolder(dict(disk.files)), False)
    # Delete a file while the stream is open.
    assert isinstance(stream._files, FragileFolder)
    del stream._files.files[first]
    assert readable(stream)[1] == set(range(stream.start, begin))


WRITER = """
import os, pathlib, sys
sys.path.insert(0, sys.argv[2])
from test_crash import *
stream = Stream(Folder(pathlib.Path(sys.argv[1])), 'notes', StreamSettings(bytes_max=1 << 20))
number = stream.end
while True:
    stream.append([RecordAppend((NewRecord(data_of(number), NOTES),), 'p', number + 1)], SECOND)
    number += 1
    os.write(1, b'%d\\n' % number)
"""


@pytest.fixture
def told(tmp_path: Path) -> Iterator[Path]:
    path = tmp_path / 'told'
    path.touch()
    yield path


@pytest.mark.slow
def test_acknowledged_records_survive_sigkill(tmp_path: Path, told: Path) -> None:
    folder = tmp_path / 'stream'
    folder.mkdir()
    random = Random(3)
    environment = {**os.environ, 'PYTHONPATH': os.pathsep.join(sys.path)}
    end = 0
    for _ in range(6):
        with told.open('wb') as output:
            command = [sys.executable, '-c', WRITER, str(folder), str(Path(__file__).parent)]
            child = subprocess.Popen(command, stdout=output, env=environment)
        deadline = time.monotonic() + 60
        while told.stat().st_size < 20 and child.poll() is None and time.monotonic() < deadline:
            time.sleep(0.005)
        time.sleep(random.uniform(0.0, 0.05))
        assert child.poll() is None, 'the writer failed'
        child.kill()
        child.wait()
        acknowledged = int(told.read_text().split('\n')[-2])
        stream = Stream(Folder(folder), 'notes', StreamSettings(bytes_max=1 << 20))
        assert acknowledged <= stream.end <= acknowledged + 1 and acknowledged > end
        end = stream.end
        assert readable(stream) == (set(range(end)), set())
