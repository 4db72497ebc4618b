"""
Detection of robots that corrupt the map; they are outvoted and reported.

Outvoting a robot takes two others that agree with each other. Given the same pages, all robots
reach the same verdict.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
import math

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.map.alignment import (
    AlignmentSettings,
    Landmarks,
    align,
    deviations,
)
from swarm_consensus.features.mapping.objects.map.association import (
    AssociationSettings,
    associate,
    fused,
    places_by_others,
)
from swarm_consensus.features.mapping.objects.map.estimates import Estimates, Integers

# Minimum number of shared objects before a robot's positions are evaluated.
SHARED_MIN = 5
# Maximum position offset, in standard deviations.
DEVIATIONS_MAX = 4.0
# Minimum number and fraction of a robot's objects that peers must deny before it counts as
# unreliable.
INVENTED_MIN, INVENTED_SHARE = 5, 0.5
# Page rate limit per robot, above any byte budget, and a burst allowance for the backlog after a
# partition.
PAGES_MAX_S, BURST_S = 60.0, 3.0
NAMED_NS = 10_000_000_000
NEVER_NS = -(2**62)


@dataclass(frozen=True, slots=True)
class Doubt:
    """A robot whose reports are partly or fully ignored, and the reason."""

    robot: str
    reason: str


class Floods:
    """Per-robot rate limiter for pages; excess pages are dropped."""

    def __init__(self) -> None:
        # By robot: remaining credit, time of the last update, and time of the last drop.
        self._credit: dict[str, tuple[float, int, int]] = {}

    def take(self, robot: str, now_ns: int) -> bool:
        """Return whether another page from a robot is within its rate limit."""
        credit, before_ns, refused_ns = self._credit.get(robot, (PAGES_MAX_S, now_ns, NEVER_NS))
        credit += max(now_ns - before_ns, 0) / 1e9 * PAGES_MAX_S
        credit = min(credit, BURST_S * PAGES_MAX_S)
        good = credit >= 1.0
        self._credit[robot] = (credit - good, now_ns, refused_ns if good else now_ns)
        return good

    def doubts(self, now_ns: int) -> tuple[Doubt, ...]:
        """Return the robots that recently exceeded the rate limit."""
        return tuple(
            Doubt(robot, f'it sends more than {PAGES_MAX_S:.0f} pages in a second')
            for robot, (_, _, refused_ns) in sorted(self._credit.items())
            if now_ns - refused_ns < NAMED_NS
        )


def agreeing(
    settings: AssociationSettings, tracks: Estimates
) -> tuple[Estimates, Integers, list[Doubt]]:
    """
    Return the tracks of robots whose positions agree, and each track's object.

    :returns: those tracks, their objects, and the excluded robots.
    """
    doubts: list[Doubt] = []
    while True:
        groups = associate(settings, tracks)
        worst = _farthest_off(settings, tracks, groups)
        if worst is None:
            return tracks, groups, doubts
        owner, off = worst
        doubts.append(Doubt(tracks.robots[owner], f'its places are off by {off:.2f} m'))
        tracks = tracks.take(tracks.owners != owner)


def _farthest_off(
    settings: AssociationSettings, tracks: Estimates, groups: Integers
) -> tuple[int, float] | None:
    """Return the robot with the most significant position offset, and that offset."""
    owners = np.unique(tracks.owners)
    if len(owners) < 3:
        return None
    voters = np.bincount(groups)
    shared = np.flatnonzero(voters[groups] >= 3)
    apart = tracks.positions[shared]
    if len(shared):
        apart = apart - places_by_others(settings, tracks, shared, groups)
    spread = np.trace(tracks.covariances[shared], axis1=1, axis2=2) / 3.0
    worst, most, by = -1, DEVIATIONS_MAX, 0.0
    for owner in owners.tolist():
        mine = tracks.owners[shared] == owner
        count = int(mine.sum())
        if count >= SHARED_MIN:
            off = float(np.linalg.norm(np.median(apart[mine], axis=0)))
            deviation = math.sqrt(settings.robot_error**2 + float(spread[mine].mean()) / count)
        elif (tracks.owners == owner).sum() >= SHARED_MIN:
            off, deviation = _displacement(settings, tracks, groups, owner)
        else:
            continue
        if off > most * deviation:
            worst, most, by = owner, off / deviation, off
    return None if worst < 0 else (worst, by)


def _displacement(
    settings: AssociationSettings, tracks: Estimates, groups: Integers, owner: int
) -> tuple[float, float]:
    """
    Return the offset of a robot whose objects match the others' only after a transform.

    :returns: the offset and its standard deviation.
    """
    mine = tracks.owners == owner
    # Only objects that two other robots agree on can outvote this robot.
    agreed = np.bincount(groups, ~mine) >= 2
    if agreed.sum() < SHARED_MIN:
        return 0.0, 1.0
    rest = agreed[groups] & ~mine
    known, numbers = np.unique(groups[rest], return_inverse=True)
    found = fused(settings, tracks.take(rest), numbers, len(known))
    one = Landmarks(
        tracks.positions[mine, :2], tracks.beliefs[mine], deviations(tracks.covariances[mine])
    )
    other = Landmarks(found.positions[:, :2], found.beliefs, deviations(found.covariances))
    way = align(AlignmentSettings(), one, other)
    if way is None:
        return 0.0, 1.0
    rows = [row for row, _ in way.matches]
    moved = way.apply(one.places[rows]) - one.places[rows]
    off = float(np.linalg.norm(moved, axis=1).mean())
    return off, math.hypot(settings.robot_error, way.deviation)


def inventors(
    voters: Sequence[tuple[str, ...]], denied: Integers, existence: Floats
) -> dict[str, Doubt]:
    """
    Return the robots whose objects are largely denied by peers, sorted by name.

    :param voters: the robots that see each object.
    :param denied: number of robots that deny each object.
    :param existence: probability that each object exists.
    """
    missing = np.flatnonzero((denied >= 2) & (existence < 0.5)).tolist()
    invented = Counter(voters[place][0] for place in missing if len(voters[place]) == 1)
    found = {}
    for robot, count in sorted(invented.items()):
        told = sum(robot in each for each in voters)
        if count >= max(INVENTED_MIN, math.ceil(INVENTED_SHARE * told)):
            found[robot] = Doubt(robot, f'{count} of its {told} objects are not there')
    return found
