"""
Fusion of all robots' tracks into objects: association, labels and existence.

The result depends only on the robots' reports.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.map import drift
from swarm_consensus.features.mapping.objects.map.association import (
    AssociationSettings,
    fused,
    totals,
)
from swarm_consensus.features.mapping.objects.map.estimates import US, Estimates, Flags, Integers
from swarm_consensus.features.mapping.objects.map.identities import Identity, identities
from swarm_consensus.features.mapping.objects.map.label_fusion import fused_odds
from swarm_consensus.features.mapping.objects.map.pages import ODDS_STEP, Denial
from swarm_consensus.features.mapping.objects.map.reliability import Doubt, agreeing, inventors
from swarm_consensus.features.mapping.objects.perception import evidence

# Maximum magnitude of the log-odds.
LOG_ODDS_MAX = 15.0
# Probability that a tracked object is still in its place. It takes two denials to outweigh this.
PRESENT = 0.999
# An object that odometry drift may have duplicated or misplaced is at most this certain.
DOUBTFUL_MAX = 0.5
# Denials by object ID: the robot, the time of its last observation, and the denial.
Denials = Mapping[int, Sequence[tuple[str, int, Denial]]]


@dataclass(frozen=True, slots=True)
class LikelyObjects:
    """
    Objects that are more likely present than not, ordered by ID.

    :param stamp_us: time to which they are predicted.
    :param positions: [objects, 3], in m; with covariances [objects, 3, 3].
    :param sizes: size along each axis, [objects, 3]; 0 if unknown.
    :param velocities: [objects, 3].
    :param existence: probability that each object exists.
    :param labels: sorted label names.
    :param beliefs: label probabilities, with all other labels in the last column.
    :param voters: robots whose tracks contribute to each object.
    :param duplicates: IDs of the objects that odometry drift may have duplicated or misplaced.
        They are never `DECIDED`.
    :param correlation: with which the robots' labels were fused.
    """

    stamp_us: int
    identities: tuple[Identity, ...]
    positions: Floats
    covariances: Floats
    sizes: Floats
    velocities: Floats
    existence: Floats
    labels: tuple[str, ...]
    beliefs: Floats
    voters: tuple[tuple[str, ...], ...]
    duplicates: frozenset[int] = frozenset()
    correlation: float = 0.0

    def __len__(self) -> int:
        return len(self.identities)

    def label(self, place: int) -> str:
        """Return an object's most likely label, or '' if that is an unlisted one."""
        best = int(self.beliefs[place].argmax())
        return self.labels[best] if best < len(self.labels) else ''


@dataclass(frozen=True, slots=True)
class Association:
    """
    Grouping of tracks into objects, reused for a while even as the tracks move.

    :param everyone: all tracks, including excluded ones.
    :param count: mask of the included tracks.
    :param groups: object index of each included track.
    :param voters: robots whose tracks are in each object.
    """

    everyone: Estimates
    count: Flags
    groups: Integers
    identities: list[Identity]
    voters: list[tuple[str, ...]]
    doubts: list[Doubt]

    def holds(self, tracks: Estimates) -> bool:
        """Return whether these are the same tracks with the same claimed IDs."""
        known = self.everyone
        return (
            known.robots == tracks.robots
            and known.ids == tracks.ids
            and np.array_equal(known.numbers, tracks.numbers)
            and np.array_equal(known.owners, tracks.owners)
        )


@dataclass(frozen=True, slots=True)
class Matched:
    """
    Result of matching the included tracks.

    :param association: association that the result is based on.
    :param groups: object index of each track.
    :param identities: identities of all objects, including absent and unnamed ones.
    :param objects: the objects that are present.
    :param places: positions of all objects, [objects, 3], in m.
    :param spread: per-axis standard deviation of these positions.
    :param doubts: robots whose reports are partly or fully ignored.
    :param denials: the denials that count.
    """

    association: Association
    tracks: Estimates
    groups: Integers
    identities: list[Identity]
    objects: LikelyObjects
    places: Floats
    spread: Floats
    doubts: tuple[Doubt, ...]
    denials: Denials


