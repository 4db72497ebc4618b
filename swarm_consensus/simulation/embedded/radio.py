"""
Radio connectivity with a limited range, attenuated by walls in the line of sight.

Each wall counts as a fixed extra distance: the multi-wall model (COST 231, chapter 4) with a hard
cutoff instead of fading.
"""

from __future__ import annotations

from collections.abc import Mapping
import itertools
import math

from swarm_consensus.simulation.embedded.arena import Arena

RANGE_M = 8.0
WALL_METRES = 2.0


class ShadowedRadio:
    """
    The radio links between robots at their current positions.

    :param range_m: range in open space.
    :param wall_m: extra distance per wall.
    """

    def __init__(self, arena: Arena, range_m: float = RANGE_M, wall_m: float = WALL_METRES) -> None:
        self._arena = arena
        self._range_m = range_m
        self._wall_m = wall_m
        self._links: frozenset[tuple[str, str]] = frozenset()

    @property
    def links(self) -> frozenset[tuple[str, str]]:
        """Return the (sender, receiver) pairs in range, in both directions."""
        return self._links

    def move(self, places: Mapping[str, tuple[float, float]]) -> None:
        """Update the links from the robots' positions, x and y in m."""
        links = set()
        for (one, here), (other, there) in itertools.combinations(places.items(), 2):
            if self.path_m(here, there) <= self._range_m:
                links |= {(one, other), (other, one)}
        self._links = frozenset(links)

    def path_m(self, here: tuple[float, float], there: tuple[float, float]) -> float:
        """Return the distance between two positions, including the wall penalty."""
        return math.dist(here, there) + self._wall_m * self._arena.walls_between(here, there)

    def reach(self, sender: str, receiver: str) -> bool:
        """Return whether `receiver` is currently in range of `sender`."""
        return (sender, receiver) in self._links
