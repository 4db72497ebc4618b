"""The speed limits and costs of a route graph, for any step of a route."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
import math

import numpy as np

from swarm_consensus.core.base.geometry.types import Point
from swarm_consensus.core.base.values import value
from swarm_consensus.features.fleet.site.graph.grid import digest_of

# A step that is not in the graph belongs to an edge if both of its ends are this near to it.
_NEAR_M = 0.5
_CACHED_STEPS = 2**14


@value
class RouteEdge:
    """
    An edge of a route graph.

    :param speed_share: its `speed_limit`, as a share of the robot's top speed.
    :param speed_mps: its `abs_speed_limit`.
    :param cost: counts in place of its length in m; 0 if it has none.
    """

    start: Point
    end: Point
    speed_share: float = 1.0
    speed_mps: float = math.inf
    cost: float = 0.0

    @property
    def is_plain(self) -> bool:
        """Whether it has neither a limit nor a cost."""
        return self == RouteEdge(self.start, self.end)


@value
class LaneRule:
    """
    What holds on one step.

    :param surcharge: what driving there costs beyond its time, as a multiple of that time.
    """

    speed_share: float = 1.0
    speed_mps: float = math.inf
    surcharge: float = 0.0

    def limited_mps(self, top_mps: float) -> float:
        """Return the speed of a robot here."""
        return min(top_mps * self.speed_share, self.speed_mps)

    def factor(self, top_mps: float) -> float:
        """Return how many metres of a plain lane one metre here is worth; at least 1."""
        return (1.0 + self.surcharge) * top_mps / self.limited_mps(top_mps)


PLAIN_LANE = LaneRule()


class RouteLanes:
    """
    The rules of the edges of a route graph.

    :ivar digest: a hash of the edges that have a limit or a cost.
    """

    def __init__(self, edges: Sequence[RouteEdge]) -> None:
        edges = [each for each in edges if each.start != each.end]
        self.digest = digest_of(repr([each for each in edges if not each.is_plain]).encode())
        # A point is a complex number here.
        self._starts = np.array([complex(*each.start) for each in edges])
        self._vectors = np.array([complex(*each.end) for each in edges]) - self._starts
        per_metre = [each.cost / math.dist(each.start, each.end) or 1.0 for each in edges]
        # Only the ratios of the costs matter, and a search needs them to be at least 1.
        least = min(per_metre, default=1.0)
        self._rules = [
            LaneRule(each.speed_share, each.speed_mps, cost / least - 1.0)
            for each, cost in zip(edges, per_metre, strict=True)
        ]
        self.rule = lru_cache(_CACHED_STEPS)(self._rule)

    def _rule(self, start: Point, end: Point) -> LaneRule:
        """Return the rule of the nearest edge that runs along a step, in its direction."""
        ends = np.array([[complex(*start)], [complex(*end)]])
        shares = ((ends - self._starts) / self._vectors).real
        gaps_m = abs(ends - self._starts - shares.clip(0.0, 1.0) * self._vectors).max(axis=0)
        gaps_m[shares[1] < shares[0]] = math.inf
        if not (gaps_m <= _NEAR_M).any():
            return PLAIN_LANE
        return self._rules[int(gaps_m.argmin())]
