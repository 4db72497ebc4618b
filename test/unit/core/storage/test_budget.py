"""The budgets on a simulated disk."""

from contextlib import suppress

import pytest
from swarm_testing.finding_codes import produces
from swarm_testing.small_disk import SmallDisk

from swarm_consensus.core.health.machine import no_room_findings
from swarm_consensus.core.storage.budget import REPORT_S, DataKind, NoRoomError

MIB = 1 << 20


def grow(budget, path, step_bytes):
    """Grow a sparse file until its budget refuses, and return its size."""
    size = 0
    with path.open('wb') as file, suppress(NoRoomError):
        while True:
            budget.claim(step_bytes)
            size += step_bytes
            file.truncate(size)
    return size


@pytest.mark.parametrize('space_mib', [12, 300, 1024, 1400, 2048, 64_000])
def test_each_kind_gets_room_and_all_together_leave_the_reserve(tmp_path, space_mib):
    disk = SmallDisk(tmp_path, space_mib * MIB)
    for kind in DataKind:
        budget = disk.budget(kind, tmp_path, kind.name)
        assert grow(budget, tmp_path / kind.name, space_mib * MIB // 200) > space_mib * MIB // 50
    assert disk.free_bytes(tmp_path) >= min(512, space_mib // 2) * MIB


@produces('no-room')
def test_refusal_is_reported_and_ends_when_files_are_deleted(tmp_path):
    disk = SmallDisk(tmp_path, 12_000_000)
    budget = disk.budget(DataKind.STREAMS, tmp_path / 'streams')
    budget.claim(0)
    (tmp_path / 'streams/a').mkdir(parents=True)
    assert grow(budget, tmp_path / 'streams/a/file', 100_000) == 1_500_000
    (finding,) = no_room_findings(disk.refusals())
    assert '0.1 MB more of streams: they have 1.5 MB of their 1.5 MB' in finding.text
    (tmp_path / 'streams/a/file').unlink()
    disk.time_s += REPORT_S
    budget.claim(1_500_000)
    assert not disk.refusals()


def test_budget_shrinks_when_another_program_fills_the_disk(tmp_path):
    disk = SmallDisk(tmp_path, 100 * MIB)
    budget = disk.budget(DataKind.MEMORIES, tmp_path, 'own')
    budget.claim(1)
    disk.size_bytes = MIB
    with pytest.raises(NoRoomError):
        budget.claim(MIB // 4)
