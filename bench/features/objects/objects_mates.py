"""
Tracking of five real robots that observe each other as unknown moving objects.

The shared map is scored against ground truth, and compared with a central tracker that gets all
detections and with single robots. The metrics come from trackeval: Bernardin and Stiefelhagen,
"Evaluating multiple object tracking performance: the CLEAR MOT metrics", 2008, and Ristani et al.,
"Performance measures and a data set for multi-target, multi-camera tracking", 2016.
"""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import Executor
from dataclasses import dataclass, replace
from functools import partial
from statistics import fmean
from typing import Any

import numpy as np
from numpy.typing import NDArray

from bench.features.objects.objects_data import ROBOTS, Floats, Recording
from bench.features.objects.objects_robots import (
    DETECTED,
    SECOND,
    Radio,
    Robot,
    detections,
    moments,
    run,
)
from bench.rows import row
from swarm_consensus.features.mapping.objects.perception.motion import MotionModel
from swarm_consensus.features.mapping.objects.perception.tracker import (
    Tracker,
    TrackerSettings,
    Tracks,
)

Flags = NDArray[np.bool_]
# The robots move almost all the time, at 0.07 m/s.
MOTION = MotionModel(speed=0.05, steady_s=10.0, moves_off_s=10.0, stops_s=60.0, lasting_s=1.0)
TRACKER = TrackerSettings(motion=MOTION, detection_probability=DETECTED, late_max_s=10.0)
# Maximum distance at which a track matches a robot; it maps to trackeval's similarity of 0.5.
NEAR_M = 0.5
# A robot that has not been seen for longer than this is excluded from scoring.
SEEN_S = 3.0
# Maximum standard deviation of a reported position.
KNOWN_M = 0.25
WORSE_MAX = 2.0
# With five objects, one ID switch moves any tracker's IDF1 by several points, so scores are
# averaged.
SEEDS = 6
PEER = 'one tracker with all'


@dataclass(frozen=True, slots=True)
class Said:
    """Tracker output at one time: object IDs and their positions, [objects, 2]."""

    numbers: tuple[int, ...]
    places: Floats


@dataclass(frozen=True, slots=True)
class Truth:
    """True robot positions at one time, [robots, 2], and which of them are scored."""

    places: Floats
    asked: Flags

    def counts(self, said: Said) -> Said:
        """Return the estimates, without those of robots that are not scored."""
        if not len(said.places):
            return said
        apart = np.linalg.norm(said.places[:, None] - self.places, axis=2)
        nearest = apart.argmin(axis=1)
        which = np.flatnonzero(self.asked[nearest] | (apart.min(axis=1) > NEAR_M))
        return Said(tuple(said.numbers[each] for each in which.tolist()), said.places[which])


@dataclass(frozen=True, slots=True)
class Score:
    """
    Tracking accuracy of one tracker or map.

    :param mota: multiple object tracking accuracy in percent, like `idf1`.
    :param error_cm: RMS position error of the robots found.
    """

    mota: float
    idf1: float
    error_cm: float


@dataclass(frozen=True, slots=True)
class Scores:
    """Scores of the central tracker, of each robot's map, and of each robot alone."""

    centre: Score
    swarm: list[Score]
    alone: list[Score]


def rows(recording: Recording, seed: int, pool: Executor) -> list[dict[str, Any]]:
    """Return the scores of the swarm, of one tracker with all detections, and of single robots."""
    runs = list(pool.map(partial(_scores, recording), range(seed, seed + SEEDS)))
    found = []
    for name in ('mota', 'idf1'):
        centre = np.array([getattr(each.centre, name) for each in runs])
        swarm = np.array([min(getattr(one, name) for one in each.swarm) for each in runs])
        alone = np.array([max(getattr(one, name) for one in each.alone) for each in runs])
        title, peer, behind = f'moving robots, {name.upper()}', float(centre.mean()), centre - swarm
        found += [
            row(title, float(swarm.mean()), '%', 'higher', peer - WORSE_MAX, peer=PEER,
                peer_value=peer),
            row(f'{title} behind that tracker, worst seed', float(behind.max()), 'points'),
            row(f'{title} behind that tracker, best seed', float(behind.min()), 'points'),
            row(f'{title} of the best robot alone', float(alone.mean()), '%', 'higher'),
        ]  # fmt: skip
    error = fmean(max(one.error_cm for one in each.swarm) for each in runs)
    peer = fmean(each.centre.error_cm for each in runs)
    return [*found, row('moving robots, RMSE', error, 'cm', peer=PEER, peer_value=peer)]


