"""
Detection of false landmarks in a robot's map, by comparison with the team's map.

After a large wheel slip, a robot maps known objects again. Together these copies fit the team's map
under one transform, which also corrects the robot's pose (`relocalization`). A single copy has no
such pattern, but it is rarely detected (`rarely_detected`), or never together with its original
(`never_beside_original`).

Only *lone* landmarks, which no other robot reports, can be ghosts. A landmark that is removed by
mistake returns when it is detected again.

There is no batch optimisation, because GTSAM removed no further ghost from the merged MRCLAM maps.
"""

from __future__ import annotations

from dataclasses import dataclass
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.landmarks.map import PARTNER_M, LandmarkMap
from swarm_consensus.features.mapping.objects.landmarks.sightings import same
from swarm_consensus.features.mapping.objects.map.alignment import (
    Alignment,
    AlignmentSettings,
    Flags,
    Integers,
    Landmarks,
    align,
)

# Landmarks seen within this time share nearly the same pose error.
RECENT_S = 60.0
COPIES_MIN = 3
# A slip turns the robot, but hardly moves it. A larger correction may be a similar room.
SLIP_MAX_M = 1.5
SLIP_MAX_RAD = 1.5
# A landmark that was detected together with this many shared ones was mapped from a correct pose.
WITNESSES_MIN = 2
# Independent views that a detection rate needs.
VIEWS_MIN = 4.0
# A ghost has less than this share of the median detection rate of the shared landmarks.
RATE_SHARE = 0.5
# An occluded object is also rarely detected, so a ghost needs a possible original this close.
ORIGINAL_M = 3.0
# Objects this close are usually in the same image.
BESIDE_M = 1.0


@dataclass(frozen=True, slots=True)
class PeerLandmarks:
    """
    The landmarks that other robots report, in this robot's frame.

    :param voters: number of robots that report each, including this one.
    :param numbers: this robot's number for each; 0 if it does not report it.
    """

    known: Landmarks
    voters: Integers
    numbers: Integers


@dataclass(frozen=True, slots=True)
class Relocalization:
    """
    The repair of a map after a slip.

    :param misplaced: which landmarks were mapped from a wrong pose.
    :param correction: transform of the pose; None if the robot has already recovered.
    """

    misplaced: Flags
    correction: Alignment | None


def relocalization(
    settings: AlignmentSettings, own: LandmarkMap, peers: PeerLandmarks, path: Floats
) -> Relocalization | None:
    """
    Return the repair of a map whose lone landmarks are displaced copies of the team's.

    :param path: time in s, x and y of the robot's recent poses, [poses, 3].
    """
    lone = _lone(own, peers)
    if lone.sum() < COPIES_MIN:
        return None
    newest_s = own.seen_s[~own.borrowed].max()
    recent = ~own.borrowed & (own.seen_s >= newest_s - RECENT_S)
    shared = _shared(own, peers)
    suspects = lone & (own.distinct[:, shared].sum(axis=1) < WITNESSES_MIN)
    # The time of the slip is unknown, and landmarks from before it spoil the fit.
    for chosen in np.unique([recent, recent & suspects, suspects], axis=0)[::-1]:
        found = _copies(settings, own, peers, chosen)
        if found is None:
            continue
        way, copies = found
        begin_s = own.first_s[copies].min() - RECENT_S
        end_s = own.seen_s[copies].max()
        if not _is_slip(way, path[path[:, 0] >= begin_s, 1:]):
            continue
        meanwhile = (own.first_s >= begin_s) & (own.first_s <= end_s)
        misplaced = suspects & meanwhile
        misplaced[copies] = True
        seen_since = shared & (own.seen_s > end_s)
        if seen_since.sum() >= WITNESSES_MIN:
            return Relocalization(misplaced, None)
        if recent[copies].any():
            return Relocalization(misplaced, way)
    return None


