"""
Alignment of a robot's frame with the common frame, using shared landmarks.

Robots with connected frames share one landmark map. A robot is aligned with that map (alignment.py)
rather than with each peer, because it covers more of what the robot has seen. Each robot starts
alone, and groups merge once the match is unambiguous. A known transform is only refitted, so that
it follows a drifting frame.

The first robots that align create a common frame. The oldest frame wins, and within it the robot
that has been localized longest is the reference for the others. The frame thus survives any robot's
restart, and both sides of a partitioned swarm keep it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from itertools import combinations

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.landmarks.ghosts import PeerLandmarks
from swarm_consensus.features.mapping.objects.map.alignment import (
    Alignment,
    AlignmentSettings,
    Landmarks,
    align,
    deviations,
    followed,
)
from swarm_consensus.features.mapping.objects.map.estimates import US, Estimates, Integers
from swarm_consensus.features.mapping.objects.map.frames import (
    FrameName,
    frame_name,
    placement,
    way_of,
)
from swarm_consensus.features.mapping.objects.map.identities import Remembered
from swarm_consensus.features.mapping.objects.map.pages import FramePlacement

# Minimum interval between transform searches for a pair of groups, and maximum searches per call.
SEARCH_US, SEARCHES_MAX = 5 * US, 10
# Number of third groups tried to confirm an uncertain transform, and the required multiple of the
# usual evidence.
THIRDS_MAX, CONFIRMING = 3, 1.5
# Probability that a label is wrong although a robot is certain of it.
LABEL_ERROR = 0.02
STILL = Alignment(0.0, np.zeros(2), (), 0.0, 0.0)
# The first robot of a group creates the frame; if it has not done so after this time, another one
# does.
FOUNDED_US = 5 * US
# Smaller corrections of a transform are not published, in m.
TOLERANCE_M = 0.01
# How long a robot keeps its placement after its landmarks stop matching those of its peers.
LOST_US = 20 * US
# Pseudo robot name for the objects saved by an earlier boot; no real robot has this name.
MEMORY = ''
MEMORY_M = 0.1
# Typical distortion of an odometry-based map in m, which no rigid transform removes. Unless the
# placement includes it, an object seen by two robots is counted twice.
BEND_M = 0.15


@dataclass(frozen=True, slots=True)
class SavedLandmarks:
    """Objects saved by an earlier boot, and the common frame that they are in."""

    frame: FrameName
    objects: tuple[Remembered, ...]


@dataclass(slots=True, eq=False)
class _Group:
    """
    Robots whose frames are aligned with each other.

    :param ways: transform from each robot's frame to that of the first, in joining order.
    :param known: the group's landmarks, in the first robot's frame.
    :param voters: number of robots that have seen each landmark.
    :param numbers: the local robot's number for each landmark; 0 if it does not report it.
    """

    ways: dict[str, Alignment]
    known: Landmarks
    voters: Integers
    numbers: Integers

    def join(self, other: _Group, way: Alignment) -> None:
        """Merge another group, given the transform from its frame."""
        self.known, self.voters, self.numbers = _together(self, other, way)
        for name, its_way in other.ways.items():
            self.ways[name] = way.after(its_way)


class Frames:
    """
    The frames of all robots, as one robot knows them.

    :ivar placed: placement of this robot's frame in the common frame; None if unknown.
    :ivar reason: reason why the placement is unknown.
    :ivar is_stray: whether other robots align with each other but not with this one, so its map is
        distorted.
    """

    def __init__(
        self, settings: AlignmentSettings, robot: str, memory: SavedLandmarks | None = None
    ) -> None:
        self._settings = settings
        self._likely = replace(settings, evidence_min=0.0, lead_min=settings.lead_min / 2.0)
        self._confirming = replace(settings, evidence_min=CONFIRMING * settings.evidence_min)
        self._robot = robot
        self._memory = memory
        self._groups: list[_Group] = []
        self._searched_us: dict[tuple[str, str, int], int] = {}
        self._begin()

    def _begin(self) -> None:
        self.placed: FramePlacement | None = None
        self.reason = 'nothing was seen yet'
        self.is_stray = False
        self._mine = np.zeros((0, 2))
        self._numbers = np.zeros(0, np.int64)
        self._alone_us: int | None = None
        self._together_us: int | None = None

    def restart(self) -> None:
        """Discard this robot's frame after it has started a new one."""
        for group in self._groups:
            group.ways.pop(self._robot, None)
        self._begin()

    @property
    def mates(self) -> tuple[str, ...]:
        """Return the other robots whose frames are aligned with this one's."""
        return tuple(sorted(self._group().keys() - {self._robot, MEMORY}))

    @property
    def ways(self) -> dict[str, Alignment]:
        """Return the transforms from the frames of `mates` to that of this robot."""
        ways = self._group()
        return {name: ways[self._robot].inverse().after(ways[name]) for name in self.mates}

    def team_landmarks(self) -> Landmarks | None:
        """Return the group's landmarks in this robot's frame, or None if it is alone."""
        for group in self._groups:
            if self._robot in group.ways and len(group.ways) > 1:
                # With two other robots, a landmark needs two voters.
                sure = group.voters >= min(len(group.ways) - 1, 2)
                found = group.known.take(np.flatnonzero(sure))
                return replace(found, places=group.ways[self._robot].inverse().apply(found.places))
        return None

    def peer_landmarks(self) -> PeerLandmarks | None:
        """Return the landmarks that the `mates` report, or None if there are no mates."""
        if not self.mates:
            return None
        group = next(each for each in self._groups if self._robot in each.ways)
        lone = (group.voters == 1) & (group.numbers > 0)
        known = group.known.take(np.flatnonzero(~lone))
        return PeerLandmarks(
            known=replace(known, places=group.ways[self._robot].inverse().apply(known.places)),
            voters=group.voters[~lone],
            numbers=group.numbers[~lone],
        )

    def _single(self, robot: str, known: Landmarks) -> _Group:
        """Return a group of one robot."""
        numbers = self._numbers if robot == self._robot else np.zeros(len(known), np.int64)
        return _Group({robot: STILL}, known, np.ones(len(known), np.int64), numbers)

    def _group(self) -> dict[str, Alignment]:
        for group in self._groups:
            if self._robot in group.ways:
                return group.ways
        return {}

    def find(
        self, tracks: Estimates, placements: Mapping[str, FramePlacement | None], now_us: int
    ) -> None:
        """
        Update the placement of this robot's frame.

        :param tracks: tracks of all robots, each in its own frame.
        :param placements: placements reported by the other robots.
        """
        known = {name: _landmarks(tracks, row) for row, name in enumerate(tracks.robots)}
        if self._robot in known:
            self._numbers = tracks.numbers[_stationary(tracks, tracks.robots.index(self._robot))]
        if self._memory is not None:
            known[MEMORY] = _remembered(self._memory, tracks.labels)
        groups = [self._followed(group, known) for group in self._groups]
        found = {name for group in groups for name in group.ways}
        groups += [self._single(name, known[name]) for name in known if name not in found]
        self._groups = [group for group in groups if group.ways]
        self._join(now_us)
        ways = self._group()
        self._mine = known[self._robot].places if self._robot in known else np.zeros((0, 2))
        self.is_stray = (
            len(ways) == 1
            and len(self._mine) >= self._settings.matches_min
            and any(len(group.ways.keys() - {MEMORY}) > 1 for group in self._groups)
        )
        if len(ways) > 1:
            self._alone_us = None
            self._place(ways, placements, now_us)
        else:
            self._together_us = None
            self.reason = self._missing(known)
            if not self.is_stray:
                # The peers are gone or silent, so the current placement stays valid.
                self._alone_us = None
            elif self._alone_us is None:
                self._alone_us = now_us
            elif now_us - self._alone_us >= LOST_US:
                self.placed = None
        if (
            self._memory is not None
            and self.placed is not None
            and frame_name(self.placed) <= self._memory.frame
        ):
            self._memory = None

    def _missing(self, known: Mapping[str, Landmarks]) -> str:
        """Return why this robot is not aligned with any other."""
        least = self._settings.matches_min
        others = {name: len(each) for name, each in known.items() if name != self._robot}
        mine = len(self._mine)
        if mine < least:
            return f'{mine} objects at rest were seen, {least} are needed'
        if max(others.values(), default=0) < least:
            return f'no other robot has seen {least} objects at rest'
        if self.is_stray:
            return 'the objects of the others fit together, and those of this robot do not'
        return (
            f'{mine} objects were seen, and it is not clear which of them other robots have seen, '
            'too'
        )

    def _place(
        self,
        ways: Mapping[str, Alignment],
        placements: Mapping[str, FramePlacement | None],
        now_us: int,
    ) -> None:
        """Derive the common frame from the peers' placements, or create it."""
        told = {name: placements.get(name) for name in ways}
        told[self._robot] = self.placed
        if self._memory is not None and MEMORY in ways:
            # Date the saved map in the future, so that any live robot takes precedence.
            told[MEMORY] = placement(self._memory.frame, now_us + US, STILL)
        known = {name: each for name, each in told.items() if each is not None}
        if not known:
            if self._together_us is None:
                self._together_us = now_us
            first = min(ways)
            if self._robot != first and now_us - self._together_us < FOUNDED_US:
                self.reason = f'{first} is about to name the common frame'
                return
            self.placed = placement((now_us, self._robot), now_us, _bent(STILL))
            return
        frame = min(map(frame_name, known.values()))
        holder = min(
            (each.since_us, name) for name, each in known.items() if frame_name(each) == frame
        )[1]
        if holder == self._robot:
            return
        way = way_of(known[holder]).after(ways[holder].inverse()).after(ways[self._robot])
        before, since_us = self.placed, now_us
        if before is not None and frame_name(before) == frame:
            since_us = before.since_us
            apart = way.apply(self._mine) - way_of(before).apply(self._mine)
            if np.hypot(*apart.T).max(initial=0.0) < TOLERANCE_M:
                return
        self.placed = placement(frame, since_us, _bent(way))

    def _followed(self, group: _Group, known: Mapping[str, Landmarks]) -> _Group:
        """Return a refitted group, without the robots that no longer match."""
        # Start with no landmarks, but with the current label columns.
        empty = np.zeros(0, np.int64)
        left = _Group({}, next(iter(known.values())).first(0), empty, empty)
        for name, way in group.ways.items():
            if name not in known:
                continue
            # Keep the group's frame even if its first robot has changed.
            found: Alignment | None = replace(way, matches=())
            if left.ways:
                found = followed(self._settings, known[name], left.known, way)
            if found is not None:
                left.join(self._single(name, known[name]), found)
        return left

    def _join(self, now_us: int) -> None:
        """Merge groups with shared landmarks, longest-waiting pairs first, then largest."""
        self._groups.sort(key=lambda group: (-len(group.ways), min(group.ways)))
        able = [each for each in self._groups if len(each.known) >= self._settings.matches_min]
        # The key includes the landmark count, so a new landmark triggers an immediate search.
        pairs = {
            (min(one.ways), min(other.ways), len(one.known) + len(other.known)): (one, other)
            for one, other in combinations(able, 2)
        }
        searched = {pair: self._searched_us.get(pair, -SEARCH_US) for pair in pairs}
        due = [pair for pair in pairs if abs(now_us - searched[pair]) >= SEARCH_US]
        for pair in sorted(due, key=searched.__getitem__)[:SEARCHES_MAX]:
            one, other = pairs[pair]
            if one not in self._groups or other not in self._groups:
                continue
            searched[pair] = now_us
            found = align(self._likely, other.known, one.known)
            if found is None:
                continue
            if align(self._settings, other.known, one.known) is not None:
                one.join(other, found)
                self._groups.remove(other)
            else:
                self._join_three(one, other, found)
        self._searched_us = searched

    def _join_three(self, one: _Group, other: _Group, way: Alignment) -> None:
        """Join two groups by an uncertain transform if a third group confirms it."""
        both = replace(one, ways=dict(one.ways))
        both.join(other, way)
        for third in [each for each in self._groups if each not in (one, other)][:THIRDS_MAX]:
            found = align(self._confirming, third.known, both.known)
            if found is not None and not any(
                align(self._settings, third.known, each.known) for each in (one, other)
            ):
                both.join(third, found)
                self._groups = [each for each in self._groups if each not in (one, other, third)]
                self._groups.append(both)
                return


