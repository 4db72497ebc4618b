"""
The levels `fused`, `agreed` and `committed` against packet loss, with five simulated robots.

All robots get one belief about a new subject at the same moment, four times a second. A decision
counts once every robot has an answer. The policy is the default one, and there are no keys.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from bench.evaluation.simulated import SimulatedSwarm
from bench.rows import percentile, point
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.runtime_types.config import MILLISECOND, SECOND
from swarm_consensus.core.subjects.messages import BeliefSeen

ROBOTS = 5
LEVELS = ('fused', 'agreed', 'committed')
LOSS_PERCENT = (0, 10, 20, 30, 40, 50)
SUBJECTS = 60
PERIOD_S = 0.25
SETTLE_S = 2
DEADLINE_S = 5


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows; each round has its own seed."""
    result = []
    for level in LEVELS:
        for loss in LOSS_PERCENT:
            with tamed_garbage_collector():
                times = [ms for seed in range(rounds) for ms in _latencies(level, loss, seed)]
            share = 100 * len(times) / (rounds * SUBJECTS)
            result.append(point(f'{level}, answered', loss, '% loss', share, '%', 'higher'))
            result += [
                point(f'{level}, p{rank}', loss, '% loss', percentile(times, rank), 'ms')
                for rank in (50, 95)
                if times
            ]
    return result


def _latencies(level: str, loss_percent: int, seed: int) -> list[float]:
    """Return the ms until the last robot's answer, for the subjects that met the deadline."""
    sign = {'labels': ['stop', 'yield', 'go'], 'level': level}
    swarm = SimulatedSwarm(ROBOTS, seed, subjects={'sign': sign})
    world, began_ns = swarm.world, {}
    world.network.faults = replace(world.network.faults, loss=loss_percent / 100)
    swarm.run(SETTLE_S)
    for number in range(SUBJECTS):
        subject = f'sign/{number}'
        began_ns[subject] = world.now_ns
        for robot in world.robots:
            world.put(robot, BeliefSeen(subject, 0, (0.0, -4.0, -4.0), 0))
        swarm.run(PERIOD_S)
    swarm.run(DEADLINE_S)
    took_ns = (
        max(swarm.answered.get((subject, robot), world.now_ns) for robot in world.robots) - at_ns
        for subject, at_ns in began_ns.items()
    )
    return [each / MILLISECOND for each in took_ns if each <= DEADLINE_S * SECOND]