def _copies(
    settings: AlignmentSettings, own: LandmarkMap, peers: PeerLandmarks, chosen: Flags
) -> tuple[Alignment, Integers] | None:
    """Return the transform that fits the chosen landmarks to the team's, and the copies' rows."""
    lone = _lone(own, peers)
    if (lone & chosen).sum() < COPIES_MIN:
        return None
    rows = np.flatnonzero(chosen)
    # The search uses only the first landmarks, so the newest come first.
    rows = rows[np.argsort(-own.seen_s[rows], kind='stable')]
    distances = np.linalg.norm(peers.known.places - own.filter.pose[:2], axis=1)
    nearest = np.argsort(distances, kind='stable')
    way = align(settings, own.part(rows), peers.known.take(nearest))
    if way is None:
        return None
    mine, theirs = np.array(way.matches).T
    rows = rows[mine]
    originals = nearest[theirs]
    if _distinct(own, peers)[rows, originals].any():
        return None
    apart = np.linalg.norm(own.filter.places[rows] - peers.known.places[originals], axis=1)
    copies = rows[lone[rows] & (apart > PARTNER_M)]
    return (way, copies) if len(copies) >= COPIES_MIN else None


def _is_slip(way: Alignment, places: Floats) -> bool:
    """Return whether a slip at one of the robot's positions explains a transform."""
    moved_m = np.linalg.norm(way.apply(places) - places, axis=1).min(initial=math.inf)
    return bool(moved_m <= SLIP_MAX_M and abs(way.heading) <= SLIP_MAX_RAD)


def rarely_detected(own: LandmarkMap, peers: PeerLandmarks) -> Flags:
    """Return the possible copies that are detected much less often than the shared landmarks."""
    rated = own.views >= VIEWS_MIN
    rates = own.hits / np.maximum(own.views, VIEWS_MIN)
    shared = rated & _shared(own, peers)
    if not shared.any():
        return np.zeros(len(rates), np.bool_)
    rare = rated & (rates < RATE_SHARE * np.median(rates[shared]))
    return np.asarray(rare & _may_be_copy(own, peers, ORIGINAL_M))


def never_beside_original(own: LandmarkMap, peers: PeerLandmarks) -> Flags:
    """Return the possible copies that should by now have been detected with their originals."""
    return (own.views >= VIEWS_MIN) & _may_be_copy(own, peers, BESIDE_M)


def _may_be_copy(own: LandmarkMap, peers: PeerLandmarks, reach_m: float) -> Flags:
    """Return which lone landmarks may be a nearby object that several robots report."""
    # With a single other voter, two robots could each remove their landmark for the other's.
    voters = peers.voters - (np.array(own.numbers)[:, None] == peers.numbers)
    originals = _similar(own, peers, reach_m) & (voters > 1) & ~_distinct(own, peers)
    return np.asarray(_lone(own, peers) & originals.any(axis=1))


def _similar(own: LandmarkMap, peers: PeerLandmarks, reach_m: float) -> Flags:
    """Return which landmarks are this close and have compatible labels, [own, peers]."""
    apart = np.linalg.norm(own.filter.places[:, None] - peers.known.places, axis=2)
    return np.asarray((apart <= reach_m) & (same(own.labels, np.log(peers.known.beliefs)) > 0.0))


def _shared(own: LandmarkMap, peers: PeerLandmarks) -> Flags:
    """Return which of the detected landmarks another robot also reports."""
    # A new or weak landmark is not reported yet, so it has no number in the team's map.
    partners = (np.array(own.numbers)[:, None] == peers.numbers) | (peers.numbers == 0)
    return np.asarray(~own.borrowed & (partners & _similar(own, peers, PARTNER_M)).any(axis=1))


def _lone(own: LandmarkMap, peers: PeerLandmarks) -> Flags:
    return ~own.borrowed & ~_shared(own, peers)


def _distinct(own: LandmarkMap, peers: PeerLandmarks) -> Flags:
    """Return which landmarks this robot has detected together, [own, peers]."""
    return np.asarray(own.distinct @ (np.array(own.numbers)[:, None] == peers.numbers))
