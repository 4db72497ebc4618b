"""
What one closed location of six costs the deliveries between the other five.

Three robots work in the fast world. Both runs get the same orders between the five, and always
have six of them. The run with the closure also gets the orders for the closed location.
"""

from __future__ import annotations

from itertools import count
from random import Random
from typing import Any

from swarm_testing.depot import LOCATIONS, Depot

from bench.rows import row
from swarm_consensus.core.base.garbage import tamed_garbage_collector

# The location that is closed with each seed.
CLOSED = {1: 'east_1', 2: 'west_2', 3: 'east_3'}
DURATION_S = 900.0
LIVE = 6


def deliveries(seed: int, *, is_closed: bool) -> int:
    """Return the deliveries between the five open locations."""
    depot = Depot(3, seed)
    random = Random(seed)
    numbers = count()
    if is_closed:
        depot.close('spill', CLOSED[seed])
    end_s = depot.swarm.now_s + DURATION_S
    while depot.swarm.now_s < end_s:
        if sum(name.startswith('open') for name in depot.state.tasks.live) >= LIVE:
            depot.run(1)
            continue
        locations = random.sample(LOCATIONS, 2)
        if CLOSED[seed] not in locations:
            depot.add(f'open_{next(numbers)}', *locations)
        elif is_closed:
            depot.add(f'closed_{next(numbers)}', *locations)
    return sum(each.status.name == 'DONE' for each in depot.state.tasks.newest_ended())


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    with tamed_garbage_collector():
        closed = sum(deliveries(seed, is_closed=True) for seed in CLOSED)
        plain = sum(deliveries(seed, is_closed=False) for seed in CLOSED)
    return [
        row('deliveries with a closure', closed, 'tasks', 'higher', peer='five', peer_value=plain),
        row('share of the deliveries without it', closed / plain, 'share', 'higher', goal=0.9),
    ]
