"""
Things that a robot sees for some seconds, put together by its odometry alone.

Over such a time odometry is good. So a thing that is detected again and again is one sighting, with
a clear label, and it shows whether it stays where it is. What was seen in some seconds is told as
one glimpse: errors of detections last, so ten looks say little more than one.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
import math

import numpy as np

from swarm_consensus.perception.assignment import assign
from swarm_consensus.perception.landmark_filter import Floats, OdometryError, Step, rotation

LOG_2PI = math.log(2.0 * math.pi)
# Squared distances within which a place is that of a thing 99 times in 100, and beyond which it is
# not 999 times in 1,000 (chi-square, 2 axes).
GATE, APART = 9.21, 13.82
# Log-evidence about a label: no look rules one out for ever.
LABEL_MIN = -8.0
# How far a thing may be off by odometry alone: at once, and after each second.
REACH_M, REACH_M_S = 0.1, 0.04
# Detections of something else per square metre and look.
FALSE_DENSITY = 0.05
# Share of the variance of a detection that is the same in all looks of a glimpse.
LASTING = 0.5
# A sighting is a part of an older one if that has missed more than this share of its looks.
SPLIT = 0.7
# Over how many glimpses a thing has to stay, and how far it has to come before it moves, in m.
TRAIL, MOVED_M = 7, 0.4

# What has come no farther in such a time stands still.
STAYS_S, STILL_M = 7.0, 0.3
# How far a thing seems to wander as it is seen from elsewhere.
WANDER_M = 0.1
# How far the heading in the map may be off for some seconds, in rad.
HEADING = 0.07


@dataclass(slots=True, eq=False)
class Sighting:
    """
    A thing that is seen on.

    :param place: by odometry alone, with its covariance.
    :param labels: log-evidence, as from `LabelTable.likelihoods_of`.
    :param scores: mean of all looks, as from `LabelTable.scores`.
    :param taken: how many of its looks an older sighting at the same place has missed.
    :param moves: it does not stay where it is.
    :param stays: it does, for long enough that it is nothing that moves slowly.
    :param shifted: how far it has come lately, by odometry alone, in m.
    :param solid: height of its middle, width and height in m; 0: not known.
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
    # Glimpses before: time, odometry of the robot, place by it, variance of that.
    trail: deque[tuple[float, Floats, Floats, float]] = field(
        default_factory=lambda: deque(maxlen=TRAIL)
    )
    # Where glimpses were in the map, whose heading has all landmarks behind it.
    path: deque[tuple[Floats, Floats]] = field(default_factory=lambda: deque(maxlen=TRAIL))
    # Since the last glimpse: information, that times places, evidence of labels, scores, looks.
    weight: Floats = field(default_factory=lambda: np.zeros((2, 2)))
    pull: Floats = field(default_factory=lambda: np.zeros(2))
    news: Floats = field(default_factory=lambda: np.zeros(1))
    fresh_scores: Floats = field(default_factory=lambda: np.zeros(1))
    fresh: int = 0

    @property
    def is_split(self) -> bool:
        """
        Return whether this is a part of an older sighting.

        One outlier begins a second sighting, which then collects the detections with a wrong label
        or place. Two real things side by side would be detected in the same image now and then.
        """
        return self.taken > SPLIT * (self.looks - 1)

    def follow(self, place: Floats, covariance: Floats, way: Floats) -> None:
        """
        Take note of where the thing is in the map: what is elsewhere by now moves.

        :param way: to there from the robot, whose heading may be a little off.
        """
        self.path.append((place, covariance))
        start, before = self.path[0]
        aside = HEADING * np.array([-way[1], way[0]])
        spread = covariance + before + WANDER_M**2 * np.eye(2) + np.outer(aside, aside)
        apart = place - start
        # As a map corrects its heading, all things seem to move in it.
        far = min(float(np.hypot(*apart)), self.shifted)
        self.moves |= bool(far > MOVED_M and apart @ np.linalg.inv(spread) @ apart > GATE)


@dataclass(slots=True, eq=False)
class Glimpse:
    """
    What some seconds show of a thing.

    :param place: along the axes of the robot at their end, with its covariance.
    :param labels: log-evidence of these seconds.
    :param scores: their mean scores.
    """

    sighting: Sighting
    place: Floats
    covariance: Floats
    labels: Floats
    scores: Floats


