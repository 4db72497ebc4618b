"""Every feature has a file of smoke tests."""

from __future__ import annotations

from pathlib import Path


def test_every_feature_has_a_smoke_test(repository: Path) -> None:
    manifests = repository.glob('swarm_consensus/features/**/manifest.py')
    wanted = {f'test_{each.parent.name}.py' for each in manifests}
    files = Path(__file__).parent.rglob('test_*.py')
    found = {each.name for each in files if 'def test_' in each.read_text()}
    assert wanted
    assert not wanted - found, 'add these files to the directory of a swarm that has the feature'
