"""
Shared mapping by five real robots with odometry and no common frame.

Each robot works like consensus_node with `map_from_objects`: it localizes itself, aligns its map
with those of its peers, and reports its pose in the common frame.

The recorded odometry is the commanded motion. The robots executed it 0.3 s later; with this delay,
landmark bearings match the turns.
"""

from __future__ import annotations

import math
from random import Random
from typing import Any

import numpy as np

from bench.features.objects.objects_data import Floats, Recording
from bench.features.objects.objects_robots import (
    CLASSES,
    DETECTED,
    FIELD_OF_VIEW,
    NAMES,
    SECOND,
    WRONG,
    Moment,
    Radio,
    Robot,
    exchange,
)
from bench.features.objects.objects_variations import Variation
from bench.rows import row
from swarm_consensus.core.decide.values.types import Status
from swarm_consensus.features.mapping.objects.landmarks.filter import rotation
from swarm_consensus.features.mapping.objects.landmarks.localization import (
    LandmarkLocalization,
    LocalizationResult,
    OdometryLook,
)
from swarm_consensus.features.mapping.objects.landmarks.slam import LandmarkSlam, SlamSettings
from swarm_consensus.features.mapping.objects.map.absences import Visibility
from swarm_consensus.features.mapping.objects.map.alignment import (
    AlignmentSettings,
    Landmarks,
    align,
    fitted,
)
from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.runtime.labels import (
    label_scores,
    label_status,
    undecided,
)

RANGE_M = 4.0
# Time by which the odometry leads the actual motion.
AHEAD_S = 0.3
# Error in m at zero range, and its growth per m2 (range) or per m3 (lateral).
RANGE_ERROR, RANGE_ERROR_GROWTH = 0.05, 0.01
SIDE_ERROR, SIDE_ERROR_GROWTH = 0.04, 0.0015
# Same alignment period as in consensus_node.
LOOK_S = 1.0
NOTHING = LandmarkSlam(SlamSettings()).tracks(0)
# Minimum number of shared landmarks needed to align the frames of two robots.
COMMON_MIN = 5
FOUND_M = 1.0
ERROR_GOAL_CM, ALIGNED_GOAL_S, GHOSTS_GOAL, DECIDED_GOAL = 25.0, 60.0, 3, 0


