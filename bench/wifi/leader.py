"""
The leader of five robots on ns-3, with fading and Minstrel's rate control.

- `roams`: for ten minutes, each robot is cut off for 0.3 s once a minute. There is one decision a
  second. No robot fails, so every election is needless.
- `edge`: the leader or a follower drives to the edge of the range, with live cameras. After 30 s,
  100 decisions are timed until the last of the other robots knows them.

The peer of each row has `failover: fixed` and `move_slow_leader: false`. SEEDS sets the number of
seeds. `python -m bench.wifi.leader CASE SEED` prints one run as a line of JSON.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
import json
import os
from random import Random
import sys
from typing import Any

from swarm_testing.wifi.figures import nearest_rank
from swarm_testing.wifi.run import Run
from swarm_testing.wifi.workload import Workload

from bench.rows import row
from bench.wifi.library import built_library
from bench.wifi.ns3_channel import RADIUS_M, Ns3Channel
from bench.wifi.runs import NEVER, run_all
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import MILLISECOND, SECOND

SEEDS = 3
FIXED = {'failover': 'fixed', 'move_slow_leader': False}
PEER = 'fixed timers and leader'
ROAM_MINUTES = 10
ROAM_NS = 300 * MILLISECOND
EDGE_M = 70
# The robot drives there in this many steps of 0.1 s.
DRIVE_STEPS = 20
SETTLE_S = 30


def _roams(seed: int, consensus: dict[str, Any]) -> dict[str, Any]:
    workload = Workload(
        hz=0, seconds=60 * ROAM_MINUTES, decisions=1, consensus=consensus, seed=seed
    )
    run = Run(workload, partial(Ns3Channel, fading=True))
    world = run.world
    random = Random(f'{seed}/roams')
    for minute in range(ROAM_MINUTES):
        for robot in world.robots:
            at_ns = world.now_ns + round((minute + random.random()) * 60 * SECOND)
            world.network.roam(robot, at_ns, at_ns + ROAM_NS)
    figures = run.measure()
    return {'elections': figures.new_leaders, 'decisions_ms': figures.decisions_ms}


def _edge(seed: int, consensus: dict[str, Any], *, leads: bool) -> dict[str, Any]:
    workload = Workload(
        warm=SETTLE_S + DRIVE_STEPS / 10, seconds=25, decisions=4, consensus=consensus, seed=seed
    )
    run = Run(workload, partial(Ns3Channel, fading=True))
    world = run.world
    channel = world.network.access_point
    assert isinstance(channel, Ns3Channel)
    leader = run.witness.statuses[world.robots[0]].leader
    distant = leader if leads else next(robot for robot in world.robots if robot != leader)
    for step in range(1, DRIVE_STEPS + 1):
        distance_m = RADIUS_M + (EDGE_M - RADIUS_M) * step / DRIVE_STEPS
        move = partial(channel.place, world.network.station(distant), distance_m)
        world.at(world.now_ns + step * SECOND // 10, move)
    figures = run.measure()
    others = [robot for robot in world.robots if robot != distant]
    return {
        'elections': figures.new_leaders,
        'decisions_ms': [
            round(max(run.witness.waits_ms(subject, asked_ns, others)), 1)
            for subject, asked_ns in run.asked_ns.items()
        ],
    }


CASES: dict[str, Callable[[int], dict[str, Any]]] = {
    'roams': partial(_roams, consensus={}),
    'roams_fixed': partial(_roams, consensus=FIXED),
    'edge_leader': partial(_edge, consensus={}, leads=True),
    'edge_leader_fixed': partial(_edge, consensus=FIXED, leads=True),
    'edge_follower': partial(_edge, consensus={}, leads=False),
}


def rows() -> list[dict[str, Any]]:
    """Measure all cases, and pool their seeds."""
    built_library()
    seeds = range(1, int(os.environ.get('SEEDS') or SEEDS) + 1)
    runs = {f'{case}-{seed}': (case, str(seed)) for case in CASES for seed in seeds}
    results = run_all('bench.wifi.leader', runs)

    def elections(case: str) -> float:
        return float(max(results[f'{case}-{seed}']['elections'] for seed in seeds))

    def decision_ms(case: str, percent: int) -> float:
        times_ms = [ms for seed in seeds for ms in results[f'{case}-{seed}']['decisions_ms']]
        return nearest_rank(times_ms, percent) or 0.0

    fixed = elections('roams_fixed')
    name = 'roams: elections in ten minutes, worst seed'
    table = [row(name, elections('roams'), 'times', goal=fixed + 1, peer=PEER, peer_value=fixed)]
    for percent in (50, 95):
        table.append(
            row(
                f'leader at the edge: p{percent} of the others; the floor is a follower there',
                decision_ms('edge_leader', percent),
                'ms',
                floor=decision_ms('edge_follower', percent),
                peer=PEER,
                peer_value=decision_ms('edge_leader_fixed', percent),
            )
        )
    return table


if __name__ == '__main__':
    with tamed_garbage_collector():
        result = CASES[sys.argv[1]](int(sys.argv[2]))
    # JSON has no infinity.
    print(json.dumps(result).replace('Infinity', json.dumps(NEVER)))
