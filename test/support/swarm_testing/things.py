"""Seeded static and moving objects, a sensor that detects them, and tracking metrics."""

from __future__ import annotations

from dataclasses import dataclass
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.features.mapping.objects.perception.detections import Detections, FieldOfView
from swarm_consensus.features.mapping.objects.perception.motion import MotionModel

Floats = NDArray[np.float64]

SECOND = 1_000_000_000
LABELS = ('cup', 'chair', 'person')


@dataclass(frozen=True)
class Sensing:
    """
    Noise model of the sensor.

    :param deviation: standard deviation of a detected position along each axis, in m.
    :param lasting: fraction of the variance that is correlated in time, over `lasting_s`.
    :param false: mean number of false detections per observation.
    """

    deviation: float = 0.05
    lasting: float = 0.0
    lasting_s: float = 1.0
    detected: float = 0.9
    false: float = 0.0
    label_error: float = 0.0


class Scene:
    """
    Objects in an 8 x 8 x 2 m room around the origin, observed at 10 Hz.

    :param view: field of view passed to the tracker; None covers the whole room.
    :ivar positions: true positions, shape [things, 3]; `velocities` has the same shape.
    :ivar labels: label of each object, as an index into LABELS.
    """

    period_s = 0.1
    room = np.array([8.0, 8.0, 2.0])

    def __init__(
        self,
        seed: int,
        things: int,
        moving: int = 0,
        *,
        sensing: Sensing | None = None,
        view: FieldOfView | None = None,
        motion: MotionModel | None = None,
        size: float = 0.1,
    ) -> None:
        self.random = np.random.default_rng(seed)
        self.sensing = sensing or Sensing()
        self.motion = motion or MotionModel()
        self.view = view or FieldOfView(np.array([0.0, 0.0, 5.0]), np.eye(3), 7.0, 7.0, 100.0)
        self.size = size
        self.time_s = 10.0
        self.positions = (self.random.random((things, 3)) - 0.5) * self.room
        self.moves = np.arange(things) < moving
        self.velocities = np.where(
            self.moves[:, None], self.random.normal(0.0, self.motion.speed, (things, 3)), 0.0
        )
        self.labels = self.random.integers(len(LABELS), size=things)
        self._lasting = self._noise(things)

    def _noise(self, count: int) -> Floats:
        return self.random.normal(0.0, self.sensing.deviation, (count, 3))

    @property
    def stamp_ns(self) -> int:
        return round(self.time_s * SECOND)

    def step(self) -> None:
        """Advance the scene by a tenth of a second."""
        self.time_s += self.period_s
        self.positions = self.positions + self.velocities * self.period_s
        fade = math.exp(-self.period_s / self.motion.steady_s)
        push = self.random.normal(
            0.0, self.motion.speed * math.sqrt(1.0 - fade**2), self.velocities.shape
        )
        self.velocities = np.where(self.moves[:, None], fade * self.velocities + push, 0.0)
        fade = math.exp(-self.period_s / self.sensing.lasting_s)
        self._lasting = fade * self._lasting + math.sqrt(1.0 - fade**2) * self._noise(
            len(self.positions)
        )

    def look(self) -> Detections:
        """Return the detections, in random order."""
        sensing, random = self.sensing, self.random
        seen = self.view.contains(self.positions) & (
            random.random(len(self.positions)) < sensing.detected
        )
        seen &= ~self.view.hidden(
            self.positions, self.positions, np.full(len(self.positions), self.size)
        )
        found = self.positions + math.sqrt(sensing.lasting) * self._lasting
        found = found + math.sqrt(1.0 - sensing.lasting) * self._noise(len(found))
        false = (random.random((random.poisson(sensing.false), 3)) - 0.5) * self.room
        false = false[self.view.contains(false)]
        positions = np.concatenate((found[seen], false))
        labels = np.concatenate((self.labels[seen], random.integers(3, size=len(false))))
        wrong = random.random(len(labels)) < sensing.label_error
        labels = np.where(wrong, (labels + random.integers(1, 3, size=len(labels))) % 3, labels)
        order = random.permutation(len(positions))
        return Detections(
            self.stamp_ns,
            positions[order],
            np.repeat(np.eye(3)[None] * sensing.deviation**2, len(order), axis=0),
            [{LABELS[label]: 0.8} for label in labels[order]],
            np.full((len(order), 3), self.size),
            self.view,
        )


def best_pairs(found: Floats, truth: Floats, cutoff: float) -> list[tuple[int, int]]:
    """Return the pairs of the optimal assignment that are closer than `cutoff`."""
    from scipy.optimize import linear_sum_assignment

    apart = np.linalg.norm(found[:, None] - truth[None], axis=2)
    pairs = zip(*linear_sum_assignment(np.minimum(apart, cutoff) ** 2), strict=True)
    return [(int(i), int(j)) for i, j in pairs if apart[i, j] < cutoff]


def gospa(found: Floats, truth: Floats, cutoff: float = 1.0) -> float:
    """
    Return the GOSPA distance between two sets of positions, in m.

    Rahmathullah, Garcia-Fernandez and Svensson, "Generalized optimal sub-pattern assignment
    metric", 2017, with p = 2 and alpha = 2: each missed or false object costs cutoff / sqrt(2).
    """
    pairs = best_pairs(found, truth, cutoff)
    near = sum(float(((found[i] - truth[j]) ** 2).sum()) for i, j in pairs)
    alone = len(found) + len(truth) - 2 * len(pairs)
    return math.sqrt(near + alone * cutoff**2 / 2.0)


class NearestNeighbour:
    """
    Baseline tracker: each detection moves the nearest track halfway towards it.

    A track is confirmed after three detections and dropped after ten misses in a row.
    """

    def __init__(self, reach: float = 0.5) -> None:
        self._reach = reach
        self._things: list[tuple[Floats, int, int]] = []

    def update(self, positions: Floats) -> None:
        left = [(place, hits, misses + 1) for place, hits, misses in self._things]
        for position in positions:
            apart = [float(np.linalg.norm(place - position)) for place, _, _ in left]
            nearest = int(np.argmin(apart)) if apart else -1
            if nearest >= 0 and apart[nearest] < self._reach:
                place, hits, _ = left[nearest]
                left[nearest] = ((place + position) / 2.0, hits + 1, 0)
            else:
                left.append((position, 1, 0))
        self._things = [each for each in left if each[2] < 10]

    @property
    def positions(self) -> Floats:
        return np.array([place for place, hits, _ in self._things if hits >= 3]).reshape(-1, 3)
