"""
Objects that move while the robots search for them.

Each object takes the shortest path from one free position to another and then rests. It waits for
robots, and picks a new goal if they keep blocking it.
"""

from __future__ import annotations

from dataclasses import dataclass
import math
from random import Random

import numpy as np

from swarm_consensus.core.geometry.types import Point
from swarm_consensus.simulation.embedded.arena import APART_M, FROM_WALL_M, HEIGHT_M, WIDTH_M
from swarm_consensus.simulation.embedded.physics import Physics
from swarm_consensus.simulation.node.pilot import Map

SPEED_MPS = 0.2
RESTS_S = (20.0, 60.0)
# Maximum length of one trip, and minimum distance to a robot.
WAY_M, ROOM_M = 4.0, 0.7
PATIENCE_S = 5.0
TRIES_MAX = 100


@dataclass(slots=True)
class _Mover:
    """
    State of a moving object.

    :param goal: destination, or None while resting.
    :param since_s: time at which the object stopped or last made progress.
    :param rests_s: duration of the rest.
    """

    number: int
    since_s: float
    rests_s: float
    goal: Point | None = None


class Movers:
    """All moving objects of an arena."""

    def __init__(self, physics: Physics, ways: Map, random: Random) -> None:
        self._physics = physics
        self._map = ways
        self._random = random
        self._movers = [
            _Mover(number, 0.0, random.uniform(0.0, RESTS_S[1]))
            for number, thing in enumerate(physics.arena.things)
            if thing.moves
        ]

    def step(self, seconds: float, now_s: float) -> None:
        """Advance the objects by one time step."""
        robots = [self._physics.pose(name)[:2] for name in self._physics.arena.starts]
        for mover in self._movers:
            here = self._physics.thing(mover.number)
            if mover.goal is None:
                if now_s - mover.since_s >= mover.rests_s:
                    mover.goal, mover.since_s = self._goal(mover.number), now_s
                continue
            x_m, y_m = self._map.aim(*here, *mover.goal)
            share = min(SPEED_MPS * seconds / max(math.dist(here, (x_m, y_m)), 1e-9), 1.0)
            there = here[0] + share * (x_m - here[0]), here[1] + share * (y_m - here[1])
            if any(
                math.dist(there, other) < min(ROOM_M, math.dist(here, other))
                for other in (*robots, *self._others(mover.number))
            ):
                if now_s - mover.since_s > PATIENCE_S:
                    mover.goal, mover.since_s = self._goal(mover.number), now_s
                continue
            self._physics.move(mover.number, *there)
            mover.since_s = now_s
            if math.dist(there, mover.goal) < 0.01:
                mover.goal, mover.rests_s = None, self._random.uniform(*RESTS_S)

    def _others(self, number: int) -> list[Point]:
        """Return the positions of all other objects."""
        count = len(self._physics.arena.things)
        return [self._physics.thing(other) for other in range(count) if other != number]

    def _goal(self, number: int) -> Point | None:
        """Return a free position near an object, or None if none was found."""
        here = self._physics.thing(number)
        taken = self._others(number)
        taken += [each.goal for each in self._movers if each.goal and each.number != number]
        for _ in range(TRIES_MAX):
            place = self._random.uniform(0.0, WIDTH_M), self._random.uniform(0.0, HEIGHT_M)
            if (
                self._physics.arena.wall_distance(np.asarray([place]))[0] >= FROM_WALL_M
                and all(math.dist(place, other) >= APART_M for other in taken)
                and self._map.way_m(*here, *place) <= WAY_M
            ):
                return place
        return None
