"""
Robots with the footprint of a MiR100 in the fast world, alone and among small ones.

The results are in bench/results/fleet.md.

SHIFTS sets the number of seeds. With DATA, a directory that has office_walls.yaml, the doors of
that map are measured too.
"""

from __future__ import annotations

from collections.abc import Mapping
import os
from pathlib import Path
from typing import Any

from swarm_testing.sized_fleets import ACROSS_THE_DOOR, WORLDS, deliveries, sized_shift

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.simulation.fleet.shift import TransportShift

DOOR_S = 300.0
WAREHOUSE_S = 600.0
# One location in the hall, and one behind each door.
OFFICE = {'hall': (13, -9), 'west': (5, -8), 'east': (21.3, -8), 'north': (6.8, -3)}
# The shelves are served from the middle of their aisles, where a MiR100 can turn round.
WAREHOUSE = {
    'inbound': (2, 3),
    'outbound': (22, 3),
    'shelf_a': (9.5, 1.6),
    'shelf_b': (14.5, 4.2),
    'shelf_c': (6.5, 6.8),
    'shelf_d': (17.5, 9.4),
}


def _contacts(shift: TransportShift) -> int:
    return shift.fleet.floor.robot_contacts + shift.fleet.floor.wall_contacts


def door_rows(
    name: str, map_file: Path, locations: Mapping[str, tuple[float, float]], seeds: int
) -> list[dict[str, Any]]:
    """Return the rows of three large robots whose loads cross doors."""
    done = []
    contacts = 0
    for seed in range(1, seeds + 1):
        shift = sized_shift(map_file, locations, large=3, seed=seed)
        shift.swarm.run(DOOR_S)
        done.append(shift.done)
        contacts += _contacts(shift)
    return [
        row(f'{name}: deliveries in the worst seed', min(done), 'tasks', 'higher', goal=1),
        row(f'{name}: deliveries in all seeds', sum(done), 'tasks', 'higher'),
        row(f'{name}: contacts', contacts, 'count', goal=0),
    ]


def mixed_rows() -> list[dict[str, Any]]:
    """Return the rows of two large and six small robots, against eight large ones."""
    map_file = WORLDS / 'warehouse/map.yaml'
    mixed = sized_shift(map_file, WAREHOUSE, large=2, small=6)
    large = sized_shift(map_file, WAREHOUSE, large=8)
    for shift in (mixed, large):
        shift.swarm.run(WAREHOUSE_S)
    fewest = min(deliveries(mixed).values())
    return [
        row('large robots: deliveries', large.done, 'tasks', 'higher'),
        row('large robots: contacts', _contacts(large), 'count', goal=0),
        row('two sizes: deliveries', mixed.done, 'tasks', 'higher'),
        row('two sizes: contacts', _contacts(mixed), 'count', goal=0),
        row(
            'two sizes: against large robots', mixed.done / large.done, 'times', 'higher', goal=1.2
        ),
        row('two sizes: fewest deliveries of a robot', fewest, 'tasks', 'higher', goal=1),
    ]


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    seeds = int(os.environ.get('SHIFTS', 5))
    with tamed_garbage_collector():
        found = door_rows('two_rooms', WORLDS / 'two_rooms/map.yaml', ACROSS_THE_DOOR, seeds)
        data = os.environ.get('DATA')
        for office in Path(data).rglob('office_walls.yaml') if data else ():
            found += door_rows('office_walls', office, OFFICE, seeds)
        return found + mixed_rows()
