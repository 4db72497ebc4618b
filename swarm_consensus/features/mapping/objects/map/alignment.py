"""
Estimation of the transform between two robots' frames from shared objects.

Frames are upright, so two objects determine a transform. Any two candidate matches that are equally
far apart in both frames yield one (pairwise consistency, as in Mangelson, Dominic, Eustice and
Vasudevan, "Pairwise consistent measurement set maximization for robust multi-robot map merging",
2018). The transform that best explains the objects wins.

Two areas can look similar. A transform is therefore accepted only if its matches are much more
likely than chance over all possible transforms (a Bayes factor, by Laplace's approximation), and
more likely than under any other transform. Uncertainty matters: a pair that must fit exactly is
stronger evidence than one that may be a metre off.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.perception.assignment import assign

Integers = NDArray[np.int64]
Flags = NDArray[np.bool_]

# The most certain objects suffice to find a transform, and the cost grows with the fourth power of
# their number.
OBJECTS_MAX, CANDIDATES_MAX = 20, 3_000
ROUNDS = 5
# 99.9 % gate on the squared distance between two positions of one object (chi-square, 2 degrees of
# freedom).
GATE = 13.82
# Transforms that map an object to within this many standard deviations count as the same.
SAME = 4.0
LOG_2PI = math.log(2.0 * math.pi)


@dataclass(frozen=True, slots=True)
class AlignmentSettings:
    """
    Thresholds for accepting a transform.

    :param error: per-axis standard deviation added to all reported positions, in m.
    :param evidence_min: minimum log-ratio of a transform against chance.
    :param lead_min: minimum log-ratio against any other transform.
    :param matches_min: minimum number of matched objects.
    :param common: fraction of the objects in a shared area that both robots have seen.
    :param apart_min: minimum distance in m between two objects used to determine the heading.
    """

    error: float = 0.07
    evidence_min: float = 5.0
    lead_min: float = 4.0
    matches_min: int = 4
    common: float = 0.6
    apart_min: float = 1.0


@dataclass(frozen=True, slots=True)
class Landmarks:
    """
    Objects in one robot's frame, most certain first.

    :param places: [objects, 2], in m.
    :param beliefs: probability of each label, [objects, labels], the same labels for both robots.
    :param deviations: per-axis standard deviation of each position in m, [objects].
    """

    places: Floats
    beliefs: Floats
    deviations: Floats

    def __len__(self) -> int:
        return len(self.places)

    def first(self, count: int) -> Landmarks:
        """Return the `count` most certain landmarks."""
        return self.take(slice(count))

    def take(self, which: Integers | slice) -> Landmarks:
        """Return the selected landmarks."""
        return Landmarks(self.places[which], self.beliefs[which], self.deviations[which])


def deviations(covariances: Floats) -> Floats:
    """Return horizontal standard deviations [n] from covariances [n, 2 or 3, 2 or 3]."""
    return np.asarray(np.sqrt(np.trace(covariances[:, :2, :2], axis1=1, axis2=2) / 2.0))


@dataclass(frozen=True, slots=True)
class Alignment:
    """
    Planar transform from a source frame to a target frame.

    :param heading: heading of the source frame in the target frame, in rad.
    :param shift: position of the source origin in the target frame, [2].
    :param matches: index pairs of matched objects.
    :param deviation: standard deviation of the shift at the centre of the matches, in m.
    :param turn_deviation: standard deviation of the heading.
    """

    heading: float
    shift: Floats
    matches: tuple[tuple[int, int], ...]
    deviation: float
    turn_deviation: float

    @property
    def rotation(self) -> Floats:
        """Return the rotation matrix from the source frame to the target frame."""
        cosine, sine = math.cos(self.heading), math.sin(self.heading)
        return np.array([[cosine, -sine], [sine, cosine]])

    def after(self, first: Alignment) -> Alignment:
        """Return the transform that applies `first`, then this one."""
        return Alignment(
            self.heading + first.heading,
            self.apply(first.shift[None])[0],
            first.matches,
            math.hypot(self.deviation, first.deviation),
            math.hypot(self.turn_deviation, first.turn_deviation),
        )

    def inverse(self) -> Alignment:
        """Return the inverse transform."""
        return Alignment(
            -self.heading,
            -self.shift @ self.rotation,
            tuple((other, one) for one, other in self.matches),
            self.deviation,
            self.turn_deviation,
        )

    def apply(self, places: Floats) -> Floats:
        """Transform positions [n, 2] from the source frame to the target frame."""
        return np.asarray(places @ self.rotation.T + self.shift)


@dataclass(frozen=True, slots=True)
class _Pairs:
    """
    Candidate matches between the objects of two robots.

    :param rows: object indices of the first robot, [pairs]; `columns` has those of the second.
    :param mine: positions in the first robot's frame, [pairs, 2]; `theirs` has those in the
        second's.
    :param variances: per-axis variance of the offset between the two positions.
    :param worth: log-ratio of one object versus a chance coincidence, for an exact fit.
    """

    rows: Integers
    columns: Integers
    mine: Floats
    theirs: Floats
    variances: Floats
    worth: Floats

    def worths(self, moved: Floats) -> Floats:
        """Return the pairs' log-ratios [..., pairs] with `mine` at `moved`, at least 0."""
        apart = moved - self.theirs
        # This is much faster than a sum over an axis of length 2.
        distances = (apart[..., 0] ** 2 + apart[..., 1] ** 2) / self.variances
        worths = np.maximum(self.worth - distances / 2.0, 0.0)
        return np.asarray(np.where(distances <= GATE, worths, 0.0))

    def totals(self, worths: Floats) -> Floats:
        """Return an upper bound on the total of `worths` [..., pairs] if matched one-to-one."""
        found = []
        for numbers in (self.rows, self.columns):
            order = np.argsort(numbers, kind='stable')
            begins = np.flatnonzero(np.diff(numbers[order], prepend=-1))
            found.append(np.maximum.reduceat(worths[..., order], begins, axis=-1).sum(axis=-1))
        return np.asarray(np.minimum(*found))


