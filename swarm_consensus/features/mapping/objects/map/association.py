"""
Association of all robots' tracks into objects.

An object has at most one track per robot. The partition is optimized by repeatedly assigning one
robot's tracks to the objects formed by the other robots' tracks, until nothing changes (iterated
two-dimensional assignment, as in Deb, Yeddanapudi, Pattipati and Bar-Shalom, "A generalized S-D
assignment algorithm for multisensor-multitarget state estimation", 1997). Distant tracks are
independent, so each neighbourhood is solved separately. Tracks that already claim the same object
and have no other track nearby are skipped, so the cost grows with the number of tracks, not of
pairs.

Two tracks are joined if one object explains their positions and labels better than two.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.map.estimates import Estimates, Flags, Integers
from swarm_consensus.features.mapping.objects.perception.assignment import assign
from swarm_consensus.features.mapping.objects.perception.gaussians import (
    GATE,
    distance_and_density,
    inverse,
)

ROUNDS_MAX = 8


@dataclass(frozen=True, slots=True)
class AssociationSettings:
    """
    Settings for track association.

    :param robot_error: per-axis standard deviation of the error shared by one robot's nearby
        positions (pose and camera), in m.
    :param density: objects of any label per cubic metre, in occupied areas.
    :param label_error: probability that a robot is certain of a wrong label.
    :param new_density: previously unseen objects that come into view, per cubic metre.
    """

    robot_error: float = 0.05
    density: float = 1.0
    label_error: float = 0.02
    new_density: float = 0.002


@dataclass(frozen=True, slots=True)
class FusedObjects:
    """
    Object estimates fused from several robots' tracks.

    :param positions: [objects, 3].
    :param covariances: [objects, 3, 3].
    :param beliefs: probabilities of labels, as in `Estimates`.
    """

    positions: Floats
    covariances: Floats
    beliefs: Floats


class _Sums:
    """
    Per-object sums in information form, to which each track contributes.

    :ivar members: how many tracks each object has.
    """

    def __init__(self, settings: AssociationSettings, tracks: Estimates, count: int) -> None:
        self._settings = settings
        self.tracks = tracks
        self.spread = tracks.covariances + settings.robot_error**2 * np.eye(3)
        self.likely = softened(settings, tracks.beliefs)
        information = inverse(self.spread)
        pull = np.einsum('nij,nj->ni', information, tracks.positions)
        # One row per track: information matrix, information vector and label log-probabilities.
        self._parts = np.concatenate((information.reshape(-1, 9), pull, np.log(self.likely)), 1)
        self._sums = np.zeros((count, self._parts.shape[1]))
        self.members = np.zeros(count, np.int64)

    def add(self, tracks: Integers, objects: Integers, sign: int = 1) -> None:
        """Add tracks to objects, or remove them if `sign` is -1."""
        self._sums += sign * totals(self._parts[tracks], objects, len(self._sums))
        self.members += sign * np.bincount(objects, minlength=len(self.members))

    def fused(self, objects: Integers, without: Integers | None = None) -> FusedObjects:
        """
        Return the fused estimates of objects, each of which must have a track.

        :param without: one track per object to exclude; each object must have another one.
        """
        sums = self._sums[objects]
        if without is not None:
            sums -= self._parts[without]
        covariances = inverse(sums[:, :9].reshape(-1, 3, 3))
        logs = sums[:, 12:]
        beliefs = np.exp(logs - logs.max(axis=1, keepdims=True))
        return FusedObjects(
            np.einsum('nij,nj->ni', covariances, sums[:, 9:12]),
            covariances,
            np.asarray(beliefs / beliefs.sum(axis=1, keepdims=True)),
        )

    def worths(self, tracks: Integers, objects: Integers, belong: bool = False) -> Floats:
        """
        Return the log-ratio that each track and its object are one object versus two.

        :param belong: the tracks are already members, so evaluate the objects without them.
        """
        found = self.fused(objects, tracks if belong else None)
        distance, density = distance_and_density(
            self.tracks.positions[tracks] - found.positions, self.spread[tracks] + found.covariances
        )
        same = (self.likely[tracks] * found.beliefs).sum(axis=1) * self.likely.shape[1]
        worth = density + np.log(same) - math.log(self._settings.density)
        gated: Floats = np.where(distance <= GATE, worth, -math.inf)
        return gated


def totals(rows: Floats, groups: Integers, count: int) -> Floats:
    """Return the sum of the rows of each group: [count, columns]. Faster than `np.add.at`."""
    width = rows.shape[1]
    cells = (groups[:, None] * width + np.arange(width)).ravel()
    sums = np.bincount(cells, rows.ravel(), count * width)
    return np.asarray(sums, np.float64).reshape(count, width)


def fused(
    settings: AssociationSettings, tracks: Estimates, groups: Integers, count: int
) -> FusedObjects:
    """
    Fuse tracks into objects, counting each track once.

    :param groups: object index of each track.
    :param count: number of objects; each must have a track.
    """
    sums = _Sums(settings, tracks, count)
    sums.add(np.arange(len(tracks)), groups)
    return sums.fused(np.arange(count))


def places_by_others(
    settings: AssociationSettings, tracks: Estimates, which: Integers, groups: Integers
) -> Floats:
    """Return each selected track's position fused from its object's other tracks, [which, 3]."""
    sums = _Sums(settings, tracks, int(groups.max()) + 1)
    sums.add(np.arange(len(tracks)), groups)
    return sums.fused(groups[which], which).positions


def returns(settings: AssociationSettings, tracks: Estimates) -> Floats:
    """Return the log-ratio that the first track is each other track versus a new object."""
    others = np.arange(1, len(tracks))
    sums = _Sums(replace(settings, density=settings.new_density), tracks, len(tracks))
    sums.add(others, others)
    return sums.worths(np.zeros_like(others), others)


def softened(settings: AssociationSettings, beliefs: Floats) -> Floats:
    """Smooth label probabilities, since a robot may be certain and still wrong."""
    error = settings.label_error
    return np.asarray((1.0 - error) * beliefs + error / beliefs.shape[1])


def associate(settings: AssociationSettings, tracks: Estimates) -> Integers:
    """Return each track's object index, numbered from 0 in order of first appearance."""
    groups, disputed = _claimed(settings, tracks)
    if disputed.all():
        return _partition(settings, tracks)
    if disputed.any():
        groups[disputed] = len(tracks) + _partition(settings, tracks.take(disputed))
    return _in_order(groups)


