"""
Object IDs that all robots agree on without a central allocator.

Each robot claims an object ID for each of its tracks. If an object's tracks claim several IDs, as
after a network partition, the smallest wins and the others become aliases. If several objects claim
one ID, as after a wrong match, the one with the most tracks keeps it. In both cases, robots that
have lost the object count only if no robot sees it, since it may have moved. Robots then adopt the
result, so all claims converge.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from operator import itemgetter

import numpy as np

from swarm_consensus.core.base.geometry.rigid import Floats
from swarm_consensus.features.mapping.objects.map.estimates import Flags, Integers
from swarm_consensus.features.mapping.objects.map.pages import ALIASES_MAX, ID_MAX

# Maximum number of past objects remembered for reidentification.
REMEMBERED_MAX = 500
# New IDs exceed all known ones, so that the smallest is the oldest. This limit keeps one robot from
# exhausting the IDs with a huge one.
LEAP_MAX = 1_000


@dataclass(frozen=True, slots=True)
class Identity:
    """
    The ID and aliases of an object.

    :param id: object ID; 0 if it has none yet.
    :param aliases: former IDs, sorted.
    """

    id: int
    aliases: tuple[int, ...] = ()


def identities(
    groups: Integers, claims: Sequence[tuple[int, ...]], count: int, lost: Flags
) -> list[Identity]:
    """
    Return the identity of each object.

    :param groups: object index of each track, ordered by robot and track number.
    :param claims: IDs that each track's robot claims for it.
    :param lost: whether each track has been undetected for a while.
    """
    # One vote from a robot that sees the object outweighs all votes from robots that do not.
    weights = np.where(lost, 1, len(groups) + 1).tolist()
    # Count identical ballots together, since most robots agree.
    alike = Counter(zip(groups.tolist(), claims, weights, strict=True))
    ballots = [(group, claim, times * weight) for (group, claim, weight), times in alike.items()]
    main = _winners(ballots, slice(1))
    won: list[list[tuple[bool, int]]] = [[] for _ in range(count)]
    for claimed, (group, votes) in main.items():
        won[group].append((votes <= len(groups), claimed))
    ids = [min(each)[1] if each else 0 for each in won]
    taken = set(ids)
    aliases = [{claimed for _, claimed in each} for each in won]
    for claimed, (group, _) in _winners(ballots, slice(1, None)).items():
        if claimed not in main:
            aliases[group].add(claimed)
    return [
        Identity(each, tuple(sorted(known - taken)[:ALIASES_MAX]) if each else ())
        for each, known in zip(ids, aliases, strict=True)
    ]


def _winners(
    ballots: Sequence[tuple[int, tuple[int, ...], int]], which: slice
) -> dict[int, tuple[int, int]]:
    """
    Return the winning object and its votes for each ID; the first track wins ties.

    :param ballots: tuples of object, claimed IDs and number of votes.
    :param which: slice of the claimed IDs to count.
    """
    votes: dict[int, dict[int, int]] = {}
    for group, claim, weight in ballots:
        for claimed in claim[which]:
            objects = votes.setdefault(claimed, {})
            objects[group] = objects.get(group, 0) + weight
    # On a tie, `max` returns the first item.
    return {claimed: max(each.items(), key=itemgetter(1)) for claimed, each in votes.items()}


@dataclass(frozen=True, slots=True)
class Remembered:
    """A previously known object, stored so that it regains its ID when it returns."""

    id: int
    label: str
    position: tuple[float, float, float]


class Names:
    """
    One robot's allocator of IDs for new objects.

    :param place: 0-based index of this robot; IDs advance in steps of `robots`, so they never
        collide.
    :param remembered: objects saved by an earlier boot.
    """

    def __init__(self, place: int, robots: int, remembered: Sequence[Remembered] = ()) -> None:
        self._robots = robots
        self._next = place + 1
        self._known = {each.id: each for each in remembered}

    def remember(self, each: Remembered) -> None:
        """Remember an object, evicting the least recently seen one if there are too many."""
        self._known.pop(each.id, None)
        self._known[each.id] = each
        if len(self._known) > REMEMBERED_MAX:
            del self._known[next(iter(self._known))]

    def move(self, way: Callable[[Floats], Floats] | None) -> None:
        """
        Switch to another frame.

        :param way: maps old positions [objects, 2] to the new frame; None if unknown, so all
            objects get new IDs.
        """
        known = self.remembered()
        if way is None:
            highest = max((each.id for each in known), default=0)
            self._next += self._robots * max(0, -(-(highest + 1 - self._next) // self._robots))
            self._known = {}
        elif known:
            places = way(np.array([each.position[:2] for each in known])).tolist()
            self._known = {
                each.id: Remembered(each.id, each.label, (x, y, each.position[2]))
                for each, (x, y) in zip(known, places, strict=True)
            }

    def remembered(self) -> tuple[Remembered, ...]:
        """Return the objects to save for the next boot."""
        return tuple(self._known.values())

    def name(self, label: str, position: Floats, reach: float, taken: set[int]) -> int:
        """
        Return the ID of a matching remembered object, or allocate a new one.

        :param reach: maximum distance to the remembered object, in m.
        :param taken: IDs of the objects that are present.
        """
        best, nearest = 0, reach
        for each in self._known.values():
            apart = float(np.linalg.norm(np.subtract(each.position, position)))
            if each.label == label and each.id not in taken and apart <= nearest:
                best, nearest = each.id, apart
        if best:
            return best
        newest = max((each for each in taken if each <= self._next + LEAP_MAX), default=0)
        while self._next <= newest or self._next in taken or self._next in self._known:
            self._next += self._robots
        if self._next > ID_MAX:
            raise RuntimeError(f'all ids up to {ID_MAX} are in use')
        self._next += self._robots
        return self._next - self._robots