def _bent(way: Alignment) -> Alignment:
    """Return a transform whose deviation covers the map distortion."""
    return replace(way, deviation=max(way.deviation, BEND_M))


def _stationary(tracks: Estimates, owner: int) -> Integers:
    """Return the rows of the stationary objects that a robot reports, most certain first."""
    rows = np.flatnonzero((tracks.owners == owner) & ~tracks.velocities.any(axis=1))
    spread = deviations(tracks.covariances[rows])
    return np.asarray(rows[np.lexsort((spread, -tracks.log_odds[rows]))])


def _landmarks(tracks: Estimates, owner: int) -> Landmarks:
    """Return the `_stationary` objects of a robot."""
    rows = _stationary(tracks, owner)
    spread = deviations(tracks.covariances[rows])
    return Landmarks(tracks.positions[rows, :2], tracks.beliefs[rows], spread)


def _together(
    first: _Group, second: _Group, way: Alignment
) -> tuple[Landmarks, Integers, Integers]:
    """Return the landmarks of two groups in the frame of the first, with voters and numbers."""
    one, other = first.known, second.known
    rows, columns = np.array(way.matches, np.int64).reshape(-1, 2).T
    places = way.apply(other.places)
    weights = one.deviations[columns] ** -2, other.deviations[rows] ** -2
    both = weights[0] + weights[1]
    beliefs = _softened(one.beliefs[columns]) * _softened(other.beliefs[rows])
    alone = np.delete(np.arange(len(one)), columns), np.delete(np.arange(len(other)), rows)
    found = Landmarks(
        np.concatenate(
            (
                (weights[0] / both)[:, None] * one.places[columns]
                + (weights[1] / both)[:, None] * places[rows],
                one.places[alone[0]],
                places[alone[1]],
            )
        ),
        np.concatenate(
            (
                beliefs / beliefs.sum(axis=1, keepdims=True),
                one.beliefs[alone[0]],
                other.beliefs[alone[1]],
            )
        ),
        np.concatenate((both**-0.5, one.deviations[alone[0]], other.deviations[alone[1]])),
    )

    def summed(ours: Integers, theirs: Integers) -> Integers:
        return np.concatenate((ours[columns] + theirs[rows], ours[alone[0]], theirs[alone[1]]))

    voters = summed(first.voters, second.voters)
    # The local robot is in at most one of the groups, so one of two numbers is 0.
    numbers = summed(first.numbers, second.numbers)
    # Put the most certain landmarks first: those that several robots have seen.
    order = np.lexsort((found.deviations, voters < 2))
    return found.take(order), voters[order], numbers[order]


def _softened(beliefs: Floats) -> Floats:
    return np.asarray((1.0 - LABEL_ERROR) * beliefs + LABEL_ERROR / beliefs.shape[1])


def _remembered(memory: SavedLandmarks, labels: tuple[str, ...]) -> Landmarks:
    """Convert the objects saved by an earlier boot to landmarks."""
    columns = {name: place for place, name in enumerate(labels)}
    beliefs = np.zeros((len(memory.objects), len(labels) + 1))
    for row, each in enumerate(memory.objects):
        beliefs[row, columns.get(each.label, -1)] = 1.0
    places = np.array([each.position[:2] for each in memory.objects], np.float64).reshape(-1, 2)
    return Landmarks(places, _softened(beliefs), np.full(len(places), MEMORY_M))
