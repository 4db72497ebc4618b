"""The simulated target, sensors and bases, without ROS. Positions are in metres."""

from __future__ import annotations

import math
import random

from swarm_consensus.core.base.values import value
from swarm_consensus.examples.formation import DEVIATION_M, RADIUS_M

Point = tuple[float, float]

ROBOTS = tuple(f'robot_{number}' for number in range(1, 6))
# The direction from the target to each robot's place, rad.
ANGLES = {robot: math.tau * index / len(ROBOTS) for index, robot in enumerate(ROBOTS)}
# The target drives on a circle round the origin.
TRACK_RADIUS_M = 2.5
# A broken sensor is off by this much, and still claims its usual precision.
BROKEN_OFFSET = (1.0, -0.8)
_START_RADIUS_M = 3.5
_AT_REST = (0.0, 0.0)


def place_of(robot: str, target: Point, radius_m: float = RADIUS_M) -> Point:
    """Return a robot's place on a circle round the target."""
    angle = ANGLES[robot]
    return target[0] + radius_m * math.cos(angle), target[1] + radius_m * math.sin(angle)


@value
class FormationSnapshot:
    """
    The world and the swarm at one time.

    :param time_s: time since the target began to move; 0 before that.
    :param moving: the robots whose commanded velocity is not zero.
    :param answers: the target's position, for each live robot that has a DECIDED answer.
    :param revision: the highest revision among those answers; 0 without any.
    :param leader: '' while there is none, as for `broken` and `killed`.
    """

    time_s: float
    target: Point
    positions: dict[str, Point]
    moving: frozenset[str]
    sightings: dict[str, Point]
    answers: dict[str, Point]
    revision: int
    leader: str
    broken: str
    killed: str

    @property
    def live(self) -> list[str]:
        """The robots whose consensus_node runs."""
        return [robot for robot in self.positions if robot != self.killed]

    def formation_errors(self) -> list[float]:
        """Return the distance of each live robot from its place round the true target."""
        return [
            math.dist(self.positions[robot], place_of(robot, self.target)) for robot in self.live
        ]


class FormationWorld:
    """
    The true state. A base keeps its last velocity, so only its robot's program can stop it.

    :ivar broken: the robot whose sensor is broken, or ''.
    """

    def __init__(self, seed: int) -> None:
        self._random = random.Random(seed)
        self._track_angle = math.pi / 4
        self.positions = {robot: place_of(robot, self.target, _START_RADIUS_M) for robot in ROBOTS}
        self.velocities: dict[str, Point] = {}
        self.broken = ''

    @property
    def target(self) -> Point:
        """The true position of the target."""
        angle = self._track_angle
        return TRACK_RADIUS_M * math.cos(angle), TRACK_RADIUS_M * math.sin(angle)

    @property
    def moving(self) -> frozenset[str]:
        """The robots whose velocity is not zero."""
        return frozenset(robot for robot in self.velocities if self.velocities[robot] != _AT_REST)

    def advance(self, seconds: float, target_speed_mps: float) -> None:
        """Move the target and the robots."""
        self._track_angle += target_speed_mps * seconds / TRACK_RADIUS_M
        for robot, (speed_x, speed_y) in self.velocities.items():
            x, y = self.positions[robot]
            self.positions[robot] = (x + speed_x * seconds, y + speed_y * seconds)

    def sighting(self, robot: str) -> Point:
        """Return a new measurement of the target by a robot's sensor."""
        x, y = self.target
        if robot == self.broken:
            x += BROKEN_OFFSET[0]
            y += BROKEN_OFFSET[1]
        return self._random.gauss(x, DEVIATION_M), self._random.gauss(y, DEVIATION_M)
