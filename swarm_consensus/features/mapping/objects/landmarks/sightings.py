"""
Short-term tracking of objects over a few seconds, using only odometry.

Odometry is accurate over such periods. Repeated detections of an object therefore form one
sighting, which has a clear label and shows whether the object is stationary. A few seconds of
detections are reported as one glimpse: their errors are correlated, so ten add little to one.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.landmarks.filter import (
    OdometryError,
    OdometryStep,
    rotation,
)
from swarm_consensus.features.mapping.objects.perception.assignment import assign

LOG_2PI = math.log(2.0 * math.pi)
# 99 % and 99.9 % gates on the squared distance from an object (chi-square, 2 degrees of freedom).
GATE, APART = 9.21, 13.82
# Lower bound of a label's log-evidence, so that no label is ruled out permanently.
LABEL_MIN = -8.0
# Position error from odometry alone: initial value, and growth per second.
REACH_M, REACH_M_S = 0.1, 0.04
# False detections per square metre and observation.
FALSE_DENSITY = 0.05
# Fraction of a detection's variance that is common to all observations in a glimpse.
LASTING = 0.5
# A sighting is a fragment of an older one that missed more than this fraction of its detections.
SPLIT = 0.7
# Number of glimpses checked for motion, and the displacement in m that counts as moving.
TRAIL, MOVED_M = 7, 0.4

# An object that moves less than this distance in this time is stationary.
STAYS_S, STILL_M = 7.0, 0.3
# Apparent displacement of an object when it is seen from another viewpoint.
WANDER_M = 0.1
# Short-term heading error in the map, in rad.
HEADING = 0.07


@dataclass(slots=True, eq=False)
class LandmarkSighting:
    """
    An object that is being tracked over consecutive observations.

    :param place: position from odometry alone, with its covariance.
    :param labels: log-evidence, as from `LabelTable.likelihoods_of`.
    :param scores: mean scores of all detections, as from `LabelTable.scores`.
    :param taken: number of its detections that an older sighting at the same position missed.
    :param moves: whether the object is moving.
    :param stays: whether it has been stationary long enough to rule out slow motion.
    :param shifted: recent displacement from odometry alone, in m.
    :param solid: centre height, width and height in m; 0 if unknown.
    """

    number: int
    place: Floats
    covariance: Floats
    labels: Floats
    scores: Floats
    first_s: float
    last_s: float
    looks: int = 0
    taken: int = 0
    moves: bool = False
    stays: bool = False
    shifted: float = 0.0
    solid: Floats = field(default_factory=lambda: np.zeros(3))
    # Earlier glimpses: time, robot odometry, object position and its variance.
    trail: deque[tuple[float, Floats, Floats, float]] = field(
        default_factory=lambda: deque(maxlen=TRAIL)
    )
    # Glimpse positions in the map, whose heading is supported by all landmarks.
    path: deque[tuple[Floats, Floats]] = field(default_factory=lambda: deque(maxlen=TRAIL))
    # Accumulated since the last glimpse: information matrix and vector, label evidence, scores,
    # count.
    weight: Floats = field(default_factory=lambda: np.zeros((2, 2)))
    pull: Floats = field(default_factory=lambda: np.zeros(2))
    news: Floats = field(default_factory=lambda: np.zeros(1))
    fresh_scores: Floats = field(default_factory=lambda: np.zeros(1))
    fresh: int = 0

    @property
    def is_split(self) -> bool:
        """
        Return whether this is a fragment of an older sighting.

        One outlier starts a second sighting, which then collects the detections with a wrong label
        or position. Two real adjacent objects would sometimes be detected in the same image.
        """
        return self.taken > SPLIT * (self.looks - 1)

    def follow(self, place: Floats, covariance: Floats, way: Floats) -> None:
        """
        Record the object's map position, and mark it as moving if it has shifted.

        :param way: vector from the robot to the object; the robot's heading may be slightly off.
        """
        self.path.append((place, covariance))
        start, before = self.path[0]
        aside = HEADING * np.array([-way[1], way[0]])
        spread = covariance + before + WANDER_M**2 * np.eye(2) + np.outer(aside, aside)
        apart = place - start
        # When the map corrects its heading, all objects appear to move in it.
        far = min(float(np.hypot(*apart)), self.shifted)
        self.moves |= bool(far > MOVED_M and apart @ np.linalg.inv(spread) @ apart > GATE)


@dataclass(slots=True, eq=False)
class Glimpse:
    """
    Summary of a few seconds of detections of one object.

    :param place: position in the robot frame at the end of the period, with its covariance.
    :param labels: label log-evidence of the period.
    :param scores: mean scores of the period.
    """

    sighting: LandmarkSighting
    place: Floats
    covariance: Floats
    labels: Floats
    scores: Floats


class LandmarkSightings:
    """
    All active sightings.

    :param kept_s: how long a sighting is kept without a detection.
    """

    def __init__(self, error: OdometryError, kept_s: float) -> None:
        self._error = error
        self._kept_s = kept_s
        self._next = 1
        self._known: list[LandmarkSighting] = []
        # Odometry only: x, y, heading, total distance and total rotation.
        self._odometry = np.zeros(5)

    def number(self) -> int:
        """Allocate a number that is unique among all sightings."""
        self._next += 1
        return self._next - 1

    def forget(self) -> None:
        """Drop all sightings; their numbers are not reused."""
        self._known = []

    def move(self, step: OdometryStep) -> None:
        """Apply an odometry step."""
        way = rotation(float(self._odometry[2])) @ (step.ahead, step.left)
        self._odometry = self._odometry + (*way.tolist(), step.turn, step.way, step.turned)

    def look(
        self,
        time_s: float,
        places: Floats,
        covariances: Floats,
        scores: Floats,
        likely: Floats,
        solids: Floats,
    ) -> None:
        """
        Process the detections of one instant.

        :param places: positions in the robot frame, [detections, 2].
        :param scores: [detections, labels].
        :param likely: log-likelihood of each label, [detections, labels].
        :param solids: as in `LandmarkSighting`, [detections, 3].
        """
        self._known = [each for each in self._known if time_s - each.last_s <= self._kept_s]
        for each in self._known:
            each.labels = widened(each.labels, likely.shape[1])
            each.news = widened(each.news, likely.shape[1])
        if not len(places):
            return
        turn = rotation(float(self._odometry[2]))
        points = self._odometry[:2] + places @ turn.T
        spread = turn @ covariances @ turn.T
        weights = np.linalg.inv(spread)
        found = self._same_as(time_s, points, spread, likely)
        for detection, point in enumerate(points):
            if detection not in found:
                nothing = np.zeros(likely.shape[1])
                each = LandmarkSighting(
                    self.number(), point, spread[detection], nothing, nothing, time_s, time_s
                )
                each.news = nothing
                self._known.append(each)
            else:
                each = found[detection]
                passed = REACH_M_S * (time_s - each.last_s)
                before = each.covariance + passed**2 * np.eye(2)
                gain = before @ np.linalg.inv(before + spread[detection])
                each.place = each.place + gain @ (point - each.place)
                each.covariance = before - gain @ before
            each.labels = bounded(each.labels + likely[detection])
            each.news = each.news + likely[detection]
            each.weight = each.weight + weights[detection]
            each.pull = each.pull + weights[detection] @ point
            each.last_s = time_s
            each.solid = blended(each.solid, solids[detection], 1.0 / (1.0 + each.looks))
            each.looks += 1
            each.fresh += 1
            each.scores = _mean(each.scores, scores[detection], each.looks)
            each.fresh_scores = _mean(each.fresh_scores, scores[detection], each.fresh)

    def _same_as(
        self, time_s: float, points: Floats, spread: Floats, likely: Floats
    ) -> dict[int, LandmarkSighting]:
        """Return the sightings that are seen again, by detection."""
        if not self._known:
            return {}
        places = np.array([each.place for each in self._known])
        passed = time_s - np.array([each.last_s for each in self._known])
        both = np.array([each.covariance for each in self._known])
        both = both + ((REACH_M + REACH_M_S * passed) ** 2)[:, None, None] * np.eye(2)
        count = len(points)
        distance, density = fit(
            (points - places[:, None]).reshape(-1, 2), (spread + both[:, None]).reshape(-1, 2, 2)
        )
        labels = np.array([each.labels for each in self._known])
        worth = density.reshape(-1, count) - math.log(FALSE_DENSITY)
        worth += same(labels, likely)
        rows, columns = np.nonzero(distance.reshape(-1, count) <= GATE)
        pairs = list(
            zip(rows.tolist(), columns.tolist(), worth[rows, columns].tolist(), strict=True)
        )
        chosen = {pairs[place][1]: pairs[place][0] for place in assign(pairs)}
        missed = distance.reshape(-1, count) <= APART
        missed[list(chosen.values())] = False
        missed &= np.array([not each.is_split for each in self._known])[:, None]
        for detection, row in chosen.items():
            self._known[row].taken += bool(missed[:row, detection].any())
        return {detection: self._known[row] for detection, row in chosen.items()}

    def glimpses(self) -> list[Glimpse]:
        """Return the glimpses since the last call, most often detected first."""
        found = []
        back = rotation(float(self._odometry[2])).T
        for each in self._known:
            if not each.fresh:
                continue
            covariance = np.linalg.inv(each.weight)
            place = covariance @ each.pull
            covariance = covariance * (LASTING * each.fresh + 1.0 - LASTING)
            each.trail.append(
                (each.last_s, self._odometry, place, float(np.trace(covariance)) / 2.0)
            )
            self._judge(each)
            found.append(
                Glimpse(
                    each,
                    back @ (place - self._odometry[:2]),
                    back @ covariance @ back.T,
                    each.news,
                    each.fresh_scores,
                )
            )
            each.weight, each.pull = np.zeros((2, 2)), np.zeros(2)
            each.news, each.fresh = np.zeros(len(each.news)), 0
        return sorted(found, key=lambda glimpse: -glimpse.sighting.looks)

    def _judge(self, sighting: LandmarkSighting) -> None:
        """Mark an object as moving if its displacement exceeds the odometry error."""
        begun_s, before, start, variance = sighting.trail[0]
        now_s, now, end, other = sighting.trail[-1]
        apart = end - start
        sighting.shifted = float(np.hypot(*apart))
        if sighting.shifted < MOVED_M:
            sighting.stays |= now_s - begun_s >= STAYS_S and sighting.shifted < STILL_M
            return
        # A heading error rotates all objects around the robot.
        way = end - now[:2]
        aside = np.array([-way[1], way[0]])
        gone, turned = (now - before)[3:].tolist()
        heading = self._error.turn**2 * turned + self._error.drift**2 * gone
        spread = (variance + other + WANDER_M**2 + self._error.way**2 * gone) * np.eye(2)
        spread = spread + heading * np.outer(aside, aside)
        sighting.moves |= bool(apart @ np.linalg.inv(spread) @ apart > APART)


def fit(apart: Floats, spread: Floats) -> tuple[Floats, Floats]:
    """Return squared Mahalanobis distances and log-densities, [n], of offsets [n, 2]."""
    (xx, xy), (_, yy) = np.moveaxis(spread, (-2, -1), (0, 1))
    x, y = apart.T
    determinant = xx * yy - xy * xy
    distance = (yy * x * x - 2.0 * xy * x * y + xx * y * y) / determinant
    return distance, -0.5 * (distance + np.log(determinant)) - LOG_2PI


def same(known: Floats, labels: Floats) -> Floats:
    """
    Return the log-likelihood ratio of one object versus two, given label evidence.

    :param known: log-evidence, [n, labels]; the `labels` argument is [labels] or [m, labels].
    :returns: [n] or [n, m].
    """
    return np.asarray(np.log(np.maximum(_shares(known) @ _shares(labels).T * known.shape[1], 1e-4)))


def _shares(labels: Floats) -> Floats:
    shares = np.exp(labels - labels.max(axis=-1, keepdims=True))
    return np.asarray(shares / shares.sum(axis=-1, keepdims=True))


def blended(known: Floats, news: Floats, share: float) -> Floats:
    """Blend new measurements into known ones with weight `share`; 0 means unknown."""
    mean = known + share * (news - known)
    return np.where(news == 0.0, known, np.where(known == 0.0, news, mean))


def _mean(known: Floats, scores: Floats, count: int) -> Floats:
    """Return the running mean of `count` scores, given the previous mean and the newest."""
    known = padded(known, len(scores))
    return known + (scores - known) / count


def padded(scores: Floats, width: int) -> Floats:
    """Return scores with 0 for new labels."""
    return scores if len(scores) == width else np.pad(scores, (0, width - len(scores)))


def bounded(labels: Floats) -> Floats:
    """Normalize and clamp log-evidence so that no label is ruled out."""
    return np.asarray(np.maximum(labels - labels.max(axis=-1, keepdims=True), LABEL_MIN))


def widened(labels: Floats, width: int) -> Floats:
    """Widen log-evidence for new labels, which inherit the value of the "other" column."""
    missing = width - labels.shape[-1]
    if not missing:
        return labels
    return np.concatenate((labels, np.repeat(labels[..., :1], missing, axis=-1)), axis=-1)
