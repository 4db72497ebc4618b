"""Tests that robots on x86-64 and on emulated aarch64 with numpy 1.26 can share a swarm."""

from __future__ import annotations

import json
from pathlib import Path
import shutil

import pytest
from swarm_testing import emulated_arm, processor_results


@pytest.mark.soak
@pytest.mark.network
def test_arm_computes_the_same_state_and_replays_what_x86_recorded(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if reason := emulated_arm.missing_requirement():
        pytest.skip(reason)
    # Each side builds the site graph itself, instead of reading it from a cache.
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path / 'x86_cache'))
    processor_results.write_inputs(tmp_path)
    x86 = processor_results.results(tmp_path)
    root = tmp_path / 'arm'
    emulated_arm.install(root)
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path / 'arm_cache'))
    arm = json.loads(emulated_arm.run_python(root, '-m', processor_results.__name__, tmp_path))
    shutil.rmtree(root)

    assert arm['platform'] == ['aarch64', emulated_arm.NUMPY]
    assert len(set(x86['snapshots'])) >= 10
    for name in ('snapshots', 'poolings', 'storms', 'site'):
        assert arm[name] == x86[name], name

    assert x86['mission_is_exact']
    assert not arm['mission_is_exact'], 'the processors round alike, so nothing was tested'
    assert arm['mission_completes']

    assert len(x86['replays']) == 3
    for here, there in zip(x86['replays'], arm['replays'], strict=True):
        assert here[1:] == ['  the replay is identical, to the last frame']
        assert there[0] == here[0] and there[-1].endswith('to the last frame'), there
    assert 'differ only by rounding' in str(arm['replays'])