class Wanderer:
    """One robot that replays its recording and localizes itself from it."""

    def __init__(self, recording: Recording, robot: int, seed: int) -> None:
        self._random = np.random.default_rng((seed, robot))
        self._odometry = recording.odometry[robot] + (AHEAD_S, 0.0, 0.0)
        rows = recording.measurements[robot]
        times, starts = np.unique(rows[:, 0], return_index=True)
        self._looks = list(zip(times.tolist(), np.split(rows, starts[1:]), strict=True))
        self._done = self._moved = 0
        self._time_s = float(self._odometry[0, 0])
        self.localization = LandmarkLocalization(
            NAMES[robot], SlamSettings(range_m=RANGE_M), AlignmentSettings()
        )
        self.view = FieldOfView(np.zeros(3), np.eye(3), 0.0, 0.0, 0.0)
        # Odometry-only estimates: the pose, and the last position of each subject.
        self._plain = np.zeros(3)
        self.plain: dict[int, Floats] = {}

    def until(self, time_s: float) -> bool:
        """Advance to `time_s`, and return whether there was a new observation."""
        done = self._done
        while self._done < len(self._looks) and self._looks[self._done][0] <= time_s:
            at_s, rows = self._looks[self._done]
            self._go(at_s)
            self._look(at_s, rows)
            self._done += 1
        self._go(time_s)
        return self._done > done

    def _go(self, time_s: float) -> None:
        """Integrate the odometry up to `time_s`."""
        ahead = left = turn = 0.0
        while self._time_s < time_s:
            last = self._moved + 1 >= len(self._odometry)
            end = time_s if last else min(time_s, float(self._odometry[self._moved + 1, 0]))
            passed = max(end - self._time_s, 0.0)
            _, speed, turning = self._odometry[self._moved].tolist()
            middle = turn + turning * passed / 2.0
            ahead += speed * passed * math.cos(middle)
            left += speed * passed * math.sin(middle)
            turn += turning * passed
            self._time_s = max(end, self._time_s)
            if not last and end >= self._odometry[self._moved + 1, 0]:
                self._moved += 1
        way = rotation(float(self._plain[2])) @ (ahead, left)
        self._plain = self._plain + (way[0], way[1], turn)

    def _look(self, time_s: float, rows: Floats) -> None:
        far, angles = rows[:, 2], rows[:, 3]
        ways = np.stack((np.cos(angles), np.sin(angles)), axis=-1)
        sides = np.stack((-ways[:, 1], ways[:, 0]), axis=-1)
        along = (RANGE_ERROR + RANGE_ERROR_GROWTH * far**2)[:, None, None] ** 2
        across = (SIDE_ERROR + SIDE_ERROR_GROWTH * far**3)[:, None, None] ** 2
        covariances = along * ways[:, :, None] * ways[:, None]
        covariances += across * sides[:, :, None] * sides[:, None]
        told = rows[:, 1].astype(int)
        wrong = self._random.random(len(rows)) < WRONG
        told = told + np.where(wrong, self._random.integers(1, len(CLASSES), len(rows)), 0)
        places = far[:, None] * ways
        scores = [{CLASSES[each % len(CLASSES)]: 1.0} for each in told]
        turn = np.eye(3)
        turn[:2, :2] = rotation(float(self._plain[2]))
        seen = self._plain[:2] + places @ turn[:2, :2].T
        spread = np.repeat(SIDE_ERROR**2 * np.eye(3)[None], len(rows), axis=0)
        spread[:, :2, :2] = covariances
        position = np.array([*self._plain[:2].tolist(), 0.0])
        self.view = FieldOfView(position, turn, 0.9 * FIELD_OF_VIEW, 1.0, RANGE_M)
        detections = Detections(
            int(time_s * SECOND),
            np.column_stack((seen, np.zeros(len(rows)))),
            turn @ spread @ turn.T,
            scores,
            np.zeros((len(rows), 3)),
            self.view,
        )
        look = OdometryLook(detections, self._plain[:2].copy(), float(self._plain[2]))
        self.localization.see(look)
        for subject, place in zip(rows[:, 1].astype(int).tolist(), seen, strict=True):
            self.plain[subject] = place


def map_settings(robot: str) -> MapSettings:
    """Return the map settings of a robot."""
    return MapSettings(robot, tuple(NAMES.values()), sight=Visibility(DETECTED))


def step(robot: Robot, wanderer: Wanderer, time_s: float) -> LocalizationResult | None:
    """Advance one robot to `time_s`, process its observations and share the updates."""
    looked = wanderer.until(time_s)
    wanderer.localization.align(robot.map.told())
    located = wanderer.localization.located()
    stamp_ns = int(time_s * SECOND)
    if located is None:
        robot.step(Moment(stamp_ns, NOTHING, (), None))
    else:
        robot.map.place(located.frame, located.placed)
        x, y, heading = located.pose.tolist()
        view = located.view(wanderer.view) if looked else None
        robot.step(Moment(stamp_ns, located.tracks, (x, y, 0.0, heading), view))
    return located


