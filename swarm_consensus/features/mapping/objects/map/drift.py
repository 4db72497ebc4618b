"""
Checks of the map against the errors of robots that have only odometry.

Such a robot's map can bend or break at a wheel slip, far beyond its estimated error, while the
robot keeps its placement in the common frame. Its frame is therefore judged only by the reports: it
is *confirmed* at a place if the robot shares enough objects with the team, and if the objects
around that place do not contradict it. An object is *in doubt* unless it rests on confirmed frames.

An object is *lone* if one drifting robot alone reports it. It is a probable *duplicate* if a peer
reports its label nearby. Only duplicates leave the map. Their tracks keep their IDs, so they return
as soon as the reports change.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.map.alignment import AlignmentSettings
from swarm_consensus.features.mapping.objects.map.estimates import Flags, Integers

# Drift has put duplicates 6 m from their originals.
DRIFT_M = 10.0
# A copy is merged up to this distance from its original. Drift does not change its height.
COPY_M = 1.5
COPY_HEIGHT_M = 0.3
# A map is nearly rigid within this distance.
AROUND_M = 3.0
# Other robots know a place if they report this many objects around it.
KNOWN_MIN = 3
# A copy shows that the frames differ, so it counts more than an object that the peers lack.
COPY_WEIGHT = 2
SHARED_MIN = AlignmentSettings().matches_min
# Something that is seen for a shorter time may be a waiting person or robot. Its track has at most
# this probability, so that even three such tracks do not make an object `DECIDED`.
RESTED_S = 30.0
BRIEF_MAX = 0.6


@dataclass(frozen=True, slots=True)
class ReportedObjects:
    """
    The fused objects, and the robots that report them.

    :param positions: [objects, 3], in m.
    :param labels: index of each object's likeliest label.
    :param votes: whether a robot reports an object, [objects, robots].
    :param drifting: which robots have only odometry, [robots].
    :param weak: which objects have a probability of at most `BRIEF_MAX`.
    :param stale: which objects no robot has detected for `STALE_MS`.
    """

    positions: Floats
    labels: Integers
    votes: Flags
    drifting: Flags
    weak: Flags
    stale: Flags


@dataclass(frozen=True, slots=True)
class DriftVerdict:
    """
    The result of `judge`.

    :param doubtful: which objects may be duplicates, or rest on a frame that is not confirmed.
    :param hidden: which objects are left out of the map, including the copies.
    :param originals: row of the original, by row of its copy.
    """

    doubtful: Flags
    hidden: Flags
    originals: dict[int, int]


def judge(objects: ReportedObjects) -> DriftVerdict:
    """Return which objects are in doubt, which are copies, and which are probably false."""
    votes = objects.votes
    weak = objects.weak
    stale = objects.stale
    shared = votes.sum(axis=1) > 1
    lone = ~shared & (votes & objects.drifting).any(axis=1)
    duplicate, overlooked, copies = _compared(objects, np.flatnonzero(lone), shared)
    misfits = overlooked.astype(np.int64)
    misfits[np.unique(copies[:, 0])] += COPY_WEIGHT
    linked = _linked(votes, objects.drifting)
    # Without a link, nothing supports a frame, so one misfit contradicts it everywhere.
    contradicted = _contradicted(objects, shared, misfits) | (~linked & (misfits @ votes > 0))
    confirmed = votes & linked & ~contradicted
    is_sound = confirmed.sum(axis=1) >= np.where(shared, 2, 1)
    is_sound |= (votes & ~objects.drifting).any(axis=1)

    hidden = duplicate & stale & ~is_sound
    hidden |= duplicate & weak & (votes & contradicted).any(axis=1)
    # A peer may overlook a real object, so that alone does not remove one.
    hidden |= overlooked & weak & stale
    # The best supported object of a pair is the original.
    rank = np.argsort(np.lexsort((stale, weak, ~is_sound, hidden, lone)))
    copy, original = copies.T
    originals = _originals(copies[~hidden[original] & (rank[copy] > rank[original])], votes)
    hidden[list(originals)] = True
    return DriftVerdict(duplicate | ~is_sound, hidden, originals)


def _compared(
    objects: ReportedObjects, lone: Integers, shared: Flags
) -> tuple[Flags, Flags, Integers]:
    """
    Compare the lone objects with those that other robots report.

    :returns: which objects are duplicates; which of these lie in a place that the peers know; and
        the rows of each possible copy and its original, nearest first, [pairs, 2].
    """
    apart = _apart(objects.positions[lone], objects.positions)
    by_owner = objects.votes[:, objects.votes[lone].argmax(axis=1)].T
    # The robot's own map already rates the duplicates among the objects that only it reports.
    by_peer = shared | ~by_owner
    similar = by_peer & (objects.labels[lone, None] == objects.labels)
    duplicate, known = np.zeros((2, len(shared)), np.bool_)
    duplicate[lone] = (similar & (apart <= DRIFT_M)).any(axis=1)
    known[lone] = (by_peer & (apart <= AROUND_M)).sum(axis=1) >= KNOWN_MIN
    heights = objects.positions[:, 2]
    # A robot that reports both objects has told them apart.
    copies = similar & ~by_owner & (apart <= COPY_M)
    copies &= np.abs(heights[lone, None] - heights) <= COPY_HEIGHT_M
    pairs = np.argwhere(copies)[np.argsort(apart[copies], kind='stable')]
    pairs[:, 0] = lone[pairs[:, 0]]
    return duplicate, duplicate & known, pairs


def _contradicted(objects: ReportedObjects, shared: Flags, misfits: Integers) -> Flags:
    """Return where a robot's misfits weigh as much as its shared objects, [objects, robots]."""
    positions = objects.positions
    votes = objects.votes
    rows = np.flatnonzero(misfits)
    weights = (votes[rows] * misfits[rows, None]).astype(np.float64)
    against = (_apart(positions, positions[rows]) <= AROUND_M) @ weights
    # Support is only computed near misfits, because a large map has few of them.
    near = against.any(axis=1)
    around = _apart(positions[near], positions[shared]) <= AROUND_M
    support = np.zeros(against.shape)
    support[near] = around @ votes[shared].astype(np.float64)
    return np.asarray((against > 0.0) & (against >= support))


def _apart(ones: Floats, others: Floats) -> Floats:
    """Return the horizontal distances between positions, [ones, others]."""
    x, y = ones[:, :1] - others[:, 0], ones[:, 1:2] - others[:, 1]
    return np.asarray(np.sqrt(x * x + y * y))


def _linked(votes: Flags, drifting: Flags) -> Flags:
    """Return the robots that shared objects connect to the map frame, or else to each other."""
    linked = ~drifting & votes.any(axis=0)
    if not linked.any():
        linked[votes[votes.sum(axis=1) > 1].sum(axis=0).argmax()] = True
    while True:
        joining = ~linked & (votes[votes[:, linked].any(axis=1)].sum(axis=0) >= SHARED_MIN)
        if not joining.any():
            return linked if linked.sum() > 1 else ~drifting
        linked |= joining


def _originals(pairs: Integers, votes: Flags) -> dict[int, int]:
    """Merge pairs in the given order; an original takes at most one copy from each robot."""
    originals: dict[int, int] = {}
    votes = votes.copy()
    for copy, original in pairs.tolist():
        is_free = votes[copy].sum() == 1 and votes[original].any()
        if is_free and not (votes[copy] & votes[original]).any():
            originals[copy] = original
            votes[original] |= votes[copy]
            votes[copy] = False
    return originals
