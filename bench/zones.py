"""
"Is a person in this zone?" What a program holds, beside the best rule written by hand.

    make bench ONLY=zones DATA=cameras/

DATA is a .json.gz file, or a directory of them. A file has `rate_hz`, `image_size`, `cameras`
(3 x 4 projections from metres to pixels), `boxes[camera][frame]` (corners and score), and
`people[frame]` (x and y). Each camera is a robot. Its boxes pass through the robots' own code and
whole runtimes, with default settings, in virtual time and without packet loss. A model takes 0.1 s,
and a subscriber is sampled just before each next frame.

The zones are six squares of 1.2 m. A moment is scored if a person is at least 0.2 m inside, or
nobody is within 0.2 m. The first second is not scored. The rules by hand have no network and no
delay: 1, 2 or 3 cameras have a box of 0.5 in the zone, held for 0, 0.25 or 1 s. The best of the
nine is chosen afterwards, for each file.

The rows on airtime need no DATA. They use the model of an access point, and a steady scene.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
import gzip
import itertools
import json
import os
from pathlib import Path
from random import Random
import sys
import time
from typing import Any

import numpy as np
from scipy.linalg import rq

from bench.rows import row
from swarm_consensus.core.base.geometry.rigid import Floats, Transform
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.core.decide.beliefs.messages import BeliefSeen
from swarm_consensus.core.decide.beliefs.zone_beliefs import zone_belief
from swarm_consensus.core.decide.values.zones import PRESENCE_LABELS, encode_cells
from swarm_consensus.core.settings.swarm_file import parse_swarm
from swarm_consensus.inference.places.camera import Camera, CameraCalibration
from swarm_consensus.inference.subjects.presence import MISS_LOG_ODDS, SIGHTING_SCORE, steady_belief
from swarm_consensus.inference.zones.image import PosedImage
from swarm_consensus.operations.calibration.examples import Indices
from swarm_consensus.operations.calibration.subscriber import ABSENT, NEITHER, PRESENT, time_figures
from swarm_consensus.simulation.access_point import AccessPoint
from swarm_consensus.simulation.in_process import InProcessSwarm
from swarm_consensus.simulation.robot_settings import settings_of
from swarm_consensus.simulation.zones.run import ZoneSwarm

SIDE_M = 1.2
MARGIN_M = 0.2
START_S = 1.0
ZONES = {
    f'zone_{number}': (x_m, y_m, x_m + SIDE_M, y_m + SIDE_M)
    for number, (x_m, y_m) in enumerate(itertools.product((2.3, 3.3, 4.3), (0.4, 1.8)))
}
# The width of a usual detector's input.
MODEL_PX = 640
BY_HAND = 'the best rule by hand'

ROBOTS = 20
# inference_node repeats an unchanged view at about this rate.
CAMERA_HZ = 4
STEADY_S = 5


def rows() -> list[dict[str, Any]]:
    """Measure and return the rows."""
    data = Path(os.environ['DATA']) if os.environ.get('DATA') else None
    files = [] if data is None else sorted(data.glob('*.json.gz')) if data.is_dir() else [data]
    if not files:
        print(
            'zones: DATA names no .json.gz file, so only the airtime is measured', file=sys.stderr
        )
    return [*(each for file in files for each in _file_rows(file)), *_airtime_rows()]


def _file_rows(file: Path) -> Iterator[dict[str, Any]]:
    data = json.loads(gzip.decompress(file.read_bytes()))
    step_s = 1 / data['rate_hz']
    truth = _truth(data)
    answers, image_s = _swarm_answers(data)
    ours = time_figures(answers.ravel(), truth.ravel(), step_s)
    rules = (time_figures(each.ravel(), truth.ravel(), step_s) for each in _answers_by_hand(data))
    best = min(rules, key=lambda figures: figures.wrong)
    name = file.name.removesuffix('.json.gz')
    for figure, field, goal in (
        ('`absent` with a person', 'false_absent', 0.1),
        ('wrong', 'wrong', 100 * best.wrong / 2),
        ('without an answer', 'unanswered', 5.0),
    ):
        share, peer = (100 * getattr(each, field) for each in (ours, best))
        yield row(f'{name}: {figure}', share, '%', goal=goal, peer=BY_HAND, peer_value=peer)
    yield row(f'{name}: CPU time of an image, for {len(ZONES)} zones', 1000 * image_s, 'ms')


def _depths_m(points: Floats) -> Floats:
    """Return how far points [n, 2] are inside each zone, [zones, n]; negative outside."""
    zones = np.array(list(ZONES.values()))[:, None]
    return np.minimum(points - zones[..., :2], zones[..., 2:] - points).min(axis=2)


def _truth(data: Mapping[str, Any]) -> Indices:
    """Return the truth of each frame and zone."""
    places = (np.reshape(people, (-1, 2)) for people in data['people'])
    deepest_m = np.array([_depths_m(each).max(axis=1, initial=-np.inf) for each in places])
    truth = np.select([deepest_m >= MARGIN_M, deepest_m <= -MARGIN_M], [PRESENT, ABSENT], NEITHER)
    truth[: round(START_S * data['rate_hz'])] = NEITHER
    return truth


def _calibrated(projection: Floats, width: int, height: int) -> tuple[Camera, Transform]:
    """Return the `camera_info` and the transform that a projection stands for."""
    projection = projection * np.sign(np.linalg.det(projection[:, :3]))
    matrix, rotation = rq(projection[:, :3])
    signs = np.diag(np.sign(np.diag(matrix)))
    matrix = matrix @ signs
    pose = Transform((signs @ rotation).T, -np.linalg.solve(projection[:, :3], projection[:, 3]))
    numbers = tuple((matrix / matrix[2, 2]).ravel())
    return Camera(CameraCalibration(width, height, 'plumb_bob', (0.0,) * 5, numbers)), pose


def _swarm_answers(data: Mapping[str, Any]) -> tuple[Indices, float]:
    """Return the answers of each frame and zone, and the CPU time that an image takes."""
    width, height = data['image_size']
    cameras = [_calibrated(np.array(each), width, height) for each in data['cameras']]
    swarm = ZoneSwarm(len(cameras), ZONES)
    robots = swarm.swarm.robots
    answers = []
    cpu_s = 0.0
    for frame in zip(*data['boxes'], strict=True):
        begun_s = time.process_time()
        for robot, (camera, pose), listed in zip(robots, cameras, frame, strict=True):
            boxes = np.reshape(listed, (-1, 5)).astype(float)
            image = PosedImage(
                stamp_ns=swarm.swarm.world.now_ns,
                corners=boxes[:, :4],
                scores=boxes[:, 4],
                labels=['person'] * len(boxes),
                camera=camera,
                to_map=pose,
                region=(0.0, 0.0, width, height),
                model_scale=MODEL_PX / width,
            )
            swarm.on_image(robot, image)
        cpu_s += time.process_time() - begun_s
        swarm.swarm.run(1 / data['rate_hz'])
        choices = [swarm.choice(robots[0], subject) for subject in ZONES]
        answers.append([PRESENCE_LABELS.index(each) if each else NEITHER for each in choices])
    return np.array(answers), cpu_s / len(answers) / len(robots)


def _answers_by_hand(data: Mapping[str, Any]) -> Iterator[Indices]:
    cameras = zip(data['cameras'], data['boxes'], strict=True)
    seen = np.array([[_has_box(np.array(p), x) for x in frames] for p, frames in cameras])
    for needed, hold_s in itertools.product((1, 2, 3), (0.0, 0.25, 1.0)):
        hold = round(hold_s * data['rate_hz'])
        frames = range(seen.shape[1])
        held = np.array([seen[:, max(0, n - hold) : n + 1].any(axis=1) for n in frames])
        yield np.where(held.sum(axis=1) >= needed, PRESENT, ABSENT)


def _has_box(projection: Floats, listed: list[list[float]]) -> Floats:
    """Return in which zones the bottom centre of a sure box lies."""
    boxes = np.reshape(listed, (-1, 5))
    left, _, right, bottom, _ = boxes[boxes[:, 4] >= SIGHTING_SCORE].T
    pixels = np.array([(left + right) / 2, bottom, np.ones(len(left))])
    points = np.linalg.solve(projection[:, [0, 1, 3]], pixels)
    return (_depths_m((points[:2] / points[2]).T) >= 0).any(axis=1)


def _airtime_rows() -> Iterator[dict[str, Any]]:
    for level in ('fused', 'committed'):
        keys = f'detect: person, level: {level}'
        plain = _airtime(dict.fromkeys(('a', 'b'), keys), 2)
        zones = {
            f'zone_{n}': f'{keys}, zone: [[{n}, 0], [{n + 3}, 0], [{n + 3}, 2], [{n}, 2]]'
            for n in range(ROBOTS)
        }
        for seen in (1, 2):
            yield row(
                f'airtime at {level}, {ROBOTS} robots that each see {seen} of {ROBOTS} zones',
                _airtime(zones, seen),
                '%',
                goal=plain,
                peer='two subjects without a zone',
                peer_value=plain,
            )


def _airtime(subjects: Mapping[str, str], seen: int) -> float:
    """Return the airtime in %, if each robot sees that so many of the subjects are absent."""
    text = f'swarm: s\nrobots: {ROBOTS}\ninference: [{{model: detector.onnx}}]\nsubjects:\n'
    text += ''.join(f'  {name}: {{{keys}}}\n' for name, keys in subjects.items())
    settings = settings_of(parse_swarm(text, 'swarm.yaml', robots=()))
    swarm = InProcessSwarm(settings, slot_ns=0)
    access_point = AccessPoint(Random(1))
    swarm.radio.access_point = access_point
    swarm.run(3.0)
    policies = settings[0].config.policies
    busy_ns = []
    for step in range((2 + STEADY_S) * CAMERA_HZ):
        busy_ns.append(access_point.busy_ns)
        for number, robot in enumerate(swarm.robots):
            for place, policy in enumerate(policies):
                belief = BeliefSeen(policy.name, 0, steady_belief(0.0, SIGHTING_SCORE), 0)
                if policy.zone:
                    log_odds = MISS_LOG_ODDS if (place - number) % ROBOTS < seen else 0.0
                    if not log_odds and step % CAMERA_HZ:
                        continue
                    cells = encode_cells(np.full(policy.cells, log_odds))
                    belief = zone_belief(policy.name, policy.zone, cells, 0)
                swarm.put(robot, belief)
            swarm.run(1 / CAMERA_HZ / ROBOTS)
    return 100 * (access_point.busy_ns - busy_ns[-STEADY_S * CAMERA_HZ]) / (STEADY_S * SECOND)
