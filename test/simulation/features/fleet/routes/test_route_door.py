"""A short run of the benchmark `door`: MuJoCo bodies on real runtimes, behind the gate's limit."""

from importlib import import_module
from pathlib import Path

import pytest

from swarm_consensus.simulation.embedded import physics


@pytest.mark.slow
@pytest.mark.soak
def test_ten_bodies_share_one_door_without_contact(monkeypatch):
    if missing := physics.missing(render=False):
        pytest.skip(missing)
    monkeypatch.syspath_prepend(Path(__file__).parents[5])
    shift = import_module('bench.features.routes.door').DoorShift(right_of_way=True)
    with shift.physics:
        shift.swarm.run(60)
    assert shift.crossings >= 3 and not shift.failed
    assert shift.gap_m > 0.0 and shift.off_m < 0.25
