"""
One map of objects: what five real robots make of a recording (DATA=FILE), beside one robot alone.

Barcodes are hidden from the robots: of each landmark they are told one of three classes, wrongly
one time in ten. A landmark is found where an object of its class is nearer than to its neighbours.
"""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from functools import partial
import os
from pathlib import Path
from typing import Any

import numpy as np

from bench.features.objects import objects_cost, objects_latency, objects_mates, objects_odometry
from bench.features.objects.objects_data import ROBOTS, Floats, Recording, read
from bench.features.objects.objects_robots import CLASSES, NAMES, Moment, Radio, Robot, moments, run
from bench.features.objects.objects_variations import EXAMINED, HELD_OUT
from bench.rows import row
from swarm_consensus.features.objects.map.object_map import LikelyObjects
from swarm_consensus.features.objects.perception.assignment import assign

SEED = 1
# A third of the run in two groups, and all of it with and without loss.
SPLIT = (1.0 / 3.0, 2.0 / 3.0)
RADIOS = {'no loss': Radio(), '30 % loss': Radio(loss=0.3), 'split': Radio(loss=0.1, split=SPLIT)}
FOUND_M = 0.25
ERROR_GOAL_CM = 5.0
PROCESSES = 2


@dataclass(frozen=True, slots=True)
class Score:
    """
    How well a map fits to the landmarks.

    :param found: landmarks that are there, once and with their class.
    :param ghosts: objects that are none of these.
    :param error_cm: root of the mean square distance of those found.
    """

    found: int
    ghosts: int
    error_cm: float


def score(places: Floats, classes: Sequence[str], recording: Recording) -> Score:
    """Return how well some objects fit to the landmarks, each to one at most."""
    subjects = sorted(recording.landmarks)
    truth = np.array([recording.landmarks[subject] for subject in subjects])
    apart = np.linalg.norm(places[:, None, :2] - truth, axis=2)
    pairs = [
        (place, landmark, FOUND_M - float(apart[place, landmark]))
        for place in range(len(places))
        for landmark, subject in enumerate(subjects)
        if classes[place] == CLASSES[subject % len(CLASSES)]
    ]
    errors = [FOUND_M - pairs[each][2] for each in assign(pairs)]
    error = float(np.sqrt(np.mean(np.square(errors)))) if errors else FOUND_M
    return Score(len(errors), len(places) - len(errors), 100.0 * error)


def _of_map(objects: LikelyObjects | None, recording: Recording) -> Score:
    if objects is None:
        return Score(0, 0, 100.0 * FOUND_M)
    names = [objects.label(place) for place in range(len(objects))]
    return score(objects.positions, names, recording)


def _alone(known: list[Moment], recording: Recording) -> Score:
    """Return how well the tracks of one robot fit that has nobody to ask."""
    tracks = known[-1].tracks
    sure = tracks.existence >= 0.5
    best = tracks.log_beliefs[sure].argmax(axis=1)
    return score(tracks.states[sure], [tracks.labels[each] for each in best], recording)


def _shared(
    recording: Recording, known: dict[int, list[Moment]], name: str
) -> list[dict[str, Any]]:
    """Return the figures of a run with one kind of radio."""
    apart: list[Score] = []

    def watch(share: float, robots: list[Robot]) -> None:
        if share < SPLIT[1]:
            apart[:] = [_of_map(robot.map.objects(), recording) for robot in robots]

    radio = RADIOS[name]
    cut = radio.split[0] < 1.0
    robots = run(known, radio, SEED, watch if cut else lambda share, robots: None)
    maps = [robot.map.objects() for robot in robots]
    scores = [_of_map(each, recording) for each in maps]
    ids = [() if each is None else tuple(one.id for one in each.identities) for each in maps]
    seconds = (known[ROBOTS[0]][-1].stamp_ns - known[ROBOTS[0]][0].stamp_ns) / 1e9
    return [
        *_figures(name, scores, goals=True),
        row(f'{name}, robots with the same ids', ids.count(ids[0]), 'robots', 'higher', len(NAMES)),
        row(f'{name}, said by a robot', max(each.bytes for each in robots) / seconds, 'B/s'),
        *(_figures('at the end of the split', apart, goals=False) if cut else ()),
    ]


def _figures(name: str, scores: Sequence[Score], goals: bool) -> list[dict[str, Any]]:
    """Return the figures of the worst of some maps."""
    found, ghosts = min(each.found for each in scores), max(each.ghosts for each in scores)
    error = max(each.error_cm for each in scores)
    return [
        row(f'{name}, landmarks found', found, 'of 15', 'higher', 15 if goals else None),
        row(f'{name}, ghosts', ghosts, 'objects', goal=0 if goals else None),
        row(f'{name}, RMSE', error, 'cm', goal=ERROR_GOAL_CM if goals else None),
    ]


def rows() -> list[dict[str, Any]]:
    """Return what a map costs, and the figures of the recordings that DATA names, by commas."""
    archives = [Path(name) for name in os.environ.get('DATA', '').split(',') if name]
    recordings = [read(archive) for archive in archives]
    found = objects_cost.rows() + objects_latency.rows()
    for archive, recording in zip(archives, recordings, strict=True):
        figures = _recorded(recording) if recording.truth else []
        figures += _by_odometry(recording)
        name = archive.name.partition('.')[0]
        found += [each | {'name': f'{name}: {each["name"]}'} for each in figures]
    return found


def _by_odometry(recording: Recording) -> list[dict[str, Any]]:
    """Return the figures without true poses: of the whole recording, and of its variations."""
    variations = [each for each in (*EXAMINED, *HELD_OUT) if each.fits(recording)]
    with ProcessPoolExecutor(PROCESSES) as pool:
        whole = pool.submit(objects_odometry.rows, recording, SEED)
        varied = pool.map(partial(objects_odometry.varied_rows, recording, SEED), variations)
        return sum(varied, whole.result())


def _recorded(recording: Recording) -> list[dict[str, Any]]:
    """Return how well robots, alone and together, find the landmarks."""
    with ProcessPoolExecutor(PROCESSES) as pool:
        tracked = pool.map(partial(moments, recording, seed=SEED), ROBOTS)
        known = dict(zip(ROBOTS, tracked, strict=True))
        shared = list(pool.map(partial(_shared, recording, known), RADIOS))
        mates = objects_mates.rows(recording, SEED, pool)
    alone = [_alone(each, recording) for each in known.values()]
    return [*_figures('the worst robot alone', alone, goals=False), *sum(shared, []), *mates]