def match(
    settings: AssociationSettings,
    tracks: Estimates,
    denied: Denials,
    stays_s: float,
    lately: Association | None = None,
    drifting: Collection[str] = (),
    correlation: float = 0.0,
) -> Matched:
    """
    Fuse the tracks of all robots into objects.

    :param denied: reports of objects that robots failed to detect.
    :param stays_s: mean time that an unobserved object stays in place.
    :param lately: recent association, reused if the tracks are the same.
    :param drifting: the robots that have no localization of their own.
    :param correlation: of the errors in the robots' labels; see `fused_odds`.
    """
    stamp_us = int(tracks.stamps_us.max(initial=0))
    if lately is None or not lately.holds(tracks):
        lately = _associated(settings, tracks)
    if not lately.count.all():
        tracks = tracks.take(lately.count)
    groups, found, doubts = lately.groups, lately.identities, lately.doubts
    count = len(found)
    together = fused(settings, tracks, groups, count)
    away = {each.robot for each in doubts}
    believed = {
        each: [denial for denial in denials if denial[0] not in away]
        for each, denials in denied.items()
    }
    presence, deniers = _presence(tracks, groups, found, believed, stays_s)
    odds = fused_odds(np.exp(tracks.log_odds)[:, None] * tracks.beliefs, groups, count, correlation)
    existence = np.minimum(evidence.existence(odds), presence)
    voters = lately.voters
    wrong = inventors(voters, deniers, presence)
    ids = np.array([each.id for each in found], np.int64)
    there = (presence >= 0.5) & (ids > 0)
    if wrong:
        there &= [len(each) > 1 or each[0] not in wrong for each in voters]
    which = np.flatnonzero(there)
    which = which[np.argsort(ids[which], kind='stable')]
    velocities = _mean(tracks.velocities, groups, np.ones(len(groups)), count)
    sizes = _mean(tracks.sizes, groups, np.asarray(tracks.sizes.any(axis=1), np.float64), count)
    objects = LikelyObjects(
        stamp_us,
        tuple([found[place] for place in which.tolist()]),
        together.positions[which],
        together.covariances[which],
        sizes[which],
        velocities[which],
        existence[which],
        tracks.labels,
        evidence.label_shares(odds[which]),
        tuple([voters[place] for place in which.tolist()]),
        correlation=correlation,
    )
    if drifting:
        stale = np.bincount(groups, ~tracks.stale, count) == 0
        objects = with_duplicates(objects, drifting, stale[which])
    spread = np.sqrt(np.trace(together.covariances, axis1=1, axis2=2) / 3.0)
    return Matched(
        lately,
        tracks,
        groups,
        found,
        objects,
        together.positions,
        spread,
        (*doubts, *wrong.values()),
        believed,
    )


def with_duplicates(
    objects: LikelyObjects, drifting: Collection[str], stale: Flags | None = None
) -> LikelyObjects:
    """
    Apply the checks of drift.py: mark the objects in doubt, merge copies and omit false objects.

    A copy becomes an alias of its original. It adds no evidence, since it may be another object.

    :param stale: which objects have only stale tracks; None if there are no such objects.
    """
    if not len(objects):
        return objects
    robots = sorted({robot for voters in objects.voters for robot in voters})
    verdict = drift.judge(
        drift.ReportedObjects(
            positions=objects.positions,
            labels=objects.beliefs.argmax(axis=1),
            votes=np.array([[robot in voters for robot in robots] for voters in objects.voters]),
            drifting=np.array([robot in drifting for robot in robots]),
            weak=objects.existence <= drift.BRIEF_MAX,
            stale=np.zeros(len(objects), np.bool_) if stale is None else stale,
        )
    )
    names = list(objects.identities)
    for copy, original in verdict.originals.items():
        aliases = {*names[original].aliases, names[copy].id, *names[copy].aliases}
        names[original] = Identity(names[original].id, tuple(sorted(aliases)))
    limit = np.where(verdict.doubtful, DOUBTFUL_MAX, 1.0)
    rows = np.flatnonzero(~verdict.hidden).tolist()
    return replace(
        objects,
        identities=tuple([names[row] for row in rows]),
        positions=objects.positions[rows],
        covariances=objects.covariances[rows],
        sizes=objects.sizes[rows],
        velocities=objects.velocities[rows],
        existence=np.minimum(objects.existence, limit)[rows],
        beliefs=objects.beliefs[rows],
        voters=tuple([objects.voters[row] for row in rows]),
        duplicates=frozenset(names[row].id for row in rows if verdict.doubtful[row]),
    )


