"""The site: a floor plan whose named locations stand for coordinates."""

from __future__ import annotations

import math

from swarm_testing.smoke_swarms import run_command

from swarm_consensus.client import Location, Status


async def test_robots_serve_the_same_locations(robot_1, robot_2):
    one = await robot_1.site.locations()
    other = await robot_2.site.locations()
    assert {each.name for each in one.locations} == {'inbound', 'outbound', 'charger_1'}
    assert (one.locations, one.digest) == (other.locations, other.digest)
    found = await robot_1.site.location('charger_1')
    assert found.locations == (Location('charger_1', 0.6, 7.0, math.pi, True),)
    wrong = await robot_1.site.location('chargr_1')
    assert wrong.status is Status.REFUSED and 'did you mean "charger_1"' in wrong.reason


def test_a_transport_names_its_locations():
    run_command('swarm tasks add pallet --from inbound --to outbound --robot robot_1')
    assert 'from inbound to outbound' in run_command('swarm tasks list pallet --robot robot_1')
