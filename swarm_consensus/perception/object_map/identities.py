"""
One id for each object, the same on all robots, with no one who hands them out.

Each robot says with its tracks which object it takes each of them for. Where the tracks of an
object name several ids, as after a split of the swarm, the smallest remains, and the others are its
aliases. An id that several objects claim, as after a wrong match, belongs to the one with most
tracks behind it. In both cases robots that have lost a thing have a say only if nobody sees it: it
may be elsewhere by now. The rest follows: robots take over what came out, so all claims become the
same.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from operator import itemgetter

import numpy as np

from swarm_consensus.perception.object_map.estimates import Flags, Floats, Integers
from swarm_consensus.perception.object_map.pages import ALIASES_MAX, ID_MAX

# An object that comes back is sought among so many that are gone.
REMEMBERED_MAX = 500
# A new id is larger than all that are known, so that the smallest is the oldest; but no robot can
# use up all ids by a large one.
LEAP_MAX = 1_000


@dataclass(frozen=True, slots=True)
class Identity:
    """
    The name of an object.

    :param id: 0: it has none yet.
    :param aliases: ids by which it was known before, sorted.
    """

    id: int
    aliases: tuple[int, ...] = ()


def identities(
    groups: Integers, claims: Sequence[tuple[int, ...]], count: int, lost: Flags
) -> list[Identity]:
    """
    Return the identity of each object.

    :param groups: object of each track, in the order of robots and numbers.
    :param claims: ids that the robot of each track takes it for.
    :param lost: whether that robot has not seen it for a while.
    """
    # One vote of a robot that sees it is more than those of all that do not.
    weights = np.where(lost, 1, len(groups) + 1).tolist()
    # Most robots say the same of an object.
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
    Return the object with most votes for each id, and these; of equals, that of the first track.

    :param ballots: object, the ids that are claimed for it, and with how many votes.
    :param which: of these ids count.
    """
    votes: dict[int, dict[int, int]] = {}
    for group, claim, weight in ballots:
        for claimed in claim[which]:
            objects = votes.setdefault(claimed, {})
            objects[group] = objects.get(group, 0) + weight
    # `max` takes the first of equals.
    return {claimed: max(each.items(), key=itemgetter(1)) for claimed, each in votes.items()}


@dataclass(frozen=True, slots=True)
class Remembered:
    """An object that was known, so that it has its id again when it comes back."""

    id: int
    label: str
    position: tuple[float, float, float]


class Names:
    """
    The ids that one robot gives to objects that have none.

    :param place: of the robot among `robots`, from 0; robots that count in steps never meet.
    :param remembered: what an earlier boot knew.
    """

    def __init__(self, place: int, robots: int, remembered: Sequence[Remembered] = ()) -> None:
        self._robots = robots
        self._next = place + 1
        self._known = {each.id: each for each in remembered}

    def remember(self, each: Remembered) -> None:
        """Keep an object in mind; of too many, those go that were seen longest ago."""
        self._known.pop(each.id, None)
        self._known[each.id] = each
        if len(self._known) > REMEMBERED_MAX:
            del self._known[next(iter(self._known))]

    def move(self, way: Callable[[Floats], Floats] | None) -> None:
        """
        Go on in another frame.

        :param way: from the places [objects, 2] before to those there; None: it is not known, so
            all objects get new ids.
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
        """Return what the next boot should know."""
        return tuple(self._known.values())

    def name(self, label: str, position: Floats, reach: float, taken: set[int]) -> int:
        """
        Return the id of an object: that of the one that was there before, or a new one.

        :param reach: how far away that may have been, in m.
        :param taken: ids of objects that are there.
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
