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

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.simulation.embedded.arena import APART_M, FROM_WALL_M, HEIGHT_M, WIDTH_M
from swarm_consensus.simulation.embedded.physics import Physics
from swarm_consensus.simulation.node.pilot import Map

SPEED_MPS = 0.2
# An object rests for a random time in this range. Its first rest may be shorter.
REST_MIN_S = 20.0
REST_MAX_S = 60.0
# Maximum length of one trip.
WAY_M = 4.0
# An object does not move closer than this to a robot or another object.
ROOM_M = 0.7
# An object this close to its goal has arrived.
ARRIVED_M = 0.01
# An object that is blocked for this long picks a new goal.
PATIENCE_S = 5.0
# This many random positions are tried for a goal.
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
            _Mover(number, since_s=0.0, rests_s=random.uniform(0.0, REST_MAX_S))
            for number, thing in enumerate(physics.arena.things)
            if thing.moves
        ]

    def step(self, seconds: float, now_s: float) -> None:
        """Advance the objects by one time step."""
        robots = [self._physics.pose(name)[:2] for name in self._physics.arena.starts]
        for mover in self._movers:
            if mover.goal is None:
                if now_s - mover.since_s >= mover.rests_s:
                    self._start_trip(mover, now_s)
                continue
            here = self._physics.thing(mover.number)
            there = _towards(here, self._map.aim(*here, *mover.goal), SPEED_MPS * seconds)
            if _is_blocked(here, there, [*robots, *self._others(mover.number)]):
                if now_s - mover.since_s > PATIENCE_S:
                    self._start_trip(mover, now_s)
                continue
            self._physics.move(mover.number, *there)
            mover.since_s = now_s
            if math.dist(there, mover.goal) < ARRIVED_M:
                mover.goal = None
                mover.rests_s = self._random.uniform(REST_MIN_S, REST_MAX_S)

    def _start_trip(self, mover: _Mover, now_s: float) -> None:
        mover.goal = self._goal(mover.number)
        mover.since_s = now_s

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


def _towards(start: Point, target: Point, length_m: float) -> Point:
    """Return the point that is at most `length_m` along a straight line."""
    start_x_m, start_y_m = start
    target_x_m, target_y_m = target
    share = min(length_m / max(math.dist(start, target), 1e-9), 1.0)
    x_m = start_x_m + share * (target_x_m - start_x_m)
    y_m = start_y_m + share * (target_y_m - start_y_m)
    return x_m, y_m


def _is_blocked(here: Point, there: Point, others: list[Point]) -> bool:
    """Return whether a step gets too close to another body; moving away from one is allowed."""
    return any(math.dist(there, other) < min(ROOM_M, math.dist(here, other)) for other in others)
