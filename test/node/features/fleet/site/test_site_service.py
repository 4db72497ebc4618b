"""A real robot serves its locations, and its recording replays without the map."""

from __future__ import annotations

import asyncio
import math
import shutil

from swarm_testing.robot_processes import RobotProcesses

from swarm_consensus.cli.main import main
from swarm_consensus.client import Location, Status, SwarmClient
from swarm_consensus.core.settings.swarm_file import load_swarm
from swarm_consensus.features.fleet.site.checks import site_parameters, site_settings
from swarm_consensus.views.live.view_node import map_message


def test_robot_serves_locations_and_replays_without_the_map(processes, tmp_path, repository):
    folder = shutil.copytree(repository / 'worlds' / 'two_rooms', tmp_path / 'site')
    described = load_swarm(folder / 'swarm.yaml')
    site = site_settings(described).load()
    swarm = RobotProcesses(processes, 2, {'name_probe': 0.0})
    swarm.start('robot_1', site_parameters(described) | {'record': str(tmp_path / 'records')})
    swarm.start('robot_2', {})

    async def ask() -> None:
        async with SwarmClient.connect('robot_1', timeout=120) as client:
            listed = await client.site.locations(timeout=60)
            assert (listed.locations, listed.digest) == (site.locations, site.digest)
            found = await client.site.location('charger_1', timeout=60)
            assert found.locations == (Location('charger_1', 0.6, 7.0, math.pi, True),)
            wrong = await client.site.location('chargr_1', timeout=60)
            assert wrong.status is Status.REFUSED and 'did you mean "charger_1"' in wrong.reason
        async with SwarmClient.connect('robot_2', timeout=120) as client:
            assert (await client.site.locations(timeout=60)).reason == 'swarm.yaml has no `site`'

    asyncio.run(ask())
    assert 'site.map is none' in swarm['robot_1'].wait_for_output('the settings of robot_2 differ')
    assert swarm['robot_1'].interrupt() == 0
    grid = map_message(folder / 'map.yaml', 'map')
    assert [cell != 0 for cell in grid.data] == site.floor.walls.ravel().tolist()
    shutil.rmtree(folder)
    assert main(['replay', str(tmp_path / 'records'), '--quiet']) == 0
