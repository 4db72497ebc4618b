"""
One robot's bundle: the tasks it bids for in the order they were added, and the path in which it
would execute them (Choi, Brunet, How 2009, algorithm 3).

A robot repeatedly adds the task with the highest gain for which it outbids the others. Convergence
requires diminishing gains: a task never gains more after others were added. If a scoring violates
this, the bid is clamped to the smallest earlier bid in the bundle (the warped bids of Johnson,
Choi, Ponda, How 2012), which is sufficient for the proof, and recorded in `bends`.

In the published algorithm a bundle depends on its history: a task that another robot releases can
only be added last, even if it would have been chosen first. Here a bundle always reflects the
others' current bids: if a task would now be chosen before another, the robot releases that other
task (`first_surpassed`). The result therefore equals that of the sequential greedy algorithm,
regardless of the order of events.

Tasks are compared by (rank, bid). All bids for one task have the same rank, so it is not sent.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

import numpy as np

from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.tasks.protocol.allocation.field import (
    Flags,
    Floats,
    Indexes,
    OpenTasks,
    Origins,
)
from swarm_consensus.features.fleet.tasks.protocol.allocation.scoring import PlannedRoute, Scoring
from swarm_consensus.features.fleet.tasks.protocol.allocation.values import Task, Worker

# Relative tolerance within which a gain above the previous bid is a rounding error.
_ROUNDING = 1e-9


@value
class Bend:
    """
    A bid that was clamped to keep the bundle's bids from increasing.

    :param gain: gain of the task according to the scoring.
    :param bid: bid of the previous task in the bundle, used instead of the gain.
    """

    task: Task
    gain: float
    bid: float


class NextTask:
    """
    The task that a robot would add next.

    :ivar place: index of the task in the field.
    :ivar position: insertion position in the path.
    :ivar bid: the bid, clamped if necessary.
    :ivar gain: gain according to the scoring.
    """

    __slots__ = ('bid', 'gain', 'place', 'position')

    def __init__(self, place: int, position: int, bid: float, gain: float) -> None:
        self.place = place
        self.position = position
        self.bid = bid
        self.gain = gain

    @property
    def bent(self) -> bool:
        """Whether the bid was clamped because the gain exceeded an earlier task's bid."""
        return self.gain > self.bid * (1 + _ROUNDING)


class _Candidates(NamedTuple):
    """The bids and gains of all tasks; the bid is -inf for a task that is already in the path."""

    bids: Floats
    gains: Floats


class _Missed(NamedTuple):
    """Tasks that were preferable to a chosen one, but that this robot could not win."""

    places: Indexes
    bids: Floats


