"""
Recovery from faults of the network and the disk, with five simulated robots.

The time runs from the event until a put succeeds at the robot that the fault names. That robot gets
a new put every 50 ms, as in recovery.py.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

from bench.evaluation.simulated import SimulatedSwarm
from bench.rows import sampled
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import SECOND

ROBOTS = 5
SEEDS = 5
RETRY_S = 0.05
OUTAGE_S = 10
DEADLINE_S = 60


def _split(swarm: SimulatedSwarm) -> str:
    first, *majority = swarm.followers
    swarm.world.network.split([(swarm.leader, first), majority])
    return majority[0]


def _split_ends(swarm: SimulatedSwarm) -> str:
    former_leader = swarm.leader
    _split(swarm)
    swarm.run(OUTAGE_S)
    swarm.world.network.heal()
    return former_leader


def _leader_receives_nothing(swarm: SimulatedSwarm) -> str:
    for robot in swarm.followers:
        swarm.world.network.cut_one_way(robot, swarm.leader)
    return swarm.followers[0]


def _outage_ends(swarm: SimulatedSwarm) -> str:
    swarm.world.network.split([robot] for robot in swarm.world.robots)
    swarm.run(OUTAGE_S)
    swarm.world.network.heal()
    return swarm.followers[0]


def _disk_stalls(swarm: SimulatedSwarm) -> str:
    swarm.world.slow_disk(swarm.leader, OUTAGE_S * SECOND)
    return swarm.followers[0]


def _disk_is_replaced(swarm: SimulatedSwarm) -> str:
    robot = swarm.followers[0]
    swarm.world.crash(robot)
    swarm.world.replace_disk(robot)
    swarm.run(OUTAGE_S)
    swarm.world.start(robot)
    return robot


# Each function causes its event, and returns the robot to ask.
FAULTS: dict[str, Callable[[SimulatedSwarm], str]] = {
    'a split leaves the leader in the minority': _split,
    'the split ends, and the minority gets the write': _split_ends,
    'the leader sends, but receives nothing': _leader_receives_nothing,
    'an outage of the whole radio ends': _outage_ends,
    "the leader's disk stalls": _disk_stalls,
    'a robot boots with an empty disk, and gets the write': _disk_is_replaced,
}


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows."""
    with tamed_garbage_collector():
        return [
            sampled(name, [_recovery_s(name, seed) for seed in range(rounds * SEEDS)], 's')
            for name in FAULTS
        ]


def _recovery_s(fault: str, seed: int) -> float:
    swarm = SimulatedSwarm(ROBOTS, seed)
    swarm.put(swarm.leader)
    # A random wait, so that the fault does not always meet the same phase of the heartbeat.
    swarm.run(Random(seed).uniform(1, 2))
    robot = FAULTS[fault](swarm)
    began_ns = swarm.world.now_ns
    swarm.acknowledged.clear()
    while not swarm.acknowledged:
        if swarm.world.now_ns - began_ns > DEADLINE_S * SECOND:
            raise RuntimeError(f'no recovery within {DEADLINE_S} s: {fault}, seed {seed}')
        swarm.put(robot)
        swarm.run(RETRY_S)
    return (min(swarm.acknowledged.values()) - began_ns) / SECOND
