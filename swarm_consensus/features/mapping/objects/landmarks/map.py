"""
One landmark SLAM hypothesis: a filter and per-landmark attributes.

As in tracker.py, the persistence of a landmark is the probability that something keeps causing its
detections. It only limits the probability of existence, which comes from scores and viewpoints
(evidence.py).

A map also holds landmarks that only other robots have seen. They let a robot correct its drift in
unfamiliar areas, where it would otherwise create offset duplicates. A borrowed landmark is not
reported until the robot detects it, and adds no evidence of existence.
"""

from __future__ import annotations

from collections.abc import Sequence
import copy
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.core.base.units import SECOND
from swarm_consensus.features.mapping.objects.landmarks.filter import (
    LandmarkFilter,
    OdometryError,
    rotation,
)
from swarm_consensus.features.mapping.objects.landmarks.sightings import (
    APART,
    Glimpse,
    blended,
    bounded,
    fit,
    padded,
    same,
    widened,
)
from swarm_consensus.features.mapping.objects.map.alignment import (
    Flags,
    Landmarks,
    deviations,
    fitted,
)
from swarm_consensus.features.mapping.objects.perception import evidence
from swarm_consensus.features.mapping.objects.perception.assignment import assign
from swarm_consensus.features.mapping.objects.perception.tracker import Tracks

# Persistence log-odds: initial value, increment per glimpse, and maximum.
ODDS_FIRST, ODDS_SEEN, ODDS_MAX = 2.0, 0.7, 6.0
# Time, distance and rotation after which a new glimpse is independent of the previous one.
FADE = np.array([10.0, 0.3, 0.3])
NEWS_MIN = 0.05
# Minimum reported position uncertainty of a landmark, in m.
FLOOR_M = 0.03
# The weight of each glimpse in the mean size of a landmark.
SOLID = 0.2
# Extra deviation between two landmarks of one object, beyond the filter's estimate, in m.
JOINED_M = 0.1
# Two landmarks detected together this many times are distinct objects.
TOGETHER_MIN = 2
# Maximum distance in m for matching a team landmark to a local one with a compatible label.
PARTNER_M = 0.5
# Minimum matches needed to anchor the team's map, and maximum number of borrowed landmarks.
ANCHORS_MIN, BORROWED_MAX = 3, 20
# Error added to the team's estimate for a borrowed position, in m. It is large enough that the
# robot's own detections soon outweigh it.
BORROWED_M = 0.15
# A detection rate covers about this many independent views.
VIEWS_KEPT = 20.0
# The arrays of a map that have one row for each landmark.
ROWS = (
    *('labels', 'odds', 'first_s', 'seen_s', 'looked', 'solids', 'borrowed'),
    *('views', 'hits', 'reach_m'),
)