def rows(recording: Recording, seed: int) -> list[dict[str, Any]]:
    """Return the final landmark accuracy of all robots and their time to alignment."""
    numbers = sorted(recording.measurements)
    robots = [Robot(number, seed, map_settings(NAMES[number])) for number in numbers]
    wanderers = [Wanderer(recording, number, seed) for number in numbers]
    begin = max(float(table[0, 0]) for table in recording.odometry.values())
    end = max(float(table[-1, 0]) for table in recording.measurements.values())
    common: dict[int, float] = {}
    aligned: dict[int, float] = {}
    random = Random(seed)
    for time_s in np.arange(begin, end, LOOK_S).tolist():
        for place, (robot, wanderer) in enumerate(zip(robots, wanderers, strict=True)):
            located = step(robot, wanderer, time_s)
            seen = wanderer.plain.keys() & recording.landmarks.keys()
            if any(
                other is not wanderer and len(seen & other.plain.keys()) >= COMMON_MIN
                for other in wanderers
            ):
                common.setdefault(place, time_s)
            if located is not None and located.placed is not None:
                aligned.setdefault(place, time_s)
        exchange(robots, Radio(), random, cut=False)
    found = [_fit(robot.map.objects(), recording) for robot in robots]
    maps = [
        (len(robot.map.objects() or ()), _decided(robot.map.objects()), set(real))
        for robot, (real, _) in zip(robots, found, strict=True)
    ]
    ghosts = max(count - len(real) for count, _, real in maps)
    false_decided = max(len(decided - real) for _, decided, real in maps)
    real_decided = min(len(decided & real) for _, decided, real in maps)
    late = max((aligned.get(place, end) - since for place, since in common.items()), default=0.0)
    plain = [_plain(wanderer, recording) for wanderer in wanderers]
    least = min(len(each[0]) for each in found)
    visible = recording.landmarks.keys() & {subject for each in wanderers for subject in each.plain}
    return [
        row('own frames, landmarks found', least, f'of {len(visible)}', 'higher', len(visible)),
        row('own frames, landmarks that are DECIDED', real_decided, f'of {len(visible)}', 'higher'),
        row(
            'own frames, RMSE',
            max(each[1] for each in found),
            'cm',
            goal=ERROR_GOAL_CM,
            peer='odometry alone',
            peer_value=max(plain),
        ),
        row('own frames, ghosts', ghosts, 'objects', goal=GHOSTS_GOAL),
        row('own frames, ghosts that are DECIDED', false_decided, 'objects', goal=DECIDED_GOAL),
        row('own frames, aligned after common sight', late, 's', goal=ALIGNED_GOAL_S),
        # The delay above ends with the recording, so it can hide a robot that never aligns.
        row('own frames, never aligned', len(common.keys() - aligned.keys()), 'robots', goal=0),
    ]


def varied_rows(recording: Recording, seed: int, variation: Variation) -> list[dict[str, Any]]:
    """Return the `rows` of a variation of a recording."""
    found = rows(variation.of(recording), seed)
    return [each | {'name': f'{variation}: {each["name"]}'} for each in found]


def _decided(objects: LikelyObjects | None) -> set[int]:
    """Return which objects are `DECIDED`."""
    if objects is None:
        return set()
    statuses = [
        label_status(scores, None, objects.identities[place].id in objects.duplicates)
        for place, scores in enumerate(label_scores(objects, undecided))
    ]
    return {place for place, status in enumerate(statuses) if status is Status.DECIDED}


def _fit(objects: LikelyObjects | None, recording: Recording) -> tuple[list[int], float]:
    """Return which objects are landmarks, and their error in cm after the best rigid fit."""
    subjects = sorted(recording.landmarks)
    if objects is None or len(objects) < 2:
        return [], 100.0 * FOUND_M
    beliefs = np.zeros((len(subjects), len(objects.labels) + 1))
    for place, subject in enumerate(subjects):
        if CLASSES[subject % len(CLASSES)] in objects.labels:
            beliefs[place, objects.labels.index(CLASSES[subject % len(CLASSES)])] = 1.0
    truth = np.array([recording.landmarks[subject] for subject in subjects])
    # Accept the best fit, however unlikely it is.
    settings = AlignmentSettings(
        error=FOUND_M / 5.0, evidence_min=-math.inf, lead_min=-math.inf, matches_min=3
    )
    way = align(
        settings,
        Landmarks(objects.positions[:, :2], objects.beliefs, np.zeros(len(objects))),
        Landmarks(truth, beliefs, np.zeros(len(truth))),
    )
    if way is None:
        return [], 100.0 * FOUND_M
    rows_, columns = np.array(way.matches).T
    places = objects.positions[rows_, :2]
    apart = fitted(places, truth[columns]).apply(places) - truth[columns]
    return rows_.tolist(), 100.0 * float(np.sqrt((apart**2).sum(axis=1).mean()))


def _plain(wanderer: Wanderer, recording: Recording) -> float:
    """Return the landmark error in cm with odometry alone and known barcodes."""
    subjects = sorted(wanderer.plain.keys() & recording.landmarks.keys())
    places = np.array([wanderer.plain[subject] for subject in subjects])
    truth = np.array([recording.landmarks[subject] for subject in subjects])
    way = fitted(places, truth)
    return 100.0 * float(np.sqrt(((way.apply(places) - truth) ** 2).sum(axis=1).mean()))
