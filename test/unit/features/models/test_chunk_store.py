"""Tests of the chunk store: atomic writes, verification on read and the size limit."""

from __future__ import annotations

from pathlib import Path

import pytest
from swarm_testing.small_disk import SmallDisk

from swarm_consensus.core.base.blobs import cut, join
from swarm_consensus.core.storage.budget import DataKind, RobotDisk
from swarm_consensus.features.models import chunks as module
from swarm_consensus.features.models.chunks import FolderChunks, MemoryChunks

DATA = bytes(range(256)) * 1000
BLOB, CHUNKS = cut(DATA)
ROOM = 1 << 20


def opened(folder, bytes_max, disk=None):
    budget = (disk or RobotDisk()).budget(DataKind.SHARED_MODELS, folder)
    return FolderChunks(folder, bytes_max, budget)


@pytest.fixture(params=['memory', 'folder'])
def store(request, tmp_path: Path):
    return MemoryChunks() if request.param == 'memory' else opened(tmp_path / 'c', ROOM)


def fill(store) -> None:
    for name, data in CHUNKS.items():
        assert not store.held(name)
        assert store.keep(name, data)
        assert store.held(name)


def test_stored_chunks_are_readable(store):
    fill(store)
    assert join(BLOB, store.read) == DATA
    assert store.read(bytes(32)) is None and not store.held(bytes(32))


def test_unused_chunks_are_garbage_collected(store, monkeypatch):
    monkeypatch.setattr(module, 'YOUNG_S', 0.0)
    fill(store)
    used = set(list(CHUNKS)[:2])
    assert store.collect(used) == len(CHUNKS) - 2
    assert {name for name in CHUNKS if store.held(name)} == used
    assert {name for name in CHUNKS if store.read(name) is not None} == used


def test_chunks_persist_across_restart(tmp_path):
    fill(opened(tmp_path, ROOM))
    (tmp_path / ('ab' * 32 + '.part')).write_bytes(b'half')
    (tmp_path / 'readme').write_text('not ours')
    again = opened(tmp_path, ROOM)
    assert join(BLOB, again.read) == DATA
    assert {path.name for path in tmp_path.iterdir()} == {
        *(name.hex() for name in CHUNKS),
        'readme',
    }


@pytest.mark.parametrize('spoil', ['short', 'flipped', 'empty', 'long', 'gone'])
def test_corrupt_chunk_is_dropped_on_read(tmp_path, spoil):
    fill(opened(tmp_path, ROOM))
    name = next(iter(CHUNKS))
    path, data = tmp_path / name.hex(), CHUNKS[name]
    if spoil == 'gone':
        store = opened(tmp_path, ROOM)
        path.unlink()
    else:
        flipped = bytes([data[0] ^ 1]) + data[1:]
        path.write_bytes(
            {'short': data[:-1], 'flipped': flipped, 'empty': b'', 'long': data + b'0'}[spoil]
        )
        store = opened(tmp_path, ROOM)
    assert store.held(name)
    assert store.read(name) is None
    assert not store.held(name) and not path.exists()
    assert store.keep(name, data) and store.read(name) == data


def test_store_refuses_chunks_beyond_size_limit(tmp_path):
    first, *rest = CHUNKS
    store = opened(tmp_path, len(CHUNKS[first]) + 10)
    assert store.keep(first, CHUNKS[first])
    assert not store.keep(rest[0], CHUNKS[rest[0]])
    assert store.keep(first, CHUNKS[first])


def test_garbage_collection_keeps_recently_added_chunks(tmp_path):
    store = opened(tmp_path, ROOM)
    fill(store)
    assert store.collect(()) == 0
    assert opened(tmp_path, ROOM).collect(()) == len(CHUNKS)


def test_unwritable_disk_refuses_chunk(tmp_path):
    store = opened(tmp_path / 'c', ROOM)
    (tmp_path / 'c').rmdir()
    name = next(iter(CHUNKS))
    assert not store.keep(name, CHUNKS[name]) and not store.held(name)


def test_store_refuses_chunks_beyond_its_budget(tmp_path):
    disk = SmallDisk(tmp_path, 200_000)
    store = opened(tmp_path, ROOM, disk)
    name = next(iter(CHUNKS))
    assert not store.keep(name, CHUNKS[name]) and 'shared models' in disk.refusals()[0]
