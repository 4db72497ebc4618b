"""
How the frames of two robots lie to each other, by the objects that both have seen.

Frames stand upright, so two objects fix a transform. Each two pairs of objects that may be the same
and are equally far apart in both frames give one (pairwise consistency, as in Mangelson, Dominic,
Eustice and Vasudevan, "Pairwise consistent measurement set maximization for robust multi-robot map
merging", 2018), and the one counts that explains the objects best.

Two places can look alike. So a transform is only believed if the objects that it brings together
are much more than chance would, among all transforms that there could be (a Bayes factor, by
Laplace's approximation), and more than under any other transform. How far each robot may be off
about an object counts: a pair that has to fit exactly says more than one that may be a metre off.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
import math

import numpy as np
from numpy.typing import NDArray

from swarm_consensus.perception.assignment import assign

Floats = NDArray[np.float64]
Integers = NDArray[np.int64]
Flags = NDArray[np.bool_]

# The surest objects are enough to find a transform, and its cost grows with the fourth power.
OBJECTS_MAX, CANDIDATES_MAX = 20, 3_000
ROUNDS = 5
# Squared distance in which two places of one object fall 999 times in 1,000 (chi-square, 2 axes).
GATE = 13.82
# Transforms that bring an object to places no farther apart than so many deviations are one.
SAME = 4.0
LOG_2PI = math.log(2.0 * math.pi)


@dataclass(frozen=True, slots=True)
class AlignmentSettings:
    """
    When a transform is believed.

    :param error: of all places beside what robots say of them: standard deviation along an axis, m.
    :param evidence_min: for a transform against chance, as log-ratio.
    :param lead_min: for it against any other one.
    :param matches_min: objects that have to come together.
    :param common: share of the objects in a place known to both robots that both have seen.
    :param apart_min: two objects that are nearer to each other say too little of the heading, in m.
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
    Objects in the frame of one robot, the surest first.

    :param places: [objects, 2], in m.
    :param beliefs: probability of each label, [objects, labels], the same labels for both robots.
    :param deviations: how far each may be off: standard deviation along an axis, [objects], in m.
    """

    places: Floats
    beliefs: Floats
    deviations: Floats

    def __len__(self) -> int:
        return len(self.places)

    def first(self, count: int) -> Landmarks:
        """Return the surest of them."""
        return self.take(slice(count))

    def take(self, which: Integers | slice) -> Landmarks:
        """Return some of them."""
        return Landmarks(self.places[which], self.beliefs[which], self.deviations[which])


def deviations(covariances: Floats) -> Floats:
    """Return how far places may be off along a level axis, [n], from [n, 2 or 3, 2 or 3]."""
    return np.asarray(np.sqrt(np.trace(covariances[:, :2, :2], axis1=1, axis2=2) / 2.0))


@dataclass(frozen=True, slots=True)
class Alignment:
    """
    Where one frame is in another.

    :param heading: of the one in the other, in rad.
    :param shift: of its origin, [2].
    :param matches: pairs of objects that are the same.
    :param deviation: standard deviation of the shift at the middle of these, in m.
    :param turn_deviation: of the heading.
    """

    heading: float
    shift: Floats
    matches: tuple[tuple[int, int], ...]
    deviation: float
    turn_deviation: float

    @property
    def rotation(self) -> Floats:
        """Return the matrix that turns directions of the one frame into the other."""
        cosine, sine = math.cos(self.heading), math.sin(self.heading)
        return np.array([[cosine, -sine], [sine, cosine]])

    def after(self, first: Alignment) -> Alignment:
        """Return one transform that does `first`, then this one."""
        return Alignment(
            self.heading + first.heading,
            self.apply(first.shift[None])[0],
            first.matches,
            math.hypot(self.deviation, first.deviation),
            math.hypot(self.turn_deviation, first.turn_deviation),
        )

    def inverse(self) -> Alignment:
        """Return the way back."""
        return Alignment(
            -self.heading,
            -self.shift @ self.rotation,
            tuple((other, one) for one, other in self.matches),
            self.deviation,
            self.turn_deviation,
        )

    def apply(self, places: Floats) -> Floats:
        """Return places [n, 2] of the one frame in the other."""
        return np.asarray(places @ self.rotation.T + self.shift)


@dataclass(frozen=True, slots=True)
class _Pairs:
    """
    Places that may be the same in the frames of two robots.

    :param rows: number of the object of the one robot, [pairs]; `columns` of the other one.
    :param mine: places in the frame of the one robot, [pairs, 2]; `theirs` in that of the other.
    :param variances: of the way between them, along an axis.
    :param worth: log-ratio of one thing in just one place to two by chance.
    """

    rows: Integers
    columns: Integers
    mine: Floats
    theirs: Floats
    variances: Floats
    worth: Floats

    def worths(self, moved: Floats) -> Floats:
        """Return the log-ratio of pairs with `mine` in these places, [..., pairs]; not below 0."""
        distances = ((moved - self.theirs) ** 2).sum(axis=-1) / self.variances
        worths = np.maximum(self.worth - distances / 2.0, 0.0)
        return np.asarray(np.where(distances <= GATE, worths, 0.0))

    def totals(self, worths: Floats) -> Floats:
        """Return the most that pairs [..., pairs] are worth if each thing has one partner."""
        found = []
        for numbers in (self.rows, self.columns):
            order = np.argsort(numbers, kind='stable')
            begins = np.flatnonzero(np.diff(numbers[order], prepend=-1))
            found.append(np.maximum.reduceat(worths[..., order], begins, axis=-1).sum(axis=-1))
        return np.asarray(np.minimum(*found))


def _pairs(settings: AlignmentSettings, one: Landmarks, other: Landmarks) -> _Pairs:
    """Return all pairs that say anything."""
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
    """Return the size of the surroundings of some places, in m2."""
    width, depth = (np.ptp(places, axis=0) + 2.0 * around).tolist()
    return float(width * depth)


def align(settings: AlignmentSettings, one: Landmarks, other: Landmarks) -> Alignment | None:
    """Return where the frame of `one` is in that of `other`; None: that is not clear."""
    if min(len(one), len(other)) < settings.matches_min:
        return None
    pairs = _pairs(settings, one.first(OBJECTS_MAX), other.first(OBJECTS_MAX))
    headings, shifts = _candidates(settings, pairs)
    if not len(headings):
        return None
    rotations = np.stack(
        (np.cos(headings), -np.sin(headings), np.sin(headings), np.cos(headings)), axis=-1
    ).reshape(-1, 2, 2)
    moved = np.einsum('hij,nj->hni', rotations, pairs.mine) + shifts[:, None]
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
    """Return a known transform as it is by now; None: the objects do not bear it out any more."""
    if not len(one) or not len(other):
        return None
    pairs = _pairs(settings, one, other)
    found = _refined(settings, pairs, before.heading, before.shift)
    if found is None or _evidence(settings, one, other, pairs, found) < 0.0:
        return None
    return found


def _candidates(settings: AlignmentSettings, pairs: _Pairs) -> tuple[Floats, Floats]:
    """Return the transforms by which two pairs of places come together: headings and shifts."""
    ways = pairs.mine[:, None] - pairs.mine
    their_ways = pairs.theirs[:, None] - pairs.theirs
    far, their_far = np.linalg.norm(ways, axis=2), np.linalg.norm(their_ways, axis=2)
    spread = pairs.variances[:, None] + pairs.variances
    fits = (far - their_far) ** 2 <= GATE * spread
    fits &= np.minimum(far, their_far) >= settings.apart_min
    start, end = np.nonzero(np.triu(fits))
    if len(start) > CANDIDATES_MAX:
        # The heading is clearest between places that are far apart and well known.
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
    """Return the transform that fits best to all places that it brings together."""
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
    Return the transform with the least square distances (Umeyama, 1991, in the plane).

    :param mine: at least two places, [places, 2], which are `theirs` in the other frame.
    :param variances: of the ways between them; None: all are the same and not known.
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
    # Each pair gives two numbers, the transform takes three.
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
    """Return by how much likelier the places are with a transform than by chance, as log-ratio."""
    rows, columns = np.array(found.matches, np.int64).T
    moved = found.apply(one.places)
    chosen = np.isin(pairs.rows * len(other) + pairs.columns, rows * len(other) + columns)
    worth = float(pairs.worths(found.apply(pairs.mine))[chosen].sum())
    # What has no partner although both robots know its surroundings speaks against it.
    unseen = min(
        int(_inside(np.delete(places, matched, axis=0), others).sum())
        for places, others, matched in (
            (moved, other.places, rows), (other.places, moved, columns)
        )
    )  # fmt: skip
    worth += len(found.matches) * math.log(settings.common) + unseen * math.log1p(-settings.common)
    # Of all transforms that bring the two together somewhere, these are as good as this one.
    widths = np.ptp(one.places, axis=0).max() + np.ptp(other.places, axis=0)
    volume = 2.0 * math.pi * float((widths + settings.apart_min).prod())
    good = (2.0 * math.pi) ** 1.5 * found.deviation**2 * found.turn_deviation
    return worth + math.log(good / volume)


def _inside(places: Floats, others: Floats) -> Flags:
    """Return which places have others on all sides."""
    return np.asarray(((places >= others.min(axis=0)) & (places <= others.max(axis=0))).all(axis=1))
