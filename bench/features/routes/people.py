"""
Three robots among six people and two carts on the demo's site, with and without right of way.

They run in the fast world, with MPPI and AMCL and behind the gate's limit. DURATION sets the
simulated seconds of each run, and SHIFTS the number of seeds.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
import os
from pathlib import Path
import sys
from typing import Any

from swarm_testing.depot import Depot
import yaml

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.features.fleet.site.checks import site_settings
from swarm_consensus.simulation.fleet.floor import Bystander
from swarm_consensus.simulation.fleet.shift import TransportShift

FILE = Path(__file__).parents[3] / 'worlds/shift/doors.yaml'
SECONDS = 600
SEEDS = 3
NAV2 = {'controller': 'mppi', 'localization': 'amcl', 'amcl_deviation': 0.05}
CROWD = {'people': 6, 'carts': 2}
# The only door of worlds/two_rooms, and for how long a cart stands there with each seed.
DOOR = (7.0, 4.0)
CART_RADIUS_M = 0.3
CART_STAY_S = 140
DOOR_LIMIT_S = 900


@dataclass
class Run:
    """
    The results of one run.

    :ivar calls: how often each kind of finding was raised. All are needless, since people and
        carts leave by themselves.
    """

    done: int = 0
    failed: int = 0
    contacts: int = 0
    calls: Counter[str] = field(default_factory=Counter)


def shift_of(seed: int, *, right_of_way: bool) -> TransportShift:
    """Return the fleet, with generated transports and full batteries."""
    content = yaml.safe_load(FILE.read_text())
    del content['schedules']
    del content['consensus']['missions']
    content['robots'] = 3
    content['site']['right_of_way'] = right_of_way
    content['velocity_gate'] = {'enabled': True}
    content['simulation'] = {'seed': seed, **NAV2, **CROWD}
    file = parse_swarm(yaml.safe_dump(content), FILE)
    site = site_settings(file).load()
    assert site is not None
    return TransportShift(file, site)


def run(seed: int, seconds: int, *, right_of_way: bool) -> Run:
    """Run one shift."""
    shift = shift_of(seed, right_of_way=right_of_way)
    result = Run()
    raised: set[tuple[str, str]] = set()
    with tamed_garbage_collector():
        for _ in range(seconds):
            shift.swarm.run(1.0)
            found = shift.fleet.findings()
            present = {(each.code, robot) for each in found for robot in each.robots or ('',)}
            result.calls.update(code for code, _ in present - raised)
            raised = present
    result.done = shift.done
    result.failed = shift.failed
    result.contacts = shift.fleet.floor.robot_contacts
    print(f'  right of way {right_of_way}, seed {seed}: {result}', file=sys.stderr)
    return result


def freed_door_s(seed: int) -> float:
    """Return how long after a cart has left the only door a loaded robot is through it."""
    models = ', '.join(f'{key}: {value}' for key, value in NAV2.items())
    depot = Depot(1, seed, simulation=models, more='velocity_gate: {enabled: true}')
    body = depot.body('robot_1')
    body_x_m, _ = body.position
    door_x_m, _ = DOOR
    starts_west = body_x_m < door_x_m
    cart = Bystander(DOOR, CART_RADIUS_M)
    depot.fleet.floor.bodies.append(cart)
    depot.add('tray', *(('west_1', 'east_2') if starts_west else ('east_1', 'west_2')))
    depot.run(seed * CART_STAY_S)
    depot.fleet.floor.bodies.remove(cart)
    gone_s = depot.swarm.now_s
    depot.run(DOOR_LIMIT_S, lambda: (body.position[0] < door_x_m) != starts_west)
    passed_s = float(depot.swarm.now_s - gone_s)
    print(f'  door, seed {seed}: {passed_s:.0f} s', file=sys.stderr)
    return passed_s


def rows() -> list[dict[str, Any]]:
    """Run each seed with and without right of way, and with a cart in the door."""
    seconds = os.environ.get('DURATION') or str(SECONDS)
    count = os.environ.get('SHIFTS') or str(SEEDS)
    if not (seconds.isdecimal() and int(seconds) >= 60 and count.isdecimal() and int(count)):
        raise ValueError(
            f'DURATION ({seconds}) must be an integer from 60, SHIFTS ({count}) from 1'
        )
    seeds = range(1, int(count) + 1)
    runs = [run(seed, int(seconds), right_of_way=True) for seed in seeds]
    done_without = sum(run(seed, int(seconds), right_of_way=False).done for seed in seeds)
    done = sum(each.done for each in runs)
    calls = sum(each.calls.total() for each in runs)
    share = done / max(1, done_without)
    return [
        row('people: tasks with right of way', done, 'tasks', 'higher'),
        row('people: tasks without right of way', done_without, 'tasks', 'higher'),
        row('people: tasks, of those without right of way', share, 'ratio', 'higher', 0.95),
        row('people: failed tasks', sum(each.failed for each in runs), 'tasks', goal=0),
        row('people: needless calls in 100 tasks', 100 * calls / max(1, done), 'calls', goal=1),
        row('people: contacts between robots', sum(x.contacts for x in runs), 'contacts', goal=0),
        row('people: a freed door is passed after', max(map(freed_door_s, seeds)), 's', goal=30),
    ]
