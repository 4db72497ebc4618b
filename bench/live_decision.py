"""
Decisions on cameras that run all the time: the time to follow a change, and a steady scene's cost.

The robots run on virtual time with the policy that `swarm init` writes. Their cameras are not
synchronized, and each model runs without a pause, at most at 30 Hz. A change lasts until the first
robot has decided it, or for the whole scene if it is missed. Its floor is the time until a majority
has a belief about the new scene. With `correlation`, a majority may be too unsure while the others
still see the old scene, so the changes are also timed without it.

A model's results pass the `SceneFilter` of inference_node. With DATA, a file as in
shared_mistakes.py, each image of a scene is also drawn at random from real views of one thing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
import os
from pathlib import Path
from statistics import mean
from typing import Any

import numpy as np
import yaml

from bench.rows import row
from bench.shared_mistakes import recorded_beliefs
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen, DecisionMade
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.core.decide.policy.settings import CONFIDENCE
from swarm_consensus.core.decide.values.types import Decision, Status
from swarm_consensus.core.loop.values.events import Output
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.inference.subjects.scenes import SceneFilter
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
RATES_HZ = (1, 2, 5, 10, 30)
# The mean of a thing's views gives its best label less than the first, or more than the second.
UNCLEAR_PROBABILITY = 0.8
CLEAR_PROBABILITY = 0.95
UNCLEAR_THINGS = 8
REAL_CHANGES = 200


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
    data = Path(os.environ.get('DATA', ''))
    if data.suffix == '.npz':
        result += _real_view_rows(recorded_beliefs(data)[0])
    return result


def _real_view_rows(things: Floats) -> Iterator[dict[str, Any]]:
    """Yield the rows on real log-likelihoods, which have the shape (things, views, labels)."""
    best = np.exp(things).mean(axis=1).max(axis=1)
    unclear = things[best < UNCLEAR_PROBABILITY]
    clear = things[best > CLEAR_PROBABILITY]
    chosen = unclear[np.random.default_rng(1).choice(len(unclear), UNCLEAR_THINGS, replace=False)]
    for rate_hz in RATES_HZ:
        traffic = [_unclear_cost(views, rate_hz) for views in chosen]
        name = f'traffic of an unclear scene at {rate_hz} Hz, over idle traffic'
        yield row(f'{name}: mean', mean(traffic), 'times', goal=3)
        yield row(f'{name}: highest', max(traffic), 'times', goal=3)
        for kind, before in (('clear', clear), ('unclear', unclear)):
            delays = _added_delays(before, clear, rate_hz)
            name = f'changes from {kind} to clear at {rate_hz} Hz, at most one image later'
            yield row(name, 100 * mean(delay <= 1 for delay in delays), '%', 'higher', 100)


def _unclear_cost(views: Floats, rate_hz: float) -> float:
    """Return the traffic of five robots that look at one thing, over their idle traffic."""
    swarm = _CameraSwarm(robots=5, labels=views.shape[1], seed=1, overrides={})
    idle_bytes = swarm.run(STEADY_S)
    random = np.random.default_rng(1)
    for robot in swarm.world.robots:
        swarm.start_model(robot, 1 / rate_hz, lambda _image_ns: random.choice(views))
    swarm.run(2)
    return swarm.run(STEADY_S) / idle_bytes


def _added_delays(before: Floats, after: Floats, rate_hz: int) -> list[int]:
    """Return for changes between two labels by how many images the filter delays a sure belief."""
    random = np.random.default_rng(1)
    images = 3 * rate_hz
    delays: list[int] = []
    while len(delays) < REAL_CHANGES:
        things = random.choice(before), random.choice(after)
        old, new = (np.exp(views).mean(axis=0).argmax() for views in things)
        if old == new:
            continue
        results = np.concatenate([random.choice(views, images) for views in things])
        results = results.astype(np.float32)
        scenes = SceneFilter()
        beliefs = [
            scenes.update(SUBJECT, '', result, number * SECOND // rate_hz)
            for number, result in enumerate(results)
        ]
        without, with_filter = (
            np.append(np.exp(each)[images:, new] >= CONFIDENCE, True).argmax()
            for each in (results, np.array(beliefs))
        )
        delays.append(int(with_filter - without))
    return delays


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

        def classify(image_ns: int) -> Floats:
            label = label_at(image_ns)
            self.believed_ns[label].setdefault(robot, self.world.now_ns)
            return self._classify(label)

        self.start_model(robot, model_s, classify)

    def start_model(self, robot: str, model_s: float, result_at: Callable[[int], Floats]) -> None:
        """Like `start_camera`; `result_at` returns the log-likelihoods of an image."""
        world = self.world
        period_s = max(model_s, CAMERA_PERIOD_S)
        scenes = SceneFilter()

        def believe() -> None:
            age_ns = self._jittered_ns(model_s + CAMERA_DELAY_S)
            image_ns = world.now_ns - age_ns
            belief = scenes.update(SUBJECT, '', result_at(image_ns).astype(np.float32), image_ns)
            world.put(robot, BeliefSeen(SUBJECT, 0, tuple(belief.tolist()), age_ns))
            world.at(world.now_ns + self._jittered_ns(period_s), believe)

        world.at(world.now_ns + round(self._random.random() * period_s * SECOND), believe)

    def _jittered_ns(self, seconds: float) -> int:
        return round(seconds * self._random.uniform(0.95, 1.05) * SECOND)

    def _classify(self, label: int) -> Floats:
        """Return the noisy log-likelihoods of a classifier that is about 99 % sure of a label."""
        logits = self._random.normal(size=self._labels)
        logits[label] = np.log(self._labels) + 5
        logits -= np.log(np.exp(logits).sum())
        return logits

    def _listen(self, now_ns: int, _robot: str, output: Output) -> None:
        if not isinstance(output, DecisionMade):
            return
        if output.decision.status.answered:
            self.choice = output.decision.choice
        if output.decision.status is Status.DECIDED:
            self.decided_ns.setdefault(output.decision.choice, now_ns)
        elif output.decision.expired:
            self.expiries.append(output.decision)