class Bundle:
    """
    The bundle of one robot.

    :ivar names: tasks in the order in which they were added.
    :ivar bids: the corresponding bids; never increasing within a rank.
    :ivar path: the same tasks in execution order.
    :ivar bends: clamped bids; the caller clears the list.
    """

    def __init__(self) -> None:
        self.names: list[str] = []
        self.bids: list[float] = []
        self.path: list[str] = []
        self.bends: list[Bend] = []
        # For each task of `names`, what the robot missed when it added the task.
        self._missed: list[_Missed] = []
        # The candidates of the last `choose`, until `take` is called.
        self._candidates: _Candidates | None = None

    def __len__(self) -> int:
        return len(self.names)

    def __contains__(self, name: str) -> bool:
        return name in self.names

    def choose(
        self,
        field: OpenTasks,
        worker: Worker,
        now_s: float,
        scoring: Scoring,
        beats: Callable[[Floats], Flags],
    ) -> NextTask | None:
        """
        Return the next task to add, or None if no available task has a positive gain.

        The highest rank goes first. Ties between bids go to the higher gain, then the smaller name.

        :param beats: returns which tasks the given bids would win.
        """
        path = tuple([field.places[name] for name in self.path])
        gains = scoring.gains(PlannedRoute(field, worker, now_s, path))
        rank = field.rank
        if ranked := rank.any():
            # The path stays sorted by rank.
            for number, other in enumerate(path):
                gains[: number + 1, rank < rank[other]] = -np.inf
                gains[number + 1 :, rank > rank[other]] = -np.inf
        positions = gains.argmax(axis=0)
        gain = gains[positions, np.arange(len(field))]
        bid = np.minimum(gain, self.bids[-1]) if self.bids else gain
        if ranked and self.names:
            bid = np.where(rank == rank[field.places[self.names[-1]]], bid, gain)
        bid[list(path)] = -np.inf
        self._candidates = _Candidates(bid, gain)
        possible = (bid > 0) & beats(bid)
        if not possible.any():
            return None
        if ranked:
            possible &= rank == rank[possible].max()
        highest = bid[possible].max()
        among = np.flatnonzero(possible & (bid == highest))
        place = int(among[gain[among].argmax()])
        return NextTask(place, int(positions[place]), float(bid[place]), float(gain[place]))

    def take(self, field: OpenTasks, choice: NextTask) -> None:
        """Add the task that was just chosen to the bundle and the path."""
        name = field.names[choice.place]
        self._missed.append(self._preferable(choice, field.rank))
        self._candidates = None
        self.names.append(name)
        self.bids.append(choice.bid)
        self.path.insert(choice.position, name)
        if choice.bent:
            self.bends.append(Bend(field.tasks[choice.place], choice.gain, choice.bid))

    def _preferable(self, choice: NextTask, rank: Floats) -> _Missed:
        if self._candidates is None:
            return _Missed(np.zeros(0, np.intp), np.zeros(0))
        bid, gain = self._candidates
        place = choice.place
        # Equal bids are ordered by gain, and then by name, which is the order of the indexes.
        equal = (bid == choice.bid) & (gain >= gain[place])
        equal[place:] &= gain[place:] > gain[place]
        better = ((bid > choice.bid) | equal) & (rank == rank[place])
        places = np.flatnonzero(better | ((rank > rank[place]) & (bid > 0)))
        return _Missed(places, bid[places])

    def release_from(self, number: int) -> list[str]:
        """
        Release a task and all later ones, whose gains depended on it.

        :returns: the released tasks.
        """
        gone = self.names[number:]
        del self.names[number:], self.bids[number:], self._missed[number:]
        self.path = [name for name in self.path if name not in gone]
        return gone

    def remove(self, name: str) -> None:
        """Remove a task that this robot executes, keeping the other bids."""
        number = self.names.index(name)
        del self.names[number], self.bids[number], self._missed[number]
        self.path.remove(name)

    def first_surpassed(self, beats: Callable[[Floats, Indexes], Flags]) -> int:
        """
        Return the index of the first task that another task would now displace.

        :param beats: returns which of the given bids would win the tasks at the given indexes.
        :returns: len(self) if there is none.
        """
        for number, (places, bids) in enumerate(self._missed):
            if len(places) and beats(bids, places).any():
                return number
        return len(self.names)

    def move_to(self, before: OpenTasks, origins: Origins) -> None:
        """Remap the stored bids to a changed field, in which new tasks displace nothing."""
        if not self._missed:
            return
        # New tasks have the origin -1, so they write to an extra item at the end.
        moved = np.full(len(before) + 1, -1, np.intp)
        moved[origins] = np.arange(len(origins))
        for number, (places, bids) in enumerate(self._missed):
            kept = moved[places] >= 0
            self._missed[number] = _Missed(moved[places[kept]], bids[kept])

    def rows(self) -> tuple[tuple[str, float], ...]:
        """Return (task, bid) pairs in the order in which they were added."""
        return tuple(zip(self.names, self.bids, strict=True))


def first_missing(names: Sequence[str], kept: Callable[[str], bool]) -> int:
    """Return the index of the first name that is not kept, or len(names) if all are."""
    return next((number for number, name in enumerate(names) if not kept(name)), len(names))
