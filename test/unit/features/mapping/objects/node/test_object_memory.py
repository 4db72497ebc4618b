"""Tests that the object map survives a restart and that a corrupt file is harmless."""

from __future__ import annotations

from pathlib import Path

import pytest

from swarm_consensus.features.mapping.objects.map.identities import Remembered
from swarm_consensus.features.mapping.objects.node.saved_map import FILE, ObjectMemory

CUP = Remembered(17, 'Täßchen', (1.0, -2.5, 0.125))
JUG = Remembered(3, 'jug', (0.0, 0.0, 0.0))


def reopened(folder: Path, warnings: list[str]) -> tuple[Remembered, ...]:
    memory = ObjectMemory(warnings.append)
    try:
        return memory.open(folder)
    finally:
        memory.close()


def test_objects_persist_across_restart(tmp_path: Path) -> None:
    warnings: list[str] = []
    memory = ObjectMemory(warnings.append)
    assert memory.open(tmp_path) == ()
    memory.save((CUP,), 100.0)
    memory.save((CUP, JUG), 101.1)
    memory.close()
    assert reopened(tmp_path, warnings) == (CUP, JUG)
    assert warnings == []


def test_saving_of_moving_object_is_rate_limited(tmp_path: Path) -> None:
    memory = ObjectMemory(print)
    memory.open(tmp_path)
    memory.save((CUP,), 100.0)
    away = Remembered(17, 'Täßchen', (9.0, 0.0, 0.0))
    memory.save((away,), 130.0)
    memory.close()
    assert reopened(tmp_path, []) == (CUP,)
    memory = ObjectMemory(print)
    memory.open(tmp_path)
    memory.save((away,), 170.0)
    memory.close()
    assert reopened(tmp_path, []) == (away,)


@pytest.mark.parametrize(
    'data',
    [
        b'', b'\xff', b'[]', b'{"version": 2}', b'{"version": 1, "objects": [[0, "a", 1, 2, 3]]}',
        b'{"version": 1, "objects": [[1, "a", 1, 2]]}', b'{"version": 1, "objects": 5}',
        b'{"version": 1, "objects": [[1, "a", NaN, 2, 3]]}',
    ],
)  # fmt: skip
def test_corrupt_file_is_set_aside_with_warning(tmp_path: Path, data: bytes) -> None:
    (tmp_path / FILE).write_bytes(data)
    warnings: list[str] = []
    assert reopened(tmp_path, warnings) == ()
    assert len(warnings) == 1 and 'damaged' in warnings[0]
    assert (tmp_path / 'objects.damaged').read_bytes() == data
    assert not (tmp_path / FILE).exists()


def test_unwritable_directory_warns_once(tmp_path: Path) -> None:
    warnings: list[str] = []
    memory = ObjectMemory(warnings.append)
    memory.open(tmp_path / 'missing')
    memory.save((CUP,), 1.0)
    memory.save((CUP, JUG), 2.0)
    memory.close()
    assert len(warnings) == 1 and 'cannot be written' in warnings[0]
