"""`swarm check` and the doctor warn of docking that right of way would forbid."""

from __future__ import annotations

import pytest
from swarm_testing.charging_hall import MAP

from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.file_findings import start_findings

FILE = """
swarm: depot
robots: 2
worker: {{type: nav2, {worker}}}
site:
  map: {map}
  robot_radius: 0.2
  {site}
  locations: {{charger_1: {{at: [1.2, 7.0], {heading} charger: true}}}}
"""
ROUTES = 'right_of_way: true'
FITS = f'{ROUTES}\n  dock_distance: 0.7'
HEADING = 'heading: 180 deg,'


@pytest.mark.parametrize(
    ('worker', 'site', 'heading', 'warning'),
    [
        ('docking: nav2', ROUTES, HEADING, 'set site.dock_distance'),
        ('docking: works, works: ["dock=action:d:a/action/D"]', ROUTES, HEADING, 'set site.dock'),
        ('docking: nav2', FITS, '', 'charger_1 has no heading'),
        ('docking: nav2', FITS, HEADING, ''),
        ('docking: nav2', '', HEADING, ''),
        ('docking: none', ROUTES, '', ''),
        ('docking: works, works: ["dock=service:d:std_srvs/srv/Trigger"]', ROUTES, HEADING, ''),
    ],
)
def test_docking_beyond_the_held_floor_is_reported(worker, site, heading, warning):
    text = FILE.format(map=MAP, worker=worker, site=site, heading=heading)
    found = start_findings(parse_swarm(text, 'swarm.yaml'), 2, 2, None)
    assert [warning in each.text for each in found] == ([True] if warning else [])
