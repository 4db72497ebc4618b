"""Tests of the on-disk memory store: search, sharing rules, retention and corruption."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
import threading
from typing import Any

import pytest
from swarm_testing.patience import WAIT_S

from swarm_consensus.core.storage.turns import Turns
from swarm_consensus.features.mapping.recall.protocol.messages import Memory, Query, Relation
from swarm_consensus.features.mapping.recall.settings import KindRules
from swarm_consensus.features.mapping.recall.store.database import MemoryStore
from swarm_consensus.features.mapping.recall.store.errors import MemoryStoreError
from swarm_consensus.features.mapping.recall.store.worker import FILE, MemorySettings, MemoryWorker

SECOND = 10**9
NOTES = (
    Memory(0, 'object', 'red box', 1 * SECOND, (1.0, 1.0), 'object_1'),
    Memory(0, 'object', 'blue box', 2 * SECOND, (9.0, 1.0), 'object_2'),
    Memory(0, 'note', 'the gate is closed', 3 * SECOND),
    Memory(0, 'note', 'two red boxes fell over', 4 * SECOND, (1.5, 1.0)),
)


def opened(
    folder: Path, rules: Mapping[str, KindRules] | None = None, count_max: int = 100
) -> MemoryStore:
    return MemoryStore(folder / FILE, rules or {}, None, '', count_max)


@pytest.fixture
def store(tmp_path: Path) -> MemoryStore:
    store = opened(tmp_path)
    store.add(NOTES)
    return store


def texts(store: MemoryStore, query: Query, asker: str = '', now_ns: int = 5 * SECOND) -> list[str]:
    found = [each.number for each in store.search(query, asker, now_ns)]
    memories = store.read(found, asker, now_ns)
    return [getattr(memories[number], 'text', '?') for number in found]


@pytest.mark.parametrize(
    ('query', 'expected'),
    [
        (Query('red box'), ['two red boxes fell over', 'red box', 'blue box']),
        (Query('"blue" box'), ['blue box']),
        (Query('Gates'), ['the gate is closed']),
        (Query('elephant'), []),
        (Query(), [each.text for each in reversed(NOTES)]),
        (Query(count=1), ['two red boxes fell over']),
        (Query(kinds=('object',)), ['blue box', 'red box']),
        (Query(kinds=('unheard of',)), []),
        (Query(about=('object_1',)), ['red box']),
        (Query(near=(1.0, 1.0, 0.6)), ['two red boxes fell over', 'red box']),
        (Query(from_ns=2 * SECOND, to_ns=3 * SECOND), ['the gate is closed', 'blue box']),
        (Query('box', kinds=('object',), near=(9.0, 0.0, 2.0)), ['blue box']),
        (Query('"red" OR * ; --'), ['two red boxes fell over', 'red box']),
    ],
)
def test_search_requires_all_query_filters_to_match(
    store: MemoryStore, query: Query, expected: list[str]
) -> None:
    assert texts(store, query) == expected


def test_memories_persist_across_restart(store: MemoryStore, tmp_path: Path) -> None:
    before = texts(store, Query('red box'))
    store.close()
    again = opened(tmp_path)
    assert texts(again, Query('red box')) == before
    assert again.add([NOTES[0]]) == [5]


def test_relations_and_images_persist_and_are_deleted_with_their_memory(tmp_path: Path) -> None:
    full = replace(NOTES[0], confidence=0.5, relations=(Relation('on', 'shelf'),), picture=b'JPEG')
    store = opened(tmp_path)
    store.add([full, NOTES[1]])
    store.close()
    store = opened(tmp_path, count_max=1)
    assert texts(store, Query(relation='on')) == ['red box']
    assert store.read([1], '', 0, pictures=True) == {1: replace(full, number=1)}
    assert store.read([1], '', 0) == {1: replace(full, number=1, picture=b'')}
    store.forget(0)
    assert texts(store, Query(relation='on')) == []
    assert store._connection.execute('SELECT * FROM details').fetchall() == []


def test_duplicate_event_is_stored_once(store: MemoryStore) -> None:
    event = Memory(0, 'task', 'done', SECOND, event='task/1')
    assert store.add([event, event]) == [5, 5]
    assert store.add([event]) == [5]
    assert texts(store, Query(kinds=('task',))) == ['done']


@pytest.mark.parametrize(
    ('rules', 'known'),
    [
        (KindRules(), ['two red boxes fell over', 'red box']),
        (KindRules(shared=False), ['red box']),
        (KindRules(shared_with=('friend',)), ['red box']),
        (KindRules(shared_with=('friend', 'robot_2')), ['two red boxes fell over', 'red box']),
        (KindRules(private_area=(2.0, 2.0, 0.0, 0.0)), ['red box']),
        (KindRules(private_area=(2.0, 2.0, 3.0, 3.0)), ['two red boxes fell over', 'red box']),
        (KindRules(shared_after_ns=2 * SECOND), ['red box']),
    ],
)
def test_sharing_rules_limit_what_peers_can_read(
    tmp_path: Path, rules: KindRules, known: list[str]
) -> None:
    store = opened(tmp_path, {'note': rules})
    store.add(NOTES)
    assert texts(store, Query('red'), 'robot_2') == known
    assert texts(store, Query('red')) == ['two red boxes fell over', 'red box']
    told = store.read([1, 4], 'robot_2', 5 * SECOND)
    assert [memory is not None for memory in told.values()] == [True, len(known) == 2]


def test_memory_without_position_is_private_if_private_area_is_set(tmp_path: Path) -> None:
    store = opened(tmp_path, {'note': KindRules(private_area=(7.0, 7.0, 8.0, 8.0))})
    store.add(NOTES)
    assert 'the gate is closed' not in texts(store, Query(), 'robot_2')


def test_retention_permanently_deletes_old_memories(tmp_path: Path) -> None:
    store = opened(tmp_path, {'object': KindRules(keep_ns=4 * SECOND)})
    store.add(NOTES)
    assert store.forget(6 * SECOND - 1) == 1
    assert texts(store, Query('red box')) == ['two red boxes fell over', 'blue box']
    assert store.forget(7 * SECOND) == 1
    store.close()
    again = opened(tmp_path)
    assert texts(again, Query()) == ['two red boxes fell over', 'the gate is closed']
    assert texts(again, Query('blue')) == []


def test_store_file_of_newer_version_is_refused(store: MemoryStore, tmp_path: Path) -> None:
    store._connection.execute('PRAGMA user_version = 99')
    store.close()
    with pytest.raises(MemoryStoreError, match='newer version'):
        opened(tmp_path)


# -- worker thread ---------------------------------------------------------------------------------


class Asked:
    """Callback that lets a test wait for a worker's result."""

    def __init__(self) -> None:
        self._told = threading.Event()
        self._value: Any = None

    def __call__(self, value: Any) -> None:
        self._value = value
        self._told.set()

    def wait(self) -> Any:
        assert self._told.wait(WAIT_S)
        return self._value


