"""A short run of the benchmark `door`: MuJoCo bodies on real runtimes, behind the gate's limit."""

import pytest

from bench.features.routes.door import DoorShift
from swarm_consensus.simulation.embedded import physics


def test_ten_bodies_share_one_door_without_contact():
    if missing := physics.missing(render=False):
        pytest.skip(missing)
    shift = DoorShift(right_of_way=True)
    with shift.physics:
        shift.swarm.run(60)
    assert shift.crossings >= 3 and not shift.failed
    assert shift.gap_m > 0.0 and shift.off_m < 0.25