def _pairs(settings: AlignmentSettings, one: Landmarks, other: Landmarks) -> _Pairs:
    """Return all candidate matches with a positive log-ratio."""
    variances = one.deviations[:, None] ** 2 + other.deviations**2 + 2.0 * settings.error**2
    same = one.beliefs @ other.beliefs.T * one.beliefs.shape[1]
    density = max(len(each) / _area(each.places, settings.apart_min) for each in (one, other))
    chance = LOG_2PI + math.log(density)
    worth = np.log(np.maximum(same, 1e-6)) - chance - np.log(variances)
    rows, columns = np.nonzero(worth > 0.0)
    return _Pairs(
        rows, columns, one.places[rows], other.places[columns], variances[rows, columns],
        worth[rows, columns],
    )  # fmt: skip


def _area(places: Floats, around: float) -> float:
    """Return the area of the padded bounding box of some positions, in m2."""
    width, depth = (np.ptp(places, axis=0) + 2.0 * around).tolist()
    return float(width * depth)


def align(settings: AlignmentSettings, one: Landmarks, other: Landmarks) -> Alignment | None:
    """Return the transform from `one` to `other`, or None if it is uncertain."""
    if min(len(one), len(other)) < settings.matches_min:
        return None
    pairs = _pairs(settings, one.first(OBJECTS_MAX), other.first(OBJECTS_MAX))
    headings, shifts = _candidates(settings, pairs)
    if not len(headings):
        return None
    rotations = np.stack(
        (np.cos(headings), -np.sin(headings), np.sin(headings), np.cos(headings)), axis=-1
    ).reshape(-1, 2, 2)
    moved = pairs.mine @ rotations.swapaxes(1, 2) + shifts[:, None]
    totals = pairs.totals(pairs.worths(moved))
    best = int(totals.argmax())
    whole = _pairs(settings, one, other)
    found = _refined(settings, whole, float(headings[best]), shifts[best])
    if found is None or _evidence(settings, one, other, whole, found) < settings.evidence_min:
        return None
    reach = SAME * np.sqrt(pairs.variances)
    apart = np.linalg.norm(moved - found.apply(pairs.mine), axis=2)
    elsewhere = (apart > reach).mean(axis=1) > 0.5
    lead = float(totals[best]) - float(totals[elsewhere].max(initial=0.0))
    return found if lead >= settings.lead_min else None


def followed(
    settings: AlignmentSettings, one: Landmarks, other: Landmarks, before: Alignment
) -> Alignment | None:
    """Refit a known transform; return None if the objects no longer support it."""
    if not len(one) or not len(other):
        return None
    pairs = _pairs(settings, one, other)
    found = _refined(settings, pairs, before.heading, before.shift)
    if found is None or _evidence(settings, one, other, pairs, found) < 0.0:
        return None
    return found