def _associated(settings: AssociationSettings, tracks: Estimates) -> Association:
    current = ~_superseded(tracks)
    left, groups, doubts = agreeing(settings, tracks if current.all() else tracks.take(current))
    believed = ~np.isin(tracks.owners, [tracks.robots.index(each.robot) for each in doubts])
    if doubts and not current.all():
        # Tracks of an excluded robot must not supersede others.
        rest = _associated(settings, tracks.take(believed))
        believed[np.flatnonzero(believed)] = rest.count
        return replace(rest, everyone=tracks, count=believed, doubts=doubts + rest.doubts)
    count = int(groups.max(initial=-1)) + 1
    found = identities(groups, left.ids, count, left.lost)
    voters: list[tuple[str, ...]] = [()] * count
    for group, owner in zip(groups.tolist(), left.owners.tolist(), strict=True):
        voters[group] += (tracks.robots[owner],)
    return Association(tracks, current & believed, groups, found, voters, doubts)


def _superseded(tracks: Estimates) -> Flags:
    """
    Return the lost tracks of moving objects that another robot has seen since.

    They add no information, since all predictions of an object miss the same turns. Including them
    would make its position too certain, or create a second, drifting object.
    """
    superseded = np.zeros(len(tracks), np.bool_)
    lost = np.flatnonzero(tracks.astray).tolist()
    if lost:
        seen = np.where(tracks.lost, tracks.seen_us, tracks.stamps_us).tolist()
        latest: dict[int, int] = {}
        for ids, seen_us in zip(tracks.ids, seen, strict=True):
            for each in ids:
                latest[each] = max(seen_us, latest.get(each, seen_us))
        for row in lost:
            superseded[row] = any(latest[each] > seen[row] for each in tracks.ids[row][:1])
    return superseded


def _presence(
    tracks: Estimates, groups: Integers, found: Sequence[Identity], denied: Denials, stays_s: float
) -> tuple[Floats, Integers]:
    """
    Return each object's probability of presence, and its number of denials.

    A detection older than a denial counts less, since the object may have left in between.
    """
    against = np.zeros(len(found))
    looked = np.zeros(len(found), np.int64)
    deniers = np.zeros(len(found), np.int64)
    for place, identity in enumerate(found) if denied else ():
        seen_by = set(tracks.owners[groups == place].tolist()) if identity.id in denied else ()
        for name, at_us, denial in denied.get(identity.id, ()):
            if name not in tracks.robots or tracks.robots.index(name) not in seen_by:
                deniers[place] += 1
                against[place] += denial.evidence * ODDS_STEP
                looked[place] = max(int(looked[place]), at_us)
    ago = np.maximum(looked[groups] - tracks.seen_us, 0) / US
    left = PRESENT * np.exp(-ago / stays_s)
    odds = np.bincount(groups, np.log(left / (1.0 - left)), len(found))
    odds = np.clip(odds - against, -LOG_ODDS_MAX, LOG_ODDS_MAX)
    return np.asarray(1.0 / (1.0 + np.exp(-odds))), deniers


def _mean(rows: Floats, groups: Integers, weights: Floats, count: int) -> Floats:
    """Return the weighted mean of each group's rows; 0 if all its weights are 0."""
    total = totals(weights[:, None] * rows, groups, count)
    return total / np.maximum(np.bincount(groups, weights, count), 1.0)[:, None]