def _scores(recording: Recording, seed: int) -> Scores:
    """Return the scores of one run; the seed determines which labels are wrong."""
    seen = replace(
        recording,
        measurements={
            robot: table[np.isin(table[:, 1], ROBOTS)]
            for robot, table in recording.measurements.items()
        },
    )
    # Omit the poses, because a robot that reports its pose is not mapped as an object.
    known = {
        robot: [replace(each, pose=()) for each in moments(seen, robot, seed, TRACKER)]
        for robot in ROBOTS
    }
    stamps = [each.stamp_ns for each in known[ROBOTS[0]]]
    truth = _truth(seen, stamps)
    maps: list[list[Said]] = [[] for _ in ROBOTS]

    def watch(_share: float, robots: list[Robot]) -> None:
        for said, robot in zip(maps, robots, strict=True):
            said.append(_of_map(robot))

    run(known, Radio(), seed, watch)
    return Scores(
        score(truth, _centre(seen, stamps, seed)),
        [score(truth, said) for said in maps],
        [score(truth, [_of_tracker(each.tracks) for each in known[robot]]) for robot in ROBOTS],
    )


def _truth(recording: Recording, stamps: Sequence[int]) -> list[Truth]:
    """Return the true robot positions, and which robots were seen recently."""
    times = np.array(stamps) / SECOND
    looks = np.concatenate([table[:, :2] for table in recording.measurements.values()])
    poses = np.stack([recording.pose(robot, times)[:, :2] for robot in ROBOTS], axis=1)
    found = []
    for time_s, places in zip(times.tolist(), poses, strict=True):
        lately = looks[(looks[:, 0] <= time_s) & (looks[:, 0] > time_s - SEEN_S), 1]
        found.append(Truth(places, np.isin(ROBOTS, lately)))
    return found


def _centre(recording: Recording, stamps: Sequence[int], seed: int) -> list[Said]:
    """Return the output of a central tracker that gets all detections without delay."""
    random = np.random.default_rng(seed)
    tracker = Tracker(TRACKER)
    looks = []
    for robot, table in recording.measurements.items():
        times, starts = np.unique(table[:, 0], return_index=True)
        parts = np.split(table, starts[1:])
        looks += list(zip(times.tolist(), parts, recording.pose(robot, times), strict=True))
    looks.sort(key=lambda look: look[0])
    found, done = [], 0
    for stamp_ns in stamps:
        while done < len(looks) and looks[done][0] * SECOND <= stamp_ns:
            time_s, part, pose = looks[done]
            look_ns = int(time_s * SECOND)
            tracker.update(detections(part, pose, random, look_ns), look_ns)
            done += 1
        found.append(_of_tracker(tracker.tracks(stamp_ns)))
    return found


def _of_tracker(tracks: Tracks) -> Said:
    sure = np.flatnonzero(tracks.existence >= 0.5)
    return _said(tracks.numbers[sure].tolist(), tracks.states[sure], tracks.covariances[sure])


def _of_map(robot: Robot) -> Said:
    objects = robot.map.objects()
    if objects is None:
        return Said((), np.zeros((0, 2)))
    return _said([each.id for each in objects.identities], objects.positions, objects.covariances)


def _said(numbers: Sequence[int], places: Floats, covariances: Floats) -> Said:
    """Return the objects whose position is known precisely enough."""
    deviations = np.sqrt(np.trace(covariances[:, :2, :2], axis1=1, axis2=2) / 2.0)
    which = np.flatnonzero(deviations <= KNOWN_M)
    return Said(tuple(numbers[each] for each in which.tolist()), places[which, :2])


def score(truth: Sequence[Truth], told: Sequence[Said]) -> Score:
    """Score the estimates of each time step against the ground truth."""
    # trackeval is large and needed only here, so it is a separate extra.
    from trackeval.metrics import CLEAR, Identity

    told = [true.counts(each) for true, each in zip(truth, told, strict=True)]
    names = {number: place for place, number in enumerate(
        sorted({number for each in told for number in each.numbers})
    )}  # fmt: skip
    alike, squares = [], []
    for true, said in zip(truth, told, strict=True):
        apart = np.linalg.norm(true.places[true.asked][:, None] - said.places, axis=2)
        alike.append(np.maximum(1.0 - apart / (2.0 * NEAR_M), 0.0))
        if apart.size:
            nearest = apart.min(axis=1)
            squares += (nearest[nearest <= NEAR_M] ** 2).tolist()
    data = {
        'num_gt_ids': len(ROBOTS),
        'num_tracker_ids': len(names),
        'num_gt_dets': sum(int(each.asked.sum()) for each in truth),
        'num_tracker_dets': sum(len(each.numbers) for each in told),
        'num_timesteps': len(truth),
        'gt_ids': [np.flatnonzero(each.asked) for each in truth],
        'tracker_ids': [
            np.array([names[number] for number in each.numbers], np.int64) for each in told
        ],
        'similarity_scores': alike,
    }
    quiet = {'PRINT_CONFIG': False}
    return Score(
        100.0 * float(CLEAR(quiet).eval_sequence(data)['MOTA']),
        100.0 * float(Identity(quiet).eval_sequence(data)['IDF1']),
        100.0 * float(np.sqrt(np.mean(squares))) if squares else 100.0 * NEAR_M,
    )
