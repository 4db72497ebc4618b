"""Notes and automatic memories have separate limits, and a full store does not grow."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from queue import SimpleQueue
from random import Random

import pytest
from swarm_testing.patience import WAIT_S
from swarm_testing.recall_driver import memory

from swarm_consensus.features.mapping.recall.protocol.messages import Memory, Query
from swarm_consensus.features.mapping.recall.store import database
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.worker import FILE, MemorySettings, MemoryWorker

BYTES_MAX = 1_000_000


def opened(folder: Path, count_max: int = 100) -> closing[MemoryStore]:
    return closing(MemoryStore(folder / FILE, {}, None, '', count_max, bytes_max=BYTES_MAX))


def decisions(first: int, count: int) -> list[Memory]:
    return [
        memory(f'parcel {n}: whole', f'parcel/{n}', kind='decision', on=f'belt/{n}')
        for n in range(first, first + count)
    ]


def count_of(store: MemoryStore, **query: object) -> int:
    return len(store.search(Query(count=100, **query), '', 0))


def test_automatic_memories_evict_no_note_of_any_kind(tmp_path: Path) -> None:
    with opened(tmp_path) as store:
        store.add([memory('spare key'), memory('spare fuse', 'a', kind='decision')], True, [0, 1])
    with opened(tmp_path) as store:
        store.add(decisions(0, 260))
        assert store.forget(0) == 161
        assert count_of(store, text='spare') == 2 and store.notes_evicted == 0


def test_notes_evict_only_the_oldest_of_the_largest_kind_of_notes(tmp_path: Path) -> None:
    with opened(tmp_path) as store:
        store.add([memory('spare key'), *decisions(0, 50)])
        store.add([memory(f'reading w{n}', kind='sensor') for n in range(150)])
        assert store.forget(0) == store.notes_evicted == 52
        assert [count_of(store, text=x) for x in ('key', 'parcel', 'w51', 'w52')] == [1, 50, 0, 1]


def test_author_and_log_are_told_of_evicted_notes(tmp_path: Path) -> None:
    warnings: list[object] = []
    results: SimpleQueue = SimpleQueue()
    settings = MemorySettings('', {}, 2)
    with closing(MemoryWorker(tmp_path, settings, warnings.append, print, results.put)) as worker:
        told = []
        for each in decisions(0, 3):
            worker.add(each, results.put)
            told.append(results.get(timeout=WAIT_S).warning)
    assert told[:2] == ['', ''] and 'the oldest 1 of the largest kind were deleted' in told[2]
    assert warnings == [f'memories: {told[2]}']


def test_many_memories_are_deleted_in_steps(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(database, 'FORGET_MAX', 20)
    with opened(tmp_path) as store:
        store.add(decisions(0, 150))
        assert [store.forget(0) for _ in range(4)] == [20, 20, 11, 0]


def test_names_and_terms_of_deleted_memories_do_not_accumulate(tmp_path: Path) -> None:
    with opened(tmp_path, 300) as store:
        sizes = []
        for first in range(0, 3_000, 30):
            store.add(decisions(first, 30))
            store.trim()
            query = 'SELECT sum(length(block)) FROM terms_data'
            sizes.append(store._connection.execute(query).fetchone()[0])
        assert max(sizes) < 2 * sizes[9]
        assert len(store._index._names) < 3 * len(store)
        assert count_of(store, about=('parcel/2800',), targets=('belt/2800',)) == 1
        assert count_of(store, kinds=('decision',), about=('parcel/5', 'parcel/2999')) == 1


def han(random: Random) -> Memory:
    return memory(''.join(chr(0x4E00 + random.randrange(20_000)) for _ in range(1000)))


def words(random: Random) -> Memory:
    return memory(' '.join(random.randbytes(2).hex() for _ in range(200)))


def picture(random: Random) -> Memory:
    return replace(memory('box'), picture=bytes(random.choice((2050, 4100, 6200))))


@pytest.mark.parametrize('make', [han, words, picture])
def test_full_file_stays_below_its_limit(tmp_path: Path, make: Callable[[Random], Memory]) -> None:
    random = Random(1)
    with opened(tmp_path, 100_000) as store:
        while store.notes_evicted < 30:
            store.add([make(random), replace(make(random), kind='object')], journal=True)
            while store.trim():
                pass
    assert BYTES_MAX / 4 < (tmp_path / FILE).stat().st_size < BYTES_MAX
