"""Files are captured completely while they are being written, and read as a part."""

from __future__ import annotations

from contextlib import closing
import errno
import io
import os
from random import Random
import sqlite3
import tarfile

import pytest
from swarm_testing.seeds import seeds

from swarm_consensus.core.storage.files import Folder
from swarm_consensus.features.admin.backup import files
from swarm_consensus.features.admin.backup.files import capture_files
from swarm_consensus.features.admin.backup.part import PartReader
from swarm_consensus.features.event_log.protocol.records import Channel, NewRecord, RecordAppend
from swarm_consensus.features.event_log.settings import StreamSettings
from swarm_consensus.features.event_log.store.stream import Stream


def names_in(directory):
    return sorted(str(x.relative_to(directory)) for x in directory.rglob('*') if x.is_file())


@seeds(12)
def test_backup_keeps_every_key_during_concurrent_append_and_compaction(tmp_path, seed):
    random, folder = Random(seed), tmp_path / str(seed)
    (folder / 'streams/orders').mkdir(parents=True)
    settings = StreamSettings(bytes_max=1 << 17, compacted=True)
    stream = Stream(Folder(folder / 'streams/orders'), 'orders', settings)
    newest = {}

    def write():
        key = f'key{random.randrange(12)}'
        record = NewRecord(random.randbytes(2000), Channel('/orders', ''), key)
        newest[key] = stream.append([RecordAppend((record,))], 1)[0].offset

    for _ in range(random.randrange(20, 60)):
        write()
    acknowledged, link, bursts = dict(newest), os.link, [random.randrange(40) for _ in range(6)]

    def link_during_writes(source, target):
        link(source, target)
        for _ in range(bursts.pop() if bursts else 0):
            write()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, 'link', link_during_writes)
        capture_files(folder, folder / 'copy')
    sizes = {path: path.stat().st_size for path in (folder / 'copy').rglob('*.mcap')}
    for _ in range(30):
        write()
    stream.close()
    assert sizes == {path: path.stat().st_size for path in sizes}
    with closing(Stream(Folder(folder / 'copy/streams/orders'), 'orders', settings)) as copy:
        found = {each.key: each.offset for each in copy.read(copy.start, 10_000).records}
    assert all(found[key] >= offset for key, offset in acknowledged.items())


def test_backup_captures_only_listed_files_with_or_without_hard_links(tmp_path, monkeypatch):
    segment = f'{7:020}.mcap'
    wanted = ['models/chunks/0a', 'models/net/0b.npz', 'objects.json']
    wanted += [f'streams/@r2/orders/{segment}', f'streams/orders/{segment}']
    unwanted = ['log.sqlite', 'r1.key', 'damaged-3/log.sqlite', 'streams/.lock']
    unfinished = [f'streams/orders/{segment}{suffix}' for suffix in ('.new', '.part')]
    for name in (*wanted, *unwanted, 'models/chunks/0c.part', *unfinished):
        (tmp_path / 'r1' / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / 'r1' / name).write_text(name)

    def no_link(source, target):
        raise OSError(errno.EPERM, 'Operation not permitted')

    monkeypatch.setattr(os, 'link', no_link)
    capture_files(tmp_path / 'r1', tmp_path / 'copy')
    assert names_in(tmp_path / 'copy') == wanted
    assert all((tmp_path / 'copy' / name).read_text() == name for name in wanted)


def test_memory_backup_has_committed_data_only_and_checks_free_space(tmp_path, monkeypatch):
    with closing(sqlite3.connect(tmp_path / 'memories.db', isolation_level=None)) as writer:
        writer.executescript(
            "PRAGMA journal_mode = WAL; CREATE TABLE t (x); INSERT INTO t VALUES ('kept');"
            "BEGIN; INSERT INTO t VALUES ('open');"
        )
        capture_files(tmp_path, tmp_path / 'copy')
    with closing(sqlite3.connect(tmp_path / 'copy/memories.db')) as copy:
        assert copy.execute('SELECT x FROM t').fetchall() == [('kept',)]
    monkeypatch.setattr(files, 'RESERVE_BYTES', 1 << 60)
    with pytest.raises(OSError, match='MiB free'):
        capture_files(tmp_path, tmp_path / 'second')


@seeds(8)
def test_backup_files_round_trip_with_any_chunk_size(tmp_path, seed):
    random, directory = Random(seed), tmp_path / str(seed)
    directory.mkdir()
    sizes = (0, 1, 511, 512, 513, 5000)
    content = {'x' * random.randrange(1, 200): random.randbytes(size) for size in sizes}
    for name, data in content.items():
        (directory / name).write_bytes(data)
    reader, part = PartReader(directory, 'r1'), b''
    while piece := reader.read(len(part), random.randrange(1, 2000)):
        part += piece
    assert len(part) == reader.size
    with tarfile.open(fileobj=io.BytesIO(part)) as tar:
        found = {x.name.removeprefix('robots/r1/'): tar.extractfile(x).read() for x in tar}
    assert found == content
