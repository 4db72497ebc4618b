"""
What one unusable location of six costs the deliveries between the other five.

The location is closed, or a robot waits there for a confirmation that never comes. All runs in the
fast world get the same orders between the five, and always have six of them. A run with an unusable
location also gets the orders for that. It is compared with a fleet of the robots that can work.
"""

from __future__ import annotations

from itertools import count
from random import Random
from typing import Any

from swarm_testing.depot import LOCATIONS, Depot

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector

# The location that is unusable with each seed.
UNUSABLE = {1: 'east_1', 2: 'west_2', 3: 'east_3'}
DURATION_S = 900.0
LIVE = 6
ROBOTS = 3


def deliveries(depot: Depot, seed: int, *, orders_all: bool) -> int:
    """Return the deliveries between the five usable locations."""
    random = Random(seed)
    numbers = count()
    end_s = depot.swarm.now_s + DURATION_S
    while depot.swarm.now_s < end_s:
        if sum(name.startswith('open') for name in depot.state.tasks.live) >= LIVE:
            depot.run(1)
            continue
        locations = random.sample(LOCATIONS, 2)
        if UNUSABLE[seed] not in locations:
            depot.add(f'open_{next(numbers)}', *locations)
        elif orders_all:
            depot.add(f'closed_{next(numbers)}', *locations)
    return sum(each.status.name == 'DONE' for each in depot.state.tasks.newest_ended())


def with_closure(seed: int) -> int:
    """Return the deliveries beside a closed location."""
    depot = Depot(ROBOTS, seed)
    depot.close('spill', UNUSABLE[seed])
    return deliveries(depot, seed, orders_all=True)


def with_confirmation(seed: int) -> int:
    """Return the deliveries from the moment at which a robot begins to wait for a person."""
    depot = Depot(ROBOTS, seed)
    depot.add('tray', UNUSABLE[seed], 'west_1', confirm_pickup=True, robot='robot_1')
    assert depot.run(120, lambda: depot.doing('robot_1').activity == 'awaits_confirmation')
    return deliveries(depot, seed, orders_all=True)


def without_location(robots: int) -> int:
    """Return the deliveries of all seeds if no order has the sixth location."""
    return sum(deliveries(Depot(robots, seed), seed, orders_all=False) for seed in UNUSABLE)


def _compared(cause: str, done: int, plain: int) -> list[dict[str, Any]]:
    return [
        row(f'deliveries with {cause}', done, 'tasks', 'higher', peer='five', peer_value=plain),
        row(f'share of the deliveries without {cause}', done / plain, 'share', 'higher', goal=0.9),
    ]


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    with tamed_garbage_collector():
        closed = sum(map(with_closure, UNUSABLE))
        taken = sum(map(with_confirmation, UNUSABLE))
        return [
            *_compared('a closure', closed, without_location(ROBOTS)),
            *_compared('a taken place', taken, without_location(ROBOTS - 1)),
        ]
