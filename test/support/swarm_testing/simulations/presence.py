"""
Scenes for the question "is a person there?", and the answers that a program gets in them.

A generated scene has the habits of a real detector: scores near 0.88, misses in bursts, weak and
stray boxes in an empty room, and cameras from which the person is hidden.
"""

from __future__ import annotations

from collections.abc import Sequence
import math
from pathlib import Path

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.core.decide.fusion.rules import Floats
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.operations.calibration.examples import Indices, Mask
from swarm_consensus.operations.calibration.subscriber import (
    ABSENT,
    NEITHER,
    PRESENT,
    CameraScores,
    play_scores,
    stretches,
)
from swarm_consensus.simulation.robot_settings import settings_of

SUBJECT = 'person'
# The keys of the subject in each swarm.yaml.
FILES = {
    'with same_place': 'detect: person, same_place: true',
    'the smallest file': 'detect: person',
}
# No answer is expected this soon after the first image.
START_S = 1.0

_CAMERAS = 3
_STEP_S = 0.1
# Each pair is the range of a uniform distribution.
_EMPTY_S = (5.0, 8.0)
_VISIT_S = (10.0, 20.0)
_BURST_S = (0.1, 0.8)
_BETWEEN_BURSTS_S = (1.0, 6.0)
_BETWEEN_STRAYS_S = (10.0, 60.0)
_SEEN_SCORES = (0.8, 0.95)
_STRAY_SCORES = (0.2, 0.7)
_MISSED_SCORES = (0.0, 0.05)
# While a person is half in or out, the time is not scored, and an image may have any score.
_DOOR_S = 0.5


@value
class PresenceScene:
    """
    What some cameras scored, and what was true.

    :param moments_s: the evenly spaced times at which answers are compared with `truth`.
    """

    name: str
    moments_s: Floats
    truth: Indices
    cameras: tuple[CameraScores, ...]

    @property
    def step_s(self) -> float:
        """Return the time between two moments."""
        return float(self.moments_s[1] - self.moments_s[0])

    def swarm_answers(self, keys: str) -> Indices:
        """Return the answer of a program at each moment, if the subject has these keys."""
        text = (
            f'swarm: cell\nrobots: {len(self.cameras)}\n'
            'inference:\n  - {model: detector.onnx, topic: image}\n'
            f'subjects:\n  {SUBJECT}: {{{keys}}}\n'
        )
        # No robot is selected, so the model file need not exist.
        robots = settings_of(parse_swarm(text, 'swarm.yaml', robots=()))
        return play_scores(robots, SUBJECT, self.cameras, self.moments_s)

    def delays_s(self, state: int, is_reached: Mask) -> list[float]:
        """Return the time from each change to a state until `is_reached`; inf if it ends first."""
        delays_s = []
        for begin, end in stretches(self.truth == state):
            earlier = self.truth[:begin][self.truth[:begin] != NEITHER]
            if len(earlier) and earlier[-1] != state:
                reached = np.flatnonzero(is_reached[begin:end])
                delays_s.append(float(reached[0]) * self.step_s if len(reached) else math.inf)
        return delays_s


def recorded_scene(file: Path) -> PresenceScene:
    """Read a table with the columns t, truth, and the best score of each camera."""
    table = np.loadtxt(file, delimiter=',', skiprows=1, ndmin=2)
    if len(table) < 2 or table.shape[1] < 3:
        raise ValueError(
            f'{file} needs two rows or more, with t, truth and a score for each camera'
        )
    moments_s = table[:, 0] - table[0, 0]
    columns = table[:, 2:].T
    cameras = [
        CameraScores(f'robot_{number + 1}', _staggered(moments_s, number, len(columns)), scores)
        for number, scores in enumerate(columns)
    ]
    return _scene(file.stem, moments_s, table[:, 1].astype(np.intp), cameras)


def generated_scene(seed: int, rate_hz: float, hidden_from: int, visits: int) -> PresenceScene:
    """
    Generate visits to a room with three cameras. A seed has the same events at every rate.

    :param hidden_from: the number of cameras that see the person only in the door.
    """
    random = np.random.default_rng(seed)
    spans = [(ABSENT, random.uniform(*_EMPTY_S))]
    for _ in range(visits):
        spans += [(NEITHER, _DOOR_S), (PRESENT, random.uniform(*_VISIT_S))]
        spans += [(NEITHER, _DOOR_S), (ABSENT, random.uniform(*_EMPTY_S))]
    truth = np.concatenate([np.full(round(span_s / _STEP_S), state) for state, span_s in spans])
    moments_s = np.arange(len(truth)) * _STEP_S
    cameras = []
    for number, own_random in enumerate(random.spawn(_CAMERAS)):
        times_s = _staggered(np.arange(0.0, moments_s[-1] - 1.0, 1 / rate_hz), number, _CAMERAS)
        states = truth[np.searchsorted(moments_s, times_s, 'right') - 1]
        if number >= _CAMERAS - hidden_from:
            states[states == PRESENT] = ABSENT
        scores = _scores(own_random, times_s, states)
        cameras.append(CameraScores(f'robot_{number + 1}', times_s, scores))
    return _scene(f'{rate_hz:g} Hz, hidden from {hidden_from}', moments_s, truth, cameras)


def _scene(
    name: str, moments_s: Floats, truth: Indices, cameras: Sequence[CameraScores]
) -> PresenceScene:
    scored_truth = np.where(moments_s > START_S, truth, NEITHER)
    return PresenceScene(name, moments_s, scored_truth, tuple(cameras))


def _staggered(times_s: Floats, camera: int, cameras: int) -> Floats:
    """Delay each camera by its own part of a period, since cameras are not synchronized."""
    return times_s + float(times_s[1] - times_s[0]) * camera / cameras


def _scores(random: np.random.Generator, times_s: Floats, states: Indices) -> Floats:
    """Draw the best score of each image, given what is in the camera's view."""
    bursts, strays, noise = random.spawn(3)
    scores = noise.uniform(*_MISSED_SCORES, len(times_s))
    is_seen = states == PRESENT
    burst_s = bursts.uniform(*_BETWEEN_BURSTS_S)
    while burst_s < times_s[-1]:
        end_s = burst_s + bursts.uniform(*_BURST_S)
        is_seen[(burst_s <= times_s) & (times_s < end_s)] = False
        burst_s = end_s + bursts.uniform(*_BETWEEN_BURSTS_S)
    stray_s = strays.uniform(*_BETWEEN_STRAYS_S)
    while stray_s < times_s[-1]:
        scores[np.searchsorted(times_s, stray_s)] = strays.uniform(*_STRAY_SCORES)
        stray_s += strays.uniform(*_BETWEEN_STRAYS_S)
    scores[is_seen] = noise.uniform(*_SEEN_SCORES, is_seen.sum())
    is_in_door = states == NEITHER
    scores[is_in_door] = noise.uniform(0.0, _SEEN_SCORES[1], is_in_door.sum())
    return scores
