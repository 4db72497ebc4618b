"""The starts, tasks and stalls that all compared fleets get."""

from __future__ import annotations

import cmath
from collections.abc import Iterator
from functools import cached_property
from random import Random

import numpy as np
from scipy.sparse import csr_matrix
from scipy.sparse.csgraph import connected_components

from swarm_consensus.features.fleet.site.graph.curves import TURN_MAX_RAD
from swarm_consensus.features.fleet.site.graph.parking import SpotKind, plan_parking
from swarm_consensus.features.fleet.site.graph.roadmap import Roadmap
from swarm_consensus.simulation.fleet.body import ACCELERATION
from swarm_consensus.simulation.nav2.course import TURN_MAX_RADPS

SPEED_M_S, WORK_S = 0.7, 10.0
# The mean time between two stalls of a robot, and the range of their durations.
STALL_GAP_S, STALL_S = 120.0, (2.0, 16.0)
# The base of the fast world, and the rate at which it turns on the spot.
ACCELERATION_M_S2, TURN_RAD_S = ACCELERATION.linear_mps2, TURN_MAX_RADPS
# Regulated Pure Pursuit loses about 0.5 s in a right angle.
CURVE_S_PER_RAD = 0.3


def lost_s(before: complex, after: complex, *, has_stood: bool) -> float:
    """
    Return the time that turning and braking add to a move, in all compared fleets.

    PIBT cannot round a corner, so no fleet stops for one that a route could round.

    :param before: the direction of the last move, or 0; `after` is that of this one.
    """
    turn_rad = abs(cmath.phase(after / before)) if before else 0.0
    if has_stood or turn_rad > TURN_MAX_RAD:
        return SPEED_M_S / ACCELERATION_M_S2 + turn_rad / TURN_RAD_S
    return CURVE_S_PER_RAD * turn_rad


class Workload:
    """
    Each robot drives to its own sequence of random waypoints, and works at each.

    A stalled robot finishes its edge or its work, and starts no other edge. Neither the tasks nor
    the stalls depend on how the fleet drives.
    """

    def __init__(self, roadmap: Roadmap, robots: int, seconds: float, seed: int = 0) -> None:
        self.roadmap, self.robots, self.seconds, self.seed = roadmap, robots, seconds, seed
        graph = roadmap.graph
        self.points: list[tuple[float, float]] = [(x, y) for x, y in graph.points.tolist()]
        self.edges = csr_matrix((graph.lengths, tuple(graph.edges.T)), (len(self.points),) * 2)
        # The graph also covers closed rooms.
        regions = connected_components(self.edges, connection='strong')[1]
        self.region: list[int] = np.flatnonzero(regions == np.bincount(regions).argmax()).tolist()

    @cached_property
    def starts(self) -> list[int]:
        """A parking spot for each robot."""
        spots = list(plan_parking(self.roadmap).points(SpotKind.CORRIDOR))
        return Random(f'{self.seed}/starts').sample(spots, self.robots)

    def goals(self, robot: int) -> Iterator[int]:
        """Yield the waypoints of a robot's tasks."""
        random = Random(f'{self.seed}/goals/{robot}')
        while True:
            yield random.choice(self.region)

    def stalls(self, robot: int) -> Iterator[tuple[float, float]]:
        """Yield the start and the end of each of a robot's stalls."""
        random, end_s = Random(f'{self.seed}/stalls/{robot}'), 0.0
        while (start_s := end_s + random.expovariate(1 / STALL_GAP_S)) < self.seconds:
            end_s = start_s + random.uniform(*STALL_S)
            yield start_s, end_s
