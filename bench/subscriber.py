"""
The answer that a program holds, with the smallest hand-written file and at each level.

    make bench ONLY=subscriber DATA=logits.npz

Whole runtimes run in virtual time, without packet loss. Each robot has a program that keeps its
answers as the clients do. The cameras run at 5 Hz and are not synchronized, and a model takes
0.1 s. DATA is a file as in shared_mistakes.py; without it, the rows on confidence are left out.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
import math
import os
from pathlib import Path
import sys
from typing import Any

import numpy as np

from bench.rows import row
from bench.shared_mistakes import recorded_beliefs
from swarm_consensus.core.base.units import MILLISECOND, SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.values.estimates import parse_estimates
from swarm_consensus.core.decide.values.types import Decision, Status
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.simulation.in_process import CachingCodec
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_consensus.simulation.subscribers import Subscribers
from swarm_consensus.simulation.world import World

LEVELS = ('fused', 'agreed', 'committed')
SUBJECT = 'thing'
DOOR = 'labels: [open, closed]'
ELECTION_NS = 5 * SECOND
PERIOD_NS = 200 * MILLISECOND
MODEL_NS = 100 * MILLISECOND
LOOK_NS = 20 * MILLISECOND
SEEDS = 3
# Each robot's probability of `open`, before and after a person enters one camera's view.
ALL_CLEAR = (0.98, 0.98, 0.98)
ONE_SIGHTING = (0.05, 0.98, 0.98)
# Longer than `expires_after`.
SCENE_NS = 8 * SECOND
MEASURING_NS = 30 * SECOND
DEVIATION_M = 0.02
TOLERANCE_M = 0.2
# The true value in metres, given the time in seconds.
MOTIONS: dict[str, Callable[[float], float]] = {
    'drifts by 2 cm/s': lambda time_s: 0.02 * time_s,
    'steps by 15 cm every 10 s': lambda time_s: 0.15 * (time_s // 10),
}
STEADY_S = 20

# Returns the row of a belief, given the robot's number and the time of the image in ns.
Sensor = Callable[[int, int], Sequence[float]]


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    result = list(_confidence_rows(Path(os.environ.get('DATA', ''))))
    for level in LEVELS:
        stands_s = max(time_against_evidence_s(level, seed) for seed in range(SEEDS))
        result.append(row(f'{level}: an answer stands against evidence', stands_s, 's', goal=1))
        for name, motion in MOTIONS.items():
            holds, answered = np.mean([coverage(level, motion, seed) for seed in range(SEEDS)], 0)
            value = f'a value that {name}'
            result.append(row(f'{level}: the interval holds {value}', holds, '%', 'higher', 93))
            result.append(row(f'{level}: {value} is DECIDED', answered, '%', 'higher'))
        entries, bytes_per_s = steady_cost(level)
        result.append(row(f'{level}: log entries of a steady scene', entries, 'entries', goal=0))
        result.append(row(f'{level}: traffic of a steady scene', bytes_per_s, 'bytes/s'))
    return result


def _confidence_rows(data: Path) -> Iterator[dict[str, Any]]:
    """Give five robots one view each of every known thing, which is an instance of the subject."""
    if data.suffix != '.npz':
        print('the rows on confidence are skipped: DATA names no .npz file', file=sys.stderr)
        return
    beliefs, truth, labels = recorded_beliefs(data)
    known = np.flatnonzero(truth >= 0)
    swarm = _WatchedSwarm(f'labels: {list(labels)}', 'committed', robots=5, seed=1)
    stated = []
    is_right = []
    for thing in known:
        subject = f'{SUBJECT}/{thing}'
        for robot, view in zip(swarm.world.robots, beliefs[thing], strict=False):
            swarm.world.put(robot, BeliefSeen(subject, 0, tuple(view.tolist()), MODEL_NS))
        swarm.run(PERIOD_NS)
        if (answer := swarm.decided(swarm.world.robots[0], subject)) is not None:
            stated.append(answer.confidence)
            is_right.append(answer.choice == labels[truth[thing]])
    said, right = 100 * np.mean([stated, is_right], axis=1)
    yield row('committed: known things decided', 100 * len(stated) / len(known), '%', 'higher')
    yield row('committed: stated confidence of DECIDED', said, '%', 'higher')
    yield row('committed: stated over true confidence', said - right, 'points', goal=4)


def time_against_evidence_s(level: str, seed: int) -> float:
    """Return how long any program holds the all-clear after the first belief with the sighting."""
    swarm = _WatchedSwarm(DOOR, level, robots=3, seed=seed)
    change_ns = ELECTION_NS + SCENE_NS
    sightings_ns = []

    def sensor(robot: int, image_ns: int) -> tuple[float, float]:
        is_open = (ALL_CLEAR if image_ns < change_ns else ONE_SIGHTING)[robot]
        if is_open < 0.5:
            sightings_ns.append(swarm.world.now_ns)
        return math.log(is_open), math.log(1 - is_open)

    swarm.start_sensors(sensor)
    swarm.run(SCENE_NS)
    held_ns = [
        now_ns for now_ns, answer in swarm.watch(SCENE_NS) if answer and answer.choice == 'open'
    ]
    return (held_ns[-1] + LOOK_NS - sightings_ns[0]) / SECOND


def coverage(level: str, motion: Callable[[float], float], seed: int) -> tuple[float, float]:
    """
    Return two percentages of time, for three sensors with honest and independent errors.

    :returns: how much of the time with a DECIDED interval that holds the truth, and how much of all
        time has such an interval, right or wrong.
    """
    swarm = _WatchedSwarm(f'numbers: [height], tolerance: {TOLERANCE_M}', level, 3, seed)
    random = np.random.default_rng(seed)
    swarm.start_sensors(
        lambda _, image_ns: (random.normal(motion(image_ns / SECOND), DEVIATION_M), DEVIATION_M)
    )
    swarm.run(2 * SECOND)
    looks = list(swarm.watch(MEASURING_NS))
    holds = [
        estimate.low <= motion(now_ns / SECOND) <= estimate.high
        for now_ns, answer in looks
        if answer is not None
        for estimate in parse_estimates(answer.choice)
    ]
    return 100 * sum(holds) / len(holds), 100 * len(holds) / len(looks)


def steady_cost(level: str) -> tuple[int, float]:
    """Return the log entries, and the bytes a second, of five robots that are about 98 % sure."""
    swarm = _WatchedSwarm(DOOR, level, robots=5, seed=1)
    random = np.random.default_rng(1)

    def sensor(_robot: int, _image_ns: int) -> tuple[float, float]:
        odds = math.exp(random.normal(4.0, 0.3))
        return math.log(odds / (1 + odds)), math.log(1 / (1 + odds))

    swarm.start_sensors(sensor)
    swarm.run(SCENE_NS)
    runtime = swarm.world.runtime(swarm.world.robots[0])
    assert runtime is not None
    index = runtime.state.index
    sent_bytes = swarm.world.network.bytes
    if not all(answer for _, answer in swarm.watch(STEADY_S * SECOND)):
        raise RuntimeError(f'a program lost its answer in a steady scene at the level {level}')
    return runtime.state.index - index, (swarm.world.network.bytes - sent_bytes) / STEADY_S


class _WatchedSwarm:
    """A swarm with one subject and an elected leader, and a subscriber on each robot."""

    def __init__(self, keys: str, level: str, robots: int, seed: int) -> None:
        text = f'swarm: bench\nrobots: {robots}\nsubjects:\n  {SUBJECT}: {{{keys}, level: {level}}}'
        configs = [each.config for each in settings_of(parse_swarm(text, 'bench.yaml'))]
        self._labels_hash = configs[0].policies[0].labels_hash
        self._random = np.random.default_rng(seed)
        self.world = World(seed, configs, overhear=False, codec=CachingCodec())
        self._programs = Subscribers(self.world)
        self.run(ELECTION_NS)

    def run(self, duration_ns: int) -> None:
        """Advance virtual time."""
        self.world.run(self.world.now_ns + duration_ns)

    def decided(self, robot: str, subject: str = SUBJECT) -> Decision | None:
        """Return the answer that a robot's program holds, if it is DECIDED."""
        answer = self._programs.answer(robot, subject)
        return answer if answer is not None and answer.status is Status.DECIDED else None

    def watch(self, duration_ns: int) -> Iterator[tuple[int, Decision | None]]:
        """Advance virtual time, and yield it with the result of `decided` for each robot."""
        for _ in range(duration_ns // LOOK_NS):
            for robot in self.world.robots:
                yield self.world.now_ns, self.decided(robot)
            self.run(LOOK_NS)

    def start_sensors(self, sensor: Sensor) -> None:
        """Give each robot beliefs from now on."""
        for number in range(len(self.world.robots)):
            self._believe_later(sensor, number, self._random.random())

    def _believe_later(self, sensor: Sensor, number: int, periods: float) -> None:
        world = self.world

        def believe() -> None:
            belief = tuple(sensor(number, world.now_ns - MODEL_NS))
            world.put(
                world.robots[number], BeliefSeen(SUBJECT, self._labels_hash, belief, MODEL_NS)
            )
            self._believe_later(sensor, number, self._random.uniform(0.95, 1.05))

        world.at(world.now_ns + round(periods * PERIOD_NS), believe)
