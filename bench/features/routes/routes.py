"""
Right of way against a central PIBT.

DATA names a directory of maps. DURATION sets the simulated seconds, SEED the seed.
"""

from __future__ import annotations

from itertools import cycle
import os
from pathlib import Path
import sys
from typing import Any

from bench.features.routes.agreement import agreement_rows
from bench.features.routes.modelled import ModelledFleet
from bench.features.routes.pibt import GhostFleet, UncoordinatedFleet, pibt_tasks
from bench.features.routes.workload import Workload
from bench.features.site.maps import RADIUS_M, diagonal_aisles, given_floors
from bench.rows import percentile, row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.features.fleet.site.graph.cache import load_roadmap
from swarm_consensus.features.fleet.site.graph.grid import FloorGrid, read_floor
from swarm_consensus.features.fleet.site.graph.parking import SpotKind, plan_parking

WORLDS = Path(__file__).parents[3] / 'worlds'
# The goal as a share of PIBT's tasks: by the size of the fleet, and where one passage is saturated.
SHARES, SATURATED_SHARE = {10: 0.95, 30: 0.95, 100: 0.85}, 0.65
SATURATED = {('two_rooms', 30), ('maze-32-32-2', 100)}
DEAD, DEAD_OF = 3, 30


def case_rows(name: str, load: Workload) -> list[dict[str, Any]]:
    """Measure one fleet on one map."""
    title, fleet = f'{name}, {load.robots} robots', ModelledFleet(load)
    early, late = fleet.run(load.seconds / 4), fleet.run()
    done, peer, entries = early + late, pibt_tasks(load), fleet.world.entries
    share = SATURATED_SHARE if (name, load.robots) in SATURATED else SHARES[load.robots]
    progress = entries['ReportProgress']
    found = [
        row(f'{title}: {what}', value, 'tasks', 'higher', goal, peer='PIBT', peer_value=peer)
        for what, value, goal in (
            ('with routes', done, share * peer),
            ('without coordination', sum(UncoordinatedFleet(load).run().done), None),
            ('passing through each other', sum(GhostFleet(load).run().done), None),
        )
    ]
    per_task = (entries.total() - progress) / max(done, 1)
    found += [
        row(f'{title}: route entries', per_task, 'per task', goal=3),
        row(f'{title}: progress entries', progress / load.seconds, '1/s', goal=4),
    ]
    if load.robots == max(SHARES):
        found += [
            row(f'{title}: {what}, p99', 1000 * percentile(times_s, 99), 'CPU ms', goal=goal)
            for what, times_s, goal in (
                ('planning', fleet.plan_s, 100),
                ('applying an entry', fleet.apply_s, 2),
            )
        ]
    if load.robots == DEAD_OF:
        found += dead_rows(f'{title}, {DEAD} dead', load, late)
    return found


def dead_rows(title: str, load: Workload, healthy: int) -> list[dict[str, Any]]:
    """Kill robots after a quarter of the run, and compare the rest with the healthy run."""
    fleet = ModelledFleet(load)
    fleet.run(load.seconds / 4)
    fleet.kill(range(DEAD))
    beside: dict[str, Any] = {'peer': 'healthy', 'peer_value': healthy}
    return [
        row(f'{title}: with routes', fleet.run(), 'tasks', 'higher', 0.85 * healthy, **beside),
        row(f'{title}: stuck with a reachable goal', fleet.stuck(), 'robots', goal=0),
    ]


def floors() -> dict[str, FloorGrid]:
    """Return the example site with one door, and the given maps or else the other built-in ones."""
    found = {'two_rooms': read_floor(WORLDS / 'two_rooms/map.yaml')}
    if data := os.environ.get('DATA'):
        return found | given_floors(Path(data))
    warehouse = read_floor(WORLDS / 'warehouse/map.yaml')
    return found | {'warehouse': warehouse, 'diagonal aisles': diagonal_aisles()}


def durations() -> dict[int, float]:
    """Return the simulated seconds by fleet size; DURATION has one number, or one for each size."""
    text = os.environ.get('DURATION') or '1200'
    seconds = [int(each) if each.isdecimal() else 0 for each in text.split(',')]
    if len(seconds) not in (1, len(SHARES)) or min(seconds) < 60:
        raise ValueError(
            f'DURATION is {text!r}, must be 1 or {len(SHARES)} integers of at least 60'
        )
    return dict(zip(SHARES, cycle(seconds)))


def rows() -> list[dict[str, Any]]:
    """Measure each fleet size on each map that has parking spots for it."""
    seconds = durations()
    seed = int(os.environ.get('SEED') or 0)
    found = []
    for name, floor in floors().items():
        roadmap = load_roadmap(floor, RADIUS_M)
        for robots in SHARES:
            fits = robots <= len(plan_parking(roadmap).points(SpotKind.CORRIDOR))
            print(f'  {name}, {robots} robots{"" if fits else ": too many"}', file=sys.stderr)
            if fits:
                with tamed_garbage_collector():
                    found += case_rows(name, Workload(roadmap, robots, seconds[robots], seed))
    with tamed_garbage_collector():
        # Real runtimes cost as much as a much larger modelled fleet.
        return found + agreement_rows('two_rooms', WORLDS / 'two_rooms/map.yaml', seconds[30])
