"""A damaged file under a valid checksum is refused before anything is written."""

from __future__ import annotations

from contextlib import closing
import shutil
import sqlite3

import numpy as np
import pytest
from swarm_testing.archives import backup_response, write_archive, write_swarm_file
from swarm_testing.commands import swarm
from swarm_testing.virtual_swarm import VirtualSwarm

from swarm_consensus.core.storage.journal import Journal
from swarm_consensus.features.admin.backup import files
from swarm_consensus.features.event_log.protocol.records import Channel, StreamRecord
from swarm_consensus.features.event_log.store.mcap_file import McapFile
from swarm_consensus.features.mapping.recall.store.database import MemoryStore

SEGMENT, PARAMETERS = f'streams/orders/{0:020}.mcap', 'models/signs/0a.npz'
JOURNAL = 'memories.db-pending'


@pytest.fixture(scope='module')
def response():
    robots = VirtualSwarm(1)
    robots.elect()
    return backup_response(robots, 'r1', with_state=True)


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """The directory of a robot with a sound file of each kind, which is archived as it is."""
    monkeypatch.setattr(files, '_capture_database', shutil.copy)
    folder = tmp_path / 'old' / 'r1'
    for path in (SEGMENT, PARAMETERS):
        (folder / path).parent.mkdir(parents=True)
    MemoryStore(folder / 'memories.db', {}, None, '', 1000).close()
    with closing(sqlite3.connect(folder / 'memories.db')) as database, database:
        database.executemany('INSERT INTO memories (text) VALUES (?)', [('dock ' * 50,)] * 900)
    with closing(Journal(folder / JOURNAL, 3)) as journal:
        assert all(journal.append(b'\x90') for _ in range(3))
    (folder / 'objects.json').write_text('{"version": 1, "objects": [[1, "box", 0, 0, 0]]}')
    np.savez(folder / PARAMETERS, weights=np.ones(1000))
    with McapFile(folder / SEGMENT, 'orders', '') as segment:
        for offset in range(5):
            segment.write([StreamRecord(offset, 1, 1, bytes(2000), Channel('orders'))])
    return folder


def restore(response, directory, *flags):
    archive, file = write_archive(directory, {'r1': response}), write_swarm_file(directory, ['r1'])
    return swarm('restore', str(archive), '--swarm-file', str(file), *flags)


def overwritten(data):
    size = len(data) // 3
    return data[:size] + b'\xaa' * size + data[2 * size :]


@pytest.mark.parametrize(
    ('path', 'damage'),
    [
        *((x, overwritten) for x in ('memories.db', JOURNAL, 'objects.json', PARAMETERS, SEGMENT)),
        *((x, lambda data: data[:-9]) for x in ('memories.db', 'objects.json', PARAMETERS)),
        ('memories.db', lambda data: b''),
        (SEGMENT, lambda data: b'\xaa' * len(data)),
        *((x, lambda data: bytes(100) + data[100:]) for x in ('memories.db', SEGMENT)),
    ],
)
def test_restore_rejects_a_corrupt_file_unless_explicitly_accepted(
    response, folder, tmp_path, path, damage
):
    data = damage((folder / path).read_bytes())
    (folder / path).write_bytes(data)
    code, _, errors = restore(response, tmp_path, '--allow-missing')
    assert code == 1 and f'r1: {path}: ' in errors and errors.count('r1: ') == 1
    assert not (tmp_path / 'new').exists()
    code, text, _ = swarm('restore', str(tmp_path / 'backup.tar'), '--describe')
    assert code == 1 and 'DAMAGED' in text and '\ncomplete' not in text
    assert restore(response, tmp_path, '--allow-damaged')[0] == 0
    assert (tmp_path / 'new/zoo/r1' / path).read_bytes() == data


def test_only_the_last_segment_of_a_stream_may_end_in_an_incomplete_write(
    response, folder, tmp_path
):
    data = (folder / SEGMENT).read_bytes()
    (folder / SEGMENT).write_bytes(data[: len(data) // 2])
    assert restore(response, tmp_path)[0] == 0
    (folder / SEGMENT).with_name(f'{5:020}.mcap').touch()
    code, _, errors = restore(response, tmp_path)
    assert code == 1 and SEGMENT in errors and errors.count('r1: ') == 1
