"""Tests that the rules for a memory kind apply to every spelling of its name."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import pytest

from swarm_consensus.features.mapping.recall.protocol.messages import Memory, Query
from swarm_consensus.features.mapping.recall.settings import KindRules
from swarm_consensus.features.mapping.recall.store.database import MemoryStore


@pytest.mark.parametrize('rule', ['door_code', 'Door_Code'])
def test_sharing_and_retention_rules_apply_to_any_spelling_of_kind(
    tmp_path: Path, rule: str
) -> None:
    kinds = ('door_code', 'Door code', ' DOOR-CODE ', 'door_code\u200b', 'door')
    rules = {rule: KindRules(shared=False, keep_ns=10)}
    with closing(MemoryStore(tmp_path / 'memories', rules, None, '', 100)) as store:
        numbers = store.add([Memory(0, kind, '4711', 1) for kind in kinds])
        assert len(store.search(Query(), '', 2)) == len(kinds)
        assert [each.number for each in store.search(Query(), 'other', 2)] == numbers[-1:]
        assert [each.kind for each in store.shared('other', 0, 100, 2)] == ['door']
        assert store.forget(100) == len(kinds) - 1
