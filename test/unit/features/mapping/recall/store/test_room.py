"""Memories on a disk with 12 MB."""

from contextlib import closing

import pytest
from swarm_testing.small_disk import SmallDisk

from swarm_consensus.features.mapping.recall.protocol.messages import Memory
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.errors import MemoryStoreError


def add(store, kind, count):
    for _ in range(count):
        store.add([Memory(0, kind, 'a box', 1, picture=bytes(20_000))])
        store.trim()


def test_automatic_memories_stay_level_and_notes_are_refused_at_the_budget(tmp_path):
    disk = SmallDisk(tmp_path, 12_000_000)
    with closing(MemoryStore(tmp_path / 'memories.db', {}, None, '', 1000, disk=disk)) as store:
        add(store, 'decision', 100)
        add(store, 'note', 20)
        with pytest.raises(MemoryStoreError, match='^the disk has no room .* of memories'):
            add(store, 'note', 100)
        assert store.forgotten and not store.notes_evicted and disk.peak_bytes < 1_600_000

        # Another program fills the disk.
        disk.size_bytes = disk.used_bytes()
        assert store.forget(1) == 0