def raise_it(error: Exception) -> None:
    raise error


def ask(worker: MemoryWorker, text: str) -> Any:
    found = Asked()
    worker.read(lambda store: texts(store, Query(text)), found)
    return found.wait()


SETTINGS = MemorySettings('', {}, 100)


def test_worker_reads_own_writes_and_flushes_on_shutdown(tmp_path: Path) -> None:
    warnings: list[str] = []
    worker = MemoryWorker(tmp_path, SETTINGS, warnings.append, lambda _: None, raise_it)
    worker.add(NOTES[0])
    assert ask(worker, 'red') == ['red box']
    written = Asked()
    worker.add(NOTES[1], written)
    assert written.wait().number == 2
    worker.add(NOTES[2])
    worker.close()
    worker = MemoryWorker(tmp_path, SETTINGS, warnings.append, lambda _: None, raise_it)
    assert len(ask(worker, 'gate')) == 1
    worker.close()
    assert warnings == []


def test_memory_added_during_worker_wakeup_is_not_lost(tmp_path, monkeypatch):
    worker = MemoryWorker(tmp_path, SETTINGS, lambda _: None, lambda _: None, raise_it)
    put = Turns.put

    def put_after_a_turn(*arguments: object) -> None:
        monkeypatch.undo()
        assert ask(worker, 'red') == []
        put(*arguments)

    monkeypatch.setattr(Turns, 'put', put_after_a_turn)
    worker.add(NOTES[0])
    assert ask(worker, 'red') == ['red box']
    worker.close()


def test_corrupt_store_file_is_set_aside_and_recreated(tmp_path: Path) -> None:
    (tmp_path / FILE).write_bytes(b'no database, but long enough to be one' * 100)
    warnings: list[str] = []
    worker = MemoryWorker(tmp_path, SETTINGS, warnings.append, lambda _: None, raise_it)
    written = Asked()
    worker.add(NOTES[0], written)
    assert written.wait().number == 1
    worker.close()
    (aside,) = tmp_path.glob('*.damaged-1')
    assert aside.read_bytes().startswith(b'no database')
    assert len(warnings) == 1 and str(aside) in warnings[0]


def test_missing_model_warns_and_falls_back_to_keyword_search(tmp_path: Path) -> None:
    warnings: list[str] = []
    settings = MemorySettings(str(tmp_path / 'nowhere'), {}, 100)
    worker = MemoryWorker(tmp_path, settings, warnings.append, lambda _: None, raise_it)
    written = Asked()
    worker.add(NOTES[0], written)
    written.wait()
    assert ask(worker, 'red') == ['red box']
    worker.close()
    assert 'there is no such directory' in warnings[0]


def test_unwritable_store_returns_error_to_waiting_callers(tmp_path: Path) -> None:
    (tmp_path / FILE).mkdir()
    worker = MemoryWorker(tmp_path, SETTINGS, lambda _: None, lambda _: None, raise_it)
    written = Asked()
    worker.add(NOTES[0], written)
    assert 'nothing is remembered' in written.wait()
    assert ask(worker, 'red') is None
    worker.close()


def test_repeated_word_query_reflects_added_and_forgotten_memories(tmp_path):
    store = opened(tmp_path, {'object': KindRules(keep_ns=3 * SECOND)})
    store.add(NOTES[:3])
    assert texts(store, Query('"red"')) == ['red box']
    store.add(NOTES[3:])
    assert texts(store, Query('"red"')) == ['two red boxes fell over', 'red box']
    assert store.forget(5 * SECOND) == 1
    assert texts(store, Query('red')) == ['two red boxes fell over']
    store.close()