class Sightings:
    """
    All things that are seen on.

    :param kept_s: how long a sighting is continued without a look.
    """

    def __init__(self, error: OdometryError, kept_s: float) -> None:
        self._error = error
        self._kept_s = kept_s
        self._next = 1
        self._known: list[Sighting] = []
        # By odometry alone: x, y, heading, and how far the robot has gone and turned.
        self._odometry = np.zeros(5)

    def number(self) -> int:
        """Return a number that no sighting has or will have."""
        self._next += 1
        return self._next - 1

    def forget(self) -> None:
        """Let go of all sightings; their numbers are not used again."""
        self._known = []

    def move(self, step: Step) -> None:
        """Follow the robot."""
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
        Take in what was detected at one moment.

        :param places: along the axes of the robot, [detections, 2].
        :param scores: [detections, labels].
        :param likely: log-likelihood of each label, [detections, labels].
        :param solids: as in `Sighting`, [detections, 3].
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
                each = Sighting(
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
    ) -> dict[int, Sighting]:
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
        """Return what was seen since the last call; those seen longest first."""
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

    def _judge(self, sighting: Sighting) -> None:
        """Find out by odometry whether a thing moves: it does if it goes farther than that errs."""
        begun_s, before, start, variance = sighting.trail[0]
        now_s, now, end, other = sighting.trail[-1]
        apart = end - start
        sighting.shifted = float(np.hypot(*apart))
        if sighting.shifted < MOVED_M:
            sighting.stays |= now_s - begun_s >= STAYS_S and sighting.shifted < STILL_M
            return
        # A wrong heading turns all things around the robot.
        way = end - now[:2]
        aside = np.array([-way[1], way[0]])
        gone, turned = (now - before)[3:].tolist()
        heading = self._error.turn**2 * turned + self._error.drift**2 * gone
        spread = (variance + other + WANDER_M**2 + self._error.way**2 * gone) * np.eye(2)
        spread = spread + heading * np.outer(aside, aside)
        sighting.moves |= bool(apart @ np.linalg.inv(spread) @ apart > APART)


def fit(apart: Floats, spread: Floats) -> tuple[Floats, Floats]:
    """Return squared Mahalanobis distances and log-densities, [n], of ways [n, 2]."""
    (xx, xy), (_, yy) = np.moveaxis(spread, (-2, -1), (0, 1))
    x, y = apart.T
    determinant = xx * yy - xy * xy
    distance = (yy * x * x - 2.0 * xy * x * y + xx * y * y) / determinant
    return distance, -0.5 * (distance + np.log(determinant)) - LOG_2PI


def same(known: Floats, labels: Floats) -> Floats:
    """
    Return by how much likelier labels are those of one thing than of any two, as log-ratio.

    :param known: log-evidence, [n, labels]; `labels` likewise, [labels] or [m, labels].
    :returns: [n] or [n, m].
    """
    return np.asarray(np.log(np.maximum(_shares(known) @ _shares(labels).T * known.shape[1], 1e-4)))


def _shares(labels: Floats) -> Floats:
    shares = np.exp(labels - labels.max(axis=-1, keepdims=True))
    return np.asarray(shares / shares.sum(axis=-1, keepdims=True))


def blended(known: Floats, news: Floats, share: float) -> Floats:
    """Return the mean of measures, with a share of the news; 0 stands for what is not known."""
    mean = known + share * (news - known)
    return np.where(news == 0.0, known, np.where(known == 0.0, news, mean))


def _mean(known: Floats, scores: Floats, count: int) -> Floats:
    """Return the mean of `count` scores, from that of the earlier ones and the newest."""
    known = padded(known, len(scores))
    return known + (scores - known) / count


def padded(scores: Floats, width: int) -> Floats:
    """Return scores with 0 for new labels."""
    return scores if len(scores) == width else np.pad(scores, (0, width - len(scores)))


def bounded(labels: Floats) -> Floats:
    """Return log-evidence that leaves each label a chance."""
    return np.asarray(np.maximum(labels - labels.max(axis=-1, keepdims=True), LABEL_MIN))


def widened(labels: Floats, width: int) -> Floats:
    """Return log-evidence with new labels: so far each of them was one of the others."""
    missing = width - labels.shape[-1]
    if not missing:
        return labels
    return np.concatenate((labels, np.repeat(labels[..., :1], missing, axis=-1)), axis=-1)
