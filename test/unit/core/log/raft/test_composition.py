"""Raft consists of objects that own their state, without inheritance or back-pointers."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from pathlib import Path
from random import Random

import pytest

from swarm_consensus.core.log import raft as package
from swarm_consensus.core.log.raft.config import RaftConfig
from swarm_consensus.core.log.raft.entry import Restored
from swarm_consensus.core.log.raft.raft import Raft

SOURCES = sorted(Path(package.__file__).parent.glob('*.py'))
# The fields of the shared state that any component may assign.
WRITABLE = {'dirty', 'timer_reset_at'}


def parts() -> dict[str, object]:
    """Return the objects that a Raft consists of, in creation order."""
    raft = Raft(RaftConfig('a', ('a', 'b', 'c')), Restored(), Random(1))
    return {name: part for name, part in vars(raft).items() if name != '_handlers'}


def attributes(source: Path) -> Iterator[tuple[str, ast.Attribute]]:
    """Yield each attribute access in a file, with the source text of its object."""
    for node in ast.walk(ast.parse(source.read_text())):
        if isinstance(node, ast.Attribute):
            yield ast.unparse(node.value), node


def test_raft_and_its_components_inherit_nothing() -> None:
    classes = [Raft, *map(type, parts().values())]
    assert len(classes) > 10
    assert [cls for cls in classes if cls.__bases__ != (object,)] == []


def test_component_refers_only_to_earlier_components() -> None:
    components = list(parts().values())
    for place, component in enumerate(components):
        for held in getattr(component, '__dict__', {}).values():
            owner = getattr(held, '__self__', held)
            assert not isinstance(owner, Raft), component
            assert all(owner is not later for later in components[place + 1 :]), component


@pytest.mark.parametrize('source', SOURCES, ids=lambda source: source.name)
def test_private_fields_are_used_by_their_owner_only(source: Path) -> None:
    foreign = [
        ast.unparse(node)
        for owner, node in attributes(source)
        if node.attr.startswith('_') and not node.attr.endswith('__') and owner != 'self'
    ]
    assert foreign == []


def test_a_component_assigns_no_field_of_another() -> None:
    names = {name.lstrip('_') for name in parts()} | {'log'}
    assigned = {
        (source.name, node.attr)
        for source in SOURCES
        for owner, node in attributes(source)
        if isinstance(node.ctx, ast.Store) and owner.removeprefix('self.').lstrip('_') in names
    }
    assert {field for file, field in assigned if file != 'raft.py'} == WRITABLE
