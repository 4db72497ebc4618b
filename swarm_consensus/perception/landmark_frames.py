"""
Where the frame of a robot is in the common one, found by the landmarks that others have seen, too.

Robots whose frames hang together have one map of landmarks. A robot is aligned with that map and
not with each other robot (alignment.py): it has more of what the robot has seen. At first each
robot is alone, and groups are joined as soon as that is clear. Once found, a transform is only
fitted anew, so that it follows a frame that drifts.

The first robots that fit together found a common frame. Of several frames the oldest counts, and in
that the robot which has known its place for longest holds still; the others follow it. So the frame
lasts, whoever starts again, and both parts of a split swarm keep it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from itertools import combinations

import numpy as np

from swarm_consensus.perception.object_map.alignment import (
    Alignment,
    AlignmentSettings,
    Landmarks,
    align,
    deviations,
    followed,
)
from swarm_consensus.perception.object_map.estimates import US, Estimates, Floats, Integers
from swarm_consensus.perception.object_map.frames import FrameName, frame_name, placement, way_of
from swarm_consensus.perception.object_map.identities import Remembered
from swarm_consensus.perception.object_map.pages import Placement

# Least time between two searches for the transform of the same two groups, and how many at once.
SEARCH_US, SEARCHES_MAX = 5 * US, 10
# How many third groups are tried for a transform that is only likely, and how many times the usual
# evidence confirms it.
THIRDS_MAX, CONFIRMING = 3, 1.5
# Labels that one robot is sure of may be wrong all the same.
LABEL_ERROR = 0.02
STILL = Alignment(0.0, np.zeros(2), (), 0.0, 0.0)
# The first robot of a group founds a frame; if it does not see that it should, another one does.
FOUNDED_US = 5 * US
# Smaller corrections of a transform are not worth telling the others, in m.
TOLERANCE_M = 0.01
# So long a robot is where it was although its landmarks no longer fit to those of others.
LOST_US = 20 * US
# What an earlier boot of this robot knew stands beside the other robots; none has such a name.
MEMORY = ''
MEMORY_M = 0.1
# A map that is built on odometry is bent by about this much, in m. No rigid transform removes that.
# Unless the placement says so, one object of two robots is taken for two.
BEND_M = 0.15


@dataclass(frozen=True, slots=True)
class Memory:
    """What an earlier boot knew: objects, and the common frame that they are in."""

    frame: FrameName
    objects: tuple[Remembered, ...]


@dataclass(slots=True, eq=False)
class _Group:
    """
    Robots whose frames hang together.

    :param ways: from the frame of each to that of the first, in the order in which they came.
    :param known: their landmarks, in that frame.
    :param voters: how many of them have seen each.
    """

    ways: dict[str, Alignment]
    known: Landmarks
    voters: Integers

    @classmethod
    def of(cls, robot: str, known: Landmarks) -> _Group:
        """Return a group of one robot."""
        return cls({robot: STILL}, known, np.ones(len(known), np.int64))

    def join(self, other: _Group, way: Alignment) -> None:
        """Take in another group, whose frame is there."""
        self.known, self.voters = _together(self, other, way)
        for name, its_way in other.ways.items():
            self.ways[name] = way.after(its_way)


class Frames:
    """
    The frames of all robots, as one robot knows them.

    :ivar placed: where the frame of this robot is in the common one; None: that is not known.
    :ivar reason: why not.
    :ivar is_stray: whether others fit together, and this robot with none of them: its map is bent.
    """

    def __init__(
        self, settings: AlignmentSettings, robot: str, memory: Memory | None = None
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
        self.placed: Placement | None = None
        self.reason = 'nothing was seen yet'
        self.is_stray = False
        self._mine = np.zeros((0, 2))
        self._alone_us: int | None = None
        self._together_us: int | None = None

    def restart(self) -> None:
        """Forget the frame of this robot, which has begun a new one."""
        for group in self._groups:
            group.ways.pop(self._robot, None)
        self._begin()

    @property
    def mates(self) -> tuple[str, ...]:
        """Return the other robots whose frames hang together with that of this one."""
        return tuple(sorted(self._group().keys() - {self._robot, MEMORY}))

    @property
    def ways(self) -> dict[str, Alignment]:
        """Return the transforms from the frames of `mates` to that of this robot."""
        ways = self._group()
        return {name: ways[self._robot].inverse().after(ways[name]) for name in self.mates}

    def team_landmarks(self) -> Landmarks | None:
        """Return the landmarks of the group in the frame of this robot; None: it is alone."""
        for group in self._groups:
            if self._robot in group.ways and len(group.ways) > 1:
                # With two other robots, a landmark needs two voters.
                sure = group.voters >= min(len(group.ways) - 1, 2)
                found = group.known.take(np.flatnonzero(sure))
                return replace(found, places=group.ways[self._robot].inverse().apply(found.places))
        return None

    def _group(self) -> dict[str, Alignment]:
        for group in self._groups:
            if self._robot in group.ways:
                return group.ways
        return {}

    def find(
        self, tracks: Estimates, placements: Mapping[str, Placement | None], now_us: int
    ) -> None:
        """
        Find out where the frame of this robot is by now.

        :param tracks: of all robots, each in its own frame.
        :param placements: what the other robots say of theirs.
        """
        known = {name: _landmarks(tracks, row) for row, name in enumerate(tracks.robots)}
        if self._memory is not None:
            known[MEMORY] = _remembered(self._memory, tracks.labels)
        groups = [self._followed(group, known) for group in self._groups]
        found = {name for group in groups for name in group.ways}
        groups += [_Group.of(name, known[name]) for name in known if name not in found]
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
                # The others are gone or say nothing: the robot knows its way all the same.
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
        """Say why this robot is alone."""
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
        self, ways: Mapping[str, Alignment], placements: Mapping[str, Placement | None], now_us: int
    ) -> None:
        """Find the common frame by what others say of it, or found it."""
        told = {name: placements.get(name) for name in ways}
        told[self._robot] = self.placed
        if self._memory is not None and MEMORY in ways:
            # Whoever is there knows better.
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
        """Return a group as it is by now, without robots that do not fit in any more."""
        # None yet, but with the labels of now.
        left = _Group({}, next(iter(known.values())).first(0), np.zeros(0, np.int64))
        for name, way in group.ways.items():
            if name not in known:
                continue
            # The frame stays, whoever is the first by now.
            found: Alignment | None = replace(way, matches=())
            if left.ways:
                found = followed(self._settings, known[name], left.known, way)
            if found is not None:
                left.join(_Group.of(name, known[name]), found)
        return left

    def _join(self, now_us: int) -> None:
        """Join groups that have seen the same: who has waited longest first, then the largest."""
        self._groups.sort(key=lambda group: (-len(group.ways), min(group.ways)))
        able = [each for each in self._groups if len(each.known) >= self._settings.matches_min]
        # With one landmark more, two groups are worth another search at once.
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
    """Return a transform whose deviation covers the bend of a map."""
    return replace(way, deviation=max(way.deviation, BEND_M))


def _landmarks(tracks: Estimates, owner: int) -> Landmarks:
    """Return the objects at rest that a robot reports, the surest first."""
    rows = np.flatnonzero((tracks.owners == owner) & ~tracks.velocities.any(axis=1))
    spread = deviations(tracks.covariances[rows])
    order = np.lexsort((spread, -tracks.log_odds[rows]))
    rows = rows[order]
    return Landmarks(tracks.positions[rows, :2], tracks.beliefs[rows], spread[order])


def _together(first: _Group, second: _Group, way: Alignment) -> tuple[Landmarks, Integers]:
    """Return the landmarks of two groups in the frame of the first, and their voters."""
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
    voters = np.concatenate(
        (first.voters[columns] + second.voters[rows], first.voters[alone[0]],
         second.voters[alone[1]])
    )  # fmt: skip
    # The surest come first: those that several robots have seen.
    order = np.lexsort((found.deviations, voters < 2))
    return found.take(order), voters[order]


def _softened(beliefs: Floats) -> Floats:
    return np.asarray((1.0 - LABEL_ERROR) * beliefs + LABEL_ERROR / beliefs.shape[1])


def _remembered(memory: Memory, labels: tuple[str, ...]) -> Landmarks:
    """Return what an earlier boot knew as the landmarks of a robot."""
    columns = {name: place for place, name in enumerate(labels)}
    beliefs = np.zeros((len(memory.objects), len(labels) + 1))
    for row, each in enumerate(memory.objects):
        beliefs[row, columns.get(each.label, -1)] = 1.0
    places = np.array([each.position[:2] for each in memory.objects], np.float64).reshape(-1, 2)
    return Landmarks(places, _softened(beliefs), np.full(len(places), MEMORY_M))
