"""
Three robots map a room with a simulated detector whose mistakes repeat.

The room has spots that are an object of one of four labels, or nothing. The detector sees each
spot as a feature vector: the spot's class, plus Gaussian noise. Of the noise's variance, 30 % is
the same from everywhere, 55 % depends on the direction of view, and 15 % changes with each image.
All robots have the same detector, so they make the same mistakes. Scores are the exact posterior
of a single image, except for the overconfident detector.
"""

from __future__ import annotations

from collections.abc import Iterator
import itertools
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.features.mapping.objects.map.matching import LikelyObjects
from swarm_consensus.features.mapping.objects.map.object_map import MapSettings
from swarm_consensus.features.mapping.objects.messages import ObjectPageNotification
from swarm_consensus.features.mapping.objects.perception.assignment import assign
from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.perception.tracker import (
    SECOND,
    Tracker,
    TrackerSettings,
)
from swarm_consensus.features.mapping.objects.runtime.sharing import MapSharing

Floats = NDArray[np.float64]

# Class separation in standard deviations, and the logit scale factor.
QUALITIES = {'poor': (1.5, 1.0), 'fair': (2.25, 1.0), 'good': (3.0, 1.0),
             'overconfident': (2.25, 1.5)}  # fmt: skip
ROBOTS = ('robot_1', 'robot_2', 'robot_3')
LABELS = ('crate', 'barrel', 'ball', 'cone')
# The last class is background: a shadow or stain that can become a false object.
PRIOR = np.array([0.1, 0.1, 0.1, 0.1, 0.6])
FIXED, BY_DIRECTION, BY_IMAGE = 0.3, 0.55, 0.15
HARMONICS = np.arange(1, 4)
SIDE_M, SPOTS_PER_SIDE = 12.0, 8
VIEW_RAD, RANGE_M, NEAR_M, DEVIATION_M = 1.2, 5.0, 0.7, 0.05
# The defaults of inference_node and consensus_node.
SCORE_MIN, PERSISTENCE_MIN = 0.25, 0.8
SPEED, STEP_S, STEPS, SCORED_EVERY = 0.5, 0.5, 240, 40
FOUND_M = 0.4


class Room:
    """Simulated room: its spots and their appearance to the detector."""

    def __init__(self, random: np.random.Generator, quality: str) -> None:
        self._random = random
        self._separation, self._sharpness = QUALITIES[quality]
        cells = np.indices((SPOTS_PER_SIDE, SPOTS_PER_SIDE)).reshape(2, -1).T
        places = (cells + random.uniform(0.25, 0.75, cells.shape)) * SIDE_M / SPOTS_PER_SIDE
        self.places = np.column_stack((places, np.zeros(len(places))))
        self.classes = random.choice(len(PRIOR), len(places), p=PRIOR)
        shape = len(places), len(PRIOR)
        self._fixed = self._separation * np.eye(len(PRIOR))[self.classes]
        self._fixed += random.normal(0.0, math.sqrt(FIXED), shape)
        deviation = math.sqrt(BY_DIRECTION / len(HARMONICS))
        self._waves = random.normal(0.0, deviation, (*shape, 2 * len(HARMONICS)))

    def look(self, view: FieldOfView, stamp_ns: int) -> Detections:
        """Return the detections in one image."""
        spots = np.flatnonzero(view.contains(self.places))
        x, y, _ = (view.position - self.places[spots]).T
        angles = np.arctan2(y, x)[:, None] * HARMONICS
        waves = np.hstack((np.cos(angles), np.sin(angles)))
        features = self._fixed[spots] + np.einsum('scw,sw->sc', self._waves[spots], waves)
        features += self._random.normal(0.0, math.sqrt(BY_IMAGE), features.shape)
        weights = (PRIOR * np.exp(self._separation * features)) ** self._sharpness
        scores = (weights / weights.sum(axis=1, keepdims=True))[:, :-1]
        found = scores.max(axis=1) >= SCORE_MIN
        count = int(found.sum())
        return Detections(
            stamp_ns,
            self.places[spots[found]] + self._random.normal(0.0, DEVIATION_M, (count, 3)),
            np.repeat(DEVIATION_M**2 * np.eye(3)[None], count, axis=0),
            [{LABELS[row.argmax()]: float(row.max())} for row in scores[found]],
            np.zeros((count, 3)),
            view,
        )

    def judge(self, objects: LikelyObjects) -> list[tuple[float, bool]]:
        """Return the probability of each object's top label and whether it is correct."""
        labels = objects.beliefs[:, :-1].argmax(axis=1)
        apart = np.linalg.norm(objects.positions[:, None] - self.places, axis=2)
        pairs = [
            (int(row), int(spot), FOUND_M - float(apart[row, spot]))
            for row, spot in np.argwhere(apart < FOUND_M)
            if (*LABELS, '')[self.classes[spot]] == objects.labels[labels[row]]
        ]
        right = {pairs[each][0] for each in assign(pairs)}
        return [
            (float(objects.existence[row] * objects.beliefs[row, label]), row in right)
            for row, label in enumerate(labels)
        ]


def views(random: np.random.Generator) -> Iterator[FieldOfView]:
    """Yield the view of a robot at each step: it stands for a while, then drives to a goal."""
    position = np.append(random.uniform(0.0, SIDE_M, 2), 0.0)
    while True:
        way = np.append(random.uniform(0.0, SIDE_M, 2), 0.0) - position
        x, y, _ = ahead = way / np.linalg.norm(way)
        rotation = np.array([[x, -y, 0.0], [y, x, 0.0], [0.0, 0.0, 1.0]])
        driving = round(np.linalg.norm(way) / SPEED / STEP_S)
        for step in range(-random.integers(10, 60), driving):
            position = position + ahead * SPEED * STEP_S * (step >= 0)
            yield FieldOfView(position, rotation, VIEW_RAD, VIEW_RAD, RANGE_M, NEAR_M)


def run(quality: str, seed: int) -> tuple[list[tuple[float, bool]], int]:
    """Return the scored map objects at regular intervals, and the number of real ones."""
    random = np.random.default_rng(seed)
    room = Room(random, quality)
    maps = {name: MapSharing(MapSettings(name, ROBOTS)) for name in ROBOTS}
    robots = [(name, Tracker(TrackerSettings()), views(random)) for name in ROBOTS]
    judged, real = [], 0
    for step in range(1, STEPS + 1):
        now_ns = round((100.0 + step * STEP_S) * SECOND)
        for name, tracker, route in robots:
            view = next(route)
            tracker.update(room.look(view, now_ns), now_ns)
            tracks = tracker.tracks(now_ns, PERSISTENCE_MIN)
            # Without a label subject, `share` returns only page updates.
            for update in maps[name].share(tracks, now_ns, now_ns, view):
                for (number, page), other in itertools.product(update.pages, maps.keys() - {name}):
                    maps[other].receive(ObjectPageNotification(name, 1, number, page), now_ns)
        if not step % SCORED_EVERY:
            objects = maps[ROBOTS[0]].map.objects()
            judged += room.judge(objects) if objects else []
            real += int((room.classes < len(LABELS)).sum())
    return judged, real
