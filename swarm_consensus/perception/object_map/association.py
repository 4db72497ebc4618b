"""
Which tracks of all robots are one object.

Of each robot at most one track belongs to an object. The best partition of the tracks is sought by
one optimal assignment after another: the tracks of one robot to the objects that those of the
others make, robot by robot, until nothing changes (iterated two-dimensional assignment, as in Deb,
Yeddanapudi, Pattipati and Bar-Shalom, "A generalized S-D assignment algorithm for
multisensor-multitarget state estimation", 1997). Tracks that are not near each other have nothing
to do with each other, so each neighbourhood is solved by itself. Where robots take their tracks for
one object already, and no other track is near, there is nothing to solve: so the cost grows with
the tracks, and not with the pairs of them.

Two tracks are worth joining where one object explains their places and labels better than two do.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
import math

import numpy as np

from swarm_consensus.perception.assignment import assign
from swarm_consensus.perception.gaussians import GATE, distance_and_density, inverse
from swarm_consensus.perception.object_map.estimates import Estimates, Flags, Floats, Integers

ROUNDS_MAX = 8


@dataclass(frozen=True, slots=True)
class AssociationSettings:
    """
    What is known of the robots and their surroundings.

    :param robot_error: standard deviation of what is common to all places of one robot near
        by, along each axis: its own pose, its camera, in m.
    :param density: objects of any label per cubic metre, where there are some.
    :param label_error: how often a robot is sure of a wrong label.
    :param new_density: objects per cubic metre that come into view and were never seen before.
    """

    robot_error: float = 0.05
    density: float = 1.0
    label_error: float = 0.02
    new_density: float = 0.002


@dataclass(frozen=True, slots=True)
class Fused:
    """
    What several robots say together of some objects.

    :param positions: [objects, 3].
    :param covariances: [objects, 3, 3].
    :param beliefs: probabilities of labels, as in `Estimates`.
    """

    positions: Floats
    covariances: Floats
    beliefs: Floats


class _Sums:
    """
    What tracks say together, object by object, as sums to which each track adds its part.

    :ivar members: how many tracks each object has.
    """

    def __init__(self, settings: AssociationSettings, tracks: Estimates, count: int) -> None:
        self._settings = settings
        self.tracks = tracks
        self.spread = tracks.covariances + settings.robot_error**2 * np.eye(3)
        self.likely = softened(settings, tracks.beliefs)
        information = inverse(self.spread)
        pull = np.einsum('nij,nj->ni', information, tracks.positions)
        # A row for each track: its information, the pull of its place, the logs of its labels.
        self._parts = np.concatenate((information.reshape(-1, 9), pull, np.log(self.likely)), 1)
        self._sums = np.zeros((count, self._parts.shape[1]))
        self.members = np.zeros(count, np.int64)

    def add(self, tracks: Integers, objects: Integers, sign: int = 1) -> None:
        """Put tracks to objects; with sign -1: take them away."""
        self._sums += sign * totals(self._parts[tracks], objects, len(self._sums))
        self.members += sign * np.bincount(objects, minlength=len(self.members))

    def fused(self, objects: Integers, without: Integers | None = None) -> Fused:
        """
        Return what some objects are, each with a track.

        :param without: a track of each object that is left out; then it has another one.
        """
        sums = self._sums[objects]
        if without is not None:
            sums -= self._parts[without]
        covariances = inverse(sums[:, :9].reshape(-1, 3, 3))
        logs = sums[:, 12:]
        beliefs = np.exp(logs - logs.max(axis=1, keepdims=True))
        return Fused(
            np.einsum('nij,nj->ni', covariances, sums[:, 9:12]),
            covariances,
            np.asarray(beliefs / beliefs.sum(axis=1, keepdims=True)),
        )

    def worths(self, tracks: Integers, objects: Integers, belong: bool = False) -> Floats:
        """
        Return by how much one object explains each track and its object better than two do.

        :param belong: the tracks belong to these objects, which are to be judged without them.
        """
        found = self.fused(objects, tracks if belong else None)
        distance, density = distance_and_density(
            self.tracks.positions[tracks] - found.positions, self.spread[tracks] + found.covariances
        )
        same = (self.likely[tracks] * found.beliefs).sum(axis=1) * self.likely.shape[1]
        worth = density + np.log(same) - math.log(self._settings.density)
        return np.where(distance <= GATE, worth, -math.inf)


def totals(rows: Floats, groups: Integers, count: int) -> Floats:
    """Return the sum of the rows of each group: [count, columns]. Faster than `np.add.at`."""
    width = rows.shape[1]
    cells = (groups[:, None] * width + np.arange(width)).ravel()
    sums = np.bincount(cells, rows.ravel(), count * width)
    return np.asarray(sums, np.float64).reshape(count, width)


def fused(settings: AssociationSettings, tracks: Estimates, groups: Integers, count: int) -> Fused:
    """
    Return what tracks say together, each once.

    :param groups: object of each track.
    :param count: of objects, each with a track.
    """
    sums = _Sums(settings, tracks, count)
    sums.add(np.arange(len(tracks)), groups)
    return sums.fused(np.arange(count))


def places_by_others(
    settings: AssociationSettings, tracks: Estimates, which: Integers, groups: Integers
) -> Floats:
    """Return for some tracks where the others of their object have it, [which, 3]."""
    sums = _Sums(settings, tracks, int(groups.max()) + 1)
    sums.add(np.arange(len(tracks)), groups)
    return sums.fused(groups[which], which).positions


def returns(settings: AssociationSettings, tracks: Estimates) -> Floats:
    """Return by how much each further track explains the first better than a new object does."""
    others = np.arange(1, len(tracks))
    sums = _Sums(replace(settings, density=settings.new_density), tracks, len(tracks))
    sums.add(others, others)
    return sums.worths(np.zeros_like(others), others)


def softened(settings: AssociationSettings, beliefs: Floats) -> Floats:
    """Return probabilities of labels that leave each a chance: a robot may be sure and wrong."""
    error = settings.label_error
    return np.asarray((1.0 - error) * beliefs + error / beliefs.shape[1])


def associate(settings: AssociationSettings, tracks: Estimates) -> Integers:
    """Return the object of each track: numbers from 0 on, in the order of their first tracks."""
    groups, disputed = _claimed(settings, tracks)
    if disputed.all():
        return _partition(settings, tracks)
    if disputed.any():
        groups[disputed] = len(tracks) + _partition(settings, tracks.take(disputed))
    return _in_order(groups)


def _claimed(settings: AssociationSettings, tracks: Estimates) -> tuple[Integers, Flags]:
    """
    Return which tracks their robots take for one object, and for which that is not clear.

    It is clear where they all fit, each robot has one at most, and none of another object is near.
    """
    count, robots = len(tracks), len(tracks.robots)
    claims = np.array(
        [ids[0] if ids else -1 - place for place, ids in enumerate(tracks.ids)], np.int64
    )
    _, groups = np.unique(claims, return_inverse=True)
    members = np.bincount(groups, minlength=1)
    objects = len(members)
    disputed = np.zeros(objects, np.bool_)
    keys, times = np.unique(groups * robots + tracks.owners, return_counts=True)
    disputed[keys[times > 1] // robots] = True
    shared = np.flatnonzero((members[groups] > 1) & ~disputed[groups])
    if not len(shared):
        return groups, np.ones(count, np.bool_)
    sums = _Sums(settings, tracks, objects)
    sums.add(shared, groups[shared])
    fits = sums.worths(shared, groups[shared], belong=True) > 0.0
    disputed[groups[shared[~fits]]] = True
    # Around each object a ball that holds its tracks, and how far these reach beyond it.
    centres = totals(tracks.positions, groups, objects) / members[:, None]
    radius, reach = np.zeros(objects), np.zeros(objects)
    np.maximum.at(radius, groups, np.linalg.norm(tracks.positions - centres[groups], axis=1))
    np.maximum.at(reach, groups, _reach(settings, tracks))
    first, second = _beside(centres, 2.0 * (radius + reach))
    apart = np.linalg.norm(centres[first] - centres[second], axis=1) - radius[first]
    near = apart <= radius[second] + np.hypot(reach[first], reach[second])
    near &= first != second
    disputed[first[near]] = disputed[second[near]] = True
    return groups, disputed[groups]


def _partition(settings: AssociationSettings, tracks: Estimates) -> Integers:
    """Return the object of each track, whatever their robots take them for."""
    count = len(tracks)
    groups = np.arange(count)
    first, second = _neighbours(settings, tracks)
    if not len(first):
        return groups
    sums = _Sums(settings, tracks, count)
    groups = _clear(sums, groups, first, second)
    open_ = groups[first] < 0
    first, second = first[open_], second[open_]
    if not len(first):
        return _in_order(groups)
    # Of each robot its tracks that have neighbours, and the pairs of these.
    owners = tracks.owners[first]
    bounds = np.flatnonzero(np.diff(owners)) + 1
    robots = [
        (np.unique(mine), mine, others)
        for mine, others in zip(np.split(first, bounds), np.split(second, bounds), strict=True)
    ]
    # Numbers of objects that are not those of settled tracks.
    free = np.ones(count, np.bool_)
    free[groups[groups >= 0]] = False
    for _ in range(ROUNDS_MAX):
        before = _in_order(groups)
        for mine, rows, others in robots:
            placed = mine[groups[mine] >= 0]
            sums.add(placed, groups[placed], -1)
            groups[mine] = -1
            _place(sums, groups, rows, others)
            alone = mine[groups[mine] < 0]
            if len(alone):
                groups[alone] = np.flatnonzero(free & (sums.members == 0))[: len(alone)]
            sums.add(mine, groups[mine])
        if (_in_order(groups) == before).all():
            break
    return _in_order(groups)


def _clear(sums: _Sums, groups: Integers, first: Integers, second: Integers) -> Integers:
    """
    Return the objects of the tracks for which there is no question, and -1 for all others.

    Those are neighbourhoods to which each robot has one track at most, and all of these fit.

    :param groups: a number for each track.
    """
    while True:
        spread = groups.copy()
        np.minimum.at(spread, first, groups[second])
        spread = spread[spread]
        if (spread == groups).all():
            break
        groups = spread
    tracks = np.unique(first)
    owners = sums.tracks.owners[tracks]
    robots = int(owners.max()) + 1
    _, place, times = np.unique(
        groups[tracks] * robots + owners, return_inverse=True, return_counts=True
    )
    bad = np.unique(groups[tracks[times[place] > 1]])
    maybe = tracks[~np.isin(groups[tracks], bad)]
    sums.add(maybe, groups[maybe])
    unfit = np.unique(groups[maybe[sums.worths(maybe, groups[maybe], belong=True) <= 0.0]])
    away = maybe[np.isin(groups[maybe], unfit)]
    sums.add(away, groups[away], -1)
    groups[np.isin(groups, np.concatenate((bad, unfit)))] = -1
    return groups


def _place(sums: _Sums, groups: Integers, rows: Integers, others: Integers) -> None:
    """
    Put tracks of one robot to the objects that their neighbours belong to, if any fits.

    :param rows: a track for each pair of neighbours, and in `others` the neighbour.
    """
    known = groups[others] >= 0
    pairs = np.unique(rows[known] * len(groups) + groups[others[known]])
    if not len(pairs):
        return
    tracks, objects = np.divmod(pairs, len(groups))
    worth = sums.worths(tracks, objects)
    good = worth > 0.0
    tracks, objects, worth = tracks[good], objects[good], worth[good]
    chosen = assign(list(zip(tracks.tolist(), objects.tolist(), worth.tolist(), strict=True)))
    groups[tracks[chosen]] = objects[chosen]


def _in_order(groups: Integers) -> Integers:
    """Return groups numbered by where each occurs first."""
    _, first, place = np.unique(groups, return_index=True, return_inverse=True)
    rank = np.empty(len(first), np.int64)
    rank[np.argsort(first)] = np.arange(len(first))
    return np.asarray(rank[place])


def _neighbours(settings: AssociationSettings, tracks: Estimates) -> tuple[Integers, Integers]:
    """
    Return the pairs of tracks of different robots whose places may be the same.

    Each pair is there both ways; those of one robot stand together, in the order of the robots.
    """
    reach = _reach(settings, tracks)
    # Whoever has the farther reach finds the other one.
    first, second = _beside(tracks.positions, math.sqrt(2.0) * reach)
    apart = tracks.positions[first] - tracks.positions[second]
    near = (apart**2).sum(axis=1) <= reach[first] ** 2 + reach[second] ** 2
    near &= tracks.owners[first] != tracks.owners[second]
    # Each pair once: which is the first one of the two does not matter yet.
    pairs = np.unique(
        np.minimum(first[near], second[near]) * len(tracks) + np.maximum(first[near], second[near])
    )
    first, second = np.divmod(pairs, len(tracks))
    spread = tracks.covariances[first] + tracks.covariances[second]
    spread += 2.0 * settings.robot_error**2 * np.eye(3)
    apart = tracks.positions[first] - tracks.positions[second]
    near = distance_and_density(apart, spread)[0] <= GATE
    first, second = first[near], second[near]
    pairs = np.sort(np.concatenate((first * len(tracks) + second, second * len(tracks) + first)))
    mine, others = np.divmod(pairs, len(tracks))
    return mine, others


def _reach(settings: AssociationSettings, tracks: Estimates) -> Floats:
    """Return the reach of each track: two that are farther apart than both (hypot) are not near."""
    # No eigenvalue of a matrix is larger than its largest row.
    variances = np.abs(tracks.covariances).sum(axis=2).max(axis=1, initial=0.0)
    return np.asarray(np.sqrt(GATE * (variances + settings.robot_error**2)))


def _beside(places: Floats, reach: Floats) -> tuple[Integers, Integers]:
    """Return pairs of places, each with itself, too, where one reaches the other along x."""
    order = np.argsort(places[:, 0], kind='stable')
    along = places[order, 0]
    begin = np.searchsorted(along, along - reach[order], side='left')
    end = np.searchsorted(along, along + reach[order], side='right')
    counts = end - begin
    first = np.repeat(order, counts)
    steps = np.arange(len(first)) - np.repeat(np.cumsum(counts) - counts, counts)
    return first, order[np.repeat(begin, counts) + steps]