class LandmarkMap:
    """
    One hypothesis that explains all observations.

    :ivar numbers: landmark numbers, taken from their first sightings if those numbers are free.
    :ivar labels: log-evidence, for association only.
    :ivar odds: log-odds of the persistence.
    :ivar looked: time, distance travelled and total rotation when each landmark was last checked.
    :ivar borrowed: whether each landmark has been seen only by other robots.
    :ivar views: recent independent views in which each landmark was detectable.
    :ivar hits: those of the views in which it was detected.
    :ivar reach_m: the greatest distance from which each landmark was detected.
    :ivar taken_for: landmark number by sighting number.
    :ivar weight: log-likelihood relative to the other hypotheses.
    """

    def __init__(self, error: OdometryError) -> None:
        self.filter = LandmarkFilter(error)
        self.numbers: list[int] = []
        self.labels = np.zeros((0, 1))
        self.odds = np.zeros(0)
        self.first_s = np.zeros(0)
        self.seen_s = np.zeros(0)
        self.looked = np.zeros((0, 3))
        self.solids = np.zeros((0, 3))
        self.borrowed = np.zeros(0, np.bool_)
        self.views = np.zeros(0)
        self.hits = np.zeros(0)
        self.reach_m = np.zeros(0)
        self.taken_for: dict[int, int] = {}
        self.weight = 0.0
        self._viewpoints = evidence.Viewpoints()
        # Number of times each pair of landmarks was detected together.
        self._together = np.zeros((0, 0), np.int64)

    def copy(self) -> LandmarkMap:
        """Return an independent copy."""
        twin = copy.copy(self)
        twin.filter, twin._viewpoints = self.filter.copy(), copy.deepcopy(self._viewpoints)
        twin.numbers, twin.taken_for = self.numbers.copy(), self.taken_for.copy()
        twin._together = self._together.copy()
        for name in ROWS:
            setattr(twin, name, getattr(self, name).copy())
        return twin

    def widen(self, width: int) -> None:
        """Add columns for new labels, up to this number."""
        self.labels = widened(self.labels, width)
        self._viewpoints.widen(width)

    def begin(self, glimpse: Glimpse, now: Floats, number: int) -> None:
        """Create a landmark with the given number from a glimpse."""
        self.filter.begin(glimpse.place, glimpse.covariance)
        self._append([number], glimpse.sighting.labels[None], now)
        self.taken_for[glimpse.sighting.number] = number
        self._adopt(len(self.numbers) - 1, glimpse, now)

    def borrow(self, team: Landmarks, numbers: Sequence[int], now: Floats) -> None:
        """
        Replace the borrowed landmarks.

        :param team: team landmarks, roughly in this map's frame, with the columns of `labels`.
        :param numbers: an unused number for each team landmark.
        """
        self.drop(np.flatnonzero(self.borrowed))
        places, labels = self.filter.places, bounded(np.log(team.beliefs))
        apart = np.linalg.norm(team.places[:, None] - places, axis=2)
        fits = (same(labels, self.labels) > 0.0) & (apart < PARTNER_M)
        pairs = [(row, own, PARTNER_M - apart[row, own]) for row, own in np.argwhere(fits).tolist()]
        partners = [pairs[each][:2] for each in assign(pairs)]
        if not ANCHORS_MIN <= len(partners) < len(team):
            return
        theirs, anchors = np.array(partners).T
        variances = team.deviations**2 + BORROWED_M**2
        both = variances[theirs] + deviations(self.filter.covariances[anchors]) ** 2
        moved = fitted(team.places[theirs], places[anchors], both).apply(team.places)
        nearest = np.argsort(np.linalg.norm(moved - self.filter.pose[:2], axis=1), kind='stable')
        new = nearest[~np.isin(nearest, theirs)][:BORROWED_MAX]
        self.filter.attach(moved[new], variances[new], anchors, 1.0 / both)
        self._append([numbers[row] for row in new.tolist()], labels[new], now)

    def _append(self, numbers: list[int], labels: Floats, now: Floats) -> None:
        """Add rows for landmarks that this robot has not detected yet."""
        count = len(numbers)
        self.numbers += numbers
        self.labels = np.concatenate((self.labels, labels))
        self.odds = np.append(self.odds, np.full(count, ODDS_FIRST))
        self.first_s = np.append(self.first_s, np.full(count, now[0]))
        self.seen_s = np.append(self.seen_s, np.full(count, now[0]))
        self.looked = np.concatenate((self.looked, np.tile(now, (count, 1))))
        self.solids = np.concatenate((self.solids, np.zeros((count, 3))))
        self.borrowed = np.append(self.borrowed, np.ones(count, np.bool_))
        self.views = np.append(self.views, np.zeros(count))
        self.hits = np.append(self.hits, np.zeros(count))
        self.reach_m = np.append(self.reach_m, np.zeros(count))
        self._viewpoints.append(np.zeros((count, 3)), np.zeros(labels.shape))
        self._together = np.pad(self._together, (0, count))

    def _adopt(self, row: int, glimpse: Glimpse, now: Floats) -> None:
        """Note the first detection of a landmark by this robot."""
        self.borrowed[row], self.solids[row] = False, glimpse.sighting.solid
        self.first_s[row] = self.seen_s[row] = now[0]
        scores = padded(glimpse.sighting.scores, self.labels.shape[1])
        self._viewpoints.add(np.array([row]), self._offsets([glimpse]), scores[None])

    def correct(self, row: int, glimpse: Glimpse, now: Floats, rounds: int = 1) -> None:
        """Update a landmark with a glimpse; `rounds` is passed to the filter."""
        share = float(news(self.looked[row], now))
        if self.borrowed[row]:
            share = 1.0
            self._adopt(row, glimpse, now)
        sighting = glimpse.sighting
        # An object that may be moving slowly must not correct the pose.
        alone = self.numbers[row] == sighting.number and not sighting.stays
        covariance = glimpse.covariance / share
        self.filter.correct(row, glimpse.place, covariance, alone=alone, rounds=rounds)
        self.labels[row] = bounded(self.labels[row] + share * glimpse.labels)
        self.odds[row] = min(self.odds[row] + share * ODDS_SEEN, ODDS_MAX)
        self.seen_s[row], self.looked[row] = now[0], now
        self.solids[row] = blended(self.solids[row], sighting.solid, SOLID)

    def score(self, glimpses: Sequence[Glimpse]) -> None:
        """Add the scores of simultaneous glimpses to their landmarks."""
        seen = {
            self.numbers.index(self.taken_for[each.sighting.number]): each
            for each in glimpses
            if each.sighting.number in self.taken_for
        }
        if seen:
            scores = np.array([padded(each.scores, self.labels.shape[1]) for each in seen.values()])
            rows = np.array(list(seen))
            self._viewpoints.add(rows, self._offsets(list(seen.values())), scores)
            self._together[rows[:, None], rows] += 1

    def count_view(self, in_view: Flags, detected: Flags, far_m: Floats, share: float) -> None:
        """
        Update the detection rates with one moment.

        :param far_m: distance of each landmark from the robot.
        :param share: fraction of the moment that is new information.
        """
        self.reach_m = np.where(detected, np.maximum(self.reach_m, far_m), self.reach_m)
        # A landmark should also be detectable from as far as the others with its label.
        labels = self.labels.argmax(axis=1)
        counts = np.maximum(np.bincount(labels, ~self.borrowed), 1.0)
        usual_m = (np.bincount(labels, self.reach_m) / counts)[labels]
        detectable = in_view & ~self.borrowed & (far_m <= np.maximum(self.reach_m, usual_m))
        weights = share * (detected | detectable)
        kept = 1.0 - weights / VIEWS_KEPT
        self.views = kept * self.views + weights
        self.hits = kept * self.hits + weights * detected

    @property
    def distinct(self) -> Flags:
        """Return which landmarks were repeatedly detected together, [landmarks, landmarks]."""
        return (self._together >= TOGETHER_MIN) & ~np.eye(len(self.numbers), dtype=np.bool_)

    def part(self, rows: NDArray[np.intp]) -> Landmarks:
        """Return some landmarks, without the position error that they have in common."""
        part = self.filter.copy()
        part.keep(rows)
        beliefs = evidence.label_shares(np.exp(self.labels[rows]))
        spread = deviations(part.covariances + FLOOR_M**2 * np.eye(2))
        return Landmarks(part.places, beliefs, spread)

    def _offsets(self, glimpses: Sequence[Glimpse]) -> Floats:
        """Return the robot's position relative to each observed object, [glimpses, 3]."""
        offsets = np.zeros((len(glimpses), 3))
        places = np.array([each.place for each in glimpses])
        offsets[:, :2] = -places @ rotation(float(self.filter.pose[2])).T
        return offsets

    def duplicates(self, density: float) -> Floats:
        """
        Return the log-odds that two landmarks are one object, [landmarks, landmarks].

        :param density: objects per square metre.
        """
        count = len(self.numbers)
        gaps, spread = self.filter.gaps()
        spread = spread + JOINED_M**2 * np.eye(2)
        distance, worths = fit(gaps.reshape(-1, 2), spread.reshape(-1, 2, 2))
        worths = np.where(distance <= APART, worths - math.log(density), -math.inf)
        worths = worths.reshape(count, count) + same(self.labels, self.labels)
        worths[self.distinct] = -math.inf
        np.fill_diagonal(worths, -math.inf)
        return np.asarray(worths)

    def join(self, one: int, other: int) -> None:
        """Merge a duplicate into the landmark `one`."""
        self.filter.join(one, other, JOINED_M)
        self.labels[one] = bounded(self.labels[one] + self.labels[other])
        self.odds[one] = max(self.odds[one], self.odds[other])
        if not self.borrowed[other]:
            self.seen_s[one] = max(self.seen_s[one], self.seen_s[other])
        gone, number = self.numbers[other], self.numbers[one]
        self.taken_for = {
            sighting: number if landmark == gone else landmark
            for sighting, landmark in self.taken_for.items()
        }
        # Both may have been seen from the same viewpoints, so only the stronger evidence counts.
        sources = np.arange(len(self.numbers))
        sources[one] = max(one, other, key=lambda row: self._viewpoints.odds[row].sum())
        self._viewpoints.keep(sources)
        self.drop([other])

    def drop(self, rows: Sequence[int] | NDArray[np.intp]) -> None:
        """Remove the given landmarks."""
        if not len(rows):
            return
        kept = np.delete(np.arange(len(self.numbers)), rows)
        self.filter.keep(kept)
        self._viewpoints.keep(kept)
        self._together = self._together[np.ix_(kept, kept)]
        self.numbers = [self.numbers[row] for row in kept.tolist()]
        for name in ROWS:
            setattr(self, name, getattr(self, name)[kept])
        self.taken_for = {
            sighting: landmark for sighting, landmark in self.taken_for.items()
            if landmark in self.numbers
        }  # fmt: skip

    def tracks(self, stamp_ns: int, names: Sequence[str], density: float) -> Tracks:
        """
        Return the landmarks that this robot has detected.

        :param names: all labels so far.
        :param density: as for `duplicates`.
        """
        order = np.argsort(self.numbers)
        order = order[~self.borrowed[order]]
        count = len(order)
        states = np.zeros((count, 6))
        states[:, :2] = self.filter.places[order]
        states[:, 2] = self.solids[order, 0]
        covariances = np.repeat(FLOOR_M**2 * np.eye(6)[None], count, axis=0)
        spread = self.filter.covariances
        covariances[:, :2, :2] += spread[order]
        # Drift leaves duplicates that are too uncertain to merge. If two landmarks may be one
        # object, the less precise one exists only if they are distinct.
        errors = deviations(spread)
        duplicate = np.where(errors < errors[:, None], self.duplicates(density), -math.inf)
        limit = np.minimum(self.odds, -duplicate.max(axis=1, initial=-math.inf))
        odds = self._viewpoints.odds[order]
        return Tracks(
            np.array(self.numbers, np.int64)[order],
            states,
            covariances,
            self.solids[order][:, (1, 1, 2)],
            np.zeros(count),
            np.minimum(evidence.existence(odds), 1.0 / (1.0 + np.exp(-limit[order]))),
            (self.first_s[order] * SECOND).astype(np.int64),
            np.minimum((self.seen_s[order] * SECOND).astype(np.int64), stamp_ns),
            tuple(names[: odds.shape[1] - 1]),
            np.log(evidence.label_shares(odds)[:, 1:]),
        )


def news(before: Floats, now: Floats) -> Floats:
    """Return the fraction of a glimpse that is new information since the previous one."""
    return np.asarray(np.maximum(1.0 - np.exp(-((now - before) / FADE).sum(axis=-1)), NEWS_MIN))