def _candidates(settings: AlignmentSettings, pairs: _Pairs) -> tuple[Floats, Floats]:
    """Return the headings and shifts of the transforms that align two candidate matches."""
    ways = pairs.mine[:, None] - pairs.mine
    their_ways = pairs.theirs[:, None] - pairs.theirs
    far, their_far = np.linalg.norm(ways, axis=2), np.linalg.norm(their_ways, axis=2)
    spread = pairs.variances[:, None] + pairs.variances
    fits = (far - their_far) ** 2 <= GATE * spread
    fits &= np.minimum(far, their_far) >= settings.apart_min
    start, end = np.nonzero(np.triu(fits))
    if len(start) > CANDIDATES_MAX:
        # Distant, well-localized objects determine the heading best.
        blur = spread[start, end] / far[start, end] ** 2
        chosen = np.argsort(blur, kind='stable')[:CANDIDATES_MAX]
        start, end = start[chosen], end[chosen]
    way, their_way = ways[start, end], their_ways[start, end]
    headings = np.arctan2(their_way[:, 1], their_way[:, 0]) - np.arctan2(way[:, 1], way[:, 0])
    middle = (pairs.mine[start] + pairs.mine[end]) / 2.0
    their_middle = (pairs.theirs[start] + pairs.theirs[end]) / 2.0
    cosine, sine = np.cos(headings), np.sin(headings)
    turned = np.stack(
        (cosine * middle[:, 0] - sine * middle[:, 1], sine * middle[:, 0] + cosine * middle[:, 1]),
        axis=-1,
    )
    return headings, their_middle - turned


def _refined(
    settings: AlignmentSettings, pairs: _Pairs, heading: float, shift: Floats
) -> Alignment | None:
    """Refine a transform by iteratively fitting it to all its matches."""
    found = Alignment(heading, shift, (), math.inf, math.inf)
    before: list[int] = []
    for _ in range(ROUNDS):
        worths = pairs.worths(found.apply(pairs.mine))
        chosen = assign(
            list(zip(pairs.rows.tolist(), pairs.columns.tolist(), worths.tolist(), strict=True))
        )
        if len(chosen) < settings.matches_min:
            return None
        found = fitted(pairs.mine[chosen], pairs.theirs[chosen], pairs.variances[chosen])
        if chosen == before:
            break
        before = chosen
    matches = zip(pairs.rows[before].tolist(), pairs.columns[before].tolist(), strict=True)
    return replace(found, matches=tuple(matches))


def fitted(mine: Floats, theirs: Floats, variances: Floats | None = None) -> Alignment:
    """
    Return the planar least-squares transform (Umeyama, 1991).

    :param mine: at least two positions, [places, 2], matching `theirs` in the other frame.
    :param variances: variances of the residuals; None if they are equal and unknown.
    """
    weights = np.ones(len(mine)) if variances is None else 1.0 / variances
    total = float(weights.sum())
    middle, their_middle = weights @ mine / total, weights @ theirs / total
    x, y = (mine - middle).T
    their_x, their_y = (theirs - their_middle).T
    heading = math.atan2(
        float(weights @ (x * their_y - y * their_x)), float(weights @ (x * their_x + y * their_y))
    )
    found = Alignment(heading, np.zeros(2), (), 0.0, 0.0)
    shift = their_middle - found.rotation @ middle
    apart = theirs - (mine @ found.rotation.T + shift)
    # Each pair gives two equations, and the transform has three parameters.
    variance = float(weights @ (apart**2).sum(axis=1)) / max(2 * len(mine) - 3, 1)
    if variances is not None:
        variance = max(variance, 1.0)
    size = float(weights @ (x**2 + y**2))
    return Alignment(
        heading, shift, (), math.sqrt(variance / total), math.sqrt(variance / max(size, 1e-9))
    )


def _evidence(
    settings: AlignmentSettings, one: Landmarks, other: Landmarks, pairs: _Pairs, found: Alignment
) -> float:
    """Return the log-likelihood ratio of a transform against chance."""
    rows, columns = np.array(found.matches, np.int64).T
    moved = found.apply(one.places)
    chosen = np.isin(pairs.rows * len(other) + pairs.columns, rows * len(other) + columns)
    worth = float(pairs.worths(found.apply(pairs.mine))[chosen].sum())
    # Unmatched objects in an area that both robots know count against the transform.
    unseen = min(
        int(_inside(np.delete(places, matched, axis=0), others).sum())
        for places, others, matched in (
            (moved, other.places, rows), (other.places, moved, columns)
        )
    )  # fmt: skip
    worth += len(found.matches) * math.log(settings.common) + unseen * math.log1p(-settings.common)
    # Weigh the volume of equally good transforms against that of all that make the maps overlap.
    widths = np.ptp(one.places, axis=0).max() + np.ptp(other.places, axis=0)
    volume = 2.0 * math.pi * float((widths + settings.apart_min).prod())
    good = (2.0 * math.pi) ** 1.5 * found.deviation**2 * found.turn_deviation
    return worth + math.log(good / volume)


def _inside(places: Floats, others: Floats) -> Flags:
    """Return which positions lie within the bounding box of `others`."""
    return np.asarray(((places >= others.min(axis=0)) & (places <= others.max(axis=0))).all(axis=1))