def _claimed(settings: AssociationSettings, tracks: Estimates) -> tuple[Integers, Flags]:
    """
    Group tracks by their claimed object ID, and flag the disputed ones.

    A group is undisputed if all its tracks fit, each robot has at most one, and no other object's
    track is near.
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
    # Compute a bounding sphere around each object's tracks, and their reach beyond it.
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
    """Return each track's object index, ignoring the claimed IDs."""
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
    # Per robot: its tracks that have neighbours, and their neighbour pairs.
    owners = tracks.owners[first]
    bounds = np.flatnonzero(np.diff(owners)) + 1
    robots = [
        (np.unique(mine), mine, others)
        for mine, others in zip(np.split(first, bounds), np.split(second, bounds), strict=True)
    ]
    # Object numbers that settled tracks do not use.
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
    Return the object index of each unambiguous track, and -1 for all others.

    A neighbourhood is unambiguous if it has at most one track per robot and all of them fit.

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
    Assign one robot's tracks to their neighbours' objects, where they fit.

    :param rows: the track of each neighbour pair; `others` holds the neighbour.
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
    """Renumber groups in order of first appearance."""
    _, first, place = np.unique(groups, return_index=True, return_inverse=True)
    rank = np.empty(len(first), np.int64)
    rank[np.argsort(first)] = np.arange(len(first))
    return np.asarray(rank[place])


def _neighbours(settings: AssociationSettings, tracks: Estimates) -> tuple[Integers, Integers]:
    """
    Return the pairs of tracks from different robots whose positions may coincide.

    Each pair appears in both directions, sorted by robot.
    """
    reach = _reach(settings, tracks)
    # The track with the larger reach finds the other one.
    first, second = _beside(tracks.positions, math.sqrt(2.0) * reach)
    apart = tracks.positions[first] - tracks.positions[second]
    near = (apart**2).sum(axis=1) <= reach[first] ** 2 + reach[second] ** 2
    near &= tracks.owners[first] != tracks.owners[second]
    # Deduplicate the pairs; their direction does not matter yet.
    low: Integers = np.minimum(first[near], second[near])
    high: Integers = np.maximum(first[near], second[near])
    pairs = np.unique(low * len(tracks) + high)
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
    """Return each track's reach; tracks beyond the hypot of their reaches are not near."""
    # No eigenvalue of a matrix exceeds its largest absolute row sum.
    variances = np.abs(tracks.covariances).sum(axis=2).max(axis=1, initial=0.0)
    return np.asarray(np.sqrt(GATE * (variances + settings.robot_error**2)))


def _beside(places: Floats, reach: Floats) -> tuple[Integers, Integers]:
    """Return index pairs, including self-pairs, that are within reach along x."""
    order = np.argsort(places[:, 0], kind='stable')
    along = places[order, 0]
    begin = np.searchsorted(along, along - reach[order], side='left')
    end = np.searchsorted(along, along + reach[order], side='right')
    counts = end - begin
    first = np.repeat(order, counts)
    steps = np.arange(len(first)) - np.repeat(np.cumsum(counts) - counts, counts)
    return first, order[np.repeat(begin, counts) + steps]
