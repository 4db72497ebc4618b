"""Right of way keeps most of the throughput of a small room."""

import pytest
from swarm_testing.small_rooms import ROOMS

from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.simulation.fleet.shift import TransportShift


@pytest.mark.slow
@pytest.mark.soak
def test_three_robots_at_two_tables_do_four_fifths_of_the_tasks(tmp_path):
    shifts = []
    for right_of_way in (True, False):
        file = load_swarm(ROOMS['two tables'].write(tmp_path, right_of_way=right_of_way))
        shifts.append(TransportShift(file, site_settings(file).load()))
        shifts[-1].swarm.run(200)
    on, off = (each.figures() for each in shifts)
    assert (on.contacts, on.failed) == (0, 0)
    assert on.done >= 0.8 * off.done > 0
