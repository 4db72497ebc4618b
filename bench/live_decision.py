"""
Decisions on cameras that run all the time: the time to follow a change, and a steady scene's cost.

The robots run on virtual time with the policy that `swarm init` writes. Their cameras are not
synchronized, and each model runs without a pause, at most at 30 Hz. A change lasts until the first
robot has decided it, or for the whole scene if it is missed. Its floor is the time until a majority
has a belief about the new scene. With `correlation`, a majority may be too unsure while the others
still see the old scene, so the changes are also timed without it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from statistics import mean
from typing import Any

import numpy as np
import yaml

from bench.rows import row
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decisions.types import Decision, Status
from swarm_consensus.core.runtime_types.events import Output
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.core.subjects.messages import BeliefSeen, DecisionMade
from swarm_consensus.operations.setup.new_swarm import NewSwarm, swarm_yaml
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_consensus.simulation.world import World

SUBJECT = 'thing'
ELECTION_S = 5
SCENE_S = 8
CHANGES = 3
SEEDS = 12
# Longer than `expires_after`, so that robots which send too little lose their decision.
STEADY_S = 10
CAMERA_DELAY_S = 0.04
CAMERA_PERIOD_S = 1 / 30
# The time of each robot's model, for each swarm.
MODELS_S = ((0.13,) * 3, (0.3,) * 3, (0.9,) * 3, (1.2,) * 3, (0.03, 0.03, 0.3))
FLOOR_RATIO_GOAL = 1.1
# Each scene is (number of labels, number of the five robots that see a different label).
STEADY_SCENES = ((10, 0), (1000, 0), (1000, 1), (1000, 2))


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    result = []
    for models_s in MODELS_S:
        name = f'time to follow a change, models of {", ".join(map(str, models_s))} s'
        for suffix, overrides in (('', {}), (', without correlation', {'correlation': 0})):
            time_s, floor_s = time_and_floor_s(models_s, overrides, SEEDS)
            goal_s = FLOOR_RATIO_GOAL * floor_s
            result.append(row(name + suffix, time_s, 's', goal=goal_s, floor=floor_s))
    for labels, dissenters in STEADY_SCENES:
        traffic, entries = _steady_cost(labels, dissenters)
        scene = f'a steady scene with {labels:,} labels and {dissenters} dissenters'
        result.append(row(f'traffic of {scene}, over idle traffic', traffic, 'times', goal=5))
        result.append(row(f'log entries of {scene}', entries, 'entries', goal=0))
    return result


def time_and_floor_s(
    models_s: Sequence[float], overrides: Mapping[str, float], seeds: int
) -> tuple[float, float]:
    """
    Return the mean time to decide a scene change, and the mean time until a majority sees it.

    :param overrides: keys that replace those of the subject's policy.
    """
    changes = [change for seed in range(seeds) for change in _changes(models_s, overrides, seed)]
    times_s, floors_s = zip(*changes, strict=True)
    return mean(times_s), mean(floors_s)


def _changes(
    models_s: Sequence[float], overrides: Mapping[str, float], seed: int
) -> list[tuple[float, float]]:
    """Return the time and the floor of each change, in seconds."""
    scene_ns = SCENE_S * SECOND
    swarm = _CameraSwarm(robots=len(models_s), labels=10, seed=seed, overrides=overrides)
    for robot, model_s in zip(swarm.world.robots, models_s, strict=True):
        swarm.start_camera(robot, model_s, lambda image_ns: image_ns // scene_ns)
    swarm.world.run((CHANGES + 1) * scene_ns)
    changes = []
    for label in range(1, CHANGES + 1):
        began_ns = label * scene_ns
        decided_ns = swarm.decided_ns.get(f'label_{label}', began_ns + scene_ns)
        majority_ns = sorted(swarm.believed_ns[label].values())[len(models_s) // 2]
        changes.append(((decided_ns - began_ns) / SECOND, (majority_ns - began_ns) / SECOND))
    return changes


def _steady_cost(labels: int, dissenters: int) -> tuple[float, int]:
    """Return the traffic of five robots at 30 Hz over their idle traffic, and their log entries."""
    swarm = _CameraSwarm(robots=5, labels=labels, seed=1, overrides={})
    idle_bytes = swarm.run(STEADY_S)
    for robot in swarm.world.robots[:dissenters]:
        swarm.start_camera(robot, CAMERA_PERIOD_S, lambda _image_ns: 2)
    for robot in swarm.world.robots[dissenters:]:
        swarm.start_camera(robot, CAMERA_PERIOD_S, lambda _image_ns: 1)
    swarm.run(2)
    index = swarm.applied_index
    steady_bytes = swarm.run(STEADY_S)
    # Two dissenters leave the answer at `LOW_CONFIDENCE`.
    if swarm.choice != 'label_1' or swarm.expiries:
        raise RuntimeError(
            f'the answer is {swarm.choice!r}, and expired {len(swarm.expiries)} times'
        )
    return steady_bytes / idle_bytes, swarm.applied_index - index


class _CameraSwarm:
    """
    Robots that have had time to elect a leader.

    :param overrides: keys that replace those of the subject's policy.
    :ivar choice: the newest answer of any robot, whatever its confidence.
    :ivar decided_ns: time of the first decision, by choice.
    :ivar believed_ns: time of the first belief, by the index of its best label and by robot.
    """

    def __init__(self, robots: int, labels: int, seed: int, overrides: Mapping[str, float]) -> None:
        self.choice = ''
        self.decided_ns: dict[str, int] = {}
        self.believed_ns: dict[int, dict[str, int]] = defaultdict(dict)
        self.expiries: list[Decision] = []
        self._labels = labels
        self._random = np.random.default_rng(seed)
        new = NewSwarm(
            name='bench',
            robots=robots,
            model='unused.onnx',
            subject=SUBJECT,
            labels=tuple(f'label_{number}' for number in range(labels)),
        )
        content = yaml.safe_load(swarm_yaml(new))
        del content['inference']
        content['subjects'][SUBJECT].update(overrides)
        swarm = parse_swarm(yaml.safe_dump(content), 'bench.yaml')
        configs = [settings.config for settings in settings_of(swarm)]
        self.world = World(seed, configs, listener=self._listen, overhear=False)
        self.run(ELECTION_S)

    @property
    def applied_index(self) -> int:
        """Return the index of the last log entry that the first robot has applied."""
        runtime = self.world.runtime(self.world.robots[0])
        assert runtime is not None
        return runtime.state.index

    def run(self, seconds: int) -> int:
        """Advance virtual time, and return the bytes that all robots sent."""
        before = self.world.network.bytes
        self.world.run(self.world.now_ns + seconds * SECOND)
        return self.world.network.bytes - before

    def start_camera(self, robot: str, model_s: float, label_at: Callable[[int], int]) -> None:
        """Give a robot beliefs from now on; `label_at` returns the true label at a time in ns."""
        world = self.world
        period_s = max(model_s, CAMERA_PERIOD_S)

        def believe() -> None:
            age_ns = self._jittered_ns(model_s + CAMERA_DELAY_S)
            label = label_at(world.now_ns - age_ns)
            self.believed_ns[label].setdefault(robot, world.now_ns)
            world.put(robot, BeliefSeen(SUBJECT, 0, self._classify(label), age_ns))
            world.at(world.now_ns + self._jittered_ns(period_s), believe)

        world.at(world.now_ns + round(self._random.random() * period_s * SECOND), believe)

    def _jittered_ns(self, seconds: float) -> int:
        return round(seconds * self._random.uniform(0.95, 1.05) * SECOND)

    def _classify(self, label: int) -> tuple[float, ...]:
        """Return the noisy log-likelihoods of a classifier that is about 99 % sure of a label."""
        logits = self._random.normal(size=self._labels)
        logits[label] = np.log(self._labels) + 5
        logits -= np.log(np.exp(logits).sum())
        return tuple(logits.astype(np.float32).tolist())

    def _listen(self, now_ns: int, _robot: str, output: Output) -> None:
        if not isinstance(output, DecisionMade):
            return
        if output.decision.status.answered:
            self.choice = output.decision.choice
        if output.decision.status is Status.DECIDED:
            self.decided_ns.setdefault(output.decision.choice, now_ns)
        elif output.decision.expired:
            self.expiries.append(output.decision)
