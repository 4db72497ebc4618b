"""
Shared object map of five real robots from a recording (DATA=FILE), versus one robot.

Barcodes are hidden from the robots: each landmark is reported as one of three classes, wrong one
time in ten. A landmark is found if an object of its class is closer to it than to its neighbours.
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

from bench.features.objects import objects_cost, objects_mates, objects_odometry
from bench.features.objects.objects_data import ROBOTS, Floats, Recording, read
from bench.features.objects.objects_robots import CLASSES, NAMES, Moment, Radio, Robot, moments, run
from bench.features.objects.objects_variations import EXAMINED, HELD_OUT
from bench.rows import row
from swarm_consensus.features.mapping.objects.map.object_map import LikelyObjects
from swarm_consensus.features.mapping.objects.perception.assignment import assign

SEED = 1
# The scenarios are no loss, loss, and a partition for a third of the run.
SPLIT = (1.0 / 3.0, 2.0 / 3.0)
RADIOS = {'no loss': Radio(), '30 % loss': Radio(loss=0.3), 'split': Radio(loss=0.1, split=SPLIT)}
FOUND_M = 0.25
ERROR_GOAL_CM = 5.0
PROCESSES = 2


@dataclass(frozen=True, slots=True)
class Score:
    """
    Accuracy of a map against the true landmarks.

    :param found: number of landmarks matched to one object of the right class.
    :param ghosts: number of objects that match no landmark.
    :param error_cm: RMS position error of the landmarks found.
    """

    found: int
    ghosts: int
    error_cm: float


def score(places: Floats, classes: Sequence[str], recording: Recording) -> Score:
    """Score objects against the landmarks, matching them one to one."""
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
    """Score the tracks of a single robot without peers."""
    tracks = known[-1].tracks
    sure = tracks.existence >= 0.5
    best = tracks.log_beliefs[sure].argmax(axis=1)
    return score(tracks.states[sure], [tracks.labels[each] for each in best], recording)


def _shared(
    recording: Recording, known: dict[int, list[Moment]], name: str
) -> list[dict[str, Any]]:
    """Return the rows of a run with one radio model."""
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
    """Return the rows for the worst of the given scores."""
    found, ghosts = min(each.found for each in scores), max(each.ghosts for each in scores)
    error = max(each.error_cm for each in scores)
    return [
        row(f'{name}, landmarks found', found, 'of 15', 'higher', 15 if goals else None),
        row(f'{name}, ghosts', ghosts, 'objects', goal=0 if goals else None),
        row(f'{name}, RMSE', error, 'cm', goal=ERROR_GOAL_CM if goals else None),
    ]


def rows() -> list[dict[str, Any]]:
    """Return the cost of the map and results for the recordings in DATA (comma-separated)."""
    archives = [Path(name) for name in os.environ.get('DATA', '').split(',') if name]
    recordings = [read(archive) for archive in archives]
    found = objects_cost.rows()
    for archive, recording in zip(archives, recordings, strict=True):
        figures = _recorded(recording) if recording.truth else []
        figures += _by_odometry(recording)
        name = archive.name.partition('.')[0]
        found += [each | {'name': f'{name}: {each["name"]}'} for each in figures]
    return found


def _by_odometry(recording: Recording) -> list[dict[str, Any]]:
    """Return the odometry-only results for the recording and its variations."""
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
