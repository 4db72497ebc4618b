"""Fleets of robots with a footprint, or of several sizes, in the fast world."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from pathlib import Path

from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.features.fleet.tasks.protocol.itinerary import LoadState
from swarm_consensus.simulation.fleet.shift import TransportShift

WORLDS = Path(__file__).parents[3] / 'worlds'
# The footprint of a MiR100, from the navigation settings of DFKI-NI/mir_robot.
MIR100 = '[[0.488, 0.295], [0.488, -0.295], [-0.412, -0.295], [-0.412, 0.295]]'
ACROSS_THE_DOOR = {'west_1': (2.5, 2), 'west_2': (2.5, 6), 'east_1': (11.5, 2), 'east_2': (11.5, 6)}
FILE = """
swarm: sizes
robots: [{robots}]
worker: nav2
site:
  map: {map}
  robot_radius: 0.2
  right_of_way: true
  locations: {{{locations}}}
consensus:
  {{tick: 0.2, heartbeat_ticks: 3, election_ticks: 15, presence_period: 2.5, peer_timeout: 10,
    probe_period: 2.5, probe_timeout: 1, status_period: 10, tasks_renew_period: 4, tasks_duty: 15,
    tasks_compare_period: 5}}
simulation: {{seed: {seed}, {simulation}}}
"""
NAV2 = 'controller: mppi, localization: amcl, amcl_deviation: 0.05'


def sized_shift(
    map_file: Path,
    locations: Mapping[str, tuple[float, float]],
    *,
    large: int,
    small: int = 0,
    seed: int = 1,
    simulation: str = NAV2,
) -> TransportShift:
    """Return transports by MiR100s, named large_1 and so on, and by discs of 0.2 m."""
    robots = [f'{{name: large_{n + 1}, site: {{footprint: {MIR100}}}}}' for n in range(large)]
    robots += [f'small_{n + 1}' for n in range(small)]
    text = FILE.format(
        robots=', '.join(robots),
        map=map_file,
        locations=', '.join(f'{name}: {list(at)}' for name, at in locations.items()),
        seed=seed,
        simulation=simulation,
    )
    file = parse_swarm(text, 'swarm.yaml')
    site = site_settings(file).load()
    assert site is not None
    return TransportShift(file, site, slow=True)


def deliveries(shift: TransportShift) -> Counter[str]:
    """Return how many loads each robot has delivered."""
    books = [shift.swarm.world.runtime(robot).state.tasks for robot in shift.swarm.robots]
    itineraries = max((book.itineraries for book in books), key=len).values()
    counts = Counter(dict.fromkeys(shift.swarm.robots, 0))
    counts.update(each.carrier for each in itineraries if each.load is LoadState.DELIVERED)
    return counts
