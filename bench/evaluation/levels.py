"""
The levels `fused`, `agreed` and `committed` against packet loss, with five simulated robots.

All robots get one belief about a new subject at the same moment, four times a second. A decision
counts once every robot has an answer. The policy is the default one, and there are no keys.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from bench.evaluation.simulated import SimulatedSwarm
from bench.rows import percentile, point
from swarm_consensus.core.base.garbage import tamed_garbage_collector
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.simulation.network import Faults

ROBOTS = 5
LEVELS = ('fused', 'agreed', 'committed')
LOSS_PERCENT = (0, 10, 20, 30, 40, 50)
SUBJECTS = 60
PERIOD_S = 0.25
SETTLE_S = 2
DEADLINE_S = 5
WIFI = Faults(loss=0.1, wifi=True)
# Goals for p95 in ms: by level and percent of independent loss, and by level on `WIFI`.
GOALS = {'fused': {10: 25, 30: 80}, 'agreed': {10: 60, 30: 150}, 'committed': {10: 30, 30: 100}}
WIFI_GOALS = {'fused': 100, 'agreed': 150, 'committed': 100}
BYTES_GOAL = 2.5
LIKELIHOODS = (0.0, -4.0, -4.0)


def rows(rounds: int = 3) -> list[dict[str, Any]]:
    """Measure and return the rows; each round has its own seed."""
    return [each for level in LEVELS for each in _level_rows(level, rounds)]


def _level_rows(level: str, rounds: int) -> Iterator[dict[str, Any]]:
    radios = [(level, Faults(loss=x / 100), GOALS[level].get(x)) for x in LOSS_PERCENT]
    subjects, sizes = [f'sign/{number}' for number in range(SUBJECTS)], {}
    for name, faults, goal in (*radios, (f'{level} like Wi-Fi', WIFI, WIFI_GOALS[level])):
        runs = [simulate({'sign': level}, subjects, faults, seed) for seed in range(rounds)]
        times, loss = [ms for took, _ in runs for ms in took.values()], round(100 * faults.loss)
        sizes[name, loss] = sum(size for _, size in runs)
        share = 100 * len(times) / (rounds * SUBJECTS)
        yield point(f'{name}, answered', loss, '% loss', share, '%', 'higher')
        if times:
            yield point(f'{name}, p50', loss, '% loss', percentile(times, 50), 'ms')
            p95 = point(f'{name}, p95', loss, '% loss', percentile(times, 95), 'ms', goal=goal)
            if goal is not None:
                # Unanswered subjects have no time, but count against the goal.
                missing = [DEADLINE_S * 1e3] * (rounds * SUBJECTS - len(times))
                p95['holds'] = percentile(times + missing, 95) <= goal
            yield p95
    ratio = sizes[level, 30] / sizes[level, 0]
    yield point(f'{level}, bytes against no loss', 30, '% loss', ratio, 'times', goal=BYTES_GOAL)


def policies(levels: Mapping[str, str]) -> dict[str, Any]:
    """Return the section `subjects` for these levels, given by the name of their subject."""
    # Each instance is seen once, and its first answer is timed.
    once = {'labels': ['stop', 'yield', 'go'], 'revise': 'never', 'expires_after': 0}
    return {name: once | {'level': level} for name, level in levels.items()}


@tamed_garbage_collector()
def simulate(
    levels: Mapping[str, str],
    subjects: Sequence[str],
    faults: Faults,
    seed: int,
    period_s: float = PERIOD_S,
) -> tuple[dict[str, float], int]:
    """
    Give all robots a belief about each subject in turn.

    :returns: the ms until the last robot's answer, for the subjects that met the deadline, and the
        bytes that the swarm sent while it got beliefs.
    """
    swarm = SimulatedSwarm(ROBOTS, seed, caching=True, subjects=policies(levels))
    world, began_ns = swarm.world, {}
    world.network.faults = faults
    swarm.run(SETTLE_S)
    size = world.network.bytes
    for subject in subjects:
        began_ns[subject] = world.now_ns
        for robot in world.robots:
            world.put(robot, BeliefSeen(subject, 0, LIKELIHOODS, 0))
        swarm.run(period_s)
    size = world.network.bytes - size
    if len(swarm.answered) < ROBOTS * len(subjects):
        swarm.run(DEADLINE_S)
    took_ms = {}
    for subject, at_ns in began_ns.items():
        last_ns = max(swarm.answered.get((subject, robot), world.now_ns) for robot in world.robots)
        if last_ns - at_ns <= DEADLINE_S * SECOND:
            took_ms[subject] = (last_ns - at_ns) / MILLISECOND
    return took_ms, size
