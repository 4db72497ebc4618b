"""
Ten robots in the warehouse of the shift, with exact poses and with two models of AMCL.

They run in the fast world, with MPPI and behind the gate's limit. DURATION sets the simulated
seconds of each run, and SHIFTS the number of seeds.
"""

from __future__ import annotations

from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from itertools import combinations
import math
import os
from pathlib import Path
import sys
from typing import Any

import yaml

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.simulation.fleet.shift import TransportShift

FILE = Path(__file__).parents[3] / 'worlds/shift/swarm.yaml'
SECONDS = 1200
SEEDS = 3
EXACT = 'exact poses'
LOCALIZATIONS: dict[str, dict[str, object]] = {
    'stock AMCL': {'localization': 'amcl', 'amcl_deviation': 0.4},
    'shipped AMCL': {'localization': 'amcl', 'amcl_deviation': 0.05},
    EXACT: {'localization': 'exact'},
}
# The goals for the tasks done, as shares of those with exact poses.
SHARES = {'stock AMCL': 0.6, 'shipped AMCL': 0.9}
# A robot with a goal stands while it stays within this distance, and is stuck after this time.
STANDS_M = 0.3
STUCK_S = 300


@dataclass
class Run:
    """The results of one run. The gap between robots is sampled once a second."""

    done: int = 0
    failed: int = 0
    contacts: int = 0
    gap_m: float = math.inf
    stood_s: int = 0
    commands: int = 0
    reduced: int = 0


def shift_of(localization: str, seed: int) -> TransportShift:
    """Return the shift's fleet, with generated transports and full batteries."""
    content = yaml.safe_load(FILE.read_text())
    del content['schedules']
    del content['consensus']['missions']
    content['velocity_gate'] = {'enabled': True}
    content['simulation'] = {'seed': seed, 'controller': 'mppi', **LOCALIZATIONS[localization]}
    file = parse_swarm(yaml.safe_dump(content), FILE)
    site = site_settings(file).load()
    assert site is not None
    return TransportShift(file, site)


def run(localization: str, seed: int, seconds: int) -> Run:
    """Run one shift."""
    shift = shift_of(localization, seed)
    robots = shift.fleet.robots
    floor = shift.fleet.floor
    result = Run()
    # Where and when each robot began to stand.
    stands = {name: (robot.body.position, 0) for name, robot in robots.items()}
    with tamed_garbage_collector():
        for now_s in range(seconds):
            shift.swarm.run(1.0)
            for name, robot in robots.items():
                place, since_s = stands[name]
                if robot.has_goal and math.dist(place, robot.body.position) < STANDS_M:
                    result.stood_s = max(result.stood_s, now_s - since_s)
                else:
                    stands[name] = robot.body.position, now_s
            pairs = combinations((each.body.position for each in robots.values()), 2)
            apart_m = min(math.dist(*pair) for pair in pairs)
            result.gap_m = min(result.gap_m, apart_m - 2 * shift.fleet.roadmap.radius)
    gates = [each.gate for each in robots.values() if each.gate]
    result.done = shift.done
    result.failed = sum(each.failures for each in shift.records.values())
    result.contacts = floor.robot_contacts + floor.wall_contacts
    result.commands = sum(each.commands for each in gates)
    result.reduced = sum(each.reduced for each in gates)
    print(f'  {localization}, seed {seed}: {result}', file=sys.stderr)
    return result


def rows_of(name: str, runs: list[Run], exact: list[Run]) -> list[dict[str, Any]]:
    """Return the figures of one localization over all seeds."""
    done = sum(each.done for each in runs)
    reduced = sum(each.reduced for each in runs) / max(1, sum(each.commands for each in runs))
    found = [
        row(f'{name}: tasks done', done, 'tasks', 'higher'),
        row(f'{name}: failed attempts', sum(each.failed for each in runs), 'attempts', goal=0),
        row(f'{name}: contacts', sum(each.contacts for each in runs), 'contacts', goal=0),
        row(f'{name}: smallest gap', min(each.gap_m for each in runs), 'm', 'higher'),
        row(f'{name}: longest stand', max(each.stood_s for each in runs), 's', goal=STUCK_S),
        row(f'{name}: commands that the gate reduced', 100 * reduced, '%', goal=2),
    ]
    if name in SHARES:
        share = done / max(1, sum(each.done for each in exact))
        found.append(row(f'{name}: tasks, of {EXACT}', share, 'ratio', 'higher', SHARES[name]))
    return found


def rows() -> list[dict[str, Any]]:
    """Run each localization with each seed."""
    seconds = os.environ.get('DURATION') or str(SECONDS)
    seeds = os.environ.get('SHIFTS') or str(SEEDS)
    if not (seconds.isdecimal() and int(seconds) >= 60 and seeds.isdecimal() and int(seeds)):
        raise ValueError(
            f'DURATION ({seconds}) must be an integer from 60, SHIFTS ({seeds}) from 1'
        )
    with ProcessPoolExecutor() as pool:
        started = {
            name: [pool.submit(run, name, seed + 1, int(seconds)) for seed in range(int(seeds))]
            for name in LOCALIZATIONS
        }
        runs = {name: [each.result() for each in futures] for name, futures in started.items()}
    return [each for name in runs for each in rows_of(name, runs[name], runs[EXACT])]
